/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the steps of an apply take effect only with their commit, and a step
 * that is out of order or beyond a limit is refused. A locked file keeps its inode
 * if it is unchanged, and is named in a warning otherwise. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/server/copy/copy.h"
#include "fs/server/copy/revision_walk.h"
#include "fs/tree/lock/lock.h"
#include "fs/tree/ops/staging.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/server/server_fixture.h"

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
	return server_fixture_receive(client, nullptr);
}

#define FIXTURE_TEST(name)                                                     \
	TEST_WITH(name, server_fixture_setup, server_fixture_teardown)

FIXTURE_TEST(nothing_changes_before_the_commit)
{
	struct client *client = server_fixture_connect(*state);

	assert_int_equal(server_fixture_set(*state, "/old", "text"), 0);
	assert_int_equal(ask(client, &begin), 0);
	assert_int_equal(ask(client, &make), 0);
	server_fixture_assert_content(*state, "/old", "text");
	assert_int_equal(server_fixture_do(*state, "get", "/new"), ENOENT);
	assert_int_equal(ask(client, &commit), 0);
	assert_int_equal(server_fixture_do(*state, "get", "/old"), ENOENT);
	assert_int_equal(server_fixture_do(*state, "get", "/new"), 0);
	client_close(client);
}

static void change(const struct server_fixture *w, struct fs_op op)
{
	assert_int_equal(server_fixture_apply(w, &op), 0);
}

FIXTURE_TEST(a_directory_that_was_moved_away_keeps_its_content)
{
	const struct fs_op make_app = {.kind = FS_OP_MKDIR,
				       .dir = FS_ROOT,
				       .name = bytes_of_text("app")};
	struct client *client = server_fixture_connect(*state);
	struct copy_step begin_app = begin;

	begin_app.name = "/app";
	change(*state, make_app);
	assert_int_equal(server_fixture_set(*state, "/app/old", "text"), 0);
	assert_int_equal(ask(client, &begin_app), 0);
	change(*state, (struct fs_op){.kind = FS_OP_RENAME,
				      .dir = FS_ROOT,
				      .name = bytes_of_text("app"),
				      .new_dir = FS_ROOT,
				      .new_name = bytes_of_text("saved")});
	change(*state, make_app);
	assert_int_equal(ask(client, &commit), EBUSY);
	server_fixture_assert_content(*state, "/saved/old", "text");
	client_close(client);
}

FIXTURE_TEST(nothing_is_committed_after_a_wrong_step)
{
	const struct copy_step wrong[] = {
		begin,
		{.kind = COPY_COMMIT + 1},
		{.kind = COPY_WRITE, .depth = 1},
		{.kind = COPY_MAKE, .depth = 0, .name = "a", .mode = S_IFREG},
		{.kind = COPY_MAKE, .depth = 2, .name = "a", .mode = S_IFREG},
		{.kind = COPY_MAKE, .depth = 257, .name = "a", .mode = S_IFREG},
	};
	struct client *client = server_fixture_connect(*state);

	for (size_t i = 0; i < COUNT_OF(wrong); i++) {
		assert_int_equal(ask(client, &begin), 0);
		assert_int_equal(ask(client, &wrong[i]), EINVAL);
		assert_int_equal(ask(client, &commit), EINVAL);
	}
	/* Only the tree refuses this name, so the commit may be the first to fail. */
	assert_int_equal(ask(client, &begin), 0);
	(void)ask(client, &(struct copy_step){.kind = COPY_MAKE,
					      .depth = 1,
					      .name = "a/b",
					      .mode = S_IFREG});
	assert_int_equal(ask(client, &commit), EINVAL);
	assert_int_equal(server_fixture_do(*state, "apply", "/"), EINVAL);
	client_close(client);
}

FIXTURE_TEST(one_name_too_many_is_refused_at_once)
{
	struct kv_reader *r = kv_newest(((struct server_fixture *)*state)->kv);
	struct copy copy = {};

	assert_int_equal(copy_take(&copy, r, &begin), 0);
	copy_staged(&copy, 2);
	for (int i = 0; i < 1024; i++) {
		assert_int_equal(copy_take(&copy, r, &make), 0);
	}
	assert_int_equal(copy_take(&copy, r, &make), -E2BIG);
	copy_deinit(&copy);
}

