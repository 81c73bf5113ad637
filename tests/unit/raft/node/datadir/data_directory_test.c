/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a data directory belongs to exactly one node. A node that never
 * became a member leaves nothing in it. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/mem.h"
#include "base/status.h"
#include "raft/node/datadir/data_directory.h"
#include "tests/lib/unit.h"

struct fixture {
	char top[32];
	char *data; /* does not exist yet */
};

static int setup(void **state)
{
	struct fixture *f = mem_zalloc(sizeof *f);

	strcpy(f->top, "/tmp/raftfs-test.XXXXXX");
	assert_non_null(mkdtemp(f->top));
	f->data = mem_printf("%s/data", f->top);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	int rc = directory_remove(f->top);

	mem_free(f->data);
	mem_free(f);
	return rc;
}

static void GIVEN_DIRECTORY(const struct fixture *f, mode_t mode)
{
	assert_int_equal(mkdir(f->data, 0700), 0);
	assert_int_equal(chmod(f->data, mode), 0);
}

static void GIVEN_FILE(const struct fixture *f, const char *name)
{
	char *path = mem_printf("%s/%s", f->data, name);
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	assert_true(fd >= 0);
	close(fd);
	mem_free(path);
}

static unsigned mode_of(const struct fixture *f)
{
	struct stat st;

	assert_int_equal(stat(f->data, &st), 0);
	return st.st_mode & 07777;
}

static int add(void *context, const char *name)
{
	buffer_printf(context, "%s ", name);
	return 0;
}

static void assert_holds(const struct fixture *f, const char *names)
{
	struct buffer found = {};

	assert_int_equal(directory_list(f->data, add, &found), 0);
	assert_string_equal(buffer_text(&found), names);
	buffer_deinit(&found);
}

#define assert_refused(f, expected, pattern)                                   \
	do {                                                                   \
		struct buffer said = {};                                       \
		struct data_directory refused;                                 \
		assert_int_equal(data_directory_open((f)->data, &refused,      \
						     &said),                   \
				 expected);                                    \
		assert_non_null(strstr(buffer_text(&said), pattern));          \
		assert_non_null(strstr(buffer_text(&said), (f)->data));        \
		buffer_deinit(&said);                                          \
	} while (0)

