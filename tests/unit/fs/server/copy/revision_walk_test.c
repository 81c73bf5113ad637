/* SPDX-License-Identifier: Apache-2.0 */
/* A restore links a large file unless its content or its rights have changed,
 * keeps holes, names the files that it cannot bring back, and lets no more users
 * read these. It never brings the files of a database to two states. */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "fs/server/copy/revision_walk.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture fixture;
static struct tree_fixture *const k = &fixture;

static void set_attribute(uint64_t ino, const char *name, const char *value)
{
	struct fs_op op = {.kind = FS_OP_SETXATTR,
			   .ino = ino,
			   .name = bytes_of_text(name),
			   .data = bytes_of_text(value)};

	assert_int_equal(fixture_apply(k, &op), 0);
}

/* One walk at a time. */
static struct revision_walk *walk_of(const char *path, uint64_t revision)
{
	static struct fs_revision_reader old_tree;

	assert_int_equal(fs_revision_reader_init(&old_tree, fixture_reader(k),
						 revision),
			 0);
	return revision_walk_new(&old_tree, path);
}

static bool is_linked(const char *path, uint64_t revision)
{
	struct revision_walk *w = walk_of(path, revision);
	struct copy_step step;

	assert_int_equal(revision_walk_next(w, &step), 0);
	revision_walk_free(w);
	return step.linked != 0;
}

TEST(a_new_ctime_alone_causes_no_copy)
{
	struct fs_revisions revisions;
	uint64_t ino;

	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	ino = GIVEN_FILE(k, FS_ROOT, "sparse");
	assert_int_equal(fixture_truncate(k, ino, 1ULL << 40), 0);
	set_attribute(ino, "user.a", "old");
	assert_int_equal(fs_revisions(fixture_reader(k), &revisions), 0);
	k->time_ns += 60 * 1000000000ULL;

	/* An earlier restore does this. */
	assert_int_equal(fixture_link(k, ino, FS_ROOT, "other"), 0);
	assert_true(is_linked("/sparse", revisions.present));
	set_attribute(ino, "user.a", "new");
	assert_false(is_linked("/sparse", revisions.present));
	fixture_close(k);
}

/* Assert the steps for the content of a file, each as "OFFSET+SIZE " or "end
 * OFFSET ". */
static void assert_content_steps(const char *path, uint64_t revision,
				 const char *expected)
{
	struct revision_walk *w = walk_of(path, revision);
	struct buffer text = {};
	struct copy_step step;

	for (int i = 0; i < 10; i++) {
		assert_int_equal(revision_walk_next(w, &step), 0);
		if (step.kind == COPY_EXTEND) {
			buffer_printf(&text, "end %" PRIu64 " ", step.offset);
		} else if (step.data.size > 0) {
			buffer_printf(&text, "%" PRIu64 "+%zu ", step.offset,
				      step.data.size);
		}
	}
	assert_string_equal(buffer_text(&text), expected);
	revision_walk_free(w);
	buffer_deinit(&text);
}

TEST(holes_stay_holes)
{
	struct fs_revisions revisions;
	uint64_t large, small;

	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	large = GIVEN_FILE(k, FS_ROOT, "large");
	assert_int_equal(fixture_fill(k, large, 1 << 30, 1 << 20, 'x', 0), 0);
	assert_int_equal(fixture_fill(k, large, 1025 << 20, 5, 'x', 0), 0);
	assert_int_equal(fixture_truncate(k, large, 1ULL << 40), 0);
	small = GIVEN_TEXT(k, FS_ROOT, "small", "text");
	assert_int_equal(fixture_fill(k, small, 65536, 5, 'x', 0), 0);
	assert_int_equal(fixture_truncate(k, small, 500000), 0);
	assert_int_equal(fs_revisions(fixture_reader(k), &revisions), 0);
	k->time_ns += 60 * 1000000000ULL;
	set_attribute(large, "user.a", "new");
	assert_int_equal(fixture_fill(k, small, 200000, 5, 'y', 0), 0);
	assert_int_equal(fixture_fill(k, small, 1 << 30, 5, 'y', 0), 0);

	assert_content_steps(
		"/large", revisions.present,
		"1073741824+1048576 1074790400+32768 end 1099511627776 ");
	assert_content_steps("/small", revisions.present,
			     "0+32768 65536+32768 end 500000 ");
	fixture_close(k);
}

static void assert_warning(const char *path, uint64_t revision,
			   const char *expected)
{
	struct revision_walk *w = walk_of(path, revision);
	struct buffer warning = {};
	struct copy_step step;

	do {
		assert_int_equal(revision_walk_next(w, &step), 0);
	} while (step.kind != COPY_COMMIT);
	revision_walk_describe_lost(w, &warning);
	assert_string_equal(buffer_text(&warning), expected);
	revision_walk_free(w);
	buffer_deinit(&warning);
}

