/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/activity.h"

#include <string.h>

#include "base/check.h"
#include "base/os/proc.h"

enum { TEXT_BYTES = 2048 };

enum activity activity_of(pid_t process)
{
	struct proc_stat stat;

	if (!proc_stat(process, &stat) ||
	    strchr("RDTt", stat.state) == nullptr) {
		return ACTIVITY_IDLE;
	}
	return stat.state == 'T' ? ACTIVITY_STOPPED : ACTIVITY_BUSY;
}

bool activity_in_tree(pid_t process)
{
	return activity_of(process) != ACTIVITY_IDLE || activity_below(process);
}

static bool counts(pid_t process)
{
	char name[32], group[TEXT_BYTES], own_group[TEXT_BYTES];

	proc_read(process, "comm", name, sizeof name);
	proc_read(process, "cgroup", group, sizeof group);
	proc_read(PROC_SELF, "cgroup", own_group, sizeof own_group);
	return strstr(name, "raftfs-") == nullptr &&
	       strcmp(group, own_group) == 0;
}

bool activity_below(pid_t process)
{
	CLEANUP(buffer_deinit) struct buffer list = {};
	const pid_t *children;
	bool is_found = false;

	proc_children(process, process, &list);
	children = (const void *)list.data;
	for (size_t i = 0; !is_found && i < list.size / sizeof *children; i++) {
		is_found = counts(children[i]) && activity_in_tree(children[i]);
	}
	return is_found;
}
