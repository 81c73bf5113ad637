/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: on a full disk the log refuses saves and stays unchanged, whichever
 * call reports the error. It accepts saves again once there is space, and no
 * remains of a failed save follow them. */
#include <string.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/log/one_log_fixture.h"

enum { CRASH_SEEDS = 40, TWO_SEGMENTS_BYTES = 2 * LOG_FIXTURE_SEGMENT_BYTES };

static struct log_fixture_save one_entry(const struct log_fixture_model *m,
					 uint32_t size)
{
	return (struct log_fixture_save){
		.hard = {.term = 1},
		.keep = m->last,
		.count = 1,
		.term = 1,
		.sizes = {size},
	};
}

static int try_save(struct fixture *f, const struct log_fixture_save *s)
{
	struct log_fixture_model wanted = f->model;
	int rc;

	log_fixture_apply(&wanted, s);
	rc = log_fixture_write(&f->fixture, s, &wanted);
	if (rc == 0) {
		f->model = wanted;
	}
	return rc;
}

/* On btrfs and ZFS, overwriting needs space even if the blocks are allocated
 * and synced. */
LOG_TEST(a_full_disk_that_copies_on_write_refuses_saves)
{
	struct fixture *f = *state;
	struct log_fixture_save s;

	log_fixture_append(&f->fixture, &f->model, 1, 0, 1, 600);
	s = one_entry(&f->model, 600);
	faultdisk_copy_on_write(f->fixture.disk);
	faultdisk_limit(f->fixture.disk, LOG_FIXTURE_SEGMENT_BYTES);

	assert_int_equal(try_save(f, &s), STATUS_NO_SPACE);
	assert_string_equal(log_problem(f->fixture.log),
			    FIRST ": write: no space left on the data disk");
	assert_holds(f);
	assert_int_equal(try_save(f, &s), STATUS_NO_SPACE);
	assert_holds(f);

	faultdisk_limit(f->fixture.disk, UINT64_MAX);
	assert_int_equal(try_save(f, &s), 0);
	assert_holds(f);
	crash_and_open(f, 1);
	assert_holds(f);
}

/* With a quota on a network filesystem, the write succeeds and the sync
 * fails. */
LOG_TEST(a_sync_without_space_makes_nothing_durable)
{
	struct fixture *f = *state;
	struct log_fixture_save s = one_entry(&f->model, 600);

	faultdisk_fail(f->fixture.disk, 2, STATUS_NO_SPACE);
	assert_int_equal(try_save(f, &s), STATUS_NO_SPACE);
	assert_string_equal(log_problem(f->fixture.log),
			    FIRST ": sync: no space left on the data disk");
	assert_holds(f);

	/* A sync alone would succeed now, and save nothing. */
	assert_int_equal(try_save(f, &s), 0);
	crash_and_open(f, 1);
	assert_holds(f);
}

/* The remains of the long record must not follow the short one. */
LOG_TEST(a_shorter_save_follows_one_that_failed)
{
	struct fixture *f = *state;
	struct log_fixture_save failed = one_entry(&f->model, 7000);
	struct log_fixture_save s = one_entry(&f->model, 10);

	for (unsigned seed = 0; seed < CRASH_SEEDS; seed++) {
		failed.keep = s.keep = f->model.last;
		faultdisk_fail(f->fixture.disk, 1 + seed % 2, STATUS_NO_SPACE);
		assert_int_equal(try_save(f, &failed), STATUS_NO_SPACE);
		assert_int_equal(try_save(f, &s), 0);
		crash_and_open(f, seed);
		assert_string_equal(log_fixture_problem(&f->fixture), "");
		assert_holds(f);
	}
}

/* The failed record may be complete on disk. The next segment would then
 * contradict it. */
LOG_TEST(a_larger_save_follows_in_the_next_segment)
{
	struct fixture *f = *state;
	struct log_fixture_save failed = one_entry(&f->model, 100);
	struct log_fixture_save s = one_entry(&f->model, 9000);

	log_fixture_append(&f->fixture, &f->model, 1, 0, 1, 4000);
	failed.keep = s.keep = f->model.last;
	faultdisk_fail(f->fixture.disk, 2, STATUS_NO_SPACE);
	assert_int_equal(try_save(f, &failed), STATUS_NO_SPACE);
	assert_int_equal(try_save(f, &s), 0);

	assert_true(faultdisk_has(f->fixture.disk, SECOND));
	crash_and_open(f, 1);
	assert_holds(f);
}

