/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: each key has a subject, and the text of that names the file, also in
 * a state that is wrong. */
#include <stddef.h>
#include <string.h>

#include "fs/tree/content/block.h"
#include "fs/tree/fsck/subject.h"
#include "fs/tree/records/key.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

struct listing {
	struct kv_reader *r;
	struct buffer texts; /* each once, and followed by a newline */
};

static bool on_key(void *context, struct bytes key, struct bytes value)
{
	uint64_t subject = fs_subject_of(key, value);
	struct listing *l = context;
	struct buffer text = {};

	fs_name_subjects(l->r, &subject, 1, &text);
	buffer_printf(&text, "\n");
	if (strstr(buffer_text(&l->texts), buffer_text(&text)) == nullptr) {
		buffer_append_bytes(&l->texts, buffer_bytes(&text));
	}
	buffer_deinit(&text);
	return true;
}

/* Assert which texts the keys with this prefix have. */
static void assert_texts(struct kv_reader *r, struct bytes prefix,
			 const char *texts)
{
	struct listing l = {.r = r};

	assert_int_equal(kv_scan(r, prefix, prefix, on_key, &l), 0);
	assert_string_equal(buffer_text(&l.texts), texts);
	buffer_deinit(&l.texts);
}

static void assert_table(struct tree_fixture *k, const char *prefix,
			 const char *texts)
{
	assert_texts(fixture_reader(k), bytes_of_text(prefix), texts);
}

/* /etc/ssl is inode 3, and /etc/ssl/policy inode 4, with two chunks. */
static uint64_t GIVEN_POLICY(struct tree_fixture *k, uint32_t level)
{
	struct fs_op backfill = {.kind = FS_OP_BACKFILL};
	uint64_t ino;

	k->level = level;
	assert_true(level < FS_LEVEL_HISTORY ||
		    fixture_apply(k, &backfill) == 0);
	ino = GIVEN_FILE(k, GIVEN_DIR(k, GIVEN_DIR(k, FS_ROOT, "etc"), "ssl"),
			 "policy");
	assert_int_equal(fixture_fill(k, ino, CHUNK_BYTES - 9, 99, 'a', 0), 0);
	return ino;
}

static void assert_policy_is_named(struct tree_fixture *k)
{
	struct key key;

	assert_table(k, "b", "/etc/ssl/policy\n");
	assert_table(k, "e", "/etc/ssl/policy\n");
	assert_table(k, "i", "/\n/etc\n/etc/ssl\n/etc/ssl/policy\n");
	assert_texts(fixture_reader(k), key_number(&key, KEY_ENTRY, 3),
		     "/etc/ssl/policy\n");
	assert_texts(fixture_reader(k), key_number(&key, KEY_COOKIE, 3),
		     "/etc/ssl/policy\n");
	assert_table(k, "f", "the counters of the tree\n");
}

TREE_TEST(the_keys_of_a_file_name_it)
{
	GIVEN_POLICY(*state, FS_LEVEL_CONDITIONS);

	assert_policy_is_named(*state);
	assert_table(*state, "j", "the journal\n");
}

TREE_TEST(files_are_named_without_backlinks)
{
	GIVEN_POLICY(*state, 1);

	assert_policy_is_named(*state);
}

TREE_TEST(an_orphan_has_no_name)
{
	GIVEN_POLICY(*state, 1);

	assert_int_equal(fixture_unlink(*state, 3, "policy"), 0);

	assert_table(*state, "o", "inode 4, which has no name\n");
	assert_table(*state, "b", "inode 4, which has no name\n");
}

TREE_TEST(old_versions_name_their_file)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	k->level = FS_LEVEL_CONDITIONS;
	ino = GIVEN_FILE(k, FS_ROOT, "policy");
	assert_int_equal(fixture_fill(k, ino, 0, 50000, 'a', 0), 0);
	k->time_ns += UINT64_C(100000000000);

	assert_int_equal(fixture_write(k, ino, 0, "new", FS_TRUNCATE), 0);
	assert_table(k, "b", "an old version of /policy\n");

	assert_int_equal(fixture_unlink(k, FS_ROOT, "policy"), 0);
	assert_table(k, "b", "an old version of /policy (deleted)\n");
	assert_table(k, "hl", "an old name in /\n");
}

/* Assert the text of inode 4 while the key has this value, or is missing. */
static void assert_despite(struct tree_fixture *k, struct bytes key,
			   struct bytes value, const char *text)
{
	struct kv_batch *b = k->store->ops->begin(k->store, nullptr, nullptr);
	struct key chunks;

	if (value.size > 0) {
		kv_put(b, key, value);
	} else {
		kv_remove(b, key);
	}
	assert_texts(&b->reader, key_number(&chunks, KEY_CHUNK, 4), text);
	k->store->ops->abort(k->store, b);
}

TREE_TEST(one_wrong_record_does_not_hide_the_path)
{
	static const char other_name[] = "\1\0\0\0\0\3\0\0\0\0\0\0\0other";
	static const char in_itself[] = "\1\0\0\0\0\3\0\0\0\0\0\0\0ssl";
	static const char path[] = "/etc/ssl/policy\n";
	struct bytes missing = {};
	struct bytes newer = bytes_of_text("\377 is not a version");
	struct tree_fixture *k = *state;
	struct key key;

	GIVEN_POLICY(k, FS_LEVEL_CONDITIONS);

	assert_despite(k, key_number(&key, KEY_INODE, 4), missing, path);
	assert_despite(k, key_number(&key, KEY_BACKLINK, 4), missing, path);
	assert_despite(k, key_number(&key, KEY_BACKLINK, 4), newer, path);
	assert_despite(k, key_number(&key, KEY_BACKLINK, 4),
		       bytes_of(other_name, sizeof other_name - 1), path);
	assert_despite(k, key_number(&key, KEY_BACKLINK, 3), missing, path);
	assert_despite(k, key_entry(&key, 3, bytes_of_text("policy")), newer,
		       path);
	assert_despite(k, key_number(&key, KEY_BACKLINK, 3),
		       bytes_of(in_itself, sizeof in_itself - 1),
		       "inode 4, which has no path\n");
}

TREE_TEST(any_bytes_have_a_subject_and_a_text)
{
	uint8_t data[24];

	GIVEN_POLICY(*state, FS_LEVEL_CONDITIONS);
	memset(data, UINT8_MAX, sizeof data);
	for (unsigned i = 0; i < 256 * sizeof data; i++) {
		struct bytes bytes = bytes_of(data, i / 256);
		struct buffer text = {};
		uint64_t subject;

		data[0] = (uint8_t)i;
		data[1] = (uint8_t)"vhlcq"[i / 256 % 5];
		subject = fs_subject_of(bytes, bytes);
		assert_in_range(subject, 1, (UINT64_C(1) << 60) - 1);
		fs_name_subjects(fixture_reader(*state), &subject, 1, &text);
		assert_true(text.size > 0);
		buffer_deinit(&text);
	}
}
