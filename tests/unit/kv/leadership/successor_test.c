/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a marked leader hands over to an unmarked voter that can lead, and
 * to no other. A leader that must hand over prefers unmarked voters. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "kv/apply/command.h"
#include "tests/lib/fakes/test_machine.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

/* Entry 1 opens this node's session and entry 2 creates the root. */
enum { OTHER_SESSION = 3, THIRD_SESSION = 4 };

static const struct alive other_can = {.session = OTHER_SESSION,
				       .can_lead = true};
static const struct alive other_cannot = {.session = OTHER_SESSION};

#define SET_MEMBER(fixture, id, field, value)                                  \
	do {                                                                   \
		struct node_member m = fakenode_member((fixture)->node, id);   \
                                                                               \
		m.field = (value);                                             \
		fakenode_set_member((fixture)->node, &m);                      \
	} while (0)

static void GIVEN_VOTERS(struct kv_fixture *fixture, size_t count,
			 raft_id marked)
{
	fakenode_voters(fixture->node, count);
	for (raft_id id = FAKENODE_SELF; id < FAKENODE_SELF + count; id++) {
		SET_MEMBER(fixture, id, connected, true);
		SET_MEMBER(fixture, id, heard,
			   UINT64_MAX); /* always just now */
		SET_MEMBER(fixture, id, keeps_up, id != FAKENODE_SELF);
		SET_MEMBER(fixture, id, avoids_leading, id == marked);
	}
}

static void GIVEN_LEADER_OF_THREE(struct kv_fixture *fixture, raft_id marked)
{
	fixture->machine = test_machine_new(nullptr);
	GIVEN_LEADER(fixture);
	GIVEN_VOTERS(fixture, 3, marked);
	fakenode_commit_entry(fixture->node,
			      command_init_root(bytes_of_text("free")));
	for (raft_id id = FAKENODE_OTHER; id <= FAKENODE_THIRD; id++) {
		struct session_owner owner = {id, 1, 1};

		fakenode_commit_entry(fixture->node, command_open(&owner, 0));
	}
}

static void WHEN_SAYS(struct kv_fixture *fixture, struct alive a)
{
	struct buffer message = {};

	a.sent_ms = clock_ms();
	alive_encode(&a, &message);
	fakenode_message(fixture->node,
			 a.session == THIRD_SESSION ? FAKENODE_THIRD
						    : FAKENODE_OTHER,
			 buffer_bytes(&message));
	buffer_deinit(&message);
}

/* Return the number of attempts while the voter keeps saying this. */
static unsigned attempts_in(struct kv_fixture *fixture, unsigned ms,
			    struct alive a)
{
	unsigned count = 0;

	for (unsigned at = 0; at < ms; at += 100) {
		WHEN_SAYS(fixture, a);
		fakenode_sleep(fixture->node, 100);
		count += fakenode_handed_over(fixture->node) != 0;
	}
	return count;
}

/* --- A marked leader ------------------------------------------------------ */

KV_FIXTURE_TEST(a_marked_leader_hands_over_at_once)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER_OF_THREE(fixture, FAKENODE_SELF);
	WHEN_SAYS(fixture,
		  (struct alive){.session = THIRD_SESSION, .applied = 9});
	WHEN_SAYS(fixture, other_can);
	fakenode_sleep(fixture->node, 100);

	assert_int_equal(fakenode_handed_over(fixture->node), FAKENODE_OTHER);
}

KV_FIXTURE_TEST(there_is_no_hand_over_without_need_or_hope)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER_OF_THREE(fixture, FAKENODE_THIRD);
	assert_int_equal(attempts_in(fixture, 1000, other_can), 0);
	SET_MEMBER(fixture, FAKENODE_SELF, avoids_leading, true);
	assert_int_equal(attempts_in(fixture, 1000, other_cannot), 0);
	SET_MEMBER(fixture, FAKENODE_OTHER, avoids_leading, true); /* all are */
	assert_int_equal(attempts_in(fixture, 1000, other_can), 0);
	SET_MEMBER(fixture, FAKENODE_OTHER, avoids_leading, false);
	SET_MEMBER(fixture, FAKENODE_OTHER, keeps_up, false);
	assert_int_equal(attempts_in(fixture, 1000, other_can), 0);

	fakenode_sleep(fixture->node, 1100); /* its report is outdated */
	SET_MEMBER(fixture, FAKENODE_OTHER, keeps_up, true);
	fakenode_sleep(fixture->node, 1000);
	assert_int_equal(fakenode_handed_over(fixture->node), 0);
}

/* They are at 0, 1, 3, 7 and 15 s. */
KV_FIXTURE_TEST(failed_attempts_become_rarer_across_terms)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER_OF_THREE(fixture, FAKENODE_SELF);
	assert_int_equal(attempts_in(fixture, 8000, other_can), 4);
	fakenode_role(fixture->node, 0);
	fakenode_role(fixture->node, FAKENODE_SELF);

	assert_int_equal(attempts_in(fixture, 6000, other_can), 0);
	assert_int_equal(attempts_in(fixture, 2000, other_can), 1);
}

