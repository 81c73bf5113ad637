/* SPDX-License-Identifier: Apache-2.0 */
/* The commands member, invite, transfer and level. Their arguments are checked
 * here, so that a wrong command is not sent. */
#include "base/address.h"
#include "fs/cli/commands/table.h"
#include "fs/cli/run.h"
#include "fs/control/member_args.h"

static int check_change(const struct message_request *request)
{
	struct member_change change;
	const char *usage = member_args_parse(request, &change);

	if (usage != NULL) {
		return error_usage("usage: raftfsctl %s", usage);
	}
	for (int i = 0; i < 2; i++) {
		const char *id = i == 0 ? change.old : change.name;

		if (id != NULL && !name_valid(id)) {
			return error_usage("bad ID '%s': " NAME_RULE, id,
					   LIMIT_NODE_NAME_BYTES);
		}
	}
	if (change.address != NULL && !address_valid(change.address)) {
		return error_usage(
			"bad address '%s': expected HOST:PORT or [IPv6]:PORT",
			change.address);
	}
	return EXIT_SUCCESS;
}

static int run_member(const struct arguments *a)
{
	int exit_code = EXIT_SUCCESS;
	struct run run;

	run_init(&run, a);
	for (size_t i = 0; i < a->arg_count && exit_code == EXIT_SUCCESS; i++) {
		exit_code = run_add_arg(&run, a->args[i]);
	}
	if (exit_code == EXIT_SUCCESS &&
	    arguments_option(a, "--learner") != NULL) {
		exit_code = run_add_arg(&run, "--learner");
	}
	if (exit_code == EXIT_SUCCESS && !member_args_only_show(&run.request)) {
		exit_code = check_change(&run.request);
	}
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}

const struct cli_command cli_member = {
	.name = "member",
	.group = CLI_CLUSTER,
	.usage = "[list] | add ID HOST:PORT [--learner] | promote ID | demote "
		 "ID |\n"
		 "mark ID | unmark ID | remove ID |\n"
		 "replace OLD ID HOST:PORT | address ID HOST:PORT",
	.help = "show or change the members of the cluster",
	.options = {{"--learner", no_argument}},
	.syntax = CLI_NO_DASHED_ARGS,
	.args_max = MESSAGE_ARGS,
	.timeout_s = CLI_SLOW_S,
	.run = run_member,
};

const struct cli_command cli_invite = {
	.name = "invite",
	.group = CLI_CLUSTER,
	.usage = "ID [HOST:PORT] [--learner]",
	.help = "print the line with which a new node joins an encrypted "
		"cluster",
	.options = {{"--learner", no_argument}},
	.syntax = CLI_NO_DASHED_ARGS,
	.args_max = 2,
	.timeout_s = CLI_SLOW_S,
	.run = run_member,
};

const struct cli_command cli_transfer = {
	.name = "transfer",
	.group = CLI_CLUSTER,
	.usage = "[ID]",
	.help = "make ID the leader, or else the best other voter",
	.syntax = CLI_NO_DASHED_ARGS,
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_member,
};

const struct cli_command cli_level = {
	.name = "level",
	.group = CLI_CLUSTER,
	.usage = "[now | hold | auto]",
	.help = "show the cluster's level, raise it now, hold it, or let it "
		"rise",
	.syntax = CLI_NO_DASHED_ARGS,
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_member,
};
