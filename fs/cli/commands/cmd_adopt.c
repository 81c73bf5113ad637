/* SPDX-License-Identifier: Apache-2.0 */
/* The command adopt (raftfsctl-recover(8)). The daemon does the work. */
#include "fs/cli/commands/table.h"
#include "fs/cli/run.h"

static int run_adopt(const struct arguments *a)
{
	struct run run;

	run_init(&run, a);
	run.changes = true;
	return run_send(&run);
}

const struct cli_command cli_adopt = {
	.name = "adopt",
	.group = CLI_CLUSTER,
	.usage = "",
	.help = "confirm that this node's data was moved, and is no old copy",
	.examples = {"adopt"},
	.timeout_s = CLI_SLOW_S,
	.run = run_adopt,
};
