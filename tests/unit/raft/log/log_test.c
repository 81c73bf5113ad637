/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: what log_save() has acknowledged is there after a crash, and each
 * save is there as a whole or not at all. "row_N" is bug N of
 * tests/PITFALLS.md. */
#include <string.h>

#include "base/mem.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/log/one_log_fixture.h"

enum { CRASH_SEEDS = 20 };

/* --- Making and opening --------------------------------------------------- */

LOG_TEST(a_new_log_is_empty)
{
	struct fixture *f = *state;
	struct log_state s;

	log_state(f->fixture.log, &s);

	assert_int_equal(s.hard.term, 0);
	assert_int_equal(s.base.index, 0);
	assert_int_equal(s.last, 0);
	assert_int_equal(s.segments, 1);
	assert_int_equal(s.bytes, LOG_FIXTURE_SEGMENT_BYTES);
}

LOG_TEST(everything_is_there_after_a_clean_restart)
{
	struct fixture *f = *state;
	struct log_fixture_save s = {.hard = {.term = 3, .vote = 9},
				     .keep = 12,
				     .commit = 11,
				     .count = 2,
				     .term = 2,
				     .sizes = {0, 100}};

	GIVEN_ENTRIES(f, 12);
	log_fixture_apply(&f->model, &s);
	assert_int_equal(log_fixture_write(&f->fixture, &s, &f->model), 0);
	log_fixture_close(&f->fixture);

	assert_int_equal(log_fixture_open(&f->fixture), 0);
	assert_string_equal(log_fixture_problem(&f->fixture), "");
	assert_holds(f);
}

LOG_TEST(runs_and_sizes_are_those_of_the_log)
{
	struct fixture *f = *state;
	struct raft_run *runs;
	uint32_t *sizes;
	size_t run_count;
	size_t size_count;

	log_fixture_append(&f->fixture, &f->model, 1, 0, 3, 10);
	log_fixture_append(&f->fixture, &f->model, 4, 2, 2, 20);
	log_runs(f->fixture.log, &runs, &run_count, &sizes, &size_count);

	assert_int_equal(run_count, 2);
	assert_int_equal(runs[0].term, 1);
	assert_int_equal(runs[0].last, 2);
	assert_int_equal(runs[1].term, 4);
	assert_int_equal(runs[1].last, 4);
	assert_int_equal(size_count, 4);
	assert_int_equal(sizes[0], 10);
	assert_int_equal(sizes[1], 10);
	assert_int_equal(sizes[2], 20);
	assert_int_equal(sizes[3], 20);
	mem_free(runs);
	mem_free(sizes);
}

LOG_TEST(a_discarded_entry_is_not_read)
{
	struct fixture *f = *state;
	struct entry *e;

	log_fixture_append(&f->fixture, &f->model, 1, 0, 5, 10);
	log_fixture_append(&f->fixture, &f->model, 2, 2, 0, 0);

	assert_int_equal(log_read(f->fixture.log, 3, &e), STATUS_NOT_FOUND);
	assert_holds(f);
}

/* --- Pitfalls ------------------------------------------------------------- */

/* Save s with a power cut in the nth disk call, and reopen the log. Return
 * whether the save was complete. */
static bool save_during_power_cut(struct fixture *f,
				  const struct log_fixture_save *s,
				  unsigned nth, uint64_t seed)
{
	struct log_fixture_model wanted = f->model;
	bool saved;

	log_fixture_apply(&wanted, s);
	faultdisk_cut_power(f->fixture.disk, nth);
	saved = log_fixture_write(&f->fixture, s, &wanted) == 0;
	crash_and_open(f, seed);
	if (log_fixture_differs(f->fixture.log, &f->model, 0) == nullptr) {
		assert_false(saved);
		return false;
	}
	f->model = wanted;
	assert_holds(f);
	return true;
}

LOG_TEST(row_3_term_and_vote_are_saved_as_one)
{
	struct fixture *f = *state;

	for (unsigned seed = 0; seed < CRASH_SEEDS; seed++) {
		raft_term term = seed + 1;
		struct log_fixture_save s = {
			.hard = {.term = term, .vote = 100 + term}};

		(void)save_during_power_cut(f, &s, 1 + seed % 2, seed);
	}
}

