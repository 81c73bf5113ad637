/* SPDX-License-Identifier: Apache-2.0 */
/* Runs remember every entry's term through appends, cuts and compactions. */
#include <stddef.h>
#include <stdint.h>

#include "raft/core/random.h"
#include "raft/core/runs.h"
#include "tests/lib/unit.h"

static struct runs t;

/* Build a log whose entries have these terms. The list ends with 0. */
static void given_runs(const raft_term *terms)
{
	raft_index last = 0;

	runs_init(&t, (struct raft_pos){0, 0});
	for (; *terms != 0; terms++) {
		assert_true(runs_append(&t, *terms, ++last));
	}
}
#define GIVEN_RUNS(...) given_runs((const raft_term[]){__VA_ARGS__, 0})

TEST(an_empty_log_ends_at_its_base)
{
	runs_init(&t, (struct raft_pos){3, 7});

	assert_int_equal(runs_last(&t), 7);
	assert_int_equal(runs_term(&t, 7), 3);
	assert_int_equal(runs_term(&t, 6), 0);
	assert_int_equal(runs_term(&t, 8), 0);
}

TEST(entries_of_one_term_are_one_run)
{
	GIVEN_RUNS(1, 1, 1, 2);

	assert_int_equal(t.count, 2);
	assert_int_equal(runs_last(&t), 4);
	assert_int_equal(runs_term(&t, 3), 1);
	assert_int_equal(runs_term(&t, 4), 2);
}

/* A new leader overwrites a suffix: the older run must shrink, not vanish. */
TEST(truncate_inside_a_run_keeps_its_head)
{
	GIVEN_RUNS(1, 1, 1, 2);
	runs_truncate(&t, 2);

	assert_int_equal(runs_last(&t), 2);
	assert_int_equal(runs_term(&t, 2), 1);
	assert_int_equal(runs_term(&t, 3), 0);
}

TEST(compact_inside_a_run_keeps_its_tail)
{
	GIVEN_RUNS(1, 1, 1, 2);
	runs_compact(&t, 2);

	assert_int_equal(t.base.index, 2);
	assert_int_equal(t.base.term, 1);
	assert_int_equal(runs_term(&t, 1), 0);
	assert_int_equal(runs_term(&t, 3), 1);
	assert_int_equal(runs_term(&t, 4), 2);
}

TEST(compact_to_the_tip_leaves_the_base)
{
	GIVEN_RUNS(1, 1, 2);
	runs_compact(&t, 3);

	assert_int_equal(t.count, 0);
	assert_int_equal(runs_last(&t), 3);
	assert_int_equal(runs_last_pos(&t).term, 2);
}

TEST(agree_skips_whole_terms)
{
	GIVEN_RUNS(1, 1, 4, 4, 4, 6);

	assert_int_equal(runs_agree(&t, 6, 6), 6);
	assert_int_equal(runs_agree(&t, 6, 5), 5);
	assert_int_equal(runs_agree(&t, 5, 3), 2);
	assert_int_equal(runs_agree(&t, 9, 1), 2);
	assert_int_equal(runs_agree(&t, 4, 0), 0);
}

TEST(a_new_run_is_refused_when_all_are_taken)
{
	raft_term term;

	runs_init(&t, (struct raft_pos){0, 0});
	for (term = 1; term <= RUNS_MAX; term++) {
		assert_true(runs_append(&t, term, term));
	}

	assert_false(runs_has_space(&t, RUNS_MAX + 1));
	assert_false(runs_append(&t, RUNS_MAX + 1, RUNS_MAX + 1));
	assert_true(runs_append(&t, RUNS_MAX, RUNS_MAX + 1));
	runs_compact(&t, 1);
	assert_true(runs_append(&t, RUNS_MAX + 1, RUNS_MAX + 2));
}

/* Compare the runs with a plain array of terms over a long random history. */
TEST(random_histories_agree_with_an_array)
{
	static raft_term array[1 << 16];
	uint64_t random = 7;
	raft_index base = 0, last = 0, i;
	int step;

	runs_init(&t, (struct raft_pos){0, 0});
	for (step = 0; step < 5000; step++) {
		raft_term term = array[last] + random_from(&random, 0, 2);
		uint64_t more = random_from(&random, 1, 3);

		if (term == 0) {
			term = 1;
		}
		switch (random_from(&random, 0, 8)) {
		case 0:
			last = random_from(&random, base, last - base + 1);
			runs_truncate(&t, last);
			break;
		case 1:
			base = random_from(&random, base, last - base + 1);
			runs_compact(&t, base);
			break;
		default:
			assert_true(runs_append(&t, term, last + more));
			while (more-- > 0) {
				array[++last] = term;
			}
		}
		runs_check(&t);
		assert_int_equal(runs_last(&t), last);
		for (i = base; i <= last && i < base + 64; i++) {
			assert_int_equal(runs_term(&t, i), array[i]);
		}
	}
}
