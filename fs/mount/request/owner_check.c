/* SPDX-License-Identifier: Apache-2.0 */
/* The rules are those of may_setattr() and setattr_prepare() in Linux. */
#include "fs/mount/request/owner_check.h"

#include <linux/capability.h>

#include "fs/mount/kernel/caller.h"
#include "fs/mount/request/caller_rights.h"
#include "fs/mount/request/path_check.h"

enum { TOUCH = FS_SET_ATIME_NOW | FS_SET_MTIME_NOW };

static bool is_owner(const struct request *r, const struct fs_attr *attr)
{
	return fuse_req_ctx(r->req)->uid == attr->uid;
}

static bool is_capable(const struct request *r, int capability,
		       const struct fs_attr *attr)
{
	return caller_is_capable(fuse_req_ctx(r->req)->pid, capability,
				 attr->uid, attr->gid);
}

static bool may_chown(const struct request *r, const struct fs_attr *attr)
{
	bool changes_uid = (r->op.valid & FS_SET_UID) && r->op.uid != attr->uid;
	bool changes_gid = (r->op.valid & FS_SET_GID) && r->op.gid != attr->gid;

	return (is_owner(r, attr) && !changes_uid &&
		(!changes_gid || caller_rights_has_group(r->req, r->op.gid))) ||
	       is_capable(r, CAP_CHOWN, attr);
}

static uint32_t mode_without_privileges(const struct request *r,
					const struct fs_attr *attr)
{
	return attr->mode & (r->op.mode | ~(uint32_t)(S_ISUID | S_ISGID));
}

/* The kernel does that in the name of any writer. It sends the whole mode, which another node
 * may just have changed. */
static bool only_drops_privileges(const struct request *r,
				  const struct fs_attr *attr)
{
	pid_t caller = fuse_req_ctx(r->req)->pid;

	return r->op.valid == FS_SET_MODE && !S_ISDIR(attr->mode) &&
	       !caller_changes_mode(caller) &&
	       (r->op.mode == mode_without_privileges(r, attr) ||
		caller_target(caller) == TARGET_DESCRIPTOR);
}

/* Return 0 or a positive errno. */
static int judge(struct request *r, const struct fs_attr *attr)
{
	if (r->op.valid & (FS_SET_UID | FS_SET_GID)) {
		return may_chown(r, attr) ? 0 : EPERM;
	}
	if (is_owner(r, attr) ||
	    caller_acts_as_owner(fuse_req_ctx(r->req)->pid, attr->uid)) {
		return 0;
	}
	if (r->op.valid == TOUCH) {
		bool may_write = caller_rights_may_write(r->req, r->ino) ||
				 is_capable(r, CAP_DAC_OVERRIDE, attr);

		return may_write ? 0 : EACCES;
	}
	if (!only_drops_privileges(r, attr)) {
		return EPERM;
	}
	r->op.mode = mode_without_privileges(r, attr);
	return 0;
}

static bool sets_foreign_setgid(const struct request *r,
				const struct fs_attr *attr)
{
	return r->op.valid == FS_SET_MODE && (r->op.mode & S_ISGID) != 0 &&
	       !caller_rights_may_keep_setgid(r->req, attr);
}

/* If the file is gone, the commit reports that. If only this node cannot read it,
 * the others would apply the change unchecked. */
int owner_check_judge(struct request *r)
{
	pid_t caller = fuse_req_ctx(r->req)->pid;
	struct fs_attr attr;
	int rc = fs_getattr(kv_newest(r->mount->kv), r->ino, &attr);
	int error;

	if (rc != 0) {
		return rc == -ESTALE ? 0 : EIO;
	}
	error = judge(r, &attr);
	if (error != 0 && caller_is_hidden(caller) &&
	    !attr_cache_has_former_owner(r->mount->attrs, &attr)) {
		error = 0;
	}
	if (is_owner(r, &attr) && r->op.valid != TOUCH &&
	    kv_level(r->mount->kv) >= FS_LEVEL_UNDO) {
		r->op.flags |= FS_IF_OWNER;
	}
	if (sets_foreign_setgid(r, &attr) && !caller_is_hidden(caller)) {
		r->op.mode &= ~(uint32_t)S_ISGID;
	}
	return error;
}

/* A barrier gives up earlier than a change, which waits for an election. */
static void barrier_passed(struct request *r, int error)
{
	stages_resume(r, error != EINTR && (error != 0 || r->fell_back)
				 ? path_check_catch_up(r, false)
				 : error);
}

int owner_check_catch_up(struct request *r)
{
	/* Few programs repeat these calls after EINTR. */
	r->interrupt.is_patient = true;
	request_barrier(r, KV_READS_FRESH, barrier_passed);
	return STAGE_WAITS;
}

static bool depends_on_owner(const struct fs_op *op)
{
	return op->kind == FS_OP_SETATTR
		       ? op->valid != 0 && (op->valid & FS_SET_SIZE) == 0
		       : bytes_equal(op->name, bytes_of_text(FS_ACL_ACCESS)) ||
				 bytes_equal(op->name,
					     bytes_of_text(FS_ACL_DEFAULT));
}

/* What an earlier daemon has proposed, it has also checked. */
bool owner_check_is_needed(const struct request *r)
{
	return fuse_req_ctx(r->req)->uid != 0 && depends_on_owner(&r->op) &&
	       pending_outcome(r->pending.record, 0) == KV_NOT_APPLIED;
}
