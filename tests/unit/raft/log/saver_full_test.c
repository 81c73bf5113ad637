/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: on a full disk, saves wait until there is space. Requests that only
 * free space overtake them. A saver that is stopped leaves a correct log. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/log/saver_fixture.h"

#define FIXTURE_TEST(name)                                                     \
	TEST_WITH(name, saver_fixture_setup, saver_fixture_teardown)

/* No segment can be prepared, and none is needed: saves go on. */
FIXTURE_TEST(row_47_no_space_for_a_spare_stops_no_save)
{
	struct saver_fixture *f = *state;

	saver_fixture_stop(f);
	for (raft_index i = 0; i < 4; i++) {
		log_fixture_append(&f->fixture, &f->model, 1, i, 1, 3500);
	}
	assert_true(log_wants_spare(f->fixture.log));
	faultdisk_limit(f->fixture.disk, 0);
	saver_fixture_start(f);
	saver_fixture_queue(f, 1, 4, 1, 3500);
	saver_fixture_await(f, 1);

	saver_fixture_assert_holds(f);
}

/* There is no space for the next segment. The save waits and is reported only
 * when durable. The process does not end. */
FIXTURE_TEST(row_47_a_save_waits_until_the_disk_has_space)
{
	struct saver_fixture *f = *state;

	saver_fixture_stop(f);
	for (raft_index i = 0; i < 4; i++) {
		log_fixture_append(&f->fixture, &f->model, 1, i, 1, 3500);
	}
	faultdisk_limit(f->fixture.disk, 0);
	saver_fixture_start(f);
	saver_fixture_queue(f, 1, 4, 1, 3500);
	saver_fixture_queue(f, 1, 5, 1, 3500);
	saver_fixture_queue(f, 1, 6, 1, 3500);
	saver_fixture_queue(f, 1, 7, 1, 3500);
	saver_fixture_await(f, 4);

	assert_int_equal(f->full_count, 2);
	saver_fixture_stop(f); /* after a save is done it looks for a spare */
	saver_fixture_assert_holds(f);
	log_fixture_close(&f->fixture);
	assert_int_equal(log_fixture_open(&f->fixture), 0);
	saver_fixture_assert_holds(f);
}

/* On btrfs every save needs space, even in allocated blocks. */
FIXTURE_TEST(a_save_waits_for_space_to_overwrite)
{
	struct saver_fixture *f = *state;

	faultdisk_copy_on_write(f->fixture.disk);
	faultdisk_limit(f->fixture.disk, 0);
	saver_fixture_queue(f, 1, 0, 1, 100);
	saver_fixture_await(f, 1);

	assert_int_equal(f->full_count, 2);
	saver_fixture_stop(f);
	log_fixture_close(&f->fixture);
	assert_int_equal(log_fixture_open(&f->fixture), 0);
	saver_fixture_assert_holds(f);
}

/* The space lasts only for the saver's next action. */
FIXTURE_TEST(space_is_used_before_another_program_takes_it)
{
	struct saver_fixture *f = *state;

	faultdisk_copy_on_write(f->fixture.disk);
	faultdisk_hold(f->fixture.disk, SAVER_FIXTURE_FIRST);
	f->space_at = 1;
	f->is_filled_at_cut = true;
	saver_fixture_queue(f, 1, 0, 1, 100);
	faultdisk_await_held(f->fixture.disk);
	saver_fixture_queue(f, 1, 1, 1, 100); /* refused */
	saver_compact(f->saver, 1);
	faultdisk_limit(f->fixture.disk, 0);
	faultdisk_release(f->fixture.disk);
	saver_fixture_await(f, 2);

	assert_int_equal(f->full_count, 1);
	saver_fixture_assert_holds(f);
}

/* Create three segments. Saves then wait for space for a fourth. */
static void GIVEN_A_SAVE_THAT_WAITS(struct saver_fixture *f)
{
	struct log_state s;
	raft_index last = 0;

	saver_fixture_stop(f);
	do {
		log_fixture_append(&f->fixture, &f->model, 1, last, 1, 3500);
		last++;
		log_state(f->fixture.log, &s);
	} while (s.segments < 3);
	/* While the preparer is busy, a cut removes its file instead of reusing it. That
	 * must make room, too. */
	faultdisk_fill(f->fixture.disk);
	f->space_at = UINT_MAX;
	saver_fixture_start(f);
	saver_fixture_queue(f, 1, last, 3,
			    3500); /* more than is left of the third */
	saver_fixture_await_full(f);
}

/* Only the cut can make room for the save that was queued before it. */
FIXTURE_TEST(row_47_compaction_overtakes_a_save_waiting_for_space)
{
	struct saver_fixture *f = *state;

	GIVEN_A_SAVE_THAT_WAITS(f);
	saver_fixture_queue(f, 1, f->model.last, 1, 100);
	saver_compact(f->saver, f->model.last - 4); /* all that is saved */
	saver_fixture_await(f, f->seq);
	saver_fixture_stop(f);

	assert_true(f->cut_base > 0);
	f->model.base = f->model.commit = f->cut_base;
	saver_fixture_assert_holds(f);
}

