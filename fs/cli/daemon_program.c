/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/daemon_program.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/proc.h"

char *daemon_program(void)
{
	char *self = realpath(proc_path(PROC_SELF, "exe").text, nullptr);
	char *slash = self ? strrchr(self, '/') : nullptr;
	char *beside = nullptr;

	if (slash) {
		*slash = '\0';
		beside = mem_printf("%s/raftfs", self);
	}
	free(self);
	if (beside && access(beside, X_OK) == 0) {
		return beside;
	}
	mem_free(beside);
	return mem_strdup("raftfs");
}
