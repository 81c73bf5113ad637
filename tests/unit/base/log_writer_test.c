/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a thread that logs never waits for the reader of the log. When the
 * reader resumes, a message marks the place where lines were lost. */
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log_writer.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"

enum {
	BURST = 20000, /* lines; more than the queue and any socket hold */
	SKIPPED = 77,
};

static void say_burst(void)
{
	for (int i = 0; i < BURST; i++) {
		log_info("line=%d of many that nobody reads for a while", i);
	}
}

/* Run `what` in a child process. An alarm ends the child if it hangs. */
static void run(int (*what)(void))
{
	int status = -1;
	pid_t child = fork();

	if (child == 0) {
		(void)alarm((unsigned)deadline_seconds());
		log_setup("n1", LOG_LEVEL_INFO);
		_exit(what());
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	if (WIFEXITED(status) && WEXITSTATUS(status) == SKIPPED) {
		skip();
	}
	assert_true(WIFEXITED(status));
	assert_int_equal(WEXITSTATUS(status), 0);
}

/* The lines are numbered. The reader expects consecutive lines from the first
 * on, then one that says how many are missing, and then the last. */
struct reader {
	int next;
	int missing;
	bool has_last;
};

static void read_line(struct reader *r, const char *line)
{
	const char *number = strstr(line, "line=");
	const char *missing = strstr(line, " lines are missing here");

	if (number != nullptr) {
		CHECK(atoi(number + 5) == r->next);
		r->next++;
	} else if (missing != nullptr) {
		while (missing[-1] >= '0' && missing[-1] <= '9') {
			missing--;
		}
		r->missing = atoi(missing);
		CHECK(r->next + r->missing == BURST);
	} else if (strstr(line, "the last") != nullptr) {
		r->has_last = true;
	}
}

/* --- A system log that hangs ---------------------------------------------- */

/* Create a /dev/log private to this process. Return -1 if that is not
 * allowed. */
static int make_system_log(void)
{
	struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = "/dev/log"};
	int fd = socket(AF_UNIX, SOCK_DGRAM, 0);

	if (unshare(CLONE_NEWNS) != 0) {
		return -1;
	}
	if (mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0 ||
	    mount("none", "/dev", "tmpfs", 0, nullptr) != 0) {
		return -1;
	}
	CHECK(bind(fd, (const struct sockaddr *)&at, sizeof at) == 0);
	return fd;
}

static int log_to_a_hanging_system_log(void)
{
	struct reader r = {};
	int fd = make_system_log();
	char line[2048];

	if (fd < 0) {
		return SKIPPED;
	}
	log_to_syslog();
	say_burst();
	while (r.missing == 0) {
		ssize_t size = recv(fd, line, sizeof line - 1, 0);

		CHECK(size > 0);
		line[size] = 0;
		read_line(&r, line);
		if (r.missing > 0) {
			log_info("the last");
		}
	}
	CHECK(recv(fd, line, sizeof line - 1, 0) > 0);
	CHECK(strstr(line, "n1: the last") != nullptr);
	return 0;
}

TEST(a_system_log_that_hangs_holds_up_nobody)
{
	run(log_to_a_hanging_system_log);
}

/* --- A pipe that nobody reads --------------------------------------------- */

static int log_to_a_full_pipe(void)
{
	struct reader r = {};
	char line[2048];
	int ends[2];
	FILE *in;

	CHECK(pipe(ends) == 0);
	CHECK(dup2(ends[1], STDERR_FILENO) == STDERR_FILENO);
	in = fdopen(ends[0], "r");
	log_start();
	say_burst();
	while (!r.has_last) {
		CHECK(fgets(line, sizeof line, in) != nullptr);
		read_line(&r, line);
		if (strstr(line, "missing") != nullptr) {
			log_info("the last");
		}
	}
	CHECK(r.missing > 0);
	return 0;
}

TEST(a_pipe_that_nobody_reads_holds_up_nobody)
{
	run(log_to_a_full_pipe);
}

/* The process must exit although the pipe is never read. */
static int die_with_a_full_pipe(void)
{
	int ends[2];

	CHECK(pipe(ends) == 0);
	CHECK(dup2(ends[1], STDERR_FILENO) == STDERR_FILENO);
	log_start();
	say_burst();
	exit(0);
}

TEST(a_process_exits_although_its_lines_are_not_read)
{
	run(die_with_a_full_pipe);
}