FIXTURE_TEST(a_missing_directory_may_have_more_names)
{
	struct kv_reader *r = kv_newest(((struct server_fixture *)*state)->kv);
	struct copy_step begin_missing = begin;
	struct copy copy = {};

	begin_missing.name = "/missing";
	assert_int_equal(copy_take(&copy, r, &begin_missing), 0);
	copy_staged(&copy, 2);
	for (int i = 0; i < 1025; i++) {
		assert_int_equal(copy_take(&copy, r, &make), 0);
	}
	copy_deinit(&copy);
}

/* --- Locked files --------------------------------------------------------- */

static uint64_t ino_of(const struct server_fixture *w, const char *path)
{
	struct fs_attr attr;

	assert_int_equal(fs_resolve(kv_newest(w->kv), path, &attr), 0);
	return attr.ino;
}

/* An empty file in the root, as `make` describes one. */
static uint64_t given_file(const struct server_fixture *w, const char *path)
{
	change(w, (struct fs_op){.kind = FS_OP_CREATE,
				 .dir = FS_ROOT,
				 .name = bytes_of_text(path + 1)});
	return ino_of(w, path);
}

static uint64_t given_lock(const struct server_fixture *w, uint64_t ino)
{
	const struct fs_lock lock = {.type = FS_EXCLUSIVE,
				     .flags = FS_LOCK_FLOCK,
				     .last = FS_LOCK_END,
				     .owner = 1,
				     .handle = 1,
				     .ticket = 1};
	struct buffer data = {};

	fs_lock_encode(&lock, &data);
	change(w, (struct fs_op){.kind = FS_OP_LOCK,
				 .ino = ino,
				 .data = buffer_bytes(&data)});
	buffer_deinit(&data);
	return ino;
}

static void given_text(const struct server_fixture *w, uint64_t ino,
		       uint64_t offset, const char *text)
{
	change(w, (struct fs_op){.kind = FS_OP_WRITE,
				 .ino = ino,
				 .offset = offset,
				 .data = bytes_of_text(text)});
}

static struct client *begin_in_root(const struct server_fixture *w)
{
	struct client *client = server_fixture_connect(w);

	change(w, (struct fs_op){.kind = FS_OP_BACKFILL});
	assert_int_equal(ask(client, &begin), 0);
	return client;
}

static void copy_file(struct client *client, const char *name, uint64_t offset,
		      const char *text)
{
	struct copy_step step = make;

	step.name = name;
	assert_int_equal(ask(client, &step), 0);
	step = (struct copy_step){.kind = COPY_WRITE,
				  .depth = 1,
				  .offset = offset,
				  .data = bytes_of_text(text)};
	assert_int_equal(ask(client, &step), 0);
}

/* Commit and close. The warning is lent until the next call. */
static const char *warning_of_commit(struct client *client)
{
	static struct message_response response;
	struct message_request request;

	copy_step_encode(&commit, &request);
	assert_int_equal(client_send(client, &request), 0);
	do {
		assert_int_equal(client_receive(client, &response), 0);
	} while (response.progress.is_present);
	assert_int_equal(response.error, 0);
	assert_false(response.more);
	client_close(client);
	return response.reason;
}

FIXTURE_TEST(a_file_that_is_locked_during_the_copy_is_kept)
{
	struct client *client = begin_in_root(*state);
	uint64_t locked = given_file(*state, "/locked");
	uint64_t plain = given_file(*state, "/plain");

	copy_file(client, "locked", 0, "");
	copy_file(client, "plain", 0, "");
	given_lock(*state, locked);
	assert_string_equal(warning_of_commit(client), "");
	assert_int_equal(ino_of(*state, "/locked"), locked);
	assert_int_not_equal(ino_of(*state, "/plain"), plain);
}

FIXTURE_TEST(all_data_is_compared_but_no_hole)
{
	const uint64_t far = 1ULL << 60;
	struct client *client = begin_in_root(*state);
	uint64_t same = given_lock(*state, given_file(*state, "/same"));
	uint64_t more = given_lock(*state, given_file(*state, "/more"));
	uint64_t end = given_lock(*state, given_file(*state, "/end"));

	given_text(*state, same, far, "a");
	given_text(*state, more, far, "a");
	given_text(*state, more, far / 2, "a");
	given_text(*state, end, far, "b");
	copy_file(client, "same", far, "a");
	copy_file(client, "more", far, "a");
	copy_file(client, "end", far, "a");
	assert_string_equal(
		warning_of_commit(client),
		"warning: replaced or removed 2 files while locked, "
		"so restart the holders: /more, /end; the undo cannot bring "
		"back 2 files: /more, /end");
	assert_int_equal(ino_of(*state, "/same"), same);
}

