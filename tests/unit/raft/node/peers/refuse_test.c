/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: a node that does not belong to the cluster is told so. The cluster
 * keeps working whatever arrives at its ports. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/frame.h"
#include "base/mem.h"
#include "raft/node/node_internal.h"
#include "raft/transport/wire.h"
#include "tests/lib/fakes/caller.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

/* --- Nodes that do not belong --------------------------------------------- */

/* tests/PITFALLS.md, 31: a wiped disk is a new incarnation. */
NODES_TEST(a_member_that_lost_its_data_is_told_to_be_replaced, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct node_status status;

	fixture_start_all(fixture);
	fixture_leader(fixture);
	fixture_stop(k);
	fixture_wipe(k);
	fixture_start(k);

	assert_true(fixture_await_failed(k, "this name was a member: node n3"));
	fixture_propose(&fixture->nodes[0], 0, 10, 8);
	assert_true(fixture_await(&fixture->nodes[1], 10));
	node_status(k->node, &status);
	assert_false(status.founded);
	assert_int_equal(fixture_applied(k), 0);
}

/* The other nodes only know the leader, which is not in this node's --peers. */
NODES_TEST(a_wiped_node_is_told_by_a_member_that_joined_later, GIVEN_FOUR)
{
	struct fixture *fixture = *state;
	struct fixture_node *lost = &fixture->nodes[1],
			    *later = &fixture->nodes[3];

	fixture->count = 3;
	GIVEN_CLUSTER(fixture);
	fixture_add(&fixture->nodes[0], later, false);
	fixture_join(later, &fixture->nodes[0]);
	assert_true(fixture_await_members(&fixture->nodes[0],
					  "n1:voter n2:voter "
					  "n3:voter n4:voter"));
	assert_int_equal(fixture_change(&fixture->nodes[0], MEMBER_TRANSFER,
					"n4", nullptr, nullptr, false),
			 0);
	fixture_stop(lost);
	fixture_wipe(lost);

	fixture_start(lost);

	assert_true(fixture_await_failed(lost, "raftfsctl member replace n2 "));
}

/* The node has never run a core, so no other node relies on its data. */
NODES_TEST(a_node_denied_before_joining_leaves_no_data, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	char *reserve = mem_printf("%s/reserve-1", k->directory);

	fixture_start_all(fixture);
	fixture_leader(fixture);
	fixture_stop(k);
	/* A member's directory stays. */
	assert_int_equal(access(k->directory, F_OK), 0);
	fixture_wipe(k);
	fixture_start(k);
	assert_int_equal(access(k->directory, F_OK), 0);
	assert_int_not_equal(access(reserve, F_OK), 0);

	assert_true(fixture_await_failed(k, "this name was a member: node n3"));
	fixture_stop(k);
	assert_int_not_equal(access(k->directory, F_OK), 0);
	mem_free(reserve);
}

/* This also closes the connection. */
static bool is_denied(struct caller_ear *ear)
{
	struct bytes body;
	bool denied = caller_hears(ear, WIRE_DENIED, &body);

	caller_ends(ear);
	return denied;
}

static bool is_denied_when_called(struct fixture_node *k,
				  struct fixture_node *by)
{
	struct buffer answer = {};
	struct caller_ear ear;

	caller_hello_empty(k, by, &answer);
	ear = caller_called_by(k, by, buffer_bytes(&answer));
	buffer_deinit(&answer);
	return is_denied(&ear);
}

/* The leader still dials the lost node when its successor is already
 * running. */
NODES_TEST(an_invited_node_is_admitted_at_the_lost_members_address, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct fixture_node *leader;

	GIVEN_STEADY(fixture);
	fixture_stop(k);
	leader = fixture_leader(fixture);
	assert_true(is_denied_when_called(k, leader));

	assert_int_equal(fixture_change(leader, MEMBER_REPLACE, k->name,
					k->name, k->address, false),
			 0);

	assert_false(is_denied_when_called(k, fixture_leader(fixture)));
}

/* n3 has led, and its log ends with a configuration that nobody else has. */
static void GIVEN_N3_AWAY(struct fixture *fixture, struct fixture_node **leader,
			  struct buffer *hello)
{
	GIVEN_STEADY(fixture);
	fixture_stop(&fixture->nodes[2]);
	*leader = fixture_leader(fixture);
	caller_hello_of(&fixture->nodes[2], *leader, 1, 1000, hello);
}

