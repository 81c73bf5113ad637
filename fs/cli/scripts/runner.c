/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/runner.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"
#include "fs/cli/error.h"
#include "fs/cli/scripts/exit_codes.h"
#include "fs/cli/scripts/lock_file.h"
#include "fs/cli/scripts/standby.h"
#include "fs/cli/scripts/supervise/agent.h"
#include "fs/cli/scripts/supervise/supervisor.h"

enum {
	KILL_MARGIN_MS =
		250,	    /* to find and kill all processes; runner.h, RN2 */
	PAUSE_MS = 100,	    /* between two attempts */
	LATENESS_MS = 2000, /* of a daemon's answer, beyond its --timeout */
	RIVAL_MS = 5000,    /* for another lock owner to begin its run */
};

/* In place of an errno. */
enum {
	AGAIN = -100, /* nothing is wrong, but the attempt must be repeated */
	TOO_SLOW = -101, /* the same, but --wait leaves no time for that */
};

struct runner {
	const struct runner_options *options;
	struct agent *agent;
	struct lock_file file;
	struct standby standby;
	uint64_t give_up_ms;   /* the end of --wait; or RUNNER_FOR_EVER */
	uint64_t confirmed_ms; /* the time t of runner.h, RN1 */
	uint64_t fence;
	bool has_found_mount;
	bool is_locked;
	bool may_have_begun; /* a run of this process may count for the cooldown */
	bool has_warned;     /* about a missing quorum, or a missing fence */
};

static int call(const struct runner *r, unsigned long request, void *argument)
{
	return ioctl(r->file.fd, request, argument) == 0 ? 0 : errno;
}

static void say(const struct runner *r, const char *text)
{
	error_print("run %s: %s", r->options->lock_file, text);
}

static bool lacks_quorum(const struct runner *r, int error)
{
	return mount_path_lacks_quorum(&r->file.path, error);
}

static bool is_disconnected(int error)
{
	return error == ENOTCONN || error == ECONNABORTED;
}

/* --- Times ---------------------------------------------------------------- */

/* SIGTERM comes 13 intervals after the last confirmation: one before an outage, half a
 * session time for the outage, and two to connect again. */
static uint32_t interval_ms(const struct runner *r)
{
	return r->file.path.info.session_ms / 20;
}

static uint32_t delay_ms(const struct runner *r)
{
	return 13 * interval_ms(r) + r->options->grace_ms + KILL_MARGIN_MS;
}

static uint64_t deadline_ms(const struct runner *r)
{
	return r->confirmed_ms + delay_ms(r) - KILL_MARGIN_MS;
}

static bool has_waited_enough(const struct runner *r)
{
	return clock_ms() >= r->give_up_ms;
}

static uint64_t time_left_ms(const struct runner *r)
{
	uint64_t now_ms = clock_ms();

	return r->give_up_ms == RUNNER_FOR_EVER
		       ? UINT64_MAX
		       : r->give_up_ms - MIN(now_ms, r->give_up_ms);
}

/* The last attempt has had its time, too. */
static bool is_overdue(const struct runner *r)
{
	return has_waited_enough(r) &&
	       clock_ms() - r->give_up_ms >= r->file.path.info.timeout_ms;
}

/* With --wait, return when the daemon must have answered the next call; otherwise 0. */
static uint64_t limit_ms(const struct runner *r)
{
	uint32_t timeout_ms = r->file.path.info.timeout_ms;

	if (r->give_up_ms == RUNNER_FOR_EVER) {
		return 0;
	}
	return (has_waited_enough(r) ? clock_ms() : r->give_up_ms) +
	       (timeout_ms != 0 ? timeout_ms : LIMIT_TIMEOUT_MS) + LATENESS_MS;
}

static void expect_answer(const struct runner *r)
{
	agent_limit(r->agent, limit_ms(r));
}

/* False: the supervisor has given up. */
static bool pause_briefly(const struct runner *r)
{
	return agent_wait(r->agent, clock_ms() + PAUSE_MS) == AGENT_RUNNING;
}

/* --- Getting the lock ----------------------------------------------------- */

static int check_cooldown(const struct runner *r, uint32_t flags)
{
	struct raftfs_run run = {.cooldown_ms = r->options->cooldown_ms,
				 .flags = flags};

	expect_answer(r);
	return run.cooldown_ms == 0 ? 0 : call(r, RAFTFS_RUN_CHECK, &run);
}

/* The same crontab line starts on all nodes at once, so the lock owner may not have begun
 * its run yet. It may also never do so, and therefore this waits to see. */
