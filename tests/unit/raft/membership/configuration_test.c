/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: every change leads from one valid configuration to another. A
 * refused change has no effect and gives the reason. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "raft/membership/configuration_steps.h"
#include "tests/lib/unit.h"

/* Voters n1 = 1, n2 = 2 ... */
static struct wire_config GIVEN_VOTERS(size_t count) {
	struct wire_config c = {
		.cluster = {7}, .level = LEVEL_FIRST, .count = count};

	for (size_t i = 0; i < count; i++) {
		struct wire_member *m = &c.members[i];

		(void)snprintf(m->name, sizeof m->name, "n%zu", i + 1);
		(void)snprintf(m->address, sizeof m->address, "h:%zu", i + 1);
		m->id = i + 1;
	}
	return c;
}

static int
change(struct wire_config *c, enum member_change_kind kind, const char *name,
       const char *old, const char *address, const char *line)
{
	struct wire_change change = {.kind = kind};
	struct wire_config before = *c;
	struct buffer problem = {};
	int rc;

	strcpy(change.name, name);
	strcpy(change.old, old);
	strcpy(change.address, address);
	rc = config_change(c, &change, &problem);
	assert_true(config_valid(c));
	if (rc != 0) {
		assert_memory_equal(c, &before, sizeof before);
		assert_true(problem.size > 0);
	}
	if (line != nullptr) {
		assert_string_equal(buffer_text(&problem), line);
	}
	buffer_deinit(&problem);
	return rc;
}

static int add(struct wire_config *c, const char *name, const char *address)
{
	return change(c, MEMBER_ADD, name, "", address, nullptr);
}

static int add_learner(struct wire_config *c, const char *name,
		       const char *address)
{
	struct wire_change change = {.kind = MEMBER_ADD, .stay = true};
	struct buffer problem = {};
	int rc;

	strcpy(change.name, name);
	strcpy(change.address, address);
	rc = config_change(c, &change, &problem);
	buffer_deinit(&problem);
	return rc;
}

/* text is like "n1:voter n2:learner". A leading * means joint. */
static void assert_is(const struct wire_config *c, const char *text)
{
	struct buffer out = {};

	assert_true(config_valid(c));
	if (c->joint) {
		buffer_printf(&out, "*");
	}
	for (size_t i = 0; i < c->count; i++) {
		buffer_printf(&out, "%s%s:%s", i > 0 ? " " : "",
			      c->members[i].name,
			      config_standing_text(c->members[i].standing));
	}
	assert_string_equal(buffer_text(&out), text);
	buffer_deinit(&out);
}

TEST(a_newcomer_becomes_a_voter_step_by_step)
{
	struct wire_config c = GIVEN_VOTERS(1);
	struct raft_members m;

	assert_int_equal(add(&c, "n2", "h:2"), 0);
	assert_is(&c, "n1:voter n2:invited");
	config_members(&c, &m);
	assert_int_equal(m.voter_count + m.learner_count, 1);

	assert_int_equal(config_bind(&c, "n2", 22), 0);
	assert_is(&c, "n1:voter n2:learner");
	config_members(&c, &m);
	assert_int_equal(m.learners[0], 22);

	assert_int_equal(config_promote(&c, 22), 0);
	assert_is(&c, "*n1:voter n2:incoming");
	config_members(&c, &m);
	assert_int_equal(m.voter_count, 2);
	assert_int_equal(m.outgoing_count, 1);
	assert_int_equal(m.outgoing[0], 1);
	assert_int_equal(m.learner_count, 0);

	config_leave(&c);
	assert_is(&c, "n1:voter n2:voter");
	config_members(&c, &m);
	assert_int_equal(m.outgoing_count, 0);
}

TEST(several_may_become_voters_at_once)
{
	struct wire_config c = GIVEN_VOTERS(1);

	assert_int_equal(add(&c, "n3", "h:3"), 0);
	assert_int_equal(add(&c, "n2", "h:2"), 0);
	assert_int_equal(config_bind(&c, "n2", 22), 0);
	assert_int_equal(config_bind(&c, "n3", 33), 0);
	assert_int_equal(config_promote(&c, 22), 0);
	assert_int_equal(config_promote(&c, 33), 0);
	assert_is(&c, "*n1:voter n2:incoming n3:incoming");
	config_leave(&c);
	assert_is(&c, "n1:voter n2:voter n3:voter");
}

