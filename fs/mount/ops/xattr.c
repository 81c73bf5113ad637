/* SPDX-License-Identifier: Apache-2.0 */
/* Requests for extended attributes, which include ACLs. The kernel checks who
 * may read or change an attribute, but not who may see its name.
 *
 * ENOSYS is never the answer, because the kernel would remember it, and ignore
 * all ACLs until the next mount. */
#include <errno.h>
#include <string.h>
#include <sys/xattr.h>

#include "fs/mount/common/read_mode.h"
#include "fs/mount/database/wal_frames.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/request/owner_check.h"
#include "fs/mount/request/path_check.h"
#include "fs/mount/request/privileges.h"
#include "fs/mount/truncate/truncate_order.h"
#include "fs/mount/tunnel/visitors.h"
#include "fs/mount/virtual/history_directory.h"
#include "fs/mount/virtual/status_files.h"

static bool supports_xattrs(struct mount *m, uint64_t ino)
{
	return !status_files_owns(ino) && mount_has_root(m);
}

/* A node without its first state has no root yet. A request for the root then
 * waits for a barrier, and is checked by refuse_unsupported(). */
static bool may_support_xattrs(struct mount *m, uint64_t ino)
{
	return mount_has_root(m) ? supports_xattrs(m, ino) : ino == FS_ROOT;
}

static int refuse_unsupported(struct request *r)
{
	return supports_xattrs(r->mount, r->ino) ? 0 : EOPNOTSUPP;
}

/* Return 0 or a positive errno. */
static int refusal(struct mount *m, uint64_t ino, const char *name)
{
	return may_support_xattrs(m, ino)
		       ? -fs_xattr_check_name(bytes_of_text(name))
		       : EOPNOTSUPP;
}

bool ops_lacks_xattr(struct mount *m, uint64_t ino, const char *name)
{
	return !supports_xattrs(m, ino) ||
	       fs_getxattr(kv_newest(m->kv), ino, bytes_of_text(name),
			   nullptr) == -ENODATA;
}

/* --- Reading -------------------------------------------------------------- */

/* `ls -l` asks each file for its label, until one says that the filesystem has
 * none. So that is the answer for a missing label, unless SELinux runs here. */
static int error_of_reading(const struct mount *m, const char *name, int error)
{
	return error == ENODATA && !m->has_selinux &&
			       strcmp(name, "security.selinux") == 0
		       ? EOPNOTSUPP
		       : error;
}

/* A caller that offers no buffer asks how much is needed. */
static int reply(struct request *r, const struct buffer *answer)
{
	if (r->size == 0) {
		request_reply_xattr_size(r, answer->size);
	} else if (r->size >= answer->size) {
		request_reply_data(r, answer->data, answer->size);
	} else {
		return ERANGE;
	}
	return STAGE_REPLIED;
}

/* Copy the names in r->text that the caller may see. */
static void keep_visible(const struct request *r, struct buffer *visible)
{
	static const char hidden[] = "trusted.";
	bool is_root = fuse_req_ctx(r->req)->uid == 0;

	for (size_t pos = 0; pos < r->text.size;) {
		const char *name = (const char *)r->text.data + pos;
		size_t size = strlen(name) + 1;

		if (is_root || strncmp(name, hidden, strlen(hidden)) != 0) {
			buffer_append(visible, name, size);
		}
		pos += size;
	}
}

/* name is nullptr for the list. */
static void reply_from_history(fuse_req_t req, uint64_t node, const char *name,
			       size_t size)
{
	struct request *r = request_new(req);
	CLEANUP(buffer_deinit) struct buffer answer = {};
	int error = -history_directory_xattr(
		req, node, name, name != nullptr ? &answer : &r->text);

	r->size = size;
	if (name == nullptr) {
		keep_visible(r, &answer);
	} else {
		error = error_of_reading(r->mount, name, error);
	}
	error = error != 0 ? error : reply(r, &answer);
	if (error != STAGE_REPLIED) {
		request_reply_error(r, error);
	}
}

static int await_value(struct request *r)
{
	return mount_has_root(r->mount) ? stage_barrier(r)
					: stage_barrier_for_all(r);
}

static int reply_value(struct request *r)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct kv_view *view = kv_view_open(r->mount->kv);
	int error = -fs_getxattr(&view->reader, r->ino, buffer_bytes(&r->text),
				 &value);

	kv_view_close(r->mount->kv, view);
	return error != 0 ? error_of_reading(r->mount, buffer_text(&r->text),
					     error)
			  : reply(r, &value);
}

static const struct stage get_stages[] = {
	{.run = await_value},
	{.run = refuse_unsupported},
	{.run = reply_value},
	{},
};

/* The kernel itself asks for the ACL in a permission check, and for the
 * capabilities before a truncation, chown or exec. Their absence is answered
 * without a barrier: a check or exec has just passed one for GETATTR, and a
 * change removes the capabilities when it is applied. The answer must be
 * ENODATA, because EOPNOTSUPP would fail the permission check. */
