/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/shutdown.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/log.h"
#include "fs/mount/mountpoint/mount_point.h"

enum { EXIT_AT_ONCE = 1 };

/* wake_fd wakes every thread in shutdown_wait(). */
static int wake_fd = -1;
static volatile sig_atomic_t signals;
static char mountpoint_of_signal[PATH_MAX];
static _Atomic(struct mount *) mount_of_signal;
static _Atomic(atomic_bool *) flag_of_signal;
static atomic_int mount_users; /* threads that may use mount_of_signal */

static bool wake_waiters(void)
{
	uint64_t one = 1;

	return write(wake_fd, &one, sizeof one) == (ssize_t)sizeof one;
}

void shutdown_wake_waiters(void)
{
	(void)wake_waiters();
}

void shutdown_begin(void)
{
	struct mount *m;

	if (!wake_waiters()) {
		return; /* it is full, so it wakes anyway */
	}
	atomic_fetch_add(&mount_users, 1);
	/* This must follow the write: shutdown_attach_mount() sets the mount
	 * first and then checks whether the shutdown has begun. */
	m = atomic_load(&mount_of_signal);
	if (m != nullptr) {
		mount_stop(m);
	}
	atomic_fetch_sub(&mount_users, 1);
}

bool shutdown_wait(int timeout_ms)
{
	struct pollfd wait = {.fd = wake_fd, .events = POLLIN};

	return poll(&wait, 1, timeout_ms) > 0;
}

void shutdown_set_signal_flag(atomic_bool *flag)
{
	flag_of_signal = flag;
}

static void on_signal(int number)
{
	atomic_bool *flag = flag_of_signal;
	int saved_errno = errno;

	if (flag != nullptr) {
		*flag = true;
	}
	signals += number != SHUTDOWN_SIGNAL;
	if (signals > 1) {
		if (mountpoint_of_signal[0] != '\0') {
			umount2(mountpoint_of_signal, MNT_DETACH);
		}
		_exit(EXIT_AT_ONCE);
	}
	shutdown_begin();
	errno = saved_errno;
}

void shutdown_catch_signals(void)
{
	static const int caught[] = {SIGTERM, SIGINT, SIGHUP, SHUTDOWN_SIGNAL};
	struct sigaction action = {.sa_handler = on_signal};
	sigset_t none;

	wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (wake_fd < 0) {
		log_fatal("no eventfd: %s", strerror(errno));
	}
	sigfillset(&action.sa_mask);
	for (size_t i = 0; i < COUNT_OF(caught); i++) {
		sigaction(caught[i], &action, nullptr);
	}
	action.sa_handler = SIG_IGN;
	sigaction(SIGPIPE, &action, nullptr);
	sigemptyset(&none);
	pthread_sigmask(SIG_SETMASK, &none, nullptr);
}

void shutdown_hand_over_signals(void)
{
	sigset_t all;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, nullptr);
}

void shutdown_attach_mount(struct mount *mount, const char *mountpoint)
{
	snprintf(mountpoint_of_signal, sizeof mountpoint_of_signal, "%s",
		 mountpoint);
	atomic_store(&mount_of_signal, mount);
	if (shutdown_wait(0)) {
		mount_stop(mount); /* the shutdown began while it was opened */
	}
}

void shutdown_detach_mount(void)
{
	atomic_store(&mount_of_signal, nullptr);
	while (atomic_load(&mount_users) > 0) {
		sched_yield(); /* a signal or a failure still uses it */
	}
}

void shutdown_unmount(void)
{
	if (atomic_load(&mount_of_signal) != nullptr) {
		(void)mount_point_detach(mountpoint_of_signal);
	}
}

void shutdown_forget_mountpoint(void)
{
	mountpoint_of_signal[0] = '\0';
}
