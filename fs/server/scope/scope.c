/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/scope/scope.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/path_text.h"
#include "base/text/shell_quote.h"
#include "fs/tree/records/backlink.h"

struct scope *scope_new(struct visitor *visitor)
{
	struct scope *s = mem_zalloc(sizeof *s);

	s->visitor = visitor;
	return s;
}

void scope_free(struct scope *s)
{
	if (s != nullptr) {
		visitor_free(s->visitor);
		buffer_deinit(&s->top);
		buffer_deinit(&s->place);
		buffer_deinit(&s->base);
		buffer_deinit(&s->rest);
		buffer_deinit(&s->covers);
		mem_free(s);
	}
}

/* --- The path of the request ---------------------------------------------- */

static int find_path(struct kv_reader *r, uint64_t ino, struct buffer *path)
{
	int rc;

	buffer_reset(path);
	rc = ino == FS_ROOT ? 0 : fs_path(r, ino, bytes_of("", 0), path);
	return rc == -ESTALE ? -ENOENT : rc;
}

static int resolve(struct kv_reader *r, const char *path, struct fs_attr *attr)
{
	return fs_resolve(r, path[0] != '\0' ? path : "/", attr);
}

int scope_find_top(struct scope *s, struct kv_reader *r)
{
	if (s == nullptr) {
		return 0;
	}
	s->covers_state = COVERS_UNREAD;
	return find_path(r, s->visitor->top, &s->top);
}

bool scope_join(struct scope *s, const char *path, struct buffer *out)
{
	if (s != nullptr) {
		buffer_append_bytes(out, buffer_bytes(&s->top));
	}
	return path_text_append(path, out) == 0;
}

int scope_require(const struct scope *s, uint64_t ino, enum visitor_right right)
{
	for (size_t i = 0; s != nullptr && i < VISITOR_PROOFS_MAX; i++) {
		const struct visitor_proof *proof = &s->visitor->proofs[i];

		if (proof->ino == ino && (proof->rights & right) != 0) {
			return 0;
		}
	}
	return s == nullptr ? 0 : -EACCES;
}

int scope_check(struct scope *s, struct kv_reader *r)
{
	struct fs_attr at, file;
	const char *name;
	int rc;

	if (s == nullptr) {
		return 0;
	}
	rc = resolve(r, buffer_text(&s->base), &at);
	if (rc != 0 || at.ino != s->visitor->proofs[0].ino) {
		return rc == -EIO || rc == -EUCLEAN ? rc : -ERESTART;
	}
	if (s->rest.size == 0) {
		return 0;
	}
	name = buffer_text(&s->rest) + 1;
	rc = fs_lookup(r, at.ino, bytes_of(name, strcspn(name, "/")), &file);
	if (rc == 0 && !S_ISDIR(file.mode) &&
	    scope_require(s, file.ino, VISITOR_REACHES) == 0) {
		return 0;
	}
	if (rc != 0 && rc != -ENOENT) {
		return rc;
	}
	if (scope_require(s, at.ino, VISITOR_SEARCHES) != 0) {
		return -EACCES;
	}
	/* If the name is missing, a second proof is that of a file that has just lost it. */
	return rc == 0 || s->visitor->proofs[1].ino != 0 ? -ERESTART : 0;
}

/* A slash at the end stays, because it asks for a directory. */
int scope_enter(struct scope *s, struct kv_reader *r,
		struct message_request *request, bool has_version)
{
	char *at = strrchr(request->path, has_version ? '@' : '\0');
	CLEANUP(buffer_deinit) struct buffer path = {};
	CLEANUP(buffer_deinit) struct buffer end = {};
	int rc;

