/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/kernel/spliced_cat.h"

#include <string.h>
#include <sys/syscall.h>

#include "fs/mount/kernel/caller.h"

enum { BUSYBOX_BYTES = 16 << 20 };

/* All commands of BusyBox share one loop, which survives any failure. It calls
 * sendfile(out, in, NULL, BUSYBOX_BYTES). */
static bool is_busybox(const struct system_call *call)
{
	return call->number == SYS_sendfile && call->arguments[2] == 0 &&
	       call->arguments[3] == BUSYBOX_BYTES;
}

/* Other cats survive only the failure of their first splice(in, NULL, ...). */
static bool is_first_splice_of_cat(pid_t pid, const struct system_call *call)
{
	char name[FS_PROCESS_BYTES + 1];

	if (call->number != SYS_splice || call->arguments[1] != 0) {
		return false;
	}
	caller_name(pid, name, sizeof name);
	return strcmp(name, "cat") == 0 &&
	       caller_is_at_start(pid, (int)call->arguments[0]);
}

bool spliced_cat_falls_back(pid_t pid)
{
	struct system_call call = caller_system_call(pid);

	return is_busybox(&call) || is_first_splice_of_cat(pid, &call);
}
