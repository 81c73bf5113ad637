/* SPDX-License-Identifier: Apache-2.0 */
/* The command forget (raftfsctl-history(8)). It finds the files, proposes FORGET
 * for them in as many entries as that takes, and with --wait goes on until the
 * members have erased them. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "fs/server/answer.h"
#include "fs/server/commands/erasure_wait.h"
#include "fs/server/commands/old_tree.h"
#include "fs/server/commands/table.h"
#include "fs/server/tags/tag_use.h"
#include "fs/tree/undo/versioned_files.h"

/* The staged copies of other commands are awaited for this long. */
enum { STAGED_MS = 30000, STAGED_POLL_MS = 50 };

struct forget_state {
	uint64_t patient_until_ms;
	struct buffer inos;	/* of the files, as uint64_t */
	uint64_t done_count;	/* of those */
	uint64_t version_count; /* that were forgotten */
	bool is_path_known;
	bool may_have_been_tagged; /* nothing else knows the path */
	bool waits;
	/* They have yet to be asked to. A file without versions may still be in
	 * the log and in the tables. */
	bool needs_request;
	struct erasure_wait wait;
};

/* --- Waiting -------------------------------------------------------------- */

static enum call_progress poll_members(struct command_call *call);

static enum call_progress on_polled(struct command_call *call)
{
	struct forget_state *s = call->state;

	call->response.exit_code = s->may_have_been_tagged;
	return erasure_wait_answer(call, &s->wait, poll_members);
}

static void interrupt_poll(struct command_call *call)
{
	struct forget_state *s = call->state;

	kv_erasure_interrupt(call->kv, &s->wait.erasure);
}

static enum call_progress poll_members(struct command_call *call)
{
	struct forget_state *s = call->state;

	kv_erasure_poll(call->kv, &s->wait.erasure, call_wake, call);
	return call_wait(call, on_polled, interrupt_poll);
}

/* The view of this call would keep the old content in the tables. */
static enum call_progress begin_wait(struct command_call *call)
{
	struct forget_state *s = call->state;
	int rc = erasure_wait_init(&s->wait, call->kv, buffer_bytes(&s->inos));

	call_close_view(call);
	return rc != 0 ? answer_errno(call, -rc) : poll_members(call);
}

/* --- Forgetting ----------------------------------------------------------- */

static const char *whereabouts(const struct forget_state *s)
{
	return s->waits ? "Their bytes remain in earlier backups.\n"
			: "Their bytes remain in earlier backups. The nodes "
			  "erase "
			  "them in the background;\n--wait waits for that.\n";
}

static enum call_progress report_forgotten(struct command_call *call)
{
	const struct forget_state *s = call->state;
	struct fs_attr attr;

	buffer_printf(&call->out,
		      "Forgot %" PRIu64 " old version%s.\n%s"
		      "Replace a key or password that got out.\n",
		      s->version_count, s->version_count == 1 ? "" : "s",
		      whereabouts(s));
	if (fs_resolve(kv_newest(call->kv), call->request.path, &attr) == 0) {
		answer_warn(call,
			    "warning: the path still exists; what it holds now "
			    "enters the history when it is changed or removed");
	} else if (call_crosses_link(call, &call->view->reader)) {
		answer_warn(call, "warning: " ANSWER_LINK_HINT);
	}
	if (s->may_have_been_tagged) {
		answer_warn(call,
			    "the path is not known, so only the content "
			    "of removed tags is erased; check its spelling");
		call->response.exit_code = 1;
	}
	return answer_part(call, s->waits ? begin_wait : nullptr);
}

/* Count what the last operation has done, if there was one, and propose the next. */
static enum call_progress forget_more(struct command_call *call)
{
	struct forget_state *s = call->state;
	struct fs_op op = {.kind = FS_OP_FORGET};
	size_t left;

	if (call->status != 0 || call->result.error != 0) {
		return answer_result(call);
	}
	s->done_count += call->result.done_count;
	s->version_count += call->result.forgotten_count;
	left = s->inos.size / sizeof op.inos[0] - s->done_count;
	if (left == 0 && !s->needs_request) {
		return s->is_path_known ? report_forgotten(call)
					: old_tree_refuse_path(call, -ENOENT);
	}
	op.ino_count = left < FS_PURGE_MAX ? left : FS_PURGE_MAX;
	if (left > 0) {
		memcpy(op.inos,
		       s->inos.data + s->done_count * sizeof op.inos[0],
		       op.ino_count * sizeof op.inos[0]);
	}
	s->needs_request = false;
	call_renew_deadline(call);
	return call_propose(call, &op, forget_more);
}

/* False: the refusal is filled in. */
static bool take_option(struct command_call *call)
{
	const struct message_request *request = &call->request;
	struct forget_state *s = call->state;

	s->waits = request->arg_count == 1 &&
		   strcmp(request->args[0], "--wait") == 0;
	if (request->arg_count > 0 && !s->waits) {
		answer_refuse(call, EINVAL, "unknown option");
		return false;
	}
	return true;
}

static enum call_progress find_files(struct command_call *call)
{
	struct forget_state *s = call->state;
	struct kv_reader *r = &call->view->reader;
	bool has_retired;
	int rc = fs_versioned_files(r, call->request.path, &s->inos,
				    &has_retired);

	if (rc == 0 && has_retired) {
		return answer_refuse(
			call, EBUSY,
			"content that apply or restore has replaced is not yet "
			"removed; close it and try again in 15 s");
	}
	if ((rc == 0 || rc == -ENOENT) && !tag_use_allows_forget(call)) {
		return CALL_ANSWERS;
	}
	s->may_have_been_tagged =
		rc == -ENOENT && tag_use_has_left_content(call);
	s->is_path_known = rc == 0 || s->may_have_been_tagged;
	s->needs_request = s->is_path_known;
	if (rc == 0 || rc == -ENOENT) { /* any of these may have had the path */
		rc = fs_pathless_versioned_files(r, &s->inos);
	}
	return rc != 0 ? old_tree_refuse_path(call, rc) : forget_more(call);
}

static enum call_progress await_staged(struct command_call *call)
{
	const struct forget_state *s = call->state;
	bool has_staged;
	int rc = fs_has_staged_copies(call_open_view(call), &has_staged);

	if (rc != 0 || !has_staged) {
		return rc != 0 ? answer_errno(call, -rc) : find_files(call);
	}
	call_close_view(call);
	return clock_ms() < s->patient_until_ms
		       ? call_pause(call, STAGED_POLL_MS, await_staged)
		       : answer_refuse(call, EBUSY,
				       "an apply or a restore is under way or "
				       "being cleaned up, and may hold a copy; "
				       "try again when that has ended");
}

static enum call_progress start_forget(struct command_call *call)
{
	struct forget_state *s = call->state;

	s->patient_until_ms = clock_ms() + STAGED_MS;
	return take_option(call) && answer_unless_root(call)
		       ? await_staged(call)
		       : CALL_ANSWERS;
}

static void deinit_forget(struct command_call *call)
{
	struct forget_state *s = call->state;

	buffer_deinit(&s->inos);
}

const struct server_command server_forget = {
	.name = "forget",
	/* It must find all versions, also with --reads local. */
	.barrier = CALL_CHANGE_BARRIER,
	.access = CALL_IF_BOUNDLESS,
	.needs_path = true,
	.start = start_forget,
	.state_bytes = sizeof(struct forget_state),
	.deinit = deinit_forget,
};