static bool is_asked_by_kernel(const char *name)
{
	return strcmp(name, FS_ACL_ACCESS) == 0 ||
	       strcmp(name, FS_CAPABILITY) == 0;
}

void ops_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
	struct mount *m = mount_of(req);
	int error = status_files_owns(ino) || (is_asked_by_kernel(name) &&
					       ops_lacks_xattr(m, ino, name))
			    ? ENODATA
			    : refusal(m, ino, name);
	struct request *r;

	if (status_files_answer_question(req, name) ||
	    visitors_take_xattr(req, ino, name, false)) {
		return;
	}
	if (history_directory_owns(ino)) {
		reply_from_history(req, ino, name, size);
		return;
	}
	if (error != 0) {
		fuse_reply_err(req, error_of_reading(m, name, error));
		return;
	}
	r = request_new(req);
	r->ino = ino;
	r->size = size;
	buffer_append_bytes(&r->text, bytes_of_text(name));
	stages_run(r, get_stages);
}

static int await_names(struct request *r)
{
	struct mount *m = r->mount;

	request_barrier(r,
			mount_has_root(m) ? read_mode_of(&m->common, r->ino)
					  : m->config.reads,
			stages_resume);
	return STAGE_WAITS;
}

static int reply_names(struct request *r)
{
	CLEANUP(buffer_deinit) struct buffer visible = {};
	struct kv_view *view = kv_view_open(r->mount->kv);
	int error = -fs_listxattr(&view->reader, r->ino, &r->text);

	kv_view_close(r->mount->kv, view);
	keep_visible(r, &visible);
	return error != 0 ? error : reply(r, &visible);
}

static const struct stage list_stages[] = {
	{.run = await_names},
	{.run = refuse_unsupported},
	{.run = reply_names},
	{},
};

void ops_listxattr(fuse_req_t req, fuse_ino_t ino, size_t size)
{
	struct mount *m = mount_of(req);
	struct request *r;

	if (history_directory_owns(ino)) {
		reply_from_history(req, ino, nullptr, size);
		return;
	}
	if (!may_support_xattrs(m, ino)) {
		fuse_reply_err(req, EOPNOTSUPP);
		return;
	}
	r = request_new(req);
	r->ino = ino;
	r->size = size;
	stages_run(r, list_stages);
}

/* --- Changing ------------------------------------------------------------- */

static int await_root(struct request *r)
{
	if (mount_has_root(r->mount)) {
		return 0;
	}
	request_barrier(r, KV_READS_FRESH, stages_resume);
	return STAGE_WAITS;
}

static int find_caller_group(struct request *r)
{
	if (r->op.flags & FS_KILLPRIV) {
		r->op.caller_gid = privileges_caller_gid(r, r->ino);
	}
	return 0;
}

/* A deferred truncation comes first, or it could remove the capabilities that are set here. */
static const struct stage change_stages[] = {
	{.run = await_root},
	{.run = refuse_unsupported},
	{.run = path_check_change},
	{.run = wal_frames_before_change},
	{.run = truncate_order_change},
	{.run = owner_check_catch_up, .when = owner_check_is_needed},
	{.run = owner_check_judge, .when = owner_check_is_needed},
	{.run = find_caller_group},
	{.run = stage_propose},
	{},
};

static void change(fuse_req_t req, const struct fs_op *op, const char *name)
{
	int error = refusal(mount_of(req), op->ino, name);
	size_t name_size = strlen(name);
	struct request *r;

	if (error != 0) {
		fuse_reply_err(req, error);
		return;
	}
	r = request_new(req);
	r->ino = op->ino;
	r->op = *op;
	buffer_append(&r->text, name, name_size);
	buffer_append_bytes(&r->text, op->data);
	r->op.name = bytes_of(r->text.data, name_size);
	r->op.data = bytes_of(r->text.data + name_size, op->data.size);
	stages_run(r, change_stages);
}

void ops_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name,
		  const char *value, size_t size, int flags)
{
	struct fs_op op = {.kind = FS_OP_SETXATTR,
			   .ino = ino,
			   .data = bytes_of(value, size)};

	if (visitors_take_xattr(req, ino, name, true)) {
		return;
	}
	if (flags & XATTR_CREATE) {
		op.flags |= FS_EXCL;
	}
	if (flags & XATTR_REPLACE) {
		op.flags |= FS_MUST_EXIST;
	}
	if (strcmp(name, FS_ACL_ACCESS) == 0 && fuse_req_ctx(req)->uid != 0) {
		op.flags |= FS_KILLPRIV;
	}
	change(req, &op, name);
}

void ops_removexattr(fuse_req_t req, fuse_ino_t ino, const char *name)
{
	change(req, &(struct fs_op){.kind = FS_OP_REMOVEXATTR, .ino = ino},
	       name);
}
