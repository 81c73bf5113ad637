/* SPDX-License-Identifier: Apache-2.0 */
/* The commands member, invite, transfer and level. Each shows or changes the
 * configuration of the cluster. */
#include <errno.h>
#include <stdio.h>

#include "base/mem.h"
#include "fs/control/invited_line.h"
#include "fs/control/member_args.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/status/node/level.h"
#include "fs/status/node/status.h"
#include "kv/members.h"
#include "kv/status/status.h"

static void interrupt_change(struct command_call *call)
{
	kv_change_interrupt(call->kv, call->number);
}

static void on_changed(void *context, int status, const char *text,
		       const struct member_invited *invited)
{
	struct command_call *call = context;
	struct message_invitation *invitation = call->state;
	CLEANUP(buffer_deinit) struct buffer word = {}, line = {};

	if (invited != nullptr) {
		invited_word(invited, &word);
		invited_line(invited, text, &line);
		(void)snprintf(invitation->word, sizeof invitation->word, "%s",
			       buffer_text(&word));
		(void)snprintf(invitation->remark, sizeof invitation->remark,
			       "%s", text);
	}
	call_wake_with_text(call, status,
			    invited != nullptr ? buffer_text(&line) : text);
}

static enum call_progress answer_change(struct command_call *call)
{
	call->response.invitation = *(struct message_invitation *)call->state;
	answer_text(call);
	call->response.is_in_doubt = call->status == STATUS_UNKNOWN ||
				     call->status == STATUS_INTERRUPTED;
	return CALL_ANSWERS;
}

static enum call_progress start_change(struct command_call *call)
{
	struct member_change change;
	const char *usage = member_args_parse(&call->request, &change);

	if (usage != nullptr) {
		return answer_refuse(call, EINVAL, "%s", usage);
	}
	call->number = kv_change(call->kv, &change, on_changed, call);
	return call_wait(call, answer_change, interrupt_change);
}

const struct server_command server_invite = {
	.name = "invite",
	.start = start_change,
	.state_bytes = sizeof(struct message_invitation),
};

const struct server_command server_transfer = {
	.name = "transfer",
	.start = start_change,
	.state_bytes = sizeof(struct message_invitation),
};

static enum call_progress start_member(struct command_call *call)
{
	struct kv_status *status;

	if (!member_args_only_show(&call->request)) {
		return start_change(call);
	}
	status = call_node_status(call);
	for (size_t i = 0; i < status->node.member_count; i++) {
		status_member(status, &status->node.members[i], &call->out);
	}
	mem_free(status);
	return answer_done(call);
}

const struct server_command server_member = {
	.name = "member",
	.start = start_member,
	.state_bytes = sizeof(struct message_invitation),
};

static enum call_progress start_level(struct command_call *call)
{
	struct kv_status *status;

	if (!member_args_only_show(&call->request)) {
		return start_change(call);
	}
	status = call_node_status(call);
	level_text(status, &call->out);
	buffer_append(&call->out, "\n", 1);
	mem_free(status);
	return answer_done(call);
}

const struct server_command server_level = {
	.name = "level",
	.start = start_level,
	.state_bytes = sizeof(struct message_invitation),
};
