/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the journal has each change once, with its path, within its
 * bounds. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "fs/tree/journal/journal.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/key.h"
#include "tests/lib/models/treegen.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture k;
static uint64_t seen; /* events */

static int open_tree(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_HISTORY;
	seen = 0;
	return 0;
}

static int close_tree(void **)
{
	fixture_close(&k);
	return 0;
}

static struct fs_journal_span span(void)
{
	struct fs_journal_span s;

	assert_int_equal(fs_journal_span(fixture_reader(&k), &s), 0);
	return s;
}

/* Each event is the letter of its kind, its old path and its path. */
static void assert_new_events(const char *expected)
{
	struct buffer memory = {}, text = {};
	struct fs_event e;

	for (; fs_journal_get(fixture_reader(&k), seen, &memory, &e) == 0;
	     seen++) {
		buffer_printf(&text, "%s%c", text.size ? " " : "",
			      "?CWADRX"[e.kind]);
		buffer_append_bytes(&text, e.old_path);
		buffer_append_bytes(&text, e.path);
	}
	assert_string_equal(buffer_text(&text), expected);
	buffer_deinit(&memory);
	buffer_deinit(&text);
	assert_sound(&k);
}

static int64_t find(uint64_t index, uint32_t part)
{
	uint64_t number;
	int rc = fs_journal_find(fixture_reader(&k),
				 (struct fs_position){index, part}, &number);

	return rc != 0 ? rc : (int64_t)number;
}

#define FIXTURE_TEST(name) TEST_WITH(name, open_tree, close_tree)

FIXTURE_TEST(events_have_the_paths_of_their_time)
{
	uint64_t dir = GIVEN_DIR(&k, FS_ROOT, "d");
	uint64_t file = GIVEN_FILE(&k, dir, "f");

	fixture_write(&k, file, 0, "v", 0);
	fixture_rename(&k, FS_ROOT, "d", FS_ROOT, "e", 0);
	fixture_truncate(&k, file, 0);
	fixture_set(&k, FS_ROOT, "g", "v");
	fixture_rename(&k, dir, "f", FS_ROOT, "g", FS_EXCHANGE);
	fixture_set(&k, FS_ROOT, "g", "v");
	fixture_unlink(&k, FS_ROOT, "g");
	fixture_apply(&k, &(struct fs_op){.kind = FS_OP_SETATTR,
					  .ino = FS_ROOT,
					  .valid = FS_SET_UID});

	assert_new_events("C/d C/d/f W/d/f R/d/e W/e/f C/g X/e/f/g W/g D/g A/");
}

FIXTURE_TEST(what_changes_nothing_visible_is_no_event)
{
	uint64_t file = GIVEN_FILE(&k, FS_ROOT, "f");

	assert_int_equal(fixture_create(&k, FS_ROOT, "f", 0), 0);
	assert_int_equal(fixture_mkdir(&k, FS_ROOT, "f"), EEXIST);
	assert_int_equal(fixture_write(&k, file, 0, "", 0), 0);
	assert_int_equal(fixture_rename(&k, FS_ROOT, "f", FS_ROOT, "f", 0), 0);
	assert_int_equal(fixture_unlink(&k, FS_ROOT, "f"), 0);
	assert_int_equal(fixture_write(&k, file, 0, "v", 0), 0);

	assert_new_events("C/f D/f");
}

FIXTURE_TEST(each_name_has_an_event_and_a_position)
{
	uint64_t file = GIVEN_FILE(&k, FS_ROOT, "a");

	fixture_link(&k, file, FS_ROOT, "b");
	fixture_link(&k, file, FS_ROOT, "c");
	fixture_unlink(&k, FS_ROOT, "a");
	fixture_write(&k, file, 0, "v", 0);

	assert_new_events("C/a C/b C/c D/a W/b W/c");
	assert_int_equal(find(0, 0), 0);
	assert_int_equal(find(k.index - 1, 0), 4);
	assert_int_equal(find(k.index, 1), 5);
	assert_int_equal(find(k.index, 0), 6);
}

