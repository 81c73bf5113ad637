/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/privileges.h"

#include "fs/mount/request/caller_rights.h"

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
	    !caller_rights_may_keep_setgid(req, &attr)) {
		return FS_KILLPRIV | FS_KILL_SETGID;
	}
	return FS_KILLPRIV;
}

gid_t privileges_caller_gid(fuse_req_t req, uint64_t ino)
{
	struct fs_attr attr;

	return has_setgid(req, ino, &attr) &&
			       caller_rights_may_keep_setgid(req, &attr)
		       ? attr.gid
		       : fuse_req_ctx(req)->gid;
}
