/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: opening a damaged log fails with a message that names the file.
 * "row_N" is bug N of docs/known-bugs.md. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "raft/log/segment.h"
#include "tests/unit/raft/log/one_log_fixture.h"

static void assert_damage(struct fixture *f, const char *name,
			  const char *reason)
{
	log_fixture_close(&f->fixture);
	assert_int_equal(log_fixture_open(&f->fixture), STATUS_CORRUPT);
	assert_non_null(strstr(log_fixture_problem(&f->fixture), name));
	assert_non_null(strstr(log_fixture_problem(&f->fixture), reason));
}

static void zero_sector(struct fixture *f, const char *name, uint64_t at)
{
	const uint8_t zeros[SEGMENT_SECTOR_BYTES] = {0};

	faultdisk_overwrite(f->fixture.disk, name, at, zeros, sizeof zeros);
}

static void row_45_rot_in_the_middle_is_named(void **state)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 3);
	faultdisk_flip(f->fixture.disk, FIRST, 4096 + 1000, 0x10);

	assert_damage(f, FIRST, "offset 4096: record checksum");
}

/* Zeros look like a torn write, but the records after them rule that out. */
static void row_45_a_lost_sector_in_the_middle_is_named(void **state)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 3);
	zero_sector(f, FIRST, 4096 + 1024);

	assert_damage(f, FIRST, "offset 4096: record checksum");
}

static void row_45_a_lost_record_header_in_the_middle_is_named(void **state)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 3);
	zero_sector(f, FIRST, 4096);

	assert_damage(f, FIRST, "offset 4096: no record");
}

/* The end of an older segment is known from the next one's header. */
static void row_45_a_lost_record_before_the_next_segment_is_named(void **state)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 4);
	zero_sector(f, FIRST, 4096 + 2 * 4096 - 512);

	assert_damage(f, FIRST, "offset 8192: record checksum");
}

static void row_45_rot_in_the_last_record_is_named(void **state)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 1);
	faultdisk_flip(f->fixture.disk, FIRST, 4096 + 2000, 1);

	assert_damage(f, FIRST, "offset 4096: record checksum");
}

static void a_missing_segment_is_named(void **state)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->fixture.disk);

	GIVEN_ENTRIES(f, 8);
	log_fixture_close(&f->fixture);
	assert_int_equal(d->ops->remove(d, SECOND), 0);

	assert_damage(f, SECOND, "missing");
}

static void a_file_of_another_size_is_named(void **state)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 4);
	faultdisk_resize(f->fixture.disk, FIRST,
			 LOG_FIXTURE_SEGMENT_BYTES + 512);
	assert_damage(f, FIRST, "size");
	faultdisk_resize(f->fixture.disk, FIRST, 100);
	assert_damage(f, FIRST, "size");
	faultdisk_resize(f->fixture.disk, FIRST, 0);
	assert_damage(f, FIRST, "size");
}

static void a_damaged_header_is_named(void **state)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 4);
	faultdisk_flip(f->fixture.disk, SECOND, 2000, 0x80);

	assert_damage(f, SECOND, "header");
}

/* A segment under another segment's name is valid except for its number. */
static void a_segment_under_another_name_is_named(void **state)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->fixture.disk);

	GIVEN_ENTRIES(f, 8);
	log_fixture_close(&f->fixture);
	assert_int_equal(d->ops->rename(d, THIRD, SECOND), 0);

	assert_damage(f, SECOND, "names another segment");
}

static void another_format_is_refused_as_such(void **state)
{
	struct fixture *f = *state;
	struct segment_header h = {.bytes = LOG_FIXTURE_SEGMENT_BYTES,
				   .number = 1};
	uint8_t block[SEGMENT_HEADER_BYTES];

	segment_encode(&h, block);
	put_le32(block + 8, 2);
	segment_seal(block);
	log_fixture_close(&f->fixture);
	faultdisk_overwrite(f->fixture.disk, FIRST, 0, block, sizeof block);

	assert_int_equal(log_fixture_open(&f->fixture), STATUS_VERSION);
	assert_non_null(
		strstr(log_fixture_problem(&f->fixture), "by a newer raftfs"));
}

