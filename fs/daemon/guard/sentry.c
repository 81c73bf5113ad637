/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/sentry.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/os/subprocess.h"
#include "fs/daemon/guard/watchdog.h"
#include "fs/mount/mountpoint/fuse_connection.h"

enum {
	EXIT_MS = 3000, /* the sentry may be frozen */
	WAITERS_POLL_MS = 200,
};

static void run(int socket, const void *mountpoint)
{
	char stop;

	(void)setsid(); /* to survive a SIGKILL for the daemon's process group */
	watchdog_watch(socket);
	if (recv(socket, &stop, 1, 0) > 0) {
		return;
	}
	do {
		(void)poll(nullptr, 0, WAITERS_POLL_MS);
	} while (fuse_connection_abort_abandoned(mountpoint));
}

int sentry_start(const char *mountpoint)
{
	int socket = subprocess_start_detached(
		&(struct subprocess_task){"raftfs-sentry", run, mountpoint});

	return socket < 0 ? 0 : socket;
}

void sentry_stop(int socket)
{
	struct pollfd closed = {.fd = socket, .events = POLLIN};

	if (socket != 0 && send(socket, "", 1, MSG_NOSIGNAL) > 0) {
		(void)TEMP_FAILURE_RETRY(poll(&closed, 1, EXIT_MS));
	}
}
