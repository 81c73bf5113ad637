/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a late truncation removes what its open saw and nothing else, or else
 * fails and changes nothing. It can be repeated, and needs no room. */
#include <errno.h>
#include <stddef.h>
#include <sys/stat.h>

#include "fs/tree/content/block.h"
#include "fs/tree/records/key.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture k;
static uint64_t file;

static int set_up(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_EMPTYING;
	file = GIVEN_TEXT(&k, FS_ROOT, "f", "old");
	return 0;
}

static int tear_down(void **)
{
	assert_sound(&k);
	fixture_close(&k);
	return 0;
}

/* Return the truncation that an open with O_TRUNC owes now. */
static struct fs_op open_file(void)
{
	struct fs_attr seen = fixture_attr(&k, file);

	return (struct fs_op){FS_OP_EMPTY, .ino = file, .version = seen.version,
			      .size = seen.size};
}

static void append(const char *text)
{
	assert_int_equal(fixture_write(&k, file, 0, text, FS_APPEND), 0);
}

/* Write without O_APPEND, `gap` bytes beyond the end. */
static void extend(uint64_t gap, const char *text)
{
	uint64_t offset = fixture_attr(&k, file).size + gap;

	assert_int_equal(fixture_write(&k, file, offset, text, 0), 0);
}

/* The file must then have `zeros` zeros, followed by the text. */
static void assert_leaves_hole(const struct fs_op *op, size_t zeros,
			       const char *text)
{
	assert_int_equal(fixture_apply(&k, op), 0);
	assert_int_equal(k.result.attr.size, zeros + bytes_of_text(text).size);
	assert_filled(&k, file, 0, zeros, 0);
	for (size_t i = 0; text[i] != 0; i++) {
		assert_filled(&k, file, zeros + i, 1, text[i]);
	}
}

static void assert_leaves(const struct fs_op *op, const char *text)
{
	assert_int_equal(fixture_apply(&k, op), 0);
	assert_content(&k, file, text);
	assert_int_equal(k.result.attr.size, bytes_of_text(text).size);
}

static void assert_does_nothing(const struct fs_op *op)
{
	assert_int_equal(fixture_apply(&k, op), 0);
	assert_int_equal(k.puts + k.notifications, 0);
}