static uint64_t given_large(uint64_t dir, const char *name)
{
	uint64_t ino = GIVEN_FILE(k, dir, name);

	assert_int_equal(fixture_fill(k, ino, 2 << 20, 1, 'x', 0), 0);
	return ino;
}

TEST(lost_files_are_named)
{
	struct fs_revisions revisions;
	uint64_t app, sub, changed;

	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	app = GIVEN_DIR(k, FS_ROOT, "app");
	sub = GIVEN_DIR(k, app, "sub");
	changed = given_large(app, "changed");
	given_large(app, "deleted");
	given_large(sub, "deep");
	GIVEN_FILE(k, app, "small");
	assert_int_equal(fs_revisions(fixture_reader(k), &revisions), 0);
	k->time_ns += 60 * 1000000000ULL;
	assert_int_equal(fixture_write(k, changed, 0, "new", 0), 0);
	assert_int_equal(fixture_unlink(k, app, "deleted"), 0);
	assert_int_equal(fixture_unlink(k, app, "small"), 0);
	assert_int_equal(fixture_unlink(k, sub, "deep"), 0);
	assert_int_equal(fixture_rmdir(k, app, "sub"), 0);

	assert_warning("/app", revisions.present,
		       "the history lacks that version of 2 files, left out: "
		       "sub/deep, deleted; the history lacks that version of "
		       "1 file, left unchanged: changed");
	fixture_close(k);
}

TEST(the_list_of_lost_files_is_bounded)
{
	struct fs_revisions revisions;
	char names[9][32];

	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	for (int i = 0; i < 9; i++) {
		snprintf(names[i], sizeof names[i], "%030d", i);
		given_large(FS_ROOT, names[i]);
	}
	assert_int_equal(fs_revisions(fixture_reader(k), &revisions), 0);
	k->time_ns += 60 * 1000000000ULL;
	for (int i = 0; i < 9; i++) {
		assert_int_equal(fixture_unlink(k, FS_ROOT, names[i]), 0);
	}

	assert_warning("/", revisions.present,
		       "the history lacks that version of 9 files, left out: "
		       "000000000000000000000000000000, "
		       "000000000000000000000000000001, "
		       "000000000000000000000000000002, ...");
	fixture_close(k);
}

static void set_mode(uint64_t ino, uint32_t mode)
{
	struct fs_op op = {.kind = FS_OP_SETATTR,
			   .ino = ino,
			   .valid = FS_SET_MODE,
			   .mode = mode};

	assert_int_equal(fixture_apply(k, &op), 0);
}

static struct {
	uint64_t app, sub, file, revision;
} given;

/* /app/sub/file is large, and all three are open to all users in the revision. */
static void given_an_open_revision(void)
{
	struct fs_revisions revisions;

	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	given.app = GIVEN_DIR(k, FS_ROOT, "app");
	given.sub = GIVEN_DIR(k, given.app, "sub");
	given.file = given_large(given.sub, "file");
	set_mode(given.app, 0755);
	set_mode(given.sub, 0755);
	set_mode(given.file, 0644);
	assert_int_equal(fs_revisions(fixture_reader(k), &revisions), 0);
	given.revision = revisions.present;
	k->time_ns += 60 * 1000000000ULL;
}

/* Assert the steps that give rights to directories, each as "DEPTH:MODE ". */
static void assert_kept_rights(const char *expected)
{
	struct revision_walk *w = walk_of("/app", given.revision);
	struct buffer text = {};
	struct copy_step step;

	do {
		assert_int_equal(revision_walk_next(w, &step), 0);
		if (step.kind == COPY_RIGHTS) {
			buffer_printf(&text, "%u:%o ", step.depth,
				      step.mode & 07777);
		}
	} while (step.kind != COPY_COMMIT);
	assert_string_equal(buffer_text(&text), expected);
	revision_walk_free(w);
	buffer_deinit(&text);
}

TEST(directories_stay_closed_only_for_a_newer_file)
{
	given_an_open_revision();
	set_mode(given.app, 0700);
	assert_kept_rights("");
	assert_int_equal(fixture_write(k, given.file, 0, "new", 0), 0);
	assert_kept_rights("0:700 ");
	set_mode(given.sub, 0750);
	assert_kept_rights("1:750 0:700 ");
	set_mode(given.file, 0640);
	assert_kept_rights("0:700 ");
	set_mode(given.file, 0600);
	assert_kept_rights("");
	fixture_close(k);
}

