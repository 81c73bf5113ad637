/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/commands/table.h"

#include <string.h>

#define ADDRESS_OF(name) &cli_##name,

const struct cli_command *const cli_commands[] = {
	CLI_COMMANDS(ADDRESS_OF) nullptr};

const struct cli_command *cli_command_find(const char *name)
{
	for (size_t i = 0; cli_commands[i] != nullptr; i++) {
		if (strcmp(cli_commands[i]->name, name) == 0) {
			return cli_commands[i];
		}
	}
	return nullptr;
}
