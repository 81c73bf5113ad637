/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/scope/old_scope.h"

#include <errno.h>
#include <linux/capability.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/path_text.h"
#include "fs/tree/undo/old_rights.h"

static bool acts_as_owner(void *s, const struct fs_attr *attr)
{
	return scope_is_user(s, attr->uid) ||
	       scope_is_capable(s, CAP_DAC_OVERRIDE, attr->uid, attr->gid) ||
	       scope_is_capable(s, CAP_DAC_READ_SEARCH, attr->uid, attr->gid);
}

static bool is_admitted(void *s, const struct acl_rights *rights)
{
	struct acl_user user = scope_user(s);

	return acl_admits(rights, &user);
}

static struct fs_old_rights rights_of(const struct old_scope *o)
{
	return (struct fs_old_rights){
		o->old,	     o->present, o->tag != nullptr,	acts_as_owner,
		is_admitted, o->scope,	 o->scope->visitor->top};
}

static int require_open(const struct old_scope *o, const struct fs_attr *attr)
{
	struct fs_old_rights rights = rights_of(o);

	return S_ISLNK(attr->mode) ||
			       scope_permits(o->scope, o->old, attr, R_OK)
		       ? fs_old_rights_open(&rights, attr)
		       : -EACCES;
}

/* Replace *at, a directory in the top, by what has this name in it. The rights come first, so
 * that an error does not tell whether a closed directory had the name. */
static int descend(const struct old_scope *o, struct bytes name,
		   struct fs_attr *at)
{
	struct fs_old_rights rights = rights_of(o);
	bool is_checked = !scope_reads_all(o->scope);
	uint64_t dir = at->ino;
	int rc = !S_ISDIR(at->mode)			      ? -ENOTDIR
		 : !scope_permits(o->scope, o->old, at, X_OK) ? -EACCES
		 : is_checked ? fs_old_rights_search(&rights, dir)
			      : 0;

	if (rc == 0) {
		rc = fs_lookup(o->old, dir, name, at);
	}
	return rc == 0 && is_checked
		       ? fs_old_rights_look_up(&rights, dir, name, at)
		       : rc;
}

int old_scope_open(const struct old_scope *o, uint64_t dir, struct bytes name,
		   const struct fs_attr *attr)
{
	struct fs_old_rights rights;
	int rc;

	if (scope_reads_all(o->scope)) {
		return 0;
	}
	rights = rights_of(o);
	rc = fs_old_rights_search(&rights, dir);
	if (rc == 0) {
		rc = fs_old_rights_look_up(&rights, dir, name, attr);
	}
	return rc != 0 ? rc : require_open(o, attr);
}

static bool is_top(const struct old_scope *o, uint64_t ino)
{
	struct fs_tag_origin origin = {.source = ino};

	return (o->tag == nullptr ||
		fs_tag_origin(o->present, ino, &origin) == 0) &&
	       origin.source == o->scope->visitor->top;
}

/* Another directory may have had the path of the top when the tag was made. */
static bool is_tag_below_top(const struct old_scope *o)
{
	const char *below =
		path_text_below(o->tag->path, buffer_text(&o->scope->top));

	return below != nullptr && below[0] != '\0' &&
	       fs_tag_was_below(o->present, o->tag, o->scope->visitor->top);
}

int old_scope_reach(const struct old_scope *o, const char *path, bool opens)
{
	const char *rest =
		path_text_below(path, o->tag != nullptr ? o->tag->path : "");
	bool is_inside;
	struct fs_attr at;
	int rc;

	if (scope_is_boundless(o->scope)) {
		return 0;
	}
	rc = rest != nullptr
		     ? fs_getattr(o->old,
				  o->tag != nullptr ? o->tag->top : FS_ROOT,
				  &at)
		     : -EXDEV;
	is_inside = rc == 0 && (is_top(o, at.ino) ||
				(o->tag != nullptr && is_tag_below_top(o)));
	while (rc == 0 && rest[0] != '\0' && rest[1] != '\0') {
		struct bytes name = bytes_of(rest + 1, strcspn(rest + 1, "/"));

		rest += 1 + name.size;
		rc = is_inside ? descend(o, name, &at)
			       : fs_lookup(o->old, at.ino, name, &at);
		is_inside |= rc == 0 && is_top(o, at.ino);
	}
	if (!is_inside && rc != -EIO && rc != -EUCLEAN) {
		return -EXDEV;
	}
	return rc == 0 && opens && !scope_reads_all(o->scope)
		       ? require_open(o, &at)
		       : rc;
}

bool old_scope_sees_tag(struct scope *s, struct kv_reader *r,
			const struct fs_tag *tag)
{
	return scope_reaches(s, r, tag->path, &(struct fs_attr){}) &&
	       old_scope_reach(&(struct old_scope){s, r, r, tag}, tag->path,
			       true) == 0;
}
