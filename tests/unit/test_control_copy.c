/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the steps of an apply take effect only with their commit, and a step
 * that is out of order or beyond a limit is refused. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "fs/control/copy.h"
#include "tests/lib/controlkit.h"

static const struct copy_step begin = {
	.kind = COPY_BEGIN, .name = "/", .mode = S_IFDIR};
static const struct copy_step make = {
	.kind = COPY_MAKE, .depth = 1, .name = "new", .mode = S_IFREG};
static const struct copy_step commit = {.kind = COPY_COMMIT};

static int ask(struct client *client, const struct copy_step *step)
{
	struct message_request request;

	copy_step_encode(step, &request);
	assert_int_equal(client_send(client, &request), 0);
	return controlkit_receive(client, NULL);
}

static struct client *connect_at(const struct world *w, const char *level)
{
	setenv("FAKE_KV_LEVEL", level, 1);
	return controlkit_connect(w);
}

static void nothing_changes_before_the_commit(void **state)
{
	struct client *client = connect_at(*state, "4");

	assert_int_equal(controlkit_set(*state, "/old", "text"), 0);
	assert_int_equal(ask(client, &begin), 0);
	assert_int_equal(ask(client, &make), 0);
	controlkit_assert_content(*state, "/old", "text");
	assert_int_equal(controlkit_do(*state, "get", "/new"), ENOENT);
	assert_int_equal(ask(client, &commit), 0);
	assert_int_equal(controlkit_do(*state, "get", "/old"), ENOENT);
	assert_int_equal(controlkit_do(*state, "get", "/new"), 0);
	client_close(client);
}

static void change(const struct world *w, struct fs_op op)
{
	assert_int_equal(controlkit_apply(w, &op), 0);
}

static void a_folder_that_was_moved_away_keeps_its_content(void **state)
{
	const struct fs_op make_app = {.kind = FS_OP_MKDIR,
				       .dir = FS_ROOT,
				       .name = bytes_of_text("app")};
	struct client *client = connect_at(*state, "4");
	struct copy_step begin_app = begin;

	begin_app.name = "/app";
	change(*state, make_app);
	assert_int_equal(controlkit_set(*state, "/app/old", "text"), 0);
	assert_int_equal(ask(client, &begin_app), 0);
	change(*state, (struct fs_op){.kind = FS_OP_RENAME,
				      .dir = FS_ROOT,
				      .name = bytes_of_text("app"),
				      .new_dir = FS_ROOT,
				      .new_name = bytes_of_text("saved")});
	change(*state, make_app);
	assert_int_equal(ask(client, &commit), EBUSY);
	controlkit_assert_content(*state, "/saved/old", "text");
	client_close(client);
}

static void a_lower_level_refuses(void **state)
{
	struct client *client = connect_at(*state, "3");

	assert_int_equal(ask(client, &begin), EOPNOTSUPP);
	client_close(client);
}

static void nothing_is_committed_after_a_wrong_step(void **state)
{
	const struct copy_step wrong[] = {
		begin,
		{.kind = COPY_COMMIT + 1},
		{.kind = COPY_WRITE, .depth = 1},
		{.kind = COPY_MAKE, .depth = 0, .name = "a", .mode = S_IFREG},
		{.kind = COPY_MAKE, .depth = 2, .name = "a", .mode = S_IFREG},
		{.kind = COPY_MAKE, .depth = 257, .name = "a", .mode = S_IFREG},
		{.kind = COPY_MAKE, .depth = 1, .name = "a/b", .mode = S_IFREG},
	};
	struct client *client = connect_at(*state, "4");

	for (size_t i = 0; i < COUNT_OF(wrong); i++) {
		assert_int_equal(ask(client, &begin), 0);
		assert_int_equal(ask(client, &wrong[i]), EINVAL);
		assert_int_equal(ask(client, &commit), EINVAL);
	}
	assert_int_equal(controlkit_do(*state, "apply", "/"), EINVAL);
	client_close(client);
}

static void one_name_too_many_is_refused_at_once(void **state)
{
	struct kv_reader *r = kv_newest(((struct world *)*state)->kv);
	struct copy copy = {0};

	assert_int_equal(copy_take(&copy, r, &begin), 0);
	copy_applied(&copy, &(struct fs_attr){.ino = 2});
	for (int i = 0; i < 1024; i++) {
		assert_int_equal(copy_take(&copy, r, &make), 0);
	}
	assert_int_equal(copy_take(&copy, r, &make), -E2BIG);
}

static void a_missing_folder_may_have_more_names(void **state)
{
	struct kv_reader *r = kv_newest(((struct world *)*state)->kv);
	struct copy_step begin_missing = begin;
	struct copy copy = {0};

	begin_missing.name = "/missing";
	assert_int_equal(copy_take(&copy, r, &begin_missing), 0);
	copy_applied(&copy, &(struct fs_attr){.ino = 2});
	copy_applied(&copy, &(struct fs_attr){.ino = 3, .mode = S_IFDIR});
	for (int i = 0; i < 1025; i++) {
		assert_int_equal(copy_take(&copy, r, &make), 0);
	}
}

#define TEST(name)                                                             \
	cmocka_unit_test_setup_teardown(name, controlkit_setup,                \
					controlkit_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(nothing_changes_before_the_commit),
		TEST(a_folder_that_was_moved_away_keeps_its_content),
		TEST(a_lower_level_refuses),
		TEST(nothing_is_committed_after_a_wrong_step),
		TEST(one_name_too_many_is_refused_at_once),
		TEST(a_missing_folder_may_have_more_names),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
