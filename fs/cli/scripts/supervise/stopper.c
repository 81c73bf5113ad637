/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/supervise/stopper.h"

#include <stdio.h>
#include <sys/param.h>

#include "base/clock.h"

/* What a command leaves behind gets this long to finish by itself, as the reader in
 * `command > >(reader)` does. */
enum { SETTLE_MS = 100 };

void stopper_begin(struct supervision *shared, enum supervision_cause cause)
{
	uint64_t stop_ms = clock_ms() + (cause == CAUSE_EXITED ? SETTLE_MS : 0);
	enum supervision_cause none = CAUSE_NONE;
	uint64_t never = 0;

	atomic_compare_exchange_strong(&shared->cause, &none, cause);
	atomic_compare_exchange_strong(&shared->stop_ms, &never, stop_ms);
}

void stopper_prepare(struct supervision *shared, int fd)
{
	const struct supervisor_task *task = &shared->task;
	const char *reason = task->prepare != nullptr
				     ? task->prepare(fd, task->context)
				     : nullptr;

	if (reason != nullptr) {
		snprintf(shared->reason, sizeof shared->reason, "%s", reason);
		stopper_begin(shared, CAUSE_REVOKED);
	}
}

void stopper_check_deadline(struct supervision *shared)
{
	if (clock_ms() + shared->task.grace_ms >= shared->deadline_ms) {
		stopper_begin(shared, CAUSE_DEADLINE);
	}
}

/* Many programs take a second signal as the order to exit at once. So processes
 * that are still reacting to the SIGTERM of systemd get none. */
static void terminate(struct stopper *s, uint64_t now_ms)
{
	struct supervision *shared = s->shared;
	uint64_t earlier_ms = shared->manager_stop_ms;
	struct pid_set all;

	descendants_list(&s->processes, &all);
	if (all.count > 0 &&
	    (earlier_ms == 0 || now_ms > earlier_ms + shared->task.grace_ms)) {
		shared->has_leftovers = true;
		descendants_signal(&s->processes, &all, SIGTERM);
	}
	descendants_signal(&s->processes, &all, SIGCONT);
	pid_set_deinit(&all);
}

/* The pauses grow with the time that the processes have survived. */
static uint64_t kill_all(struct stopper *s, uint64_t now_ms)
{
	struct descendants_found found = descendants_kill(&s->processes);

	if (s->killed_ms == 0) {
		s->killed_ms = now_ms;
	}
	if (found.count > 0) {
		s->shared->has_leftovers = true;
	}
	s->immune = found.immune;
	return clock_ms() +
	       MIN(1 + (now_ms - s->killed_ms) / 16, STOPPER_PATIENCE_MS);
}

uint64_t stopper_step(struct stopper *s)
{
	struct supervision *shared = s->shared;
	uint64_t deadline_ms = shared->deadline_ms;
	uint64_t now_ms, stop_ms, kill_ms;

	stopper_check_deadline(shared);
	stop_ms = shared->stop_ms;
	if (stop_ms == 0) {
		return deadline_ms - MIN(shared->task.grace_ms, deadline_ms);
	}
	now_ms = clock_ms();
	kill_ms = MIN(stop_ms + shared->task.grace_ms, shared->deadline_ms);
	if (now_ms >= kill_ms) {
		return kill_all(s, now_ms);
	}
	if (now_ms < stop_ms) {
		return MIN(stop_ms, kill_ms);
	}
	if (!atomic_exchange(&shared->is_terminated, true)) {
		terminate(s, now_ms);
	}
	return kill_ms;
}
