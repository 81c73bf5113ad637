/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/supervise/pid_namespace.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include "base/os/proc.h"

bool pid_namespace_is_permitted(void)
{
	uint64_t needed = CAP_TO_MASK(CAP_SYS_ADMIN) | CAP_TO_MASK(CAP_SETPCAP);

	return (proc_status(PROC_SELF).capabilities & needed) == needed;
}

/* A container engine covers parts of /proc with other mounts, for example to make the
 * settings of the kernel read-only. The new /proc must not uncover them. */
static bool copy_cover(int old, const char *name)
{
	char from[sizeof PROC_OWN_FDS + 12 + NAME_MAX];
	char to[sizeof PROC_ROOT + 1 + NAME_MAX];
	struct statx file;

	if (strchr(".0123456789", name[0]) != nullptr) {
		return true;
	}
	snprintf(from, sizeof from, PROC_OWN_FDS "%d/%s", old, name);
	snprintf(to, sizeof to, PROC_ROOT "/%s", name);
	return statx(old, name, AT_SYMLINK_NOFOLLOW, 0, &file) == 0 &&
	       ((file.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0 ||
		mount(from, to, nullptr, MS_BIND | MS_REC, nullptr) == 0);
}

static bool replace_proc(void)
{
	const struct dirent *entry;
	struct proc_list old;
	bool is_done = proc_list_processes(&old) &&
		       mount(nullptr, PROC_ROOT, nullptr, MS_SLAVE | MS_REC,
			     nullptr) == 0 &&
		       mount("proc", PROC_ROOT, "proc",
			     MS_NOSUID | MS_NODEV | MS_NOEXEC, nullptr) == 0;

	while (is_done && (entry = readdir(old.directory)) != nullptr) {
		is_done = copy_cover(dirfd(old.directory), entry->d_name);
	}
	proc_list_close(&old);
	return is_done;
}

bool pid_namespace_set_up(void)
{
	return unshare(CLONE_NEWNS) == 0 && replace_proc() &&
	       prctl(PR_CAPBSET_DROP, CAP_SYS_ADMIN) == 0;
}
