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
#include "fs/mount/ops/ops.h"
#include "fs/mount/request/owner_check.h"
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
 * waits for a barrier, and is checked by late_refusal(). */
static bool may_support_xattrs(struct mount *m, uint64_t ino)
{
	return mount_has_root(m) ? supports_xattrs(m, ino) : ino == FS_ROOT;
}

/* error: that of the barrier. Return 0 or a positive errno. */
static int late_refusal(const struct request *r, int error)
{
	return error != 0 || supports_xattrs(r->mount, r->ino) ? error
							       : EOPNOTSUPP;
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
static void reply(struct request *r, int error, const struct buffer *answer)
{
	if (error != 0) {
		request_reply_error(r, error);
	} else if (r->size == 0) {
		request_reply_xattr_size(r, answer->size);
	} else if (r->size < answer->size) {
		request_reply_error(r, ERANGE);
	} else {
		request_reply_data(r, answer->data, answer->size);
	}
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
	reply(r, error, &answer);
}

static void get_ready(struct request *r, int error)
{
	CLEANUP(buffer_deinit) struct buffer value = {};

	error = late_refusal(r, error);
	if (error == 0) {
		struct kv_view *view = kv_view_open(r->mount->kv);

		error = -fs_getxattr(&view->reader, r->ino,
				     buffer_bytes(&r->text), &value);
		kv_view_close(r->mount->kv, view);
	}
	reply(r, error_of_reading(r->mount, buffer_text(&r->text), error),
	      &value);
}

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
	if (mount_has_root(m)) {
		request_barrier_for_inode(r, get_ready);
	} else {
		request_barrier(r, m->config.reads, get_ready);
	}
}

static void list_ready(struct request *r, int error)
{
	CLEANUP(buffer_deinit) struct buffer visible = {};

	error = late_refusal(r, error);
	if (error == 0) {
		struct kv_view *view = kv_view_open(r->mount->kv);

		error = -fs_listxattr(&view->reader, r->ino, &r->text);
		kv_view_close(r->mount->kv, view);
		keep_visible(r, &visible);
	}
	reply(r, error, &visible);
}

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
	request_barrier(r,
			mount_has_root(m) ? read_mode_of(&m->common, ino)
					  : m->config.reads,
			list_ready);
}

/* --- Changing ------------------------------------------------------------- */

static void change_allowed(struct request *r, int error)
{
	if (error != 0) {
		request_reply_error(r, error);
		return;
	}
	if (r->op.flags & FS_KILLPRIV) {
		r->op.caller_gid = privileges_caller_gid(r, r->ino);
	}
	request_propose(r, &r->op, request_reply_error);
}

static void change_passed(struct request *r, int error)
{
	if (error != 0) {
		request_reply_error(r, error);
		return;
	}
	owner_check(r, change_allowed);
}

/* The change goes through truncate_order.h. Otherwise a deferred truncation
 * could remove the capabilities that were set after it. */
static void change_ready(struct request *r, int error)
{
	error = late_refusal(r, error);
	if (error != 0) {
		request_reply_error(r, error);
		return;
	}
	truncate_order_enter(r, TRUNCATE_ORDER_CHANGE, change_passed);
}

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
	if (mount_has_root(r->mount)) {
		change_ready(r, 0);
	} else {
		request_barrier(r, KV_READS_FRESH, change_ready);
	}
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
