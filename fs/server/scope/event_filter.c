/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/scope/event_filter.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/path_text.h"
#include "fs/status/history/event_text.h"

enum { LINKS_MAX = 40 }; /* as in path_resolution(7) */

/* It declares `path`. */
#define FOR_EACH_PATH(list)                                                    \
	for (const char *path = (const char *)(list).data;                     \
	     path != nullptr &&                                                \
	     path < (const char *)(list).data + (list).size;                   \
	     path += strlen(path) + 1)

int event_filter_init(struct event_filter *f, struct scope *scope,
		      const char *path, struct bytes links)
{
	f->scope = scope;
	if (links.size > 0 &&
	    (links.data[links.size - 1] != '\0' ||
	     links.size > (size_t)LINKS_MAX * LIMIT_PATH_BYTES)) {
		return -EINVAL;
	}
	buffer_append_bytes(&f->named, links);
	path += scope != nullptr ? scope->top.size : 0;
	buffer_append(&f->named, path, strlen(path) + 1);
	return 0;
}

void event_filter_deinit(struct event_filter *f)
{
	buffer_deinit(&f->named);
	buffer_deinit(&f->paths);
	buffer_deinit(&f->above);
}

/* --- The selected paths --------------------------------------------------- */

static void cut_name(struct buffer *path)
{
	while (path->data[--path->size] != '/') {
	}
}

static void select_path(struct event_filter *f, struct buffer *path)
{
	if (f->paths.size == 0) {
		buffer_append_bytes(&f->above, buffer_bytes(path));
	}
	while (path_text_below(buffer_text(path), buffer_text(&f->above)) ==
	       nullptr) {
		cut_name(&f->above);
	}
	buffer_append(&f->paths, buffer_text(path), path->size + 1);
	f->target =
		(const char *)f->paths.data + f->paths.size - path->size - 1;
}

/* `done` ends in the link ino. Select it, and put its target in front of the rest. An absolute
 * target is a path of this machine. */
static int follow_link(struct event_filter *f, uint64_t ino,
		       const char *mountpoint, struct buffer *done,
		       struct buffer *rest, size_t pos)
{
	CLEANUP(buffer_deinit) struct buffer target = {};
	int rc = fs_readlink(f->r, ino, &target);
	const char *text;

	select_path(f, done);
	cut_name(done);
	buffer_printf(&target, "%s", buffer_text(rest) + pos);
	text = buffer_text(&target);
	if (text[0] == '/') {
		text = mountpoint != nullptr ? path_text_below(text, mountpoint)
					     : nullptr;
		buffer_reset(done);
	}
	buffer_reset(rest);
	buffer_printf(rest, "%s", text != nullptr ? text : "");
	return rc != 0 ? rc : text == nullptr ? -EXDEV : 0;
}

static int follow_links(struct event_filter *f, const char *path,
			const char *mountpoint)
{
	CLEANUP(buffer_deinit) struct buffer done = {};
	CLEANUP(buffer_deinit) struct buffer rest = {};
	unsigned link_count = 0;
	size_t pos = 0;
	int rc = 0;

	buffer_printf(&rest, "%s", path);
	while (rc == 0 && pos < rest.size) {
		const char *name = buffer_text(&rest) + pos;
		size_t size = strcspn(name, "/");
		struct fs_attr attr;

		pos += size > 0 ? size : 1;
		if (size == 2 && strncmp(name, "..", 2) == 0) {
			if (done.size == 0) {
				return -EXDEV;
			}
			cut_name(&done);
		} else if (size > 1 || (size == 1 && name[0] != '.')) {
			buffer_printf(&done, "/%.*s", (int)size, name);
			if (fs_resolve(f->r, buffer_text(&done), &attr) == 0 &&
			    S_ISLNK(attr.mode)) {
				rc = ++link_count > LINKS_MAX
					     ? -ELOOP
					     : follow_link(f, attr.ino,
							   mountpoint, &done,
							   &rest, pos);
				pos = 0;
			}
		}
	}
	if (rc == 0) {
		select_path(f, &done);
	}
	return rc;
}

static bool has_link(struct kv_reader *r, const char *path)
{
	struct fs_attr attr;
	int rc = path[0] != '\0' ? fs_resolve(r, path, &attr) : -ENOENT;

	return rc == -ELOOP || (rc == 0 && S_ISLNK(attr.mode));
}

int event_filter_aim(struct event_filter *f, struct kv_reader *r,
		     const char *mountpoint)
{
	CLEANUP(buffer_deinit) struct buffer joined = {};
	struct fs_journal_span span = {};
	int rc = scope_find_top(f->scope, r);

	if (rc == 0) {
		rc = fs_journal_span(r, &span);
	}
	f->r = r;
	f->settled_from = span.next;
	f->is_settled_exact = false;
	buffer_reset(&f->paths);
	buffer_reset(&f->above);
	FOR_EACH_PATH(f->named)
	{
		buffer_reset(&joined);
		if (rc != 0 || !scope_join(f->scope, path, &joined)) {
			return rc != 0 ? rc : -EINVAL;
		}
		if (f->scope == nullptr && has_link(r, buffer_text(&joined))) {
			rc = follow_links(f, buffer_text(&joined), mountpoint);
		} else {
			select_path(f, &joined);
		}
	}
	return rc;
}

