/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a background daemon has a log file that says why it died. The file
 * never exceeds its size limit, and only its owner has access. No name in a
 * message can forge a line or steer a terminal. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/log.h"
#include "tests/lib/unit.h"

struct fixture {
	char path[32];
	int directory;
};

static int setup(void **state)
{
	static struct fixture h;

	strcpy(h.path, "/tmp/raftfs-log-XXXXXX");
	assert_non_null(mkdtemp(h.path));
	h.directory = open(h.path, O_RDONLY | O_DIRECTORY);
	assert_true(h.directory >= 0);
	*state = &h;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *h = *state;

	(void)unlinkat(h->directory, "raftfs.log", 0);
	(void)unlinkat(h->directory, "raftfs.log.old", 0);
	close(h->directory);
	return rmdir(h->path);
}

static struct stat stat_of(struct fixture *h, const char *name)
{
	struct stat st = {};

	assert_int_equal(fstatat(h->directory, name, &st, 0), 0);
	return st;
}

static void read_whole(struct fixture *h, const char *name, struct buffer *out)
{
	int fd = openat(h->directory, name, O_RDONLY);
	ssize_t got;

	assert_true(fd >= 0);
	buffer_reset(out);
	do {
		got = read(fd, buffer_reserve(out, 65536), 65536);
		assert_true(got >= 0);
		buffer_grow(out, (size_t)got);
	} while (got > 0);
	close(fd);
}

