/* SPDX-License-Identifier: Apache-2.0 */
/* wrongclock.c - a library to preload. It puts the wall clock of a program ahead by
 * $WRONGCLOCK seconds.
 *
 * For steps while the program runs, $WRONGCLOCK_LINK names a symbolic link whose target
 * is a further number of seconds. $SUSPEND_LINK is the same for CLOCK_BOOTTIME alone,
 * which lets a test pass days of monotonic time. A missing link means 0. */
#include <errno.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long seconds_of(const char *text)
{
	return text != nullptr ? strtol(text, nullptr, 10) : 0;
}

static long seconds_of_link(const char *variable)
{
	const char *path = getenv(variable);
	char target[24] = "";
	int error = errno;

	if (path != nullptr && readlink(path, target, sizeof target - 1) < 0) {
		errno = error;
	}
	return seconds_of(target);
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
	int rc = (int)syscall(SYS_clock_gettime, clock, now);

	if (rc == 0 && clock == CLOCK_REALTIME) {
		now->tv_sec += seconds_of(getenv("WRONGCLOCK")) +
			       seconds_of_link("WRONGCLOCK_LINK");
	} else if (rc == 0 && clock == CLOCK_BOOTTIME) {
		now->tv_sec += seconds_of_link("SUSPEND_LINK");
	}
	return rc;
}

time_t time(time_t *now)
{
	struct timespec ts = {};

	(void)clock_gettime(CLOCK_REALTIME, &ts);
	if (now != nullptr) {
		*now = ts.tv_sec;
	}
	return ts.tv_sec;
}
