/* SPDX-License-Identifier: Apache-2.0 */
/* script.c - turns one call into an order for the injector, and into the script
 * from which its requests are answered. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "fs/mount/inotify/inotify_internal.h"
#include "fs/tree/records/backlink.h"

enum { LATE_MS = 100 }; /* a round that takes longer raises the priority */

struct plan {
	struct inotify *inotify;
	const struct script_step *step;
	struct injector_order order;
	struct script script;
	struct buffer removed_dirs; /* uint64_t: directories not in the tree */
};

/* Return the parent in which a removed directory appears. A look-up moves the
 * kernel's entry of the directory, which may be a process's working directory.
 * So its ".." must stay the same. */
static uint64_t last_parent(struct inotify *inotify, uint64_t dir)
{
	uint64_t parent = kernel_inodes_last_dir(inotify->inodes, dir);

	if (parent == 0 &&
	    (fs_parent(kv_newest(inotify->kv), dir, &parent) != 0 ||
	     parent == dir ||
	     !invalidate_finds_inode(inotify->invalidator, parent))) {
		parent = FS_ROOT;
	}
	return parent;
}

/* A directory is reached by the name that the kernel has cached for it, so that
 * the path reveals no later change. If the kernel has none, the current name is
 * used. A directory that is no longer in the tree appears in its last parent,
 * under a name with INJECTOR_REMOVED_PREFIX. */
static struct script_name name_of_dir(struct plan *p, uint64_t dir)
{
	struct inotify *inotify = p->inotify;
	struct script_name name = {
		.ino = dir, .type = S_IFDIR, .is_on_path = true};

	if (!kernel_inodes_name(inotify->inodes, dir, 0, &name.at) &&
	    (!rules_is_in_tree(p->inotify, dir) ||
	     fs_names(kv_newest(inotify->kv), dir, kernel_name_take,
		      &name.at) != 0)) {
		name.at.dir = last_parent(inotify, dir);
		snprintf(name.at.text, sizeof name.at.text,
			 INJECTOR_REMOVED_PREFIX "%" PRIu64, dir);
		buffer_append(&p->removed_dirs, &dir, sizeof dir);
	}
	return name;
}

/* Plan the path from the root to dir. Return false if it is too long. */
static bool plan_path(struct plan *p, uint64_t dir,
		      struct injector_place *place)
{
	size_t pos = sizeof place->directory - 1;

	place->dir = dir;
	place->directory[pos] = '\0';
	while (dir != FS_ROOT) {
		struct script_name name = name_of_dir(p, dir);
		size_t size = strlen(name.at.text);

		if (size >= pos) {
			return false;
		}
		pos -= size;
		memcpy(place->directory + pos, name.at.text, size);
		place->directory[--pos] = '/';
		buffer_append(&p->script.names, &name, sizeof name);
		dir = name.at.dir;
	}
	memmove(place->directory, place->directory + pos,
		sizeof place->directory - pos);
	return true;
}

/* Return the inode for an event of the file itself. The kernel opens that for
 * users of fanotify(7), or gives them its handle. So they get the real one, unless
 * it is freed or may be soon (kernel_user.h, KU2). */
static uint64_t choose_file(struct inotify *inotify,
			    const struct script_step *step)
{
	uint64_t ino = step->name.ino;
	struct fs_attr attr;

	if (!step->avoids_inode &&
	    fs_getattr(kv_newest(inotify->kv), ino, &attr) == 0 &&
	    (rules_kernel_has(inotify, ino) ||
	     (attr.nlink > 0 && (step->call == INJECT_CLOSE ||
				 inotify->scan.has_met_fanotify)))) {
		return ino;
	}
	return ++inotify->last_placeholder | READABLE_INO_MIN;
}

/* For other events, the real inode is needed only if it may have watches itself,
 * or if the kernel's entry for it has to move. Return the inode that the injector
 * will find. */
static uint64_t plan_name(struct plan *p, struct script_name name,
			  struct injector_place *place)
{
	struct inotify *inotify = p->inotify;
	enum injector_call call = p->step->call;

