/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: `run --wait` gives up even if no call fails for good, and a single late
 * answer costs no run. The test plays the supervisor, the lock file and the daemon. */
#include <stdarg.h>
#include <stddef.h>
#include <time.h>

#include "base/clock.h"
#include "fs/cli/scripts/lock_file.h"
#include "fs/cli/scripts/runner.h"
#include "fs/cli/scripts/supervise/agent.h"
#include "fs/cli/scripts/supervise/supervisor.h"
#include "tests/lib/unit.h"

static struct world {
	uint64_t begin_ms, confirm_ms; /* how long these calls take */
	bool is_always_replaced;
	uint64_t now_ms;
	bool is_locked, has_started;
} world;

/* --- What the runner calls ------------------------------------------------ */

int clock_gettime(clockid_t, struct timespec *now)
{
	*now = (struct timespec){(time_t)(world.now_ms / 1000),
				 (long)(world.now_ms % 1000) * 1000000};
	return 0;
}

int ioctl(int, unsigned long request, ...)
{
	va_list arguments;

	va_start(arguments, request);
	if (request == RAFTFS_RUN_BEGIN) {
		va_arg(arguments, struct raftfs_run *)->fence = 1;
		world.now_ms += world.begin_ms;
	} else if (request == RAFTFS_RUN_CONFIRM) {
		world.now_ms += world.confirm_ms;
	} else if (request == RAFTFS_RUN_END) {
		world.is_locked = false;
	}
	va_end(arguments);
	return 0;
}

int lock_file_open(struct lock_file *f, const char *typed)
{
	f->path = (struct mount_path){.typed = typed,
				      .info = {.session_ms = 10000,
					       .timeout_ms = 5000}};
	return 0;
}

void lock_file_close(struct lock_file *)
{
}

int lock_file_try(const struct lock_file *f)
{
	return lock_file_wait(f, 0, 0);
}

int lock_file_wait(const struct lock_file *, int, uint64_t)
{
	world.is_locked = true;
	return 0;
}

bool lock_file_is_replaced(const struct lock_file *)
{
	return world.is_always_replaced;
}

int supervisor_run(const struct supervisor_task *task)
{
	return task->serve(nullptr, task->context);
}

void agent_limit(struct agent *, uint64_t)
{
}

bool agent_commit(struct agent *)
{
	return true;
}

void agent_retreat(struct agent *)
{
}

void agent_start(struct agent *, int, const char *, uint64_t)
{
	world.has_started = true;
}

void agent_close_others(const struct agent *, int)
{
}

void agent_extend(struct agent *, uint64_t)
{
}

void agent_revoke(struct agent *, const char *reason)
{
	fail_msg("%s", reason);
}

enum agent_news agent_wait(struct agent *, uint64_t until_ms)
{
	if (world.has_started) {
		return AGENT_ENDED;
	}
	world.now_ms += until_ms - clock_ms();
	assert_in_range(world.now_ms, 0, 60000);
	return AGENT_RUNNING;
}

/* --- The promises --------------------------------------------------------- */

static int run_with_wait(uint64_t wait_ms)
{
	static const char *const argv[] = {"true", nullptr};
	int exit_code = runner_run(&(struct runner_options){
		.lock_file = "lock", .argv = argv, .wait_ms = wait_ms});

	assert_false(world.is_locked);
	assert_int_equal(world.has_started, exit_code == 0);
	return exit_code;
}

TEST(slow_confirmations_end_with_the_wait)
{
	world = (struct world){.begin_ms = 4000, .confirm_ms = 4000};
	assert_int_equal(run_with_wait(10000), 69);
	assert_in_range(world.now_ms, 15000, 19100);
}

TEST(new_attempts_end_with_the_wait)
{
	world = (struct world){.is_always_replaced = true};
	assert_int_equal(run_with_wait(10000), 69);
	assert_in_range(world.now_ms, 15000, 15100);
}

TEST(a_late_begin_is_still_confirmed)
{
	world = (struct world){.begin_ms = 5500};
	assert_int_equal(run_with_wait(0), 0);
}
