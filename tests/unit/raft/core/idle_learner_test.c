/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an idle learner gets entries and commits together, after at most
 * learner_batch_ms. One that is in use gets them at once, like a voter. */
#include <stddef.h>
#include <stdint.h>

#include "raft/core/raft_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

enum { LEARNER = 4, BATCH_MS = 15 };

static struct single_core s;

static const struct raft_msg *sent(void)
{
	const struct raft_action *action =
		single_core_sent(&s, RAFT_APPEND, LEARNER, 0);

	return action != nullptr ? &action->send : nullptr;
}

static void assert_sent(raft_index last, raft_index commit)
{
	struct raft_msg m = sent() != nullptr ? *sent() : (struct raft_msg){};

	assert_int_equal(m.last, last);
	assert_int_equal(m.commit, commit);
}

static void commit_up_to(raft_index index)
{
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, index);
	assert_int_equal(single_core_status(&s).commit, index);
}

/* The learner has the log up to its configuration, entry 3. */
static int set_up(void **)
{
	single_core_init_leader(&s);
	s.core->config.notice_ms = 3;
	s.core->config.learner_batch_ms = BATCH_MS;
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 3),
							LEARNERS(LEARNER))),
			 0);
	commit_up_to(3);
	single_core_acknowledge(&s, LEARNER, 3);
	return 0;
}

static int tear_down(void **)
{
	single_core_deinit(&s);
	return 0;
}

static void GIVEN_HELD_BACK(raft_index index)
{
	assert_int_equal(single_core_propose(&s), 0);
	assert_non_null(single_core_sent(&s, RAFT_APPEND, 2, 0));
	assert_null(sent());
	commit_up_to(index);
	assert_null(sent());
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(entries_and_their_commit_share_one_append)
{
	GIVEN_HELD_BACK(4);
	single_core_clock(&s, 5);
	GIVEN_HELD_BACK(5);
	single_core_clock(&s, 9);
	assert_null(sent());
	assert_int_equal(raft_deadline(s.core), s.now + 1);
	single_core_clock(&s, 1);
	assert_sent(5, 5);
	GIVEN_HELD_BACK(6);
}

FIXTURE_TEST(a_commit_after_the_batch_comes_with_the_next)
{
	assert_int_equal(single_core_propose(&s), 0);
	single_core_save_newest(&s);
	single_core_clock(&s, BATCH_MS);
	assert_sent(4, 3);
	single_core_acknowledge(&s, 2, 4);
	assert_null(sent());
	single_core_clock(&s, BATCH_MS);
	assert_sent(4, 4);
}

static void assert_served_at_once_after(enum raft_msg_kind kind)
{
	GIVEN_HELD_BACK(4);
	single_core_recv(&s, (struct raft_msg){.kind = kind,
					       .from = LEARNER,
					       .term = 2,
					       .round = 1,
					       .lease = true});
	assert_sent(4, 4);
	assert_int_equal(single_core_propose(&s), 0);
	assert_sent(5, 4);
}

FIXTURE_TEST(a_reader_is_served_at_once)
{
	assert_served_at_once_after(RAFT_READ);
}

FIXTURE_TEST(the_holder_of_a_lease_is_served_at_once)
{
	assert_served_at_once_after(RAFT_READ_LEASE_REPORT);
}

FIXTURE_TEST(a_writer_is_served_at_once)
{
	const uint32_t size = 10;
	const raft_id origin = LEARNER;

	GIVEN_HELD_BACK(4);
	single_core_step(&s,
			 (struct raft_event){.kind = RAFT_EV_PROPOSE,
					     .propose = {.sizes = &size,
							 .count = 1,
							 .origins = &origin,
							 .origin_count = 1}});
	assert_sent(5, 4);
}

FIXTURE_TEST(a_configuration_is_sent_at_once)
{
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 3),
							LEARNERS(LEARNER, 5))),
			 0);
	assert_sent(4, 3);
}

FIXTURE_TEST(the_rest_of_a_batch_waits_only_for_the_window)
{
	s.core->config.message_entries = 1;
	s.core->config.inflight_messages = 1;
	GIVEN_HELD_BACK(4);
	GIVEN_HELD_BACK(5);
	single_core_clock(&s, BATCH_MS);
	assert_sent(4, 5);
	assert_true(raft_deadline(s.core) > s.now);
	single_core_acknowledge(&s, LEARNER, 4);
	assert_sent(5, 5);
}