/* Walk through a view, make the change, and return the result of the check. */
static int check_after(const struct fs_op *change)
{
	struct fs_revision_reader old_tree;
	struct revision_walk *w;
	struct copy_step step;
	struct kv_view *view;
	int rc;

	fixture_commit(k);
	view = k->store->ops->view(k->store);
	assert_int_equal(fs_revision_reader_init(&old_tree, &view->reader,
						 given.revision),
			 0);
	w = revision_walk_new(&old_tree, "/app");
	do {
		assert_int_equal(revision_walk_next(w, &step), 0);
	} while (step.kind != COPY_COMMIT);
	assert_int_equal(fixture_apply(k, change), 0);
	rc = revision_walk_check(w, fixture_reader(k));
	revision_walk_free(w);
	k->store->ops->view_close(k->store, view);
	return rc;
}

static int check_after_chmod(uint64_t ino, uint32_t mode)
{
	return check_after(&(struct fs_op){.kind = FS_OP_SETATTR,
					   .ino = ino,
					   .valid = FS_SET_MODE,
					   .mode = mode});
}

static int check_after_write(void)
{
	return check_after(&(struct fs_op){.kind = FS_OP_WRITE,
					   .ino = given.file,
					   .data = bytes_of_text("new")});
}

TEST(a_change_during_the_restore_opens_nothing)
{
	given_an_open_revision();
	assert_int_equal(check_after_chmod(given.sub, 0775), 0);
	assert_int_equal(check_after_chmod(given.sub, 0700), -EAGAIN);
	assert_int_equal(check_after_write(), -EAGAIN);
	assert_int_equal(check_after_write(), 0); /* now sub stays closed */
	assert_int_equal(check_after_chmod(given.file, 0600), 0);
	assert_int_equal(check_after_chmod(given.file, 0644), -EAGAIN);
	fixture_close(k);
}

TEST(a_lost_file_is_kept_only_within_its_boundary)
{
	struct fs_op limit = {FS_OP_QUOTA, .limits.inodes = 5};
	struct fs_revisions revisions;
	struct revision_walk *w;
	struct copy_step step;
	uint64_t file;
	int rc;

	fixture_open(k);
	k->level = FS_LEVEL_QUOTAS;
	limit.ino = GIVEN_DIR(k, FS_ROOT, "limited");
	assert_int_equal(fixture_apply(k, &limit), 0);
	file = given_large(limit.ino, "f");
	assert_int_equal(fs_revisions(fixture_reader(k), &revisions), 0);
	k->time_ns += 60 * 1000000000ULL;
	assert_int_equal(fixture_write(k, file, 0, "new", 0), 0);

	assert_warning(
		"/limited", revisions.present,
		"the history lacks that version of 1 file, left unchanged: f");
	w = walk_of("/", revisions.present);
	do {
		rc = revision_walk_next(w, &step);
	} while (rc == 0 && step.kind != COPY_COMMIT);
	assert_int_equal(rc, -ENOLINK);
	revision_walk_free(w);
	fixture_close(k);
}

/* --- Databases ------------------------------------------------------------ */

static const char *const database_names[] = {"db", "db-wal", "db-journal"};
static const char *const database_magics[] = {
	"SQLite format 3", "\x37\x7f\x06\x82",
	"\xd9\xd5\x05\xf9\x20\xa1\x63\xd7"};

/* Give the three files their states, one letter each. '-': absent; '=': untouched;
 * '0': empty. 'a', 'b': two contents with SQLite's header; 'x', 'y': two without.
 * A capital letter makes the file too large for the history. */
static void given_database(uint64_t dir, const char *states)
{
	for (int i = 0; i < 3; i++) {
		const char *name = database_names[i];
		uint64_t ino;

		if (states[i] != '=' && fixture_lookup(k, dir, name) > 0) {
			assert_int_equal(fixture_unlink(k, dir, name), 0);
		}
		if (states[i] == '=' || states[i] == '-') {
			continue;
		}
		ino = isupper(states[i]) ? given_large(dir, name)
					 : GIVEN_FILE(k, dir, name);
		if (states[i] != '0') {
			assert_int_equal(
				fixture_fill(k, ino, 100, 1, states[i], 0), 0);
		}
		if (strchr("abAB", states[i]) != nullptr) {
			assert_int_equal(fixture_write(k, ino, 0,
						       database_magics[i], 0),
					 0);
		}
	}
}

/* The files are in /app/sub, and have these states in given.revision. */
static void given_an_old_database(const char *states)
{
	struct fs_revisions revisions;

	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	given.app = GIVEN_DIR(k, FS_ROOT, "app");
	given.sub = GIVEN_DIR(k, given.app, "sub");
	given_database(given.sub, states);
	assert_int_equal(fs_revisions(fixture_reader(k), &revisions), 0);
	given.revision = revisions.present;
	k->time_ns += 60 * 1000000000ULL;
}

