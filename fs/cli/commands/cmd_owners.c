/* SPDX-License-Identifier: Apache-2.0 */
/* The command owners. */
#include <string.h>

#include "fs/cli/commands/table.h"
#include "fs/cli/run.h"

static bool is_well_formed(const struct arguments *a)
{
	if (a->arg_count == 0) {
		return true;
	}
	if (a->arg_count == 1 || a->args[1][0] == '\0' ||
	    a->args[a->arg_count - 1][0] == '\0') {
		return false;
	}
	return strcmp(a->args[0], "forget") == 0 ||
	       (strcmp(a->args[0], "same") == 0 && a->arg_count == 3);
}

static int run_owners(const struct arguments *a)
{
	struct run run;
	int exit_code = EXIT_SUCCESS;

	if (!is_well_formed(a)) {
		return error_usage("usage: raftfsctl owners %s",
				   cli_owners.usage);
	}
	run_init(&run, a);
	run.changes = a->arg_count > 0;
	for (size_t i = 0; i < a->arg_count && exit_code == EXIT_SUCCESS; i++) {
		exit_code = run_add_arg(&run, a->args[i]);
	}
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}

const struct cli_command cli_owners = {
	.name = "owners",
	.group = CLI_FILES,
	.usage = "[same NAME NAME | forget NAME [NUMBER]]",
	.help = "show or change the names that user and group numbers have in "
		"the tree",
	.terms = {{"same", "let two names share the files of their number"},
		  {"forget", "free the numbers of a deleted user or group"}},
	.examples = {"owners same www-data nginx"},
	.args_max = 3,
	.timeout_s = CLI_SLOW_S,
	.run = run_owners,
};
