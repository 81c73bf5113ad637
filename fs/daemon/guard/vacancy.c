/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/vacancy.h"

#include <fcntl.h>
#include <linux/sockios.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os/process_title.h"
#include "fs/daemon/guard/activity.h"
#include "fs/daemon/guard/guard.h"
#include "fs/daemon/holder/waiting_calls.h"
#include "fs/mount/kernel/caller.h"

#define TITLE "raftfs-vacancy"

enum { TURN_MS = 20, FIRST_SIGN_MS = 100, POSTPONE_MS = 500, EXIT_MS = 1000 };

void vacancy_mark(const struct takeover_state *state, uint32_t generation)
{
	struct takeover_state_head *head = takeover_state_head(state);

	if (head->vacant_generation < generation) {
		head->vacant_ms = clock_ms();
		head->vacant_generation = generation;
	}
}

static bool may_last(const struct takeover_state_head *head)
{
	return clock_ms() < head->vacant_ms + LIMIT_HARD_ABSENCE_MS;
}

static bool lock(const struct takeover_state *state, int command)
{
	return fcntl(takeover_state_fd(state), command,
		     &(struct flock){.l_type = F_WRLCK}) == 0;
}

/* Wait for one turn, and fail all calls meanwhile unless `calls` is nullptr. False: the mount
 * has ended, or wake_fd can be read. */
static bool take_turn(struct waiting_calls *calls, int device, int wake_fd)
{
	struct pollfd wait[] = {{device, calls != nullptr ? POLLIN : 0, 0},
				{wake_fd, POLLIN, 0}};
	uint64_t until_ms = clock_ms() + TURN_MS;

	if (calls != nullptr) {
		(void)waiting_calls_expire(calls, clock_ms());
	}
	do {
		(void)poll(wait, COUNT_OF(wait), TURN_MS);
		if ((wait[0].revents & ~POLLIN) != 0 || wait[1].revents != 0) {
			return false;
		}
		if (wait[0].revents != 0) {
			waiting_calls_add(calls, waiting_calls_read(calls),
					  clock_ms());
		}
	} while (clock_ms() < until_ms);
	return true;
}

/* --- While the program is being loaded ------------------------------------ */

/* A successor of any release sets unserved_ms before it looks for obstacles, and clears
 * it after it has changed the generation. So the order of these reads matters. */
static bool is_unclaimed(const struct takeover_state_head *head,
			 uint32_t generation)
{
	return head->unserved_ms == 0 && head->serving_generation == generation;
}

static uint64_t answer_during_load(struct takeover_state *state,
				   const struct vacancy_load *load)
{
	struct takeover_state_head *head = takeover_state_head(state);
	uint64_t until_ms = clock_ms() + FIRST_SIGN_MS;
	int device = load->stored->at[REEXEC_DEVICE];
	struct waiting_calls *calls = nullptr;
	uint64_t deadline_ms = 0;

	do {
		if (!is_unclaimed(head, load->generation)) {
			deadline_ms = clock_ms() + load->timeout_ms;
			break;
		}
		if (load->is_active(load->process)) {
			until_ms = clock_ms() + load->timeout_ms;
			if (calls == nullptr) {
				calls = waiting_calls_new(state, device, 0);
			}
		}
		if (!take_turn(calls, device, load->wake_fd)) {
			deadline_ms =
				calls != nullptr ? clock_ms() + TURN_MS : 0;
			break;
		}
	} while (clock_ms() < until_ms && may_last(head));
	waiting_calls_free(calls);
	return deadline_ms;
}

uint64_t vacancy_await_load(const struct vacancy_load *load)
{
	int fd = fcntl(load->stored->at[REEXEC_TAKEOVER_STATE], F_DUPFD_CLOEXEC,
		       STDERR_FILENO + 1);
	struct takeover_state *state = takeover_state_open(fd);
	const struct takeover_state_head *head;
	uint64_t deadline_ms = 0;

	if (state == nullptr) {
		close(fd);
		return 0;
	}
	head = takeover_state_head(state);
	if (!head->is_hard && may_last(head)) {
		if (is_unclaimed(head, load->generation) &&
		    lock(state, F_SETLK)) {
			deadline_ms = answer_during_load(state, load);
		} else if (clock_ms() < head->unserved_ms + POSTPONE_MS) {
			/* It has just begun, and is about to postpone the deadline. */
			deadline_ms = head->unserved_ms + load->timeout_ms;
		}
	}
	takeover_state_close(state); /* this unlocks */
	return deadline_ms;
}

/* --- While the successor starts ------------------------------------------- */

/* The alarm and the sentry count from unserved_ms. The socket of a frozen guard must not
 * fill up, or GUARD_SERVING would be lost. */
