/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/ioctl/directory_limits.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "fs/mount/kernel/caller.h"
#include "fs/mount/tunnel/tunnels.h"
#include "fs/tree/records/quota.h"

static int refusal(const struct request *r)
{
	return r->handle->is_dir ? 0 : ENOTDIR;
}

static void get_ready(struct request *r, int error)
{
	struct fs_quota q = {};
	struct raftfs_limits limits;

	if (error == 0) {
		error = -fs_quota_of(kv_newest(r->mount->kv), r->ino, &q);
	}
	if (error != 0 || q.top != r->ino) {
		request_reply_error(r, error != 0 ? error : ENODATA);
		return;
	}
	limits = (struct raftfs_limits){q.max.bytes, q.max.inodes, q.used.bytes,
					q.used.inodes};
	request_reply_ioctl(r, &limits, sizeof limits);
}

/* Without a quorum it answers from this node's copy, as df does. */
void directory_limits_get(struct request *r, const void *)
{
	bool is_local = r->mount->config.reads == KV_READS_LOCAL;
	int error = refusal(r);

	if (error != 0) {
		request_reply_error(r, error);
	} else {
		request_barrier(r, is_local ? KV_READS_LOCAL : KV_READS_FRESH,
				get_ready);
	}
}

static void set_applied(struct request *r, int error)
{
	if (error != 0) {
		request_reply_error(r, error);
	} else {
		request_reply_ioctl(r, nullptr, 0);
	}
}

void directory_limits_set(struct request *r, const void *argument)
{
	const struct fuse_ctx *caller = fuse_req_ctx(r->req);
	struct raftfs_limits limits;
	int error = refusal(r);

	memcpy(&limits, argument, sizeof limits);
	if (error == 0 && caller->uid != 0 && caller->uid != geteuid()) {
		error = EPERM;
	}
	if (error == 0 &&
	    !tunnels_has_proof(r->mount->tunnels, r->handle->id,
			       (struct visitor_proof){
				       r->ino, VISITOR_HAS_WRITABLE_MOUNT})) {
		error = caller_check_writable_mount(caller->pid);
	}
	if (error == 0 && (limits.bytes_max == FS_QUOTA_KEEP ||
			   limits.inodes_max == FS_QUOTA_KEEP)) {
		error = EINVAL;
	}
	if (error != 0) {
		request_reply_error(r, error);
		return;
	}
	r->op = (struct fs_op){
		.kind = FS_OP_QUOTA,
		.flags = caller_is_admin(caller->pid) ? 0 : FS_EXCL,
		.ino = r->ino,
		.limits = {limits.bytes_max, limits.inodes_max},
	};
	r->proposal.bypasses_kernel = true;
	request_propose(r, &r->op, set_applied);
}