static void WHEN_OPENED(const struct fixture *f, struct data_directory *home)
{
	struct buffer said = {};

	if (data_directory_open(f->data, home, &said) != 0) {
		fail_msg("%s", buffer_text(&said));
	}
	buffer_deinit(&said);
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(a_missing_directory_is_created_and_removed_again)
{
	const struct fixture *f = *state;
	struct data_directory home;

	WHEN_OPENED(f, &home);
	assert_true(home.made && home.fresh);
	assert_int_equal(mode_of(f), 0700);
	GIVEN_FILE(f, "identity");
	GIVEN_FILE(f, "state-1");
	GIVEN_FILE(f, "lock");

	data_directory_clear(f->data, &home);

	assert_int_not_equal(access(f->data, F_OK), 0);
}

FIXTURE_TEST(an_empty_one_is_empty_again)
{
	const struct fixture *f = *state;
	struct data_directory home;
	char *log = mem_printf("%s/log", f->data);

	GIVEN_DIRECTORY(f, 0700);
	GIVEN_FILE(f, "lost+found");
	WHEN_OPENED(f, &home);
	assert_true(home.fresh && !home.made);
	GIVEN_FILE(f, "reserve");
	assert_int_equal(mkdir(log, 0700), 0);

	data_directory_clear(f->data, &home);

	assert_holds(f, "lost+found ");
	mem_free(log);
}

/* The text log may be the only record of why the node ended. */
FIXTURE_TEST(the_text_log_stays)
{
	const struct fixture *f = *state;
	struct data_directory home;

	WHEN_OPENED(f, &home);
	GIVEN_FILE(f, "raftfs.log");
	GIVEN_FILE(f, "identity");

	data_directory_clear(f->data, &home);

	assert_holds(f, "raftfs.log ");
	WHEN_OPENED(f, &home);
	assert_true(home.fresh);
}

/* A node checks for space before it has an identity. */
FIXTURE_TEST(the_directory_of_an_interrupted_first_start_is_fresh)
{
	const struct fixture *f = *state;
	struct data_directory home;

	GIVEN_DIRECTORY(f, 0700);
	GIVEN_FILE(f, "lock");
	GIVEN_FILE(f, "reserve-trial");
	WHEN_OPENED(f, &home);
	assert_true(home.fresh);
	data_directory_clear(f->data, &home);
	assert_holds(f, "");
}

FIXTURE_TEST(one_with_an_identity_is_not_fresh)
{
	const struct fixture *f = *state;
	struct data_directory home;

	GIVEN_DIRECTORY(f, 0700);
	GIVEN_FILE(f, "identity");
	GIVEN_FILE(f, "notes of the administrator");
	WHEN_OPENED(f, &home);
	assert_false(home.fresh || home.made);
}

/* A restoration creates the state before the node exists. */
FIXTURE_TEST(one_with_a_state_is_not_fresh)
{
	const struct fixture *f = *state;
	struct data_directory home;

	GIVEN_DIRECTORY(f, 0700);
	GIVEN_FILE(f, "unfinished");
	GIVEN_FILE(f, "state-1");
	WHEN_OPENED(f, &home);
	assert_false(home.fresh);
}

FIXTURE_TEST(what_is_not_ours_is_left_alone)
{
	const struct fixture *f = *state;

	GIVEN_DIRECTORY(f, 0755);
	GIVEN_FILE(f, "thesis.tex");

	assert_refused(f, STATUS_FOREIGN, "holds 'thesis.tex'");
	assert_holds(f, "thesis.tex ");
	assert_int_equal(mode_of(f), 0755);
}

FIXTURE_TEST(a_directory_writable_by_others_is_refused)
{
	const struct fixture *f = *state;

	GIVEN_DIRECTORY(f, 01777);
	assert_refused(f, STATUS_DENIED, "(mode 1777): chmod 700 it");
	assert_int_equal(chmod(f->data, 0770), 0);
	assert_refused(f, STATUS_DENIED, "(mode 0770): chmod 700 it");
	assert_int_equal(mode_of(f), 0770);
}

FIXTURE_TEST(a_directory_readable_by_others_is_made_private)
{
	const struct fixture *f = *state;
	struct data_directory home;

	GIVEN_DIRECTORY(f, 0755);
	WHEN_OPENED(f, &home);
	assert_int_equal(mode_of(f), 0700);
}

FIXTURE_TEST(a_file_is_no_directory)
{
	const struct fixture *f = *state;
	int fd = open(f->data, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	close(fd);
	assert_refused(f, STATUS_INVALID, "Not a directory");
}

/* Append the names of the files that were removed, in order. */
static void read_removed(int watch, struct buffer *names)
{
	alignas(struct inotify_event) char events[4096];
	ssize_t size = read(watch, events, sizeof events);
	const struct inotify_event *e;

	assert_true(size > 0);
	for (const char *at = events; at < events + size;
	     at += sizeof *e + e->len) {
		e = (const void *)at;
		if (e->len >
		    0) { /* otherwise it is about the directory itself */
			buffer_printf(names, "%s ", e->name);
		}
	}
}

/* A power cut may interrupt the removal at any point, and a log without an
 * identity is refused. */
FIXTURE_TEST(the_identity_goes_after_the_log)
{
	static const char *const names[] = {"log",	 "identity", "promise",
					    "committed", "notes",    "state-1",
					    "state-2",	 "state-3",  "state-4"};
	const struct fixture *f = *state;
	struct data_directory home;
	struct buffer removed = {};
	int watch = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);

	WHEN_OPENED(f, &home);
	for (size_t i = 0; i < COUNT_OF(names); i++) {
		GIVEN_FILE(f, names[i]);
	}
	assert_true(inotify_add_watch(watch, f->data, IN_DELETE) >= 0);

	data_directory_clear(f->data, &home);

	read_removed(watch, &removed);
	assert_string_equal(strstr(buffer_text(&removed), "identity"),
			    "identity ");
	buffer_deinit(&removed);
	close(watch);
}
