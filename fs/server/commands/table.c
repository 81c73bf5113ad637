/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/commands/table.h"

#include <string.h>

#define ADDRESS_OF(name) &server_##name,

const struct server_command *server_command_find(const char *name)
{
	static const struct server_command *const commands[] = {
		SERVER_COMMANDS(ADDRESS_OF)};

	for (size_t i = 0; i < COUNT_OF(commands); i++) {
		if (strcmp(commands[i]->name, name) == 0) {
			return commands[i];
		}
	}
	return nullptr;
}
