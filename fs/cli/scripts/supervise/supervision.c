/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/supervise/supervision.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/os/descriptors.h"

bool supervision_send(int socket, enum supervision_message message, int fd)
{
	struct descriptors fds = {.count = fd >= 0, .at = {fd}};
	uint8_t byte = (uint8_t)message;

	return descriptors_send(socket, bytes_of(&byte, 1), &fds);
}

enum supervision_message supervision_receive(int socket, int *fd)
{
	struct descriptors fds;
	uint8_t byte;
	ssize_t size = descriptors_receive(socket, &byte, 1, &fds);

	/* The other side has closed without reading everything. That is reported
	 * once, and before the messages that it has sent. */
	if (size < 0 && errno == ECONNRESET) {
		size = descriptors_receive(socket, &byte, 1, &fds);
	}
	if (fd != nullptr) {
		*fd = fds.count > 0 ? fds.at[0] : -1;
	}
	return size == 1 ? (enum supervision_message)byte : MESSAGE_CLOSED;
}

bool supervision_waiter_open(struct supervision_waiter *w,
			     const sigset_t *signals)
{
	w->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
	w->signals = signalfd(-1, signals, SFD_CLOEXEC | SFD_NONBLOCK);
	return w->timer >= 0 && w->signals >= 0;
}

void supervision_waiter_close(struct supervision_waiter *w)
{
	close(w->timer);
	close(w->signals);
}

/* The nanosecond keeps the time 0 from disarming the timer. */
struct itimerspec supervision_time(uint64_t time_ms)
{
	return (struct itimerspec){
		.it_value = {(time_t)(time_ms / 1000),
			     (long)(time_ms % 1000) * 1000000 + 1}};
}

unsigned supervision_wait(const struct supervision_waiter *w, int first,
			  int second, uint64_t until_ms)
{
	struct itimerspec when = supervision_time(until_ms);
	struct pollfd fds[] = {{.fd = first, .events = POLLIN},
			       {.fd = second, .events = POLLIN},
			       {.fd = w->timer, .events = POLLIN},
			       {.fd = w->signals, .events = POLLIN}};

	CHECK(timerfd_settime(w->timer, TFD_TIMER_ABSTIME, &when, nullptr) ==
	      0);
	(void)poll(fds, COUNT_OF(fds), -1);
	return (fds[0].revents != 0 ? SUPERVISION_FIRST : 0U) |
	       (fds[1].revents != 0 ? SUPERVISION_SECOND : 0U);
}

void supervision_plug(int fd)
{
	int plug = open("/", O_PATH | O_CLOEXEC);

	if (plug >= 0 && plug != fd) {
		(void)dup3(plug, fd, O_CLOEXEC);
		close(plug);
	}
}
