/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/dispatch.h"

#include <errno.h>

#include "base/mem.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/server/proposal_set.h"

static bool lacks_leader(const struct command_call *call)
{
	return call->fell_back || call->status == STATUS_NO_QUORUM;
}

static enum call_progress start(struct command_call *call)
{
	enum call_barrier barrier = call->command->barrier;

	if ((barrier == CALL_WRITE_BARRIER || barrier == CALL_CHANGE_BARRIER) &&
	    lacks_leader(call)) {
		/* Without the tree, the command itself says what it lacks. */
		call->status = call_has_root(call) ? STATUS_TIMED_OUT : 0;
	}
	return call->status != 0 ? answer_status(call, call->status)
				 : call->command->start(call);
}

static enum call_progress on_barrier(struct command_call *call)
{
	if (call->command->barrier != CALL_USUAL_BARRIER &&
	    (call->fell_back || !call_has_root(call))) {
		return call_await_leader(call, start);
	}
	return start(call);
}

static enum kv_reads reads_of(const struct command_call *call)
{
	enum call_barrier barrier = call->command->barrier;

	if (barrier == CALL_BACKUP_BARRIER && kv_has_diverged(call->kv)) {
		return KV_READS_TRIED;
	}
	if (barrier == CALL_CHANGE_BARRIER &&
	    call->env->config.reads == KV_READS_STRICT) {
		return KV_READS_STRICT;
	}
	return barrier == CALL_USUAL_BARRIER || barrier == CALL_WRITE_BARRIER
		       ? call->env->config.reads
		       : KV_READS_FRESH;
}

/* The kernel has just looked the path up, so this node has its inodes without a barrier. False:
 * the refusal is filled in. */
static bool enter_scope(struct command_call *call)
{
	const struct visitor *v = call->scope->visitor;
	enum call_access access = call->command->access;
	int rc;

	if (access == CALL_NOT_IN_SCOPE ||
	    (access == CALL_IF_BOUNDLESS &&
	     (!scope_is_boundless(call->scope) ||
	      scope_require(call->scope, v->proofs[0].ino,
			    VISITOR_HAS_WRITABLE_MOUNT) != 0))) {
		answer_refuse(
			call, EPERM,
			"only root may do that, and only with the whole tree");
		return false;
	}
	if (access == CALL_IN_OLD_SCOPE && v->hides_history && !v->is_admin) {
		answer_refuse(call, EACCES, "this mount hides the history");
		return false;
	}
	rc = scope_enter(call->scope, call_open_view(call), &call->request,
			 call->command->has_version);
	call_close_view(call);
	if (rc != 0) {
		answer_lookup(call, rc);
	}
	return rc == 0;
}

static enum call_progress begin(struct command_call *call)
{
	const struct server_command *command = call->command;

	if (command == nullptr) {
		return answer_refuse(call, EINVAL, "unknown command");
	}
	if (command->needs_path && call->request.path[0] != '/') {
		return answer_refuse(call, EINVAL, "a path must begin with /");
	}
	if (call->scope != nullptr && !enter_scope(call)) {
		return CALL_ANSWERS;
	}
	call_renew_deadline(call);
	if (command->barrier == CALL_NO_BARRIER) {
		return command->start(call);
	}
	return call_barrier(call, reads_of(call), on_barrier);
}

struct command_call *dispatch_new(const struct call_env *env,
				  const struct message_request *request,
				  uint32_t uid, uint32_t gid)
{
	struct command_call *call = mem_zalloc(sizeof *call);

	call->env = env;
	call->kv = env->config.kv;
	call->command = server_command_find(request->command);
	call->uid = uid;
	call->gid = gid;
	call->next = begin;
	if (call->command != nullptr && call->command->state_bytes > 0) {
		call->state = mem_zalloc(call->command->state_bytes);
	}
	dispatch_take_request(call, request);
	return call;
}

bool dispatch_lingers(struct command_call *call)
{
	return proposal_set_lingers(call);
}

void dispatch_free(struct command_call *call)
{
	proposal_set_close(call);
	if (call->command != nullptr && call->command->deinit != nullptr) {
		call->command->deinit(call);
	}
	call_close_view(call);
	buffer_deinit(&call->content);
	buffer_deinit(&call->out);
	buffer_deinit(&call->text);
	scope_free(call->scope);
	mem_free(call->state);
	mem_free(call);
}

enum call_progress dispatch_step(struct command_call *call)
{
	call_step step = call->next;

	CHECK(step != nullptr && !call->wants_request);
	call->next = nullptr;
	call->interrupt = nullptr;
	call->response = (struct message_response){};
	buffer_reset(&call->out);
	return step(call);
}

void dispatch_take_request(struct command_call *call,
			   const struct message_request *request)
{
	buffer_reset(&call->content);
	buffer_append_bytes(&call->content, request->data);
	call->request = *request;
	call->request.data = buffer_bytes(&call->content);
	call->wants_request = false;
}

void dispatch_interrupt(struct command_call *call)
{
	if (call->interrupt != nullptr) {
		call->interrupt(call);
	}
}