NODES_TEST(a_removed_member_is_told_whatever_its_log_ends_with, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct buffer hello = {};
	struct fixture_node *leader;
	struct caller_ear ear = {};

	GIVEN_N3_AWAY(fixture, &leader, &hello);
	assert_int_equal(fixture_change(leader, MEMBER_REMOVE, "n3", nullptr,
					nullptr, false),
			 0);

	ear.fd = caller_dial(leader);
	caller_say(ear.fd, buffer_bytes(&hello));

	assert_true(is_denied(&ear));
	buffer_deinit(&hello);
}

NODES_TEST(a_removed_member_is_told_whatever_its_hello_said, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct buffer hello = {};
	struct fixture_node *leader;
	struct caller_ear ear;
	int fd;

	GIVEN_N3_AWAY(fixture, &leader, &hello);
	fd = caller_dial(leader);
	caller_say(fd, buffer_bytes(&hello));
	ear = caller_called_by(k, leader, buffer_bytes(&hello));

	assert_int_equal(fixture_change(leader, MEMBER_REMOVE, k->name, nullptr,
					nullptr, false),
			 0);

	assert_true(is_denied(&ear));
	buffer_deinit(&hello);
	close(fd);
}

NODES_TEST(a_name_the_cluster_does_not_know_is_told_so, GIVEN_FOUR)
{
	struct fixture *fixture = *state;

	fixture->count = 3;
	fixture_start_all(fixture);
	fixture_leader(fixture);
	fixture->count = 4;
	fixture_start(&fixture->nodes[3]);

	assert_true(
		fixture_await_failed(&fixture->nodes[3], "does not know n4"));
	assert_true(fixture_await_failed(&fixture->nodes[3],
					 "raftfsctl member add n4"));
	fixture_propose(&fixture->nodes[0], 0, 10, 8);
	assert_true(fixture_await(&fixture->nodes[1], 10));
}

NODES_TEST(a_member_of_another_cluster_is_left_out, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct node_status status;

	/* n3 has founded a cluster of its own before. */
	fixture->count = 1;
	fixture->peers[0] = (struct node_peer){k->name, k->address};
	fixture_start(k);
	fixture_propose(k, 500, 1, 8);
	assert_true(fixture_await(k, 1));
	fixture_stop(k);
	fixture->count = 3;
	fixture->peers[0] = (struct node_peer){"n1", fixture->nodes[0].address};

	fixture_start_all(fixture);

	assert_true(
		fixture_await_failed(&fixture->nodes[0], "does not know n1"));
	node_status(fixture->nodes[0].node, &status);
	assert_false(status.founded);
	fixture_propose(k, 501, 1, 8); /* it goes on by itself */
	assert_true(fixture_await(k, 2));
}

/* Two of the three peers are in another cluster, so the node can never have a
 * quorum. */
NODES_TEST(the_data_of_another_cluster_is_refused_by_its_node, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];

	char *kept = mem_printf("%s.kept", k->directory);

	fixture_start_all(fixture);
	fixture_leader(fixture);
	for (size_t i = 0; i < fixture->count; i++) {
		fixture_stop(&fixture->nodes[i]);
	}
	assert_int_equal(rename(k->directory, kept), 0);
	fixture_forget(k);
	fixture_wipe(&fixture->nodes[0]);
	fixture_wipe(&fixture->nodes[1]);
	fixture_start_all(fixture);
	fixture_leader(fixture);
	fixture_stop(k);
	fixture_wipe(k);
	assert_int_equal(rename(kept, k->directory), 0);
	mem_free(kept);

	fixture_start(k);

	assert_true(fixture_await_failed(k, "belongs to another cluster"));
	fixture_propose(&fixture->nodes[0], 0, 10, 8);
	assert_true(fixture_await(&fixture->nodes[1], 10));
}

/* The test listens as n2. It identifies itself and then refuses the caller. */
static void GIVEN_N2_ENDS_A_CALL_OF_N1(struct fixture *fixture)
{
	struct caller_ear ear = {.fd = caller_called(&fixture->nodes[1])};
	struct buffer hello = {};
	struct bytes body;

	assert_true(caller_hears(&ear, WIRE_HELLO, &body));
	caller_hello(&fixture->nodes[1], &fixture->nodes[0], &hello);
	caller_say(ear.fd, buffer_bytes(&hello));
	buffer_deinit(&hello);
	buffer_deinit(&ear.in);
	close(ear.fd);
}

NODES_TEST(reconnects_back_off_if_a_peer_refuses_after_hello, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	raft_ms began;

	fixture_start_all(fixture);
	fixture_leader(fixture);
	fixture_stop(&fixture->nodes[1]);
	GIVEN_N2_ENDS_A_CALL_OF_N1(fixture);

	began = clock_ms();
	for (size_t i = 0; i < 8; i++) {
		GIVEN_N2_ENDS_A_CALL_OF_N1(fixture);
	}

	assert_true(clock_ms() - began >= 2000);
}

