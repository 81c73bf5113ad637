/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the number of tolerated failures counts only voters on which writes
 * could depend at once, in each half of a joint configuration. A follower that
 * has the leader's list gets the leader's number. */
#include <string.h>

#include "kv/status/ready_voters.h"
#include "tests/lib/unit.h"

enum { NOW_MS = 100000, COMMIT = 50 };

static struct kv_status status;
static struct keepalives keepalives;
static struct ready_voters voters;
static struct unready_voters unready;

/* One letter a member: voter, learner, incoming or outgoing. Member i has the id
 * i + 1. The first one is this node, and leads. */
static void GIVEN_MEMBERS(const char *letters)
{
	status = (struct kv_status){.taken_ms = NOW_MS,
				    .quorum = true,
				    .session = 1,
				    .node.founded = true,
				    .node.raft.self = 1,
				    .node.member_count = strlen(letters)};
	for (size_t i = 0; letters[i] != '\0'; i++) {
		status.node.members[i] = (struct node_member){
			.id = i + 1,
			.standing = letters[i] == 'v'	? WIRE_VOTER
				    : letters[i] == 'i' ? WIRE_INCOMING
				    : letters[i] == 'o' ? WIRE_OUTGOING
							: WIRE_LEARNER,
			.voter = letters[i] != 'l',
			.connected = true,
			.heard = NOW_MS - 100,
			.match = COMMIT,
		};
	}
	voters = (struct ready_voters){};
	ready_voters_tick(&voters, COMMIT, NOW_MS - 1000);
	ready_voters_tick(&voters, COMMIT, NOW_MS);
}

static unsigned on_the_leader(void)
{
	ready_voters_judge(&voters, &status.node, &keepalives, status.disk_low,
			   status.taken_ms, &unready);
	ready_voters_count(&unready, &status);
	return status.tolerated_failures;
}

/* On the member with this id, which knows nothing of the others' logs. */
static unsigned on_member(raft_id id)
{
	static struct kv_status other;

	other = status;
	other.disk_low = false;
	other.node.raft.self = id;
	for (size_t i = 0; i < other.node.member_count; i++) {
		other.node.members[i].match = 0;
	}
	ready_voters_count(&unready, &other);
	return other.tolerated_failures;
}

TEST(a_minority_of_the_voters_may_fail)
{
	static const struct {
		const char *members;
		unsigned failures;
	} cases[] = {
		{"v", 0},    {"vv", 0},	   {"vvll", 0},	     {"vvv", 1},
		{"vvvv", 1}, {"vvvvv", 2}, {"vvvvvvvvv", 4},
	};

	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		GIVEN_MEMBERS(cases[i].members);
		assert_int_equal(on_the_leader(), cases[i].failures);
	}
}

TEST(the_weaker_half_of_a_joint_configuration_decides)
{
	GIVEN_MEMBERS("vvi");
	assert_int_equal(on_the_leader(), 0);
	GIVEN_MEMBERS("vvvoo");
	assert_int_equal(on_the_leader(), 1);
	GIVEN_MEMBERS("vvoi");
	assert_int_equal(on_the_leader(), 1);
	status.node.members[2].connected = false;
	assert_int_equal(on_the_leader(), 0);
	GIVEN_MEMBERS("vvvii");
	status.node.members[4].connected = false;
	assert_int_equal(on_the_leader(), 1);
}

TEST(a_voter_that_takes_no_part_does_not_count)
{
	GIVEN_MEMBERS("vvvvvvvvvl");
	status.node.members[9].connected = false;
	assert_int_equal(on_the_leader(), 4);
	status.node.members[1].heard = NOW_MS - 2000;
	assert_int_equal(on_the_leader(), 3);
	status.node.members[2].repairing = true;
	assert_int_equal(on_the_leader(), 2);
	status.node.members[3].has_diverged = true;
	assert_int_equal(on_the_leader(), 1);
	status.node.members[4].connected = false;
	status.node.members[5].connected = false;
	assert_int_equal(on_the_leader(), 0);
}

TEST(all_members_learn_that_a_voter_is_behind)
{
	GIVEN_MEMBERS("vvvl");
	ready_voters_tick(&voters, COMMIT + 9, NOW_MS + 1000);
	status.node.members[0].match = COMMIT + 9;
	status.node.members[1].match = COMMIT + 9;
	assert_int_equal(on_the_leader(), 1); /* the entries are new */
	assert_int_equal(on_member(2), 1);

	ready_voters_tick(&voters, COMMIT + 9, NOW_MS + 2000);
	assert_int_equal(on_the_leader(), 0);
	assert_true(status.is_unready[2]);
	assert_int_equal(on_member(2), 0);
	assert_int_equal(on_member(4), 0);
}

TEST(a_voter_without_free_space_does_not_count)
{
	GIVEN_MEMBERS("vvvvv");
	assert_true(keepalives_hear(&keepalives,
				    &(struct alive){.session = 7, .low = true},
				    3, NOW_MS));
	assert_int_equal(on_the_leader(), 1);
	status.disk_low = true;
	assert_int_equal(on_the_leader(), 0);
	assert_int_equal(on_member(2), 0);
	keepalives_reset(&keepalives);
}

TEST(a_follower_adds_what_it_knows_itself)
{
	GIVEN_MEMBERS("vvvvv");
	assert_int_equal(on_the_leader(), 2);
	status.node.members[2].connected = false;
	assert_int_equal(on_member(2), 1);
	status.session = 0;
	assert_int_equal(on_member(2), 0);

	GIVEN_MEMBERS("vvv");
	status.quorum = false;
	assert_int_equal(on_member(2), 0);
}

static void GIVEN_UNHEARD(raft_id by, raft_id id)
{
	struct alive a = {.session = by, .unready = {1, {id}}};

	assert_true(keepalives_hear(&keepalives, &a, by, NOW_MS));
}

TEST(of_two_voters_without_a_link_only_one_counts)
{
	GIVEN_MEMBERS("vvvvvl");
	GIVEN_UNHEARD(6, 2); /* no election needs a learner */
	GIVEN_UNHEARD(4, 6);
	assert_int_equal(on_the_leader(), 2);

	GIVEN_UNHEARD(2, 3);
	GIVEN_UNHEARD(3, 2);
	assert_int_equal(on_the_leader(), 1);
	assert_int_equal(on_member(6), 1);
	keepalives_reset(&keepalives);
}
