/* SPDX-License-Identifier: Apache-2.0 */
/* The command locks. */
#include "fs/cli/commands/table.h"
#include "fs/cli/run.h"

const struct cli_command cli_locks = {
	.name = "locks",
	.group = CLI_FILES,
	.usage = "[--json]",
	.help = "show who holds file locks and who waits",
	.examples = {"locks"},
	.options = {{"--json", no_argument, CLI_JSON_HELP}},
	.timeout_s = CLI_SLOW_S,
	.run = run_plain,
};
