/* SPDX-License-Identifier: Apache-2.0 */
/* The command upgrade. The daemon does the work (control.h). */
#include <errno.h>

#include "fs/server/answer.h"
#include "fs/server/commands/table.h"

static enum call_progress start_upgrade(struct command_call *call)
{
	const struct control_config *config = &call->env->config;
	const char *program = call->request.path;
	struct control_upgrade upgrade = {
		.program = program,
		.only_confirms = call->request.arg_count > 0,
		.done = call_wake_with_text,
		.context = call,
	};

	if (config->upgrade == nullptr ||
	    (program[0] != '\0' && program[0] != '/')) {
		return answer_errno(call, EINVAL);
	}
	config->upgrade(config->context, &upgrade);
	return call_wait(call, answer_text, nullptr);
}

const struct server_command server_upgrade = {
	.name = "upgrade",
	.start = start_upgrade,
};
