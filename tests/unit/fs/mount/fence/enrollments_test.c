/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a lock covers exactly the descendants of the processes that are enrolled
 * with it, whatever exits during the search, and that costs few reads of /proc.
 *
 * The processes are real. The test itself is a subreaper, as a keeper is. */
#undef _FORTIFY_SOURCE /* pread() is replaced */
#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/mount/fence/ancestry.h"
#include "fs/mount/fence/enrollments.h"
#include "fs/status/local/holdings.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"

#define OK(call) assert_int_equal(call, 0)

enum { LENGTH_MAX = ANCESTRY_DEPTH_MAX + 1, USER = 60001 };

static struct takeover_state *takeover_state;
static struct enrollments *table;
/* Each is the child of the one before it; 0: it is gone. */
static pid_t chain[LENGTH_MAX];

static void end(size_t i)
{
	OK(kill(chain[i], SIGKILL));
	/* Its parent reaps it if that is not this process. */
	while (kill(chain[i], 0) == 0) {
		(void)waitpid(chain[i], nullptr, 0);
	}
	chain[i] = 0;
}

static unsigned reads;
static unsigned fatal_read; /* chain[victim] exits before it; 0: none */
static size_t victim;
static unsigned failing_read; /* 0: none */
static unsigned slow_read;    /* meanwhile() runs during it; 0: none */
static void (*meanwhile)(void);

ssize_t pread(int fd, void *buffer, size_t size, off_t offset)
{
	if (++reads == fatal_read) {
		end(victim);
	}
	if (reads == slow_read) {
		meanwhile();
	}
	if (reads == failing_read) {
		errno = ENOMEM;
		return -1;
	}
	return syscall(SYS_pread64, fd, buffer, size, offset);
}

[[noreturn]] static void be_link(int report, size_t length)
{
	pid_t self;

	do {
		self = getpid();
		CHECK(write(report, &self, sizeof self) == sizeof self);
	} while (--length > 0 && fork() == 0);
	alarm((unsigned)deadline_seconds());
	(void)wait(nullptr);
	for (;;) {
		pause();
	}
}

static void start_chain(size_t length)
{
	int ends[2];

	OK(pipe(ends));
	if (fork() == 0) {
		be_link(ends[1], length);
	}
	close(ends[1]);
	for (size_t i = 0; i < length; i++) {
		assert_int_equal(read(ends[0], &chain[i], sizeof chain[i]),
				 sizeof chain[i]);
	}
	close(ends[0]);
}

static void end_chain(void)
{
	for (size_t i = 0; i < LENGTH_MAX; i++) {
		if (chain[i] != 0) {
			end(i);
		}
	}
}

static int set_up(void **)
{
	takeover_state = takeover_state_create();
	table = enrollments_new(takeover_state);
	reads = fatal_read = slow_read = failing_read = 0;
	return prctl(PR_SET_CHILD_SUBREAPER, 1);
}

static int tear_down(void **)
{
	end_chain();
	enrollments_free(table);
	takeover_state_close(takeover_state);
	return (int)holding_use(HOLDING_ENROLLMENTS).total;
}

static int enroll(pid_t process, uint64_t handle)
{
	return enrollments_add(table, (struct fs_run_lock){9, handle}, process,
			       USER);
}

/* Return the handles of its locks as decimal digits, nearest first. */
static uint64_t locks_as(pid_t process, uint32_t uid)
{
	struct fs_caller_fence fence;
	uint64_t digits = 0;

	enrollments_fence(table, process, uid, &fence);
	for (size_t i = 0; i < fence.count; i++) {
		digits = 10 * digits + fence.locks[i].handle;
	}
	return digits;
}

