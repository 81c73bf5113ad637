/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/caller_rights.h"

#include <limits.h>
#include <linux/capability.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/owners/foreign_rights.h"

static bool counts(fuse_req_t req, fs_owner_id id)
{
	return foreign_rights_counts(mount_of(req)->common.owners,
				     fuse_req_ctx(req)->pid, id);
}

uint32_t caller_rights_uid(fuse_req_t req)
{
	uid_t uid = fuse_req_ctx(req)->uid;

	return counts(req, uid) ? uid : FS_UID_UNKNOWN;
}

/* mem_free() the result. */
static gid_t *groups_of(fuse_req_t req, size_t *count)
{
	gid_t *gids = mem_alloc((1 + NGROUPS_MAX) * sizeof *gids);
	int further_count = fuse_req_getgroups(req, NGROUPS_MAX, gids + 1);

	gids[0] = fuse_req_ctx(req)->gid;
	*count = 1 + (size_t)MIN(MAX(further_count, 0), NGROUPS_MAX);
	return gids;
}

bool caller_rights_has_group(fuse_req_t req, gid_t gid)
{
	bool is_found = false;
	size_t count;
	gid_t *gids;

	if (fuse_req_ctx(req)->gid == gid) {
		return true;
	}
	gids = groups_of(req, &count);
	for (size_t i = 0; i < count && !is_found; i++) {
		is_found = gids[i] == gid;
	}
	mem_free(gids);
	return is_found;
}

bool caller_rights_may_keep_setgid(fuse_req_t req, const struct fs_attr *attr)
{
	return caller_rights_has_group(req, attr->gid) ||
	       caller_is_capable(fuse_req_ctx(req)->pid, CAP_FSETID, attr->uid,
				 attr->gid);
}

/* The threads of nfsd have no memory, and show all capabilities whomever they serve. */
bool caller_rights_overrides_mode(fuse_req_t req, const struct fs_attr *attr)
{
	pid_t pid = fuse_req_ctx(req)->pid;

	return (caller_is_capable(pid, CAP_DAC_READ_SEARCH, attr->uid,
				  attr->gid) ||
		caller_is_capable(pid, CAP_DAC_OVERRIDE, attr->uid,
				  attr->gid)) &&
	       proc_status(pid).has_memory;
}

void caller_rights_list_groups(fuse_req_t req, struct buffer *out)
{
	size_t count;
	gid_t *gids = groups_of(req, &count);

	for (size_t i = 0; i < count; i++) {
		if (counts(req, gids[i] | FS_OWNER_GROUP)) {
			buffer_append(out, &gids[i], sizeof gids[i]);
		}
	}
	mem_free(gids);
}

bool caller_rights_is_admitted(fuse_req_t req, const struct acl_rights *rights)
{
	CLEANUP(buffer_deinit) struct buffer gids = {};

	caller_rights_list_groups(req, &gids);
	return acl_admits(rights,
			  &(struct acl_user){caller_rights_uid(req),
					     (const void *)gids.data,
					     gids.size / sizeof(gid_t)});
}

/* Set *attr. False also if the inode cannot be read. Most answers need no groups from /proc. */
static bool has_permission(fuse_req_t req, uint64_t ino, uint32_t permission,
			   struct fs_attr *attr)
{
	struct kv_view *view = kv_view_open(mount_of(req)->kv);
	CLEANUP(buffer_deinit) struct buffer acl = {};
	int rc = fs_getattr(&view->reader, ino, attr);
	struct acl_rights rights = {attr->mode, attr->uid, attr->gid,
				    .permissions = permission};

	if (rc == 0 && fs_getxattr(&view->reader, ino,
				   bytes_of_text(FS_ACL_ACCESS), &acl) == 0) {
		rights.acl = buffer_bytes(&acl);
	}
	kv_view_close(mount_of(req)->kv, view);
	return (rights.acl.size == 0 &&
		(attr->mode & attr->mode >> 3 & permission) != 0) ||
	       caller_rights_is_admitted(req, &rights);
}

bool caller_rights_may_write(fuse_req_t req, uint64_t ino)
{
	return has_permission(req, ino, W_OK, &(struct fs_attr){});
}

bool caller_rights_are_revoked(fuse_req_t req, uint64_t ino, int permissions)
{
	const struct fuse_ctx *caller = fuse_req_ctx(req);
	struct mount *m = mount_of(req);
	struct fs_attr attr;
	uint32_t wanted = (uint32_t)permissions, lacking = 0;

	if (caller->uid == 0 || !attr_cache_has_changed(m->attrs, ino) ||
	    !handles_is_open(&m->handles, ino) ||
	    fs_getattr(kv_newest(m->kv), ino, &attr) != 0) {
		return false;
	}
	for (uint32_t each = X_OK; each <= R_OK; each <<= 1) {
		if ((wanted & each) != 0 &&
		    (caller->uid == attr.uid
			     ? (attr.mode >> 6 & each) == 0
			     : !has_permission(req, ino, each, &attr))) {
			lacking |= each;
		}
	}
	return lacking != 0 && !caller_is_hidden(caller->pid) &&
	       !caller_is_capable(caller->pid, CAP_DAC_OVERRIDE, attr.uid,
				  attr.gid) &&
	       (lacking != R_OK ||
		!caller_is_capable(caller->pid, CAP_DAC_READ_SEARCH, attr.uid,
				   attr.gid));
}