TEST(a_permanent_learner_is_promoted_only_by_command)
{
	struct wire_config c = GIVEN_VOTERS(1);

	assert_int_equal(add_learner(&c, "n2", "h:2"), 0);
	assert_int_equal(config_bind(&c, "n2", 22), 0);
	assert_int_equal(config_promote(&c, 22), STATUS_NOT_FOUND);

	assert_int_equal(change(&c, MEMBER_PROMOTE, "n2", "", "", nullptr), 0);
	assert_int_equal(config_promote(&c, 22), 0);
	config_leave(&c);
	assert_int_equal(change(&c, MEMBER_PROMOTE, "n2", "", "",
				"n2 is a voter already"),
			 STATUS_EXISTS);
}

TEST(a_voter_goes_by_a_joint_configuration)
{
	struct wire_config c = GIVEN_VOTERS(3);
	struct raft_members m;

	assert_int_equal(change(&c, MEMBER_REMOVE, "n1", "", "", nullptr), 0);
	assert_is(&c, "*n1:outgoing n2:voter n3:voter");
	config_members(&c, &m);
	assert_int_equal(m.voter_count, 2);
	assert_int_equal(m.outgoing_count, 3);
	assert_int_equal(change(&c, MEMBER_REMOVE, "n2", "", "",
				"another change is in progress"),
			 STATUS_PENDING);

	config_leave(&c);
	assert_is(&c, "n2:voter n3:voter");
}

TEST(learners_and_invitations_go_at_once)
{
	struct wire_config c = GIVEN_VOTERS(1);

	assert_int_equal(add(&c, "n2", "h:2"), 0);
	assert_int_equal(add(&c, "n3", "h:3"), 0);
	assert_int_equal(config_bind(&c, "n2", 22), 0);
	assert_int_equal(change(&c, MEMBER_REMOVE, "n2", "", "", nullptr), 0);
	assert_int_equal(change(&c, MEMBER_REMOVE, "n3", "", "", nullptr), 0);
	assert_is(&c, "n1:voter");
}

TEST(the_only_voter_stays)
{
	struct wire_config c = GIVEN_VOTERS(1);

	assert_int_equal(add_learner(&c, "n2", "h:2"), 0);
	assert_int_equal(change(&c, MEMBER_REMOVE, "n1", "", "",
				"n1 is the only voter"),
			 STATUS_INVALID);
	assert_int_equal(change(&c, MEMBER_REMOVE, "n9", "", "",
				"there is no member n9"),
			 STATUS_NOT_FOUND);
}

TEST(a_wiped_voter_is_replaced_under_its_name)
{
	struct wire_config c = GIVEN_VOTERS(3);
	struct raft_members m;

	assert_int_equal(change(&c, MEMBER_REPLACE, "n2", "n2", "h:2", nullptr),
			 0);
	assert_is(&c, "n1:voter n2:voter n2:invited n3:voter");
	assert_non_null(config_invited(&c, "n2"));

	assert_int_equal(config_bind(&c, "n2", 22), 0);
	assert_int_equal(config_promote(&c, 22), 0);
	assert_is(&c, "*n1:voter n2:outgoing n2:incoming n3:voter");
	config_members(&c, &m);
	assert_int_equal(m.voter_count, 3);
	assert_int_equal(m.outgoing_count, 3);

	config_leave(&c);
	assert_is(&c, "n1:voter n2:voter n3:voter");
	assert_int_equal(c.members[1].id, 22);
}

TEST(a_voter_is_replaced_by_another_name)
{
	struct wire_config c = GIVEN_VOTERS(3);

	assert_int_equal(change(&c, MEMBER_REPLACE, "a9", "n2", "h:9", nullptr),
			 0);
	assert_is(&c, "a9:invited n1:voter n2:voter n3:voter");
	assert_int_equal(config_bind(&c, "a9", 99), 0);
	assert_int_equal(config_promote(&c, 99), 0);
	assert_is(&c, "*a9:incoming n1:voter n2:outgoing n3:voter");
	config_leave(&c);
	assert_is(&c, "a9:voter n1:voter n3:voter");
}

