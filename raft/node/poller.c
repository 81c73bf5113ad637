/* SPDX-License-Identifier: Apache-2.0 */
/* The threads wait in a second epoll instance, which contains that of libuv.
 * The timer and the eventfd are edge-triggered, so they need not be read. */
#include "raft/node/poller.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"

struct poller {
	int fd, input_fd, alarm_fd, wake_fd;
};

static int require(int result)
{
	if (result < 0) {
		log_fatal("cannot set up the event loop: %s", strerror(errno));
	}
	return result;
}

static void control(struct poller *p, int action, int fd, unsigned reason)
{
	struct epoll_event event = {
		.events = EPOLLIN |
			  (reason == POLLER_INPUT ? EPOLLONESHOT : EPOLLET),
		.data.u32 = reason,
	};

	(void)require(epoll_ctl(p->fd, action, fd, &event));
}

struct poller *poller_open(uv_loop_t *uv)
{
	struct poller *p = mem_alloc(sizeof *p);

	p->fd = require(epoll_create1(EPOLL_CLOEXEC));
	p->input_fd = uv_backend_fd(uv);
	p->alarm_fd = require(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC));
	p->wake_fd = require(eventfd(0, EFD_CLOEXEC));
	control(p, EPOLL_CTL_ADD, p->input_fd, POLLER_INPUT);
	control(p, EPOLL_CTL_ADD, p->alarm_fd, POLLER_ALARM);
	control(p, EPOLL_CTL_ADD, p->wake_fd, POLLER_WOKEN);
	return p;
}

void poller_close(struct poller *p)
{
	(void)close(p->wake_fd);
	(void)close(p->alarm_fd);
	(void)close(p->fd);
	mem_free(p);
}

unsigned poller_wait(struct poller *p)
{
	struct epoll_event events[3];
	int count = epoll_wait(p->fd, events, COUNT_OF(events), -1);
	unsigned reasons = 0;

	CHECK(count > 0 || errno == EINTR);
	for (int i = 0; i < count; i++) {
		reasons |= events[i].data.u32;
	}
	return reasons;
}

void poller_watch(struct poller *p)
{
	control(p, EPOLL_CTL_MOD, p->input_fd, POLLER_INPUT);
}

void poller_alarm(struct poller *p, uint64_t delay_ms)
{
	struct itimerspec when = {
		.it_value.tv_sec = (time_t)(delay_ms / 1000),
		.it_value.tv_nsec = (long)(delay_ms % 1000) * 1000000,
	};

	CHECK(delay_ms > 0);
	CHECK(timerfd_settime(p->alarm_fd, 0, &when, nullptr) == 0);
}

void poller_wake(struct poller *p)
{
	CHECK(eventfd_write(p->wake_fd, 1) == 0);
}
