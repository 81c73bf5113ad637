/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a cluster is founded once, and only if all its nodes are empty. A
 * node that returns empty, or comes from another cluster, is told so. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "raft/membership/founding.h"
#include "tests/lib/unit.h"

static const struct wire_member three[] = {
	{.name = "n1", .id = 0, .address = "a:1"},
	{.name = "n2", .id = 0, .address = "b:2"},
	{.name = "n3", .id = 0, .address = "c:3"}};
static const struct levels all_levels = {LEVEL_FIRST, LEVEL_NEWEST};
static const uint8_t cluster[WIRE_CLUSTER_BYTES] = {0xab, 0xcd};

static struct wire_hello GIVEN_HELLO(const char *from, raft_id id,
				     const char *to) {
	struct wire_hello hello = {
		.level = LEVEL_FIRST,
		.levels = {LEVEL_FIRST, LEVEL_NEWEST},
		.id = id,
		.boot = 1,
		.count = 3,
	};

	strcpy(hello.name, from);
	strcpy(hello.target, to);
	memcpy(hello.members, three, sizeof three);
	return hello;
}

/* Return the HELLO of a member of the cluster {n1 = 1, n2 = 2, n3 = 3}. */
static struct wire_hello
GIVEN_FOUNDED_HELLO(const char *from, raft_id id, const char *to) {
	struct wire_hello hello = GIVEN_HELLO(from, id, to);

	hello.founded = true;
	memcpy(hello.cluster, cluster, sizeof cluster);
	for (size_t i = 0; i < 3; i++) {
		hello.members[i].id = i + 1;
	}
	return hello;
}

static struct identity
GIVEN_EMPTY(const char *name, raft_id self) {
	struct identity id;

	identity_make(&id, name);
	id.self = self;
	return id;
}

static struct identity
GIVEN_MEMBER(const char *name, raft_id self) {
	struct identity id = GIVEN_EMPTY(name, self);
	struct wire_config f = {.level = LEVEL_FIRST, .count = 3};
	struct buffer record = {};

	memcpy(f.cluster, cluster, sizeof cluster);
	memcpy(f.members, three, sizeof three);
	for (size_t i = 0; i < 3; i++) {
		f.members[i].id = i + 1;
	}
	wire_encode_config(&record, &f);
	identity_found(&id, buffer_bytes(&record), &f);
	buffer_deinit(&record);
	return id;
}

static int
check(const struct identity *id, const struct wire_hello *hello,
      const char *expected, const char *line)
{
	struct founding_self self = {id, all_levels, id->founding.level, three,
				     3};
	struct buffer problem = {};
	int rc = founding_check(&self, hello, expected, &problem);

	if (line != nullptr) {
		assert_non_null(strstr(buffer_text(&problem), line));
	}
	buffer_deinit(&problem);
	return rc;
}

TEST(the_first_name_founds_once_all_are_heard)
{
	struct wire_hello n2 = GIVEN_HELLO("n2", 2, "n1");
	struct wire_hello n3 = GIVEN_HELLO("n3", 3, "n1");
	struct wire_config record;
	struct founding f;

	founding_init(&f, "n1", 1, all_levels, three, 3);
	founding_heard(&f, &n2);
	assert_false(founding_ready(&f));
	founding_heard(&f, &n3);
	assert_true(founding_ready(&f));

	founding_make(&f, cluster, &record);
	assert_int_equal(record.count, 3);
	assert_int_equal(record.members[0].id, 1);
	assert_int_equal(record.members[2].id, 3);
	assert_string_equal(record.members[1].address, "b:2");
}

TEST(nobody_but_the_first_name_founds)
{
	struct wire_hello n1 = GIVEN_HELLO("n1", 1, "n2");
	struct wire_hello n3 = GIVEN_HELLO("n3", 3, "n2");
	struct founding f;
	struct buffer text = {};

	founding_init(&f, "n2", 2, all_levels, three, 3);
	founding_heard(&f, &n1);
	founding_heard(&f, &n3);

	assert_false(founding_ready(&f));
	founding_waiting(&f, &text);
	assert_string_equal(
		buffer_text(&text),
		"the cluster is not created yet, waiting for n1 to begin");
	buffer_deinit(&text);
}

