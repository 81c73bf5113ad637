/* SPDX-License-Identifier: Apache-2.0 */
/* The command tag (raftfsctl-tag(8)). Each of its three forms is a command of the daemon. */
#include <stdio.h>
#include <string.h>

#include "fs/cli/commands/table.h"
#include "fs/cli/tree_path.h"
#include "fs/control/tag_name.h"

static bool is_either(const char *word, const char *one, const char *other)
{
	return strcmp(word, one) == 0 || strcmp(word, other) == 0;
}

static void begin(struct run *run, const struct arguments *a,
		  const char *command)
{
	run_init(run, a);
	snprintf(run->request.command, sizeof run->request.command, "%s",
		 command);
	run->echoes_typed = true;
}

static int list(const struct arguments *a)
{
	struct run run;

	begin(&run, a, "tag_list");
	return run_send(&run);
}

static int change(const struct arguments *a, bool removes)
{
	const char *name = a->args[1];
	const char *problem = tag_name_problem(name);
	struct run run;
	int exit_code;

	if (problem != nullptr) {
		return error_usage("bad tag name '%s': %s", name, problem);
	}
	begin(&run, a, removes ? "tag_remove" : "tag");
	run.task = removes ? PROGRESS_FREE : PROGRESS_COPY;
	run.shows_wait = true;
	exit_code =
		removes ? EXIT_SUCCESS
			: tree_path_take(&run, a->args[0], TREE_PATH_PRESENT);
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_add_arg(&run, name);
	}
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}

static int run_tag(const struct arguments *a)
{
	const char *first = a->arg_count > 0 ? a->args[0] : "list";
	bool lists = is_either(first, "list", "ls");

	if (a->arg_count > 0 && a->arg_count != (lists ? 1 : 2)) {
		return error_usage("usage: raftfsctl tag %s", cli_tag.usage);
	}
	if (a->json && !lists) {
		return error_usage("--json is only for tag list");
	}
	return lists ? list(a) : change(a, is_either(first, "remove", "rm"));
}

const struct cli_command cli_tag = {
	.name = "tag",
	.group = CLI_HISTORY,
	.usage = "DIRECTORY NAME | [list] [--json] | remove NAME",
	.help = "keep a copy of a directory under a name, to restore it later",
	.terms = {{"NAME", "any word but a number or a time; restore takes "
			   "DIRECTORY@NAME"},
		  {"list, ls", "print one line for each tag"},
		  {"remove, rm",
		   "remove a tag, and wait until its space is free"}},
	.examples = {"tag /app before-upgrade", "tag remove before-upgrade"},
	.options = {{"--json", no_argument, "with list: " CLI_JSON_HELP}},
	.args_max = 2,
	.timeout_s = CLI_BULK_S,
	.run = run_tag,
};
