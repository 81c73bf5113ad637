/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a restore knows when it would bring the files of a database to two states. */
#include <string.h>

#include "fs/server/copy/database_state.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture fixture;
static struct tree_fixture *const k = &fixture;
static uint64_t app, revision;

static const char *const database_names[] = {"db", "db-wal", "db-journal"};
static const char *const database_magics[] = {
	"SQLite format 3", "\x37\x7f\x06\x82",
	"\xd9\xd5\x05\xf9\x20\xa1\x63\xd7"};

/* Give the three files their states, one letter each. '-': absent; '=': untouched;
 * '0': empty. 'a', 'b': two contents with SQLite's header; 'x', 'y': two without. */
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
		ino = GIVEN_FILE(k, dir, name);
		if (states[i] != '0') {
			assert_int_equal(
				fixture_fill(k, ino, 100, 1, states[i], 0), 0);
		}
		if (strchr("ab", states[i]) != nullptr) {
			assert_int_equal(fixture_write(k, ino, 0,
						       database_magics[i], 0),
					 0);
		}
	}
}

/* The files are in /app, and have these states in the revision. */
static void given_an_old_database(const char *states)
{
	struct fs_revisions revisions;

	fixture_open(k);
	k->level = FS_LEVEL_UNDO;
	app = GIVEN_DIR(k, FS_ROOT, "app");
	given_database(app, states);
	assert_int_equal(fs_revisions(fixture_reader(k), &revisions), 0);
	revision = revisions.present;
	k->time_ns += 60 * 1000000000ULL;
}

static int find_old(void *context, const char *path, struct fs_version *then)
{
	return fs_version_in(context, path, then);
}

/* The file is restored alone, or else /app is restored except for it. */
static const char *state_of(const char *file, bool is_alone)
{
	static const char *const texts[] = {"same", "restored", "left",
					    "mixed"};
	struct fs_revision_reader old;
	struct database_scope scope = {
		.present = fixture_reader(k),
		.old = &old.reader,
		.find_old = find_old,
		.context = &old,
		.path = is_alone ? file : "/app",
		.excepted = bytes_of(file, is_alone ? 0 : strlen(file) + 1)};
	unsigned state;

	assert_int_equal(fs_revision_reader_init(&old, scope.present, revision),
			 0);
	assert_int_equal(database_state_after(&scope, file, &state), 0);
	return texts[state];
}

TEST(a_database_never_gets_two_states_unnoticed)
{
	static const struct {
		const char *then, *now, *file, *alone, *excepted;
	} rows[] = {
		{"a--", "b--", "/app/db", "restored", "left"},
		{"a-x", "b-0", "/app/db", "restored",
		 "left"}, /* journal_mode PERSIST */
		{"aa-", "b=-", "/app/db", "restored", "left"},
		{"aa-", "ba-", "/app/db", "restored", "left"},
		{"aa-", "=b-", "/app/db-wal", "restored", "left"},
		{"aa-", "=b-", "/app/db", "left", "restored"},
		{"aa-", "b--", "/app/db", "mixed", "mixed"},
		{"a--", "bb-", "/app/db", "mixed", "mixed"},
		{"xa-", "yb-", "/app/db", "mixed", "mixed"}, /* encrypted */
		{"aa-", "bb-", "/app/db-wal", "mixed", "mixed"},
		{"a-a", "b--", "/app/db-journal", "mixed", "mixed"},
		/* The files only have such names. */
		{"xxx", "yyy", "/app/db", "same", "same"},
		{"xxx", "yyy", "/app/db-journal", "same", "same"},
	};

	for (size_t i = 0; i < COUNT_OF(rows); i++) {
		print_message("%s, then %s and now %s\n", rows[i].file,
			      rows[i].then, rows[i].now);
		given_an_old_database(rows[i].then);
		given_database(app, rows[i].now);
		assert_string_equal(state_of(rows[i].file, true),
				    rows[i].alone);
		assert_string_equal(state_of(rows[i].file, false),
				    rows[i].excepted);
		fixture_close(k);
	}
}

TEST(a_wal_with_too_many_versions_differs)
{
	given_an_old_database("aa-");
	for (int minute = 0; minute < 101; minute++) {
		assert_int_equal(
			fixture_fill(k,
				     (uint64_t)fixture_lookup(k, app, "db-wal"),
				     100, 1, 'c', 0),
			0);
		k->time_ns += 60 * 1000000000ULL;
	}
	given_database(app, "b--");
	assert_string_equal(state_of("/app/db", true), "mixed");
	fixture_close(k);
}

TEST(a_database_that_was_opened_often_is_restored)
{
	given_an_old_database("a--");
	for (int minute = 0; minute < 102; minute++) {
		given_database(app, minute % 2 == 0 ? "=0-" : "=--");
		k->time_ns += 60 * 1000000000ULL;
	}
	given_database(app, "b--");
	assert_string_equal(state_of("/app/db", true), "restored");
	given_database(app, "=b-");
	assert_string_equal(state_of("/app/db", true), "mixed");
	fixture_close(k);
}