static void apply_now(const struct kv_gc *, struct bytes operation)
{
	assert_int_equal(fixture_apply_bytes(&k, operation), 0);
}

static void gc(void)
{
	fixture_commit(&k);
	backlink_gc(&(struct kv_gc){.reader = &k.store->reader,
				    .propose = apply_now});
}

FIXTURE_TEST(files_of_a_lower_level_get_their_paths)
{
	uint64_t file = 0;
	char name[16];

	k.level = FS_LEVEL_POSIX;
	k.batch_size = 1000;
	for (int i = 0; i < 4000; i++) {
		snprintf(name, sizeof name, "%04d", i);
		file = GIVEN_FILE(&k, FS_ROOT, name);
	}
	assert_int_equal(fixture_keys(&k, KEY_BACKLINK) +
				 fixture_keys(&k, KEY_JOURNAL),
			 0);
	k.level = FS_LEVEL_HISTORY;

	fixture_set(&k, FS_ROOT, "0007", "v");
	fixture_write(&k, file, 0, "v", 0);
	assert_new_events("W/0007 W");
	gc();
	fixture_write(&k, file, 0, "v", 0);
	assert_new_events("W/3999");
}

FIXTURE_TEST(backlinks_follow_random_operations)
{
	struct treegen g;

	treegen_init(&g, 12, 100);
	for (int i = 0; i < 4000; i++) {
		struct fs_op op = treegen_next(&g);

		k.level = i < 500 ? FS_LEVEL_POSIX : FS_LEVEL_HISTORY;
		fixture_apply(&k, &op);
		treegen_learn(&g, &op, &k.result);
		if (i % 100 == 99) {
			assert_sound(&k);
		}
	}
	treegen_deinit(&g);
}

FIXTURE_TEST(the_oldest_events_are_dropped)
{
	uint64_t file = GIVEN_FILE(&k, FS_ROOT, "f");
	uint64_t first = k.index;

	k.batch_size = 10000;
	for (int i = 0; i < 65540; i++) {
		fixture_write(&k, file, 0, "v", 0);
	}

	assert_int_equal(span().first, 5);
	assert_int_equal(find(first + 3, 0), -ERANGE);
	assert_int_equal(find(first + 5, 0), 6);
	assert_sound(&k);
}

FIXTURE_TEST(long_paths_stay_within_the_bytes)
{
	char name[LIMIT_NAME_BYTES + 1] = "";
	uint64_t dir = FS_ROOT;

	memset(name, 'n', LIMIT_NAME_BYTES);
	k.batch_size = 1000;
	for (int i = 0; i < 15; i++) {
		dir = GIVEN_DIR(&k, dir, name);
	}
	for (int i = 0; i < 4400; i++) {
		fixture_set(&k, dir, "f", "v");
	}

	seen = span().next;
	assert_int_equal(seen - span().first, (16 << 20) / (76 + 15 * 256 + 2));
	GIVEN_DIR(&k, dir, name);
	assert_new_events("C");
}

static void assert_missed(enum key_prefix prefix, uint64_t number,
			  const char *rule)
{
	struct kv_batch *b = k.store->ops->begin(k.store, nullptr, nullptr);
	struct buffer problem = {};
	struct key key;

	kv_remove(b, key_number(&key, prefix, number));
	assert_int_equal(fs_check(&b->reader, &problem), -EUCLEAN);
	assert_non_null(strstr(buffer_text(&problem), rule));
	k.store->ops->abort(k.store, b);
	buffer_deinit(&problem);
}

FIXTURE_TEST(the_check_finds_missing_records)
{
	uint64_t file = GIVEN_FILE(&k, FS_ROOT, "f");

	gc();
	assert_missed(KEY_JOURNAL, 0, "JO1");
	assert_missed(KEY_BACKLINK, file, "BL3");
	fixture_link(&k, file, FS_ROOT, "g");
	assert_missed(KEY_BACKLINK, file, "BL2");
}