	if (at == nullptr || request->path[0] != '/' ||
	    s->visitor->proofs[0].ino == 0 ||
	    (has_version && strchr(at, '/') != nullptr)) {
		return -EINVAL;
	}
	buffer_printf(&end, "%s%s",
		      at - request->path > 1 && at[-1] == '/' ? "/" : "", at);
	*at = '\0';
	if (path_text_append(request->path, &s->rest) != 0) {
		return -EINVAL;
	}
	path_text_append(request->place, &s->place);
	rc = scope_find_top(s, r);
	if (rc != 0) {
		return rc;
	}
	/* If the base has gone, another directory may have its path now. */
	rc = find_path(r, s->visitor->proofs[0].ino, &s->base);
	if (rc != 0 || path_text_below(buffer_text(&s->base),
				       buffer_text(&s->top)) == nullptr) {
		return rc != 0 && rc != -ENOENT ? rc : -ERESTART;
	}
	buffer_printf(&path, "%s%s%s%s", buffer_text(&s->base),
		      buffer_text(&s->rest),
		      s->base.size + s->rest.size == 0 ? "/" : "",
		      buffer_text(&end));
	if (path.size >= sizeof request->path) {
		return -ENAMETOOLONG;
	}
	memcpy(request->path, buffer_text(&path), path.size + 1);
	return scope_check(s, r);
}

/* --- Covers (SC3) --------------------------------------------------------- */

/* Add the mounts on this one. Those on top of it, or above the top, hide nothing below the top. */
static void add_covers(struct scope *s, const struct mount_table_line *own)
{
	struct mount_table table;
	struct mount_table_line line;

	(void)mount_table_open(&table, s->visitor->process);
	while (mount_table_next(&table, &line)) {
		const char *below = path_text_below(line.place, own->place);

		if (line.parent == own->mount.id && below != nullptr &&
		    below[0] != '\0') {
			path_text_append(own->root, &s->covers);
			buffer_append(&s->covers, below, strlen(below) + 1);
		}
	}
	mount_table_close(&table);
}

/* The caller may have come through any of its mounts that have the top, so all of them count. */
static void read_covers(struct scope *s)
{
	struct mount_table table;
	struct mount_table_line line;

	if (s->covers_state != COVERS_UNREAD) {
		return;
	}
	s->covers_state = COVERS_HIDDEN;
	buffer_reset(&s->covers);
	(void)mount_table_open(&table, s->visitor->process);
	while (mount_table_next(&table, &line)) {
		if (strcmp(line.mount.device, s->visitor->device) == 0 &&
		    path_text_below(buffer_text(&s->top), line.root) !=
			    nullptr) {
			s->covers_state = COVERS_KNOWN;
			add_covers(s, &line);
		}
	}
	mount_table_close(&table);
}

/* Is a cover below `top`, and at or above `path`? nullptr: any path. A cover above the path of
 * the request belongs to another mount, because the caller has reached that path. */
static bool has_cover(struct scope *s, const char *top, const char *path)
{
	const char *all;

	read_covers(s);
	all = (const char *)s->covers.data;
	for (size_t pos = 0; pos < s->covers.size;
	     pos += strlen(all + pos) + 1) {
		const char *cover = all + pos,
			   *below = path_text_below(cover, top);

		if (below != nullptr && below[0] != '\0' &&
		    path_text_below(buffer_text(&s->base), cover) == nullptr &&
		    (path == nullptr ||
		     path_text_below(path, cover) != nullptr)) {
			return true;
		}
	}
	return false;
}

int scope_require_uncovered(struct scope *s, const char *path)
{
	return s == nullptr			  ? 0
	       : has_cover(s, path, nullptr)	  ? -EBUSY
	       : s->covers_state == COVERS_HIDDEN ? -ESRCH
						  : 0;
}

/* --- Paths in answers ----------------------------------------------------- */

bool scope_reaches(struct scope *s, struct kv_reader *r, const char *path,
		   struct fs_attr *dir)
{
	const char *rest;
	struct fs_attr at;
	int rc;

	*dir = (struct fs_attr){};
	if (scope_is_boundless(s)) {
		return true;
	}
	rest = path_text_below(path, buffer_text(&s->top));
	if (rest == nullptr || has_cover(s, buffer_text(&s->top), path)) {
		return false;
	}
	rc = fs_getattr(r, s->visitor->top, &at);
	while (rc == 0 && rest[0] != '\0' && S_ISDIR(at.mode)) {
		struct bytes name = bytes_of(rest + 1, strcspn(rest + 1, "/"));

		if (!scope_permits(s, r, &at, X_OK)) {
			return false;
		}
		rest += 1 + name.size;
		if (rest[0] == '\0') {
			*dir = at;
		} else {
			rc = fs_lookup(r, at.ino, name, &at);
		}
	}
	return rc == 0 || rc == -ENOENT;
}

