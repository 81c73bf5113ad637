/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/turn.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/param.h>
#include <time.h>

#include "base/clock.h"
#include "base/os/descriptors.h"

constexpr off_t TURN_BYTE = (off_t)1 << 62;

enum {
	SLACK_MS = 1000,
	WAIT_S = 5, /* until the rival is examined again */
	WAIT_MS_MAX = 60000,
};

enum rival {
	RIVAL_NONE,
	RIVAL_ON_TIME,
	RIVAL_IGNORED, /* it is late, or no update, or unknown */
};

static uint64_t wall_ms(void)
{
	return clock_wall_ns() / 1000000;
}

static struct flock lock_until(uint64_t until_ms)
{
	return (struct flock){.l_type = F_WRLCK,
			      .l_start = TURN_BYTE,
			      .l_len = (off_t)until_ms};
}

static struct flock next_lock(struct turn *t, uint64_t need_ms)
{
	t->until_ms = wall_ms() + need_ms + SLACK_MS;
	return lock_until(t->until_ms);
}

/* A time far ahead comes from a wrong clock, or from another program. */
static bool is_turn_on_time(const struct flock *lock)
{
	uint64_t until_ms = (uint64_t)lock->l_len;
	uint64_t now_ms = wall_ms();

	return lock->l_type == F_WRLCK && lock->l_start == TURN_BYTE &&
	       until_ms > now_ms && until_ms - now_ms < 2ULL * WAIT_MS_MAX;
}

static enum rival find_rival(int fd)
{
	struct flock lock = lock_until(1);

	if (fcntl(fd, F_OFD_GETLK, &lock) != 0) {
		return RIVAL_IGNORED;
	}
	if (lock.l_type == F_UNLCK) {
		return RIVAL_NONE;
	}
	return is_turn_on_time(&lock) ? RIVAL_ON_TIME : RIVAL_IGNORED;
}

static void on_timer(int)
{
}

/* Return 0 or an errno; EINTR: WAIT_S have passed. An alarm(2) of the caller
 * is left alone. */
static int wait_for_lock(struct turn *t, uint64_t need_ms)
{
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL,
				 .sigev_signo = SIGRTMIN};
	struct itimerspec period = {{WAIT_S, 0}, {WAIT_S, 0}};
	struct flock lock = next_lock(t, need_ms);
	sigset_t signals;
	timer_t timer;
	int error;

	sigaction(SIGRTMIN, &(struct sigaction){.sa_handler = on_timer},
		  nullptr);
	sigemptyset(&signals);
	sigaddset(&signals, SIGRTMIN);
	sigprocmask(SIG_UNBLOCK, &signals, nullptr);
	if (timer_create(CLOCK_MONOTONIC, &event, &timer) != 0) {
		return errno;
	}
	(void)timer_settime(timer, 0, &period, nullptr);
	error = fcntl(t->fd, F_OFD_SETLKW, &lock) == 0 ? 0 : errno;
	timer_delete(timer);
	return error;
}

static void queue(struct turn *t, const struct turn_request *request,
		  uint64_t need_ms)
{
	uint64_t end_ms = clock_ms() + WAIT_MS_MAX;
	int error;

	t->fd = open(request->path,
		     O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	t->ino = request->ino;
	do {
		error = t->fd >= 0 ? wait_for_lock(t, need_ms) : EBADF;
	} while (error == EINTR && clock_ms() < end_ms &&
		 find_rival(request->fd) != RIVAL_IGNORED);
	if (error != 0) {
		turn_end(t);
	}
}

static void extend(struct turn *t, uint64_t need_ms)
{
	struct flock lock = next_lock(t, need_ms);

	if (fcntl(t->fd, F_OFD_SETLK, &lock) != 0) {
		turn_end(t);
	}
}

void turn_await(struct turn *t, const struct turn_request *request)
{
	uint64_t need_ms = MIN(2 * request->attempt_ms + SLACK_MS, WAIT_MS_MAX);

	if (t->ino != request->ino) {
		turn_end(t);
	}
	if (t->fd < 0) {
		enum rival rival = find_rival(request->fd);

		if (rival == RIVAL_ON_TIME ||
		    (rival == RIVAL_NONE && request->is_losing)) {
			queue(t, request, need_ms);
		}
	}
	if (t->fd >= 0 && t->until_ms < wall_ms() + need_ms) {
		extend(t, need_ms);
	}
}

void turn_end(struct turn *t)
{
	descriptors_close_one(&t->fd);
	*t = TURN_NONE;
}
