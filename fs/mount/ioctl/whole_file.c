/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/ioctl/whole_file.h"

#include <errno.h>

#include "fs/mount/database/wal_frames.h"
#include "fs/mount/handle/drafts.h"
#include "fs/mount/ioctl/registered_file.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/request/path_check.h"
#include "fs/mount/request/privileges.h"
#include "fs/mount/truncate/truncate_order.h"

static void reply(struct request *r, int error)
{
	if (error != 0) {
		request_reply_error(r, error);
	} else {
		request_reply_ioctl(r, nullptr, 0);
	}
}

static struct draft_caller caller_of(const struct request *r)
{
	return (struct draft_caller){r->handle->id, fuse_req_ctx(r->req)->uid};
}

static bool was_proposed(const struct request *r)
{
	return pending_outcome(r->pending.record, 0) != KV_NOT_APPLIED;
}

/* --- RAFTFS_FILE_VERSION -------------------------------------------------- */

static void version_ready(struct request *r, int error)
{
	uint64_t version = 0;

	if (error == 0 && !r->handle->is_dir) {
		error = -fs_file_version(kv_newest(r->mount->kv), r->ino,
					 &version);
	}
	if (error != 0) {
		request_reply_error(r, error);
	} else {
		request_reply_ioctl(r, &version, sizeof version);
	}
}

void whole_file_version(struct request *r, const void *)
{
	request_barrier(r, KV_READS_STRICT, version_ready);
}

/* --- RAFTFS_DRAFT and the permit ------------------------------------------ */

void whole_file_draft(struct request *r, const void *argument)
{
	const size_t head_size = offsetof(struct raftfs_draft, data);
	struct raftfs_draft head;
	int error = EINVAL;

	memcpy(&head, argument, head_size);
	if (head.size <= RAFTFS_DRAFT_PART_BYTES) {
		error = drafts_add(r->mount->drafts, caller_of(r), head.offset,
				   bytes_of((const char *)argument + head_size,
					    head.size),
				   head.token);
	}
	if (error != 0) {
		request_reply_error(r, error);
	} else {
		request_reply_ioctl(r, &head, head_size);
	}
}

/* --- RAFTFS_REPLACE ------------------------------------------------------- */

static int reply_stage(struct request *r)
{
	reply(r, 0);
	return STAGE_REPLIED;
}

static const struct stage replace_stages[] = {
	{.run = path_check_handle},
	{.run = wal_frames_before_change},
	{.run = truncate_order_change},
	{.run = stage_propose},
	{.run = stage_drop_pages},
	{.run = reply_stage},
	{},
};

/* A deferred truncation comes first, so the version is as good as gone. To wait for
 * it would have it sent alone, and `echo v >file` would show an empty file. */
static int take_replacement(struct request *r, size_t size)
{
	struct mount *m = r->mount;
	int error = drafts_take(m->drafts, r->handle->id, size, &r->text);

	if (error == 0 && handles_is_truncating(&m->handles, r->ino)) {
		return EAGAIN;
	}
	return error;
}

void whole_file_replace(struct request *r, const void *argument)
{
	struct raftfs_replace replace;
	int error = 0;

	memcpy(&replace, argument, sizeof replace);
	if (replace.flags != 0) {
		error = EINVAL;
	} else if (!r->handle->is_writable) {
		error = EBADF;
	} else if (!was_proposed(r)) {
		error = take_replacement(r, replace.size);
	}
	if (error != 0) {
		reply(r, error);
		return;
	}
	r->op = (struct fs_op){.kind = FS_OP_WRITE,
			       .flags = FS_TRUNCATE | FS_IF_VERSION,
			       .ino = r->ino,
			       .data = buffer_bytes(&r->text),
			       .if_version = replace.version};
	r->op.flags |= privileges_flags(r, r->ino);
	r->proposal.bypasses_kernel = true;
	stages_run(r, replace_stages);
}

/* --- RAFTFS_CREATE -------------------------------------------------------- */

static int check_create(const struct raftfs_create *create)
{
	const char *name = create->name;

	if (memchr(name, '\0', sizeof create->name) == nullptr) {
		return ENAMETOOLONG;
	}
	if ((create->flags & ~(uint32_t)RAFTFS_CREATE_REGISTER) != 0 ||
	    name[0] == '\0' || strchr(name, '/') != nullptr ||
	    strcmp(name, ".") == 0 || strcmp(name, "..") == 0) {
		return EINVAL;
	}
	return 0;
}

/* Set r->op. If an earlier daemon has proposed it, it has only kind, flags and
 * name. */
static int describe_create(struct request *r,
			   const struct raftfs_create *create)
{
	struct draft_permit permit = {};
	size_t size;
	int error =
		was_proposed(r)
			? 0
			: drafts_take_permitted(r->mount->drafts, caller_of(r),
						create->size, clock_ms(),
						&r->text, &permit);

	if (error != 0) {
		return error;
	}
	size = r->text.size;
	buffer_append_bytes(&r->text, bytes_of_text(create->name));
	r->op = (struct fs_op){.kind = FS_OP_SET,
			       .flags = FS_EXCL,
			       .dir = permit.dir,
			       .name = bytes_of(r->text.data + size,
						r->text.size - size),
			       .data = bytes_of(r->text.data, size),
			       .mode = permit.mode,
			       .umask = permit.umask,
			       .uid = permit.uid,
			       .gid = permit.gid};
	r->proposal.bypasses_kernel = true;
	return ops_refuse_name(permit.dir, create->name);
}

void whole_file_create(struct request *r, const void *argument)
{
	struct raftfs_create create;
	int error;

	memcpy(&create, argument, sizeof create);
	error = check_create(&create);
	if (error == 0) {
		error = describe_create(r, &create);
	}
	if (error != 0) {
		reply(r, error);
	} else if (create.flags & RAFTFS_CREATE_REGISTER) {
		registered_file_create(r);
	} else {
		request_propose(r, &r->op, reply);
	}
}
