/* SPDX-License-Identifier: Apache-2.0 */
/* mimic_call.c - turns a change into the order for the mimicking process, and into
 * the script by which its requests are answered. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "fs/mount/mimic_internal.h"
#include "fs/tree/backlink.h"

/* A call fails while the kernel has a promise for one of its names
 * (name_cache.h), or if one of its folders has just been renamed. */
enum { ATTEMPTS = 20, AGAIN_MS = 10 };

struct plan {
	struct kv_reader *state;
	struct mimic_order order;
	struct mimic_script script;
};

/* Add the name to the script, and plan the way to its folder: today's path. A
 * folder that has none any more appears in the root under a made-up name. Its old
 * path may lead to another folder today, and its ancestors may be purged. Return
 * false if the folder cannot be reached. */
static bool plan_place(struct plan *p, struct bytes path,
		       struct mimic_name name, struct mimic_place *place)
{
	struct mimic_script *s = &p->script;
	struct buffer folder = {0};
	int rc = fs_path(p->state, name.dir, bytes_of("", 0), &folder);
	size_t pos = path.size;

	while (pos > 0 && path.data[pos - 1] != '/') {
		pos--;
	}
	snprintf(name.text, sizeof name.text, "%.*s", (int)(path.size - pos),
		 (const char *)path.data + pos);
	s->names[s->name_count++] = name;
	if (rc != 0) {
		struct mimic_name *made_up = &s->names[s->name_count++];

		*made_up = (struct mimic_name){
			.dir = FS_ROOT, .ino = name.dir, .type = S_IFDIR};
		snprintf(made_up->text, sizeof made_up->text,
			 ".raftfs-removed-%" PRIu64, name.dir);
		buffer_printf(&folder, "/%s", made_up->text);
	}
	place->dir = name.dir;
	memcpy(place->name, name.text, sizeof place->name);
	snprintf(place->folder, sizeof place->folder, "%s",
		 buffer_text(&folder));
	buffer_deinit(&folder);
	return rc != -ENAMETOOLONG;
}

static enum mimic_call call_of(const struct fs_event *e)
{
	switch (e->kind) {
	case FS_EVENT_CREATE:
		return S_ISDIR(e->type) ? MIMIC_MKDIR : MIMIC_MKNOD;
	case FS_EVENT_DELETE:
		return S_ISDIR(e->type) ? MIMIC_RMDIR : MIMIC_UNLINK;
	case FS_EVENT_RENAME:
		return MIMIC_RENAME;
	case FS_EVENT_EXCHANGE:
		return MIMIC_EXCHANGE;
	case FS_EVENT_WRITE:
		return S_ISREG(e->type) ? MIMIC_WRITE : MIMIC_TOUCH;
	case FS_EVENT_ATTRIB:
	case FS_EVENT_REPLACE:
		break;
	}
	return MIMIC_TOUCH;
}

static bool plan_call(struct plan *p, const struct fs_event *e)
{
	enum mimic_call call = p->order.call;
	struct mimic_name name = {
		.dir = e->dir,
		.ino = e->kind == FS_EVENT_CREATE ? 0 : e->ino,
		.type = e->type,
		.is_removed = e->kind == FS_EVENT_DELETE,
		.is_due = call != MIMIC_WRITE && call != MIMIC_TOUCH &&
			  e->kind != FS_EVENT_CREATE};

	if (e->ino == FS_ROOT) {
		p->order.place = (struct mimic_place){FS_ROOT, "", "."};
		return true;
	}
	if (e->old_dir != 0) {
		name.dir = e->old_dir;
		if (e->old_path.size == 0 ||
		    !plan_place(p, e->old_path, name, &p->order.from)) {
			return false;
		}
		name.dir = e->dir;
		name.ino = e->replaced;
		name.is_removed = call == MIMIC_RENAME;
	}
	return e->path.size > 0 &&
	       plan_place(p, e->path, name, &p->order.place);
}

