/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the status reports the state of the node, as text and as JSON. If
 * there is no quorum, it gives the reason. */
#include <jansson.h>
#include <string.h>

#include "base/check.h"
#include "fs/status/node/status.h"
#include "kv/status/status.h"
#include "tests/lib/unit.h"

enum { NOW_MS = 100000 };

static const struct kv_status healthy = {
	.name = "n1",
	.cluster = "00112233445566778899aabbccddeeff",
	.node.founded = true,
	.node.raft.role = RAFT_LEADER,
	.node.raft.term = 3,
	.leader = "n1",
	.quorum = true,
	.node.listens = "127.0.0.1:7001",
	.node.level = 2,
	.node.level_newest = 2,
	.node.raft.commit = 20,
	.applied = 18,
	.read_lease_ms = 340,
	.node.raft.last = 21,
	.disk_free = 700,
	.disk_bytes = 900,
	.node.log_bytes = 4096,
	.state_bytes = 512,
	.session = 2,
	.proposals = 1,
	.node.bad_frames = 4,
	.node.snapshots.sent = 5,
	.node.snapshots.failed = 6,
	.node.snapshots.installed = 7,
	.node.snapshots.bytes_sent = 8,
	.node.snapshots.bytes_taken = 9,
	.node.snapshots.bytes_kept = 10,
	.node.member_count = 3,
	.node.raft.self = 1,
	.node.raft.leader = 1,
	.taken_ms = NOW_MS,
	.node.members = {{.id = 1,
			  .name = "n1",
			  .address = "127.0.0.1:7001",
			  .standing = WIRE_VOTER,
			  .voter = true,
			  .connected = true,
			  .match = 21},
			 {.id = 2,
			  .name = "n2",
			  .address = "127.0.0.1:7002",
			  .standing = WIRE_VOTER,
			  .voter = true,
			  .connected = true,
			  .match = 19,
			  .heard = NOW_MS - 12},
			 {.id = 3,
			  .name = "n3",
			  .address = "127.0.0.1:7003",
			  .standing = WIRE_LEARNER}},
};

TEST(a_healthy_leader_reads_line_by_line)
{
	struct buffer text = {};

	status_text_lines(&healthy, KV_READS_FRESH, &text);

	assert_string_equal(
		buffer_text(&text),
		"version: " RAFTFS_VERSION "\n"
		"name: n1\n"
		"cluster: 00112233445566778899aabbccddeeff\n"
		"role: leader\n"
		"term: 3\n"
		"leader: n1\n"
		"quorum: yes\n"
		"reads: fresh\n"
		"disk: ok\n"
		"listen: 127.0.0.1:7001\n"
		"repair: none\n"
		"diverged: no\n"
		"verified: no round has ended yet\n"
		"last-backup: none\n"
		"clock: ok\n"
		"members: 3\n"
		"member: n1 127.0.0.1:7001 voter leader self\n"
		"member: n2 127.0.0.1:7002 voter connected heard=12ms "
		"match=19\n"
		"member: n3 127.0.0.1:7003 learner disconnected heard=never\n"
		"level: 2\n"
		"joint: no\n"
		"transfer: none\n"
		"commit: 20\n"
		"applied: 18\n"
		"lag: 2\n"
		"behind-ms: 0\n"
		"read-lease-ms: 340\n"
		"last: 21\n"
		"disk-free: 700\n"
		"disk-bytes: 900\n"
		"log-bytes: 4096\n"
		"state-bytes: 512\n"
		"session: 2\n"
		"proposals: 1\n"
		"bad-frames: 4\n"
		"keep-mount: no\n"
		"hard: no\n"
		"encrypted: no\n"
		"untrusted-callers: 0\n"
		"snapshots-sent: 5\n"
		"snapshots-failed: 6\n"
		"snapshots-installed: 7\n"
		"snapshot-bytes-sent: 8\n"
		"snapshot-bytes-taken: 9\n"
		"snapshot-bytes-kept: 10\n");
	buffer_deinit(&text);
}