static size_t record_size(void)
{
	struct buffer record = {};
	struct key key;
	size_t size;

	assert_int_equal(kv_get(fixture_reader(&k),
				key_number(&key, KEY_INODE, file), &record),
			 0);
	size = record.size;
	buffer_deinit(&record);
	return size;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(an_unchanged_file_is_emptied_even_if_it_is_empty)
{
	for (int i = 0; i < 2; i++) {
		struct fs_op op = open_file();
		uint64_t now_ns = k.time_ns;

		assert_leaves(&op, "");
		assert_int_equal(k.result.attr.mtime_ns, now_ns);
		assert_int_equal(k.result.attr.version, k.index);
		assert_int_equal(k.notifications, 1);
	}
}

FIXTURE_TEST(later_appends_stay_however_often_it_is_repeated)
{
	struct fs_op op = open_file();

	append("a");
	append("b");

	assert_leaves(&op, "ab");
	assert_int_equal(k.notifications, 1);
	assert_does_nothing(&op);
	append("c");
	assert_does_nothing(&op);
	assert_int_equal(fixture_write(&k, file, 0, "A", 0), 0);
	assert_does_nothing(&op);
	assert_content(&k, file, "Abc");
}

FIXTURE_TEST(later_positional_writes_stay_in_place_after_a_hole)
{
	struct fs_op op = open_file();

	extend(2, "a");
	append("b");
	extend(0, "c");

	assert_leaves_hole(&op, 5, "abc");
	assert_int_equal(k.notifications, 1);
	assert_does_nothing(&op);
	assert_int_equal(fixture_write(&k, file, 0, "again", 0), 0);
	assert_does_nothing(&op);
	assert_content(&k, file, "againabc");
}

FIXTURE_TEST(a_hole_frees_room_and_may_precede_any_amount)
{
	struct fs_op op;

	assert_int_equal(fixture_fill(&k, file, CHUNK_BYTES - 5, 5, 'o', 0), 0);
	op = open_file();
	assert_int_equal(fixture_fill(&k, file, CHUNK_BYTES, 1 << 20, 'a', 0),
			 0);
	extend(0, "a");
	fixture_limits(&k, 4096, 1, 1);

	assert_int_equal(fixture_apply(&k, &op), 0);

	assert_filled(&k, file, 0, 3, 0);
	assert_filled(&k, file, CHUNK_BYTES - 5, 5, 0);
	assert_filled(&k, file, CHUNK_BYTES, 1 << 20, 'a');
	assert_int_equal(fixture_usage(&k).bytes_used, (1 << 20) + 1);
}

FIXTURE_TEST(a_write_before_the_end_prevents_the_hole)
{
	struct fs_op op = open_file();

	extend(0, "a");
	assert_int_equal(fixture_write(&k, file, 2, "later", 0), 0);
	extend(0, "b");

	assert_int_equal(fixture_apply(&k, &op), ECANCELED);
}

FIXTURE_TEST(each_overlapping_truncation_goes_by_its_next_write)
{
	struct fs_op first = open_file(), second, third, fourth, fifth;

	append("aa");
	second = open_file();
	assert_leaves(&first, "aa");
	extend(0, "b");
	third = open_file();
	extend(0, "c");
	fourth = open_file();
	append("d");
	fifth = open_file();

	assert_leaves_hole(&second, 2, "bcd");
	assert_leaves_hole(&third, 3, "cd");
	assert_does_nothing(&second);
	assert_leaves(&fourth, "d");
	assert_does_nothing(&third);
	assert_leaves(&fifth, "");
}

FIXTURE_TEST(too_many_changes_between_kinds_of_writes_cancel_it)
{
	struct fs_op first = open_file(), second;

	extend(0, "x");
	append("y");
	second = open_file();
	for (size_t i = 0; i < LINEAGE_RUNS_MAX; i++) {
		extend(0, "a");
		append("b");
	}

	assert_int_equal(fixture_apply(&k, &first), ECANCELED);
	assert_leaves_hole(&second, 5, "abababababababab");
}

FIXTURE_TEST(appended_zeros_need_no_room_to_move_after_a_hole)
{
	static const size_t sizes[] = {100, 20000};

	for (size_t i = 0; i < COUNT_OF(sizes); i++) {
		struct fs_op first = open_file(), second;

		fixture_limits(&k, 1 << 20, LIMIT_TOTAL_BYTES, 10);
		extend(0, "a");
		second = open_file();
		assert_int_equal(
			fixture_fill(&k, file, 0, sizes[i], 0, FS_APPEND), 0);
		fixture_limits(&k, 4096, 1, 1);

		assert_int_equal(fixture_apply(&k, &first), 0);
		assert_leaves_hole(&second, sizes[i], "");
	}
}

FIXTURE_TEST(nothing_happens_after_any_replacement)
{
	struct fs_op ops[] = {
		{FS_OP_WRITE, FS_TRUNCATE, .ino = file,
		 .data = bytes_of_text("older")},
		{FS_OP_WRITE, FS_TRUNCATE | FS_APPEND, .ino = file,
		 .data = bytes_of_text("x")},
		{FS_OP_SET, .dir = FS_ROOT, .name = bytes_of_text("f"),
		 .data = bytes_of_text("longer than before")},
		{FS_OP_CREATE, FS_TRUNCATE, .dir = FS_ROOT,
		 .name = bytes_of_text("f")},
		{FS_OP_SETATTR, .ino = file, .valid = FS_SET_SIZE},
		{FS_OP_COPY, FS_TRUNCATE, .ino = file, .source = file,
		 .length = 2},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		struct fs_op op = open_file();

		assert_int_equal(fixture_apply(&k, &ops[i]), 0);
		assert_does_nothing(&op);
		append("more");
		assert_does_nothing(&op);
		assert_int_equal(fixture_write(&k, file, 1, "!", 0), 0);
		assert_does_nothing(&op);
	}
}

FIXTURE_TEST(an_open_that_saw_an_empty_file_has_nothing_to_remove)
{
	struct fs_op op;

	file = GIVEN_FILE(&k, FS_ROOT, "new");
	op = open_file();
	assert_int_equal(fixture_write(&k, file, 5, "x", 0), 0);

	assert_does_nothing(&op);
}

FIXTURE_TEST(any_other_change_cancels_it)
{
	struct fs_op ops[] = {
		{FS_OP_WRITE, .ino = file, .offset = 4,
		 .data = bytes_of_text("end")},
		{FS_OP_WRITE, .ino = file, .data = bytes_of_text("O")},
		{FS_OP_PATCH, .ino = file, .length = 1,
		 .data = bytes_of_text("\001x")},
		{FS_OP_SETATTR, .ino = file, .valid = FS_SET_SIZE, .size = 2},
		{FS_OP_SETATTR, .ino = file, .valid = FS_SET_SIZE, .size = 20},
		{FS_OP_PUNCH, .ino = file, .length = 1},
		{FS_OP_ALLOCATE, .ino = file, .length = 100},
		{FS_OP_COPY, .ino = file, .offset = 200, .source = file,
		 .length = 2},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		struct fs_op op = open_file();

		append("a");
		assert_int_equal(fixture_apply(&k, &ops[i]), 0);
		append("b");
		assert_int_equal(fixture_apply(&k, &op), ECANCELED);
	}
}

static void write_at(uint64_t offset, const char *text)
{
	assert_int_equal(fixture_write(&k, file, offset, text, 0), 0);
}

FIXTURE_TEST(later_writes_in_place_stay)
{
	static const uint64_t gaps[] = {2, 100000};

	k.level = FS_LEVEL_UNDO;
	for (size_t i = 0; i < COUNT_OF(gaps); i++) {
		uint64_t gap = gaps[i];
		struct fs_op first, second;

		assert_int_equal(fixture_fill(&k, file, 0, 4 * gap, 'o', 0), 0);
		first = open_file();
		write_at(2 * gap, "bb");
		second = open_file();
		for (int round = 0; round < 2 * LINEAGE_WRITES_MAX; round++) {
			write_at(gap, "a");
		}

		assert_int_equal(fixture_apply(&k, &first), 0);

		assert_int_equal(k.result.attr.size, 2 * gap + 2);
		assert_filled(&k, file, 0, gap, 0);
		assert_filled(&k, file, gap, 1, 'a');
		assert_filled(&k, file, gap + 1, gap - 1, 0);
		assert_filled(&k, file, 2 * gap, 2, 'b');
		assert_sound(&k);
		assert_does_nothing(&first);
		assert_leaves_hole(&second, gap, "a");
	}
}

static void resize(uint64_t size)
{
	struct fs_op op = {FS_OP_SETATTR, .ino = file, .valid = FS_SET_SIZE,
			   .size = size};

	assert_int_equal(fixture_apply(&k, &op), 0);
	assert_sound(&k);
}

FIXTURE_TEST(a_later_resize_keeps_its_size_and_cuts_the_later_writes)
{
	struct fs_op first = open_file(), second, third;

	k.level = FS_LEVEL_UNDO;
	write_at(1, "abcd");
	write_at(8, "e");
	for (uint64_t i = 0; i < UINT64_C(2) * LINEAGE_WRITES_MAX; i++) {
		resize(100000 - i);
	}
	resize(3);
	assert_leaves_hole(&first, 1, "ab");
	assert_does_nothing(&first);

	second = open_file();
	resize(100000);
	third = open_file();
	write_at(2, "f");
	assert_int_equal(fixture_apply(&k, &second), 0);
	assert_int_equal(k.result.attr.size, 100000);
	assert_filled(&k, file, 0, 2, 0);
	assert_filled(&k, file, 2, 1, 'f');
	assert_filled(&k, file, 3, 100000 - 3, 0);
	assert_leaves_hole(&third, 2, "f");
}

FIXTURE_TEST(too_many_writes_cancel_it)
{
	struct fs_op op = open_file(), later;

	k.level = FS_LEVEL_UNDO;
	write_at(0, "a");
	later = open_file();
	for (uint64_t i = 1; i <= LINEAGE_WRITES_MAX; i++) {
		write_at(i, "b");
	}
	assert_int_equal(fixture_apply(&k, &op), ECANCELED);
	assert_leaves_hole(&later, 1, "bbbbbbbb");

	op = open_file();
	write_at(0, "a");
	append("c");
	assert_int_equal(fixture_apply(&k, &op), ECANCELED);
}

FIXTURE_TEST(a_change_of_attributes_does_not_matter)
{
	struct fs_op op = open_file();
	struct fs_op chmod = {FS_OP_SETATTR, .ino = file, .valid = FS_SET_MODE,
			      .mode = 04755};

	append("a");
	assert_int_equal(fixture_apply(&k, &chmod), 0);
	assert_int_equal(fixture_link(&k, file, FS_ROOT, "g"), 0);
	op.flags = FS_KILLPRIV;

	assert_leaves(&op, "a");
	assert_int_equal(k.result.attr.mode, S_IFREG | 0755);
}

FIXTURE_TEST(at_most_one_entry_of_appends_is_moved)
{
	struct fs_op op;

	assert_int_equal(fixture_fill(&k, file, CHUNK_BYTES - 9, 5, 'o', 0), 0);
	op = open_file();
	assert_int_equal(fixture_fill(&k, file, 0, 1 << 20, 'a', FS_APPEND), 0);
	assert_int_equal(fixture_apply(&k, &op), 0);
	assert_int_equal(k.result.attr.size, 1 << 20);
	assert_filled(&k, file, 0, 1 << 20, 'a');
	assert_int_equal(fixture_usage(&k).bytes_used, 1 << 20);

	op = open_file();
	assert_int_equal(fixture_fill(&k, file, 0, 1 << 20, 'b', FS_APPEND), 0);
	append("c");
	assert_int_equal(fixture_apply(&k, &op), ECANCELED);
}

/* Each open is followed by an append, and so is each truncation. */
static void overlap(const unsigned order[3])
{
	static const char *const after_open[] = {"012", "12", "2"};
	struct fs_op ops[3];
	unsigned newest = 0;
	struct buffer expected = {};

	assert_int_equal(fixture_set(&k, FS_ROOT, "f", "old"), 0);
	for (unsigned i = 0; i < 3; i++) {
		ops[i] = open_file();
		append((char[]){(char)('0' + i), 0});
	}
	for (unsigned i = 0; i < 3; i++) {
		newest = order[i] > newest ? order[i] : newest;
		buffer_reset(&expected);
		buffer_printf(&expected, "%s%.*s", after_open[newest], (int)i,
			      "++");
		assert_leaves(&ops[order[i]], buffer_text(&expected));
		append("+");
	}
	buffer_deinit(&expected);
}

FIXTURE_TEST(overlapping_truncations_succeed_in_every_order)
{
	static const unsigned orders[][3] = {{0, 1, 2}, {0, 2, 1}, {1, 0, 2},
					     {1, 2, 0}, {2, 0, 1}, {2, 1, 0}};

	for (size_t i = 0; i < COUNT_OF(orders); i++) {
		overlap(orders[i]);
	}
}

FIXTURE_TEST(an_open_between_two_truncations_counts_only_the_second)
{
	struct fs_op first = open_file(), second, third;

	append("aa");
	second = open_file();
	append("b");
	assert_leaves(&first, "aab");
	third = open_file();
	append("c");

	assert_leaves(&second, "bc");
	assert_leaves(&third, "c");
}

FIXTURE_TEST(a_truncation_that_leaves_nothing_ends_all_earlier_opens)
{
	struct fs_op first = open_file(), second, third;

	append("a");
	second = open_file();
	assert_leaves(&first, "a");
	third = open_file();
	assert_leaves(&second, "");
	append("b");

	assert_does_nothing(&third);
}

FIXTURE_TEST(too_many_overlapping_truncations_cancel_the_last)
{
	struct fs_op ops[LINEAGE_TRIMS_MAX + 2];

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		ops[i] = open_file();
		append("x");
	}
	for (size_t i = 0; i <= LINEAGE_TRIMS_MAX; i++) {
		assert_int_equal(fixture_apply(&k, &ops[i]), 0);
	}

	assert_int_equal(fixture_apply(&k, &ops[LINEAGE_TRIMS_MAX + 1]),
			 ECANCELED);
	assert_content(&k, file, "xx");
}