TEST(a_second_replacement_takes_the_place_of_the_first)
{
	struct wire_config c = GIVEN_VOTERS(3);

	assert_int_equal(change(&c, MEMBER_REPLACE, "n2", "n2", "h:2", nullptr),
			 0);
	assert_int_equal(config_bind(&c, "n2", 22), 0);
	assert_int_equal(change(&c, MEMBER_REPLACE, "n2", "n2", "h:7", nullptr),
			 0);
	assert_is(&c, "n1:voter n2:voter n2:invited n3:voter");
	assert_int_equal(change(&c, MEMBER_REPLACE, "n7", "n2", "h:7", nullptr),
			 0);
	assert_is(&c, "n1:voter n2:voter n3:voter n7:invited");
	assert_int_equal(change(&c, MEMBER_REPLACE, "n8", "n7", "h:8",
				"n7 has not joined yet: remove it instead"),
			 STATUS_INVALID);
	assert_int_equal(change(&c, MEMBER_REPLACE, "n3", "n2", "h:3",
				"n3 is a voter already"),
			 STATUS_EXISTS);
}

TEST(a_learner_is_replaced_when_its_successor_comes)
{
	struct wire_config c = GIVEN_VOTERS(1);

	assert_int_equal(add_learner(&c, "n2", "h:2"), 0);
	assert_int_equal(config_bind(&c, "n2", 22), 0);
	assert_int_equal(change(&c, MEMBER_REPLACE, "n2", "n2", "h:2", nullptr),
			 0);
	assert_is(&c, "n1:voter n2:learner n2:invited");
	assert_int_equal(config_bind(&c, "n2", 23), 0);
	assert_is(&c, "n1:voter n2:learner");
	assert_true(c.members[1].stay);
	assert_int_equal(c.members[1].replaces, 0);
}

TEST(removing_a_name_removes_its_same_name_replacement)
{
	struct wire_config c = GIVEN_VOTERS(3);

	assert_int_equal(change(&c, MEMBER_REPLACE, "n2", "n2", "h:2", nullptr),
			 0);
	assert_int_equal(config_bind(&c, "n2", 22), 0);
	assert_int_equal(change(&c, MEMBER_REMOVE, "n2", "", "", nullptr), 0);
	assert_is(&c, "*n1:voter n2:outgoing n3:voter");
}

TEST(removal_first_withdraws_a_same_name_invitation)
{
	struct wire_config c = GIVEN_VOTERS(3);
	struct wire_change ask = {.kind = MEMBER_UNINVITE, .name = "n2"};

	assert_int_equal(change(&c, MEMBER_REPLACE, "n2", "n2", "h:9", nullptr),
			 0);
	assert_int_equal(config_successor(&c, "n2")->replaces, 2);
	assert_null(config_successor(&c, "n1"));
	assert_false(config_shows(&c, &ask));
	assert_int_equal(
		change(&c, MEMBER_REMOVE, "n2", "", "",
		       "n2 was just invited to replace itself: repeat the "
		       "command to withdraw that invitation first"),
		STATUS_INVALID);

	assert_int_equal(change(&c, MEMBER_UNINVITE, "n2", "", "", nullptr), 0);
	assert_is(&c, "n1:voter n2:voter n3:voter");
	assert_string_equal(c.members[1].address, "h:2");
	assert_true(config_shows(&c, &ask));
	assert_int_equal(change(&c, MEMBER_UNINVITE, "n2", "", "",
				"n2 is not invited any more"),
			 STATUS_NOT_FOUND); /* n2 stays a member */

	assert_int_equal(add(&c, "n4", "h:4"), 0); /* replaces no member */
	assert_null(config_successor(&c, "n4"));
	assert_int_equal(change(&c, MEMBER_UNINVITE, "n4", "", "", nullptr),
			 STATUS_NOT_FOUND);
	assert_int_equal(change(&c, MEMBER_REPLACE, "n5", "n1", "h:5", nullptr),
			 0);
	assert_null(config_successor(&c, "n5"));
	assert_int_equal(change(&c, MEMBER_REMOVE, "n5", "", "", nullptr), 0);
	assert_is(&c, "n1:voter n2:voter n3:voter n4:invited");
}

TEST(removing_the_replaced_member_leaves_a_plain_newcomer)
{
	struct wire_config c = GIVEN_VOTERS(3);

	assert_int_equal(change(&c, MEMBER_REPLACE, "n9", "n2", "h:9", nullptr),
			 0);
	assert_int_equal(change(&c, MEMBER_REMOVE, "n2", "", "", nullptr), 0);
	config_leave(&c);
	assert_is(&c, "n1:voter n3:voter n9:invited");
	assert_int_equal(c.members[2].replaces, 0);
}

