/* SPDX-License-Identifier: Apache-2.0 */
/* The command snapshot. `save` asks the daemon. The others read a backup, for which
 * this process becomes the program raftfs (fs/control/backup_args.h). */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/descriptors.h"
#include "fs/cli/commands/snapshot_save.h"
#include "fs/cli/commands/table.h"
#include "fs/cli/daemon_program.h"
#include "fs/cli/error.h"
#include "fs/control/backup_args.h"

enum { OPERANDS_MAX = 3 };

struct subcommand {
	const char *name;
	const char *usage;
	const char *options[2]; /* those of the command that it takes */
	size_t operands_min;
	size_t operands_max;
	int (*run)(const struct arguments *a, const struct subcommand *sub);
};

static int refuse(const struct subcommand *sub)
{
	return error_usage("usage: raftfsctl snapshot %s %s", sub->name,
			   sub->usage);
}

static int run_save(const struct arguments *a, const struct subcommand *sub)
{
	bool to_stdout = arguments_option(a, "--stdout") != nullptr;
	bool is_local = arguments_option(a, BACKUP_ARGS_LOCAL) != nullptr;
	const char *file = a->args[1];

	if (to_stdout == (file != nullptr)) {
		return refuse(sub);
	}
	if (to_stdout) {
		return snapshot_save_stdout(a, is_local);
	}
	return strcmp(file, "-") == 0
		       ? error_usage("snapshot save: for stdout, give --stdout "
				     "instead of -")
		       : snapshot_save_file(a, file, is_local);
}

static int run_reader(const struct arguments *a, const struct subcommand *sub)
{
	const char *path = a->arg_count > 2 ? a->args[2] : "/";
	const char *args[BACKUP_ARG_COUNT + 1] = {
		[BACKUP_ARG_MODE] = BACKUP_ARGS_MODE,
		[BACKUP_ARG_COMMAND] = sub->name,
		[BACKUP_ARG_OPTION] =
			a->option_count > 0 ? sub->options[0] : "",
		[BACKUP_ARG_FILE] = a->args[1],
		[BACKUP_ARG_PATH] = path,
		[BACKUP_ARG_DESTINATION] = a->arg_count > 3 ? a->args[3] : "",
	};
	char *program;

	if (path[0] != '/') {
		return error_usage("a path must begin with /: %s", path);
	}
	program = daemon_program();
	args[0] = program;
	if (descriptors_occupy_standard(O_RDONLY)) {
		execvp(program, (char **)args);
	}
	error_print("snapshot %s: cannot run %s: %s", sub->name, program,
		    strerror(errno));
	mem_free(program);
	return EXIT_FAILURE;
}

static const struct subcommand subcommands[] = {
	{"save",
	 "FILE | --stdout [--local]",
	 {"--stdout", BACKUP_ARGS_LOCAL},
	 0,
	 1,
	 run_save},
	{"verify", "[--json] FILE", {"--json"}, 1, 1, run_reader},
	{"ls", "[-0] FILE [PATH]", {"-0"}, 1, 2, run_reader},
	{"extract", "FILE PATH DESTINATION", {}, 3, 3, run_reader},
};

static const struct subcommand *find_subcommand(const char *name)
{
	for (size_t i = 0; name != nullptr && i < COUNT_OF(subcommands); i++) {
		if (strcmp(subcommands[i].name, name) == 0) {
			return &subcommands[i];
		}
	}
	return nullptr;
}

static bool takes_option(const struct subcommand *sub, const char *name)
{
	for (size_t i = 0; i < COUNT_OF(sub->options); i++) {
		if (sub->options[i] != nullptr &&
		    strcmp(sub->options[i], name) == 0) {
			return true;
		}
	}
	return false;
}

static int run_snapshot(const struct arguments *a)
{
	const struct subcommand *sub = find_subcommand(a->args[0]);

	if (sub == nullptr) {
		return error_usage("usage: raftfsctl snapshot save FILE, or "
				   "snapshot verify|ls|extract FILE ...");
	}
	for (size_t i = 0; i < a->option_count; i++) {
		if (!takes_option(sub, a->options[i].name)) {
			return error_usage("no such option: %s",
					   a->options[i].name);
		}
	}
	for (size_t i = 1; i < a->arg_count; i++) {
		if (i > sub->operands_max) {
			return error_usage("too many arguments: %s",
					   a->args[i]);
		}
		if (a->args[i][0] == '\0') {
			return refuse(sub);
		}
	}
	return a->arg_count <= sub->operands_min ? refuse(sub)
						 : sub->run(a, sub);
}

const struct cli_command cli_snapshot = {
	.name = "snapshot",
	.group = CLI_CLUSTER,
	.usage = "save FILE [--local] | save --stdout [--local] |\n"
		 "verify [--json] FILE | ls [-0] FILE [PATH] |\n"
		 "extract FILE PATH DESTINATION",
	.help = "write a backup of this node's state; check one, list it or "
		"copy files out of it, without a daemon",
	.terms = {{"save", "write a backup, from which raftfs --restore FILE "
			   "creates a new cluster"},
		  {"verify", "check that a backup is complete and undamaged"},
		  {"ls", "list a directory of a backup"},
		  {"extract", "copy a file or a directory out of a backup"}},
	.options = {{"--stdout", no_argument,
		     "with save: write the backup to stdout"},
		    {BACKUP_ARGS_LOCAL, no_argument,
		     "with save: without a quorum, save this node's copy, "
		     "which may be old"},
		    {"--json", no_argument, "with verify: " CLI_JSON_HELP},
		    {"-0", no_argument, "with ls: end each name with a NUL"}},
	.examples = {"snapshot save /var/backups/tree",
		     "snapshot extract /var/backups/tree /app ./app"},
	.args_max = 1 + OPERANDS_MAX,
	.timeout_s = CLI_BULK_S,
	.run = run_snapshot,
};
