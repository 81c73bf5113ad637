/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: if --peers names nodes that a single-node cluster lacks, the advice
 * lists them with the commands that add them. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "fs/status/node/advice.h"
#include "kv/status/status.h"
#include "tests/lib/unit.h"

static const struct kv_peer three[] = {
	{"n1", "10.0.0.1:7000"},
	{"n2", "10.0.0.2:7000"},
	{"n3", "10.0.0.3:7000"},
};

static const struct kv_status alone = {
	.name = "n1",
	.quorum = true,
	.node.member_count = 1,
	.node.founded = true,
	.node.raft.self = 1,
	.node.members = {{.id = 1, .name = "n1", .standing = WIRE_VOTER}},
};

static void assert_advice(const struct kv_status *status, const char *expected)
{
	struct buffer said = {};

	advice_give(status, &said);
	assert_string_equal(buffer_text(&said), expected);
	buffer_deinit(&said);
}

/* The commands are those that tests/cluster/startup/single_node.sh runs. */
TEST(a_cluster_of_one_says_how_to_add_the_others)
{
	advice_set_peers(three, COUNT_OF(three));
	assert_advice(&alone,
		      "n2, n3 of --peers are not in this cluster, which is "
		      "this node alone; it does not encrypt, so give it "
		      "--secret first unless its network is trusted; to add "
		      "them, run: raftfsctl member "
		      "address n1 10.0.0.1:7000; raftfsctl member add n2 "
		      "10.0.0.2:7000; raftfsctl member add n3 10.0.0.3:7000; "
		      "then start each with an empty data directory; or, if "
		      "this node has no files to keep, stop it, move its data "
		      "directory away and start it again");
}

TEST(missing_nodes_are_named_until_another_has_joined)
{
	struct kv_status status = {
		.quorum = true,
		.node.member_count = 2,
		.node.founded = true,
		.node.raft.self = 1,
		.node.is_encrypted = true,
		.node.members = {{.id = 1, .name = "n1", .address = "h:1"},
				 {.name = "n3", .standing = WIRE_INVITED}},
	};

	advice_set_peers(three, COUNT_OF(three));
	assert_advice(&status,
		      "n2 of --peers is not in this cluster; to add it, run: "
		      "raftfsctl invite n2 10.0.0.2:7000; then give it its "
		      "invitation with raftfsctl join");
}

/* A cluster that has shrunk to one node is as its owner wants it. */
TEST(a_node_that_began_alone_is_warned)
{
	struct kv_status status = alone;
	struct health health = {};

	advice_set_peers(three, COUNT_OF(three));
	strcpy(status.node.members[0].address, "10.0.0.1:7000");
	advice_health(&status, &health);
	assert_int_equal(health.count, 0);
	status = alone;
	advice_health(&status, &health);
	assert_int_equal(health_severity(&health), HEALTH_WARNING);
	health_deinit(&health);
}

/* --peers is unchanged after `member remove n3` or `member replace n3 n4`. */
TEST(a_removed_node_is_not_named)
{
	struct kv_status status = {
		.quorum = true,
		.node.member_count = 2,
		.node.founded = true,
		.node.raft.self = 1,
		.node.members =
			{{.id = 1, .name = "n1", .standing = WIRE_VOTER},
			 {.id = 2, .name = "n2", .standing = WIRE_VOTER}},
	};

	advice_set_peers(three, COUNT_OF(three));
	assert_advice(&status, "");
	status.node.members[status.node.member_count++] =
		(struct node_member){.name = "n4", .standing = WIRE_LEARNER};
	assert_advice(&status, "");
}

TEST(nothing_is_said_of_a_cluster_as_it_was_asked_for)
{
	struct kv_status status = alone;

	advice_set_peers(three, 1);
	assert_advice(&status, "");
	advice_set_peers(nullptr, 0);
	assert_advice(&status, "");
	status.quorum = false; /* the list of members may be outdated */
	advice_set_peers(three, COUNT_OF(three));
	assert_advice(&status, "");
}

TEST(a_listener_without_an_address_gets_advice)
{
	struct kv_status status = alone;

	advice_set_peers(nullptr, 0);
	strcpy(status.node.listens, "0.0.0.0:7000");
	assert_advice(&status,
		      "the cluster does not know where others can call this "
		      "node; before you add one, run: raftfsctl member address "
		      "n1 HOST:PORT");
	strcpy(status.node.members[0].address, "10.0.0.1:7000");
	assert_advice(&status, "");
}
