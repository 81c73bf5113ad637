/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: after a reset the log is empty and begins after the given position.
 * A power cut at any point leaves the old log or the new one. Remains of the
 * old log never become valid again. */
#include <pthread.h>
#include <string.h>

#include "base/mem.h"
#include "raft/log/segment.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/log/one_log_fixture.h"

static const struct raft_pos far = {.index = 900, .term = 4};

static void save(struct fixture *f, raft_term term, raft_id vote, size_t count,
		 raft_index commit)
{
	struct log_fixture_save s = {
		.hard = {.term = term, .vote = vote},
		.keep = f->model.last,
		.commit = commit,
		.count = count,
		.term = term,
	};

	for (size_t i = 0; i < count; i++) {
		s.sizes[i] = 3500;
	}
	log_fixture_apply(&f->model, &s);
	assert_int_equal(log_fixture_write(&f->fixture, &s, &f->model), 0);
}

/* Save eight entries, of which two are committed. A segment holds three, so
 * there are three segments. */
static void GIVEN_A_LOG(struct fixture *f)
{
	save(f, 1, 0, 3, 0);
	save(f, 1, 0, 3, 2);
	save(f, 4, 7, 2, 2);
}

static void reset(struct fixture *f, struct raft_pos pos)
{
	log_fixture_reset(&f->model, pos);
	assert_int_equal(log_reset(f->fixture.log, pos), 0);
}

/* --- The log after a reset ------------------------------------------------ */

LOG_TEST(a_reset_leaves_an_empty_log_after_the_position)
{
	struct fixture *f = *state;
	struct log_state s;

	GIVEN_A_LOG(f);
	reset(f, far);

	log_state(f->fixture.log, &s);
	assert_int_equal(s.base.index, 900);
	assert_int_equal(s.base.term, 4);
	assert_int_equal(s.last, 900);
	assert_int_equal(s.commit, 900);
	assert_int_equal(s.hard.term, 4);
	assert_int_equal(s.hard.vote, 7);
	assert_int_equal(s.segments, 1);
	assert_int_equal(log_term(f->fixture.log, 900), 4);
	assert_int_equal(log_term(f->fixture.log, 8), 0);
	assert_false(faultdisk_has(f->fixture.disk, FIRST));
	assert_holds(f);
	crash_and_open(f, 1);
	assert_holds(f);
}

LOG_TEST(the_log_goes_on_after_a_reset)
{
	struct fixture *f = *state;

	GIVEN_A_LOG(f);
	reset(f, far);
	for (int i = 0; i < 3; i++) {
		save(f, 5, 0, 3, f->model.commit);
		assert_holds(f);
	}
	crash_and_open(f, 1);
	assert_holds(f);
	save(f, 5, 2, 1, 901);
	crash_and_open(f, 1);
	assert_holds(f);
}

/* tests/PITFALLS.md, 48: the position lies within the log, but not with that
 * term. */
LOG_TEST(row_48_entries_of_another_term_do_not_come_back)
{
	struct fixture *f = *state;
	const struct raft_pos within = {.index = 5, .term = 2};

	GIVEN_A_LOG(f);
	reset(f, within);
	crash_and_open(f, 1);
	assert_int_equal(log_term(f->fixture.log, 5), 2);
	assert_int_equal(log_term(f->fixture.log, 6), 0);
	save(f, 5, 0, 2, 5);
	crash_and_open(f, 1);
	assert_holds(f);
}

LOG_TEST(an_empty_log_can_be_reset)
{
	struct fixture *f = *state;

	save(f, 4, 0, 0, 0);
	reset(f, far);
	reset(f, far);
	crash_and_open(f, 1);
	assert_holds(f);
}

LOG_TEST(what_is_committed_is_not_discarded)
{
	struct fixture *f = *state;
	const struct raft_pos below = {.index = 1, .term = 1};
	const struct raft_pos unknown = {.index = 900, .term = 5};

	GIVEN_A_LOG(f);

	assert_int_equal(log_reset(f->fixture.log, below), STATUS_INVALID);
	assert_non_null(strstr(log_problem(f->fixture.log), "committed"));
	assert_int_equal(log_reset(f->fixture.log, unknown), STATUS_INVALID);
	assert_holds(f);
	save(f, 4, 7, 1, 3);
	assert_holds(f);
}

/* --- Crashes -------------------------------------------------------------- */

/* The log must equal `before` or `after`. Return whether it equals `after`. */
static bool is_reset(struct log_fixture *k,
		     const struct log_fixture_model *before,
		     const struct log_fixture_model *after)
{
	const char *old = log_fixture_differs(k->log, before, 0);
	const char *new = log_fixture_differs(k->log, after, 0);

	if (old != nullptr && new != nullptr) {
		fail_msg("neither the old log (%s) nor the new one (%s)", old,
			 new);
	}
	return new == nullptr;
}