FIXTURE_TEST(a_file_with_other_attributes_is_not_kept)
{
	struct client *client = begin_in_root(*state);
	uint64_t ino = given_lock(*state, given_file(*state, "/lock"));

	change(*state, (struct fs_op){.kind = FS_OP_SETXATTR,
				      .ino = ino,
				      .name = bytes_of_text("user.a")});
	copy_file(client, "lock", 0, "");
	assert_non_null(strstr(warning_of_commit(client), ": /lock"));
	assert_int_not_equal(ino_of(*state, "/lock"), ino);
}

FIXTURE_TEST(the_warning_counts_all_files_and_fits)
{
	struct client *client = begin_in_root(*state);
	const char *warning;
	char path[16];

	for (int i = 0; i < 300; i++) {
		snprintf(path, sizeof path, "/%d", i);
		given_lock(*state, given_file(*state, path));
	}
	warning = warning_of_commit(client);
	assert_non_null(strstr(warning, " 300 files "));
	assert_non_null(strstr(warning, ", ..."));
}

FIXTURE_TEST(files_beyond_the_limit_are_replaced_and_named)
{
	struct client *client = begin_in_root(*state);
	uint64_t ino = given_lock(*state, given_file(*state, "/lock"));
	struct copy_step step = {
		.kind = COPY_MAKE, .depth = 1, .name = "sub", .mode = S_IFDIR};
	char name[16];

	change(*state, (struct fs_op){.kind = FS_OP_MKDIR,
				      .dir = FS_ROOT,
				      .name = bytes_of_text("sub")});
	copy_file(client, "lock", 0, "");
	assert_int_equal(ask(client, &step), 0);
	step = (struct copy_step){
		.kind = COPY_MAKE, .depth = 2, .name = name, .mode = S_IFREG};
	for (int i = 1; i <= 1024; i++) {
		snprintf(name, sizeof name, "%04d", i);
		change(*state, (struct fs_op){.kind = FS_OP_LINK,
					      .ino = ino,
					      .dir = ino_of(*state, "/sub"),
					      .name = bytes_of_text(name)});
		assert_int_equal(ask(client, &step), 0);
	}
	assert_string_equal(warning_of_commit(client),
			    "warning: replaced or removed 1 file while locked, "
			    "so restart the holders: /sub/1024");
	assert_int_equal(ino_of(*state, "/sub/1023"), ino);
}

static bool find_staging(void *context, const struct staging *h)
{
	((struct fs_attr *)context)->ino = h->ino;
	return false;
}

/* Do what the daemon does up to the commit. The steps only link. */
static void stage(const struct server_fixture *w, struct revision_walk *walk,
		  struct copy *copy)
{
	struct kv_reader *r = kv_newest(w->kv);
	struct fs_result linked = {};
	struct fs_attr staging;
	struct copy_step step;
	struct fs_op op;
	uint64_t number;

	assert_int_equal(revision_walk_next(walk, &step), 0);
	assert_int_equal(copy_take(copy, r, &step), 0);
	change(w, copy_stage_op(copy));
	assert_int_equal(staging_each(r, find_staging, &staging), 0);
	copy_staged(copy, staging.ino);
	while (step.kind != COPY_COMMIT) {
		assert_int_equal(revision_walk_next(walk, &step), 0);
		assert_int_equal(copy_take(copy, r, &step), 0);
	}
	while (step_queue_peek(&copy->queue, &op, &number)) {
		step_queue_proposed(&copy->queue, number);
		change(w, op);
		assert_int_equal(
			step_queue_applied(&copy->queue, number, &linked), 0);
	}
}

FIXTURE_TEST(a_restore_names_linked_files_that_change_meanwhile)
{
	const char *const paths[] = {"/same", "/written", "/removed"};
	const struct server_fixture *w = *state;
	struct buffer warning = {};
	struct fs_revisions revisions;
	struct copy copy = {};
	struct revision_walk *walk;
	struct kv_view *view;
	struct fs_revision_reader old_tree;

	change(w, (struct fs_op){.kind = FS_OP_BACKFILL});
	for (size_t i = 0; i < COUNT_OF(paths); i++) {
		given_text(w, given_file(w, paths[i]), 2 << 20, "a");
	}
	view = kv_view_open(w->kv);
	assert_int_equal(fs_revisions(&view->reader, &revisions), 0);
	assert_int_equal(fs_revision_reader_init(&old_tree, &view->reader,
						 revisions.present),
			 0);
	walk = revision_walk_new(&old_tree, "/");
	stage(w, walk, &copy);
	given_text(w, ino_of(w, "/written"), 0, "b");
	assert_int_equal(server_fixture_do(w, "rm", "/removed"), 0);
	change(w, copy_commit_op(&copy));
	revision_walk_review(walk, kv_newest(w->kv), copy.staging);
	revision_walk_describe_lost(walk, &warning);
	assert_string_equal(buffer_text(&warning),
			    "kept 2 files that changed or moved during the "
			    "restore: written, removed");
	buffer_deinit(&warning);
	copy_deinit(&copy);
	revision_walk_free(walk);
	kv_view_close(w->kv, view);
}