TEST(two_members_cannot_share_an_address)
{
	struct wire_config c = GIVEN_VOTERS(2);

	assert_int_equal(change(&c, MEMBER_ADD, "n3", "", "h:2",
				"h:2 is the address of n2"),
			 STATUS_EXISTS);
	assert_int_equal(change(&c, MEMBER_ADDRESS, "n1", "", "h:2", nullptr),
			 STATUS_EXISTS);
	assert_int_equal(change(&c, MEMBER_ADDRESS, "n1", "", "h:9", nullptr),
			 0);
	assert_string_equal(c.members[0].address, "h:9");
	assert_int_equal(change(&c, MEMBER_ADDRESS, "n7", "", "h:7", nullptr),
			 STATUS_NOT_FOUND);
}

TEST(a_member_without_an_address_cannot_be_joined)
{
	struct wire_config c = GIVEN_VOTERS(1);

	c.members[0].address[0] = 0;
	assert_int_equal(add(&c, "n2", "h:2"), STATUS_INVALID);
	assert_int_equal(change(&c, MEMBER_ADDRESS, "n1", "", "h:1", nullptr),
			 0);
	assert_int_equal(add(&c, "n2", "h:2"), 0);
}

TEST(a_wildcard_is_refused_as_a_member_address)
{
	struct wire_config c = GIVEN_VOTERS(1);

	assert_int_equal(change(&c, MEMBER_ADD, "n2", "", "0.0.0.0:2",
				"0.0.0.0:2 is not an address where others can "
				"reach n2: give its machine's address"),
			 STATUS_INVALID);
	assert_int_equal(change(&c, MEMBER_ADDRESS, "n1", "", "[::]:1",
				nullptr),
			 STATUS_INVALID);
	strcpy(c.members[0].address, "0.0.0.0:1"); /* by an older release */
	assert_int_equal(add(&c, "n2", "h:2"), STATUS_INVALID);
}

TEST(names_are_added_once)
{
	struct wire_config c = GIVEN_VOTERS(1);

	assert_int_equal(change(&c, MEMBER_ADD, "n1", "", "h:5",
				"n1 is a voter already"),
			 STATUS_EXISTS);
	assert_int_equal(add(&c, "n2", "h:2"), 0);
	assert_int_equal(change(&c, MEMBER_ADD, "n2", "", "h:2",
				"n2 is invited already at h:2, to be a voter"),
			 STATUS_EXISTS);
	assert_int_equal(config_bind(&c, "n3", 33), STATUS_NOT_FOUND);
	assert_int_equal(config_bind(&c, "n2", 1), STATUS_EXISTS);
	assert_int_equal(change(&c, MEMBER_REPLACE, "n5", "n1", "h:5", nullptr),
			 0);
	assert_int_equal(change(&c, MEMBER_ADD, "n5", "", "h:5",
				"n5 is invited already at h:5, to be a voter "
				"in the place of n1"),
			 STATUS_EXISTS);
	assert_int_equal(config_bind(&c, "n5", 55), 0);
	assert_int_equal(change(&c, MEMBER_ADD, "n5", "", "h:5",
				"n5 is a learner already, to be a voter in the "
				"place of n1"),
			 STATUS_EXISTS);
}

TEST(a_newcomers_final_role_is_known_from_the_start)
{
	struct wire_config c = GIVEN_VOTERS(1);
	struct wire_change stays = {.kind = MEMBER_ADD,
				    .name = "n3",
				    .address = "h:3",
				    .stay = true};
	struct buffer problem = {};

	assert_int_equal(add(&c, "n2", "h:2"), 0);
	assert_int_equal(config_change(&c, &stays, &problem), 0);
	assert_string_equal(config_becomes(config_named(&c, "n1")), "");
	assert_string_equal(config_becomes(config_named(&c, "n2")), "voter");
	assert_string_equal(config_becomes(config_named(&c, "n3")), "learner");
	assert_int_equal(
		change(&c, MEMBER_ADD, "n3", "", "h:3",
		       "n3 is invited already at h:3, to be a learner"),
		STATUS_EXISTS);
	assert_int_equal(config_bind(&c, "n2", 22), 0);
	assert_int_equal(config_bind(&c, "n3", 33), 0);
	assert_string_equal(config_becomes(config_named(&c, "n2")), "voter");
	assert_string_equal(config_becomes(config_named(&c, "n3")), "learner");
	assert_int_equal(config_promote(&c, 22), 0);
	assert_string_equal(config_becomes(config_named(&c, "n2")), "");
}

