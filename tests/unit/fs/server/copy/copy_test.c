/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an apply makes its path equal to one state of its source, or changes nothing,
 * whatever others do to either meanwhile. What cannot fit or is in use is refused beforehand. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/lock/lock.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/server/copy/upload.h"

static const struct server_fixture *w;
static struct upload u;

static int setup(void **state)
{
	int rc = server_fixture_setup(state);

	w = *state;
	assert_int_equal(upload_apply(w, "/app", "a=1 b=1 sub/ sub/c=1"), 0);
	return rc;
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, server_fixture_teardown)

static uint64_t ino_of(const char *path)
{
	struct fs_attr attr;

	return fs_resolve(kv_newest(w->kv), path, &attr) == 0 ? attr.ino : 0;
}

static void change(struct fs_op op)
{
	assert_int_equal(server_fixture_apply(w, &op), 0);
}

static void has(const char *path, const char *text)
{
	server_fixture_assert_content(w, path, text);
}

/* Return how many entries there have been since the last call. */
static uint64_t count_entries(void)
{
	static uint64_t last;
	uint64_t before = last;
	struct fs_attr clock;

	assert_int_equal(server_fixture_set(w, "/clock", "tick"), 0);
	assert_int_equal(fs_resolve(kv_newest(w->kv), "/clock", &clock), 0);
	last = clock.version;
	return last - before - 1;
}

/* Stop before the end of the second pass. */
static void begin_staging(const char *names)
{
	upload_open(&u, w, "/app", nullptr);
	upload_add_names(&u, names);
	assert_int_equal(upload_pass(&u), 0);
	assert_int_equal(u.response.exit_code, COPY_WANTS_PASS);
	assert_int_equal(upload_steps(&u), 0);
}

static int end_staging(void)
{
	int error = upload_commit(&u);

	if (error == 0 && u.response.exit_code == COPY_WANTS_PASS) {
		return upload_finish(&u);
	}
	upload_close(&u);
	return error;
}

FIXTURE_TEST(only_what_differs_is_proposed)
{
	uint64_t a = ino_of("/app/a"), sub = ino_of("/app/sub");
	uint64_t c = ino_of("/app/sub/c");

	count_entries();
	assert_int_equal(upload_apply(w, "/app", "a=1 b=1 sub/ sub/c=1"), 0);
	assert_int_equal(count_entries(), 0);
	assert_int_equal(upload_apply(w, "/app", "a=1 sub/ sub/c=2"), 0);
	assert_int_equal(count_entries(), 3);
	assert_int_equal(ino_of("/app/a"), a);
	assert_int_equal(ino_of("/app/b"), 0);
	assert_int_equal(ino_of("/app/sub"), sub);
	assert_int_not_equal(ino_of("/app/sub/c"), c);
	has("/app/sub/c", "2");
}

FIXTURE_TEST(nothing_changes_before_the_commit)
{
	begin_staging("a=2");
	has("/app/a", "1");
	has("/app/b", "1");
	assert_int_equal(end_staging(), 0);
	has("/app/a", "2");
}

/* The file b was kept, so only a would have been copied from the later state. */
FIXTURE_TEST(a_source_that_changes_between_the_passes_is_refused)
{
	struct buffer later = {};

	upload_open(&u, w, "/app", nullptr);
	buffer_append_bytes(&later, buffer_bytes(&u.steps));
	upload_add_names(&u, "a=2 b=1");
	assert_int_equal(upload_pass(&u), 0);
	buffer_deinit(&u.steps);
	u.steps = later;
	upload_add_names(&u, "a=2 b=3");
	assert_int_equal(upload_finish(&u), EBUSY);
	has("/app/a", "1");
}

FIXTURE_TEST(what_others_change_meanwhile_is_replaced_too)
{
	begin_staging("a=2 b=1 sub/ sub/c=1");
	assert_int_equal(server_fixture_set(w, "/app/b", "other"), 0);
	assert_int_equal(server_fixture_set(w, "/app/sub/new", "other"), 0);
	assert_int_equal(end_staging(), 0);
	has("/app/a", "2");
	has("/app/b", "1");
	assert_int_equal(ino_of("/app/sub/new"), 0);
}