static uint64_t locks_of(pid_t process)
{
	return locks_as(process, USER);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(a_lock_covers_descendants_that_are_not_enrolled)
{
	start_chain(6);
	OK(enroll(chain[1], 1));
	OK(enroll(chain[2], 1));
	OK(enroll(chain[4], 2));
	assert_int_equal(locks_of(chain[0]), 0);
	assert_int_equal(locks_of(chain[1]), 0);
	assert_int_equal(locks_of(chain[2]), 0);
	assert_int_equal(locks_of(chain[3]), 1);
	assert_int_equal(locks_of(chain[4]), 1);
	assert_int_equal(locks_of(chain[5]), 21);
	assert_int_equal(locks_of(0), 0);

	assert_true(enrollments_end(table, 1));
	assert_int_equal(locks_of(chain[5]), 2);
}

FIXTURE_TEST(an_ancestor_may_exit_at_any_read)
{
	/* The caller has another user, so EN3 cannot hide a search that fails. */
	OK(enrollments_add(table, (struct fs_run_lock){9, 1}, getpid(), 0));
	for (victim = 0; victim < 3; victim++) {
		for (unsigned at = 1; at <= 8; at++) {
			start_chain(4);
			fatal_read = reads + at;
			assert_int_equal(locks_of(chain[3]), 1);
			assert_int_equal(chain[victim], 0);
			end_chain();
		}
	}
}

FIXTURE_TEST(a_caller_that_cannot_be_traced_has_its_users_locks)
{
	pid_t gone;

	start_chain(LENGTH_MAX);
	OK(enroll(chain[1], 1));
	gone = chain[0];
	end(0);
	assert_int_equal(locks_of(gone), 1);
	assert_int_equal(locks_as(gone, USER + 1), 0);
	assert_int_equal(locks_of(chain[LENGTH_MAX - 1]), 1);
	assert_int_equal(enroll(chain[LENGTH_MAX - 1], 2), ESRCH);
	assert_int_equal(enroll(0, 2), ESRCH);
}

FIXTURE_TEST(a_search_without_descriptors_fails_safe)
{
	struct rlimit limit;
	uint64_t locks;

	start_chain(2);
	OK(enroll(chain[0], 1));
	OK(getrlimit(RLIMIT_NOFILE, &limit));
	OK(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, limit.rlim_max}));
	locks = locks_of(chain[1]);
	OK(setrlimit(RLIMIT_NOFILE, &limit));
	assert_int_equal(locks, 1);
}

static unsigned reads_for(pid_t process)
{
	reads = 0;
	(void)locks_of(process);
	return reads;
}

FIXTURE_TEST(the_reads_of_proc_are_few)
{
	start_chain(23);
	assert_int_equal(reads_for(chain[20]), 0);

	OK(enroll(chain[22], 1));
	(void)reads_for(chain[20]);
	assert_int_equal(reads_for(chain[20]), 1);

	OK(enroll(chain[0], 2));
	(void)reads_for(chain[20]);
	assert_int_equal(reads_for(chain[20]), 2);
	assert_int_equal(reads_for(chain[21]), 3);

	assert_true(enrollments_end(table, 1) && enrollments_end(table, 2));
	assert_int_equal(reads_for(chain[20]), 0);
}

FIXTURE_TEST(runs_nest_eight_deep)
{
	start_chain(10);
	for (size_t i = 0; i < 8; i++) {
		OK(enroll(chain[i], i + 1));
	}
	assert_int_equal(enroll(chain[8], 9), ELOOP);
	OK(enroll(chain[8], 8));
	assert_int_equal(locks_of(chain[9]), 87654321);
}

FIXTURE_TEST(a_user_cannot_take_all_enrollments)
{
	holding_set_limits(HOLDING_ENROLLMENTS,
			   (struct holding_limits){2, 2, 1});
	start_chain(1);
	OK(enroll(chain[0], 1));
	OK(enroll(chain[0], 2));
	OK(enroll(chain[0], 2));
	assert_int_equal(enroll(chain[0], 3), EDQUOT);
	OK(enrollments_add(table, (struct fs_run_lock){9, 4}, chain[0],
			   USER + 1));
	assert_true(enrollments_end(table, 1) && enrollments_end(table, 4));
	OK(enroll(chain[0], 3));
}

FIXTURE_TEST(a_daemon_with_few_descriptors_takes_fewer)
{
	struct rlimit limit;

	OK(getrlimit(RLIMIT_NOFILE, &limit));
	OK(setrlimit(RLIMIT_NOFILE, &(struct rlimit){1024, limit.rlim_max}));
	enrollments_free(enrollments_new(nullptr));
	OK(setrlimit(RLIMIT_NOFILE, &limit));
	assert_int_equal(holding_use(HOLDING_ENROLLMENTS).limits.user_max, 64);
}

