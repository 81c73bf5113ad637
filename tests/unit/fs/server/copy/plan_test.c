/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a plan makes /app equal to its source, and gives new inodes only to the files that
 * differ. The source is /old, as a tag would be, and the plan is carried out on the tree. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/server/copy/plan.h"
#include "fs/server/copy/step_queue.h"
#include "fs/server/copy/tree_walk.h"
#include "fs/tree/lock/lock.h"
#include "fs/tree/records/quota.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture k;
static uint64_t app, old;
static struct plan *plan;
static struct step_queue queue;
static const char *excepted; /* below /app, or nullptr */

static int setup(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_UNDO;
	k.trial_work_max = 0;
	assert_int_equal(
		fixture_apply(&k, &(struct fs_op){.kind = FS_OP_BACKFILL}), 0);
	app = GIVEN_DIR(&k, FS_ROOT, "app");
	old = GIVEN_DIR(&k, FS_ROOT, "old");
	excepted = nullptr;
	return 0;
}

static int teardown(void **)
{
	plan_free(plan);
	plan = nullptr;
	assert_sound(&k);
	fixture_close(&k);
	return 0;
}

#define PLAN_TEST(name) TEST_WITH(name, setup, teardown)

static void change(struct fs_op op)
{
	assert_int_equal(fixture_apply(&k, &op), 0);
}

static struct fs_attr at(const char *path)
{
	struct fs_attr attr;

	return fs_resolve(fixture_reader(&k), path, &attr) == 0
		       ? attr
		       : (struct fs_attr){};
}

/* --- Carrying out a plan -------------------------------------------------- */

static struct bytes with_nul(const char *text)
{
	return text != nullptr ? bytes_of(text, strlen(text) + 1)
			       : (struct bytes){};
}

static struct tree_walk *new_walk(void)
{
	struct fs_attr top = at("/old");

	fixture_commit(&k);
	return tree_walk_new(&k.store->reader, &top,
			     with_nul(excepted != nullptr
					      ? excepted + strlen("/app")
					      : nullptr));
}

static int compare(void)
{
	struct plan_request request = {"/app", with_nul(excepted), true,
				       .lists = true};
	struct tree_walk *w = new_walk();
	struct copy_step step;
	int rc;

	plan_free(plan);
	plan = plan_new(&k.store->reader, &request);
	do {
		rc = tree_walk_next(w, &step);
		rc = rc != 0 ? rc : plan_take(plan, &step);
	} while (rc == 0 && step.kind != COPY_COMMIT);
	tree_walk_free(w);
	return rc != 0 ? rc : plan_finish(plan);
}

static uint64_t make_staging(uint64_t limited_dir)
{
	change((struct fs_op){.kind = FS_OP_STAGE,
			      .flags = limited_dir != 0 ? FS_QUOTA : 0,
			      .dir = limited_dir});
	return k.result.attr.ino;
}

static void stage_items(void)
{
	struct tree_walk *w = new_walk();
	struct copy_step step;
	struct fs_op op;
	uint64_t number;

	while (tree_walk_next(w, &step) == 0 && step.kind != COPY_COMMIT) {
		if (plan_route(plan, &step)) {
			step_queue_add(&queue, &step);
		}
		while (step_queue_peek(&queue, &op, &number)) {
			step_queue_proposed(&queue, number);
			change(op);
			assert_int_equal(step_queue_applied(&queue, number,
							    &k.result),
					 0);
		}
	}
	assert_int_equal(step_queue_count(&queue), 0);
	step_queue_deinit(&queue);
	tree_walk_free(w);
}

/* Afterwards a second plan finds nothing to change. */
static void carry_out(void)
{
	struct fs_op op = {.kind = FS_OP_EDIT, .staging_dir = make_staging(0)};
	struct buffer items = {}, list = {};
	bool is_stale;

	assert_int_equal(compare(), 0);
	plan_want_items(plan, &items, &is_stale);
	for (size_t i = 0; i < plan_quota_count(plan); i++) {
		struct plan_quota *q = plan_quota_at(plan, i);

		q->staging = q->number != 0 && q->dir != 0
				     ? make_staging(q->dir)
				     : op.staging_dir;
	}
	queue = (struct step_queue){};
	stage_items();
	plan_encode(plan, &list);
	op.dir = plan->anchor;
	op.data = buffer_bytes(&list);
	change(op);
	buffer_deinit(&items);
	buffer_deinit(&list);
	assert_int_equal(compare(), 0);
	assert_int_equal(plan_edit_count(plan), 0);
}

/* The lines of a dry run, in the order in which they were found. */
static void assert_listing(const char *expected)
{
	struct buffer text = {};
	struct copy_line line;
	struct bytes rest;

	assert_int_equal(compare(), 0);
	rest = buffer_bytes(&plan->listing);
	while (copy_line_decode(&rest, &line)) {
		buffer_printf(&text, "%c%s ", "+~-"[line.effect],
			      line.path + strlen("/app"));
	}
	assert_string_equal(buffer_text(&text), expected);
	buffer_deinit(&text);
}

