/* SPDX-License-Identifier: Apache-2.0 */
/* The command reloads (fs/control/reload_protocol.h). While it waits, it asks the daemon again and
 * again, so it outlives a restart of that and an election. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/text/duration.h"
#include "fs/cli/commands/table.h"
#include "fs/cli/paths/tree_path.h"
#include "fs/cli/scripts/exit_codes.h"
#include "fs/control/reload_protocol.h"
#include "fs/control/watch_protocol.h"

enum { POLL_MS = 50 };

static void set_arg(struct run *run, enum reloads_arg arg, const char *text)
{
	(void)snprintf(run->request.args[arg], sizeof run->request.args[arg],
		       "%s", text != nullptr ? text : "");
}

/* Return the list that follows the number of the question, which goes into the next request. */
static struct bytes take_question(struct run *run, struct buffer *answer)
{
	const char *text = buffer_text(answer);
	size_t size = strcspn(text, "\n");

	if (text[size] == '\0') {
		return bytes_of("", 0);
	}
	(void)snprintf(run->request.args[RELOADS_ARG_QUESTION],
		       MESSAGE_ARG_BYTES + 1, "%.*s", (int)size, text);
	return bytes_of_text(text + size + 1);
}

/* Return the errno of the connection or of the daemon, or 0. */
static int ask(struct run *run, struct message_response *response,
	       struct buffer *answer)
{
	struct client *client = nullptr;
	int rc = run_open(run, &client);

	*response = (struct message_response){};
	buffer_reset(answer);
	if (rc == 0) {
		rc = client_exchange(client, &run->request, response, answer);
		client_close(client);
	}
	return rc != 0 ? -rc : response->error;
}

/* Before the first answer, only the lack of a quorum or of the watches is waited out. */
static bool may_pass(const struct run *run,
		     const struct message_response *response)
{
	bool has_asked =
		strcmp(run->request.args[RELOADS_ARG_QUESTION], "0") != 0;
	int error = response->error;

	return has_asked || error == EROFS || error == ETIMEDOUT ||
	       error == EAGAIN || error == ERESTART ||
	       (error == ENOENT &&
		run->request.args[RELOADS_ARG_NODES][0] != '\0');
}

static int await(struct run *run, uint64_t end_ms)
{
	CLEANUP(buffer_deinit) struct buffer answer = {};
	struct message_response response;
	struct bytes list;
	int error;

	set_arg(run, RELOADS_ARG_QUESTION, "0");
	do {
		error = ask(run, &response, &answer);
		list = take_question(run, &answer);
	} while ((error != 0 ? may_pass(run, &response)
			     : response.exit_code == RELOADS_PENDING) &&
		 clock_ms() < end_ms && poll(nullptr, 0, POLL_MS) == 0);
	if (error != 0) {
		int exit_code = response.error != 0
					? run_fail(run, error, response.reason)
					: run_fail_open(run, -error);

		return may_pass(run, &response) ? EXIT_BUSY : exit_code;
	}
	if (run_print(run, list) != EXIT_SUCCESS) {
		return EXIT_FAILURE;
	}
	if (response.exit_code == RELOADS_DONE) {
		return EXIT_SUCCESS;
	}
	error_print("reloads %s: %s", run->a->args[0], response.reason);
	return response.exit_code == RELOADS_FAILED ? EXIT_FAILURE : EXIT_BUSY;
}

static int send_once(struct run *run)
{
	CLEANUP(buffer_deinit) struct buffer answer = {};
	int exit_code;

	run->collected = &answer;
	exit_code = run_send(run);
	run->collected = nullptr;
	return exit_code == EXIT_SUCCESS
		       ? run_print(run, take_question(run, &answer))
		       : exit_code;
}

static int check_options(const struct arguments *a, uint64_t *wait_ms)
{
	const char *wait = arguments_option(a, "--wait"),
		   *nodes = arguments_option(a, "--nodes");
	const char *forget = arguments_option(a, "--forget"),
		   *name = a->args[0];

	if (name == nullptr && (wait != nullptr || forget != nullptr)) {
		return error_usage("%s needs the name of a watch",
				   wait != nullptr ? "--wait" : "--forget");
	}
	if (name != nullptr && reload_name_problem(name) != nullptr) {
		return error_usage("bad name '%s': %s", name,
				   reload_name_problem(name));
	}
	if (wait != nullptr &&
	    (forget != nullptr || !duration_parse(wait, wait_ms))) {
		return error_usage("--wait takes a duration such as 30s, and "
				   "excludes --forget");
	}
	if (nodes != nullptr &&
	    (wait == nullptr || !watch_count_parse(nodes, &(uint64_t){}))) {
		return error_usage(
			"--nodes takes a positive number, and needs --wait");
	}
	return forget != nullptr && forget[0] == '\0'
		       ? error_usage("option --forget needs a value")
		       : EXIT_SUCCESS;
}

static int run_reloads(const struct arguments *a)
{
	CLEANUP(buffer_deinit) struct buffer place = {};
	const char *forget = arguments_option(a, "--forget");
	uint64_t began_ms = clock_ms(), wait_ms = 0;
	int exit_code = check_options(a, &wait_ms);
	struct run run;

	run_init(&run, a);
	run.echoes_typed = true;
	run.changes = forget != nullptr;
	run.request.arg_count = RELOADS_ARG_COUNT;
	set_arg(&run, RELOADS_ARG_NAME, a->args[0]);
	set_arg(&run, RELOADS_ARG_NODES, arguments_option(a, "--nodes"));
	set_arg(&run, RELOADS_ARG_FORGET, forget);
	if (exit_code == EXIT_SUCCESS) {
		exit_code = tree_path_take_all(
			&run, run.changes ? PATH_CHANGES_MOUNT : PATH_LOOKS,
			&place);
	}
	if (exit_code != EXIT_SUCCESS) {
		return exit_code;
	}
	return arguments_option(a, "--wait") != nullptr
		       ? await(&run, began_ms + wait_ms)
		       : send_once(&run);
}

const struct cli_command cli_reloads = {
	.name = "reloads",
	.group = CLI_HISTORY,
	.usage =
		"[NAME [--wait DURATION [--nodes N] | --forget NODE]] [--json]",
	.help = "show whether the named watches of all nodes have run their "
		"command",
	.examples = {"reloads nginx --wait 60s"},
	.options = {{"--wait", required_argument,
		     "wait until all have handled the changes so far, or one "
		     "fails"},
		    {"--nodes", required_argument,
		     "also wait until so many nodes have that watch"},
		    {"--forget", required_argument,
		     "no longer expect the watch on this node"},
		    {"--json", no_argument, CLI_JSON_HELP}},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_reloads,
};