	if (name.at.text[0] == '\0') {
		strcpy(place->name, ".");
		return name.at.dir;
	}
	if (S_ISREG(name.type) && name.ino != p->step->unlinked &&
	    (call == INJECT_WRITE || call == INJECT_TOUCH ||
	     call == INJECT_CLOSE)) {
		name.ino = choose_file(inotify, p->step);
	} else if (name.ino != 0 && call != INJECT_FOLLOW &&
		   (!rules_kernel_has(inotify, name.ino) ||
		    rules_would_move(inotify, &name))) {
		name.ino = ++inotify->last_placeholder;
	}
	memcpy(place->name, name.at.text, sizeof place->name);
	buffer_append(&p->script.names, &name, sizeof name);
	return name.ino;
}

static bool plan_call(struct plan *p, const struct script_step *step)
{
	p->order.ino = plan_name(p, step->name, &p->order.place);
	if (step->from.at.dir != 0) {
		(void)plan_name(p, step->from, &p->order.from);
	}
	return plan_path(p, step->name.at.dir, &p->order.place) &&
	       (step->from.at.dir == 0 ||
		plan_path(p, step->from.at.dir, &p->order.from));
}

static void exchange_script(struct inotify *inotify, struct script *script)
{
	struct script last;

	pthread_mutex_lock(&inotify->script_lock);
	last = inotify->script;
	inotify->script = *script;
	*script = last;
	pthread_mutex_unlock(&inotify->script_lock);
}

/* A call also fails while the kernel has one of its names cached with a timeout
 * (dentry_cache.h). */
static int error_of(const struct script *s, int error)
{
	const struct script_name *first = (const void *)s->names.data;

	if (error == 0 && s->call == INJECT_FOLLOW && first->needs_lookup) {
		return EAGAIN;
	}
	if (error == 0 || s->refusal == REFUSAL_HARMFUL) {
		return error == 0 ? 0 : EPERM;
	}
	if (s->refusal == REFUSAL_NO_QUORUM) {
		return ETIMEDOUT;
	}
	if (s->refusal == REFUSAL_OUTDATED || error == ENOENT ||
	    error == ESTALE || error == EEXIST || error == EXDEV) {
		return EAGAIN;
	}
	return error == EPERM ? EACCES : error;
}

static int run_plan(struct plan *p)
{
	int error;

	exchange_script(p->inotify, &p->script);
	error = injector_run(&p->order);
	exchange_script(p->inotify, &p->script);
	delay_set_size(p->inotify, 0, 0);
	return error == EPIPE && p->script.is_done
		       ? 0
		       : error_of(&p->script, error);
}

static int run_step(struct inotify *inotify, const struct script_step *step)
{
	uint64_t token = ++inotify->last_placeholder;
	struct plan p = {.inotify = inotify,
			 .step = step,
			 .order = {.call = step->call, .token = token},
			 .script = {.token = token,
				    .index = step->index,
				    .unlinked = step->unlinked,
				    .call = step->call}};
	int error = plan_call(&p, step) ? run_plan(&p) : ENAMETOOLONG;
	uint64_t dir;

	for (size_t pos = 0; pos < p.removed_dirs.size; pos += sizeof dir) {
		memcpy(&dir, p.removed_dirs.data + pos, sizeof dir);
		inotify_drop_names(inotify, dir);
	}
	buffer_deinit(&p.removed_dirs);
	buffer_deinit(&p.script.names);
	return error;
}

static int run_until_answered(struct inotify *inotify,
			      const struct script_step *step)
{
	unsigned losses = 0;
	int error;

	while ((error = run_step(inotify, step)) == EPIPE &&
	       !inotify->is_stopping) {
		restart_if_gone(inotify, ++losses);
	}
	return error;
}

/* A read-only superblock raises no events. So it becomes writable, and the daemon refuses changes
 * (inotify.h, MI9). */
static int allow_writes(struct inotify *inotify)
{
	inotify->saved->is_read_only = true;
	return run_until_answered(
		inotify, &(struct script_step){.call = INJECT_REMOUNT_WRITABLE,
					       .index = UINT64_MAX,
					       .name.at.dir = FS_ROOT});
}

int script_run(struct inotify *inotify, const struct script_step *step)
{
	int error;

	if (clock_ms() >= inotify->round_ms + LATE_MS) {
		priority_raise(&inotify->priority, injector_pid());
	}
	error = run_until_answered(inotify, step);
	if (error == INJECTOR_READ_ONLY && allow_writes(inotify) == 0) {
		error = run_until_answered(inotify, step);
	}
	return error == INJECTOR_READ_ONLY ? EROFS : error;
}