static void a_header_that_breaks_the_rules_is_named(void **state)
{
	struct fixture *f = *state;
	struct segment_header h = {
		.bytes = LOG_FIXTURE_SEGMENT_BYTES,
		.number = 1,
		.hard = {.term = 4},
		.last = {.index = 9, .term = 5},
	};
	uint8_t block[SEGMENT_HEADER_BYTES];

	segment_encode(&h, block);
	faultdisk_overwrite(f->fixture.disk, FIRST, 0, block, sizeof block);

	assert_damage(f, FIRST, "the header makes no sense");
}

/* Every checksum is valid, but no correct node writes this
 * (raft/log/log.h, L4). */
static void a_record_that_breaks_the_rules_is_named(void **state)
{
	struct fixture *f = *state;
	struct record_place place = {
		.seed = 0x5eed, .segment = 1, .number = 1, .chain = 0x5eed};
	struct log_record record = {.hard = {.term = 1}, .commit = 3};
	uint8_t bytes[SEGMENT_SECTOR_BYTES];

	record_encode(&place, &record, (struct raft_pos){0}, 3, bytes);
	faultdisk_overwrite(f->fixture.disk, FIRST, 4096, bytes, sizeof bytes);

	assert_damage(f, FIRST, "the commit index is above the last entry");
}

static void a_bad_sector_is_damage_wherever_it_is(void **state)
{
	static const char *const names[] = {FIRST, SECOND};
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 4);
	for (size_t i = 0; i < COUNT_OF(names); i++) {
		for (uint64_t at = 0; at < LOG_FIXTURE_SEGMENT_BYTES;
		     at += SEGMENT_SECTOR_BYTES) {
			faultdisk_bad_sector(f->fixture.disk, names[i], at);
			assert_damage(f, names[i], "Input/output error");
		}
	}
}

/* A report of damage would make the node discard an intact log. */
static void a_lack_of_memory_is_not_damage(void **state)
{
	struct fixture *f = *state;
	unsigned nth = 0;

	GIVEN_ENTRIES(f, 4);
	assert_int_equal(log_prepare(f->fixture.log), 0);
	do {
		int rc;

		log_fixture_close(&f->fixture);
		(void)faultdisk_fail_query(f->fixture.disk, ++nth);
		rc = log_fixture_open(&f->fixture);
		if (rc != 0) {
			assert_int_equal(rc, STATUS_IO);
			assert_non_null(strstr(log_fixture_problem(&f->fixture),
					       "Cannot allocate memory"));
		}
	} while (!faultdisk_fail_query(f->fixture.disk, 0));

	assert_true(nth > 10);
	assert_holds(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		LOG_TEST(row_45_rot_in_the_middle_is_named),
		LOG_TEST(row_45_a_lost_sector_in_the_middle_is_named),
		LOG_TEST(row_45_a_lost_record_header_in_the_middle_is_named),
		LOG_TEST(row_45_a_lost_record_before_the_next_segment_is_named),
		LOG_TEST(row_45_rot_in_the_last_record_is_named),
		LOG_TEST(a_missing_segment_is_named),
		LOG_TEST(a_file_of_another_size_is_named),
		LOG_TEST(a_damaged_header_is_named),
		LOG_TEST(a_segment_under_another_name_is_named),
		LOG_TEST(another_format_is_refused_as_such),
		LOG_TEST(a_header_that_breaks_the_rules_is_named),
		LOG_TEST(a_record_that_breaks_the_rules_is_named),
		LOG_TEST(a_bad_sector_is_damage_wherever_it_is),
		LOG_TEST(a_lack_of_memory_is_not_damage),
	};

	return cmocka_run_group_tests_name("raft/log/log: damage", tests, NULL,
					   NULL);
}
