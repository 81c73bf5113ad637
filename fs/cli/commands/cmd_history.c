/* SPDX-License-Identifier: Apache-2.0 */
/* The commands history, show and restore (raftfsctl-history(8)). */
#include <unistd.h>

#include "fs/cli/commands/table.h"
#include "fs/cli/preview/preview.h"
#include "fs/cli/tree_path.h"

static int run_history(const struct arguments *a)
{
	return tree_path_run(a, TREE_PATH_OLD);
}

static int run_show(const struct arguments *a)
{
	return tree_path_run(a, TREE_PATH_VERSIONED);
}

static int run_restore(const struct arguments *a)
{
	struct run run;
	int exit_code;

	run_init(&run, a);
	run.outcome = RUN_UNCHANGED;
	run.task = PROGRESS_COPY_FILES;
	run.shows_wait = true;
	run.request.may_defer = isatty(STDERR_FILENO);
	exit_code = tree_path_take(&run, a->args[0],
				   TREE_PATH_VERSIONED | TREE_PATH_CHANGED);
	if (exit_code == EXIT_SUCCESS) {
		exit_code = preview_confirm(&run, nullptr);
	}
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}

const struct cli_command cli_history = {
	.name = "history",
	.group = CLI_HISTORY,
	.usage = "[--json] PATH",
	.help = "list a file's versions (one a minute), even if it is deleted",
	.examples = {"history /motd"},
	.options = {{"--json", no_argument, CLI_JSON_HELP}},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_history,
};

const struct cli_command cli_show = {
	.name = "show",
	.group = CLI_HISTORY,
	.usage = "PATH@VERSION | PATH@TIME",
	.help = "write an old version of a file to stdout",
	.terms = {{"VERSION", "a number that raftfsctl history lists"},
		  {"TIME", "an age such as 15m, 2h or 3d, or a date such as "
			   "2026-03-01T14:05"}},
	.examples = {"show /motd@2h"},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_show,
};

const struct cli_command cli_restore = {
	.name = "restore",
	.group = CLI_HISTORY,
	.usage = "[--yes] PATH@VERSION | PATH@TIME",
	.help = "bring back an old file or directory, in one step",
	.terms = {{"VERSION", "a number that raftfsctl history lists"},
		  {"TIME", "an age such as 15m, 2h or 3d, or a date such as "
			   "2026-03-01T14:05"}},
	.examples = {"restore /app/conf@2h"},
	.options = {{"--yes", no_argument,
		     "do not ask before removing files that the history cannot "
		     "bring back"}},
	.args_max = 1,
	.timeout_s = CLI_BULK_S,
	.run = run_restore,
};
