/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a registered file goes with its registration, wherever it is by then, and
 * no other file goes with it. No old tree has it. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>

#include "fs/tree/history/revision_reader.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/ops/registration.h"
#include "fs/tree/records/inode.h"
#include "fs/tree/records/ledger.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

constexpr uint64_t MINUTE_NS = 60000000000;
enum { SESSION = 40, OTHER_SESSION = 41 };

static struct tree_fixture k;
static uint64_t dir;
static uint32_t uid;

static int set_up(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_CONDITIONS;
	k.session = SESSION;
	uid = 1000;
	dir = GIVEN_DIR(&k, FS_ROOT, "web");
	return 0;
}

static int tear_down(void **)
{
	assert_sound(&k);
	fixture_close(&k);
	return 0;
}

static int try_register(uint64_t registrant, const char *name)
{
	return fixture_apply(&k, &(struct fs_op){.kind = FS_OP_REGISTER,
						 .holder = registrant,
						 .dir = dir,
						 .name = bytes_of_text(name),
						 .data = bytes_of_text("v\n"),
						 .mode = 0644,
						 .uid = uid});
}

static uint64_t GIVEN_REGISTERED(uint64_t registrant, const char *name)
{
	assert_int_equal(try_register(registrant, name), 0);
	return k.result.attr.ino;
}

static struct fs_registration registration_of(uint64_t registrant)
{
	struct fs_registration found;
	int rc = fs_registration_get(fixture_reader(&k), k.session, registrant,
				     &found);

	assert_true(rc == 0 || rc == -ENOENT);
	return found;
}

static int end(struct fs_registration registration)
{
	struct fs_op op = fs_registration_end(&registration);

	return fixture_apply(&k, &op);
}

/* Replace the content of the root by nothing, and return where it is then. */
static uint64_t retire_everything(void)
{
	struct fs_op op = {.kind = FS_OP_STAGE, .mode = 0700};

	assert_int_equal(fixture_apply(&k, &op), 0);
	op = (struct fs_op){.kind = FS_OP_REPLACE,
			    .dir = FS_ROOT,
			    .staging_dir = k.result.attr.ino};
	assert_int_equal(fixture_apply(&k, &op), 0);
	return op.staging_dir;
}