TEST(without_a_quorum_it_says_why)
{
	struct kv_status status = {.node.founded = true,
				   .node.raft.role = RAFT_CANDIDATE,
				   .why = "no quorum: n2, n3 do not answer",
				   .cut_off = true};
	struct buffer text = {};

	status_text_lines(&status, KV_READS_FRESH, &text);

	assert_non_null(strstr(
		buffer_text(&text),
		"\nquorum: no (n2, n3 do not answer)\n"
		"reads: fresh (cut off: answered from the applied state)\n"));
	buffer_reset(&text);
	status_text_lines(&status, KV_READS_STRICT, &text);
	assert_non_null(strstr(buffer_text(&text),
			       "\nreads: strict (cut off: they fail)\n"));
	buffer_deinit(&text);
}

TEST(a_member_whose_clock_is_off_is_named)
{
	struct kv_status status = healthy;
	struct buffer text = {};

	status.clock_ahead_ms[1] = -86400000;
	status.clock_ahead_ms[2] = 5200;
	status_text_lines(&status, KV_READS_FRESH, &text);
	assert_non_null(
		strstr(buffer_text(&text),
		       "\nclock: n2 is 86400 s behind, n3 is 5 s ahead\n"));

	status.clock_ahead_ms[2] = 0;
	status.clocks_undecided = true;
	buffer_reset(&text);
	status_text_lines(&status, KV_READS_FRESH, &text);
	assert_non_null(
		strstr(buffer_text(&text),
		       "\nclock: n2 is 86400 s behind the leader n1, or "
		       "that one is wrong\n"));
	buffer_deinit(&text);
}

TEST(a_refused_lease_is_explained)
{
	struct kv_status status = healthy;
	struct buffer text = {};

	status.node.raft.read_lease_refusal = RAFT_REFUSAL_DELAY;
	status_text_lines(&status, KV_READS_FRESH, &text);

	assert_non_null(strstr(buffer_text(&text),
			       "\nread-lease-refused: delay (this node has "
			       "delayed other nodes' writes)\n"));
	buffer_deinit(&text);
}

TEST(another_advertised_address_is_shown)
{
	struct kv_status status = healthy;
	struct buffer text = {};

	strcpy(status.node.advertised_address, "127.0.0.1:8001");
	status_text_lines(&status, KV_READS_FRESH, &text);

	assert_non_null(strstr(buffer_text(&text),
			       "\nlisten: 127.0.0.1:7001 (but the cluster has "
			       "this node at 127.0.0.1:8001)\n"));
	buffer_deinit(&text);
}

TEST(an_invited_member_shows_what_it_becomes)
{
	struct kv_status status = {
		.quorum = true,
		.node.member_count = 2,
		.node.founded = true,
		.node.raft.self = 1,
		.taken_ms = NOW_MS,
		.node.members = {{.name = "n5",
				  .address = "h:5",
				  .standing = WIRE_INVITED,
				  .becomes = "voter",
				  .replaces = "n2"},
				 {.id = 6,
				  .name = "n6",
				  .address = "h:6",
				  .standing = WIRE_LEARNER,
				  .becomes = "learner",
				  .connected = true,
				  .heard = NOW_MS - 7}},
	};
	struct buffer text = {};
	json_t *members;
	json_t *root;

	status_text_lines(&status, KV_READS_FRESH, &text);
	assert_non_null(
		strstr(buffer_text(&text),
		       "\nmember: n5 h:5 invited becomes=voter replaces=n2 "
		       "disconnected heard=never\n"
		       "member: n6 h:6 learner becomes=learner connected "
		       "heard=7ms\n"));
	buffer_reset(&text);
	status_json(&status, KV_READS_FRESH, &text);
	root = json_loads(buffer_text(&text), 0, nullptr);
	members = json_object_get(root, "members");
	assert_string_equal(json_string_value(json_object_get(
				    json_array_get(members, 0), "becomes")),
			    "voter");
	assert_string_equal(json_string_value(json_object_get(
				    json_array_get(members, 0), "replaces")),
			    "n2");
	assert_true(json_is_null(
		json_object_get(json_array_get(members, 1), "replaces")));
	json_decref(root);
	buffer_deinit(&text);
}

