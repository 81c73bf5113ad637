/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an operation with a caller fence is applied only while the session of its
 * entry holds each lock of the fence, however the lock has ended. */
#include <errno.h>
#include <stddef.h>

#include "fs/tree/lock/lock.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

#define OK(call) assert_int_equal(call, 0)

enum { SESSION = 7, HANDLE = 20 };

static struct tree_fixture fixture;
static uint64_t lock_file, file;
static struct fs_op append;

static void set_lock(uint64_t ino, uint32_t flags, enum fs_lock_type type)
{
	struct fs_lock lock = {.type = type,
			       .flags = flags,
			       .last = FS_LOCK_END,
			       .owner = HANDLE,
			       .handle = HANDLE,
			       .ticket = fixture.index};
	struct fs_op op = {.kind = FS_OP_LOCK, .ino = ino};
	struct buffer data = {};

	fs_lock_encode(&lock, &data);
	op.data = buffer_bytes(&data);
	OK(fixture_apply(&fixture, &op));
	buffer_deinit(&data);
}

static void lock_and_require(uint64_t ino)
{
	set_lock(ino, FS_LOCK_FLOCK, FS_EXCLUSIVE);
	fs_caller_fence_add(&append.caller_fence,
			    (struct fs_run_lock){ino, HANDLE});
}

static void apply_to_run(enum fs_op_kind kind)
{
	struct fs_op op = {.kind = kind, .ino = lock_file, .handle = HANDLE};

	OK(fixture_apply(&fixture, &op));
}

/* A run has begun, and has appended one byte. */
static int set_up(void **)
{
	fixture_open(&fixture);
	fixture.level = FS_LEVEL_CONDITIONS;
	fixture.session = SESSION;
	lock_file = GIVEN_FILE(&fixture, FS_ROOT, "lock");
	file = GIVEN_FILE(&fixture, FS_ROOT, "f");
	append = (struct fs_op){.kind = FS_OP_WRITE,
				.flags = FS_APPEND,
				.ino = file,
				.data = bytes_of_text("a")};
	lock_and_require(lock_file);
	apply_to_run(FS_OP_RUN_BEGIN);
	OK(fixture_apply(&fixture, &append));
	return 0;
}

static int tear_down(void **)
{
	assert_sound(&fixture);
	fixture_close(&fixture);
	return 0;
}

static void THEN_IT_IS_FENCED(void)
{
	assert_int_equal(fixture_apply(&fixture, &append), EIO);
	assert_content(&fixture, file, "a");
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(a_change_fails_in_the_next_session)
{
	fixture_end_session(&fixture, SESSION);
	fixture.session = SESSION + 1;
	THEN_IT_IS_FENCED();
}

FIXTURE_TEST(a_change_that_arrives_after_the_end_of_its_run_fails)
{
	apply_to_run(FS_OP_RUN_END);
	THEN_IT_IS_FENCED();
}

FIXTURE_TEST(a_change_fails_after_an_unlock)
{
	set_lock(lock_file, FS_LOCK_FLOCK, FS_UNLOCKED);
	THEN_IT_IS_FENCED();
}

FIXTURE_TEST(only_an_exclusive_flock_lock_counts)
{
	apply_to_run(FS_OP_RUN_END);
	set_lock(lock_file, FS_LOCK_FLOCK, FS_SHARED);
	set_lock(lock_file, 0, FS_EXCLUSIVE);
	THEN_IT_IS_FENCED();
}

FIXTURE_TEST(the_lock_of_another_handle_does_not_count)
{
	append.caller_fence.locks[0].handle = HANDLE + 2;
	THEN_IT_IS_FENCED();
}

FIXTURE_TEST(a_lock_file_may_be_renamed_but_not_deleted)
{
	struct fs_op rename = {.kind = FS_OP_RENAME,
			       .dir = FS_ROOT,
			       .name = bytes_of_text("lock"),
			       .new_dir = FS_ROOT,
			       .new_name = bytes_of_text("other")};
	struct fs_op unlink = {.kind = FS_OP_UNLINK,
			       .dir = FS_ROOT,
			       .name = bytes_of_text("other"),
			       .caller_fence = append.caller_fence};

	OK(fixture_apply(&fixture, &rename));
	OK(fixture_apply(&fixture, &unlink));
	THEN_IT_IS_FENCED();
}

FIXTURE_TEST(each_lock_of_a_full_fence_is_needed)
{
	uint64_t last = 0;

	for (char name[] = "1"; name[0] <= '7'; name[0]++) {
		last = GIVEN_FILE(&fixture, FS_ROOT, name);
		lock_and_require(last);
	}
	OK(fixture_apply(&fixture, &append));
	set_lock(last, FS_LOCK_FLOCK, FS_UNLOCKED);
	assert_int_equal(fixture_apply(&fixture, &append), EIO);
	assert_content(&fixture, file, "aa");
}

FIXTURE_TEST(a_fence_with_too_many_locks_is_never_passed)
{
	for (char name[] = "1"; name[0] <= '8'; name[0]++) {
		lock_and_require(GIVEN_FILE(&fixture, FS_ROOT, name));
	}
	THEN_IT_IS_FENCED();
}

FIXTURE_TEST(the_fence_needs_level_5)
{
	assert_int_equal(fs_op_level(&append), 5);
}
