/* SPDX-License-Identifier: Apache-2.0 */
/* The commands get, set, ls and rm, and their forms with a default or a condition.
 * Symbolic links are not followed: a path through one gives ELOOP. */
#include <errno.h>
#include <inttypes.h>
#include <linux/capability.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/server/answer.h"
#include "fs/server/commands/file_stream.h"
#include "fs/server/commands/table.h"
#include "fs/server/outage_guard.h"

enum { SET_MODE = 0644, PROGRAM_PAUSE_MS = 100 };

/* --- get ------------------------------------------------------------------ */

static enum call_progress send_content(struct command_call *call)
{
	return file_stream_send(call, call->state, send_content);
}

static int open_file(struct command_call *call)
{
	struct file_stream *stream = call->state;
	int rc;

	stream->r = call_open_view(call);
	rc = call_resolve(call, stream->r, &stream->attr);
	if (rc == 0 && S_ISDIR(stream->attr.mode)) {
		rc = -EISDIR;
	} else if (rc == 0 && S_ISLNK(stream->attr.mode)) {
		rc = -ELOOP;
	} else if (rc == 0 && !S_ISREG(stream->attr.mode)) {
		rc = -EINVAL;
	}
	return rc != 0 ? rc
		       : scope_require(call->scope, stream->attr.ino,
				       VISITOR_READS);
}

static enum call_progress answer_get(struct command_call *call, int rc)
{
	if (rc == -ERESTART) {
		return answer_errno(call, -rc);
	}
	outage_guard_read(call, rc == 0);
	return answer_mark_stale(call, rc != 0 ? answer_lookup(call, rc)
					       : send_content(call));
}

static enum call_progress start_get(struct command_call *call)
{
	return answer_get(call, open_file(call));
}

const struct server_command server_get = {
	.name = "get",
	.barrier = CALL_USUAL_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start_get,
	.state_bytes = sizeof(struct file_stream),
};

/* --- get-default: ENOENT only if a quorum confirms it --------------------- */

static enum call_progress get_after_barrier(struct command_call *call)
{
	int rc;

	if (call->status != 0) {
		return answer_status(call, call->status);
	}
	rc = open_file(call);
	if (call->fell_back && (rc == -ENOENT || rc == -ESTALE)) {
		return answer_status(call, STATUS_NO_QUORUM);
	}
	return answer_get(call, rc);
}

static enum call_progress confirm_absence(struct command_call *call)
{
	return call->fell_back ? call_await_leader(call, get_after_barrier)
			       : get_after_barrier(call);
}

static enum call_progress start_get_default(struct command_call *call)
{
	int rc = open_file(call);

	if (rc != -ENOENT && rc != -ESTALE) {
		return answer_get(call, rc);
	}
	call_close_view(call);
	return call->env->config.reads == KV_READS_LOCAL
		       ? call_barrier(call, KV_READS_FRESH, confirm_absence)
		       : confirm_absence(call);
}

const struct server_command server_get_default = {
	.name = "get-default",
	.barrier = CALL_USUAL_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start_get_default,
	.state_bytes = sizeof(struct file_stream),
};

/* --- ls: each name in the answer ends with a NUL -------------------------- */

struct listing {
	uint64_t dir;
	uint64_t cookie; /* of the last name that was sent */
	uint64_t end;	 /* the highest cookie */
};

static bool add_name(void *context, const struct fs_dirent *entry)
{
	struct command_call *call = context;
	struct listing *listing = call->state;

	buffer_append_bytes(&call->out, entry->name);
	buffer_append(&call->out, "", 1);
	listing->cookie = entry->cookie;
	return call->out.size < MESSAGE_CHUNK_BYTES;
}

static enum call_progress send_names(struct command_call *call)
{
	struct listing *listing = call->state;
	int rc = fs_readdir(&call->view->reader, listing->dir, listing->cookie,
			    listing->end, add_name, call);
	bool has_more = listing->cookie < listing->end &&
			call->out.size >= MESSAGE_CHUNK_BYTES;

	return rc != 0 ? answer_errno(call, -rc)
		       : answer_part(call, has_more ? send_names : nullptr);
}

static enum call_progress answer_ls(struct command_call *call)
{
	struct listing *listing = call->state;
	struct kv_reader *r = call_open_view(call);
	struct fs_attr attr;
	int rc = call_resolve(call, r, &attr);

	outage_guard_read(call, rc == 0 && S_ISDIR(attr.mode));
	if (rc == 0 && !S_ISDIR(attr.mode)) { /* a file lists as itself */
		scope_show(call->scope, call->request.path, &call->out);
		buffer_append(&call->out, "", 1);
		return answer_done(call);
	}
	if (rc == 0) {
		rc = scope_require(call->scope, attr.ino, VISITOR_READS);
	}
	if (rc == 0) {
		listing->dir = attr.ino;
		rc = fs_dir_end(r, attr.ino, &listing->end);
	}
	return rc != 0 ? answer_lookup(call, rc) : send_names(call);
}

