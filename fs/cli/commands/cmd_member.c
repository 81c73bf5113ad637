/* SPDX-License-Identifier: Apache-2.0 */
/* The commands member, invite, transfer and level. Their arguments are checked
 * here, so that a wrong command is not sent. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/address.h"
#include "base/invitation.h"
#include "base/text/ip_typo.h"
#include "fs/cli/commands/table.h"
#include "fs/cli/run.h"
#include "fs/control/member_args.h"

#define NAME_NOT_ADDRESS                                                       \
	"'%s' looks like an address, but invite takes the name of the new "    \
	"node: raftfsctl invite NAME [HOST:PORT]"

/* An IPv4 address is a valid name, which a script may rely on. */
static int check_invited_name(const char *name)
{
	if (!ip_typo_in_name(name)) {
		return EXIT_SUCCESS;
	}
	if (!name_valid(name)) {
		return error_usage(NAME_NOT_ADDRESS, name);
	}
	error_print("invite: warning: " NAME_NOT_ADDRESS, name);
	return EXIT_SUCCESS;
}

static int check_change(const struct message_request *request)
{
	struct member_change change;
	const char *usage = member_args_parse(request, &change);

	if (usage != nullptr) {
		return error_usage("usage: raftfsctl %s", usage);
	}
	if (change.kind == MEMBER_INVITE && change.address == nullptr &&
	    check_invited_name(change.name) != EXIT_SUCCESS) {
		return EXIT_USAGE;
	}
	for (int i = 0; i < 2; i++) {
		const char *id = i == 0 ? change.old : change.name;

		if (id != nullptr && !name_valid(id)) {
			return error_usage("bad ID '%s': " NAME_RULE, id,
					   LIMIT_NODE_NAME_BYTES);
		}
	}
	if (change.address != nullptr && !address_valid(change.address)) {
		return error_usage(
			"bad address '%s': expected HOST:PORT or [IPv6]:PORT",
			change.address);
	}
	if (change.address != nullptr && ip_typo_in_address(change.address)) {
		return error_usage(
			"bad address '%s': that is not a valid IP address",
			change.address);
	}
	error_warn_of_address(change.address);
	return EXIT_SUCCESS;
}

/* A replacement that is invited follows its member in the list, so its address counts. */
static const char *address_in(const json_t *status, const char *id)
{
	const json_t *members = json_object_get(status, "members");
	const char *found = nullptr;

	for (size_t i = 0; i < json_array_size(members); i++) {
		const char *name, *address;

		if (json_unpack(json_array_get(members, i), "{ssss}", "name",
				&name, "address", &address) == 0 &&
		    strcmp(name, id) == 0 && address[0] != '\0') {
			found = address;
		}
	}
	return found;
}

/* Call json_decref() on *status in any case. */
static int fetch_status(const struct arguments *a, json_t **status)
{
	CLEANUP(buffer_deinit) struct buffer text = {};
	struct run ask;
	int exit_code;

	run_init(&ask, a);
	ask.request =
		(struct message_request){.command = "status", .json = true};
	ask.collected = &text;
	exit_code = run_send(&ask);
	*status = json_loads(buffer_text(&text), 0, nullptr);
	return exit_code;
}

static int add_address_of(struct run *run, const char *id)
{
	json_t *status;
	int exit_code = fetch_status(run->a, &status);

	if (exit_code == EXIT_SUCCESS && address_in(status, id) != nullptr) {
		exit_code = run_add_arg(run, address_in(status, id));
	} else if (exit_code == EXIT_SUCCESS) {
		error_print("member replace %s: there is no such member with "
			    "an address; see raftfsctl member list",
			    id);
		exit_code = EXIT_FAILURE;
	}
	json_decref(status);
	return exit_code;
}

static bool is_short_replace(const struct arguments *a)
{
	return a->command == &cli_member && a->arg_count >= 2 &&
	       strcmp(a->args[0], "replace") == 0 && name_valid(a->args[1]) &&
	       (a->arg_count == 2 ||
		(a->arg_count == 3 && strchr(a->args[2], ':') != nullptr));
}

/* `member replace ID [HOST:PORT]` is sent in the long form, which every daemon knows. */
static int add_args(struct run *run)
{
	const struct arguments *a = run->a;
	bool is_short = is_short_replace(a);
	int exit_code = EXIT_SUCCESS;

	run->echoes_typed = is_short;
	for (size_t i = 0; i < a->arg_count && exit_code == EXIT_SUCCESS; i++) {
		exit_code = run_add_arg(run, a->args[i]);
		if (exit_code == EXIT_SUCCESS && i == 1 && is_short) {
			exit_code = run_add_arg(run, a->args[i]);
		}
	}
	if (exit_code == EXIT_SUCCESS && a->arg_count == 2 && is_short) {
		exit_code = add_address_of(run, a->args[1]);
	}
	return exit_code;
}