static bool has_planned_name(const char *path, const void *context)
{
	const struct mimic_script *s = context;

	while (*path != '\0') {
		struct bytes name = bytes_of(path, strcspn(path, "/"));

		for (size_t i = 0; i < s->name_count; i++) {
			if (bytes_equal(name,
					bytes_of_text(s->names[i].text))) {
				return true;
			}
		}
		path += name.size + strspn(path + name.size, "/");
	}
	return false;
}

/* The kernel detaches what is mounted at or below a name that it finds changed.
 * That must not happen to a name that exists today. */
static bool would_unmount(const struct mimic *c, const struct plan *p)
{
	for (size_t i = 0; i < p->script.name_count; i++) {
		const struct mimic_name *name = &p->script.names[i];
		struct fs_attr today;

		if (fs_lookup(p->state, name->dir, bytes_of_text(name->text),
			      &today) == 0 &&
		    (today.ino != name->ino || name->is_removed)) {
			return table_has_below(c->mount->config.mountpoint,
					       has_planned_name, &p->script);
		}
	}
	return false;
}

static void set_script(struct mimic *c, const struct mimic_script *script)
{
	pthread_mutex_lock(&c->lock);
	c->script = *script;
	pthread_mutex_unlock(&c->lock);
}

static int attempt(struct mimic *c, const struct fs_event *e)
{
	/* No filesystem has so many inodes. */
	uint64_t token = (3ULL << 61) + e->number;
	struct plan p = {
		.state = kv_newest(c->mount->kv),
		.order = {.call = call_of(e), .token = token, .ino = e->ino},
		.script = {.token = token, .ino = e->ino}};
	int error;

	if (!plan_call(&p, e)) {
		return ENAMETOOLONG;
	}
	if (would_unmount(c, &p)) {
		return EBUSY;
	}
	c->is_renaming = e->old_dir != 0;
	set_script(c, &p.script);
	error = mimic_process_run(&p.order);
	set_script(c, &(struct mimic_script){0});
	c->is_renaming = false;
	return error;
}

static int insist(struct mimic *mimic, const struct fs_event *e)
{
	int error = attempt(mimic, e);

	for (int i = 1; i < ATTEMPTS && (error == ENOENT || error == ESTALE ||
					 error == EXDEV || error == EEXIST);
	     i++) {
		(void)poll(NULL, 0, AGAIN_MS);
		error = attempt(mimic, e);
	}
	return error;
}

/* `raftfsctl apply` keeps what it replaces for those who have it open. So that
 * only gets IN_ATTRIB: after rmdir(2) the kernel would refuse to look into it.
 * Return whether ino is kept like this. */
static bool touch_if_kept(struct mimic *c, struct fs_event e, uint64_t ino)
{
	struct fs_attr attr;

	if (fs_getattr(kv_newest(c->mount->kv), ino, &attr) != 0 ||
	    attr.nlink == 0) {
		return false;
	}
	e.kind = FS_EVENT_ATTRIB;
	e.ino = ino;
	e.type = attr.mode & S_IFMT;
	(void)insist(c, &e); /* the call that follows reports a failure */
	return true;
}

int mimic_call(struct mimic *mimic, const struct fs_event *e)
{
	bool creates = e->kind == FS_EVENT_CREATE;
	struct fs_event step = *e;
	int error;

	if (creates && e->replaced != 0) {
		(void)touch_if_kept(mimic, step, e->replaced);
	} else if (call_of(e) == MIMIC_RMDIR &&
		   touch_if_kept(mimic, step, e->ino)) {
		step.ino = MIMIC_SOME_FOLDER;
	}
	error = insist(mimic, &step);
	if (error == 0 && creates && S_ISREG(e->type) && !e->origin.is_mount) {
		step.kind =
			FS_EVENT_WRITE; /* raftfsctl makes it with content */
		error = insist(mimic, &step);
	}
	return error;
}
