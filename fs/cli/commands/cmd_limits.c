/* SPDX-License-Identifier: Apache-2.0 */
/* The command limits. */
#include <string.h>

#include "fs/cli/commands/table.h"
#include "fs/cli/paths/tree_path.h"
#include "fs/control/limit_args.h"

static int convert_durations(struct run *run)
{
	int exit_code = run_convert_duration(run, "--history-interval", 1000,
					     "seconds");

	return exit_code == EXIT_SUCCESS
		       ? run_convert_duration(run, "--history-days", 86400000,
					      "days")
		       : exit_code;
}

static int check_options(const struct run *run)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	struct fs_capacity of_tree;
	struct usage_part of_directory;
	int rc = run->a->arg_count == 0
			 ? limit_args_parse(&run->request, &of_tree, &problem)
			 : limit_args_parse_directory(&run->request,
						      &of_directory, &problem);

	return rc == 0 ? EXIT_SUCCESS
		       : error_usage("%s", buffer_text(&problem));
}

static int take_directory(struct run *run, const char *path)
{
	bool changes = run->request.arg_count > 0;

	strcpy(run->request.command, changes ? "limits-set" : "limits-of");
	return tree_path_take(
		run, path, PATH_FOLLOWS | (changes ? PATH_CHANGES_MOUNT : 0));
}

static int run_limits(const struct arguments *a)
{
	struct run run;
	int exit_code;

	run_init(&run, a);
	exit_code = run_add_options(&run);
	run.changes = run.request.arg_count > 0;
	if (exit_code == EXIT_SUCCESS) {
		exit_code = convert_durations(&run);
	}
	if (exit_code == EXIT_SUCCESS) {
		exit_code = check_options(&run);
	}
	if (exit_code == EXIT_SUCCESS && a->arg_count > 0) {
		exit_code = take_directory(&run, a->args[0]);
	}
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}

const struct cli_command cli_limits = {
	.name = "limits",
	.group = CLI_FILES,
	.usage = "[--max-file SIZE] [--bytes SIZE|none] [--inodes N|none]\n"
		 "[--history-days N] [--history-versions N] [--json]\n"
		 "[--history-bytes SIZE] [--history-interval DURATION] [PATH]",
	.help = "show or change how much the tree or a directory may hold",
	.terms = {{"PATH", "show or set the quota of this directory, which "
			   "must be empty when it gets its first one"}},
	.examples = {"limits --bytes 20G",
		     "limits /team --bytes 500M --inodes 10000"},
	.options = {{"--max-file", required_argument,
		     "the most that one file may hold"},
		    {"--bytes", required_argument,
		     "the most that the tree or PATH may hold; none lifts the "
		     "limit of PATH"},
		    {"--inodes", required_argument,
		     "the same for the number of files and directories"},
		    {"--history-days", required_argument,
		     "how long old versions are kept; 0 turns the history off "
		     "and drops it"},
		    {"--history-versions", required_argument,
		     "how many old versions of a file are kept"},
		    {"--history-bytes", required_argument,
		     "the size of the history; auto is a tenth of the tree's "
		     "limit"},
		    {"--history-interval", required_argument,
		     "changes within this time make one version"},
		    {"--json", no_argument, CLI_JSON_HELP}},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_limits,
};