/* A cluster that is not founded yet has no members. */
TEST(before_founding_members_are_founding)
{
	struct kv_status status = {
		.node.founded = false,
		.name = "n1",
		.why = "no quorum: not created yet, waiting for n2 (b:2)",
		.node.member_count = 1,
		.node.members = {{.name = "n1", .address = "a:1"}},
	};
	struct buffer text = {};

	status_text_lines(&status, KV_READS_FRESH, &text);

	assert_non_null(strstr(
		buffer_text(&text),
		"\nquorum: no (not created yet, waiting for n2 (b:2))\n"));
	assert_non_null(
		strstr(buffer_text(&text), "\nmember: n1 a:1 founding self\n"));
	buffer_deinit(&text);
}

TEST(an_unknown_reason_still_names_the_quorum)
{
	struct kv_status status = {.node.founded = true,
				   .node.raft.role = RAFT_FOLLOWER};
	struct buffer text = {};

	status_text_lines(&status, KV_READS_LOCAL, &text);

	assert_non_null(strstr(buffer_text(&text), "\nquorum: no (none is"));
	buffer_deinit(&text);
}

TEST(a_repair_shows_its_cause_and_its_goal)
{
	struct kv_status status = {
		.node.founded = true,
		.node.raft.role = RAFT_FOLLOWER,
		.node.damage = "log-1: damaged at offset 4096",
		.cut_off = true,
		.node.member_count = 1,
		.node.raft.self = 1,
		.node.members = {{.id = 2,
				  .name = "n2",
				  .address = "a:1",
				  .standing = WIRE_VOTER,
				  .repairing = true,
				  .connected = true}},
	};
	struct buffer text = {};

	status_text_lines(&status, KV_READS_FRESH, &text);
	assert_non_null(strstr(buffer_text(&text),
			       "\nrepair: does not vote, waits for a leader "
			       "(log-1: damaged at offset 4096)\n"));
	assert_non_null(strstr(buffer_text(&text),
			       "\nreads: fresh (cut off: they fail)\n"));
	assert_non_null(strstr(buffer_text(&text),
			       "\nmember: n2 a:1 voter repairing connected"));
	buffer_reset(&text);
	status.node.raft.repair_target = 77;
	status_text_lines(&status, KV_READS_FRESH, &text);
	assert_non_null(strstr(buffer_text(&text),
			       "\nrepair: does not vote until it has index 77 "
			       "(log-1: damaged at offset 4096)\n"));
	buffer_reset(&text);
	status_json(&status, KV_READS_FRESH, &text);
	assert_non_null(strstr(buffer_text(&text), "\"repair\": \"log-1: "));
	assert_non_null(strstr(buffer_text(&text), "\"repairing\": true"));
	assert_non_null(strstr(buffer_text(&text), "\"repair_until\": 77"));
	buffer_reset(&text);
	strcpy(status.node.damage, "/a\342\200\250\377/log");
	status_text_lines(&status, KV_READS_FRESH, &text);
	assert_non_null(
		strstr(buffer_text(&text), "(/a\\342\\200\\250\\377/log)\n"));
	buffer_deinit(&text);
}

/* After a restart the known commit index may be below the applied index. */
TEST(lag_is_never_below_zero)
{
	struct kv_status status = {.node.raft.commit = 5, .applied = 7};

	assert_int_equal(status_lag(&status), 0);
}

TEST(json_holds_numbers_as_numbers)
{
	struct buffer text = {};
	json_t *root;
	json_t *member;

	status_json(&healthy, KV_READS_STRICT, &text);
	root = json_loads(buffer_text(&text), 0, nullptr);

	assert_non_null(root);
	assert_int_equal(json_integer_value(json_object_get(root, "lag")), 2);
	assert_true(json_is_true(json_object_get(root, "quorum")));
	assert_string_equal(json_string_value(json_object_get(root, "reads")),
			    "strict");
	member = json_array_get(json_object_get(root, "members"), 2);
	assert_string_equal(json_string_value(json_object_get(member, "name")),
			    "n3");
	assert_string_equal(
		json_string_value(json_object_get(member, "standing")),
		"learner");
	assert_true(json_is_null(json_object_get(member, "heard_ms")));
	json_decref(root);
	buffer_deinit(&text);
}

