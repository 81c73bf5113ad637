/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/privileges.h"

#include "base/mem.h"
#include "fs/mount/kernel/caller.h"

static bool has_supplementary_group(fuse_req_t req, gid_t gid)
{
	enum { GROUPS_MAX = 65536 };
	gid_t *groups = mem_alloc(GROUPS_MAX * sizeof *groups);
	int count = fuse_req_getgroups(req, GROUPS_MAX, groups);
	bool found = false;

	for (int i = 0; i < count && i < GROUPS_MAX && !found; i++) {
		found = groups[i] == gid;
	}
	mem_free(groups);
	return found;
}

static bool is_in_group_or_capable(fuse_req_t req, const struct fs_attr *attr)
{
	const struct fuse_ctx *caller = fuse_req_ctx(req);

	return caller->gid == attr->gid ||
	       has_supplementary_group(req, attr->gid) ||
	       caller_may_keep_setgid(caller->pid, attr->uid, attr->gid);
}

static bool has_setgid(fuse_req_t req, uint64_t ino, struct fs_attr *attr)
{
	return fs_getattr(kv_newest(mount_of(req)->kv), ino, attr) == 0 &&
	       (attr->mode & S_ISGID) != 0;
}

uint32_t privileges_flags(fuse_req_t req, uint64_t ino)
{
	struct fs_attr attr;

	if (fuse_req_ctx(req)->uid == 0) {
		return 0;
	}
	if (kv_level(mount_of(req)->kv) >= FS_LEVEL_KILL_SETGID &&
	    has_setgid(req, ino, &attr) && !S_ISDIR(attr.mode) &&
	    !is_in_group_or_capable(req, &attr)) {
		return FS_KILLPRIV | FS_KILL_SETGID;
	}
	return FS_KILLPRIV;
}

gid_t privileges_caller_gid(fuse_req_t req, uint64_t ino)
{
	struct fs_attr attr;

	return has_setgid(req, ino, &attr) && is_in_group_or_capable(req, &attr)
		       ? attr.gid
		       : fuse_req_ctx(req)->gid;
}