static void postpone(const struct vacancy *v)
{
	struct takeover_state_head *head = takeover_state_head(v->state);
	char message = v->is_upgrade ? GUARD_UPGRADING : GUARD_STARTING;
	struct descriptors stored = {REEXEC_STORED_COUNT,
				     {v->device, takeover_state_fd(v->state)}};
	int unread = 0;

	if (!may_last(head)) {
		return;
	}
	head->unserved_ms = clock_ms();
	if (v->guard >= 0 && ioctl(v->guard, SIOCOUTQ, &unread) == 0 &&
	    unread == 0) {
		(void)descriptors_send(v->guard, bytes_of(&message, 1),
				       &stored);
	}
}

/* An upgrade that is stopped does not count, because the old program can serve instead. */
static bool is_starting(const struct vacancy *v, pid_t successor,
			bool may_sleep)
{
	enum activity activity = activity_of(successor);

	return activity == ACTIVITY_STOPPED
		       ? !v->is_upgrade
		       : activity == ACTIVITY_BUSY || may_sleep;
}

/* All messages are read, because an old one would hide the end of the stream. */
static bool is_wanted(pid_t successor, int socket, bool *may_sleep)
{
	ssize_t size;

	do {
		size = recv(socket, may_sleep, 1, MSG_DONTWAIT);
	} while (size > 0);
	return size < 0 && getppid() == successor;
}

static void answer_during_start(const struct vacancy *v, pid_t successor,
				int socket)
{
	struct takeover_state_head *head = takeover_state_head(v->state);
	struct pollfd aborted = {.fd = v->device};
	struct waiting_calls *calls = nullptr;
	bool may_sleep = false;

	while (poll(&aborted, 1, 0) <= 0) {
		bool begins = calls == nullptr &&
			      clock_ms() >= head->vacant_ms + v->timeout_ms;

		if (!is_wanted(successor, socket, &may_sleep)) {
			break;
		}
		if (is_starting(v, successor, may_sleep)) {
			postpone(v);
		}
		if (begins) {
			calls = waiting_calls_new(v->state, v->device, 0);
		}
		(void)take_turn(calls, v->device, socket);
	}
	waiting_calls_free(calls);
}

/* subprocess_start() would close the descriptors of the mount. */
void vacancy_start(struct vacancy *v)
{
	pid_t successor = getpid();
	sigset_t all;
	int ends[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
		return;
	}
	postpone(v);
	pid = fork();
	if (pid == 0) {
		close(ends[0]);
		sigfillset(&all);
		(void)sigprocmask(SIG_SETMASK, &all, nullptr);
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		process_title_set(TITLE);
		if (lock(v->state, F_SETLKW)) {
			answer_during_start(v, successor, ends[1]);
		}
		close(takeover_state_fd(v->state)); /* the exit takes longer */
		_exit(0);
	}
	close(ends[1]);
	if (pid > 0) {
		v->child = (struct subprocess){pid, ends[0]};
	} else {
		close(ends[0]);
	}
}

void vacancy_allow_sleep(const struct vacancy *v, bool may_sleep)
{
	if (v->child.pid != 0) {
		(void)send(v->child.socket, &may_sleep, 1, MSG_NOSIGNAL);
	}
}

/* A reader may be killed at any point, as a holder may (takeover_state.h, LE1). */
bool vacancy_await_device(const struct takeover_state *state,
			  uint32_t timeout_ms)
{
	uint64_t kill_ms = clock_ms() + EXIT_MS;
	struct flock found = {.l_type = F_WRLCK};
	char name[32];

	while (fcntl(takeover_state_fd(state), F_GETLK, &found) == 0 &&
	       found.l_type != F_UNLCK) {
		if (clock_ms() >= kill_ms + timeout_ms) {
			return false;
		}
		if (clock_ms() >= kill_ms && found.l_pid > 0) {
			caller_name(found.l_pid, name, sizeof name);
			if (strcmp(name, TITLE) == 0) {
				(void)kill(found.l_pid, SIGKILL);
			}
		}
		(void)poll(nullptr, 0, 1);
	}
	takeover_state_head(state)->unrecorded &= ~TAKEOVER_STATE_HAS_READER;
	return true;
}

bool vacancy_stop(const struct vacancy *v)
{
	if (v->child.pid == 0) {
		return true;
	}
	(void)shutdown(v->child.socket, SHUT_WR);
	return vacancy_await_device(v->state, v->timeout_ms);
}

bool vacancy_hand_over(const struct vacancy *v)
{
	bool is_stopped = vacancy_stop(v);

	if (is_stopped && v->child.pid != 0) {
		postpone(v);
	}
	return is_stopped;
}

void vacancy_end(struct vacancy *v)
{
	uint64_t until_ms = clock_ms() + EXIT_MS;

	if (v->child.pid == 0) {
		return;
	}
	(void)!vacancy_stop(v);
	(void)kill(v->child.pid, SIGKILL);
	while (waitpid(v->child.pid, nullptr, WNOHANG) == 0 &&
	       clock_ms() < until_ms) {
		(void)poll(nullptr, 0, 1);
	}
	close(v->child.socket);
	v->child.pid = 0;
}