bool scope_sees(struct scope *s, struct kv_reader *r, const char *path)
{
	struct fs_attr dir;

	return scope_is_boundless(s) ||
	       (scope_reaches(s, r, path, &dir) &&
		(dir.ino != 0 ? scope_permits(s, r, &dir, R_OK)
			      : scope_reads_all(s) ||
					path_text_below(buffer_text(&s->top),
							path) != nullptr));
}

static void append_own_path(struct scope *s, const char *path,
			    struct buffer *out)
{
	const char *below = path_text_below(path, buffer_text(&s->top));

	if (below == nullptr) {
		buffer_printf(out, "...");
	} else {
		buffer_printf(out, "%s%s", buffer_text(&s->place),
			      s->place.size == 0 && below[0] == '\0' ? "/"
								     : below);
	}
}

/* Root reads all names in `.raftfs/events` anyway, if it has the whole tree. */
static bool may_have_unknown_covers(struct scope *s)
{
	if (s->visitor->top == FS_ROOT && s->visitor->uid == 0) {
		return false;
	}
	read_covers(s);
	return s->covers_state == COVERS_HIDDEN;
}

/* The caller has passed the directories in the path of its request, so no cover hides the names
 * in them. Replace whatever lies deeper by "...". */
static void append_uncovered(struct scope *s, const char *path,
			     struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer passed = {};
	const char *rest = path;

	buffer_printf(&passed, "%s%s", buffer_text(&s->base),
		      buffer_text(&s->rest));
	while (rest[0] != '\0' &&
	       path_text_below(buffer_text(&passed), buffer_text(out)) !=
		       nullptr) {
		size_t size = 1 + strcspn(rest + 1, "/");

		buffer_append(out, rest, size);
		rest += size;
	}
	buffer_printf(out, "%s", rest[0] != '\0' ? "/..." : "");
}

void scope_show(struct scope *s, const char *path, struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer uncovered = {};

	if (!scope_is_boundless(s) && may_have_unknown_covers(s)) {
		append_uncovered(s, path, &uncovered);
		path = buffer_text(&uncovered);
	}
	if (s == nullptr || s->visitor->top == FS_ROOT) {
		buffer_append_bytes(out, bytes_of_text(path));
	} else {
		append_own_path(s, path, out);
	}
}

void scope_quote(struct scope *s, const char *path, struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer own = {};

	if (s != nullptr) {
		append_own_path(s, path, &own);
	}
	shell_quote(s != nullptr ? buffer_text(&own) : path, out);
}

struct name_search {
	struct scope *scope;
	struct kv_reader *r;
	const char *under;
	struct buffer path;
	bool is_found;
};

/* The caller knows the name that it has asked for, even if it cannot list that. */
static bool try_name(void *context, uint64_t dir, struct bytes name)
{
	struct name_search *n = context;
	const char *below = nullptr;

	buffer_reset(&n->path);
	if (fs_path(n->r, dir, name, &n->path) == 0) {
		below = path_text_below(buffer_text(&n->path), n->under);
	}
	n->is_found = below != nullptr &&
		      (below[0] == '\0' ||
		       scope_sees(n->scope, n->r, buffer_text(&n->path)));
	return !n->is_found;
}

int scope_find_path(struct scope *s, struct kv_reader *r, uint64_t ino,
		    const char *under, struct buffer *out)
{
	struct name_search n = {.scope = s, .r = r, .under = under};
	int rc;

	if (under[strspn(under, "/")] == '\0' &&
	    (scope_is_boundless(s) || ino == FS_ROOT)) {
		return fs_display_path(r, ino, out);
	}
	rc = fs_names(r, ino, try_name, &n);
	if (n.is_found) {
		scope_show(s, buffer_text(&n.path), out);
	}
	buffer_deinit(&n.path);
	return rc != 0 ? rc : n.is_found ? 0 : -ENOENT;
}