/* The daemon's line starts raftfs by hand, and scripts read it. People get the line for
 * the service. */
static void print_for_terminal(const char *line,
			       struct message_invitation *sent)
{
	struct invitation invitation;
	const char *quote;

	if (invitation_parse(sent->word, &invitation) != 0) {
		fputs(line, stdout);
		return;
	}
	quote = invitation.address[0] == '[' ? "'" : "";
	printf("Type this as root on %s, within an hour%s%s\n"
	       "    raftfsctl join %s%s%s\n",
	       invitation.name, sent->remark[0] != '\0' ? "; " : ":",
	       sent->remark, quote, sent->word, quote);
}

static int send_change(struct run *run)
{
	CLEANUP(buffer_deinit) struct buffer answer = {};
	int exit_code;

	if (!isatty(STDOUT_FILENO)) {
		return run_send(run);
	}
	run->collected = &answer;
	exit_code = run_send(run);
	run->collected = nullptr;
	print_for_terminal(buffer_text(&answer), &run->invitation);
	return exit_code == EXIT_SUCCESS ? error_check_stdout() : exit_code;
}

static int run_change(const struct arguments *a)
{
	struct run run;
	int exit_code;

	run_init(&run, a);
	/* Tools that run commands on a terminal parse the line of invite. */
	run.shows_wait = a->command != &cli_invite;
	exit_code = add_args(&run);
	if (exit_code == EXIT_SUCCESS &&
	    arguments_option(a, "--learner") != nullptr) {
		exit_code = run_add_arg(&run, "--learner");
	}
	if (exit_code == EXIT_SUCCESS && !member_args_only_show(&run.request)) {
		run.changes = true;
		exit_code = check_change(&run.request);
	}
	return exit_code == EXIT_SUCCESS ? send_change(&run) : exit_code;
}

static int list_as_json(const struct arguments *a)
{
	json_t *status;
	int exit_code = fetch_status(a, &status);

	if (exit_code == EXIT_SUCCESS) {
		(void)json_dumpf(json_object_get(status, "members"), stdout,
				 JSON_INDENT(2));
		putchar('\n');
		exit_code = error_check_stdout();
	}
	json_decref(status);
	return exit_code;
}

static int run_member(const struct arguments *a)
{
	const char *action = a->arg_count > 0 ? a->args[0] : "list";
	bool is_ls = strcmp(action, "ls") == 0;
	bool lists = (is_ls || strcmp(action, "list") == 0) &&
		     a->arg_count <= 1 &&
		     arguments_option(a, "--learner") == nullptr;

	if (a->json) {
		return lists ? list_as_json(a)
			     : error_usage("--json is only for member list");
	}
	return lists && is_ls ? run_plain(a) : run_change(a);
}

const struct cli_command cli_member = {
	.name = "member",
	.group = CLI_CLUSTER,
	.usage = "[list] [--json] | add ID HOST:PORT [--learner] |\n"
		 "promote ID | demote ID | mark ID | unmark ID | remove ID |\n"
		 "replace ID [HOST:PORT] | replace OLD ID HOST:PORT |\n"
		 "address ID HOST:PORT",
	.help = "show or change the members of the cluster",
	.terms = {{"list, ls", "print one line for each member"},
		  {"add", "add a node, which votes once it has caught up"},
		  {"promote, demote",
		   "turn a learner into a voter, or the reverse"},
		  {"mark, unmark", "have a member avoid leading, or end that"},
		  {"remove", "remove a member, whether it runs or not"},
		  {"replace", "replace a member whose machine or data is lost"},
		  {"address", "give a member a new address"}},
	.examples = {"member list", "member remove n4"},
	.options = {{"--json", no_argument, "with list: " CLI_JSON_HELP},
		    {"--learner", no_argument,
		     "with add: the node gets a copy of the tree, but does not "
		     "vote"}},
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
	.terms = {{"ID", "the name of the new node, not its address"},
		  {"HOST:PORT", "where the members will reach the new node"}},
	.examples = {"invite n2"},
	.options = {{"--learner", no_argument,
		     "the node gets a copy of the tree, but does not vote"}},
	.args_max = 2,
	.timeout_s = CLI_SLOW_S,
	.run = run_change,
};

const struct cli_command cli_transfer = {
	.name = "transfer",
	.group = CLI_CLUSTER,
	.usage = "[ID]",
	.help = "make ID the leader, or else the best other voter",
	.examples = {"transfer n2"},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_change,
};

const struct cli_command cli_level = {
	.name = "level",
	.group = CLI_CLUSTER,
	.usage = "[now | hold | auto]",
	.help = "show the cluster's level, raise it now, hold it, or let it "
		"rise",
	.terms = {{"now", "enable the features that all members support; older "
			  "releases can then no longer run"},
		  {"hold",
		   "stay at this level, so that an upgrade can be rolled back"},
		  {"auto", "let the level rise by itself after an upgrade"}},
	.examples = {"level hold"},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_change,
};