/* The process ends after a failed sync. The next one reads data from the page
 * cache that the disk may not have. */
LOG_TEST(what_a_start_has_read_survives_a_power_cut)
{
	struct fixture *f = *state;
	struct log_fixture_model before;
	unsigned found = 0;

	for (unsigned seed = 0; seed < CRASH_SEEDS; seed++) {
		struct log_fixture_save s = one_entry(&f->model, 300);

		before = f->model;
		faultdisk_fail(f->fixture.disk, 2, STATUS_IO);
		assert_int_equal(try_save(f, &s), STATUS_IO);
		log_fixture_close(&f->fixture);
		assert_int_equal(log_fixture_open(&f->fixture), 0);
		log_fixture_apply(&f->model, &s);
		if (log_fixture_differs(f->fixture.log, &f->model, 0) ==
		    nullptr) {
			found++;
		} else {
			f->model = before;
		}
		crash_and_open(f, seed);
		assert_holds(f);
	}
	assert_in_range(found, 1, CRASH_SEEDS - 1);
}

/* The header overwrites zeros that are already allocated. */
LOG_TEST(a_segment_begins_once_its_header_has_space)
{
	struct fixture *f = *state;
	struct log_fixture_save s;

	assert_int_equal(log_prepare(f->fixture.log), 0);
	log_fixture_append(&f->fixture, &f->model, 1, 0, 1, 9000);
	s = one_entry(&f->model, 9000);
	for (unsigned nth = 1; nth <= 3; nth++) { /* write, sync, rename */
		faultdisk_fail(f->fixture.disk, nth, STATUS_NO_SPACE);
		assert_int_equal(try_save(f, &s), STATUS_NO_SPACE);
		assert_false(log_wants_spare(f->fixture.log));
		assert_holds(f);
	}

	assert_int_equal(try_save(f, &s), 0);
	crash_and_open(f, 1);
	assert_holds(f);
}

/* btrfs may need space to remove a file. No old segment may be left behind. */
LOG_TEST(compaction_without_space_is_completed_by_the_next)
{
	struct fixture *f = *state;
	struct log_state s;

	for (int i = 0; i < 4; i++) {
		log_fixture_append(&f->fixture, &f->model, 1, f->model.last, 1,
				   9000);
	}
	assert_int_equal(log_prepare(f->fixture.log),
			 0); /* so files are removed */
	faultdisk_fail(f->fixture.disk, 1, STATUS_NO_SPACE);
	assert_int_equal(log_compact(f->fixture.log, 3), STATUS_NO_SPACE);
	assert_true(faultdisk_has(f->fixture.disk, FIRST));

	assert_int_equal(log_compact(f->fixture.log, 3), 0);
	assert_false(faultdisk_has(f->fixture.disk, FIRST));
	crash_and_open(f, 1);
	log_state(f->fixture.log, &s);
	assert_int_equal(s.base.index, 3);
	assert_int_equal(s.last, 4);
}

/* A flush of the state may be under way, and would fail on a disk that is full. */
LOG_TEST(a_segment_leaves_the_last_space_for_a_while)
{
	struct fixture *f = *state;

	log_leave_space(f->fixture.log);
	faultdisk_limit(f->fixture.disk, TWO_SEGMENTS_BYTES);
	for (int i = 0; i < LOG_REFUSALS_MAX; i++) {
		assert_int_equal(log_prepare(f->fixture.log), STATUS_NO_SPACE);
	}
	assert_int_equal(log_prepare(f->fixture.log), 0);
	assert_false(log_wants_spare(f->fixture.log));
}

/* A start does not try again. */
LOG_TEST(without_a_saver_a_segment_takes_the_last_space)
{
	struct fixture *f = *state;

	faultdisk_limit(f->fixture.disk, TWO_SEGMENTS_BYTES);
	assert_int_equal(log_prepare(f->fixture.log), 0);
}
