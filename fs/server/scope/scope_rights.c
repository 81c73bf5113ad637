/* SPDX-License-Identifier: Apache-2.0 */
/* scope_rights.c - the kernel's generic_permission(), for a visitor (scope.h, SC2). */
#include <errno.h>
#include <linux/capability.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/server/scope/scope.h"

bool scope_is_admin(const struct scope *s)
{
	return s == nullptr || s->visitor->is_admin;
}

bool scope_is_boundless(const struct scope *s)
{
	return s == nullptr ||
	       (s->visitor->is_admin && s->visitor->top == FS_ROOT);
}

static bool has_capability(const struct scope *s, int capability)
{
	return (s->visitor->capabilities >> capability & 1) != 0;
}

bool scope_reads_all(const struct scope *s)
{
	return scope_is_admin(s) || (s->visitor->maps_all_ids &&
				     (has_capability(s, CAP_DAC_OVERRIDE) ||
				      has_capability(s, CAP_DAC_READ_SEARCH)));
}

bool scope_is_user(const struct scope *s, uint32_t uid)
{
	return s == nullptr ||
	       (uid != FS_UID_UNKNOWN && uid == s->visitor->rights_uid);
}

/* acl_admits() would admit root, also one without capabilities. */
struct acl_user scope_user(const struct scope *s)
{
	const struct visitor *v = s->visitor;

	return (struct acl_user){
		v->rights_uid != 0 ? v->rights_uid : FS_UID_UNKNOWN,
		(const void *)v->gids.data, v->gids.size / sizeof(uint32_t)};
}

bool scope_has_group(const struct scope *s, uint32_t gid)
{
	struct acl_user user =
		s != nullptr ? scope_user(s) : (struct acl_user){};

	for (size_t i = 0; i < user.gid_count; i++) {
		if (user.gids[i] == gid) {
			return true;
		}
	}
	return s == nullptr;
}

bool scope_is_capable(const struct scope *s, int capability, uint32_t uid,
		      uint32_t gid)
{
	return s == nullptr ||
	       (has_capability(s, capability) &&
		(s->visitor->maps_all_ids ||
		 (proc_maps_id(s->visitor->process, "uid_map", uid) &&
		  proc_maps_id(s->visitor->process, "gid_map", gid))));
}

bool scope_owns(const struct scope *s, const struct fs_attr *attr)
{
	return scope_is_user(s, attr->uid) ||
	       scope_is_capable(s, CAP_FOWNER, attr->uid, attr->gid);
}

static bool mode_permits(const struct scope *s, struct kv_reader *r,
			 const struct fs_attr *attr, unsigned permissions)
{
	CLEANUP(buffer_deinit) struct buffer acl = {};
	struct acl_user user = scope_user(s);
	bool permits;
	int rc;

	if (scope_is_user(s, attr->uid)) {
		return (attr->mode >> 6 & permissions) == permissions;
	}
	rc = fs_getxattr(r, attr->ino, bytes_of_text(FS_ACL_ACCESS), &acl);
	permits = rc == 0 || rc == -ENODATA;
	for (unsigned each = X_OK; permits && each <= R_OK; each <<= 1) {
		struct acl_rights rights = {attr->mode, attr->uid, attr->gid,
					    buffer_bytes(&acl), each};

		permits =
			(permissions & each) == 0 || acl_admits(&rights, &user);
	}
	return permits;
}

bool scope_permits(const struct scope *s, struct kv_reader *r,
		   const struct fs_attr *attr, unsigned permissions)
{
	return s == nullptr ||
	       (s->visitor->maps_all_ids &&
		has_capability(s, CAP_DAC_OVERRIDE)) ||
	       mode_permits(s, r, attr, permissions) ||
	       scope_is_capable(s, CAP_DAC_OVERRIDE, attr->uid, attr->gid) ||
	       ((permissions & W_OK) == 0 &&
		scope_is_capable(s, CAP_DAC_READ_SEARCH, attr->uid, attr->gid));
}

bool scope_passes_sticky(const struct scope *s, const struct fs_attr *dir,
			 const struct fs_attr *file)
{
	return (dir->mode & S_ISVTX) == 0 || scope_is_user(s, dir->uid) ||
	       scope_owns(s, file);
}

int scope_prepare_creation(const struct scope *s, struct fs_op *op)
{
	if (s == nullptr) {
		return 0;
	}
	op->mode |= S_IWGRP | S_IWOTH;
	op->umask = s->visitor->umask;
	op->owners = buffer_bytes(&s->visitor->claims);
	return -s->visitor->claim_error;
}
