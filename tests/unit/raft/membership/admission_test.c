/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node admits members, and nodes that may have a newer
 * configuration. New nodes need an invitation. A node whose configuration may
 * be outdated denies no other node. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "raft/membership/admission.h"
#include "tests/lib/unit.h"

static struct configs configs;
static struct wire_config founding;

/* Return a leader with a lease. Entry 5 holds {n1 = 1, n2 = 2, n3 = 3}. */
static struct admission_self GIVEN_LEADER(void) {
	struct wire_config c = {
		.cluster = {7},
		.count = 3,
		.members = {{.name = "n1", .id = 1, .address = "h:1"},
			    {.name = "n2", .id = 2, .address = "h:2"},
			    {.name = "n3", .id = 3, .address = "h:3"}},
	};

	configs_reset(&configs, 5, &c);
	founding = c;
	return (struct admission_self){
		.configs = &configs,
		.committed = true,
		.decides = true,
		.founding = &founding,
	};
}

static struct wire_hello
GIVEN_HELLO(const char *name, raft_id id, bool founded) {
	struct wire_hello hello = {.id = id, .boot = 1, .founded = founded};

	strcpy(hello.name, name);
	return hello;
}

static void
assert_admits(const struct admission_self *self, const struct wire_hello *hello,
	      enum admit verdict)
{
	enum wire_denial denial = WIRE_DENIED_LATER;

	assert_int_equal(admission_check(self, hello, &denial), verdict);
}

static void assert_denies(const struct admission_self *self,
			  const struct wire_hello *hello,
			  enum wire_denial reason)
{
	enum wire_denial denial = 0;

	assert_int_equal(admission_check(self, hello, &denial), ADMIT_DENIED);
	assert_int_equal(denial, reason);
}

TEST(members_are_admitted)
{
	struct admission_self self = GIVEN_LEADER();
	struct wire_hello n2 = GIVEN_HELLO("n2", 2, true);

	assert_admits(&self, &n2, ADMIT_MEMBER);
	self.decides = false;
	assert_admits(&self, &n2, ADMIT_MEMBER);
}

TEST(an_empty_founder_gets_its_founding)
{
	struct admission_self self = GIVEN_LEADER();
	struct wire_hello n2 = GIVEN_HELLO("n2", 2, false);

	assert_admits(&self, &n2, ADMIT_MEMBER);
	/* This node joined later, so only others have the founding record. */
	self.founding = nullptr;
	assert_admits(&self, &n2, ADMIT_JOIN);
}

TEST(a_bound_newcomer_may_ask_again)
{
	struct admission_self self = GIVEN_LEADER();
	struct wire_hello n4 = GIVEN_HELLO("n4", 4, false);

	strcpy(configs.now.members[3].name, "n4");
	configs.now.members[3].id = 4;
	configs.now.members[3].standing = WIRE_LEARNER;
	configs.now.count = 4;
	n4.joining = true;
	assert_admits(&self, &n4, ADMIT_JOIN);
}

TEST(an_invited_name_joins_and_calls_as_a_nonmember)
{
	struct admission_self self = GIVEN_LEADER();
	struct wire_hello empty = GIVEN_HELLO("n4", 4, false);
	struct wire_hello joined = GIVEN_HELLO("n4", 4, true);

	strcpy(configs.now.members[3].name, "n4");
	configs.now.members[3].standing = WIRE_INVITED;
	configs.now.count = 4;
	assert_admits(&self, &empty, ADMIT_JOIN);
	assert_admits(&self, &joined, ADMIT_NONMEMBER);
}

/* tests/PITFALLS.md, 31. */
TEST(a_wiped_member_is_told_to_be_replaced)
{
	struct admission_self self = GIVEN_LEADER();
	struct wire_hello wiped = GIVEN_HELLO("n2", 99, false);

	assert_denies(&self, &wiped, WIRE_DENIED_REPLACED);
	self.decides = false;
	assert_denies(&self, &wiped, WIRE_DENIED_LATER);
}

