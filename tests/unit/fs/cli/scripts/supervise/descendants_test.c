/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: every process below a subreaper is found and killed, however it was
 * started, and no other process is. */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os/proc.h"
#include "base/thread.h"
#include "fs/cli/scripts/supervise/descendants.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"

enum { HOPS_MAX = 10000, DEATHS = 100 };

static struct descendants d;
static int
	ready[2]; /* a pipe: each process writes a byte when it is in place */

static bool lacks_lists; /* as on a kernel without CONFIG_PROC_CHILDREN */
static bool has_missed_a_list;

FILE *__real_fopen(const char *path, const char *mode);
FILE *__wrap_fopen(const char *path, const char *mode);

FILE *__wrap_fopen(const char *path, const char *mode)
{
	if (lacks_lists && strstr(path, "/children") != nullptr) {
		has_missed_a_list = true;
		errno = ENOENT;
		return nullptr;
	}
	return __real_fopen(path, mode);
}

static int setup(void **)
{
	d = (struct descendants){.root = proc_own_id()};
	return prctl(PR_SET_CHILD_SUBREAPER, 1) | pipe(ready);
}

static int setup_scan(void **)
{
	lacks_lists = true;
	return 0;
}

[[noreturn]] static void stay(void)
{
	alarm((unsigned)deadline_seconds());
	CHECK(write(ready[1], "", 1) == 1);
	for (;;) {
		pause();
	}
}

static void *fork_in_thread(void *)
{
	sigset_t none;

	if (fork() == 0) {
		sigemptyset(&none);
		sigprocmask(SIG_SETMASK, &none, nullptr);
	}
	stay();
}

/* Start three processes: a child, and its child and grandchild in a new session. */
static pid_t start_family(void)
{
	pid_t pid = fork();
	pthread_t thread;
	char byte;

	if (pid == 0) {
		if (fork() == 0) {
			setsid();
			thread_start(&thread, nullptr, fork_in_thread, nullptr);
		}
		stay();
	}
	for (int i = 0; i < 4; i++) {
		assert_int_equal(read(ready[0], &byte, 1), 1);
	}
	return pid;
}

static size_t count_listed(void)
{
	struct pid_set all;
	size_t count;

	descendants_list(&d, &all);
	count = all.count;
	pid_set_deinit(&all);
	return count;
}

/* Return how many have died of SIGKILL. */
static int kill_all(void)
{
	int count = 0;
	int status;

	while (descendants_kill(&d).count > 0) {
		while (waitpid(-1, &status, WNOHANG) > 0) {
			count += WIFSIGNALED(status) &&
				 WTERMSIG(status) == SIGKILL;
		}
	}
	return count;
}

TEST(signal_reaches_other_sessions_and_children_of_threads)
{
	struct pid_set all;
	int status;

	start_family();
	descendants_list(&d, &all);
	assert_int_equal(all.count, 3);
	descendants_signal(&d, &all, SIGTERM);
	for (int i = 0; i < 3; i++) {
		assert_true(wait(&status) > 0);
		assert_int_equal(WTERMSIG(status), SIGTERM);
	}
	assert_int_equal(count_listed(), 0);
	pid_set_deinit(&all);
}

TEST(spared_process_protects_its_descendants)
{
	pid_set_add(&d.spared, start_family());
	start_family();
	assert_int_equal(kill_all(), 3);
	pid_set_deinit(&d.spared);
	assert_int_equal(count_listed(), 3);
	assert_int_equal(kill_all(), 3);
}

/* The orphans move to the subreaper, whose children may have been listed already. */
TEST(orphans_of_a_dying_process_are_listed)
{
	for (int i = 0; i < DEATHS; i++) {
		kill(start_family(), SIGKILL);
		assert_int_equal(count_listed(), 3);
		assert_int_equal(kill_all(), 3);
	}
}

TEST(process_that_keeps_changing_its_id_is_caught)
{
	char byte;

	if (fork() == 0) {
		for (int i = 0; i < HOPS_MAX && fork() == 0; i++) {
			setsid();
			CHECK(i != 10 || write(ready[1], "", 1) == 1);
		}
		_exit(0);
	}
	assert_int_equal(read(ready[0], &byte, 1), 1);
	assert_true(kill_all() > 0);
	assert_int_equal(waitpid(-1, nullptr, WNOHANG), -1);
}

int main(void)
{
	return unit_run(setup, nullptr) + unit_run(setup_scan, nullptr) ||
	       !has_missed_a_list;
}
