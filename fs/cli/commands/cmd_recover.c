/* SPDX-License-Identifier: Apache-2.0 */
/* The command recover. There is no daemon to ask, so raftfs itself is run on the
 * data directory: first to show what would be recovered, and then, if the user
 * agrees, to recover it. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/cli/commands/table.h"
#include "fs/cli/daemon_program.h"
#include "fs/cli/error.h"
#include "fs/cli/find_socket.h"

/* Return the arguments for raftfs, with a nullptr after the last; mem_free() them. */
static const char **daemon_args(const struct arguments *a, const char *program,
				const char *data, const char *mode)
{
	const char **args =
		mem_zalloc((6 + 2 * a->option_count) * sizeof *args);
	const char **next = args;

	*next++ = program;
	*next++ = "--recover";
	*next++ = mode;
	if (data != nullptr) {
		*next++ = "--data";
		*next++ = data;
	}
	for (size_t i = 0; i < a->option_count; i++) {
		const struct given_option *given = &a->options[i];

		if (strcmp(given->name, "--id") == 0 ||
		    strcmp(given->name, "--listen") == 0) {
			*next++ = given->name;
			*next++ = given->value;
		}
	}
	return args;
}

/* Run raftfs with --recover MODE, and return its exit code. */
static int run_daemon(const struct arguments *a, const char *mode)
{
	CLEANUP(mem_release) char *program = daemon_program();
	CLEANUP(mem_release) char *data = a->data != nullptr
						  ? mem_strdup(a->data)
						  : find_socket_default_data(a);
	const char **args = daemon_args(a, program, data, mode);
	pid_t child = fork();
	int status = 0;

	if (child == 0) {
		execvp(program, (char **)args);
		error_print("recover: cannot run %s: %s", program,
			    strerror(errno));
		_exit(EXIT_FAILURE);
	}
	if (child < 0 || waitpid(child, &status, 0) != child) {
		error_print("recover: %s", strerror(errno));
		status = -1;
	}
	mem_free(args);
	return status != -1 && WIFEXITED(status) ? WEXITSTATUS(status)
						 : EXIT_FAILURE;
}

static bool is_agreed(void)
{
	char line[16] = "";

	if (!isatty(STDIN_FILENO)) {
		fprintf(stderr, "raftfsctl: recover: no terminal to ask for "
				"confirmation: give --yes; nothing changed\n");
		return false;
	}
	printf("Go on? Type yes: ");
	fflush(stdout);
	if (fgets(line, sizeof line, stdin) && strcmp(line, "yes\n") == 0) {
		return true;
	}
	fprintf(stderr, "%sraftfsctl: recover: nothing changed\n",
		strchr(line, '\n') ? "" : "\n");
	return false;
}

static int run_recover(const struct arguments *a)
{
	bool is_again = arguments_option(a, "--again") != nullptr;
	int exit_code;

	if (a->mountpoint != nullptr || a->socket != nullptr) {
		return error_usage(
			"recover takes --data DIR, the directory of a "
			"stopped node, and not %s %s",
			a->socket != nullptr ? "--socket" : "the mount point",
			a->socket != nullptr ? a->socket : a->mountpoint);
	}
	exit_code = run_daemon(a, is_again ? "look-again" : "look");
	if (exit_code != EXIT_SUCCESS) {
		return exit_code;
	}
	return arguments_option(a, "--yes") != nullptr || is_agreed()
		       ? run_daemon(a, "go")
		       : EXIT_FAILURE;
}

const struct cli_command cli_recover = {
	.name = "recover",
	.group = CLI_OFFLINE,
	.usage = "[--yes] [--again] [--id NAME] [--listen HOST:PORT]",
	.help = "make a new cluster from a stopped node when the majority is "
		"lost for good",
	.examples = {"recover --listen 10.0.1.1:7000"},
	.options = {{"--yes", no_argument, "do not ask for confirmation"},
		    {"--again", no_argument,
		     "recover even a node that is the only voter"},
		    {"--id", required_argument,
		     "refuse unless the node has this name"},
		    {"--listen", required_argument,
		     "give the node a new address"}},
	.run = run_recover,
};