FIXTURE_TEST(the_next_daemon_has_the_enrollments_that_have_not_ended)
{
	start_chain(4);
	for (size_t i = 0; i < 3; i++) {
		OK(enroll(chain[i], i + 1));
	}
	assert_true(enrollments_end(table, 2));
	enrollments_free(table);
	table = enrollments_new(takeover_state);
	assert_int_equal(locks_of(chain[3]), 31);
	assert_int_equal(holding_use(HOLDING_ENROLLMENTS).top_uid, USER);
}

/* The enrollment takes the last descriptor, so none is left to identify its process. */
FIXTURE_TEST(a_process_that_cannot_be_identified_stays_enrolled)
{
	struct rlimit limit;
	int last;

	start_chain(2);
	OK(enroll(chain[0], 1));
	enrollments_free(table);
	last = dup(STDOUT_FILENO);
	OK(close(last));
	OK(getrlimit(RLIMIT_NOFILE, &limit));
	OK(setrlimit(RLIMIT_NOFILE,
		     &(struct rlimit){(rlim_t)last + 1, limit.rlim_max}));
	table = enrollments_new(takeover_state);
	OK(setrlimit(RLIMIT_NOFILE, &limit));
	assert_int_equal(locks_of(chain[1]), 1);
}

FIXTURE_TEST(a_process_that_cannot_be_opened_stays_enrolled)
{
	struct rlimit limit;

	start_chain(2);
	OK(enroll(chain[0], 1));
	enrollments_free(table);
	OK(getrlimit(RLIMIT_NOFILE, &limit));
	OK(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, limit.rlim_max}));
	table = enrollments_new(takeover_state);
	OK(setrlimit(RLIMIT_NOFILE, &limit));
	assert_int_equal(locks_of(chain[1]), 1);
	assert_int_equal(locks_of(chain[0]), 0);
	end(0);
	assert_int_equal(locks_of(chain[1]), 0);
}

FIXTURE_TEST(a_process_that_cannot_be_read_stays_enrolled)
{
	start_chain(2);
	OK(enroll(chain[0], 1));
	assert_int_equal(locks_of(chain[1]), 1);
	failing_read = reads + 2; /* the first is of the caller */
	assert_int_equal(locks_of(chain[1]), 1);
}

FIXTURE_TEST(another_process_with_the_same_number_is_not_enrolled)
{
	uint32_t slot = 0;
	struct {
		struct fs_run_lock lock;
		uint64_t identity;
	} *record;

	start_chain(2);
	OK(enroll(chain[0], 1));
	enrollments_free(table);
	record = takeover_state_next(takeover_state, TAKEOVER_STATE_ENROLLMENTS,
				     &slot);
	record->identity++;
	table = enrollments_new(takeover_state);
	assert_int_equal(locks_of(chain[1]), 0);
}

FIXTURE_TEST(a_caller_that_exits_during_its_enrollment_holds_nothing)
{
	int error = ESRCH;

	victim = 0;
	for (unsigned at = 1; error != 0; at++) {
		start_chain(1);
		fatal_read = reads + at;
		error = enroll(chain[0], 1);
		assert_true(error == 0 || (error == ESRCH && chain[0] == 0));
		assert_int_equal(holding_use(HOLDING_ENROLLMENTS).total,
				 error == 0);
		assert_int_equal(enrollments_has(table, 1), error == 0);
	}
}

static void enroll_too(void)
{
	OK(enroll(chain[0], 1));
}

FIXTURE_TEST(two_threads_enroll_their_process_once)
{
	start_chain(1);
	meanwhile = enroll_too;
	for (unsigned at = 1; reads >= slow_read; at++) {
		slow_read = reads + at;
		OK(enroll(chain[0], 1));
		assert_int_equal(holding_use(HOLDING_ENROLLMENTS).total, 1);
		assert_true(enrollments_end(table, 1));
	}
}

static void search_and_end_the_inner_run(void)
{
	assert_int_equal(locks_of(chain[3]), 21);
	assert_true(enrollments_end(table, 2));
}

FIXTURE_TEST(a_slow_read_holds_nobody_up)
{
	start_chain(4);
	OK(enroll(chain[0], 1));
	meanwhile = search_and_end_the_inner_run;
	for (unsigned at = 1; reads >= slow_read; at++) {
		uint64_t locks;

		OK(enroll(chain[1], 2));
		slow_read = reads + at;
		locks = locks_of(chain[3]);
		assert_true(locks == 21 || locks == 1);
	}
}
