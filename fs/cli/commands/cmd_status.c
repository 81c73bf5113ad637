/* SPDX-License-Identifier: Apache-2.0 */
/* The commands status, health, metrics and top. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "fs/cli/commands/table.h"
#include "fs/cli/find_socket.h"
#include "fs/cli/health_fetch.h"
#include "fs/cli/run.h"
#include "fs/cli/top/display.h"

const struct cli_command cli_status = {
	.name = "status",
	.group = CLI_NODE,
	.usage = "[--json]",
	.help = "show the state of the node and its cluster",
	.examples = {"status --json | jq -r .leader"},
	.options = {{"--json", no_argument, CLI_JSON_HELP}},
	.timeout_s = CLI_QUICK_S,
	.run = run_plain,
};

/* This command has exit codes of its own and prints its problems to stdout, as
 * monitoring expects. */
static int run_health(const struct arguments *a)
{
	CLEANUP(buffer_deinit) struct buffer socket = {};
	CLEANUP(buffer_deinit) struct buffer problem = {};
	CLEANUP(buffer_deinit) struct buffer text = {};
	enum health_severity severity = HEALTH_UNKNOWN;
	int rc = find_socket(a, &socket, &problem);

	if (rc == 0 && !a->json &&
	    health_fetch_from_mount(a, buffer_text(&socket), &text)) {
		severity = health_severity_of_text(buffer_text(&text));
	} else if (rc == 0 && !a->json && isatty(STDOUT_FILENO)) {
		severity = display_health(a, buffer_text(&socket), &text);
	} else if (rc == 0) {
		severity = health_fetch(a, buffer_text(&socket), &text);
	} else if (rc == -EINVAL) {
		error_usage("%s", buffer_text(&problem));
	} else {
		severity = health_fetch_failed(a, rc, buffer_text(&problem),
					       &text);
	}
	fputs(buffer_text(&text), stdout);
	if (error_check_stdout() != EXIT_SUCCESS) {
		severity = HEALTH_UNKNOWN;
	}
	return (int)severity;
}

const struct cli_command cli_health = {
	.name = "health",
	.group = CLI_NODE,
	.usage = "[--json]",
	.help = "show problems and what to do about them; exit code 0 if there "
		"are none",
	.examples = {"health || echo \"this node needs attention\""},
	.options = {{"--json", no_argument, CLI_JSON_HELP}},
	.usage_exit_code = HEALTH_UNKNOWN,
	.timeout_s = CLI_AT_ONCE_S,
	.run = run_health,
};

const struct cli_command cli_metrics = {
	.name = "metrics",
	.group = CLI_NODE,
	.usage = "",
	.help = "print metrics in the format of Prometheus",
	.examples = {"metrics | grep leader"},
	.timeout_s = CLI_AT_ONCE_S,
	.run = run_plain,
};

/* The daemon has no such command. The screen is drawn from the three above. */
static int run_top(const struct arguments *a)
{
	struct run run;
	int exit_code;

	run_init(&run, a);
	exit_code = run_find_socket(&run);
	if (exit_code != EXIT_SUCCESS) {
		return exit_code;
	}
	return display_top(a, run.socket) ? error_check_stdout() : EXIT_FAILURE;
}

const struct cli_command cli_top = {
	.name = "top",
	.group = CLI_NODE,
	.usage = "",
	.help = "watch replication, elections and changed files, live",
	.examples = {"top"},
	.timeout_s = CLI_AT_ONCE_S,
	.run = run_top,
};