TEST(a_lost_peer_is_waited_for_again)
{
	struct wire_hello n2 = GIVEN_HELLO("n2", 2, "n1");
	struct wire_hello n3 = GIVEN_HELLO("n3", 3, "n1");
	struct founding f;
	struct buffer text = {};

	founding_init(&f, "n1", 1, all_levels, three, 3);
	founding_heard(&f, &n3);
	founding_heard(&f, &n2);

	founding_lost(&f, "n2", "connection refused");

	assert_false(founding_ready(&f));
	founding_waiting(&f, &text);
	assert_string_equal(
		buffer_text(&text),
		"the cluster is not created yet, waiting for n2 (b:2); "
		"n2: connection refused");
	buffer_deinit(&text);
}

TEST(everybody_who_is_missing_is_named)
{
	struct wire_hello n3 = GIVEN_HELLO("n3", 3, "n1");
	struct founding f;
	struct buffer text = {};

	founding_init(&f, "n1", 1, all_levels, three, 3);
	founding_waiting(&f, &text);
	assert_string_equal(buffer_text(&text),
			    "the cluster is not created yet, waiting for n2 "
			    "(b:2), n3 (c:3)");
	founding_lost(&f, "n2", "connection refused");
	founding_lost(&f, "n3", "no route to host");
	buffer_reset(&text);
	founding_waiting(&f, &text);
	assert_string_equal(
		buffer_text(&text),
		"the cluster is not created yet, waiting for n2 (b:2), n3 "
		"(c:3); n2: connection refused; n3: no route to host");
	founding_heard(&f, &n3);
	buffer_reset(&text);
	founding_waiting(&f, &text);
	assert_null(strstr(buffer_text(&text), "n3"));
	buffer_deinit(&text);
}

TEST(a_peer_with_another_list_is_waited_for)
{
	struct wire_hello n2 = GIVEN_HELLO("n2", 2, "n1");
	struct founding f;
	struct buffer text = {};

	founding_init(&f, "n1", 1, all_levels, three, 2);
	founding_heard(&f, &n2);

	assert_false(founding_ready(&f));
	founding_waiting(&f, &text);
	assert_non_null(strstr(buffer_text(&text), "other peers: n1 n2 n3"));
	buffer_deinit(&text);
}

TEST(a_single_node_founds_at_once)
{
	struct founding f;

	founding_init(&f, "n1", 1, all_levels, three, 1);

	assert_true(founding_ready(&f));
}

TEST(a_record_is_taken_only_with_this_incarnation)
{
	struct identity member = GIVEN_MEMBER("n2", 2);
	struct founding f;

	founding_init(&f, "n2", 2, all_levels, three, 3);
	assert_int_equal(founding_accept(&f, &member.founding), 0);

	founding_init(&f, "n2", 99, all_levels, three, 3);
	assert_int_equal(founding_accept(&f, &member.founding), STATUS_FOREIGN);
}

TEST(a_record_of_other_peers_is_not_taken)
{
	struct identity member = GIVEN_MEMBER("n2", 2);
	struct founding f;

	founding_init(&f, "n2", 2, all_levels, three, 2);

	assert_int_equal(founding_accept(&f, &member.founding), STATUS_FOREIGN);
}

TEST(members_of_one_cluster_speak)
{
	struct identity id = GIVEN_MEMBER("n1", 1);
	struct wire_hello hello = GIVEN_FOUNDED_HELLO("n2", 2, "n1");

	assert_int_equal(check(&id, &hello, nullptr, nullptr), 0);
	assert_int_equal(check(&id, &hello, "n2", nullptr), 0);
}

TEST(an_empty_member_is_welcome_for_its_record)
{
	struct identity founded = GIVEN_MEMBER("n1", 1);
	struct identity empty = GIVEN_EMPTY("n2", 2);
	struct wire_hello from_empty = GIVEN_HELLO("n2", 2, "n1");
	struct wire_hello from_founded = GIVEN_FOUNDED_HELLO("n1", 1, "n2");

	assert_int_equal(check(&founded, &from_empty, nullptr, nullptr), 0);
	assert_int_equal(check(&empty, &from_founded, nullptr, nullptr), 0);
}

TEST(a_member_of_another_cluster_is_foreign)
{
	struct identity id = GIVEN_MEMBER("n1", 1);
	struct wire_hello hello = GIVEN_FOUNDED_HELLO("n2", 2, "n1");

	hello.cluster[0] = 0xff;

	assert_int_equal(check(&id, &hello, nullptr, "another cluster"),
			 STATUS_FOREIGN);
}

