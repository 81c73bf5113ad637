/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a page that is written back either names only the bytes that were
 * stored, or has a condition that any change by another node makes fail. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "fs/mount/cache/page_copies.h"
#include "tests/lib/unit.h"

enum { INO = 7, OPENED = 10, MASK_BYTES = PAGE_BYTES / 8 };

static struct page_copies *c;
static struct buffer data;
static uint8_t pages[2 * PAGE_BYTES];

static int setup(void **)
{
	c = page_copies_new();
	page_copies_open(c, INO, OPENED, 0);
	memset(pages, 0, sizeof pages);
	memcpy(pages, "old", 3);
	return 0;
}

static int teardown(void **)
{
	page_copies_free(c);
	buffer_deinit(&data);
	return 0;
}

static void fill(uint64_t page, uint64_t version, bool keeps_copy)
{
	page_copies_fill(c, &(struct page_fill){
				    INO, page * PAGE_BYTES, PAGE_BYTES,
				    bytes_of_text("old"), version, keeps_copy});
}

static struct page_patch compare(size_t count)
{
	return page_copies_compare(c, INO, 0,
				   bytes_of(pages, count * PAGE_BYTES), &data);
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(only_stored_bytes_are_written)
{
	fill(0, 11, true);
	assert_true(compare(1).is_empty);

	pages[1] = 'L';
	page_copies_changed(c, INO, 12, false);
	page_copies_dropped(c, INO, 12); /* a copy outlives a drop (PC4) */

	assert_int_equal(compare(1).version, 0);
	assert_int_equal(data.size, MASK_BYTES + 1);
	assert_int_equal(data.data[0], 2);
	assert_int_equal(data.data[MASK_BYTES], 'L');
}

FIXTURE_TEST(a_byte_can_get_its_old_value_back)
{
	fill(0, 11, true);
	pages[1] = 'L';
	page_copies_written(c, INO, 0, bytes_of(pages, PAGE_BYTES), true);
	assert_true(compare(1).is_empty);

	pages[1] = 'l';
	assert_false(compare(1).is_empty);
}

FIXTURE_TEST(after_an_unknown_outcome_the_whole_page_is_written)
{
	fill(0, 11, true);
	page_copies_written(c, INO, 0, bytes_of(pages, PAGE_BYTES), false);

	assert_int_equal(compare(1).version, 11);
	assert_int_equal(data.size, MASK_BYTES + PAGE_BYTES);
}

FIXTURE_TEST(only_changes_through_this_mount_relax_a_condition)
{
	fill(0, 11, false);
	page_copies_changed(c, INO, 12, true);
	assert_int_equal(compare(1).version, 12);

	page_copies_changed(c, INO, 13, false);
	page_copies_changed(c, INO, 14, true);
	assert_int_equal(compare(1).version, 11);

	fill(0, 13, false);
	assert_int_equal(compare(1).version, 14);

	page_copies_changed(c, INO, 15, false);
	page_copies_changed(c, INO, 16, true);
	assert_int_equal(compare(1).version, 13);
}

FIXTURE_TEST(pages_with_and_without_a_copy_are_separate_patches)
{
	fill(0, 11, true);
	assert_int_equal(compare(2).size, PAGE_BYTES);

	fill(0, 11, false);
	assert_int_equal(compare(2).size, 2 * PAGE_BYTES);
	assert_int_equal(compare(2).version, OPENED);
}

FIXTURE_TEST(the_oldest_copy_is_evicted)
{
	for (uint64_t page = 0; page < PAGE_COPIES_BYTES / PAGE_BYTES; page++) {
		fill(page, 11, true);
	}
	assert_int_equal(compare(1).version, 0);

	fill(PAGE_COPIES_BYTES / PAGE_BYTES, 11, true);
	assert_int_equal(compare(1).version, 11);
}

FIXTURE_TEST(the_next_daemon_learns_of_pages_that_are_outdated)
{
	page_copies_changed(c, INO, 11, true);
	assert_int_equal(page_copies_valid_index(c, INO), 11);

	page_copies_changed(c, INO, 12, false);
	page_copies_changed(c, INO, 13, true);
	assert_in_range(page_copies_valid_index(c, INO), OPENED, 11);

	page_copies_dropped(c, INO, 12);
	assert_int_equal(page_copies_valid_index(c, INO), 13);
}

FIXTURE_TEST(a_large_file_leaves_space_for_the_pages_of_others)
{
	page_copies_open(c, INO + 1, OPENED, 0);
	page_copies_fill(c,
			 &(struct page_fill){.ino = INO + 1,
					     .size = (size_t)PAGE_RECORDS_MAX *
						     PAGE_BYTES,
					     .version = 11});

	fill(0, 11, true);

	assert_int_equal(compare(1).version, 0);
}

FIXTURE_TEST(one_user_does_not_evict_the_copies_of_another)
{
	fill(0, 11, true);
	page_copies_open(c, INO + 1, OPENED, 1000);

	page_copies_fill(c, &(struct page_fill){.ino = INO + 1,
						.size = PAGE_COPIES_BYTES,
						.keeps_copy = true});
	page_copies_fill(c,
			 &(struct page_fill){.ino = INO + 1,
					     .size = (size_t)PAGE_RECORDS_MAX *
						     PAGE_BYTES});

	assert_int_equal(compare(1).version, 0);
}

FIXTURE_TEST(an_inherited_page_omits_an_unanswered_write)
{
	page_copies_inherit(c, INO);
	page_copies_bypass(c, INO, 1, 100, 7);
	page_copies_bypass(c, INO, 2, PAGE_BYTES - 2, 5);
	page_copies_cancel_bypass(c, INO, 1);
	page_copies_changed(c, INO, 11, true);
	page_copies_dropped(c, INO, 11);
	page_copies_bypass(c, INO, 3, 0, 8);

	assert_int_equal(compare(2).version, 11);
	assert_int_equal(data.size, 2 * (MASK_BYTES + PAGE_BYTES) - 5);
	assert_memory_equal(data.data + MASK_BYTES - 1, "\x3f\xf8", 2);

	fill(0, 11, false);
	assert_int_equal(compare(1).version, 11);
	assert_int_equal(data.size, MASK_BYTES + PAGE_BYTES);
}

FIXTURE_TEST(a_page_in_doubt_undoes_no_write_of_this_mount)
{
	fill(0, 11, true);
	pages[1] = 'L';
	page_copies_doubt(c, INO);
	page_copies_changed(c, INO, 12, true);

	assert_int_equal(compare(1).version, 12);
	assert_int_equal(data.size, MASK_BYTES + 1);

	fill(0, 12, true);
	assert_int_equal(compare(1).version, 0);
}
