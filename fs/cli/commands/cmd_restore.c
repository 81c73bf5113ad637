/* SPDX-License-Identifier: Apache-2.0 */
/* The command restore (raftfsctl-history(8)). */
#include <string.h>

#include "base/text/path_text.h"
#include "fs/cli/commands/table.h"
#include "fs/cli/copy_client.h"
#include "fs/cli/paths/tree_path.h"

/* Append the path of one --except as the daemon takes it, with a NUL. Return an exit code. */
static int take_exception(const struct run *restore, const char *typed,
			  struct buffer *paths)
{
	CLEANUP(buffer_deinit) struct buffer absolute = {};
	const char *path = typed;
	struct run run;
	int exit_code, rc;

	run_init(&run, restore->a);
	exit_code = tree_path_take(&run, typed, PATH_LOOKS);
	if (exit_code != EXIT_SUCCESS) {
		return exit_code;
	}
	if ((run.ordinary.typed == nullptr) !=
	    (restore->ordinary.typed == nullptr)) {
		return error_usage("give --except the same kind of path as the "
				   "one that is restored: %s",
				   typed);
	}
	if (run.ordinary.typed != nullptr) {
		rc = ordinary_path_absolute(&run.ordinary, &absolute);
		path = path_text_below(buffer_text(&absolute),
				       restore->request.place);
		if (rc != 0 || path == nullptr) {
			return rc != 0 ? run_fail_open(&run, rc)
				       : run_fail(&run, EINVAL,
						  "--except needs a path below "
						  "the one that is restored");
		}
	}
	buffer_printf(paths, "%s%c", path[0] != '\0' ? path : "/", '\0');
	return paths->size > LIMIT_WRITE_BYTES
		       ? error_usage("too many paths with --except")
		       : EXIT_SUCCESS;
}

/* Ordinary paths are sent from the top on, which only the connection tells. */
static int converse(struct copy_client *c)
{
	CLEANUP(buffer_deinit) struct buffer excepted = {};
	const struct arguments *a = c->run->a;

	for (size_t i = 0; i < a->option_count; i++) {
		if (strcmp(a->options[i].name, "--except") == 0 &&
		    (c->exit_code = take_exception(c->run, a->options[i].value,
						   &excepted)) !=
			    EXIT_SUCCESS) {
			return COPY_CLIENT_FAILED;
		}
	}
	return copy_client_exchange(c, buffer_bytes(&excepted), true);
}

static int run_restore(const struct arguments *a)
{
	struct run run;
	int exit_code;

	run_init(&run, a);
	run.outcome = RUN_UNCHANGED;
	exit_code =
		tree_path_take(&run, a->args[0], PATH_VERSIONED | PATH_EDITS);
	return exit_code == EXIT_SUCCESS
		       ? copy_client_run(&run, nullptr, converse)
		       : exit_code;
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