FIXTURE_TEST(changes_at_a_lower_level_cancel_it)
{
	struct fs_op before_append = open_file(), before_set, after;

	k.level = FS_LEVEL_QUOTAS;
	append("a");
	before_set = open_file();
	assert_int_equal(fixture_set(&k, FS_ROOT, "f", "longer"), 0);
	append("b");
	assert_int_equal(record_size(), 96 + 7);
	after = open_file();
	k.level = FS_LEVEL_EMPTYING;
	append("c");

	assert_int_equal(fixture_apply(&k, &before_append), ECANCELED);
	assert_int_equal(fixture_apply(&k, &before_set), ECANCELED);
	assert_leaves(&after, "c");
}

FIXTURE_TEST(only_a_file_that_needs_a_lineage_stores_one)
{
	assert_int_equal(fixture_write(&k, file, 2, "der", 0), 0);
	assert_int_equal(record_size(), 96 + 5);
	extend(0, "a");
	extend(1, "b");
	assert_int_equal(record_size(), 96 + 17 + 16 + 8);
	assert_int_equal(fixture_write(&k, file, 0, "new", FS_TRUNCATE), 0);
	assert_int_equal(record_size(), 96 + 3);
	append("er");
	assert_int_equal(record_size(), 96 + 17 + 5);
	assert_int_equal(fixture_set(&k, FS_ROOT, "f", "v"), 0);
	assert_int_equal(record_size(), 96 + 1);
}