static enum call_progress start_ls(struct command_call *call)
{
	return answer_mark_stale(call, answer_ls(call));
}

const struct server_command server_ls = {
	.name = "ls",
	.barrier = CALL_USUAL_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start_ls,
	.state_bytes = sizeof(struct listing),
};

/* --- set and rm ----------------------------------------------------------- */

static bool is_root(const char *path)
{
	return path[strspn(path, "/")] == '\0';
}

/* Set op->dir and op->name, which points into the absolute path. The root need
 * not exist yet. -EISDIR: the path is the root, or ends with a slash. */
static int split(struct kv_reader *r, const char *path, struct fs_op *op)
{
	const char *slash = strrchr(path, '/');
	char parent[LIMIT_PATH_BYTES] = "/";
	struct fs_attr attr = {.ino = FS_ROOT};
	int rc = 0;

	CHECK(slash != nullptr);
	if (slash[1] == '\0') {
		return -EISDIR;
	}
	if (slash > path) {
		memcpy(parent, path, (size_t)(slash - path));
	}
	op->name = bytes_of_text(slash + 1);
	if (op->name.size > LIMIT_NAME_BYTES) {
		return -ENAMETOOLONG;
	}
	if (!is_root(parent)) {
		rc = fs_resolve(r, parent, &attr);
	}
	op->dir = attr.ino;
	return rc;
}

/* Clear setuid and setgid as a write through the mount does (fs/mount/request/privileges.h). The
 * capabilities of a hidden caller are not known. */
static uint32_t privilege_flags(const struct command_call *call,
				const struct fs_attr *file)
{
	const struct scope *s = call->scope;

	if (call->uid == 0) {
		return call->pid == 0 || scope_is_capable(s, CAP_FSETID,
							  file->uid, file->gid)
			       ? 0
			       : FS_KILLPRIV;
	}
	return FS_KILLPRIV |
	       (scope_has_group(s, file->gid) ? 0 : FS_KILL_SETGID);
}

/* The name could get another file before the operation is applied. So a set in a scope changes
 * only the inode that the caller has opened, or else creates a file. No operation below
 * FS_LEVEL_UNDO can check both a name and an inode. There, only a caller that may change any file
 * can replace one, and others get -EOPNOTSUPP. */
static int confine_set(struct command_call *call, const struct fs_attr *file,
		       struct fs_op *op)
{
	int rc;

	if (file == nullptr) {
		rc = (op->flags & FS_IF_VERSION) != 0
			     ? -ECANCELED
			     : scope_require(call->scope, op->dir,
					     VISITOR_WRITES);
		op->flags = FS_EXCL;
		return rc != 0 ? rc : scope_prepare_creation(call->scope, op);
	}
	if ((op->flags & FS_EXCL) != 0 || !S_ISREG(file->mode)) {
		return (op->flags & FS_EXCL) != 0 ? -EEXIST
		       : S_ISDIR(file->mode)	  ? -EISDIR
						  : -EINVAL;
	}
	rc = scope_require(call->scope, file->ino, VISITOR_WRITES);
	if (rc != 0 || kv_level(call->kv) < FS_LEVEL_UNDO) {
		return rc != 0 || scope_is_admin(call->scope) ? rc
							      : -EOPNOTSUPP;
	}
	op->flags |= FS_TRUNCATE | privilege_flags(call, file);
	op->ino = file->ino;
	return 0;
}

static int confine_removal(struct command_call *call,
			   const struct fs_attr *file, const struct fs_op *op)
{
	struct fs_attr dir;
	int rc;

	if (file == nullptr) {
		return (op->flags & FS_IF_VERSION) != 0 ? -ECANCELED : -ENOENT;
	}
	rc = scope_require(call->scope, op->dir, VISITOR_WRITES);
	if (rc == 0) {
		rc = fs_getattr(&call->view->reader, op->dir, &dir);
	}
	return rc == 0 && !scope_passes_sticky(call->scope, &dir, file) ? -EPERM
									: rc;
}

/* Aim the operation at the path of the request, in call->view. */
static int aim(struct command_call *call, struct fs_op *op)
{
	struct kv_reader *r = &call->view->reader;
	struct fs_attr attr;
	int rc = scope_check(call->scope, r);

	if (rc == 0) {
		rc = split(r, call->request.path, op);
	}
	if (rc != 0 || call->scope == nullptr) {
		return rc;
	}
	rc = fs_lookup(r, op->dir, op->name, &attr);
	if (rc != 0 && rc != -ENOENT) {
		return rc;
	}
	return op->kind == FS_OP_SET
		       ? confine_set(call, rc == 0 ? &attr : nullptr, op)
		       : confine_removal(call, rc == 0 ? &attr : nullptr, op);
}