static bool is_selected(const struct event_filter *f, const struct fs_event *e)
{
	FOR_EACH_PATH(f->paths)
	{
		if (event_text_concerns(e, path)) {
			return true;
		}
	}
	return false;
}

/* --- What the caller may see ---------------------------------------------- */

static bool is_at_or_above(struct bytes above, const char *path)
{
	return above.size > 0 &&
	       bytes_starts_with(bytes_of_text(path), above) &&
	       (path[above.size] == '\0' || path[above.size] == '/');
}

static bool moves_top(struct event_filter *f, const struct fs_event *e)
{
	const char *top = buffer_text(&f->scope->top);

	return e->kind != FS_EVENT_WRITE && e->kind != FS_EVENT_ATTRIB &&
	       (e->kind != FS_EVENT_REPLACE ||
		e->ino != f->scope->visitor->top) &&
	       (is_at_or_above(e->path, top) ||
		is_at_or_above(e->old_path, top));
}

/* EV3. The journal is read backward, and each event at most once. */
static bool is_after_top_move(struct event_filter *f, uint64_t number)
{
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct fs_event e;

	while (f->scope->top.size > 0 && !f->is_settled_exact &&
	       f->settled_from > number) {
		f->is_settled_exact = fs_journal_get(f->r, f->settled_from - 1,
						     &memory, &e) != 0 ||
				      moves_top(f, &e);
		f->settled_from -= !f->is_settled_exact;
	}
	return f->scope->top.size == 0 || number >= f->settled_from;
}

static bool is_named(const struct event_filter *f, struct bytes name)
{
	FOR_EACH_PATH(f->paths)
	{
		if (is_at_or_above(name, path)) {
			return true;
		}
	}
	return false;
}

static bool is_trusted(const struct event_filter *f, const struct fs_event *e)
{
	return scope_reads_all(f->scope) ||
	       (e->origin.node[0] != '\0' &&
		scope_is_user(f->scope, e->origin.uid));
}

/* Append what the caller is shown for a name of the event, which was in dir. False: nothing. */
static bool show_name(struct event_filter *f, const struct fs_event *e,
		      struct bytes name, uint64_t dir, struct buffer *shown)
{
	CLEANUP(buffer_deinit) struct buffer path = {};
	struct fs_attr now;
	bool is_shown;

	buffer_append_bytes(&path, name);
	if (name.size == 0 ||
	    !scope_reaches(f->scope, f->r, buffer_text(&path), &now)) {
		return false;
	}
	if (now.ino != 0 && now.ino == dir) {
		is_shown = is_named(f, name) ||
			   scope_permits(f->scope, f->r, &now, R_OK);
	} else {
		is_shown = (is_named(f, name) || is_trusted(f, e) ||
			    e->ino == f->scope->visitor->top) &&
			   is_after_top_move(f, e->number);
	}
	if (is_shown) {
		scope_show(f->scope, buffer_text(&path), shown);
	}
	return is_shown;
}

/* Rewrite the event, whose paths then point into `names`. False: it is not shown. An event whose
 * path is not known may concern anybody. */
static bool confine(struct event_filter *f, struct fs_event *e,
		    struct buffer names[2])
{
	bool has_new = show_name(f, e, e->path, e->dir, &names[0]);
	bool has_old = e->old_dir != 0 &&
		       show_name(f, e, e->old_path, e->old_dir, &names[1]);
	bool is_known = is_trusted(f, e) && (has_new || has_old);

	if (moves_top(f, e) || e->path.size == 0) {
		if (!is_after_top_move(f, e->number + 1)) {
			return false;
		}
		buffer_reset(&names[0]);
		scope_show(f->scope, f->target[0] != '\0' ? f->target : "/",
			   &names[0]);
		*e = (struct fs_event){.number = e->number,
				       .index = e->index,
				       .part = e->part,
				       .time_ns = e->time_ns,
				       .origin = e->origin,
				       .kind = FS_EVENT_REPLACE,
				       .type = S_IFDIR};
		has_new = true;
	} else if (e->old_dir != 0 && has_new != has_old) {
		e->kind = has_new || e->kind == FS_EVENT_EXCHANGE
				  ? FS_EVENT_CREATE
				  : FS_EVENT_DELETE;
		e->old_dir = 0;
	}
	if (!is_known) {
		e->origin.uid = FS_UID_UNKNOWN;
		e->origin.process[0] = '\0';
	}
	e->path = buffer_bytes(&names[has_new ? 0 : 1]);
	e->old_path =
		e->old_dir != 0 ? buffer_bytes(&names[1]) : (struct bytes){};
	return has_new || has_old;
}

int event_filter_print(struct event_filter *f, uint64_t number, bool is_json,
		       struct buffer *out)
{
	struct buffer memory = {}, names[2] = {};
	struct fs_event e;
	int rc = fs_journal_get(f->r, number, &memory, &e);

	if (rc == 0 && is_selected(f, &e) &&
	    (scope_is_boundless(f->scope) || confine(f, &e, names))) {
		rc = event_text(f->r, &e, is_json, out);
	}
	buffer_deinit(&memory);
	buffer_deinit(&names[0]);
	buffer_deinit(&names[1]);
	return rc;
}