KV_FIXTURE_TEST(the_pause_ends_with_its_cause)
{
	struct kv_fixture *fixture = *state;

	GIVEN_LEADER_OF_THREE(fixture, FAKENODE_SELF);
	assert_int_equal(attempts_in(fixture, 4000, other_can), 3);
	assert_int_equal(attempts_in(fixture, 100, other_cannot), 0);
	assert_int_equal(attempts_in(fixture, 4000, other_can), 3);

	fakenode_role(fixture->node, FAKENODE_OTHER);
	fakenode_role(fixture->node, FAKENODE_SELF);
	assert_int_equal(attempts_in(fixture, 100, other_can), 1);
}

/* --- A voter under a marked leader ---------------------------------------- */

/* Return what the last keep-alive says, a moment later. */
static bool says_it_can_lead(struct kv_fixture *fixture)
{
	enum peer_kind kind;
	struct alive alive;
	struct heard heard;
	raft_id to;

	fakenode_sleep(fixture->node, 300);
	assert_int_equal(peer_decode(fakenode_sent(fixture->node, &to), &kind,
				     &alive, &heard),
			 0);
	assert_int_equal(kind, PEER_ALIVE);
	return alive.can_lead;
}

KV_FIXTURE_TEST(a_voter_that_would_resign_does_not_offer_itself)
{
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	GIVEN_VOTERS(fixture, 3, FAKENODE_OTHER);
	assert_true(says_it_can_lead(fixture));
	fakenode_low(fixture->node, true);
	assert_false(says_it_can_lead(fixture));
	fakenode_low(fixture->node, false);
	assert_true(says_it_can_lead(fixture));
	fixture->kv->verifier.marks.is_suspect = true;
	assert_false(says_it_can_lead(fixture));
	fixture->kv->verifier.marks.is_suspect = false;
	assert_true(says_it_can_lead(fixture));
	atomic_store(&fixture->kv->read_lease.is_declined,
		     true); /* an upgrade */
	assert_false(says_it_can_lead(fixture));
}

KV_FIXTURE_TEST(a_voter_without_a_majority_does_not_offer_itself)
{
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	GIVEN_VOTERS(fixture, 4, FAKENODE_OTHER);
	SET_MEMBER(fixture, FAKENODE_THIRD, connected, false);
	assert_true(says_it_can_lead(fixture));
	SET_MEMBER(fixture, FAKENODE_FOURTH, repairing, true);
	assert_false(says_it_can_lead(fixture));
	SET_MEMBER(fixture, FAKENODE_FOURTH, repairing, false);
	SET_MEMBER(fixture, FAKENODE_FOURTH, heard, clock_ms());
	assert_true(says_it_can_lead(fixture));
	fakenode_sleep(fixture->node, 1200);
	assert_false(says_it_can_lead(fixture));
}

/* It would ignore the leader's request to stand (raft/core/extensions/voter_wait.h). */
KV_FIXTURE_TEST(a_voter_that_waits_for_others_does_not_offer_itself)
{
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	GIVEN_VOTERS(fixture, 3, FAKENODE_OTHER);
	fakenode_awaits_voters(fixture->node, true);
	assert_false(says_it_can_lead(fixture));
	fakenode_awaits_voters(fixture->node, false);
	assert_true(says_it_can_lead(fixture));
}

/* --- Other reasons to hand over ------------------------------------------- */

KV_FIXTURE_TEST(a_full_leader_tries_an_unmarked_voter_first)
{
	struct kv_fixture *fixture = *state;
	const raft_id targets[] = {FAKENODE_OTHER, FAKENODE_OTHER,
				   FAKENODE_THIRD};

	GIVEN_LEADER_OF_THREE(fixture, FAKENODE_THIRD);
	WHEN_SAYS(fixture, other_cannot);
	WHEN_SAYS(fixture,
		  (struct alive){.session = THIRD_SESSION, .applied = 9});
	fakenode_low(fixture->node, true);

	for (size_t i = 0; i < COUNT_OF(targets); i++) {
		fakenode_sleep(fixture->node, i == 0 ? 500 : 1000);
		assert_int_equal(fakenode_handed_over(fixture->node),
				 targets[i]);
	}
}

KV_FIXTURE_TEST(a_wrong_leader_tries_an_unmarked_voter_first)
{
	struct kv_fixture *fixture = *state;
	raft_id targets[4];

	GIVEN_LEADER_OF_THREE(fixture, FAKENODE_THIRD);
	fixture->kv->verifier.marks.is_outvoted = true;
	for (size_t i = 0; i < COUNT_OF(targets); i++) {
		fakenode_sleep(fixture->node, i == 0 ? 500 : 1000);
		targets[i] = fakenode_handed_over(fixture->node);
	}

	assert_int_equal(targets[0], FAKENODE_OTHER);
	assert_int_equal(targets[1], FAKENODE_OTHER);
	assert_true(targets[2] == FAKENODE_THIRD ||
		    targets[3] == FAKENODE_THIRD);
}