TEST(changes_in_progress_are_shown)
{
	struct kv_status status = {.node.raft.joint = true,
				   .node.transfer = "n2"};
	struct buffer text = {};
	json_t *root;

	status_text_lines(&status, KV_READS_FRESH, &text);
	assert_non_null(
		strstr(buffer_text(&text), "\njoint: yes\ntransfer: n2\n"));

	buffer_reset(&text);
	status_json(&status, KV_READS_FRESH, &text);
	root = json_loads(buffer_text(&text), 0, nullptr);
	assert_true(json_is_true(json_object_get(root, "joint")));
	assert_string_equal(
		json_string_value(json_object_get(root, "transfer")), "n2");
	json_decref(root);
	buffer_deinit(&text);
}

TEST(a_hold_is_shown_at_every_level)
{
	struct kv_status status = healthy;
	struct buffer text = {};

	status.node.level_held = true;
	status_text_lines(&status, KV_READS_FRESH, &text);
	assert_non_null(strstr(buffer_text(&text), "\nlevel: 2 (held)\n"));
	buffer_deinit(&text);
}

TEST(a_node_without_a_listener_shows_its_advertised_address)
{
	struct kv_status status = healthy;
	struct buffer text = {};

	status.node.listens[0] = 0;
	status_text_lines(&status, KV_READS_FRESH, &text);
	assert_non_null(strstr(buffer_text(&text),
			       "\nlisten: none (but the cluster has this node "
			       "at 127.0.0.1:7001)\n"));
	buffer_reset(&text);
	status.node.members[0].address[0] = 0;
	status_text_lines(&status, KV_READS_FRESH, &text);
	assert_non_null(strstr(buffer_text(&text), "\nlisten: none\n"));
	buffer_deinit(&text);
}

/* The cluster is at level 1 and the node knows level 2. Like the text, the JSON
 * says which members lack that level, when the level rises, and whether it is
 * held. */
TEST(json_tells_what_the_level_waits_for)
{
	struct kv_status status = {.node.level = 1,
				   .node.level_newest = 2,
				   .node.level_missing = "n3 (raftfs 0.1.0)"};
	struct buffer text = {};

	status_json(&status, KV_READS_FRESH, &text);
	assert_non_null(strstr(buffer_text(&text), "\"level\": 1,"));
	assert_non_null(strstr(buffer_text(&text), "\"level_known\": 1,"));
	assert_non_null(strstr(buffer_text(&text), "\"level_held\": false,"));
	assert_non_null(strstr(buffer_text(&text),
			       "\"level_missing\": \"n3 (raftfs 0.1.0)\","));

	status.node.level_missing[0] = 0;
	status.node.level_rest_ms = 120000;
	status.node.level_held = true;
	buffer_reset(&text);
	status_json(&status, KV_READS_FRESH, &text);
	assert_non_null(strstr(buffer_text(&text), "\"level_known\": 2,"));
	assert_non_null(
		strstr(buffer_text(&text), "\"level_rest_ms\": 120000,"));
	assert_non_null(strstr(buffer_text(&text), "\"level_held\": true,"));
	assert_non_null(strstr(buffer_text(&text), "\"level_missing\": \"\","));
	buffer_deinit(&text);
}

TEST(json_survives_a_name_that_is_not_utf8)
{
	struct kv_status status = {.name = "\xff\xfe", .why = "no quorum"};
	struct buffer text = {};
	json_t *root;

	status_json(&status, KV_READS_FRESH, &text);
	root = json_loads(buffer_text(&text), 0, nullptr);

	assert_non_null(root);
	assert_true(json_is_null(json_object_get(root, "name")));
	assert_string_equal(json_string_value(json_object_get(root, "why")),
			    "no quorum");
	json_decref(root);
	buffer_deinit(&text);
}