TEST(voters_and_members_are_bounded)
{
	struct wire_config c = GIVEN_VOTERS(LIMIT_VOTERS);
	char name[8], address[8];

	assert_int_equal(add(&c, "n99", "h:99"), STATUS_FULL);
	assert_int_equal(
		change(&c, MEMBER_REPLACE, "r1", "n1", "h:91", nullptr), 0);
	assert_int_equal(config_bind(&c, "r1", 91), 0);
	assert_int_equal(config_promote(&c, 91), 0);
	config_leave(&c);
	for (unsigned i = LIMIT_VOTERS + 1; i <= LIMIT_PEERS; i++) {
		(void)snprintf(name, sizeof name, "n%u", i);
		(void)snprintf(address, sizeof address, "h:%u", i);
		assert_int_equal(add_learner(&c, name, address), 0);
	}
	assert_int_equal(add_learner(&c, "n99", "h:99"), STATUS_FULL);
	assert_int_equal(config_bind(&c, "n10", 10), 0);
	assert_int_equal(change(&c, MEMBER_PROMOTE, "n10", "", "", nullptr),
			 STATUS_FULL);
	assert_true(config_valid(&c));
}

TEST(a_completed_change_is_recognised_in_the_configuration)
{
	struct wire_config c = GIVEN_VOTERS(1);
	struct wire_change ask = {
		.kind = MEMBER_ADD, .name = "n2", .address = "h:2"};
	struct buffer problem = {};

	assert_false(config_shows(&c, &ask));
	assert_int_equal(config_change(&c, &ask, &problem), 0);
	assert_true(config_shows(&c, &ask));

	ask.kind = MEMBER_PROMOTE;
	assert_int_equal(config_bind(&c, "n2", 22), 0);
	assert_false(config_shows(&c, &ask));
	assert_int_equal(config_promote(&c, 22), 0);
	assert_false(config_shows(&c, &ask));
	config_leave(&c);
	assert_true(config_shows(&c, &ask));

	ask.kind = MEMBER_REMOVE;
	assert_false(config_shows(&c, &ask));
	assert_int_equal(config_change(&c, &ask, &problem), 0);
	assert_false(config_shows(&c, &ask));
	config_leave(&c);
	assert_true(config_shows(&c, &ask));
}

TEST(an_unreachable_configuration_is_invalid)
{
	struct wire_config c = GIVEN_VOTERS(2);

	c.members[1].id = 1; /* a duplicate id */
	assert_false(config_valid(&c));
	c = GIVEN_VOTERS(2);
	c.members[1].id = 0; /* a voter without an incarnation */
	assert_false(config_valid(&c));
	c = GIVEN_VOTERS(2);
	c.members[1].standing = WIRE_INCOMING; /* but it is not joint */
	assert_false(config_valid(&c));
	c = GIVEN_VOTERS(2);
	strcpy(c.members[1].name, "n1"); /* a duplicate, not a replacement */
	assert_false(config_valid(&c));
	c = GIVEN_VOTERS(2);
	c.members[1].standing = WIRE_LEARNER;
	c.members[1].replaces = 9; /* an unknown member */
	assert_false(config_valid(&c));
	c = GIVEN_VOTERS(1);
	c.members[0].standing = WIRE_LEARNER; /* no voter */
	assert_false(config_valid(&c));
	c = GIVEN_VOTERS(1);
	c.joint = true;
	c.members[0].standing = WIRE_INCOMING; /* none in C_old */
	assert_false(config_valid(&c));
	c = GIVEN_VOTERS(LIMIT_VOTERS + 1);
	assert_false(config_valid(&c));
}

static int demote(struct wire_config *c, const char *name, const char *line)
{
	return change(c, MEMBER_DEMOTE, name, "", "", line);
}

