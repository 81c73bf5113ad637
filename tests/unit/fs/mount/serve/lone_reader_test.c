/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: one thread serves a program that reads alone, and nothing else waits for that thread. */
#include <fcntl.h>
#include <linux/fuse.h>
#include <stddef.h>

#include "fs/mount/serve/lone_reader.h"
#include "tests/lib/unit.h"

enum { THREAD = 2, OTHER_THREAD = 0, READER = 100 };

static struct lone_reader *lone;
static uint64_t now_ns;
static uint32_t open_flags;

/* Return whether THREAD is chosen after it has taken so many requests. */
static bool take(int count, uint32_t opcode, uint32_t caller)
{
	struct {
		struct fuse_in_header header;
		struct fuse_read_in body;
	} request = {{.opcode = opcode, .pid = caller}, {.flags = open_flags}};

	for (int i = 0; i < count; i++) {
		now_ns += 10000;
		lone_reader_count(lone, THREAD, &request.header, now_ns);
	}
	return lone_reader_has_chosen(lone, THREAD);
}

static int begin_streak(void **)
{
	open_flags = O_RDONLY;
	lone = lone_reader_new();
	assert_false(take(32, FUSE_READ, READER));
	assert_true(take(1, FUSE_READ, READER));
	return 0;
}

static int tear_down(void **)
{
	lone_reader_free(lone);
	return 0;
}

#define FIXTURE_TEST(name) TEST_WITH(name, begin_streak, tear_down)

FIXTURE_TEST(a_streak_lasts_over_many_files)
{
	assert_true(take(1, FUSE_RELEASE, 0));
	assert_true(take(1, FUSE_OPEN, READER));
}

FIXTURE_TEST(another_caller_gets_all_threads)
{
	assert_false(take(1, FUSE_READ, READER + 1));
	assert_false(take(100, FUSE_READ, 0));
}

FIXTURE_TEST(a_writer_gets_all_threads)
{
	assert_false(take(100, FUSE_WRITE, READER));
}

FIXTURE_TEST(direct_reads_get_all_threads)
{
	open_flags = O_DIRECT;
	assert_false(take(100, FUSE_READ, READER));
}

FIXTURE_TEST(slow_requests_get_all_threads)
{
	now_ns += 1000000;
	assert_false(take(1, FUSE_READ, READER));
}

FIXTURE_TEST(a_stuck_thread_is_relieved)
{
	lone_reader_await_turn(lone, OTHER_THREAD, -1);
	assert_false(lone_reader_has_chosen(lone, THREAD));
	assert_true(take(32, FUSE_READ, READER));
}

FIXTURE_TEST(no_thread_is_chosen_after_the_stop)
{
	lone_reader_stop(lone);
	assert_false(take(100, FUSE_READ, READER));
}