static const char *outcome_of(const char *path)
{
	struct revision_walk *w = walk_of(path, given.revision);
	struct buffer warning = {};
	struct copy_step step;
	bool warns;
	int rc;

	do {
		rc = revision_walk_next(w, &step);
	} while (rc == 0 && step.kind != COPY_COMMIT);
	revision_walk_describe_lost(w, &warning);
	warns = warning.size > 0;
	revision_walk_free(w);
	buffer_deinit(&warning);
	if (rc != 0) {
		return rc == -ENOTRECOVERABLE ? "refused" : strerror(-rc);
	}
	return warns ? "warning" : "restored";
}

TEST(a_database_never_gets_two_states)
{
	static const struct {
		const char *then, *now, *path, *outcome;
	} rows[] = {
		/* The history has all files. */
		{"aa-", "bb-", "/app", "restored"},
		{"a-a", "b--", "/app", "restored"},
		{"a--", "bB-", "/app", "restored"},
		{"Aa-", "=b-", "/app", "restored"},
		{"aA-", "b=-", "/app", "restored"},
		{"---", "BB-", "/app", "restored"},
		/* It lacks the WAL or the journal. */
		{"aA-", "bB-", "/app", "refused"},
		{"aA-", "b--", "/", "refused"},
		{"aA-", "---", "/app/", "refused"},
		{"a-A", "b--", "/app/sub", "refused"},
		{"xA-", "yB-", "/app", "refused"}, /* encrypted */
		{"aA-", "=B-", "/app", "warning"},
		{"aA-", "aB-", "/app", "warning"},
		/* It lacks the database. */
		{"Aa-", "Bb-", "/app", "refused"},
		{"Aa-", "B--", "/app", "refused"},
		{"Aa-", "---", "/app", "refused"},
		{"A--", "Bb-", "/app", "refused"},
		{"A--", "B-b", "/app", "refused"},
		{"A--", "B--", "/app", "warning"},
		{"A--", "---", "/app", "warning"},
		{"AA-", "BB-", "/app", "warning"},
		{"Aa-", "Ba-", "/app", "warning"},
		{"A--", "B0-", "/app", "warning"},
		{"A-x", "B-y", "/app", "warning"}, /* journal_mode PERSIST */
		/* One file is restored. */
		{"a--", "b--", "/app/sub/db", "restored"},
		{"a-x", "b-0", "/app/sub/db", "restored"},
		{"aa-", "b=-", "/app/sub/db", "restored"},
		{"aa-", "=b-", "/app/sub/db-wal", "restored"},
		{"aa-", "=b-", "/app/sub/db", "warning"},
		{"aa-", "b--", "/app/sub/db", "refused"},
		{"a--", "bb-", "/app/sub/db", "refused"},
		{"aa-", "bb-", "/app/sub/db-wal", "refused"},
		{"a-a", "b--", "/app/sub/db-journal", "refused"},
		/* The files only have such names. */
		{"xX-", "yY-", "/app", "warning"},
		{"x-X", "---", "/app", "warning"},
		{"xxx", "yyy", "/app/sub/db", "restored"},
		{"xxx", "yyy", "/app/sub/db-journal", "restored"},
	};
	int wrong_count = 0;

	for (size_t i = 0; i < COUNT_OF(rows); i++) {
		const char *outcome;

		given_an_old_database(rows[i].then);
		given_database(given.sub, rows[i].now);
		outcome = outcome_of(rows[i].path);
		if (strcmp(outcome, rows[i].outcome) != 0) {
			print_error("%s, then %s and now %s: %s, not %s\n",
				    rows[i].path, rows[i].then, rows[i].now,
				    outcome, rows[i].outcome);
			wrong_count++;
		}
		fixture_close(k);
	}
	assert_int_equal(wrong_count, 0);
}

TEST(a_wal_with_too_many_versions_is_lost)
{
	given_an_old_database("aa-");
	given.file = (uint64_t)fixture_lookup(k, given.sub, "db-wal");
	for (int minute = 0; minute < 101; minute++) {
		assert_int_equal(fixture_fill(k, given.file, 100, 1, 'c', 0),
				 0);
		k->time_ns += 60 * 1000000000ULL;
	}
	given_database(given.sub, "b--");
	assert_string_equal(outcome_of("/app"), "refused");
	fixture_close(k);
}

TEST(a_database_that_was_opened_often_is_restored)
{
	given_an_old_database("a--");
	for (int minute = 0; minute < 102; minute++) {
		given_database(given.sub, minute % 2 == 0 ? "=0-" : "=--");
		k->time_ns += 60 * 1000000000ULL;
	}
	given_database(given.sub, "b--");
	assert_string_equal(outcome_of("/app/sub/db"), "restored");
	given_database(given.sub, "=b-");
	assert_string_equal(outcome_of("/app"), "refused");
	fixture_close(k);
}