/* --- Limited directories -------------------------------------------------- */

static uint64_t given_named(const struct server_fixture *w,
			    enum fs_op_kind kind, const char *dir,
			    const char *name)
{
	struct fs_attr attr;

	change(w, (struct fs_op){kind, .dir = ino_of(w, dir),
				 .name = bytes_of_text(name)});
	assert_int_equal(fs_lookup(kv_newest(w->kv), ino_of(w, dir),
				   bytes_of_text(name), &attr),
			 0);
	return attr.ino;
}

/* /top has the limits of 4096 bytes and 3 inodes. It holds /top/app/f, whose data
 * ends with "x" at that size. */
static uint64_t given_full_directory(const struct server_fixture *w)
{
	uint64_t file;

	change(w, (struct fs_op){FS_OP_QUOTA,
				 .ino = given_named(w, FS_OP_MKDIR, "/", "top"),
				 .limits = {4096, 3}});
	given_named(w, FS_OP_MKDIR, "/top", "app");
	file = given_named(w, FS_OP_CREATE, "/top/app", "f");
	given_text(w, file, 4095, "x");
	return file;
}

static struct client *begin_in(const struct server_fixture *w, const char *path)
{
	struct client *client = server_fixture_connect(w);
	struct copy_step step = begin;

	step.name = path;
	assert_int_equal(ask(client, &step), 0);
	return client;
}

FIXTURE_TEST(a_locked_file_is_kept_in_a_full_directory)
{
	uint64_t file = given_lock(*state, given_full_directory(*state));
	struct client *client = begin_in(*state, "/top/app");

	copy_file(client, "f", 4095, "x");
	assert_string_equal(warning_of_commit(client), "");
	assert_int_equal(ino_of(*state, "/top/app/f"), file);
}

FIXTURE_TEST(a_file_that_gets_a_name_elsewhere_makes_no_room)
{
	struct fs_op link = {FS_OP_LINK, .ino = given_full_directory(*state),
			     .name = bytes_of_text("saved"),
			     .allowance = {0, 9}};
	struct client *client = begin_in(*state, "/top/app");

	copy_file(client, "f", 4095, "y");
	link.dir = ino_of(*state, "/top");
	change(*state, link);
	assert_int_equal(ask(client, &commit), ENOSPC);
	assert_int_equal(ino_of(*state, "/top/app/f"), link.ino);
	client_close(client);
}

FIXTURE_TEST(above_a_limit_content_may_shrink_but_not_grow)
{
	struct fs_op limit = {.kind = FS_OP_QUOTA};
	struct client *client;

	given_full_directory(*state);
	limit.ino = ino_of(*state, "/top");
	change(*state, limit);
	given_text(*state, given_named(*state, FS_OP_CREATE, "/top", "g"), 9000,
		   "x");
	limit.limits.bytes = 4096;
	change(*state, limit);
	client = begin_in(*state, "/top/app");
	copy_file(client, "f", 99, "y");
	assert_string_equal(warning_of_commit(client), "");
	client = begin_in(*state, "/top/app");
	copy_file(client, "f", 100, "y");
	assert_int_equal(ask(client, &commit), ENOSPC);
	client_close(client);
}

FIXTURE_TEST(limits_that_are_set_meanwhile_are_not_lost)
{
	struct fs_op limit = {FS_OP_QUOTA, .limits = {0, 3}};
	struct client *above, *itself;

	limit.ino = given_named(*state, FS_OP_MKDIR, "/", "top");
	above = begin_in(*state, "/");
	itself = begin_in(*state, "/top");
	change(*state, limit);
	assert_int_equal(ask(above, &commit), EXDEV);
	assert_int_equal(ask(itself, &commit), EXDEV);
	client_close(above);
	client_close(itself);
}
