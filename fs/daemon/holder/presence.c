/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/holder/presence.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/os/proc.h"

enum { EXIT_MS = 3000 };

/* The descriptor that all processes share would share its lock, too. */
static int open_again(int fd)
{
	return proc_reopen(fd, O_RDWR | O_CLOEXEC);
}

int presence_show(const struct takeover_state *state, const char *socket)
{
	struct takeover_state_head *head = takeover_state_head(state);
	int fd = open_again(takeover_state_fd(state));

	if (fd < 0) {
		return -1;
	}
	if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
		close(fd);
		return -1;
	}
	head->holder_pid = getpid();
	snprintf(head->holder, sizeof head->holder, "%s", socket);
	return fd;
}

bool presence_end(int state_fd)
{
	uint64_t until_ms = clock_ms() + EXIT_MS;
	int fd = open_again(state_fd);
	struct takeover_state *state = takeover_state_open(fd);
	bool is_gone;

	if (state == nullptr) {
		close(fd);
		return true; /* no holder could have shown itself either */
	}
	while (!(is_gone = flock(fd, LOCK_SH | LOCK_NB) == 0) &&
	       clock_ms() < until_ms) {
		pid_t pid = atomic_exchange(
			&takeover_state_head(state)->holder_pid, 0);

		if (pid > 0) {
			(void)kill(pid, SIGKILL);
		}
		(void)poll(nullptr, 0, 1);
	}
	takeover_state_head(state)->holder_pid = 0;
	(void)flock(fd, LOCK_UN); /* a fork may have copied the descriptor */
	takeover_state_close(state);
	return is_gone;
}
