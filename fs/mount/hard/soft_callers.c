/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/hard/soft_callers.h"

#include <string.h>

#include "base/check.h"
#include "fs/mount/kernel/caller.h"

/* A holder outlives upgrades, so the programs must keep these names. */
static const char *const names[] = {
	"raftfs",
	"raftfs-inotify",
	"raftfs-pages",
	"raftfs-probe",
	"raftfsctl",
	"raftfs-agent",
	"raftfs-volumes",
	/* These threads may find /etc/hosts or stderr in a mount. */
	"raftfs-node",
	"raftfs-log",
};

bool soft_callers_has_name(const char *name)
{
	for (size_t i = 0; i < COUNT_OF(names); i++) {
		if (strcmp(name, names[i]) == 0) {
			return true;
		}
	}
	return false;
}

bool soft_callers_has(pid_t thread)
{
	char name[32];

	caller_name(thread, name, sizeof name);
	return soft_callers_has_name(name);
}
