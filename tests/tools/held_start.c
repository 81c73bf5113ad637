/* SPDX-License-Identifier: Apache-2.0 */
/* held_start.c - for LD_PRELOAD: holds up one step in the start of a daemon.
 *
 * If the directory $HELD_START has a file with the name of a step, the first daemon that
 * gets there renames it to "held", and waits until it is removed. */
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { SLEEP_MS = 500 };

static void hold(const char *step, int sleep_ms)
{
	const char *directory = getenv("HELD_START");
	char wanted[PATH_MAX], held[PATH_MAX];

	if (directory == nullptr ||
	    strcmp(program_invocation_short_name, "raftfs") != 0) {
		return;
	}
	snprintf(wanted, sizeof wanted, "%s/%s", directory, step);
	snprintf(held, sizeof held, "%s/held", directory);
	if (rename(wanted, held) == 0) {
		while (access(held, F_OK) == 0) {
			(void)poll(nullptr, 0, sleep_ms);
		}
	}
}

/* It stays runnable, as on a machine that has no CPU for it. */
[[gnu::constructor]]
static void load(void)
{
	hold("load", 0);
}

/* The node locks its data directory. */
int flock(int fd, int operation)
{
	if (operation & LOCK_EX) {
		hold("node", SLEEP_MS);
	}
	return (int)syscall(SYS_flock, fd, operation);
}

/* The control socket follows the node. This step never ends. */
int listen(int fd, int n)
{
	int domain = 0;
	socklen_t size = sizeof domain;

	if (getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 &&
	    domain == AF_UNIX) {
		hold("control", -1);
	}
	return (int)syscall(SYS_listen, fd, n);
}