static void append_to_log(void)
{
	change((struct fs_op){.kind = FS_OP_WRITE,
			      .flags = FS_APPEND,
			      .ino = ino_of("/app/b"),
			      .data = bytes_of_text("line"),
			      .origin = {.is_mount = true, .node = "n1"}});
}

FIXTURE_TEST(a_busy_log_does_not_keep_it_planning)
{
	int pass_count = 0;

	upload_open(&u, w, "/app", nullptr);
	upload_add_names(&u, "a=2 b=1");
	do {
		assert_true(++pass_count <= 6);
		assert_int_equal(upload_steps(&u), 0);
		append_to_log();
		assert_int_equal(upload_commit(&u), 0);
	} while (u.response.exit_code == COPY_WANTS_PASS);
	upload_close(&u);
	has("/app/a", "2");
	has("/app/b", "1");
}

/* Each rival changes b, which the last plan of the loser has kept. */
FIXTURE_TEST(two_applies_never_mix_however_often_one_loses)
{
	const char *const rivals[] = {"a=1 b=2", "a=1 b=1"};

	begin_staging("a=2 b=1");
	for (int i = 0; i < 9; i++) {
		assert_int_equal(upload_apply(w, "/app", rivals[i % 2]), 0);
		assert_int_equal(upload_commit(&u), 0);
		assert_int_equal(u.response.exit_code, COPY_WANTS_PASS);
		assert_int_equal(upload_steps(&u), 0);
	}
	assert_int_equal(end_staging(), 0);
	has("/app/a", "2");
	has("/app/b", "1");
}

FIXTURE_TEST(an_apply_elsewhere_costs_no_new_plan)
{
	begin_staging("a=2");
	assert_int_equal(upload_apply(w, "/other", "a=1"), 0);
	assert_int_equal(upload_commit(&u), 0);
	assert_int_equal(u.response.exit_code, COPY_DONE);
	upload_close(&u);
}

static void move_away(void)
{
	change((struct fs_op){.kind = FS_OP_RENAME,
			      .dir = FS_ROOT,
			      .name = bytes_of_text("app"),
			      .new_dir = FS_ROOT,
			      .new_name = bytes_of_text("saved")});
}

FIXTURE_TEST(a_directory_that_was_moved_away_keeps_its_content)
{
	begin_staging("a=2");
	move_away();
	assert_int_equal(end_staging(), 0);
	has("/saved/a", "1");
	has("/saved/b", "1");
	has("/app/a", "2");
}

FIXTURE_TEST(nothing_is_committed_after_a_wrong_step)
{
	const struct copy_step wrong[] = {
		{.kind = COPY_BEGIN, .mode = S_IFDIR},
		{.kind = COPY_LIMITS},
		{.kind = COPY_WRITE},
		{.kind = COPY_WRITE, .depth = 1},
		{.kind = COPY_MAKE, .depth = 0, .name = "a", .mode = S_IFREG},
		{.kind = COPY_MAKE, .depth = 2, .name = "a", .mode = S_IFREG},
		{.kind = COPY_MAKE, .depth = 257, .name = "a", .mode = S_IFREG},
		{.kind = COPY_MAKE, .depth = 1, .name = "a/b", .mode = S_IFREG},
		{.kind = COPY_MAKE, .depth = 1, .name = "..", .mode = S_IFDIR},
	};

	for (size_t i = 0; i < COUNT_OF(wrong); i++) {
		upload_open(&u, w, "/app", nullptr);
		assert_int_equal(upload_steps(&u), 0);
		assert_int_equal(upload_ask(&u, wrong[i]), EINVAL);
		assert_int_equal(upload_commit(&u), EINVAL);
		upload_close(&u);
	}
	has("/app/a", "1");
}

/* --- Files in use --------------------------------------------------------- */

