/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/watchdog.h"

#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "base/clock.h"

enum {
	TURN_MS = 1000,
	/* In this time systemd makes a core dump (TimeoutAbortSec=). */
	GRACE_TURNS = 8,
	STATUS_BYTES = 1024,
};

static uint64_t period_ms; /* 0: there is no watchdog */
static pid_t daemon_pid;
static uint64_t notified_ms;
/* Shared with the sentry. 0: it is disarmed. */
static _Atomic uint64_t *fed_ms;

/* Unlike sd_notify(3) and syslog(3), this drops the text if the receiver lags. */
static void send_datagram(const char *path, const char *text)
{
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	size_t size = path != nullptr ? strlen(path) : 0;
	int fd;

	if (size == 0 || size >= sizeof to.sun_path ||
	    (fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)) < 0) {
		return;
	}
	memcpy(to.sun_path, path, size);
	if (path[0] == '@') { /* an abstract name */
		to.sun_path[0] = '\0';
	}
	(void)sendto(
		fd, text, strlen(text), MSG_DONTWAIT | MSG_NOSIGNAL,
		(struct sockaddr *)&to,
		(socklen_t)(offsetof(struct sockaddr_un, sun_path) + size));
	close(fd);
}

void watchdog_init(void)
{
	uint64_t period_us;
	void *shared;

	if (sd_watchdog_enabled(0, &period_us) <= 0) {
		return;
	}
	period_ms = MAX(period_us / 1000, 1);
	daemon_pid = getpid();
	shared = mmap(nullptr, sizeof *fed_ms, PROT_READ | PROT_WRITE,
		      MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	fed_ms = shared != MAP_FAILED ? shared : nullptr;
}

int watchdog_gap_ms(void)
{
	return period_ms != 0 ? (int)MIN(period_ms / 4, TURN_MS) : TURN_MS;
}

void watchdog_feed(void)
{
	uint64_t now_ms = clock_ms();

	if (fed_ms != nullptr) {
		*fed_ms = now_ms;
	}
	if (now_ms - notified_ms >= (uint64_t)watchdog_gap_ms() / 2) {
		notified_ms = now_ms;
		send_datagram(getenv("NOTIFY_SOCKET"), "WATCHDOG=1");
	}
}

void watchdog_disarm(void)
{
	if (fed_ms != nullptr) {
		*fed_ms = 0;
	}
}

void watchdog_report_ready(void)
{
	/* Disarm first, because sd_notify() may block (WD3). */
	watchdog_disarm();
	(void)sd_notify(0, "READY=1");
	watchdog_feed();
}

void watchdog_set_status(const char *format, ...)
{
	char text[STATUS_BYTES] = "STATUS=";
	size_t size = strlen(text);
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text + size, sizeof text - size, format, args);
	va_end(args);
	send_datagram(getenv("NOTIFY_SOCKET"), text);
}

/* The daemon has the other end of the socket open, so its process id is still its own. */
void watchdog_watch(int socket)
{
	struct pollfd daemon = {.fd = socket, .events = POLLIN};
	uint64_t seen_ms = 0, turns = 0;

	while (fed_ms != nullptr && poll(&daemon, 1, TURN_MS) <= 0) {
		uint64_t found_ms = *fed_ms;

		turns = found_ms != 0 && found_ms == seen_ms ? turns + 1 : 0;
		seen_ms = found_ms;
		if (turns == period_ms / TURN_MS + GRACE_TURNS) {
			(void)kill(daemon_pid, SIGKILL);
			send_datagram(
				"/dev/log",
				"<27>raftfs-sentry: the daemon is frozen "
				"and systemd has not ended it: killed it");
		}
	}
}