static int try_lock(const struct runner *r)
{
	uint64_t until_ms = clock_ms() + RIVAL_MS;
	int error;

	while ((error = lock_file_try(&r->file)) == EAGAIN &&
	       clock_ms() < until_ms &&
	       check_cooldown(r, RAFTFS_RUN_OR_GRANT) == EALREADY) {
		error = check_cooldown(r, 0);
		if (error != 0 || !pause_briefly(r)) {
			return error != 0 ? error : AGAIN;
		}
	}
	/* The check may have found no rival because the lock is free by now. */
	return error == EAGAIN && r->options->cooldown_ms != 0
		       ? lock_file_try(&r->file)
		       : error;
}

/* Only a refusal tells another lock owner from a slow cluster. A job with a cooldown is no
 * standby, and must not make cron send mail. */
static int wait_for_lock(struct runner *r)
{
	if (r->standby.lock_file == nullptr && r->options->cooldown_ms == 0 &&
	    time_left_ms(r) > STANDBY_QUIET_MS) {
		int error = lock_file_wait(&r->file, LOCK_NB, time_left_ms(r));

		if (error != EAGAIN) {
			return error;
		}
		standby_start(&r->standby, r->options->lock_file);
	}
	return lock_file_wait(&r->file, 0, time_left_ms(r));
}

static int take_lock(struct runner *r)
{
	int error;

	expect_answer(r);
	error = has_waited_enough(r) ? try_lock(r) : wait_for_lock(r);
	r->is_locked = error == 0;
	return error;
}

static void describe_command(const char *const *argv,
			     char text[RAFTFS_COMMAND_BYTES])
{
	for (size_t i = 0; argv[i] != nullptr; i++) {
		size_t size = strlen(text);

		snprintf(text + size, RAFTFS_COMMAND_BYTES - size, "%s%s",
			 i > 0 ? " " : "", argv[i]);
	}
}

/* Return AGAIN if the answer is too old for a command to start with it. */
static int begin_once(struct runner *r)
{
	struct raftfs_run run = {.cooldown_ms = r->options->cooldown_ms,
				 .delay_ms = delay_ms(r)};
	int error;

	describe_command(r->options->argv, run.command);
	expect_answer(r);
	r->confirmed_ms = clock_ms();
	if (r->fence != 0) {
		error = call(r, RAFTFS_RUN_CONFIRM, nullptr);
	} else if ((error = call(r, RAFTFS_RUN_BEGIN, &run)) == 0) {
		r->fence = run.fence;
	}
	if (error == 0 || error == ETIMEDOUT || error == EINTR) {
		r->may_have_begun = true;
	}
	if (error == 0 &&
	    clock_ms() - r->confirmed_ms > 6 * (uint64_t)interval_ms(r)) {
		return AGAIN;
	}
	return error == EINTR || error == EAGAIN ? AGAIN : error;
}

/* The lock is kept while the outcome is unknown, because the cooldown would turn a new
 * attempt away after a run that never started. For the same reason, a late answer to the
 * begin is always followed by one confirmation. */
static int begin(struct runner *r)
{
	int error;

	r->fence = 0;
	do {
		uint64_t fence = r->fence;

		error = begin_once(r);
		if (error == AGAIN && r->fence == fence && is_overdue(r)) {
			return TOO_SLOW;
		}
	} while ((error == AGAIN ||
		  (lacks_quorum(r, error) && !has_waited_enough(r))) &&
		 pause_briefly(r));
	return error == EIO || error == ENOLCK || error == ESTALE ? AGAIN
								  : error;
}

static int attempt(struct runner *r)
{
	int error;

	expect_answer(r);
	error = lock_file_open(&r->file, r->options->lock_file);
	if (error == 0) {
		r->has_found_mount = true;
		error = check_cooldown(r, 0);
	}
	if (error == 0) {
		error = take_lock(r);
		if (error == ESTALE) {
			return AGAIN; /* the file was replaced during an outage */
		}
	}
	if (error != 0) {
		return error == EINTR ? AGAIN : error;
	}
	expect_answer(r);
	if (lock_file_is_replaced(&r->file) || !agent_commit(r->agent)) {
		return AGAIN;
	}
	return begin(r);
}

/* runner.h, RN3. If the call fails, the lock ends with its delay. */
static void release(struct runner *r)
{
	if (r->is_locked) {
		expect_answer(r);
		(void)call(r, RAFTFS_RUN_END, nullptr);
	}
	r->is_locked = false;
	lock_file_close(&r->file);
}

static bool is_worth_repeating(struct runner *r, int error)
{
	if (error == AGAIN) {
		return true;
	}
	if (has_waited_enough(r) || !lacks_quorum(r, error)) {
		return !has_waited_enough(r) && error == EAGAIN;
	}
	if (r->give_up_ms == RUNNER_FOR_EVER && !r->has_warned) {
		say(r, "no quorum; waiting for it");
		r->has_warned = true;
	}
	return true;
}

