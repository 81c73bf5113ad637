/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/default_data.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"

char *default_data_directory(void)
{
	const char *state = getenv("XDG_STATE_HOME");
	const char *home = getenv("HOME");

	if (geteuid() == 0) {
		return mem_strdup(DEFAULT_DATA_OF_ROOT);
	}
	if (state != nullptr && state[0] == '/') {
		return mem_printf("%s/raftfs", state);
	}
	if (home != nullptr && home[0] == '/') {
		return mem_printf("%s/" DEFAULT_DATA_IN_HOME, home);
	}
	return nullptr;
}
