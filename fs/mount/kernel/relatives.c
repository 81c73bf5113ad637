/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/kernel/relatives.h"

#include <errno.h>
#include <signal.h>

#include "base/os/proc.h"

pid_t relatives_parent(pid_t process)
{
	return proc_status_head(process).parent;
}

/* Not every kernel has /proc/PID/task/TID/children. */
void relatives_list_children(pid_t process, struct buffer *children)
{
	struct proc_list all;

	proc_list_processes(&all);
	while (proc_list_next(&all)) {
		if (relatives_parent(all.number) == process) {
			buffer_append(children, &all.number, sizeof(pid_t));
		}
	}
}

bool relatives_is_gone(pid_t process)
{
	return process > 0 && kill(process, 0) != 0 && errno == ESRCH;
}