static int acquire(struct runner *r)
{
	bool is_last = false;
	int error;

	while ((error = attempt(r)) != 0) {
		release(r);
		agent_retreat(r->agent);
		if (error == AGAIN && is_last && is_overdue(r)) {
			return TOO_SLOW;
		}
		is_last = has_waited_enough(r);
		if (!is_worth_repeating(r, error)) {
			break;
		}
		(void)pause_briefly(r);
	}
	return error;
}

static int explain(const struct runner *r, int error)
{
	if (error == EALREADY && !r->may_have_begun) {
		return EXIT_SUCCESS;
	}
	if (error == EALREADY) {
		say(r, "the lock was lost before the command could start, and "
		       "the cooldown has begun");
		return EXIT_LOCK_LOST;
	}
	if (error == EAGAIN) {
		say(r, "the lock is not free");
		return EXIT_BUSY;
	}
	if (error == TOO_SLOW) {
		say(r, "the lock could not be confirmed in time; the command "
		       "was not started");
		return EXIT_NO_QUORUM;
	}
	if (is_disconnected(error) ||
	    (error == MOUNT_PATH_FOREIGN && r->has_found_mount)) {
		say(r, "the daemon has stopped; the command was not started");
		return EXIT_NO_QUORUM;
	}
	if (error == EINVAL) {
		say(r, "not a regular file");
		return EXIT_FAILURE;
	}
	return mount_path_fail(&r->file.path, "run", error);
}

/* --- Holding the lock ----------------------------------------------------- */

/* Return why the lock is lost; nullptr: the error does not say that it is. */
static const char *reason_of(int error)
{
	if (error == ESTALE) {
		return "the lock file was removed or replaced";
	}
	if (is_disconnected(error)) {
		return "the daemon has stopped";
	}
	return error == EIO || error == ENOLCK ? "the lock was lost" : nullptr;
}

static int confirm(struct runner *r, uint64_t now_ms)
{
	int error = call(r, RAFTFS_RUN_CONFIRM, nullptr);

	if (error != 0) {
		return error;
	}
	r->confirmed_ms = now_ms;
	agent_extend(r->agent, deadline_ms(r));
	return lock_file_is_replaced(&r->file) ? ESTALE : 0;
}

static void hold(struct runner *r)
{
	uint64_t next_ms = r->confirmed_ms + interval_ms(r);
	const char *reason = nullptr;

	while (reason == nullptr &&
	       agent_wait(r->agent, next_ms) == AGENT_RUNNING) {
		uint64_t now_ms = clock_ms();
		int error = confirm(r, now_ms);

		reason = reason_of(error);
		next_ms = now_ms + interval_ms(r) / (error == 0 ? 1 : 5);
	}
	if (reason != nullptr) {
		agent_revoke(r->agent, reason);
	}
	if (agent_wait(r->agent, AGENT_NEVER) == AGENT_ENDED) {
		release(r);
	}
}

static int serve(struct agent *agent, void *context)
{
	struct runner *r = context;
	char variable[48];
	int error;

	r->agent = agent;
	error = acquire(r);
	standby_stop(&r->standby, error == 0);
	if (error != 0) {
		return explain(r, error);
	}
	snprintf(variable, sizeof variable, "RAFTFS_FENCE=%" PRIu64, r->fence);
	agent_start(agent, r->file.fd, variable, deadline_ms(r));
	agent_close_others(agent, r->file.fd);
	hold(r);
	return EXIT_SUCCESS;
}

/* Supervisor and keeper both enroll, so the fence survives the death of either. */
static const char *enroll(int fd, void *context)
{
	struct runner *r = context;
	int error = TEMP_FAILURE_RETRY(ioctl(fd, RAFTFS_RUN_ENROLL)) == 0
			    ? 0
			    : errno;

	if (reason_of(error) != nullptr) {
		return reason_of(error);
	}
	if (error != 0 && !r->has_warned) {
		error_print(
			"run %s: the command's changes are not fenced: %s; "
			"see raftfsctl-run(8)",
			r->options->lock_file,
			error == ESRCH
				? "the daemon cannot recognize its processes"
				: strerror(error));
		r->has_warned = true;
	}
	return nullptr;
}

int runner_run(const struct runner_options *options)
{
	struct runner r = {.options = options,
			   .file.fd = -1,
			   .give_up_ms =
				   options->wait_ms == RUNNER_FOR_EVER
					   ? RUNNER_FOR_EVER
					   : clock_ms() + options->wait_ms};

	return supervisor_run(
		&(struct supervisor_task){.name = "run",
					  .path = options->lock_file,
					  .argv = options->argv,
					  .grace_ms = options->grace_ms,
					  .is_pid_1 = options->is_pid_1,
					  .limit_ms = limit_ms(&r),
					  .serve = serve,
					  .prepare = enroll,
					  .context = &r});
}
