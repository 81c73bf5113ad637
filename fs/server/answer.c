/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/answer.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/mem.h"
#include "fs/control/errmap.h"
#include "kv/status/status.h"

static const char no_state[] =
	"this node has not received the cluster's state yet";

/* --- Success -------------------------------------------------------------- */

enum call_progress answer_done(struct command_call *call)
{
	return answer_part(call, nullptr);
}

enum call_progress answer_part(struct command_call *call, call_step next)
{
	call->response.data = buffer_bytes(&call->out);
	call->response.more = next != nullptr;
	call->next = next;
	return CALL_ANSWERS;
}

enum call_progress answer_and_listen(struct command_call *call, call_step next)
{
	call->response.data = buffer_bytes(&call->out);
	call->wants_request = true;
	call->next = next;
	return CALL_ANSWERS;
}

void answer_warn(struct command_call *call, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(call->response.reason, sizeof call->response.reason,
			format, arguments);
	va_end(arguments);
}

/* With --reads local, there was no barrier that could have fallen back. */
bool answer_is_stale(const struct command_call *call)
{
	struct kv_status *status;
	bool has_quorum;

	if (call->fell_back || call->env->config.reads != KV_READS_LOCAL) {
		return call->fell_back;
	}
	status = call_node_status(call);
	has_quorum = status->quorum;
	mem_free(status);
	return !has_quorum;
}

enum call_progress answer_mark_stale(struct command_call *call,
				     enum call_progress progress)
{
	if (call->response.reason[0] == '\0' && answer_is_stale(call)) {
		answer_warn(call,
			    "%sthis node has no quorum, so the answer may be "
			    "out of date",
			    call->response.error == 0 ? "warning: " : "");
	}
	return progress;
}

/* --- Failure -------------------------------------------------------------- */

enum call_progress answer_errno(struct command_call *call, int error)
{
	call->response = (struct message_response){.error = error};
	return CALL_ANSWERS;
}

enum call_progress answer_refuse(struct command_call *call, int error,
				 const char *format, ...)
{
	va_list arguments;

	answer_errno(call, error);
	va_start(arguments, format);
	(void)vsnprintf(call->response.reason, sizeof call->response.reason,
			format, arguments);
	va_end(arguments);
	return CALL_ANSWERS;
}

/* Refuse with the reason why the node has no quorum, or else with `reason`. */
static enum call_progress blame_quorum(struct command_call *call, int error,
				       const char *reason)
{
	CLEANUP(mem_release) struct kv_status *status = call_node_status(call);
	bool is_known = !status->quorum && status->why[0] != '\0';

	answer_refuse(call, error, "%s", is_known ? status->why : reason);
	return CALL_ANSWERS;
}

enum call_progress answer_status(struct command_call *call, int status)
{
	if (status == STATUS_UNKNOWN) {
		return answer_refuse(call, errmap_status(status),
				     "it may still take effect");
	}
	if (status == STATUS_NO_QUORUM && !call_has_root(call)) {
		return blame_quorum(call, EAGAIN, no_state);
	}
	return blame_quorum(call, errmap_status(status), status_text(status));
}

enum call_progress answer_lookup(struct command_call *call, int rc)
{
	/* ESTALE: an inode was removed meanwhile. To the user, the path does
	 * not exist. */
	int error = rc == -ESTALE ? ENOENT : -rc;

	if (error != ENOENT || call_has_root(call)) {
		return answer_errno(call, error);
	}
	return blame_quorum(call, EAGAIN, no_state);
}

bool answer_unless_root(struct command_call *call)
{
	struct fs_attr root;
	int rc = fs_getattr(kv_newest(call->kv), FS_ROOT, &root);

	if (rc != 0) {
		answer_lookup(call, rc);
		return false;
	}
	return true;
}

bool answer_unless_level(struct command_call *call, uint32_t level)
{
	uint32_t in_force = kv_level(call->kv);

	if (in_force < level) {
		answer_refuse(call, EOPNOTSUPP,
			      "the cluster is at level %u, and this needs "
			      "level %u, so all members must run raftfs %s; "
			      "see raftfsctl level",
			      in_force, level, level_release(level));
	}
	return in_force >= level;
}

/* --- Steps that answer with the outcome of a wait ------------------------- */

enum call_progress answer_result(struct command_call *call)
{
	int error = call->result.error;

	if (call->status != 0) {
		answer_status(call, call->status);
		call->response.is_in_doubt = call->status == STATUS_UNKNOWN ||
					     call->status == STATUS_INTERRUPTED;
		return CALL_ANSWERS;
	}
	return answer_errno(call, error == ESTALE ? ENOENT : error);
}

enum call_progress answer_text(struct command_call *call)
{
	if (call->status != 0) {
		return answer_refuse(call, errmap_admin_status(call->status),
				     "%s",
				     call->text.size > 0
					     ? buffer_text(&call->text)
					     : status_text(call->status));
	}
	buffer_printf(&call->out, "%s\n", buffer_text(&call->text));
	return answer_done(call);
}