/* A cut that is queued after a reset refers to the new log. */
FIXTURE_TEST(row_47_compaction_does_not_overtake_a_reset)
{
	struct saver_fixture *f = *state;
	const struct raft_pos pos = {.index = 900, .term = 1};

	GIVEN_A_SAVE_THAT_WAITS(f);
	saver_reset(f->saver, pos, saver_fixture_on_reset);
	saver_compact(f->saver, 900);
	pthread_mutex_lock(&f->mutex);
	/* By then the saver has seen the queue. */
	f->space_at = f->full_count + 2;
	pthread_mutex_unlock(&f->mutex);
	pthread_mutex_lock(&f->mutex);
	while (f->first_base == 0) {
		pthread_cond_wait(&f->reported, &f->mutex);
	}
	pthread_mutex_unlock(&f->mutex);
	saver_fixture_stop(f);
	log_fixture_reset(&f->model, pos);

	assert_int_equal(f->first_base, 900);
	saver_fixture_assert_holds(f);
}

/* Save four entries and leave no space for more. The caller restarts the
 * saver. */
static void fill(struct saver_fixture *f)
{
	saver_fixture_stop(f);
	for (raft_index i = 0; i < 4; i++) {
		log_fixture_append(&f->fixture, &f->model, 3, i, 1, 3500);
	}
	faultdisk_limit(f->fixture.disk, 0);
}

FIXTURE_TEST(row_47_a_reset_waits_until_the_disk_has_space)
{
	struct saver_fixture *f = *state;
	const struct raft_pos pos = {.index = 900, .term = 3};

	fill(f);
	saver_fixture_start(f);
	saver_reset(f->saver, pos, saver_fixture_on_reset);
	log_fixture_reset(&f->model, pos);
	saver_fixture_queue(f, 3, 900, 1, 100);
	saver_fixture_await(f, 1);

	assert_int_equal(f->full_count, 2);
	assert_int_equal(f->cut_base, 900);
	saver_fixture_assert_holds(f);
}

/* The cut refers to the new log even while the reset waits for space. */
FIXTURE_TEST(row_47_compaction_does_not_overtake_a_waiting_reset)
{
	struct saver_fixture *f = *state;
	const struct raft_pos pos = {.index = 900, .term = 3};

	fill(f);
	f->space_at = 3;
	saver_fixture_start(f);
	saver_reset(f->saver, pos, saver_fixture_on_reset);
	saver_compact(f->saver, 900);
	log_fixture_reset(&f->model, pos);
	saver_fixture_queue(f, 3, 900, 1, 100);
	saver_fixture_await(f, 1);

	assert_int_equal(f->first_base, 900);
	saver_fixture_assert_holds(f);
}

FIXTURE_TEST(row_47_a_saver_that_stops_drops_a_reset_without_space)
{
	struct saver_fixture *f = *state;
	const struct raft_pos pos = {.index = 900, .term = 3};

	fill(f);
	f->space_at = UINT_MAX; /* never */
	saver_fixture_start(f);
	saver_reset(f->saver, pos, saver_fixture_on_reset);
	saver_fixture_await_full(f);
	saver_fixture_stop(f);

	assert_int_equal(f->cut_base, 0);
	saver_fixture_assert_holds(f);
}

FIXTURE_TEST(row_47_a_saver_stops_although_the_disk_is_full)
{
	struct saver_fixture *f = *state;
	struct log_fixture_model before;

	saver_fixture_stop(f);
	for (raft_index i = 0; i < 4; i++) {
		log_fixture_append(&f->fixture, &f->model, 1, i, 1, 3500);
	}
	before = f->model;
	faultdisk_limit(f->fixture.disk, 0);
	f->space_at = UINT_MAX; /* never */
	saver_fixture_start(f);
	saver_fixture_queue(f, 1, 4, 3,
			    3500); /* more than is left of the second */
	saver_fixture_await_full(f);
	saver_fixture_stop(f);

	assert_int_equal(f->report_count, 0);
	assert_null(log_fixture_differs(f->fixture.log, &before, 0));
}

/* Otherwise a higher commit index, saved later, would commit the replaced
 * entries. */
FIXTURE_TEST(a_saver_that_stops_leaves_nothing_that_was_replaced)
{
	struct saver_fixture *f = *state;
	struct log_state s;

	saver_fixture_stop(f);
	for (raft_index i = 0; i < 4; i++) {
		log_fixture_append(&f->fixture, &f->model, 1, i, 1, 3500);
	}
	faultdisk_limit(f->fixture.disk, 0);
	f->space_at = UINT_MAX; /* never */
	saver_fixture_start(f);
	saver_fixture_queue(f, 2, 2, 3,
			    3500); /* more than is left of the second */
	saver_fixture_await_full(f);
	saver_fixture_stop(f);

	log_state(f->fixture.log, &s);
	assert_int_equal(f->report_count, 0);
	assert_int_equal(s.last, 2);
}

/* The entries are durable. Without them, the commit index that was saved with
 * them would be past the end of the log. */
FIXTURE_TEST(logged_entries_stay_if_only_the_vote_file_lacks_space)
{
	struct saver_fixture *f = *state;
	struct faultdisk *full = faultdisk_new();
	struct vote_file promise;
	struct log_state s;

	assert_int_equal(vote_file_open(&promise, faultdisk_disk(full)), 0);
	faultdisk_copy_on_write(full);
	faultdisk_limit(full, 0);
	saver_fixture_stop(f);
	f->promise = &promise;
	f->space_at = UINT_MAX; /* never */
	saver_fixture_start(f);
	saver_fixture_queue(f, 2, 0, 3, 100);
	saver_fixture_await_full(f);
	saver_fixture_stop(f);

	log_state(f->fixture.log, &s);
	assert_int_equal(f->report_count, 0);
	assert_int_equal(s.last, 3);
	vote_file_close(&promise);
	faultdisk_free(full);
}