TEST(an_unknown_name_is_told_by_the_leader)
{
	struct admission_self self = GIVEN_LEADER();
	struct wire_hello n9 = GIVEN_HELLO("n9", 9, false);

	assert_denies(&self, &n9, WIRE_DENIED_UNKNOWN);
	self.decides = false;
	assert_denies(&self, &n9, WIRE_DENIED_LATER);
}

TEST(a_removed_member_is_told_by_the_leader)
{
	struct admission_self self = GIVEN_LEADER();
	struct wire_hello n9 = GIVEN_HELLO("n9", 9, true);

	n9.config = 4;
	assert_denies(&self, &n9, WIRE_DENIED_REMOVED);
	self.decides = false;
	assert_denies(&self, &n9, WIRE_DENIED_LATER);
}

TEST(a_node_with_a_possibly_newer_configuration_is_a_nonmember)
{
	struct admission_self self = GIVEN_LEADER();
	struct wire_hello n9 = GIVEN_HELLO("n9", 9, true);

	n9.config = 6; /* this node has 5 */
	self.decides = false;
	assert_admits(&self, &n9, ADMIT_NONMEMBER);
	configs_reset(&configs, 0, nullptr); /* it has joined just now */
	n9.config = 0;
	assert_admits(&self, &n9, ADMIT_NONMEMBER);
}

/* A later configuration on another node is not committed, and never will be. */
TEST(a_deciding_leader_trusts_its_own_configuration)
{
	struct admission_self self = GIVEN_LEADER();
	struct wire_hello n9 = GIVEN_HELLO("n9", 9, true);

	n9.config = 6; /* this node has 5 */
	assert_denies(&self, &n9, WIRE_DENIED_REMOVED);
}

/* The removal may still be truncated, so the node's vote may be needed. */
TEST(a_member_until_just_now_is_a_nonmember)
{
	struct admission_self self = GIVEN_LEADER();
	struct wire_hello n3 = GIVEN_HELLO("n3", 3, true);
	struct wire_config without = configs.now;

	without.count = 2;
	n3.config = 5;
	configs_append(&configs, 6, &without);
	self.committed = self.decides = false;
	assert_admits(&self, &n3, ADMIT_NONMEMBER);
	self.committed = self.decides = true;
	assert_denies(&self, &n3, WIRE_DENIED_REMOVED);
}

static void assert_line(enum wire_denial reason, bool founded, const char *line)
{
	struct wire_denied denied = {
		.reason = reason,
		.cluster = {0xab},
		.name = "n4",
		.address = "h:4",
	};
	struct buffer out = {};

	admission_line(&denied, founded, "h:1", &out);
	assert_string_equal(buffer_text(&out), line);
	buffer_deinit(&out);
}

TEST(each_line_has_the_command_to_run)
{
	assert_line(WIRE_DENIED_UNKNOWN, true,
		    "h:1 belongs to cluster ab000000000000000000000000000000, "
		    "which does not know n4; run this on a member, then start "
		    "this node again: raftfsctl member add n4 h:4");
	assert_line(WIRE_DENIED_UNKNOWN, false,
		    "h:1 belongs to cluster ab000000000000000000000000000000, "
		    "which does not know n4; run this on a member, then start "
		    "this node with --join: raftfsctl member add n4 h:4");
	assert_line(WIRE_DENIED_REPLACED, true,
		    "this name was a member: node n4 of cluster "
		    "ab000000000000000000000000000000 has lost its data, or "
		    "this is another machine; check --id and --data, and that "
		    "the disk is mounted; if the data is lost, run this on a "
		    "member, then start "
		    "this node again: raftfsctl member replace n4 h:4");
	assert_line(WIRE_DENIED_REMOVED, true,
		    "node n4 was removed from cluster "
		    "ab000000000000000000000000000000; to add it again, run on "
		    "a member: raftfsctl member add n4 h:4");
	assert_line(WIRE_DENIED_LATER, true,
		    "it does not know this node; the leader is at h:4");
}
