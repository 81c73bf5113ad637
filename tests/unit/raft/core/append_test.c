/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a follower accepts its leader's entries and acknowledges only
 * durable ones. */
#include <stddef.h>
#include <stdint.h>

#include "raft/core/runs.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

TEST(an_entry_is_acknowledged_once_it_is_saved)
{
	const struct raft_action *save, *early, *reply;

	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, POS(1, 1), 1, LOG(2, 2));

	save = single_core_action(&s, RAFT_DO_SAVE, 0);
	assert_int_equal(save->save.keep, 1);
	assert_int_equal(save->save.last, 3);
	assert_int_equal(save->save.source, RAFT_FROM_MESSAGE);
	early = single_core_sent(&s, RAFT_APPEND_REPLY, 2,
				 0); /* answers the round */
	assert_int_equal(early->after, 0);
	assert_int_equal(early->send.pos.index, 1);
	reply = single_core_sent(&s, RAFT_APPEND_REPLY, 2, 1);
	assert_int_equal(reply->after, save->save.seq);
	assert_int_equal(reply->send.pos.index, 3);
	single_core_deinit(&s);
}

TEST(a_copy_is_acknowledged_with_the_pending_save)
{
	const struct raft_action *reply;

	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, POS(1, 1), 1, LOG(2));
	single_core_append(&s, 2, POS(2, 2), 1, LOG(2));
	single_core_append(&s, 2, POS(1, 1), 1, LOG(2));

	assert_null(single_core_action(&s, RAFT_DO_SAVE, 0));
	reply = single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0);
	assert_int_equal(reply->after, 1);
	assert_int_equal(reply->send.pos.index, 2);
	single_core_deinit(&s);
}

/* tests/PITFALLS.md, 22: a save of (T2,2) is overwritten by (T3,2), and that
 * by (T4,2). The completion of the first says nothing about the current entry
 * 2. */
TEST(completion_of_an_overwritten_save_does_not_count)
{
	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, POS(1, 1), 1, LOG(2));
	single_core_append(&s, 3, POS(1, 1), 1, LOG(3));
	single_core_append(&s, 4, POS(1, 1), 1, LOG(2));
	assert_int_equal(raft_term_at(s.core, 2), 2);

	single_core_saved(&s, 1);
	assert_int_equal(single_core_status(&s).saved, 1);
	single_core_saved(&s, 2);
	assert_int_equal(single_core_status(&s).saved, 1);
	single_core_saved(&s, 3);
	assert_int_equal(single_core_status(&s).saved, 2);
	single_core_deinit(&s);
}

/* Pitfall 24: index 5 is beyond the log; its term "unknown" must not equal
 * 0. */
TEST(an_unknown_term_before_the_first_entry_is_no_match)
{
	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, POS(0, 5), 6, EMPTY);

	assert_int_equal(single_core_status(&s).commit, 1);
	assert_null(single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0));
	assert_int_equal(single_core_status(&s).counters.messages_ignored, 1);
	single_core_deinit(&s);

	/* Without a commit index, it does not look like a divergence either. */
	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, POS(0, 5), 0, EMPTY);
	assert_null(single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0));
	single_core_deinit(&s);
}

/* Pitfall 26: (prev none, first = 50). */
TEST(entries_with_a_gap_are_ignored)
{
	const struct raft_run run = {.term = 2, .last = 60};
	const uint32_t sizes[60] = {};
	struct raft_event ev = {.kind = RAFT_EV_RECV};

	single_core_init(&s, 3, 2, 1, LOG(1));
	ev.recv.msg = (struct raft_msg){
		.kind = RAFT_APPEND, .from = 2, .to = 1, .term = 2, .last = 50};
	ev.recv.runs = &run;
	ev.recv.run_count = 1;
	ev.recv.sizes = sizes;
	single_core_step(&s, ev);

	assert_int_equal(single_core_status(&s).last, 1);
	assert_int_equal(single_core_status(&s).counters.messages_ignored, 1);

	/* The gap is also ignored after an existing entry, where nothing
	 * conflicts. */
	ev.recv.msg.pos = POS(1, 1);
	single_core_step(&s, ev);

	assert_int_equal(single_core_status(&s).last, 1);
	assert_int_equal(single_core_status(&s).counters.messages_ignored, 2);
	single_core_deinit(&s);
}

TEST(what_is_committed_is_never_cut)
{
	single_core_init(&s, 3, 2, 2, LOG(1, 2, 2));
	single_core_append(&s, 3, POS(1, 1), 3, LOG(3, 3));

	assert_int_equal(raft_term_at(s.core, 2), 2);
	assert_int_equal(single_core_status(&s).last, 3);
	assert_int_equal(single_core_status(&s).counters.messages_ignored, 1);
	single_core_deinit(&s);
}

