/* SPDX-License-Identifier: Apache-2.0 */
/* The command trace. */
#include "fs/cli/commands/table.h"
#include "fs/cli/run.h"
#include "fs/control/trace_args.h"

static int run_trace(const struct arguments *a)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	uint32_t seconds = 0;
	struct run run;
	int exit_code;

	run_init(&run, a);
	exit_code = run_add_options(&run);
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_convert_duration(&run, "--seconds", 1000,
						 "seconds");
	}
	if (exit_code == EXIT_SUCCESS &&
	    trace_args_parse(&run.request, &seconds, &problem) != 0) {
		exit_code = error_usage("%s", buffer_text(&problem));
	}
	run.timeout_s += seconds; /* the daemon is silent while it observes */
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}

const struct cli_command cli_trace = {
	.name = "trace",
	.group = CLI_NODE,
	.usage = "[--seconds N] [--json]",
	.help = "show where the time of changes goes, on all nodes",
	.examples = {"trace --seconds 20"},
	.options = {{"--seconds", required_argument,
		     "record changes for this long"},
		    {"--json", no_argument, CLI_JSON_HELP}},
	.timeout_s = CLI_QUICK_S,
	.run = run_trace,
};
