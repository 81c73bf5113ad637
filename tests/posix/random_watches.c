/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/posix/random_watches.h"

#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/lib/deadline.h"

static int queues[MOUNTS];

int watches_add(const int roots[MOUNTS], const char *path)
{
	char whole[PATH_MAX];

	for (int i = 0; i < MOUNTS; i++) {
		snprintf(whole, sizeof whole, "/proc/self/fd/%d/%s", roots[i],
			 path);
		if (inotify_add_watch(queues[i], whole, IN_ALL_EVENTS) < 0) {
			return -1;
		}
	}
	return 0;
}

void watches_drain(void)
{
	char events[4096];

	for (int i = 0; i < MOUNTS; i++) {
		while (read(queues[i], events, sizeof events) > 0) {
		}
	}
}

void watches_start(const int roots[MOUNTS])
{
	for (int i = 0; i < MOUNTS; i++) {
		queues[i] = inotify_init1(IN_NONBLOCK);
	}
	if (watches_add(roots, ".") != 0) {
		err(2, "inotify");
	}
	for (int i = 0; i < MOUNTS; i++) {
		struct pollfd event = {.fd = queues[i], .events = POLLIN};

		watches_drain();
		if (futimens(roots[(i + 1) % MOUNTS], nullptr) != 0) {
			err(2, "futimens");
		}
		if (poll(&event, 1, deadline_ms()) != 1) {
			errx(2, "a watch on mount %d hears no remote change",
			     i);
		}
	}
}

void watches_stop(void)
{
	for (int i = 0; i < MOUNTS; i++) {
		close(queues[i]);
	}
}