TEST(a_refusal_skips_a_whole_term)
{
	const struct raft_action *reply;

	single_core_init(&s, 3, 4, 0, LOG(1, 1, 4, 4, 4));
	single_core_append(&s, 5, POS(3, 5), 0, LOG(5));

	reply = single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0);
	assert_true(reply->send.reject);
	assert_int_equal(reply->send.last, 5);
	assert_int_equal(reply->send.pos.index, 2);
	assert_int_equal(reply->send.pos.term, 1);
	single_core_deinit(&s);
}

TEST(a_conflict_is_cut_at_its_first_entry)
{
	const struct raft_action *save;

	single_core_init(&s, 3, 3, 1, LOG(1, 2, 3, 3));
	single_core_append(&s, 4, POS(1, 1), 1, LOG(2, 4));

	save = single_core_action(&s, RAFT_DO_SAVE, 0);
	assert_int_equal(save->save.keep, 2);
	assert_int_equal(save->save.last, 3);
	assert_int_equal(save->save.hard.term, 4);
	assert_null(single_core_action(&s, RAFT_DO_SAVE, 1));
	assert_int_equal(single_core_status(&s).saved, 2);
	single_core_deinit(&s);
}

TEST(committed_entries_are_applied_once_saved)
{
	const struct raft_action *apply;

	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, POS(1, 1), 2, LOG(2, 2));
	apply = single_core_action(&s, RAFT_DO_APPLY, 0);
	assert_int_equal(apply->after, 1);
	assert_int_equal(apply->apply.first, 2);
	assert_int_equal(apply->apply.last, 2);

	single_core_saved(&s, 1);
	single_core_append(&s, 2, POS(2, 3), 3, EMPTY);
	apply = single_core_action(&s, RAFT_DO_APPLY, 0);
	assert_int_equal(apply->after, 0);
	assert_int_equal(apply->apply.first, 3);
	single_core_deinit(&s);
}

TEST(an_old_leader_is_told_the_term)
{
	const struct raft_action *reply;

	single_core_init(&s, 3, 5, 1, LOG(1));
	single_core_append(&s, 4, POS(1, 1), 1, LOG(4));

	reply = single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0);
	assert_true(reply->send.reject);
	assert_int_equal(reply->send.term, 5);
	assert_int_equal(single_core_status(&s).last, 1);
	single_core_deinit(&s);
}

/* More saves are pending than the core tracks separately. An acknowledgment may
 * then be late, but never early. */
TEST(a_very_slow_disk_only_delays_acknowledgements)
{
	raft_index i;

	single_core_init(&s, 3, 2, 1, LOG(1));
	for (i = 1; i <= 300; i++) {
		single_core_append(&s, 2, POS(i == 1 ? 1 : 2, i), 1, LOG(2));
	}
	single_core_saved(&s, 10);
	assert_int_equal(single_core_status(&s).saved, 11);
	single_core_saved(&s, 299);
	assert_true(single_core_status(&s).saved <= 300);
	single_core_saved(&s, 300);
	assert_int_equal(single_core_status(&s).saved, 301);
	single_core_deinit(&s);
}

/* Entry i has term i, up to RUNS_MAX. One more entry has that last term. */
static void GIVEN_NO_SPACE_FOR_A_TERM(raft_term term)
{
	static struct raft_run runs[LIMIT_MESSAGE_ENTRIES];
	static const uint32_t sizes[LIMIT_MESSAGE_ENTRIES];

	single_core_init(&s, 3, term, 1, LOG(1));
	for (raft_index last = 1; last < RUNS_MAX;) {
		struct raft_event ev = {.kind = RAFT_EV_RECV,
					.recv = {.runs = runs, .sizes = sizes}};

		ev.recv.msg = (struct raft_msg){.kind = RAFT_APPEND,
						.from = 2,
						.to = 1,
						.term = term,
						.pos = POS(last, last),
						.commit = last};
		while (ev.recv.run_count < COUNT_OF(runs) && last < RUNS_MAX) {
			last++;
			runs[ev.recv.run_count++] =
				(struct raft_run){.term = last, .last = last};
		}
		ev.recv.msg.last = last;
		single_core_step(&s, ev);
		single_core_save_newest(&s);
	}
	single_core_append(&s, term, POS(RUNS_MAX, RUNS_MAX), RUNS_MAX,
			   LOG(RUNS_MAX));
	single_core_save_newest(&s);
}

TEST(an_entry_whose_term_has_no_space_is_not_acknowledged)
{
	const raft_term term = RUNS_MAX + 1;
	const struct raft_action *save, *reply;

	GIVEN_NO_SPACE_FOR_A_TERM(term);

	single_core_append(&s, term, POS(RUNS_MAX, RUNS_MAX), RUNS_MAX + 1,
			   LOG(term));

	/* The conflicting entry is truncated all the same. */
	save = single_core_action(&s, RAFT_DO_SAVE, 0);
	assert_int_equal(save->save.keep, RUNS_MAX);
	assert_int_equal(save->save.last, RUNS_MAX);
	reply = single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0);
	assert_int_equal(reply->send.last, RUNS_MAX);
	assert_int_equal(single_core_status(&s).commit, RUNS_MAX);
	single_core_deinit(&s);
}
