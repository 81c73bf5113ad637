/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an offer costs no message, and a member that cannot use one is told
 * of the commit as before (raft/core/extensions/early_commit.c). Node 2 is the proposer. The
 * scenarios 95 to 103 show the conditions of safety. */
#include <stddef.h>
#include <stdint.h>

#include "raft/core/raft_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;
static bool takes_offers, has_slow_link; /* node 2 */
static uint32_t entry_size;

static void acknowledge(raft_index match)
{
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 2,
					       .term = 2,
					       .pos.index = match,
					       .last = match,
					       .round = 1,
					       .takes_offers = takes_offers,
					       .has_slow_link = has_slow_link});
}

static int set_up(void **)
{
	single_core_init_leader(&s);
	s.core->config.notice_ms = 3;
	takes_offers = true;
	has_slow_link = false;
	entry_size = 10;
	acknowledge(2);
	single_core_clock(&s, 3);
	return 0;
}

static int tear_down(void **)
{
	single_core_deinit(&s);
	return 0;
}

/* The leader appends and saves an entry of node 2. */
static void forward(void)
{
	const raft_id origin = 2;
	struct raft_event ev = {
		.kind = RAFT_EV_PROPOSE,
		.propose = {.sizes = &entry_size,
			    .count = 1,
			    .origins = &origin,
			    .origin_count = 1},
	};

	assert_int_equal(single_core_step(&s, ev), 0);
	single_core_save_newest(&s);
}

/* Return the append that the last step has sent to node 2, or zeros. */
static struct raft_msg sent(void)
{
	const struct raft_action *action =
		single_core_sent(&s, RAFT_APPEND, 2, 0);

	assert_null(single_core_sent(&s, RAFT_APPEND, 2, 1));
	return action != nullptr ? action->send : (struct raft_msg){};
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(the_offer_takes_the_place_of_the_notice)
{
	forward();
	assert_int_equal(sent().offer.index, 3);
	acknowledge(3);
	assert_int_equal(single_core_status(&s).commit, 3);
	assert_int_equal(sent().kind, RAFT_MSG_NONE);
	single_core_clock(&s, 10);
	assert_int_equal(sent().kind, RAFT_MSG_NONE);
}

FIXTURE_TEST(a_large_entry_is_not_offered_over_a_slow_link)
{
	s.core->config.uncommitted_bytes = LIMIT_UNCOMMITTED_BYTES;
	entry_size = 1 << 20;
	forward();
	assert_int_equal(sent().offer.index, 3);
	has_slow_link = true;
	acknowledge(3);
	forward();
	assert_int_equal(sent().offer.index, 0);
	acknowledge(4);
	entry_size = 10;
	forward();
	assert_int_equal(sent().offer.index, 5);
}

FIXTURE_TEST(entries_of_others_are_not_offered)
{
	assert_int_equal(single_core_propose(&s), 0);
	single_core_save_newest(&s);
	assert_int_equal(sent().kind, RAFT_MSG_NONE);
}

FIXTURE_TEST(an_earlier_release_gets_the_notice_and_no_offer)
{
	takes_offers = false;
	acknowledge(2);
	forward();
	assert_int_equal(sent().kind, RAFT_MSG_NONE);
	acknowledge(3);
	assert_int_equal(sent().commit, 3);
}

FIXTURE_TEST(a_holder_that_does_not_revoke_gets_the_notice)
{
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_READ_LEASE_REPORT,
					       .from = 2,
					       .term = 2,
					       .pos = {2, 2},
					       .round = 7,
					       .lease = true});
	single_core_clock(&s, 490);
	forward();
	assert_int_equal(sent().offer.start, 7);
	acknowledge(3);
	assert_int_equal(single_core_status(&s).commit, 2);
	single_core_clock(&s, 10);
	assert_int_equal(sent().commit, 3);
}

FIXTURE_TEST(an_offer_is_repeated_over_a_new_connection)
{
	forward();
	single_core_step(&s,
			 (struct raft_event){.kind = RAFT_EV_LINK,
					     .link = {.peer = 2, .up = true}});
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 2,
					       .term = 2,
					       .pos.index = 2,
					       .last = 3,
					       .takes_offers = true});
	assert_int_equal(sent().offer.index, 3);
}

/* Reads would wait for it, however slow the link is. */
FIXTURE_TEST(an_entry_that_was_not_sent_is_not_offered)
{
	for (uint32_t i = 0; i < s.config.inflight_messages; i++) {
		forward();
	}
	assert_int_equal(sent().offer.index, 6);
	forward();
	assert_int_equal(sent().kind, RAFT_MSG_NONE);
	assert_int_equal(read_index_now(s.core), 6);
}

FIXTURE_TEST(an_offer_is_open_until_it_is_known_to_be_committed)
{
	forward();
	acknowledge(3);
	assert_int_equal(raft_open_offer(s.core).index, 0);
	forward();
	assert_int_equal(raft_open_offer(s.core).index, 4);
	single_core_clock(&s, s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_int_equal(raft_open_offer(s.core).term, 2);
	assert_int_equal(raft_open_offer(s.core).index, 4);
	single_core_append(&s, 3, POS(2, 4), 5, LOG(3));
	assert_int_equal(raft_open_offer(s.core).index, 0);
}

/* An empty append may overtake the entries that its offer names. */
FIXTURE_TEST(an_offer_does_not_outlast_its_term)
{
	single_core_deinit(&s);
	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND,
					       .from = 2,
					       .term = 1,
					       .pos = {1, 1},
					       .last = 1,
					       .offer.index = 2});
	single_core_append(&s, 2, POS(1, 1), 1, LOG(2));
	single_core_save_newest(&s);
	assert_int_equal(single_core_status(&s).saved, 2);
	assert_int_equal(single_core_status(&s).commit, 1);
}

static bool heartbeat_reply_takes_offers(void)
{
	single_core_append(&s, 1, POS(1, 2), 1, EMPTY);
	return single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0)->send.takes_offers;
}

/* Reads on all nodes would wait for its disk. */
FIXTURE_TEST(a_member_whose_disk_stalls_wants_no_offer)
{
	raft_seq seq;

	single_core_deinit(&s);
	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append(&s, 1, POS(1, 1), 1, LOG(1));
	seq = single_core_action(&s, RAFT_DO_SAVE, 0)->save.seq;
	assert_true(heartbeat_reply_takes_offers());
	s.now += s.config.disk_stall_ms;
	assert_false(heartbeat_reply_takes_offers());
	single_core_saved(&s, seq);
	assert_true(heartbeat_reply_takes_offers());
}
