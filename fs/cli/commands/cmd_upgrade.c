/* SPDX-License-Identifier: Apache-2.0 */
/* The command upgrade. The old program does not answer if it succeeds, but closes
 * the connection. The new one is then asked to confirm the upgrade. */
#include <errno.h>
#include <poll.h>

#include "fs/cli/commands/table.h"
#include "fs/cli/run.h"
#include "fs/cli/scripts/exit_codes.h"

enum { RECONNECT_MS = 20 };

/* The socket of the old program may still accept a connection, and then close it. */
static int confirm(struct run *run)
{
	static const struct message_request request = {
		.command = "upgrade", .args = {"confirm"}, .arg_count = 1};
	int exit_code = RUN_CLOSED;
	struct client *client;

	for (unsigned ms = 0; exit_code == RUN_CLOSED; ms += RECONNECT_MS) {
		if (ms > run->timeout_s * 1000) {
			run_fail(run, ETIMEDOUT,
				 "the new program does not serve yet; see its "
				 "log");
			return EXIT_IN_DOUBT;
		}
		(void)poll(nullptr, 0, RECONNECT_MS);
		if (client_open(run->socket, run->timeout_s, &client) == 0) {
			if (client_send(client, &request) == 0) {
				exit_code = run_receive(run, client);
			}
			client_close(client);
		}
	}
	return exit_code;
}

static int run_upgrade(const struct arguments *a)
{
	const char *program = a->args[0];
	int exit_code = EXIT_SUCCESS;
	struct run run;

	if (program != nullptr && (program[0] == '\0' || program[0] == '-')) {
		return error_usage("usage: raftfsctl upgrade [PROGRAM]");
	}
	run_init(&run, a);
	run.changes = true;
	run.shows_wait = true;
	run.expects_close = true;
	if (program != nullptr) {
		exit_code = run_set_file(&run, program);
	}
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_send(&run);
	}
	return exit_code == RUN_CLOSED ? confirm(&run) : exit_code;
}

const struct cli_command cli_upgrade = {
	.name = "upgrade",
	.group = CLI_NODE,
	.usage = "[PROGRAM]",
	.help = "replace the daemon's program under the live mount",
	.terms = {{"PROGRAM", "the new raftfs; by default, the file from which "
			      "the daemon was started"}},
	.examples = {"upgrade"},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_upgrade,
};
