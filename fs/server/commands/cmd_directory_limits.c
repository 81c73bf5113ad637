/* SPDX-License-Identifier: Apache-2.0 */
/* The command limits with a path (fs/tree/records/quota.h). Its requests have names
 * of their own, because an older daemon would ignore the path and limit the tree. */
#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "base/text/format.h"
#include "fs/control/json_writer.h"
#include "fs/control/limit_args.h"
#include "fs/control/names.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/quota.h"

static void print_amount(uint64_t amount, bool is_size, struct buffer *out)
{
	if (is_size) {
		format_size(out, amount, FORMAT_SIZE_SHORT);
	} else {
		buffer_printf(out, "%" PRIu64, amount);
	}
}

static void print_limit(uint64_t max, uint64_t used, bool is_size,
			struct buffer *out)
{
	buffer_printf(out, "%s: %s", is_size ? "bytes" : "inodes",
		      max == 0 ? "none" : "");
	if (max != 0) {
		print_amount(max, is_size, out);
	}
	buffer_printf(out, " (");
	print_amount(used, is_size, out);
	buffer_printf(out, " used)\n");
}

static void print_text(const struct fs_quota *q, const char *path,
		       struct buffer *out)
{
	if (q->number == 0) {
		buffer_printf(out, "directory: none (only the limits of the "
				   "tree apply)\n");
		return;
	}
	buffer_printf(out, "directory: ");
	names_escape(path, out);
	buffer_printf(out, "\n");
	print_limit(q->max.bytes, q->used.bytes, true, out);
	print_limit(q->max.inodes, q->used.inodes, false, out);
}

static void put_number(struct json_writer *w, const char *key, uint64_t number,
		       bool is_known)
{
	if (is_known) {
		json_put_uint(w, key, number);
	} else {
		json_put_null(w, key);
	}
}

static void print_json(const struct fs_quota *q, struct bytes path,
		       struct buffer *out)
{
	struct json_writer w = {.out = out};

	json_begin_object(&w, nullptr, JSON_INDENTED);
	json_put_name(&w, "directory", path, 0);
	put_number(&w, "bytes", q->max.bytes, q->max.bytes != 0);
	put_number(&w, "bytes_used", q->used.bytes, q->number != 0);
	put_number(&w, "inodes", q->max.inodes, q->max.inodes != 0);
	put_number(&w, "inodes_used", q->used.inodes, q->number != 0);
	json_end(&w);
}

/* A directory that has just been removed or replaced has no path. */
static void print(struct command_call *call, struct kv_reader *r,
		  const struct fs_quota *q)
{
	CLEANUP(buffer_deinit) struct buffer found = {};
	CLEANUP(buffer_deinit) struct buffer path = {};

	if (q->number != 0) {
		scope_show(call->scope,
			   fs_display_path(r, q->top, &found) == 0
				   ? buffer_text(&found)
				   : call->request.path,
			   &path);
	}
	if (call->request.json) {
		print_json(q, bytes_of(path.data, path.size), &call->out);
	} else {
		print_text(q, buffer_text(&path), &call->out);
	}
}

static enum call_progress show(struct command_call *call, struct kv_reader *r,
			       uint64_t ino)
{
	struct fs_quota q = {};
	int rc = fs_quota_of(r, ino, &q);

	if (rc != 0 && rc != -ENODATA) {
		return answer_lookup(call, rc);
	}
	print(call, r, &q);
	if ((q.max.bytes != 0 && q.used.bytes > q.max.bytes) ||
	    (q.max.inodes != 0 && q.used.inodes > q.max.inodes)) {
		answer_warn(call,
			    "warning: the directory is above a limit and "
			    "cannot grow; remove files or raise the limit");
	}
	return answer_mark_stale(call, answer_done(call));
}

static const char *reason_of(int error)
{
	switch (error) {
	case ENOTEMPTY:
		return "a directory gets its first limit only while it is "
		       "empty; limit a new one, and move the files there";
	case EXDEV:
		return "it is inside a limited directory, and limits do not "
		       "nest";
	case EINVAL:
		return "for the limits of the whole tree, leave the path out";
	case ELOOP:
		return ANSWER_LINK_HINT;
	default:
		return "";
	}
}

static enum call_progress on_changed(struct command_call *call)
{
	int error = call->result.error;

	if (call->status != 0 || error == ESTALE) {
		return answer_result(call);
	}
	return error != 0 ? answer_refuse(call, error, "%s", reason_of(error))
			  : show(call, call_open_view(call),
				 call->result.attr.ino);
}

static bool is_limit(uint64_t wanted)
{
	return wanted != 0 && wanted != FS_QUOTA_KEEP;
}

/* To lift limits that a directory has never had must not make it a boundary. */
static enum call_progress change(struct command_call *call, struct kv_reader *r,
				 const struct fs_attr *dir)
{
	struct fs_op op = {.kind = FS_OP_QUOTA, .ino = dir->ino};
	struct buffer *problem = &call->out;

	if (limit_args_parse_directory(&call->request, &op.limits, problem) !=
	    0) {
		return answer_refuse(call, EINVAL, "%s", buffer_text(problem));
	}
	if ((call->uid != 0 && !scope_is_admin(call->scope)) ||
	    scope_require(call->scope, dir->ino, VISITOR_HAS_WRITABLE_MOUNT) !=
		    0) {
		return answer_errno(call, EPERM);
	}
	op.flags = scope_is_admin(call->scope)
			   ? 0
			   : FS_EXCL; /* as RAFTFS_LIMITS_SET */
	if (S_ISDIR(dir->mode) && dir->quota == 0 && dir->ino != FS_ROOT &&
	    !is_limit(op.limits.bytes) && !is_limit(op.limits.inodes)) {
		return show(call, r, dir->ino);
	}
	call_close_view(call);
	return call_propose(call, &op, on_changed);
}

static enum call_progress start(struct command_call *call)
{
	struct kv_reader *r;
	struct fs_attr attr;
	int rc;

	if (!answer_unless_root(call)) {
		return CALL_ANSWERS;
	}
	r = call_open_view(call);
	rc = call_resolve(call, r, &attr);
	if (rc == -ELOOP || (rc == 0 && S_ISLNK(attr.mode))) {
		return answer_refuse(call, ELOOP, ANSWER_LINK_HINT);
	}
	if (rc != 0) {
		return answer_lookup(call, rc);
	}
	return call->request.arg_count == 0 ? show(call, r, attr.ino)
					    : change(call, r, &attr);
}

const struct server_command server_limits_of = {
	.name = "limits-of",
	.barrier = CALL_USUAL_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start,
};

const struct server_command server_limits_set = {
	.name = "limits-set",
	.barrier = CALL_CHANGE_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start,
};
