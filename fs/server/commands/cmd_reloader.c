/* SPDX-License-Identifier: Apache-2.0 */
/* The command reloader, by which a watch reports about its command
 * (fs/control/reload_protocol.h). */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "fs/control/reload_protocol.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/status/health/reload_report.h"
#include "fs/status/local/reloaders.h"

struct reloader_state {
	struct reloader entry;
	bool is_listed;
	struct fs_reload report;
	/* Of the other reports, if the caller is a user. */
	size_t own_count;
	bool is_taken;
};

static enum call_progress take_report(struct command_call *call);

/* Send the response that is filled in, even a refusal, and wait for the next report. */
static enum call_progress listen_on(struct command_call *call)
{
	call_close_view(call);
	return answer_and_listen(call, take_report);
}

static enum call_progress on_reported(struct command_call *call)
{
	answer_result(call);
	return listen_on(call);
}

static enum call_progress on_forgotten(struct command_call *call)
{
	answer_errno(call, EBUSY);
	return listen_on(call);
}

static enum call_progress propose(struct command_call *call,
				  enum fs_reload_action action,
				  const struct fs_reload *report)
{
	CLEANUP(buffer_deinit) struct buffer data = {};
	struct fs_op op = {.kind = FS_OP_RELOAD,
			   .mode = action,
			   .flags = report->phase == FS_RELOAD_RUNNING ? FS_EXCL
								       : 0,
			   .name = bytes_of_text(report->name),
			   .new_name = bytes_of_text(report->node)};

	fs_reload_encode(report, &data);
	op.data = buffer_bytes(&data);
	call_close_view(call);
	call_renew_deadline(call);
	return call_propose(call, &op,
			    action == FS_RELOAD_REPORT ? on_reported
						       : on_forgotten);
}

/* A user can neither block nor falsify the reports of somebody else, or of another volume. */
static void compare_report(void *context, const struct fs_reload *other)
{
	struct command_call *call = context;
	struct reloader_state *s = call->state;
	bool has_name = strcmp(other->name, s->report.name) == 0;

	s->own_count += other->uid == call->uid && !has_name;
	s->is_taken |=
		has_name && (other->uid != call->uid ||
			     !scope_reaches(call->scope, &call->view->reader,
					    other->path, &(struct fs_attr){}));
}

/* False: the refusal is filled in. */
static bool may_report(struct command_call *call,
		       const struct kv_status *status)
{
	struct reloader_state *s = call->state;
	int rc = scope_find_top(call->scope, &call->view->reader);

	s->own_count = 0;
	s->is_taken = false;
	if (rc == 0 && !scope_is_boundless(call->scope)) {
		rc = fs_reload_each(&call->view->reader, "", compare_report,
				    call);
	}
	if (rc != 0) {
		answer_errno(call, -rc);
	} else if (reloaders_has_rival(&s->entry)) {
		answer_refuse(call, EEXIST,
			      "another watch of this node has that name");
	} else if (s->is_taken) {
		answer_refuse(
			call, EACCES,
			"a watch of another user or volume has that name");
	} else if (s->own_count >= LIMIT_RELOADS_OF_USER) {
		answer_refuse(call, ENOSPC,
			      "you have too many named watches; see raftfsctl "
			      "reloads");
	} else if (!status->quorum) {
		answer_status(call, STATUS_NO_QUORUM);
	} else {
		return answer_unless_level(call, FS_LEVEL_UNDO);
	}
	return false;
}

/* A watch that waits for its turn asks again and again, which must not cost an entry each. */
static enum call_progress judge(struct command_call *call,
				const struct kv_status *status)
{
	struct reloader_state *s = call->state;
	struct kv_reader *r = call_open_view(call);
	struct fs_reload blocker;

	memcpy(s->report.node, status->name, sizeof s->report.node);
	if (!may_report(call, status)) {
		return listen_on(call);
	}
	if (s->report.phase != FS_RELOAD_RUNNING ||
	    fs_reload_blocker(r, &s->report, &blocker) != 0) {
		return propose(call, FS_RELOAD_REPORT, &s->report);
	}
	if (!reload_report_is_of_member(status, &blocker)) {
		return propose(call, FS_RELOAD_FORGET, &blocker);
	}
	answer_refuse(call, EBUSY, "the command %s on %s",
		      blocker.phase == FS_RELOAD_RUNNING ? "runs"
							 : "has failed",
		      blocker.node);
	return listen_on(call);
}

static uint64_t number(const struct command_call *call, enum reloader_arg arg)
{
	return strtoull(call->request.args[arg], nullptr, 10);
}

static enum call_progress take_report(struct command_call *call)
{
	struct reloader_state *s = call->state;
	enum call_progress progress;
	struct kv_status *status;

	if (s->entry.name[0] == '\0') {
		return listen_on(call);
	}
	s->report.phase =
		(enum fs_reload_phase)number(call, RELOADER_ARG_PHASE);
	s->report.status = (uint16_t)number(call, RELOADER_ARG_STATUS);
	s->report.index = number(call, RELOADER_ARG_INDEX);
	s->report.answered = number(call, RELOADER_ARG_ANSWERED);
	status = call_node_status(call);
	progress = judge(call, status);
	mem_free(status);
	return progress;
}

static enum call_progress start_reloader(struct command_call *call)
{
	struct reloader_state *s = call->state;
	const char *name = call->request.args[RELOADER_ARG_NAME];

	if (name[0] != '\0' && reload_name_problem(name) != nullptr) {
		return answer_refuse(call, EINVAL, "%s",
				     reload_name_problem(name));
	}
	strcpy(s->entry.name, name);
	strcpy(s->report.name, name);
	strcpy(s->report.path, call->request.path);
	s->report.uid = call->uid;
	s->entry.is_admin = scope_is_boundless(call->scope);
	s->is_listed = call->is_lasting = true;
	reloaders_add(&s->entry);
	return take_report(call);
}

static void deinit_reloader(struct command_call *call)
{
	struct reloader_state *s = call->state;

	if (s->is_listed) {
		reloaders_remove(&s->entry);
	}
}

const struct server_command server_reloader = {
	.name = "reloader",
	.lane = CALL_WATCH,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start_reloader,
	.state_bytes = sizeof(struct reloader_state),
	.deinit = deinit_reloader,
};