TEST(a_demoted_voter_stays_a_learner_until_it_is_promoted)
{
	struct wire_config c = GIVEN_VOTERS(2);
	struct wire_change asked = {.kind = MEMBER_DEMOTE, .name = "n2"};

	assert_int_equal(demote(&c, "n2", nullptr), 0);
	assert_is(&c, "*n1:voter n2:outgoing");
	assert_string_equal(config_becomes(&c.members[1]), "learner");
	assert_false(config_shows(&c, &asked));
	config_leave(&c);
	assert_is(&c, "n1:voter n2:learner");
	assert_true(config_shows(&c, &asked));

	assert_int_equal(config_promote(&c, 2), STATUS_NOT_FOUND);
	assert_int_equal(demote(&c, "n2", "n2 is a learner already"),
			 STATUS_EXISTS);
	assert_int_equal(demote(&c, "n1", "n1 is the only voter"),
			 STATUS_INVALID);
	assert_int_equal(demote(&c, "n3", nullptr), STATUS_NOT_FOUND);
	assert_int_equal(change(&c, MEMBER_PROMOTE, "n2", "", "", nullptr), 0);
	assert_int_equal(config_promote(&c, 2), 0);
	config_leave(&c);
	assert_int_equal(change(&c, MEMBER_REMOVE, "n2", "", "", nullptr), 0);
	config_leave(&c);
	assert_is(&c, "n1:voter");
}

TEST(a_demoted_newcomer_does_not_become_a_voter)
{
	struct wire_config c = GIVEN_VOTERS(1);

	assert_int_equal(add(&c, "n2", "h:2"), 0);
	assert_int_equal(demote(&c, "n2", nullptr), 0);
	assert_int_equal(config_bind(&c, "n2", 22), 0);

	assert_int_equal(config_promote(&c, 22), STATUS_NOT_FOUND);
}

TEST(neither_side_of_a_replacement_is_demoted)
{
	const char *line = "n4 is about to replace n2: repeat the command when "
			   "that is done";
	struct wire_config c = GIVEN_VOTERS(3);

	assert_int_equal(change(&c, MEMBER_REPLACE, "n4", "n2", "h:4", nullptr),
			 0);

	assert_int_equal(demote(&c, "n2", line), STATUS_INVALID);
	assert_int_equal(demote(&c, "n4", line), STATUS_INVALID);
	assert_int_equal(demote(&c, "n3", nullptr), 0);
}

TEST(a_mark_passes_to_the_replacement)
{
	struct wire_config c = GIVEN_VOTERS(3);
	struct raft_members m;

	assert_int_equal(change(&c, MEMBER_MARK, "n1", "", "", nullptr), 0);
	assert_int_equal(change(&c, MEMBER_REPLACE, "n1", "n1", "h:1", nullptr),
			 0);
	assert_int_equal(config_bind(&c, "n1", 11), 0);
	assert_int_equal(config_promote(&c, 11), 0);
	config_leave(&c);
	config_members(&c, &m);

	assert_int_equal(m.voters[2], 11);
	assert_int_equal(m.marked, 1 << 2);
	assert_int_equal(change(&c, MEMBER_UNMARK, "n1", "", "", nullptr), 0);
	assert_false(config_has_marks(&c));
}

TEST(a_renewed_invitation_keeps_or_changes_the_address)
{
	struct wire_config c = GIVEN_VOTERS(1);
	struct wire_change as_learner = {
		.kind = MEMBER_INVITE, .name = "n2", .stay = true};
	struct buffer problem = {};

	assert_int_equal(change(&c, MEMBER_INVITE, "n2", "", "h:2", nullptr),
			 0);
	assert_int_equal(change(&c, MEMBER_INVITE, "n2", "", "", nullptr), 0);
	assert_string_equal(c.members[1].address, "h:2");
	assert_int_equal(change(&c, MEMBER_INVITE, "n2", "", "h:1",
				"h:1 is the address of n1"),
			 STATUS_EXISTS);
	assert_int_equal(change(&c, MEMBER_INVITE, "n2", "", "h:3", nullptr),
			 0);
	assert_string_equal(c.members[1].address, "h:3");
	assert_int_equal(config_change(&c, &as_learner, &problem),
			 STATUS_EXISTS);
	assert_is(&c, "n1:voter n2:invited");
	buffer_deinit(&problem);
}

TEST(only_a_member_can_be_replaced)
{
	struct wire_config c = GIVEN_VOTERS(3);

	assert_int_equal(change(&c, MEMBER_REPLACE, "n4", "n9", "h:4", nullptr),
			 STATUS_NOT_FOUND);
}