/* Run `what` in a child process, where it may redirect stderr. */
static void run(struct fixture *h, void (*what)(void), int expected)
{
	int status = -1;
	pid_t child = fork();

	if (child == 0) {
		log_setup("n1", LOG_LEVEL_INFO);
		if (log_to_file(h->directory, "raftfs.log") != 0) {
			_exit(99);
		}
		what();
		log_flush();
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(WIFEXITED(status) ? WEXITSTATUS(status)
					   : -WTERMSIG(status),
			 expected);
}

static void log_one(void)
{
	log_info("became leader term=3");
	log_debug("never said");
}
static void die_fatal(void)
{
	log_fatal("cannot write the log: No space left on device");
}
static void die_of_a_bug(void)
{
	int two = 2;

	CHECK(two == 3);
}
static void log_more_than_fits_twice(void)
{
	for (int i = 0; i < 3 * LIMIT_LOG_FILE_BYTES / 1000; i++) {
		log_info("%d %0960d", i, 0);
		if (i % 100 == 0) {
			log_flush(); /* a disk may be slower than this */
		}
	}
	log_info("the last");
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(lines_are_appended_for_the_owner_alone)
{
	struct fixture *h = *state;
	struct buffer text = {};
	const char *first;

	run(h, log_one, 0);
	run(h, log_one, 0);

	read_whole(h, "raftfs.log", &text);
	first = strstr(buffer_text(&text), " info n1: became leader term=3\n");
	assert_non_null(first);
	assert_non_null(strstr(first + 1, " info n1: became leader term=3\n"));
	assert_null(strstr(buffer_text(&text), "never"));
	assert_int_equal(stat_of(h, "raftfs.log").st_mode & 07777, 0600);
	buffer_deinit(&text);
}

static void log_before_and_after(struct fixture *h)
{
	log_to_syslog();
	log_info("state recovered");
	if (log_to_file(h->directory, "raftfs.log") != 0) {
		_exit(99);
	}
	log_info("became leader");
}

/* As after the daemon has executed itself again. */
FIXTURE_TEST(an_inherited_file_gets_each_early_line_once)
{
	struct fixture *h = *state;
	struct buffer text = {};
	const char *first;
	pid_t child = fork();

	if (child == 0) {
		dup2(openat(h->directory, "raftfs.log",
			    O_WRONLY | O_CREAT | O_APPEND, 0600),
		     STDERR_FILENO);
		log_setup("n1", LOG_LEVEL_INFO);
		log_to_syslog();
		log_error("damaged");
		log_info("state recovered");
		_exit(log_to_file(h->directory, "raftfs.log") != 0);
	}
	assert_int_equal(waitpid(child, nullptr, 0), child);

	read_whole(h, "raftfs.log", &text);
	first = strstr(buffer_text(&text), "damaged");
	assert_non_null(first);
	assert_null(strstr(first + 1, "damaged"));
	assert_non_null(strstr(first, "state recovered"));
	buffer_deinit(&text);
}

FIXTURE_TEST(lines_logged_before_the_open_come_first)
{
	struct fixture *h = *state;
	struct buffer text = {};
	const char *first;
	pid_t child = fork();

	if (child == 0) {
		log_setup("n1", LOG_LEVEL_INFO);
		log_before_and_after(h);
		log_flush();
		_exit(0);
	}
	assert_int_equal(waitpid(child, nullptr, 0), child);

	read_whole(h, "raftfs.log", &text);
	first = strstr(buffer_text(&text), " info n1: state recovered\n");
	assert_non_null(first);
	assert_non_null(strstr(first, " info n1: became leader\n"));
	buffer_deinit(&text);
}

FIXTURE_TEST(a_fatal_message_reaches_the_file)
{
	struct fixture *h = *state;
	struct buffer text = {};

	run(h, die_fatal, 1);
	run(h, die_of_a_bug, -SIGABRT);

	read_whole(h, "raftfs.log", &text);
	assert_non_null(strstr(buffer_text(&text),
			       " error n1: cannot write the log: No space "));
	assert_non_null(strstr(buffer_text(&text), "broken: two == 3\n"));
	buffer_deinit(&text);
}

static void log_odd_names(void)
{
	char newlines[2000] = "";

	log_info("cannot open %s", "a\nb\33[2J\302\233\377\342\200\256");
	log_info("cannot open %s", "\303\274 \\012");
	memset(newlines, '\n', sizeof newlines - 1);
	log_info("%s", newlines);
}

FIXTURE_TEST(names_in_messages_are_escaped)
{
	struct fixture *h = *state;
	struct buffer text = {};
	const char *last;

	run(h, log_odd_names, 0);

	read_whole(h, "raftfs.log", &text);
	assert_non_null(strstr(buffer_text(&text),
			       " n1: cannot open a\\012b\\033[2J\\302\\233\\377"
			       "\\342\\200\\256\n"));
	assert_non_null(strstr(buffer_text(&text),
			       " n1: cannot open \303\274 \\012\n"));
	/* A long line is cut off after a whole escape. */
	last = strstr(buffer_text(&text), " n1: \\012");
	assert_non_null(last);
	assert_in_range(strlen(last), 900, 1024);
	assert_string_equal(strchr(last, '\n') - 4, "\\012\n");
	buffer_deinit(&text);
}

FIXTURE_TEST(a_full_file_is_rotated)
{
	struct fixture *h = *state;
	struct buffer text = {};

	run(h, log_more_than_fits_twice, 0);

	read_whole(h, "raftfs.log", &text);
	assert_non_null(strstr(buffer_text(&text), " info n1: the last\n"));
	assert_true(text.size <= LIMIT_LOG_FILE_BYTES);
	read_whole(h, "raftfs.log.old", &text);
	assert_true(text.size <= LIMIT_LOG_FILE_BYTES);
	assert_true(text.size > LIMIT_LOG_FILE_BYTES - 1024);
	buffer_deinit(&text);
}

FIXTURE_TEST(disk_space_is_reserved_for_the_file)
{
	struct fixture *h = *state;
	int fd = openat(h->directory, "raftfs.log", O_WRONLY | O_CREAT, 0600);
	int rc = fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, 4096);
	struct stat st;

	close(fd);
	if (rc != 0) {
		skip(); /* nothing can be reserved in this file system */
	}
	run(h, log_one, 0);

	st = stat_of(h, "raftfs.log");
	assert_true(st.st_blocks * 512 >= LIMIT_LOG_FILE_BYTES);
	assert_true(st.st_size < 1024);
}