static enum call_progress answer_change(struct command_call *call);

static enum call_progress refuse_condition(struct command_call *call)
{
	return answer_refuse(
		call, ECANCELED,
		"the file is missing, or its version is not %" PRIu64,
		call->request.if_version);
}

/* If call->view is open, the operation was chosen by that. */
static enum call_progress propose(struct command_call *call, struct fs_op op)
{
	int rc;

	if (call->view == nullptr) {
		call_open_view(call);
	}
	rc = aim(call, &op);
	call_close_view(call);
	if (rc == -EOPNOTSUPP && !answer_unless_level(call, FS_LEVEL_UNDO)) {
		return CALL_ANSWERS;
	}
	return rc == -ECANCELED ? refuse_condition(call)
	       : rc != 0	? answer_lookup(call, rc)
				: call_propose(call, &op, answer_change);
}

static struct fs_op op_of_set(const struct command_call *call)
{
	return (struct fs_op){.kind = FS_OP_SET,
			      .mode = SET_MODE,
			      .uid = call->uid,
			      .gid = call->gid,
			      .data = call->request.data};
}

/* The mark of a program is removed late, so a set waits as an open does
 * (fs/mount/maps/running_programs.h, RP3). The state is the end of that wait. */
static bool waits_for_program(struct command_call *call)
{
	uint64_t *due_ms = call->state;

	if (call->status != 0 || call->result.error != ETXTBSY) {
		return false;
	}
	if (*due_ms == 0) {
		*due_ms = clock_ms() + LIMIT_PROGRAM_WAIT_MS;
	}
	call_renew_deadline(call);
	return clock_ms() < *due_ms;
}

/* Has another program created, moved or removed the file that confine_set() has judged? */
static bool has_lost_race(const struct command_call *call)
{
	int error = call->result.error;

	return call->scope != nullptr && call->status == 0 &&
	       (error == ESTALE ||
		(error == EEXIST && !call->request.if_absent));
}

static enum call_progress answer_change(struct command_call *call)
{
	if (call->status == 0 && call->result.error == ECANCELED) {
		return refuse_condition(call);
	}
	if (has_lost_race(call)) {
		return answer_errno(call, ERESTART);
	}
	return waits_for_program(call) ? call_pause(call, PROGRAM_PAUSE_MS,
						    call->command->start)
				       : answer_result(call);
}

static enum call_progress propose_set(struct command_call *call)
{
	return propose(call, op_of_set(call));
}

static enum call_progress start_set(struct command_call *call)
{
	return outage_guard_change(call, false, propose_set);
}

const struct server_command server_set = {
	.name = "set",
	.barrier = CALL_WRITE_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start_set,
	.state_bytes = sizeof(uint64_t),
};

static void cut_trailing_slashes(char *path)
{
	size_t size = strlen(path);

	while (size > 1 && path[size - 1] == '/') {
		path[--size] = '\0';
	}
}

static enum call_progress propose_rm(struct command_call *call)
{
	struct fs_op op = {.kind = FS_OP_UNLINK};
	char *path = call->request.path;
	struct fs_attr attr;
	int rc;

	if (is_root(path)) {
		return answer_errno(call, EBUSY);
	}
	rc = call_resolve(call, call_open_view(call), &attr);
	if (rc != 0) {
		return answer_lookup(call, rc);
	}
	if (S_ISDIR(attr.mode)) {
		op.kind = FS_OP_RMDIR;
		cut_trailing_slashes(path);
	}
	return propose(call, op);
}

static enum call_progress start_rm(struct command_call *call)
{
	return outage_guard_change(call, true, propose_rm);
}

const struct server_command server_rm = {
	.name = "rm",
	.barrier = CALL_WRITE_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start_rm,
};

/* --- set-if and rm-if ----------------------------------------------------- */

/* The condition is judged when the operation is applied. */
static enum call_progress propose_if(struct command_call *call, struct fs_op op)
{
	if (!answer_unless_root(call)) {
		return CALL_ANSWERS;
	}
	if (op.kind == FS_OP_SET && call->request.if_absent) {
		op.flags = FS_EXCL;
	} else {
		op.flags = FS_IF_VERSION;
		op.if_version = call->request.if_version;
	}
	return propose(call, op);
}

static enum call_progress start_set_if(struct command_call *call)
{
	return propose_if(call, op_of_set(call));
}

static enum call_progress start_rm_if(struct command_call *call)
{
	return propose_if(call, (struct fs_op){.kind = FS_OP_UNLINK});
}

const struct server_command server_set_if = {
	.name = "set-if",
	.barrier = CALL_CHANGE_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start_set_if,
	.state_bytes = sizeof(uint64_t),
};

const struct server_command server_rm_if = {
	.name = "rm-if",
	.barrier = CALL_CHANGE_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start_rm_if,
};
