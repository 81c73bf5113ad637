/* SPDX-License-Identifier: Apache-2.0 */
/* plan_rights.c - refuses the edits of a plan that its caller could not make (plan.h, PL7). */
#include <errno.h>
#include <linux/capability.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/server/copy/plan.h"

static int require(bool is_allowed)
{
	return is_allowed ? 0 : -EACCES;
}

/* A dry run needs the same rights, because it shows what the command would do. */
int plan_may_begin(struct plan *p, const struct fs_attr *top)
{
	struct scope *s = p->request.scope;
	int rc = scope_check(s, p->r);

	if (rc == 0) {
		rc = scope_require(
			s, S_ISDIR(top->mode) ? top->ino : p->parent.ino,
			VISITOR_WRITES);
	}
	return rc == 0 && S_ISDIR(top->mode)
		       ? scope_require_uncovered(s, p->request.path)
		       : rc;
}

int plan_may_edit(struct plan *p, const struct fs_attr *dir, uint64_t old)
{
	const struct scope *s = p->request.scope;
	struct fs_attr attr;
	int rc;

	if (s == nullptr) {
		return 0;
	}
	rc = dir == &p->parent
		     ? scope_require(s, dir->ino, VISITOR_WRITES)
		     : require(scope_permits(s, p->r, dir, W_OK | X_OK));
	if (rc != 0 || old == 0) {
		return rc;
	}
	rc = fs_getattr(p->r, old, &attr);
	return rc != 0 ? rc : require(scope_passes_sticky(s, dir, &attr));
}

int plan_may_take(struct plan *p, uint64_t dir, const struct fs_attr *attr)
{
	const struct scope *s = p->request.scope;
	struct fs_attr above;
	int rc = s != nullptr ? fs_getattr(p->r, dir, &above) : 0;

	return rc != 0 || s == nullptr
		       ? rc
		       : require(scope_permits(s, p->r, &above,
					       R_OK | W_OK | X_OK) &&
				 scope_passes_sticky(s, &above, attr));
}

/* A file may keep a group that the caller is not in, as it does when its owner overwrites it. A
 * restored copy gets its old group back. But only a directory that was setgid stays so. */
static bool keeps_group(const struct plan_level *l, bool is_copy)
{
	bool is_setgid = (l->mode & S_ISGID) != 0;

	if (is_setgid && !S_ISDIR(l->mode)) {
		return false;
	}
	return (is_copy && l->is_in_tree) ||
	       (l->old.ino != 0 && l->old.gid == l->gid &&
		(!is_setgid || (!is_copy && (l->old.mode & S_ISGID) != 0)));
}

int plan_may_give_rights(struct plan *p, const struct plan_level *l,
			 bool is_copy)
{
	const struct scope *s = p->request.scope;
	bool may_chown = scope_is_capable(s, CAP_CHOWN, l->uid, l->gid) &&
			 scope_is_capable(s, CAP_FOWNER, l->uid, l->gid);
	bool is_device = S_ISCHR(l->mode) || S_ISBLK(l->mode);

	return require((is_copy || scope_owns(s, &l->old)) &&
		       (may_chown || (scope_is_user(s, l->uid) &&
				      (keeps_group(l, is_copy) ||
				       scope_has_group(s, l->gid)))) &&
		       (!is_device || scope_is_admin(s)));
}

int plan_may_set_xattr(struct plan *p, struct bytes name)
{
	const struct scope *s = p->request.scope;

	return require(scope_is_admin(s) ||
		       bytes_starts_with(name, bytes_of_text("user.")) ||
		       bytes_equal(name, bytes_of_text(FS_ACL_ACCESS)) ||
		       bytes_equal(name, bytes_of_text(FS_ACL_DEFAULT)) ||
		       (bytes_equal(name, bytes_of_text(FS_CAPABILITY)) &&
			s->visitor->maps_all_ids &&
			scope_is_capable(s, CAP_SETFCAP, 0, 0)));
}
