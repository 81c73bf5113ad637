/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: opening a damaged log fails with a message that names the file.
 * "row_N" is bug N of tests/PITFALLS.md. */
#include <string.h>

#include "raft/log/segment.h"
#include "tests/lib/unit.h"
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
	const uint8_t zeros[SEGMENT_SECTOR_BYTES] = {};

	faultdisk_overwrite(f->fixture.disk, name, at, zeros, sizeof zeros);
}

LOG_TEST(row_45_rot_in_the_middle_is_named)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 3);
	faultdisk_flip(f->fixture.disk, FIRST, 4096 + 1000, 0x10);

	assert_damage(f, FIRST, "offset 4096: record checksum");
}

/* Zeros look like a torn write, but the records after them rule that out. */
LOG_TEST(row_45_a_lost_sector_in_the_middle_is_named)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 3);
	zero_sector(f, FIRST, 4096 + 1024);

	assert_damage(f, FIRST, "offset 4096: record checksum");
}

LOG_TEST(row_45_a_lost_record_header_in_the_middle_is_named)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 3);
	zero_sector(f, FIRST, 4096);

	assert_damage(f, FIRST, "offset 4096: no record");
}

/* The end of an older segment is known from the next one's header. */
LOG_TEST(row_45_a_lost_record_before_the_next_segment_is_named)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 4);
	zero_sector(f, FIRST, 4096 + 2 * 4096 - 512);

	assert_damage(f, FIRST, "offset 8192: record checksum");
}

LOG_TEST(row_45_rot_in_the_last_record_is_named)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 1);
	faultdisk_flip(f->fixture.disk, FIRST, 4096 + 2000, 1);

	assert_damage(f, FIRST, "offset 4096: record checksum");
}

LOG_TEST(a_missing_segment_is_named)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->fixture.disk);

	GIVEN_ENTRIES(f, 8);
	log_fixture_close(&f->fixture);
	assert_int_equal(d->ops->remove(d, SECOND), 0);

	assert_damage(f, SECOND, "missing");
}

LOG_TEST(a_file_of_another_size_is_named)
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

LOG_TEST(a_damaged_header_is_named)
{
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 4);
	faultdisk_flip(f->fixture.disk, SECOND, 2000, 0x80);

	assert_damage(f, SECOND, "header");
}

/* A segment under another segment's name is valid except for its number. */
LOG_TEST(a_segment_under_another_name_is_named)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->fixture.disk);

	GIVEN_ENTRIES(f, 8);
	log_fixture_close(&f->fixture);
	assert_int_equal(d->ops->rename(d, THIRD, SECOND), 0);

	assert_damage(f, SECOND, "names another segment");
}

LOG_TEST(another_format_is_refused_as_such)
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

LOG_TEST(a_header_that_breaks_the_rules_is_named)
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

static void write_header(struct fixture *f, const char *name,
			 const struct segment_header *h)
{
	uint8_t block[SEGMENT_HEADER_BYTES];

	segment_encode(h, block);
	faultdisk_overwrite(f->fixture.disk, name, 0, block, sizeof block);
}

/* Every checksum is valid, but no correct node writes this
 * (raft/log/log.h, L4). */
LOG_TEST(a_record_that_breaks_the_rules_is_named)
{
	static const struct {
		struct raft_hard hard;
		struct raft_pos keep;
		raft_index commit;
		raft_term entry;
		const char *reason;
	} cases[] = {
		{{4, 2}, {4, 9}, 8, 4, "the term falls"},
		{{5, 3}, {4, 9}, 8, 4, "the vote changes within a term"},
		{{5, 2}, {4, 10}, 8, 4, "entries are missing before it"},
		{{5, 2}, {4, 7}, 8, 4, "committed entries are discarded"},
		{{5, 2}, {3, 9}, 8, 4, "the term before its entries differs"},
		{{5, 2}, {4, 9}, 11, 4, "commit index is above the last entry"},
		{{5, 2}, {4, 9}, 8, 3, "terms fall along the log"},
		{{5, 2}, {4, 9}, 8, 6, "an entry's term is above the node's"},
	};
	const struct segment_header h = {.bytes = LOG_FIXTURE_SEGMENT_BYTES,
					 .number = 1,
					 .record = 1,
					 .hard = {5, 2},
					 .commit = 8,
					 .last = {4, 9}};
	const struct record_place place = {.segment = 1, .number = 1};
	struct entry *e = entry_new(ENTRY_COMMAND, "x", 1);
	struct fixture *f = *state;

	write_header(f, FIRST, &h);
	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		struct log_record record = {.hard = cases[i].hard,
					    .keep = cases[i].keep.index,
					    .entries = &e,
					    .count = 1};
		uint8_t bytes[SEGMENT_SECTOR_BYTES];

		e->index = record.keep + 1;
		e->term = cases[i].entry;
		record_encode(&place, &record, cases[i].keep, cases[i].commit,
			      bytes);
		faultdisk_overwrite(f->fixture.disk, FIRST, 4096, bytes,
				    sizeof bytes);
		assert_damage(f, FIRST, cases[i].reason);
	}
	entry_unref(e);
}

LOG_TEST(a_bad_sector_is_damage_wherever_it_is)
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
LOG_TEST(a_lack_of_memory_is_not_damage)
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

LOG_TEST(a_header_that_does_not_continue_the_log_is_named)
{
	struct fixture *f = *state;
	uint8_t bytes[LOG_FIXTURE_SEGMENT_BYTES];
	struct segment_header h;
	uint64_t *const fields[] = {&h.seed,	  &h.hard.term,	 &h.hard.vote,
				    &h.last.term, &h.last.index, &h.begun};
	size_t size;

	GIVEN_ENTRIES(f, 4);
	assert_int_equal(disk_read_file(faultdisk_disk(f->fixture.disk), SECOND,
					bytes, sizeof bytes, &size),
			 0);
	for (size_t i = 0; i < COUNT_OF(fields); i++) {
		assert_int_equal(segment_decode(bytes, &h), 0);
		*fields[i] += 3;
		write_header(f, SECOND, &h);
		assert_damage(f, SECOND, "offset 0: the header ");
	}
}

/* A segment that was made of one would count as damaged at the next start. */
LOG_TEST(spares_of_another_size_are_not_used)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->fixture.disk);

	log_fixture_close(&f->fixture);
	assert_int_equal(d->ops->allocate(d, "log-spare", 8192), 0);
	assert_int_equal(d->ops->allocate(d, "log-new", 32768), 0);
	assert_int_equal(log_fixture_open(&f->fixture), 0);

	GIVEN_ENTRIES(f, 8);

	crash_and_open(f, 1);
	assert_holds(f);
}

LOG_TEST(no_segment_is_removed_after_a_failed_save)
{
	const struct log_record vote = {.hard = {2, 1}, .keep = 4};
	struct fixture *f = *state;

	GIVEN_ENTRIES(f, 4);
	faultdisk_fail(f->fixture.disk, 1, STATUS_IO);
	assert_int_equal(log_save(f->fixture.log, &vote), STATUS_IO);

	assert_int_equal(log_compact(f->fixture.log, 3), STATUS_IO);
	assert_int_equal(log_wipe(f->fixture.log, 4), STATUS_IO);
	assert_true(faultdisk_has(f->fixture.disk, FIRST));
}