FIXTURE_TEST(it_needs_no_room_above_lowered_limits)
{
	uint64_t dir = GIVEN_DIR(&k, FS_ROOT, "d");
	struct fs_op limit = {FS_OP_QUOTA, .ino = dir, .limits.bytes = 1 << 20};
	struct fs_op op;

	assert_int_equal(fixture_apply(&k, &limit), 0);
	file = GIVEN_TEXT(&k, dir, "f", "o");
	op = open_file();
	assert_int_equal(fixture_fill(&k, file, 0, 4097, 'a', FS_APPEND), 0);
	limit.limits.bytes = LIMIT_QUOTA_BYTES_MIN;
	assert_int_equal(fixture_apply(&k, &limit), 0);
	fixture_limits(&k, 4096, 1, 1);

	assert_int_equal(fixture_apply(&k, &op), 0);

	assert_int_equal(k.result.attr.size, 4097);
	assert_filled(&k, file, 0, 4097, 'a');
}

FIXTURE_TEST(a_deleted_file_is_emptied_too)
{
	struct fs_op op = open_file();

	append("a");
	assert_int_equal(fixture_unlink(&k, FS_ROOT, "f"), 0);
	append("b");
	fixture_limits(&k, 4096, 1, 1);

	assert_leaves(&op, "ab");
}

