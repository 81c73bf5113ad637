/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/standby.h"

#include "base/thread.h"
#include "base/wait.h"
#include "fs/cli/error.h"

static void *report_wait(void *context)
{
	struct standby *s = context;
	struct timespec until = wait_until(STANDBY_QUIET_MS);

	if (sem_clockwait(&s->end, CLOCK_MONOTONIC, &until) != 0) {
		error_print(
			"run %s: somebody else has the lock; waiting for it",
			s->lock_file);
		s->has_printed = true;
	}
	return nullptr;
}

void standby_start(struct standby *s, const char *lock_file)
{
	s->lock_file = lock_file;
	CHECK(sem_init(&s->end, 0, 0) == 0);
	thread_start(&s->thread, nullptr, report_wait, s);
}

void standby_stop(struct standby *s, bool has_lock)
{
	if (s->lock_file == nullptr) {
		return;
	}
	sem_post(&s->end);
	pthread_join(s->thread, nullptr);
	sem_destroy(&s->end);
	if (s->has_printed && has_lock) {
		error_print("run %s: got the lock; starting the command",
			    s->lock_file);
	}
}