/* Return whether the power went before the reset was over. */
static bool lose_power(struct fixture *f, unsigned nth, uint64_t seed)
{
	struct log_fixture k = {.disk = faultdisk_copy(f->fixture.disk)};
	struct log_fixture_model *after = mem_copy(&f->model, sizeof f->model);
	bool went;
	bool was_reset;

	assert_int_equal(log_fixture_open(&k), 0);
	log_fixture_reset(after, far);
	faultdisk_cut_power(k.disk, nth);
	went = log_reset(k.log, far) != 0;
	log_fixture_close(&k);
	faultdisk_crash(k.disk, seed);

	/* A reset that was visible once must stay, even if the recovery is
	 * interrupted too. */
	faultdisk_cut_power(k.disk, 1 + (unsigned)(seed % 3));
	if (log_fixture_open(&k) == 0) {
		was_reset = is_reset(&k, &f->model, after);
		log_fixture_close(&k);
		faultdisk_crash(k.disk, seed + 1);
		assert_int_equal(log_fixture_open(&k), 0);
		assert_int_equal(is_reset(&k, &f->model, after), was_reset);
	} else {
		faultdisk_crash(k.disk, seed + 1);
		assert_int_equal(log_fixture_open(&k), 0);
		was_reset = is_reset(&k, &f->model, after);
	}
	assert_true(went || was_reset);
	if (was_reset) {
		struct raft_hard hard = after->hard;

		log_fixture_append(&k, after, hard.term, 900, 4, 3000);
		log_fixture_close(&k);
		faultdisk_crash(k.disk, seed + 2);
		assert_int_equal(log_fixture_open(&k), 0);
		assert_null(log_fixture_differs(k.log, after, 0));
		assert_false(faultdisk_has(k.disk, FIRST));
	}
	mem_free(after);
	log_fixture_deinit(&k);
	return went;
}

LOG_TEST(row_53_the_power_may_go_at_any_operation)
{
	struct fixture *f = *state;
	unsigned nth = 1;

	GIVEN_A_LOG(f);
	for (bool went = true; went; nth++) {
		went = false;
		for (uint64_t seed = 0; seed < 40; seed++) {
			went = lose_power(f, nth, seed * 7919 + nth) || went;
		}
	}
	assert_true(nth > 10);
}

/* Leave the segments from before a reset where they are. */
static void GIVEN_STALE_SEGMENTS(struct fixture *f)
{
	unsigned nth = 0;

	GIVEN_A_LOG(f);
	log_fixture_reset(&f->model, far);
	assert_int_equal(log_prepare(f->fixture.log), 0);
	/* The first four calls write and sync the header, rename the file and
	 * sync the directory. */
	nth = 5;
	faultdisk_cut_power(f->fixture.disk, nth);
	assert_int_equal(log_reset(f->fixture.log, far), STATUS_IO);
	log_fixture_close(&f->fixture);
	faultdisk_restart(f->fixture.disk);
	assert_true(faultdisk_has(f->fixture.disk, SECOND));
}

LOG_TEST(segments_from_before_a_reset_are_ignored)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->fixture.disk);

	GIVEN_STALE_SEGMENTS(f);
	faultdisk_flip(f->fixture.disk, SECOND, 5000, 0xff);
	(void)d->ops->remove(d, FIRST);

	assert_int_equal(log_fixture_open(&f->fixture), 0);
	assert_holds(f);
	assert_false(faultdisk_has(f->fixture.disk, SECOND));
}

LOG_TEST(a_lost_beginning_is_named)
{
	struct fixture *f = *state;
	struct disk *d = faultdisk_disk(f->fixture.disk);

	GIVEN_STALE_SEGMENTS(f);
	assert_int_equal(log_fixture_open(&f->fixture), 0);
	save(f, 5, 0, 3, 900);
	save(f, 5, 0, 3, 900);
	log_fixture_close(&f->fixture);
	assert_int_equal(d->ops->rename(d, "log-0000000000000004", SECOND), 0);

	assert_int_equal(log_fixture_open(&f->fixture), STATUS_CORRUPT);
	assert_non_null(strstr(log_fixture_problem(&f->fixture),
			       "log-0000000000000004"));
}

LOG_TEST(a_failed_reset_poisons_the_log)
{
	struct fixture *f = *state;
	struct log_fixture_save s = {.hard = {.term = 4, .vote = 7}, .keep = 8};

	GIVEN_A_LOG(f);
	faultdisk_fail(f->fixture.disk, 1, STATUS_IO);

	assert_int_equal(log_reset(f->fixture.log, far), STATUS_IO);
	assert_int_equal(log_fixture_write(&f->fixture, &s, &f->model),
			 STATUS_IO);
	assert_int_equal(log_reset(f->fixture.log, far), STATUS_IO);
}

LOG_TEST(without_space_nothing_is_reset_yet)
{
	struct fixture *f = *state;

	GIVEN_A_LOG(f);
	faultdisk_limit(f->fixture.disk, 0);
	assert_int_equal(log_reset(f->fixture.log, far), STATUS_NO_SPACE);
	assert_holds(f);

	faultdisk_limit(f->fixture.disk, UINT64_MAX);
	reset(f, far);
	assert_holds(f);
	crash_and_open(f, 1);
	assert_holds(f);
}

/* --- Readers -------------------------------------------------------------- */

struct reader {
	struct log *log;
	int rc;
};

static void *read_second(void *context)
{
	struct reader *r = context;
	struct entry *e = nullptr;

	r->rc = log_read(r->log, 2, &e);
	return nullptr;
}

LOG_TEST(a_read_that_a_reset_overtakes_finds_nothing)
{
	struct fixture *f = *state;
	struct reader r = {.log = f->fixture.log};
	pthread_t thread;

	GIVEN_A_LOG(f);
	faultdisk_hold_reads(f->fixture.disk, FIRST);
	assert_int_equal(pthread_create(&thread, nullptr, read_second, &r), 0);
	faultdisk_await_held(f->fixture.disk);
	reset(f, far);
	faultdisk_release(f->fixture.disk);
	pthread_join(thread, nullptr);

	assert_int_equal(r.rc, STATUS_NOT_FOUND);
}
