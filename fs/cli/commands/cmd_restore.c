/* SPDX-License-Identifier: Apache-2.0 */
/* The command restore (raftfsctl-history(8)). */
#include <string.h>

#include "fs/cli/commands/table.h"
#include "fs/cli/copy_client.h"
#include "fs/cli/tree_path.h"

/* Append the path of each --except, with a NUL. Return an exit code. */
static int take_excepted(const struct arguments *a, struct buffer *paths)
{
	int exit_code = EXIT_SUCCESS;

	for (size_t i = 0; exit_code == EXIT_SUCCESS && i < a->option_count;
	     i++) {
		struct run run;

		if (strcmp(a->options[i].name, "--except") != 0) {
			continue;
		}
		run_init(&run, a);
		exit_code = tree_path_take(&run, a->options[i].value,
					   TREE_PATH_OLD | TREE_PATH_CHANGED);
		buffer_append(paths, run.request.path,
			      strlen(run.request.path) + 1);
	}
	return exit_code == EXIT_SUCCESS && paths->size > LIMIT_WRITE_BYTES
		       ? error_usage("too many paths with --except")
		       : exit_code;
}

static int converse(struct copy_client *c)
{
	return copy_client_exchange(c, c->run->request.data, true);
}

static int run_restore(const struct arguments *a)
{
	struct buffer excepted = {};
	struct run run;
	int exit_code;

	run_init(&run, a);
	run.outcome = RUN_UNCHANGED;
	exit_code = tree_path_take(&run, a->args[0],
				   TREE_PATH_VERSIONED | TREE_PATH_CHANGED);
	if (exit_code == EXIT_SUCCESS) {
		exit_code = take_excepted(a, &excepted);
	}
	if (exit_code == EXIT_SUCCESS) {
		run.request.data = buffer_bytes(&excepted);
		exit_code = copy_client_run(&run, nullptr, converse);
	}
	buffer_deinit(&excepted);
	return exit_code;
}

const struct cli_command cli_restore = {
	.name = "restore",
	.group = CLI_HISTORY,
	.usage = "[--dry-run] [--yes] [--except PATH]... PATH@VERSION|TIME|TAG",
	.help = "bring back an old file or directory, in one step",
	.terms = {{"VERSION", "a number that raftfsctl history lists"},
		  {"TIME", "an age such as 15m, 2h or 3d, or a date such as "
			   "2026-03-01T14:05"}},
	.examples = {"restore /app/conf@2h"},
	.options = {{"--dry-run", no_argument,
		     "only list what would be added, changed and removed"},
		    {"--yes", no_argument,
		     "also replace files that are in use, or that the history "
		     "cannot bring back"},
		    {"--except", required_argument,
		     "leave this path below it as it is; may be repeated"}},
	.args_max = 1,
	.timeout_s = CLI_BULK_S,
	.run = run_restore,
};
