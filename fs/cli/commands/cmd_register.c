/* SPDX-License-Identifier: Apache-2.0 */
/* The command register. */
#include <string.h>

#include "base/limits.h"
#include "fs/cli/commands/table.h"
#include "fs/cli/error.h"
#include "fs/cli/scripts/keep_registered.h"
#include "fs/cli/value.h"

enum { OWN_ARGS = 2 }; /* FILE and VALUE */

static int register_value(const struct arguments *a, struct buffer *content)
{
	const char *file = a->args[0];
	int error = value_read(a->args[1], content);

	if (error != 0) {
		error_print("register %s: reading stdin: %s", file,
			    strerror(error));
		return EXIT_FAILURE;
	}
	if (content->size > LIMIT_WRITE_BYTES) {
		error_print("register %s: the value has more than 1 MiB", file);
		return EXIT_FAILURE;
	}
	return keep_registered_run(file, buffer_bytes(content),
				   a->has_dashes ? &a->args[OWN_ARGS]
						 : nullptr);
}

static int run_register(const struct arguments *a)
{
	CLEANUP(buffer_deinit) struct buffer content = {};

	if (a->arg_count - a->dashed_count != OWN_ARGS) {
		return error_usage("register takes FILE and VALUE, and a "
				   "command only after --");
	}
	if (a->has_dashes && a->dashed_count == 0) {
		return error_usage("register: the command after -- is missing");
	}
	return register_value(a, &content);
}

const struct cli_command cli_register = {
	.name = "register",
	.group = CLI_FILES,
	.usage = "FILE VALUE|- [-- COMMAND...]",
	.help = "keep a file on a mount for as long as a command runs",
	.terms = {{"VALUE", "the content of the file; - reads it from stdin"}},
	.examples = {"register /mnt/raftfs/web/n1 10.0.1.7:80 -- nginx -g "
		     "'daemon off;'"},
	.syntax = CLI_OPTIONS_FIRST,
	.args_max = SIZE_MAX,
	.works_through_mount = true,
	.run = run_register,
};
