/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/sentry.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/os/descriptors.h"
#include "base/os/subprocess.h"
#include "fs/daemon/guard/activity.h"
#include "fs/daemon/guard/reexec.h"
#include "fs/daemon/guard/vacancy.h"
#include "fs/daemon/guard/watchdog.h"
#include "fs/mount/hard/absence.h"
#include "fs/mount/mountpoint/fuse_connection.h"
#include "fs/mount/serve/takeover.h"

enum {
	/* A successor that is able to run gives the mount up itself after
	 * --timeout. Allow it this much longer. */
	GRACE_MS = 500,
	POLL_MS = 20,
	ANSWER_MS = 3000, /* the sentry may be frozen */
	WAITERS_POLL_MS = 200,
};

/* Messages without a device. One with a device is a generation. */
enum { CANCEL, STOP };

struct task {
	const char *mountpoint;
	const struct takeover_state *takeover_state;
	uint32_t timeout_ms;
	pid_t systemd; /* the daemon's parent */
};

/* A successor counts its time from its own start, so it moves the deadline. A hard
 * mount waits longer only for a successor that has started, because a deadlock with
 * systemd would last. */
static void await_successor(const struct task *task,
			    const struct descriptors *stored,
			    uint32_t generation)
{
	const struct takeover_state *state = task->takeover_state;
	uint32_t timeout_ms = task->timeout_ms;
	int device = stored->at[REEXEC_DEVICE];
	const struct vacancy_load load = {.stored = stored,
					  .generation = generation,
					  .timeout_ms = timeout_ms,
					  .is_active = activity_below,
					  .process = task->systemd,
					  .wake_fd = -1};
	const struct takeover_state_head *head = takeover_state_head(state);
	struct pollfd aborted = {.fd = device};
	struct absence_watch watch = {state, timeout_ms, 0};
	uint64_t since_ms = clock_ms();

	vacancy_mark(state, generation);
	while (poll(&aborted, 1, POLL_MS) <= 0 &&
	       head->serving_generation == generation) {
		uint64_t found_ms = head->unserved_ms;

		if (found_ms > since_ms) {
			since_ms = found_ms;
		}
		if ((found_ms == 0 || !absence_lets_wait(&watch, clock_ms())) &&
		    clock_ms() >= since_ms + timeout_ms + GRACE_MS) {
			if (vacancy_await_load(&load) == 0) {
				takeover_abort(state, device);
				return;
			}
			since_ms = clock_ms();
		}
	}
}

static void run(int socket, const void *context)
{
	const struct task *task = context;
	struct descriptors stored = {}, next;
	uint32_t message = CANCEL;

	(void)setsid(); /* to survive a SIGKILL for the daemon's process group */
	for (;;) {
		watchdog_watch(socket);
		if (descriptors_receive(socket, &message, sizeof message,
					&next) <= 0) {
			break;
		}
		descriptors_close(&stored);
		stored = next;
		if (stored.count == 0 && message == STOP) {
			return;
		}
		if (stored.count == 0) {
			(void)send(socket, "", 1, MSG_NOSIGNAL);
		}
	}
	if (stored.count == REEXEC_STORED_COUNT) {
		await_successor(task, &stored, message);
	}
	descriptors_close(&stored);
	do {
		(void)poll(nullptr, 0, WAITERS_POLL_MS);
	} while (fuse_connection_abort_abandoned(task->mountpoint));
}

int sentry_start(const char *mountpoint, struct takeover_state *state,
		 uint32_t timeout_ms)
{
	const struct task task = {mountpoint, state, timeout_ms, getppid()};
	int socket = subprocess_start_detached(
		&(struct subprocess_task){"raftfs-sentry", run, &task});

	return socket < 0 ? 0 : socket;
}

void sentry_arm(int socket, struct takeover_state *state, int device)
{
	uint32_t generation = ++takeover_state_head(state)->serving_generation;

	if (socket != 0) {
		(void)descriptors_send(
			socket, bytes_of(&generation, sizeof generation),
			&(struct descriptors){REEXEC_STORED_COUNT,
					      {device,
					       takeover_state_fd(state)}});
	}
}

static void tell(int socket, uint32_t message)
{
	struct pollfd answer = {.fd = socket, .events = POLLIN};

	if (socket != 0 &&
	    send(socket, &message, sizeof message, MSG_NOSIGNAL) > 0 &&
	    TEMP_FAILURE_RETRY(poll(&answer, 1, ANSWER_MS)) > 0) {
		(void)TEMP_FAILURE_RETRY(recv(socket, &message, 1, 0));
	}
}

void sentry_cancel(int socket)
{
	tell(socket, CANCEL);
}

void sentry_stop(int socket)
{
	tell(socket, STOP);
}