/* --- What differs --------------------------------------------------------- */

static void set_mode(uint64_t ino, uint32_t mode)
{
	change((struct fs_op){.kind = FS_OP_SETATTR,
			      .ino = ino,
			      .valid = FS_SET_MODE,
			      .mode = mode});
}

static void set_xattr(uint64_t ino, const char *name, const char *value)
{
	change((struct fs_op){.kind = FS_OP_SETXATTR,
			      .ino = ino,
			      .name = bytes_of_text(name),
			      .data = bytes_of_text(value)});
}

static uint64_t given_both(const char *name, const char *then, const char *now)
{
	GIVEN_TEXT(&k, old, name, then);
	return GIVEN_TEXT(&k, app, name, now);
}

PLAN_TEST(every_kind_of_difference_is_found_and_nothing_else)
{
	uint64_t same = given_both("same", "text", "text");

	given_both("text", "text", "tExt");
	given_both("longer", "text", "text2");
	given_both("shorter", "text", "tex");
	set_mode(given_both("mode", "", ""), 0751);
	set_xattr(given_both("more", "", ""), "user.a", "1");
	set_xattr(given_both("value", "", ""), "user.a", "1");
	set_xattr(at("/old/value").ino, "user.a", "2");
	assert_int_equal(fixture_symlink(&k, old, "link", "a"), 0);
	assert_int_equal(fixture_symlink(&k, app, "link", "b"), 0);
	GIVEN_FILE(&k, GIVEN_DIR(&k, old, "new"), "f");
	GIVEN_FILE(&k, old, "type");
	GIVEN_FILE(&k, GIVEN_DIR(&k, app, "type"), "f");
	GIVEN_FILE(&k, app, "gone");
	assert_listing("~/text ~/longer ~/shorter ~/mode ~/more ~/value ~/link "
		       "+/new/f +/new "
		       "~/type -/type/f -/gone ");
	carry_out();
	assert_int_equal(at("/app/same").ino, same);
	assert_content(&k, at("/app/text").ino, "text");
}

PLAN_TEST(a_hole_equals_zeros_and_stays_a_hole)
{
	uint64_t now = given_both("f", "", ""), then = at("/old/f").ino;

	assert_int_equal(fixture_write(&k, then, 1ULL << 40, "x", 0), 0);
	assert_int_equal(fixture_truncate(&k, then, 1ULL << 41), 0);
	assert_int_equal(fixture_write(&k, now, 1ULL << 40, "x", 0), 0);
	assert_int_equal(fixture_truncate(&k, now, 1ULL << 41), 0);
	assert_int_equal(fixture_fill(&k, now, 1ULL << 30, 5000, 0, 0), 0);
	assert_listing("");
	assert_int_equal(fixture_write(&k, now, (1ULL << 41) - 1, "y", 0), 0);
	assert_listing("~/f ");
	carry_out();
	assert_true(at("/app/f").blocks * 512 <= LIMIT_BLOCK_BYTES);
}

static void limit(uint64_t dir, uint64_t inodes)
{
	change((struct fs_op){
		.kind = FS_OP_QUOTA, .ino = dir, .limits = {0, inodes}});
}

PLAN_TEST(a_directory_keeps_its_inode_when_its_rights_and_limits_change)
{
	uint64_t now = GIVEN_DIR(&k, app, "d"), then = GIVEN_DIR(&k, old, "d");
	struct usage_part limits;

	limit(now, 5);
	limit(then, 7);
	set_mode(then, 0700);
	set_xattr(then, "user.a", "1");
	set_xattr(now, "user.b", "1");
	GIVEN_FILE(&k, then, "f");
	carry_out();
	assert_int_equal(at("/app/d").ino, now);
	assert_int_equal(at("/app/d").mode, S_IFDIR | 0700);
	assert_int_equal(fs_quota_limits(fixture_reader(&k), now, &limits), 0);
	assert_int_equal(limits.inodes, 7);
}

PLAN_TEST(a_directory_without_its_old_limits_is_made_again)
{
	limit(GIVEN_DIR(&k, old, "d"), 7);
	GIVEN_FILE(&k, GIVEN_DIR(&k, app, "d"), "f");
	carry_out();
	assert_true(at("/app/d").is_quota_top);
}

PLAN_TEST(hard_links_are_not_split)
{
	uint64_t sub = GIVEN_DIR(&k, old, "sub");
	uint64_t kept = given_both("kept", "1", "1");

	assert_int_equal(fixture_link(&k, at("/old/kept").ino, sub, "earlier"),
			 0);
	given_both("changed", "1", "2");
	assert_int_equal(fixture_link(&k, at("/old/changed").ino, sub, "twin"),
			 0);
	carry_out();
	assert_int_equal(at("/app/kept").ino, kept);
	assert_int_equal(at("/app/sub/earlier").ino, kept);
	assert_int_equal(at("/app/sub/twin").ino, at("/app/changed").ino);
}

