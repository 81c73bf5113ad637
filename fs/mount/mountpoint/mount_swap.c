/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/mountpoint/mount_swap.h"

#include <fcntl.h>
#include <linux/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "fs/mount/mountpoint/mount_point.h"

enum { BENEATH = 0x200 }; /* MOVE_MOUNT_BENEATH, which older headers lack */

static bool attach(int copy, const char *path, unsigned flags)
{
	return syscall(SYS_move_mount, copy, "", AT_FDCWD, path,
		       MOVE_MOUNT_F_EMPTY_PATH | flags) == 0;
}

/* A mount below a shared one cannot be moved, so it is copied. */
bool mount_swap(const char *from, const char *to)
{
	int copy = (int)syscall(SYS_open_tree, AT_FDCWD, from,
				OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	bool is_beneath, is_done;

	(void)mount_point_detach(from);
	if (copy < 0) {
		return false;
	}
	is_beneath = attach(copy, to, BENEATH);
	is_done = mount_point_detach(to) == 0 &&
		  (is_beneath || attach(copy, to, 0));
	close(copy);
	return is_done;
}
