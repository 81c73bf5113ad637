/* SPDX-License-Identifier: Apache-2.0 */
/* dying.c - makes a daemon kill itself after a chosen step.
 *
 * Three things outlive a daemon: its takeover state, its proposals, and what it has written to
 * the kernel. A step is a change to one of them. After each step, the daemon takes one byte from
 * the FIFO $DYING_STEPS, if there is one, and dies if it is an "x". So the next daemon goes on
 * counting, and a test that empties the FIFO knows exactly how many deaths it has caused. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "fs/mount/saved/takeover_state.h"
#include "kv/apply/session.h"
#include "kv/propose.h"

#define WRAPPED(name) typeof(name) __real_##name, __wrap_##name

WRAPPED(kv_open);
WRAPPED(takeover_state_add);
WRAPPED(takeover_state_put);
WRAPPED(takeover_state_put_if_room);
WRAPPED(takeover_state_put_content);
WRAPPED(takeover_state_remove);
WRAPPED(proposals_take);
WRAPPED(proposals_applied);
WRAPPED(session_store);
long __real_syscall(long number, ...);
long __wrap_syscall(long number, long a, long b, long c, long d, long e,
		    long f);

/* The guard, the holder and the children of the daemon run this program too. */
static _Atomic pid_t daemon_pid;

static void step(const char *name)
{
	/* It keeps a dying daemon from taking the bytes of the next one. */
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	const char *path = getenv("DYING_STEPS");
	int fd, error = errno;
	char byte;

	if (path == nullptr || getpid() != daemon_pid) {
		return;
	}
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd >= 0) {
		pthread_mutex_lock(&lock);
		if (read(fd, &byte, 1) == 1 && byte == 'x') {
			dprintf(STDERR_FILENO, "dying after %s\n", name);
			raise(SIGKILL);
		}
		pthread_mutex_unlock(&lock);
		close(fd);
	}
	errno = error;
}

int __wrap_kv_open(const struct kv_config *config, struct kv **kv,
		   struct buffer *problem)
{
	daemon_pid = getpid();
	return __real_kv_open(config, kv, problem);
}

void *__wrap_takeover_state_add(struct takeover_state *state,
				enum takeover_state_table table, uint32_t *slot,
				struct bytes record, struct bytes attachment)
{
	void *added = __real_takeover_state_add(state, table, slot, record,
						attachment);

	step("takeover_state_add");
	return added;
}

void __wrap_takeover_state_put(struct takeover_state *state,
			       enum takeover_state_table table, uint32_t *slot,
			       struct bytes record)
{
	__real_takeover_state_put(state, table, slot, record);
	step("takeover_state_put");
}

void __wrap_takeover_state_put_if_room(struct takeover_state *state,
				       enum takeover_state_table table,
				       uint32_t *slot, struct bytes record)
{
	__real_takeover_state_put_if_room(state, table, slot, record);
	step("takeover_state_put_if_room");
}

bool __wrap_takeover_state_put_content(struct takeover_state *state,
				       enum takeover_state_table table,
				       uint32_t slot, size_t pos,
				       struct bytes content)
{
	bool is_saved = __real_takeover_state_put_content(state, table, slot,
							  pos, content);

	step("takeover_state_put_content");
	return is_saved;
}

void __wrap_takeover_state_remove(struct takeover_state *state,
				  enum takeover_state_table table,
				  uint32_t slot)
{
	__real_takeover_state_remove(state, table, slot);
	if (slot != 0) {
		step("takeover_state_remove");
	}
}

struct entry *__wrap_proposals_take(struct proposals *p, size_t bytes_max)
{
	struct entry *entry = __real_proposals_take(p, bytes_max);

	if (entry != nullptr) {
		step("proposals_take");
	}
	return entry;
}

struct proposal *__wrap_proposals_applied(struct proposals *p, uint64_t session,
					  uint64_t number, struct bytes result,
					  struct proposal_list *answers)
{
	struct proposal *own =
		__real_proposals_applied(p, session, number, result, answers);

	if (own != nullptr) {
		step("proposals_applied");
	}
	return own;
}

/* A command of any node is committed, but the state does not have it yet. */
void __wrap_session_store(struct kv_batch *b, const struct kv_command *c,
			  struct bytes result)
{
	__real_session_store(b, c, result);
	step("session_store");
}

/* Replies to the kernel go this way (device_order.c). */
long __wrap_syscall(long number, long a, long b, long c, long d, long e, long f)
{
	long result = __real_syscall(number, a, b, c, d, e, f);

	if (number == SYS_writev) {
		step("writev");
	}
	return result;
}
