/* SPDX-License-Identifier: Apache-2.0 */
/* The commands get, stat, mkdir, rm, set and ls (raftfsctl-files(8)). */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "fs/cli/commands/table.h"
#include "fs/cli/condition.h"
#include "fs/cli/paths/tree_path.h"
#include "fs/cli/value.h"
#include "fs/control/names.h"

/* --- get and stat --------------------------------------------------------- */

static int get_or_default(struct run *run, const char *value)
{
	int exit_code;

	strcpy(run->request.command, "get-default");
	run->expects_absent = true;
	exit_code = run_send(run);
	if (exit_code != RUN_ABSENT) {
		return exit_code;
	}
	if (run_explain_absence(run) != nullptr) {
		return run_fail(run, ENOENT, run_explain_absence(run));
	}
	puts(value);
	return error_check_stdout();
}

static int run_get(const struct arguments *a)
{
	const char *value = arguments_option(a, "--default");
	struct run run;
	int exit_code;

	run_init(&run, a);
	exit_code = tree_path_take(&run, a->args[0], PATH_FOLLOWS | PATH_READS);
	if (exit_code != EXIT_SUCCESS) {
		return exit_code;
	}
	return value != nullptr ? get_or_default(&run, value) : run_send(&run);
}

const struct cli_command cli_get = {
	.name = "get",
	.group = CLI_FILES,
	.usage = "[--default VALUE] PATH",
	.help = "write the content of a file to stdout, or VALUE if the file "
		"is known to be absent",
	.examples = {"get --default 4 /app/workers"},
	.options = {{"--default", required_argument,
		     "print this if a quorum confirms that the file does not "
		     "exist"}},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_get,
};

static int run_stat(const struct arguments *a)
{
	return tree_path_run(a, PATH_LOOKS);
}

const struct cli_command cli_stat = {
	.name = "stat",
	.group = CLI_FILES,
	.usage = "[--json] PATH",
	.help = "show the version number and the attributes of a file",
	.examples = {"stat /motd"},
	.options = {{"--json", no_argument, CLI_JSON_HELP}},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_stat,
};

/* --- mkdir and rm --------------------------------------------------------- */

static int run_mkdir(const struct arguments *a)
{
	struct run run;
	int exit_code;

	run_init(&run, a);
	run.changes = true;
	run.request.makes_parents = arguments_option(a, "-p") != nullptr ||
				    arguments_option(a, "--parents") != nullptr;
	exit_code = tree_path_take(
		&run, a->args[0],
		PATH_CREATES | (run.request.makes_parents ? PATH_FOLLOWS : 0));
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}

const struct cli_command cli_mkdir = {
	.name = "mkdir",
	.group = CLI_FILES,
	.usage = "[-p] PATH",
	.help = "make a directory; with -p, all that are missing",
	.examples = {"mkdir -p /app/conf"},
	.options = {{"-p", no_argument,
		     "also create missing parents, and accept a directory that "
		     "exists"},
		    {"--parents", no_argument, "the same as -p"}},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_mkdir,
};

/* Begin the request of set or rm. */
static int begin_change(struct run *run, const struct arguments *a,
			enum path_use use)
{
	int exit_code;

	run_init(run, a);
	run->changes = true;
	exit_code = condition_take(run);
	return exit_code == EXIT_SUCCESS ? tree_path_take(run, a->args[0], use)
					 : exit_code;
}

static int run_rm(const struct arguments *a)
{
	struct run run;
	int exit_code = begin_change(&run, a, PATH_REMOVES);

	return exit_code == EXIT_SUCCESS ? condition_send(&run) : exit_code;
}

const struct cli_command cli_rm = {
	.name = "rm",
	.group = CLI_FILES,
	.usage = "[--if-version N] PATH",
	.help = "remove a file or an empty directory",
	.examples = {"rm /motd"},
	.options = {{"--if-version", required_argument,
		     "remove the file only if it still has this version "
		     "number, which "
		     "stat shows"}},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_rm,
};

/* --- set ------------------------------------------------------------------ */

static int send_value(struct run *run, const char *value,
		      struct buffer *content)
{
	int error = value_read(value, content);

	if (error != 0) {
		return run_fail(run, error, "reading stdin");
	}
	if (content->size > LIMIT_WRITE_BYTES) {
		return run_fail(
			run, EFBIG,
			"set takes up to 1 MiB; write more through a mount");
	}
	run->request.data = buffer_bytes(content);
	return condition_send(run);
}

static int run_set(const struct arguments *a)
{
	CLEANUP(buffer_deinit) struct buffer content = {};
	struct run run;
	int exit_code = begin_change(
		&run, a,
		arguments_option(a, "--if-absent") != nullptr
			? PATH_CREATES
			: PATH_FOLLOWS | PATH_WRITES | PATH_CREATES);

	if (exit_code == EXIT_SUCCESS) {
		exit_code = send_value(&run, a->args[1], &content);
	}
	return exit_code;
}

const struct cli_command cli_set = {
	.name = "set",
	.group = CLI_FILES,
	.usage = "[--if-version N | --if-absent] PATH [VALUE|-]",
	.help = "write VALUE and a newline, or stdin, to a file",
	.examples = {"set /motd 'Maintenance at noon'",
		     "set /hosts - </etc/hosts"},
	.options =
		{{"--if-version", required_argument,
		  "write only if the file still has this version number, which "
		  "stat shows"},
		 {"--if-absent", no_argument,
		  "write only if the file does not exist"}},
	.syntax = CLI_OPTIONS_FIRST,
	.args_max = 2,
	.timeout_s = CLI_SLOW_S,
	.run = run_set,
};

/* --- ls ------------------------------------------------------------------- */

static int print_names(const struct run *run, const struct buffer *names)
{
	CLEANUP(buffer_deinit) struct buffer text = {};

	names_print(buffer_bytes(names),
		    arguments_option(run->a, "-0") != nullptr ? NAMES_NUL
		    : isatty(STDOUT_FILENO)		      ? NAMES_TERMINAL
							      : NAMES_LINES,
		    &text);
	return run_print(run, buffer_bytes(&text));
}

static int run_ls(const struct arguments *a)
{
	CLEANUP(buffer_deinit) struct buffer names = {};
	struct run run;
	int exit_code;

	run_init(&run, a);
	run.collected = &names;
	exit_code = tree_path_take(&run, a->args[0], PATH_FOLLOWS | PATH_READS);
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_send(&run);
	}
	if (exit_code == EXIT_SUCCESS) {
		exit_code = print_names(&run, &names);
	}
	return exit_code;
}

const struct cli_command cli_ls = {
	.name = "ls",
	.group = CLI_FILES,
	.usage = "[-0] PATH",
	.help = "list a directory, one name a line",
	.examples = {"ls /"},
	.options = {{"-0", no_argument,
		     "end each name with a NUL, for xargs -0"}},
	.args_max = 1,
	.timeout_s = CLI_SLOW_S,
	.run = run_ls,
};
