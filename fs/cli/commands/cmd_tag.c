/* SPDX-License-Identifier: Apache-2.0 */
/* The command tag (raftfsctl-tag(8)). Each of its three forms is a command of the daemon. */
#include <stdio.h>
#include <string.h>

#include "fs/cli/commands/table.h"
#include "fs/cli/paths/tree_path.h"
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
	CLEANUP(buffer_deinit) struct buffer place = {};
	struct run run;
	int exit_code;

	begin(&run, a, "tag_list");
	exit_code = tree_path_take_all(&run, PATH_LOOKS, &place);
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}

static int change(const struct arguments *a, bool removes)
{
	const char *name = a->args[1];
	const char *problem = tag_name_problem(name);
	CLEANUP(buffer_deinit) struct buffer place = {};
	CLEANUP(buffer_deinit) struct buffer report = {};
	struct run run;
	int exit_code;

	if (problem != nullptr) {
		return error_usage("bad tag name '%s': %s", name, problem);
	}
	begin(&run, a, removes ? "tag_remove" : "tag");
	run.task = removes ? PROGRESS_FREE : PROGRESS_COPY;
	run.shows_wait = run.changes = true;
	run.collected = &report;
	exit_code =
		removes ? tree_path_take_all(&run, PATH_CHANGES_MOUNT, &place)
			: tree_path_take(&run, a->args[0],
					 PATH_FOLLOWS | PATH_CHANGES_MOUNT);
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_add_arg(&run, name);
	}
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_send(&run);
	}
	run_print_report(&run, buffer_bytes(&report));
	return exit_code;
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