FIXTURE_TEST(a_full_disk_does_not_refuse_it)
{
	struct fs_op op = open_file();
	struct buffer encoded = {};

	fs_op_encode(&op, &encoded);
	assert_false(k.machine.adds(k.machine.context, buffer_bytes(&encoded)));
	buffer_deinit(&encoded);
}

FIXTURE_TEST(wrong_arguments_and_lost_locks_are_refused)
{
	struct fs_op op = open_file();

	op.fence = 77;
	assert_int_equal(fixture_apply(&k, &op), EIO);
	op = open_file();
	op.version++;
	assert_int_equal(fixture_apply(&k, &op), EINVAL);
	op.version = 0;
	assert_int_equal(fixture_apply(&k, &op), EINVAL);
	op = open_file();
	op.size = 5;
	append("a");
	assert_int_equal(fixture_apply(&k, &op), ECANCELED);
	op.ino = FS_ROOT;
	assert_int_equal(fixture_apply(&k, &op), EISDIR);
	assert_int_equal(fs_op_level(&op), 7);
}

/* The file was made by entry 2. */
FIXTURE_TEST(the_stored_lineage_has_these_bytes)
{
	static const char expected[] = "\x11"
				       "\3\0\0\0\0\0\0\0"
				       "\2\0\0\0\0\0\0\0"
				       "\4\0\0\0\0\0\0\0"
				       "\3\0\0\0\0\0\0\0"
				       "\3\0\0\0\0\0\0\0"
				       "\5\0\0\0\0\0\0\0"
				       "newer";
	struct fs_op op = open_file();
	struct buffer record = {};
	struct key key;

	append("new");
	assert_leaves(&op, "new");
	extend(0, "er");

	assert_int_equal(kv_get(fixture_reader(&k),
				key_number(&key, KEY_INODE, file), &record),
			 0);
	assert_int_equal(record.data[1], 0x20);
	assert_int_equal(record.size, 96 + sizeof expected - 1);
	assert_memory_equal(record.data + 96, expected, sizeof expected - 1);
	buffer_deinit(&record);
}

FIXTURE_TEST(a_damaged_lineage_is_found)
{
	static const size_t places[] = {96, 96 + 8, 96 + 16, 96 + 24, 96 + 32};
	struct buffer record = {}, problem = {};
	struct key memory;
	struct bytes key = key_number(&memory, KEY_INODE, file);

	extend(0, "a");
	assert_int_equal(kv_get(fixture_reader(&k), key, &record), 0);
	for (size_t i = 0; i < COUNT_OF(places); i++) {
		struct kv_batch *b =
			k.store->ops->begin(k.store, nullptr, nullptr);

		record.data[places[i]] ^= 1;
		kv_put(b, key, buffer_bytes(&record));
		assert_int_equal(fs_check(&b->reader, &problem), -EUCLEAN);
		record.data[places[i]] ^= 1;
		kv_put(b, key, buffer_bytes(&record));
		assert_int_equal(k.store->ops->commit(k.store, b), 0);
	}
	buffer_deinit(&record);
	buffer_deinit(&problem);
}