NODES_TEST(different_peer_lists_wait_and_say_so, GIVEN_THREE)
{
	struct fixture *fixture = *state;

	fixture->count = 2;
	fixture_start(&fixture->nodes[0]);
	fixture->count = 3;
	fixture_start(&fixture->nodes[1]);

	assert_true(fixture_await_waiting(
		&fixture->nodes[0], "it was given other peers: n1 n2 n3"));
	assert_true(fixture_await_waiting(&fixture->nodes[1],
					  "it was given other peers: n1 n2"));
}

/* It was started once without --join, with the right secret or with none. */
NODES_TEST(a_lone_node_does_not_pretend_to_join_with_encryption, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = &fixture->nodes[0];

	first->secret =
		bytes_of_text("the secret of the founders, long enough");
	fixture->nodes[1].secret = first->secret;
	(void)GIVEN_FOUNDER(fixture);
	for (size_t i = 1; i < fixture->count; i++) {
		struct fixture_node *k = &fixture->nodes[i];

		k->alone = true;
		fixture_start(k);
		fixture_stop(k);
		k->alone = false;

		fixture_join(k, first);

		assert_true(fixture_await_failed(k, "a cluster of one"));
	}
}

/* --- Bytes that do not belong --------------------------------------------- */

static bool has_bad(const struct node_status *status, uint64_t count)
{
	return status->bad_frames >= count;
}

static uint64_t bad_frames(struct fixture_node *k, uint64_t at_least)
{
	struct node_status status;

	assert_true(fixture_await_status(k, has_bad, at_least));
	node_status(k->node, &status);
	return status.bad_frames;
}

static void GIVEN_HELLO_OF_N2(struct fixture *fixture, struct buffer *out)
{
	caller_hello(&fixture->nodes[1], &fixture->nodes[0], out);
}

static void assert_goes_on(struct fixture *fixture)
{
	fixture_propose(&fixture->nodes[0], 0, 50, 8);
	for (size_t i = 0; i < fixture->count; i++) {
		assert_true(fixture_await(&fixture->nodes[i], 50));
	}
}

NODES_TEST(noise_is_closed_and_counted, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct buffer noise = {};
	int fd;

	GIVEN_CLUSTER(fixture);
	for (uint32_t i = 0; i < 20000; i++) {
		uint32_t word = i * 2654435761U;

		buffer_append(&noise, &word, sizeof word);
	}
	for (uint64_t round = 1; round <= 5; round++) {
		fd = caller_dial(&fixture->nodes[0]);
		caller_say(fd, bytes_of(noise.data + 13 * round, 4096));
		assert_true(caller_is_closed(fd));
		assert_int_equal(bad_frames(&fixture->nodes[0], round), round);
	}
	buffer_deinit(&noise);
	assert_goes_on(fixture);
}

NODES_TEST(a_length_beyond_the_bound_is_closed_at_once, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	uint8_t header[FRAME_HEADER_BYTES] = {};
	int fd;

	GIVEN_CLUSTER(fixture);
	header[4] = FRAME_VERSION;
	header[5] = WIRE_HELLO;
	put_le32(header, LIMIT_FRAME_BYTES + 1);
	fd = caller_dial(&fixture->nodes[0]);
	caller_say(fd, bytes_of(header, sizeof header));
	assert_true(caller_is_closed(fd));

	/* This size is allowed, but only after a HELLO. */
	put_le32(header, WIRE_HELLO_BYTES_MAX + 1);
	fd = caller_dial(&fixture->nodes[0]);
	caller_say(fd, bytes_of(header, sizeof header));
	assert_true(caller_is_closed(fd));
	assert_int_equal(bad_frames(&fixture->nodes[0], 2), 2);
	assert_goes_on(fixture);
}

NODES_TEST(another_protocol_version_is_closed, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct buffer hello = {};
	int fd;

	GIVEN_CLUSTER(fixture);
	GIVEN_HELLO_OF_N2(fixture, &hello);
	hello.data[4] = FRAME_VERSION + 1;
	fd = caller_dial(&fixture->nodes[0]);
	caller_say(fd, buffer_bytes(&hello));
	assert_true(caller_is_closed(fd));
	assert_int_equal(bad_frames(&fixture->nodes[0], 1), 1);
	buffer_deinit(&hello);
}