PLAN_TEST(equal_files_are_joined_and_split_as_in_the_source)
{
	uint64_t p = given_both("p", "1", "1"), r = given_both("r", "2", "2");

	assert_int_equal(fixture_set(&k, old, "q", "1"), 0);
	assert_int_equal(fixture_link(&k, p, app, "q"), 0);
	assert_int_equal(fixture_link(&k, at("/old/r").ino, old, "s"), 0);
	assert_int_equal(fixture_set(&k, app, "s", "2"), 0);
	assert_listing("~/q ~/s ");
	carry_out();
	assert_int_equal(at("/app/p").ino, p);
	assert_int_not_equal(at("/app/q").ino, p);
	assert_int_equal(at("/app/r").ino, r);
	assert_int_equal(at("/app/s").ino, r);
}

PLAN_TEST(a_database_in_use_is_replaced_with_all_its_files_or_none)
{
	const struct fs_lock lock = {
		.type = FS_SHARED, .owner = 1, .handle = 1, .ticket = 1};
	struct buffer data = {};

	given_both("db", "1", "1");
	given_both("db-wal", "1", "1");
	fs_lock_encode(&lock, &data);
	change((struct fs_op){.kind = FS_OP_LOCK,
			      .ino = given_both("db-shm", "1", "2"),
			      .data = buffer_bytes(&data)});
	assert_listing("");
	assert_int_equal(fixture_set(&k, app, "db-wal", "2"), 0);
	assert_listing("~/db-wal ~/db ~/db-shm ");
	carry_out();
	buffer_deinit(&data);
}

/* --- Excepted paths ------------------------------------------------------- */

PLAN_TEST(a_directory_is_not_opened_above_an_excepted_file)
{
	uint64_t tls = GIVEN_DIR(&k, app, "tls"),
		 other = GIVEN_DIR(&k, app, "other");
	uint64_t key = GIVEN_TEXT(&k, tls, "key", "new");

	GIVEN_TEXT(&k, GIVEN_DIR(&k, old, "tls"), "key", "old");
	GIVEN_DIR(&k, old, "other");
	set_mode(tls, 0700);
	set_mode(other, 0700);
	excepted = "/app/tls/key";
	carry_out();
	assert_int_equal(at("/app/tls/key").ino, key);
	assert_int_equal(at("/app/tls").mode, S_IFDIR | 0700);
	assert_int_equal(at("/app/other").mode, at("/old/other").mode);
	assert_string_equal(buffer_text(&plan->closed.text), "/app/tls");
}

PLAN_TEST(an_excepted_file_is_not_removed_with_its_directory)
{
	GIVEN_FILE(&k, GIVEN_DIR(&k, app, "new"), "log");
	excepted = "/app/new/log";
	assert_int_equal(compare(), -ENOTEMPTY);
	assert_string_equal(plan_path(plan), "/app/new");
	excepted = "/app/new";
	assert_listing("");
}

/* --- Bounds --------------------------------------------------------------- */

PLAN_TEST(a_source_that_nests_too_deeply_fails)
{
	uint64_t dir = old;

	for (int i = 0; i < 256; i++) {
		dir = GIVEN_DIR(&k, dir, "d");
	}
	assert_int_equal(compare(), 0);
	GIVEN_FILE(&k, dir, "f");
	assert_int_equal(compare(), -ENAMETOOLONG);
}

/* One list has room for 4,032 such names. */
static void given_long_names(uint64_t dir, int count)
{
	char name[LIMIT_NAME_BYTES + 1];

	k.batch_size = 1000;
	for (int i = 0; i < count; i++) {
		snprintf(name, sizeof name, "%0255lu", k.index);
		GIVEN_FILE(&k, dir, name);
	}
	fixture_commit(&k);
	k.batch_size = 1;
}

PLAN_TEST(
	beyond_one_list_the_busiest_directory_is_rebuilt_around_its_kept_files)
{
	uint64_t quiet = GIVEN_DIR(&k, app, "quiet"),
		 busy = GIVEN_DIR(&k, app, "busy");
	uint64_t kept = GIVEN_TEXT(&k, busy, "kept", "1");

	GIVEN_FILE(&k, GIVEN_DIR(&k, old, "quiet"), "new");
	GIVEN_TEXT(&k, GIVEN_DIR(&k, old, "busy"), "kept", "1");
	given_long_names(busy, 4100);
	carry_out();
	assert_int_not_equal(at("/app/busy").ino, busy);
	assert_int_equal(at("/app/busy/kept").ino, kept);
	assert_int_equal(at("/app/quiet").ino, quiet);
}

PLAN_TEST(the_top_is_never_rebuilt)
{
	given_long_names(app, 4000);
	assert_int_equal(compare(), 0);
	given_long_names(app, 100);
	assert_int_equal(compare(), -E2BIG);
}
