/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the log drops its oldest entries in whole segments and reuses their
 * files. A reader never gets an entry that is no longer in the log. "row_N" is
 * bug N of tests/PITFALLS.md. */
#include <pthread.h>
#include <string.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/log/one_log_fixture.h"

/* Segments are removed oldest first. Each removal is durable before the
 * next. */
LOG_TEST(row_46_compaction_over_segments_leaves_no_hole)
{
	struct fixture *f = *state;
	struct log_state s;
	int rc;

	GIVEN_ENTRIES(f, 12);
	for (unsigned nth = 1; f->model.base < 9; nth++) {
		faultdisk_cut_power(f->fixture.disk, nth % 7);
		rc = log_compact(f->fixture.log, 12);
		assert_true(rc == 0 || faultdisk_is_dark(f->fixture.disk));
		crash_and_open(f, nth);

		assert_null(log_fixture_differs(f->fixture.log, &f->model, 9));
		log_state(f->fixture.log, &s);
		f->model.base = s.base.index;
		f->model.commit = s.commit;
	}
	assert_holds(f);
}

LOG_TEST(compaction_drops_whole_segments_up_to_the_index)
{
	struct fixture *f = *state;
	struct log_state s;

	GIVEN_ENTRIES(f, 8);
	assert_int_equal(log_compact(f->fixture.log, 5), 0);
	log_state(f->fixture.log, &s);

	assert_int_equal(s.base.index, 3);
	assert_int_equal(s.base.term, 1);
	assert_int_equal(s.segments, 2);
	assert_false(faultdisk_has(f->fixture.disk, FIRST));
}

/* The driver cuts what the state machine has flushed, although the last saved
 * commit index may be lower. So a cut proves that the entries are committed. */
LOG_TEST(compaction_raises_the_commit_index)
{
	struct fixture *f = *state;
	struct log_state s;

	GIVEN_ENTRIES(f, 8);
	assert_int_equal(log_compact(f->fixture.log, 5), 0);
	log_state(f->fixture.log, &s);
	assert_int_equal(s.commit, 3);

	crash_and_open(f, 1);
	log_state(f->fixture.log, &s);
	assert_int_equal(s.commit, 3);
}

/* The first record of the remaining segment truncates the log to before the
 * position in the segment's header. */
LOG_TEST(the_base_is_known_after_a_truncation_over_a_cut_segment)
{
	struct fixture *f = *state;
	struct log_state s;

	GIVEN_ENTRIES(f, 3);
	log_fixture_append(&f->fixture, &f->model, 5, 1, 1, 3500);
	assert_int_equal(log_compact(f->fixture.log, 1), 0);
	crash_and_open(f, 1);
	log_state(f->fixture.log, &s);

	assert_int_equal(s.base.index, 1);
	assert_int_equal(s.base.term, 1);
	assert_int_equal(s.last, 2);
}

LOG_TEST(a_spare_is_taken_when_there_is_one)
{
	struct fixture *f = *state;
	unsigned before;

	assert_int_equal(log_prepare(f->fixture.log), 0);
	assert_false(log_wants_spare(f->fixture.log));
	GIVEN_ENTRIES(f, 3);
	before = faultdisk_calls(f->fixture.disk);
	GIVEN_ENTRIES(f, 1);

	/* header: write, sync, rename, directory; record: write, sync */
	assert_int_equal(faultdisk_calls(f->fixture.disk) - before, 6);
	assert_true(log_wants_spare(f->fixture.log));
}

/* A retired segment is full of old records; none may come back. */
LOG_TEST(a_recycled_segment_is_empty_wherever_the_power_goes)
{
	struct fixture *f = *state;
	struct log_state s;
	int rc;

	for (unsigned nth = 0; nth < 60; nth++) {
		GIVEN_ENTRIES(f, 1 + nth % 4);
		assert_int_equal(log_compact(f->fixture.log, f->model.last), 0);
		log_state(f->fixture.log, &s);
		f->model.base = s.base.index;
		f->model.commit = s.commit;
		faultdisk_cut_power(f->fixture.disk, 1 + nth % 5);
		rc = log_prepare(f->fixture.log);
		assert_true(rc == 0 || faultdisk_is_dark(f->fixture.disk));
		crash_and_open(f, nth);
		assert_holds(f);
	}
}

/* After a reader has located its entry, the segment is cut, reused as the spare
 * and zeroed. That is not damage. */
static void *read_first(void *context)
{
	struct fixture *f = context;
	struct entry *e;

	assert_int_equal(log_read(f->fixture.log, 1, &e), STATUS_NOT_FOUND);
	return nullptr;
}

LOG_TEST(a_read_that_compaction_overtakes_finds_nothing)
{
	struct fixture *f = *state;
	pthread_t reader;

	GIVEN_ENTRIES(f, 6);
	faultdisk_hold_reads(f->fixture.disk, FIRST);
	assert_int_equal(pthread_create(&reader, nullptr, read_first, f), 0);
	faultdisk_await_held(f->fixture.disk);
	assert_int_equal(log_compact(f->fixture.log, 3), 0);
	assert_int_equal(log_prepare(f->fixture.log), 0);
	faultdisk_release(f->fixture.disk);

	assert_int_equal(pthread_join(reader, nullptr), 0);
}

/* If the entry is replaced during the read, the reader gets the new one. */
static void *read_replaced(void *context)
{
	struct fixture *f = context;
	struct entry *e;

	assert_int_equal(log_read(f->fixture.log, 2, &e), 0);
	assert_int_equal(e->term, 7);
	entry_unref(e);
	return nullptr;
}

LOG_TEST(a_read_that_a_truncation_overtakes_finds_the_new_entry)
{
	struct fixture *f = *state;
	pthread_t reader;

	GIVEN_ENTRIES(f, 2);
	faultdisk_hold_reads(f->fixture.disk, FIRST);
	assert_int_equal(pthread_create(&reader, nullptr, read_replaced, f), 0);
	faultdisk_await_held(f->fixture.disk);
	log_fixture_append(&f->fixture, &f->model, 7, 1, 1, 100);
	faultdisk_release(f->fixture.disk);

	assert_int_equal(pthread_join(reader, nullptr), 0);
}

/* Entry 4 is in the segment in use. Its file is kept for reuse at first. */
LOG_TEST(a_wipe_ends_the_segment_and_keeps_no_file_of_it)
{
	struct fixture *f = *state;
	struct log *log = f->fixture.log;

	GIVEN_ENTRIES(f, 5);
	assert_int_equal(log_compact(log, 3), 0);
	assert_int_equal(log_wipe(log, 4), STATUS_PENDING);
	assert_int_equal(log_segment_end(log, 4), 0); /* there is no spare */
	assert_int_equal(log_prepare(log), 0);
	assert_int_equal(log_wipe(log, 4), STATUS_PENDING);
	assert_int_equal(log_segment_end(log, 4), 5);

	assert_int_equal(log_compact(log, 5), 0);
	assert_true(faultdisk_has(f->fixture.disk, "log-new"));
	assert_int_equal(log_wipe(log, 4), 0);
	crash_and_open(f, 1);
	assert_false(faultdisk_has(f->fixture.disk, "log-new"));
	assert_false(faultdisk_has(f->fixture.disk, SECOND));
	f->model.base = 5;
	f->model.commit = 5;
	assert_holds(f);
	log_fixture_append(&f->fixture, &f->model, 1, 5, 1, 100);
	assert_holds(f);
}