NODES_TEST(a_truncated_frame_is_waited_for_only_so_long, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct buffer hello = {};
	int fd;

	GIVEN_CLUSTER(fixture);
	GIVEN_HELLO_OF_N2(fixture, &hello);
	fd = caller_dial(&fixture->nodes[0]);
	caller_say(fd, bytes_of(hello.data, hello.size / 2));
	assert_true(caller_is_closed(fd));
	buffer_deinit(&hello);
	assert_goes_on(fixture);
}

NODES_TEST(a_replayed_frame_is_closed_and_counted, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct buffer hello = {};
	int fd;

	GIVEN_CLUSTER(fixture);
	GIVEN_HELLO_OF_N2(fixture, &hello);
	fd = caller_dial(&fixture->nodes[0]);
	caller_say(fd, buffer_bytes(&hello));
	caller_say(fd, buffer_bytes(&hello)); /* valid, but not as number 1 */
	assert_true(caller_is_closed(fd));
	assert_int_equal(bad_frames(&fixture->nodes[0], 1), 1);
	buffer_deinit(&hello);
	assert_goes_on(fixture);
}

NODES_TEST(a_hello_of_an_earlier_start_is_refused, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct buffer hello = {};
	int fd;

	GIVEN_CLUSTER(fixture);
	fixture_stop(&fixture->nodes[1]);
	fixture_start(&fixture->nodes[1]); /* its second start */
	fixture_leader(fixture);
	caller_hello_of(&fixture->nodes[1], &fixture->nodes[0], 1, 0, &hello);
	fd = caller_dial(&fixture->nodes[0]);
	caller_say(fd, buffer_bytes(&hello));
	assert_true(caller_is_closed(fd));
	assert_int_equal(bad_frames(&fixture->nodes[0], 1), 1);
	buffer_deinit(&hello);
	assert_goes_on(fixture);
}

NODES_TEST(a_message_in_the_name_of_another_is_refused, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct buffer out = {};
	struct raft_msg msg = {
		.kind = RAFT_VOTE,
		.from = fixture->nodes[2].id,
		.term = 1000,
	};
	struct node_status status;
	size_t start;
	int fd;

	GIVEN_CLUSTER(fixture);
	msg.from = fixture->nodes[2].id;
	msg.to = fixture->nodes[0].id;
	GIVEN_HELLO_OF_N2(fixture, &out);
	start = frame_begin(&out);
	wire_encode_core(&out, &msg, nullptr, 0, nullptr);
	frame_seal(&out, start, WIRE_CORE, 1);
	fd = caller_dial(&fixture->nodes[0]);
	caller_say(fd, buffer_bytes(&out));
	assert_true(caller_is_closed(fd));
	assert_int_equal(bad_frames(&fixture->nodes[0], 1), 1);
	node_status(fixture->nodes[0].node, &status);
	assert_true(status.raft.term < 1000);
	buffer_deinit(&out);
	assert_goes_on(fixture);
}

NODES_TEST(many_silent_callers_do_not_keep_members_out, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	int fds[100];

	fixture_start(&fixture->nodes[0]);
	for (size_t i = 0; i < COUNT_OF(fds); i++) {
		fds[i] = caller_dial(&fixture->nodes[0]);
	}
	fixture_start(&fixture->nodes[1]);

	fixture_leader(fixture);
	for (size_t i = 0; i < COUNT_OF(fds); i++) {
		close(fds[i]);
	}
	assert_goes_on(fixture);
}

/* --- Frames of a member that are not taken, or only in part ---------------- */

static bool is_alone(const struct node_status *status, uint64_t)
{
	return status->raft.role == RAFT_PRECANDIDATE &&
	       !status->members[1].connected;
}

static bool has_saved(const struct node_status *status, uint64_t index)
{
	return status->raft.saved == index;
}

static bool is_in_term(const struct node_status *status, uint64_t term)
{
	return status->raft.term == term;
}

/* Return n1, which knows one more level than is in force. Its log no longer
 * changes, because the test plays n2. */
static struct fixture_node *GIVEN_N1_ALONE(struct fixture *fixture)
{
	fixture->nodes[0].level_newest = LEVEL_NEWEST + 1;
	fixture_propose(GIVEN_CLUSTER(fixture), 0, 1, 8);
	assert_all_have(fixture, 1);
	fixture_stop(&fixture->nodes[1]);
	assert_true(fixture_await_status(&fixture->nodes[0], is_alone, 0));
	return &fixture->nodes[0];
}