/* The entry of term 5 must not be there without term 5. */
LOG_TEST(row_21_an_entry_never_outruns_its_term)
{
	struct fixture *f = *state;
	unsigned both = 0;

	log_fixture_append(&f->fixture, &f->model, 1, 0, 3, 600);
	for (unsigned seed = 0; seed < CRASH_SEEDS; seed++) {
		struct log_fixture_save s = {
			.hard = {.term = f->model.hard.term + 4},
			.keep = 2,
			.count = 1,
			.term = f->model.hard.term + 4,
			.sizes = {900}};

		both += save_during_power_cut(f, &s, 1 + seed % 2, seed);
	}

	assert_in_range(both, 1, CRASH_SEEDS - 1);
}

LOG_TEST(row_44_a_failed_sync_is_never_tried_again)
{
	struct fixture *f = *state;
	struct log_fixture_save s = {.hard = {.term = 1}};
	unsigned calls;

	faultdisk_fail(f->fixture.disk, 2, STATUS_IO);

	assert_int_equal(log_fixture_write(&f->fixture, &s, &f->model),
			 STATUS_IO);
	assert_string_equal(log_problem(f->fixture.log),
			    FIRST ": sync: Input/output error");
	calls = faultdisk_calls(f->fixture.disk);
	assert_int_equal(log_fixture_write(&f->fixture, &s, &f->model),
			 STATUS_IO);
	assert_int_equal(faultdisk_calls(f->fixture.disk), calls);
}

LOG_TEST(row_45_a_torn_tail_is_cut_and_stays_cut)
{
	struct fixture *f = *state;
	unsigned cut = 0;

	for (unsigned seed = 0; seed < 4 * CRASH_SEEDS; seed++) {
		struct log_fixture_save s = {.hard = {.term = seed + 1},
					     .keep = f->model.last,
					     .count = 2,
					     .term = seed + 1,
					     .sizes = {500, 700}};

		(void)save_during_power_cut(f, &s, 2, seed);
		cut += strstr(log_fixture_problem(&f->fixture), "cut a torn") !=
		       nullptr;
		log_fixture_close(&f->fixture);
		assert_int_equal(log_fixture_open(&f->fixture), 0);
		assert_string_equal(log_fixture_problem(&f->fixture), "");
		assert_holds(f);
	}

	assert_in_range(cut, 4, 4 * CRASH_SEEDS - 1);
}

/* A truncation back over three segments happens as a whole or not at all. */
LOG_TEST(row_46_a_truncation_over_segments_leaves_no_hole)
{
	struct fixture *f = *state;
	unsigned done = 0;

	GIVEN_ENTRIES(f, 8);
	for (unsigned seed = 0; seed < CRASH_SEEDS; seed++) {
		struct log_fixture_save s = {
			.hard = {.term = f->model.hard.term + 1},
			.keep = 1,
			.count = 1,
			.term = f->model.hard.term + 1,
			.sizes = {900}};

		done += save_during_power_cut(f, &s, 1 + seed % 9, seed);
	}

	assert_in_range(done, 1, CRASH_SEEDS - 1);
}

LOG_TEST(row_47_no_space_for_a_segment_leaves_the_log_as_it_was)
{
	struct fixture *f = *state;
	struct log_fixture_save s = {.hard = {.term = 1},
				     .keep = 3,
				     .count = 1,
				     .term = 1,
				     .sizes = {3500}};
	struct log_fixture_model before;

	GIVEN_ENTRIES(f, 3);
	before = f->model;
	faultdisk_limit(f->fixture.disk, LOG_FIXTURE_SEGMENT_BYTES);
	log_fixture_apply(&f->model, &s);
	assert_int_equal(log_fixture_write(&f->fixture, &s, &f->model),
			 STATUS_NO_SPACE);
	assert_int_equal(log_fixture_write(&f->fixture, &s, &f->model),
			 STATUS_NO_SPACE);
	assert_null(log_fixture_differs(f->fixture.log, &before, 0));
	assert_string_equal(log_problem(f->fixture.log),
			    SECOND ": prepare: no space left on the data disk");

	faultdisk_limit(f->fixture.disk, UINT64_MAX);
	assert_int_equal(log_fixture_write(&f->fixture, &s, &f->model), 0);
	assert_holds(f);
	crash_and_open(f, 1);
	assert_holds(f);
}

LOG_TEST(row_47_no_space_for_a_spare_harms_no_save)
{
	struct fixture *f = *state;

	faultdisk_limit(f->fixture.disk, LOG_FIXTURE_SEGMENT_BYTES);

	assert_int_equal(log_prepare(f->fixture.log), STATUS_NO_SPACE);
	assert_true(log_wants_spare(f->fixture.log));
	assert_false(faultdisk_has(f->fixture.disk, "log-new"));
	GIVEN_ENTRIES(f, 3);
	assert_holds(f);
}