TEST(a_hello_for_someone_else_is_not_answered)
{
	struct identity id = GIVEN_MEMBER("n1", 1);
	struct wire_hello hello = GIVEN_FOUNDED_HELLO("n2", 2, "n3");

	assert_int_equal(check(&id, &hello, nullptr, "another node"),
			 STATUS_INVALID);
	strcpy(hello.target, "n1");
	hello.target_id = 99; /* a former incarnation */
	assert_int_equal(check(&id, &hello, nullptr, "that is gone"),
			 STATUS_NOT_FOUND);
}

TEST(unexpected_names_are_refused)
{
	struct identity id = GIVEN_MEMBER("n1", 1);
	struct identity empty = GIVEN_EMPTY("n1", 7);
	struct wire_hello own = GIVEN_FOUNDED_HELLO("n1", 1, "n1");
	struct wire_hello other = GIVEN_HELLO("n9", 9, "n1");
	struct wire_hello n2 = GIVEN_FOUNDED_HELLO("n2", 2, "n1");

	assert_int_equal(check(&id, &own, nullptr, nullptr), STATUS_NOT_FOUND);
	assert_int_equal(check(&empty, &own, nullptr, nullptr), STATUS_INVALID);
	assert_int_equal(check(&empty, &other, nullptr, nullptr),
			 STATUS_FOREIGN);
	assert_int_equal(check(&id, &n2, "n3", nullptr), STATUS_INVALID);
}

/* A joining node may have any name, even this node's. admission_check() checks
 * the name. */
TEST(a_joining_node_accepts_any_node_of_a_cluster)
{
	struct identity member = GIVEN_MEMBER("n1", 1);
	struct identity empty = GIVEN_EMPTY("n1", 7);
	struct wire_hello hello = GIVEN_HELLO("n1", 9, "");

	hello.joining = true;

	assert_int_equal(check(&member, &hello, nullptr, nullptr), 0);
	assert_int_equal(check(&empty, &hello, nullptr, nullptr),
			 STATUS_INVALID);
}

TEST(a_cluster_at_an_unknown_level_is_not_spoken_to)
{
	struct identity id = GIVEN_MEMBER("n1", 1);
	struct wire_hello hello = GIVEN_FOUNDED_HELLO("n2", 2, "n1");

	hello.level = 99;

	assert_int_equal(check(&id, &hello, nullptr,
			       "n2 is at level 99, which this raftfs does not "
			       "know: install a newer raftfs, which knows "
			       "level 99 on this node"),
			 STATUS_VERSION);
}

TEST(a_node_older_than_0_6_0_is_refused)
{
	struct identity id = GIVEN_MEMBER("n1", 1);
	struct wire_hello hello = GIVEN_FOUNDED_HELLO("n2", 2, "n1");

	strcpy(hello.release, "0.5.0");
	hello.is_too_old = true;

	assert_int_equal(check(&id, &hello, nullptr,
			       "n2 runs raftfs 0.5.0, which is too old: "
			       "install raftfs 0.6.0 or later there"),
			 STATUS_VERSION);
}

TEST(a_node_without_the_current_level_is_told)
{
	struct identity id = GIVEN_MEMBER("n1", 1);
	struct wire_hello hello = GIVEN_FOUNDED_HELLO("n2", 2, "n1");

	hello.levels = (struct levels){1, 1};
	assert_int_equal(check(&id, &hello, nullptr, nullptr), 0);

	id.founding.level = 2;

	assert_int_equal(check(&id, &hello, nullptr,
			       "n2 runs an older raftfs, which does not know "
			       "level 2 of this cluster: install raftfs 0.2.0 "
			       "or later there"),
			 STATUS_VERSION);
}

TEST(a_founder_that_asks_for_a_mark_gets_it)
{
	struct wire_hello n2 = GIVEN_HELLO("n2", 2, "n1");
	struct wire_hello n3 = GIVEN_HELLO("n3", 3, "n1");
	struct wire_config record;
	struct founding f;

	n3.asks_for_mark = true;
	founding_init(&f, "n1", 1, all_levels, three, 3);
	founding_heard(&f, &n2);
	founding_heard(&f, &n3);
	founding_make(&f, cluster, &record);
	assert_false(record.members[1].avoids_leading);
	assert_true(record.members[2].avoids_leading);
}
