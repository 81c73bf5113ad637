/* SPDX-License-Identifier: Apache-2.0 */
/* The command locks. */
#include "fs/cli/commands/table.h"
#include "fs/cli/paths/tree_path.h"

static int run_locks(const struct arguments *a)
{
	CLEANUP(buffer_deinit) struct buffer place = {};
	struct run run;
	int exit_code;

	run_init(&run, a);
	exit_code = a->arg_count > 0
			    ? tree_path_take(&run, a->args[0], PATH_FOLLOWS)
			    : tree_path_take_all(&run, PATH_LOOKS, &place);
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}

const struct cli_command cli_locks = {
	.name = "locks",
	.group = CLI_FILES,
	.usage = "[--json] [PATH]",
	.help = "show who holds file locks and who waits",
	.examples = {"locks"},
	.options = {{"--json", no_argument, CLI_JSON_HELP}},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_locks,
};