static void lock(const char *path, enum fs_lock_type type)
{
	const struct fs_lock wanted = {.type = type,
				       .flags = FS_LOCK_FLOCK,
				       .last = FS_LOCK_END,
				       .owner = 1,
				       .handle = 1,
				       .ticket = 1};
	struct buffer data = {};

	fs_lock_encode(&wanted, &data);
	change((struct fs_op){.kind = FS_OP_LOCK,
			      .ino = ino_of(path),
			      .data = buffer_bytes(&data)});
	buffer_deinit(&data);
}

FIXTURE_TEST(a_file_that_is_locked_during_the_copy_needs_a_confirmation)
{
	lock("/app/a", FS_SHARED);
	lock("/app/b", FS_EXCLUSIVE);
	begin_staging("a=2 b=1");
	lock("/app/sub/c", FS_EXCLUSIVE);
	assert_int_equal(end_staging(), EBUSY);
	assert_non_null(strstr(u.response.reason, " 1 file in use"));
	assert_non_null(strstr(u.response.reason, "/app/sub/c"));
	has("/app/a", "1");

	upload_open(&u, w, "/app", COPY_YES);
	upload_add_names(&u, "a=2");
	assert_int_equal(upload_finish(&u), 0);
	has("/app/a", "2");
}

FIXTURE_TEST(a_directory_may_be_moved_while_a_user_is_awaited)
{
	uint64_t saved;
	long views;

	upload_open(&u, w, "/app", COPY_YES);
	upload_add_names(&u, "a=2");
	assert_int_equal(upload_pass(&u), 0);
	assert_int_equal(upload_steps(&u), 0);
	lock("/app/a", FS_EXCLUSIVE);
	views = fake_kv_opened_views(w->kv);
	upload_send(&u, (struct copy_step){.kind = COPY_COMMIT});
	server_fixture_await_views(
		w, views + 2); /* each look for users opens one */
	move_away();
	saved = ino_of("/saved/a");
	assert_int_equal(upload_receive(&u), 0);
	assert_int_equal(ino_of("/saved/a"), saved);
	upload_close(&u);
}

/* --- Limited directories -------------------------------------------------- */

static void limit_inodes(uint64_t count)
{
	change((struct fs_op){.kind = FS_OP_QUOTA,
			      .ino = ino_of("/app/v"),
			      .limits = {0, count}});
}

static void given_a_limited_directory(void)
{
	assert_int_equal(upload_apply(w, "/app", "v/"), 0);
	limit_inodes(3);
	assert_int_equal(upload_apply(w, "/app", "v/ v/a=1 v/b=1 v/c=1"), 0);
}

FIXTURE_TEST(only_the_new_content_must_fit_into_a_limited_directory)
{
	given_a_limited_directory();
	assert_int_equal(upload_apply(w, "/app", "x=2 v/ v/a=2 v/d/ v/d/e=2"),
			 0);
	has("/app/x", "2");
	has("/app/v/d/e", "2");
	assert_int_equal(upload_apply(w, "/app/v", "a=3"), 0);
	assert_int_equal(upload_apply(w, "/app/v", "a=3 b=3 c=3"), 0);
	count_entries();
	assert_int_equal(upload_apply(w, "/app/v", "a=3 b=3 c=3 d=3"), ENOSPC);
	assert_int_equal(count_entries(), 0);
}

FIXTURE_TEST(above_a_limit_content_may_change_but_not_grow)
{
	given_a_limited_directory();
	limit_inodes(1);
	assert_int_equal(upload_apply(w, "/app/v", "a=1 b=1 c=1 d=1"), ENOSPC);
	assert_int_equal(upload_apply(w, "/app/v", "a=2 b=2 d=2"), 0);
}

FIXTURE_TEST(limits_that_are_set_meanwhile_hold)
{
	assert_int_equal(upload_apply(w, "/app", "v/"), 0);
	begin_staging("v/ v/a=1 v/b=1");
	limit_inodes(1);
	assert_int_equal(end_staging(), ENOSPC);
	assert_int_equal(ino_of("/app/v/a"), 0);
}