/* expected: the paths that the last entry has deleted, each with a blank. */
static void assert_deleted(const char *expected)
{
	struct buffer paths = {}, memory = {};
	struct fs_event e;

	for (uint64_t i = 0;
	     fs_journal_get(fixture_reader(&k), i, &memory, &e) == 0; i++) {
		if (e.index == k.index && e.kind == FS_EVENT_DELETE) {
			assert_false(e.origin.is_mount);
			buffer_append_bytes(&paths, e.path);
			buffer_printf(&paths, " ");
		}
	}
	assert_string_equal(buffer_text(&paths), expected);
	buffer_deinit(&paths);
	buffer_deinit(&memory);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

/* --- Registering and ending ----------------------------------------------- */

FIXTURE_TEST(the_file_lasts_as_long_as_its_registration)
{
	struct fs_usage before = fixture_usage(&k);
	uint64_t file = GIVEN_REGISTERED(1, "a");

	assert_content(&k, file, "v\n");
	assert_true(registration_of(1).is_in_place);
	assert_sound(&k);

	assert_int_equal(end(registration_of(1)), 0);

	assert_deleted("/web/a ");
	assert_int_equal(fixture_lookup(&k, dir, "a"), -ENOENT);
	assert_content(&k, file, "v\n"); /* for those who have it open */
	assert_int_equal(fixture_usage(&k).bytes_used, before.bytes_used);
	assert_int_equal(end(registration_of(1)), 0);
	assert_deleted("");
}

FIXTURE_TEST(no_name_is_taken_over)
{
	uint64_t file = GIVEN_REGISTERED(1, "a");

	GIVEN_FILE(&k, dir, "plain");
	assert_int_equal(try_register(2, "a"), EBUSY);
	assert_int_equal(try_register(2, "plain"), EEXIST);
	assert_int_equal(try_register(2, ".."), EEXIST);
	assert_int_equal(try_register(1, "b"), EALREADY);
	assert_int_equal(fixture_link(&k, file, dir, "b"), EPERM);
	k.session = OTHER_SESSION;
	assert_int_equal(try_register(1, "a"), EBUSY);
}

FIXTURE_TEST(a_session_ends_with_its_own_files_only)
{
	GIVEN_REGISTERED(1, "a");
	GIVEN_REGISTERED(2, "b");
	GIVEN_REGISTERED(3, "removed");
	GIVEN_REGISTERED(4, "replaced");
	GIVEN_FILE(&k, dir, "plain");
	assert_int_equal(fixture_unlink(&k, dir, "removed"), 0);
	assert_int_equal(fixture_rename(&k, dir, "plain", dir, "replaced", 0),
			 0);
	assert_int_equal(fixture_rename(&k, dir, "b", FS_ROOT, "moved", 0), 0);
	k.session = OTHER_SESSION;
	GIVEN_REGISTERED(1, "removed");

	fixture_end_session(&k, SESSION);

	assert_deleted("/web/a /moved ");
	assert_true(fixture_lookup(&k, dir, "removed") > 0);
	assert_true(fixture_lookup(&k, dir, "replaced") > 0);
	assert_int_equal(fixture_keys(&k, KEY_REGISTRATION), 1);
}

FIXTURE_TEST(an_outdated_end_removes_nothing)
{
	struct fs_registration unknown = registration_of(1);
	uint64_t file = GIVEN_REGISTERED(1, "a");
	struct fs_registration before_rename = registration_of(1);

	assert_int_equal(end(unknown), EAGAIN);
	assert_int_equal(fixture_rename(&k, dir, "a", dir, "b", 0), 0);
	GIVEN_FILE(&k, dir, "a");
	assert_int_equal(end(before_rename), EAGAIN);
	assert_int_equal(fixture_unlink(&k, dir, "b"), 0);
	assert_int_equal(fixture_purge(&k, file), 0);
	assert_sound(&k);
	assert_int_equal(end(registration_of(1)), 0);

	assert_true(fixture_lookup(&k, dir, "a") > 0);
	GIVEN_REGISTERED(1, "c");
	assert_int_equal(end(before_rename), EAGAIN);
}

FIXTURE_TEST(a_file_is_in_place_while_it_has_its_path)
{
	uint64_t file = GIVEN_REGISTERED(1, "a");

	assert_int_equal(fixture_write(&k, file, 0, "w", 0), 0);
	assert_true(registration_of(1).is_in_place);
	assert_int_equal(fixture_rename(&k, FS_ROOT, "web", FS_ROOT, "x", 0),
			 0);
	assert_false(registration_of(1).is_in_place);
	assert_int_equal(fixture_rename(&k, FS_ROOT, "x", FS_ROOT, "web", 0),
			 0);
	assert_true(registration_of(1).is_in_place);
	retire_everything();
	assert_false(registration_of(1).is_in_place);
	assert_int_equal(try_register(2, "b"), ENOENT);
}

FIXTURE_TEST(a_retired_file_still_goes_with_its_session)
{
	uint64_t staging;

	dir = FS_ROOT;
	GIVEN_REGISTERED(1, "a");
	staging = retire_everything();
	assert_sound(&k);

	fixture_end_session(&k, SESSION);

	assert_int_equal(fixture_lookup(&k, staging, "a"), -ENOENT);
	assert_deleted("");
}

/* A search for the path of each of many deep files would stall all nodes. */
FIXTURE_TEST(no_deep_path_is_followed)
{
	uint64_t web = dir;

	for (int names = 2; names < 32; names++) {
		dir = GIVEN_DIR(&k, dir, "d");
	}
	GIVEN_REGISTERED(1, "a");
	assert_true(registration_of(1).is_in_place);
	dir = GIVEN_DIR(&k, dir, "d");
	assert_int_equal(try_register(2, "b"), ENAMETOOLONG);
	assert_int_equal(fixture_rename(&k, web, "d",
					GIVEN_DIR(&k, web, "deeper"), "d", 0),
			 0);
	assert_false(registration_of(1).is_in_place);
	dir = web;
	GIVEN_REGISTERED(2, "b");

	fixture_end_session(&k, SESSION);

	assert_deleted(" /web/b ");
}

FIXTURE_TEST(a_full_tree_does_not_prevent_the_end)
{
	struct fs_registration first;
	struct buffer encoded = {};
	struct fs_op op;

	GIVEN_REGISTERED(1, "a");
	GIVEN_REGISTERED(2, "b");
	first = registration_of(1);
	op = fs_registration_end(&first);
	fs_op_encode(&op, &encoded);
	fixture_limits(&k, 1, 1, 1);

	assert_int_equal(try_register(3, "c"), ENOSPC);
	assert_false(k.machine.adds(nullptr, buffer_bytes(&encoded)));
	assert_int_equal(end(first), 0);
	fixture_end_session(&k, SESSION);
	assert_int_equal(fixture_attr(&k, dir).size, 0);
	buffer_deinit(&encoded);
}

static void set_account(uint32_t of, uint64_t amount)
{
	struct kv_batch *b;
	struct ledger l = {};

	fixture_commit(&k);
	b = k.store->ops->begin(k.store, nullptr, nullptr);
	assert_int_equal(ledger_get(&b->reader, LEDGER_REGISTRATIONS, &l), 0);
	ledger_open(&l, of)->amount = amount;
	ledger_put(b, &l);
	assert_int_equal(k.store->ops->commit(k.store, b), 0);
	ledger_deinit(&l);
}

FIXTURE_TEST(one_user_cannot_take_all_registrations)
{
	set_account(1000, 16383);

	assert_int_equal(try_register(1, "last"), 0);
	assert_int_equal(try_register(2, "more"), EDQUOT);
	uid = 1001;
	assert_int_equal(try_register(2, "few"), 0);
	set_account(1002, 2047);
	assert_int_equal(try_register(3, "more"), EDQUOT);
	uid = 0;
	assert_int_equal(try_register(3, "root"), 0);

	set_account(1000, 1);
	set_account(1002, 0);
}

/* --- The history ---------------------------------------------------------- */

/* End the interval. Return the revision that has the tree as it is now. */
static uint64_t next_minute(void)
{
	struct fs_revisions revisions;

	k.time_ns += MINUTE_NS - k.time_ns % MINUTE_NS;
	assert_int_equal(fs_revisions(fixture_reader(&k), &revisions), 0);
	return revisions.present;
}

static bool add_name(void *context, const struct fs_dirent *entry)
{
	buffer_append_bytes(context, entry->name);
	buffer_printf(context, " ");
	return true;
}

static void assert_old_names(uint64_t revision, const char *expected)
{
	struct fs_revision_reader old;
	struct buffer names = {};

	assert_int_equal(
		fs_revision_reader_init(&old, fixture_reader(&k), revision), 0);
	assert_int_equal(fs_readdir(&old.reader, dir, 0, UINT64_MAX, add_name,
				    &names),
			 0);
	assert_int_equal(fs_revision_readdir(&old, dir, 0, nullptr, add_name,
					     &names),
			 0);
	assert_string_equal(buffer_text(&names), expected);
	buffer_deinit(&names);
}

FIXTURE_TEST(registering_adds_nothing_to_the_history)
{
	uint64_t revision = next_minute();
	size_t keys = fixture_keys(&k, KEY_HISTORY);

	GIVEN_REGISTERED(1, "a");
	GIVEN_REGISTERED(2, "b");
	assert_old_names(next_minute(), "");
	assert_int_equal(end(registration_of(1)), 0);
	fixture_end_session(&k, SESSION);

	assert_int_equal(next_minute(), revision);
	assert_int_equal(fixture_keys(&k, KEY_HISTORY), keys);
}

FIXTURE_TEST(old_trees_have_exactly_the_ordinary_files)
{
	uint64_t file, first, second, third;
	struct fs_version version;

	GIVEN_FILE(&k, dir, "p");
	GIVEN_FILE(&k, dir, "q");
	file = GIVEN_REGISTERED(1, "a");
	GIVEN_REGISTERED(2, "b");
	GIVEN_REGISTERED(3, "c");
	first = next_minute();
	assert_int_equal(fixture_fill(&k, file, 0, 9000, 'x', 0), 0);
	assert_int_equal(fixture_rename(&k, dir, "a", dir, "p", 0), 0);
	assert_int_equal(fixture_rename(&k, dir, "q", dir, "b", 0), 0);
	assert_int_equal(fixture_unlink(&k, dir, "c"), 0);
	second = next_minute();
	assert_int_equal(fixture_fill(&k, file, 0, 9000, 'y', 0), 0);
	assert_int_equal(fixture_rename(&k, dir, "p", dir, "b", FS_EXCHANGE),
			 0);
	fixture_end_session(&k, SESSION);
	third = next_minute();
	retire_everything();

	assert_old_names(first, "p q ");
	assert_old_names(second, "b ");
	assert_old_names(third, "p ");
	assert_int_equal(fs_version_at(fixture_reader(&k), "/web/a", first,
				       &version),
			 0);
	assert_int_equal(version.state, FS_VERSION_ABSENT);
}

/* --- fs_check() ----------------------------------------------------------- */

/* Expect a violation after the removal of this key, or else of the inode's mark. */
static void assert_found(struct bytes key, uint64_t ino, const char *violation)
{
	struct kv_batch *b = k.store->ops->begin(k.store, nullptr, nullptr);
	struct buffer problem = {};
	struct inode inode = {};

	assert_int_equal(inode_get(&b->reader, ino, &inode), 0);
	inode.attr.is_registered = key.size > 0;
	inode_put(b, &inode);
	if (key.size > 0) {
		kv_remove(b, key);
	}
	assert_int_equal(fs_check(&b->reader, &problem), -EUCLEAN);
	assert_memory_equal(problem.data, violation, 3);
	k.store->ops->abort(k.store, b);
	inode_deinit(&inode);
	buffer_deinit(&problem);
}

FIXTURE_TEST(a_missing_record_or_mark_is_found)
{
	uint64_t file = GIVEN_REGISTERED(1, "a");
	struct key key;

	fixture_commit(&k);
	assert_found(key_pair(&key, KEY_REGISTRATION, SESSION, 1), file, "RG1");
	assert_found(bytes_of_text("pv"), file, "RG4");
	assert_found(bytes_of("", 0), file, "T1:");
}

/* The directory is older than the backlinks, and the backfill has not reached it. */
FIXTURE_TEST(a_directory_whose_path_is_not_known_takes_registrations)
{
	uint64_t many;
	char name[16];

	fixture_close(&k);
	fixture_open(&k);
	k.batch_size = 1024;
	many = GIVEN_DIR(&k, FS_ROOT, "many");
	for (int i = 0; i < 6000; i++) {
		(void)snprintf(name, sizeof name, "%d", i);
		GIVEN_FILE(&k, many, name);
	}
	dir = GIVEN_DIR(&k, many, "web");
	k.level = FS_LEVEL_CONDITIONS;
	k.session = SESSION;

	GIVEN_REGISTERED(1, "a");
	assert_true(registration_of(1).is_in_place);
	retire_everything();
	assert_false(registration_of(1).is_in_place);
	assert_int_equal(try_register(2, "b"), ENOENT);
}
