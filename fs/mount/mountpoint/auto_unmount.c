/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/mountpoint/auto_unmount.h"

#include <sys/socket.h>
#include <unistd.h>

#include "base/os/subprocess.h"
#include "fs/mount/mountpoint/mount_point.h"
#include "fs/status/local/mount_health.h"

/* The new session lets this process survive a SIGKILL for the daemon's process
 * group. */
static void run(int socket, const void *mountpoint)
{
	char nothing;

	(void)setsid();
	(void)recv(socket, &nothing, 1, 0);
	if (mount_point_is_dead(mountpoint)) {
		(void)mount_point_detach(mountpoint);
	}
}

/* The socket stays open for as long as this program runs. */
void auto_unmount_start(const char *mountpoint)
{
	const struct subprocess_task task = {"raftfs-unmount", run, mountpoint};

	mount_health_watch(MOUNT_HEALTH_NO_UNMOUNTER,
			   subprocess_start_detached(&task));
}
