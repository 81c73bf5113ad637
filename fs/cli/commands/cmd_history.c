/* SPDX-License-Identifier: Apache-2.0 */
/* The commands history and show (raftfsctl-history(8)). */
#include "fs/cli/commands/table.h"
#include "fs/cli/paths/tree_path.h"

static int run_history(const struct arguments *a)
{
	return tree_path_run(a, PATH_LOOKS);
}

static int run_show(const struct arguments *a)
{
	return tree_path_run(a, PATH_FOLLOWS | PATH_VERSIONED);
}

const struct cli_command cli_history = {
	.name = "history",
	.group = CLI_HISTORY,
	.usage = "[--json] PATH",
	.help = "list the versions of a file or directory, even if it is "
		"deleted",
	.examples = {"history /motd"},
	.options = {{"--json", no_argument, CLI_JSON_HELP}},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_history,
};

const struct cli_command cli_show = {
	.name = "show",
	.group = CLI_HISTORY,
	.usage = "PATH@VERSION|TIME|TAG",
	.help = "write an old version of a file to stdout",
	.terms = {{"VERSION", "a number that raftfsctl history lists"},
		  {"TIME", "an age such as 15m, 2h or 3d, or a date such as "
			   "2026-03-01T14:05"}},
	.examples = {"show /motd@2h"},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_show,
};