/* Send body in a new connection of n2, which is returned. */
static int say_as_n2(struct fixture *fixture, uint8_t kind, struct buffer *body)
{
	int fd = caller_links(&fixture->nodes[1], &fixture->nodes[0]);
	uint64_t number = 1;

	caller_say_frame(fd, &number, kind, body);
	return fd;
}

/* Append count copies of this configuration to n1's log, as the leader of term. */
static int append_as_n2(struct fixture *fixture, raft_term term,
			struct bytes config, size_t count)
{
	const struct fixture_node *k = &fixture->nodes[0];
	const raft_index last = status_of(k).raft.last;
	struct raft_msg msg = {.kind = RAFT_APPEND,
			       .from = fixture->nodes[1].id,
			       .to = k->id,
			       .term = term,
			       .last = last + count};
	struct entry *e = entry_new(ENTRY_MEMBERS, config.data, config.size);
	struct entry *entries[LIMIT_MESSAGE_ENTRIES];
	struct buffer body = {};

	assert_true(fixture_await_status(&fixture->nodes[0], has_saved, last));
	msg.pos = (struct raft_pos){log_term(k->node->log, last), last};
	e->term = term;
	for (size_t i = 0; i < count; i++) {
		entries[i] = e;
	}
	wire_encode_core(&body, &msg, entries, count, nullptr);
	entry_unref(e);
	return say_as_n2(fixture, WIRE_CORE, &body);
}

/* Offer n1 its own configuration at that level. Return how many copies it takes. */
static raft_index takes(struct fixture_node *k, uint32_t level, size_t count)
{
	const struct raft_status before = status_of(k).raft;
	struct buffer record = {};
	struct wire_config config;
	int fd;

	assert_int_equal(wire_decode_config(buffer_bytes(&k->members), &config),
			 0);
	config.level = level;
	wire_encode_config(&record, &config);
	fd = append_as_n2(k->fixture, before.term + 1, buffer_bytes(&record),
			  count);
	assert_true(fixture_await_status(k, is_in_term, before.term + 1));
	close(fd);
	buffer_deinit(&record);
	return status_of(k).raft.last - before.last;
}

NODES_TEST(configurations_that_cannot_be_taken_stay_out_of_the_log, GIVEN_TWO)
{
	struct fixture_node *k = GIVEN_N1_ALONE(*state);
	char *obstacle = mem_printf("%s/identity.new", k->directory);

	assert_int_equal(takes(k, LEVEL_NEWEST, CHANGES_MAX + 1), CHANGES_MAX);

	/* The identity must have a level before the log has it. */
	assert_int_equal(mkdir(obstacle, 0700), 0);
	assert_int_equal(takes(k, LEVEL_NEWEST + 1, 1), 0);
	assert_int_equal(rmdir(obstacle), 0);
	assert_int_equal(takes(k, LEVEL_NEWEST + 1, 1), 1);

	assert_int_equal(takes(k, 99, 1), 0);
	assert_true(fixture_await_failed(k, "the cluster is at level 99"));
	mem_free(obstacle);
}

static void assert_refused(struct fixture_node *k, int fd, uint64_t bad)
{
	assert_int_equal(bad_frames(k, bad), bad);
	assert_true(caller_is_closed(fd));
}

NODES_TEST(invalid_frames_of_a_member_are_closed_and_counted, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = GIVEN_N1_ALONE(fixture);
	struct buffer body = {}, hello = {};
	uint64_t bad = status_of(k).bad_frames;
	const struct wire_denied of_another_cluster = {
		.reason = WIRE_DENIED_REMOVED, .cluster = {1}, .name = "n1"};

	GIVEN_HELLO_OF_N2(fixture, &hello);
	buffer_append(&body, hello.data + FRAME_HEADER_BYTES,
		      hello.size - FRAME_HEADER_BYTES);
	buffer_deinit(&hello);
	assert_refused(k, say_as_n2(fixture, WIRE_HELLO, &body), ++bad);
	buffer_append_bytes(&body, buffer_bytes(&k->members));
	assert_refused(k, say_as_n2(fixture, WIRE_JOIN, &body), ++bad);
	buffer_append(&body, "noise", 5);
	assert_refused(k, say_as_n2(fixture, WIRE_CORE, &body), ++bad);
	assert_refused(k,
		       append_as_n2(fixture, 1000, bytes_of_text("noise"), 1),
		       ++bad);
	wire_encode_denied(&body, &of_another_cluster);
	assert_refused(k, say_as_n2(fixture, WIRE_DENIED, &body), ++bad);

	assert_string_equal(k->failed, "");
	assert_true(status_of(k).raft.term < 1000);
}
