/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a follower accepts only complete snapshots from the leader of the
 * newest term, one at a time. Invalid input is refused. It is also counted if
 * only malice or a bug can explain it. */
#include <fcntl.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <xxhash.h>

#include "base/mem.h"
#include "raft/snapshot/snap_wire.h"
#include "raft/transport/wire.h"
#include "tests/lib/fakes/caller.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

enum { AHEAD = 1000 }; /* entries that the snapshot is ahead */
constexpr uint64_t LARGE_BYTES = 64ULL << 30;

/* A connection on which the test sends a snapshot. */
struct talk {
	struct caller_ear ear;
	uint64_t number; /* of the next frame out */
};

static struct snap_message message; /* of the last answer */
static struct buffer content[2];    /* of the files */
static struct snap_file files[2] = {{"000001.sst", 0}, {"state", 0}};

/* Return whether the node has timed out waiting for a leader. The stopped nodes
 * have then finished their leadership transfers, so its term is stable. */
static bool is_alone(const struct node_status *status, uint64_t)
{
	return status->raft.role == RAFT_PRECANDIDATE &&
	       !status->members[0].connected && !status->members[1].connected;
}

static bool has_counted(const struct node_status *status, uint64_t bad_frames)
{
	return status->bad_frames == bad_frames;
}

/* Only n3 runs. The test sends as n1. */
static int setup(void **state)
{
	struct fixture *fixture;

	(void)GIVEN_THREE(state);
	fixture = *state;
	fixture_start_all(fixture);
	fixture_leader(fixture);
	fixture_propose(&fixture->nodes[2], 0, 10, 8);
	assert_true(fixture_await(&fixture->nodes[2], 10));
	fixture_stop(&fixture->nodes[0]);
	fixture_stop(&fixture->nodes[1]);
	assert_true(fixture_await_status(&fixture->nodes[2], is_alone, 0));
	return 0;
}

static int teardown(void **state)
{
	buffer_deinit(&content[0]);
	buffer_deinit(&content[1]);
	return fixture_teardown(state);
}

/* --- Messages ------------------------------------------------------------- */

static struct talk GIVEN_TALK(struct fixture *fixture) {
	struct talk t = {.number = 1};
	struct buffer out = {};
	struct bytes body;

	caller_hello_snapshot(&fixture->nodes[0], &fixture->nodes[2], &out);
	t.ear.fd = caller_dial(&fixture->nodes[2]);
	caller_say(t.ear.fd, buffer_bytes(&out));
	buffer_deinit(&out);
	assert_true(caller_hears(&t.ear, WIRE_HELLO, &body));
	return t;
}

static void
end(struct talk *t)
{
	close(t->ear.fd);
	buffer_deinit(&t->ear.in);
}

static void assert_closed(struct talk *t)
{
	assert_true(caller_is_closed(t->ear.fd));
	buffer_deinit(&t->ear.in);
}

static struct raft_pos pos_of(struct fixture_node *k, raft_index ahead)
{
	struct node_status status = status_of(k);

	return (struct raft_pos){status.raft.term, status.raft.commit + ahead};
}

/* Fill the files with a test state that ends at pos, and some ballast. */
static void fill_files(const struct fixture_node *k, struct raft_pos pos)
{
	uint8_t head[40];

	put_le64(head, pos.index);
	put_le64(head + 8, pos.term);
	put_le64(head + 16, k->members_index);
	put_le64(head + 24, k->members.size);
	put_le64(head + 32, 0);
	buffer_reset(&content[0]);
	buffer_reset(&content[1]);
	memset(buffer_reserve(&content[0], (size_t)2 * SNAP_CHUNK_BYTES), 0x5a,
	       (size_t)2 * SNAP_CHUNK_BYTES);
	buffer_grow(&content[0], (size_t)2 * SNAP_CHUNK_BYTES);
	buffer_append(&content[1], head, sizeof head);
	buffer_append_bytes(&content[1], buffer_bytes(&k->members));
	files[0].size = content[0].size;
	files[1].size = content[1].size;
}

static void offer(struct talk *t, struct fixture_node *k, struct raft_pos pos,
		  raft_term term)
{
	struct snap_offer o = {
		.term = term,
		.pos = pos,
		.members_index = k->members_index,
		.members = buffer_bytes(&k->members),
		.count = 2,
	};
	struct buffer body = {};

	fill_files(k, pos);
	snap_encode_offer(&body, &o, files);
	caller_say_frame(t->ear.fd, &t->number, SNAP_OFFER, &body);
}

static void say_chunk(struct talk *t, uint32_t file, uint64_t at, size_t size,
		      uint64_t wrong_sum, uint64_t wrong_hash)
{
	struct snap_chunk chunk = {
		.file = file,
		.at = at,
		.data = bytes_of(content[file].data + at, size),
	};
	struct buffer body = {};

	if (at + size == content[file].size) {
		chunk.hash =
			XXH3_64bits(content[file].data, content[file].size) +
			wrong_hash;
	}
	snap_encode_chunk(&body, &chunk,
			  XXH3_64bits(chunk.data.data, size) + wrong_sum);
	caller_say_frame(t->ear.fd, &t->number, SNAP_CHUNK, &body);
}

static void say_all(struct talk *t)
{
	struct buffer body = {};

	say_chunk(t, 0, 0, SNAP_CHUNK_BYTES, 0, 0);
	say_chunk(t, 0, SNAP_CHUNK_BYTES, SNAP_CHUNK_BYTES, 0, 0);
	say_chunk(t, 1, 0, content[1].size, 0, 0);
	snap_encode_done(&body);
	caller_say_frame(t->ear.fd, &t->number, SNAP_DONE, &body);
}

static bool hears(struct talk *t, enum snap_kind kind)
{
	struct bytes body;

	return caller_hears(&t->ear, (uint8_t)kind, &body) &&
	       snap_decode(body, (uint8_t)kind, &message) == 0;
}

static void assert_verdict(struct talk *t, int status)
{
	assert_true(hears(t, SNAP_VERDICT));
	assert_int_equal(message.verdict.status, status);
}

/* Return a connection on which the offer of a snapshot up to pos was
 * accepted. */
static struct talk GIVEN_OFFER(struct fixture *fixture, struct raft_pos pos) {
	struct talk t = GIVEN_TALK(fixture);

	offer(&t, &fixture->nodes[2], pos, pos.term);
	assert_true(hears(&t, SNAP_HAVE));
	return t;
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

/* --- The normal case ------------------------------------------------------ */

FIXTURE_TEST(a_whole_snapshot_is_loaded_and_told)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct raft_pos pos = pos_of(k, AHEAD);
	struct talk t = GIVEN_OFFER(fixture, pos);

	assert_int_equal(message.pieces, 0);
	say_all(&t);

	assert_true(hears(&t, SNAP_ACK));
	assert_int_equal(message.ack, SNAP_CHUNK_BYTES);
	assert_verdict(&t, 0);
	assert_int_equal(message.verdict.index, pos.index);
	assert_int_equal(fixture_index(k), pos.index);
	assert_int_equal(k->loaded, 1);
	assert_int_equal(status_of(k).bad_frames, 0);
	end(&t);
}

FIXTURE_TEST(what_is_here_already_is_not_sent)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct raft_pos pos = pos_of(k, 0);
	struct talk t = GIVEN_TALK(fixture);

	offer(&t, k, pos, pos.term);

	assert_verdict(&t, 0);
	assert_int_equal(message.verdict.index, pos.index);
	assert_int_equal(k->loaded, 0);
	end(&t);
}

/* An earlier attempt has left so much data that hashing it takes longer than a
 * sweep. The sender must be told that the receiver is still working. */
FIXTURE_TEST(a_receiver_reports_that_it_is_busy_with_an_offer)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct raft_pos pos = pos_of(k, AHEAD);
	struct talk t = GIVEN_TALK(fixture);
	struct snap_offer o = {
		.term = pos.term,
		.pos = pos,
		.members_index = k->members_index,
		.members = buffer_bytes(&k->members),
		.count = 1,
	};
	struct snap_file large = {"000001.sst", LARGE_BYTES};
	char *path = mem_printf("%s/incoming", k->directory);
	char *file = mem_printf("%s/000001.sst", path);
	struct buffer body = {};
	struct bytes ping;

	(void)mkdir(path, 0700);
	assert_int_equal(close(creat(file, 0600)), 0);
	assert_int_equal(truncate(file, LARGE_BYTES), 0); /* a sparse file */
	snap_encode_offer(&body, &o, &large);
	caller_say_frame(t.ear.fd, &t.number, SNAP_OFFER, &body);

	do {
		assert_true(caller_hears(&t.ear, WIRE_PING, &ping));
		assert_int_equal(ping.size, 1);
	} while (ping.data[0] != SNAP_WORKS);
	mem_free(path);
	mem_free(file);
	end(&t);
}

/* The sender has noticed before the receiver that the connection is dead. */
FIXTURE_TEST(the_leaders_second_connection_takes_over)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct raft_pos pos = pos_of(k, AHEAD);
	struct talk first = GIVEN_TALK(fixture);
	struct talk second = GIVEN_TALK(fixture);

	offer(&first, k, pos, pos.term);
	assert_true(hears(&first, SNAP_HAVE));
	say_chunk(&first, 0, 0, SNAP_CHUNK_BYTES, 0, 0);
	assert_true(hears(&first, SNAP_ACK));
	offer(&second, k, pos, pos.term);

	assert_verdict(&first, STATUS_INTERRUPTED);
	assert_true(hears(&second, SNAP_HAVE));
	assert_int_equal(message.pieces, 1);
	assert_int_equal(message.piece[0].size, SNAP_CHUNK_BYTES);
	assert_int_equal(message.piece[0].hash,
			 XXH3_64bits(content[0].data, SNAP_CHUNK_BYTES));
	end(&first);
	end(&second);
}

/* --- Permitted senders ---------------------------------------------------- */

FIXTURE_TEST(a_second_one_is_not_taken_while_one_is_loaded)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct raft_pos pos = pos_of(k, AHEAD);
	struct talk first = GIVEN_TALK(fixture);
	struct talk second = GIVEN_TALK(fixture);

	fixture_hold_load(k);
	offer(&first, k, pos, pos.term);
	assert_true(hears(&first, SNAP_HAVE));
	say_all(&first);
	assert_true(fixture_await_load(k));
	offer(&second, k, pos_of(k, (raft_index)2 * AHEAD), pos.term);

	assert_verdict(&second, STATUS_PENDING);
	fixture_release_load(k);
	assert_verdict(&first, 0);
	assert_int_equal(message.verdict.index, pos.index);
	end(&first);
	end(&second);
}

FIXTURE_TEST(an_offer_of_an_old_term_is_refused)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct raft_pos pos = pos_of(k, AHEAD);
	struct talk t = GIVEN_TALK(fixture);

	pos.term--;
	offer(&t, k, pos, pos.term);

	assert_verdict(&t, STATUS_NOT_LEADER);
	end(&t);
}

/* --- Invalid input -------------------------------------------------------- */

FIXTURE_TEST(a_corrupt_chunk_ends_the_connection)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct raft_pos pos = pos_of(k, AHEAD);
	struct talk t = GIVEN_OFFER(fixture, pos);

	say_chunk(&t, 0, 0, SNAP_CHUNK_BYTES, 1, 0);
	assert_closed(&t);
	assert_true(fixture_await_status(k, has_counted, 1));

	/* Nothing of the refused snapshot is kept, and the next one is
	 * accepted. */
	t = GIVEN_OFFER(fixture, pos);
	assert_int_equal(message.pieces, 0);
	say_all(&t);
	assert_verdict(&t, 0);
	end(&t);
}

FIXTURE_TEST(a_file_with_the_wrong_checksum_is_refused)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct raft_pos pos = pos_of(k, AHEAD);
	struct talk t = GIVEN_OFFER(fixture, pos);

	say_chunk(&t, 0, 0, SNAP_CHUNK_BYTES, 0, 0);
	say_chunk(&t, 0, SNAP_CHUNK_BYTES, SNAP_CHUNK_BYTES, 0, 1);

	assert_verdict(&t, STATUS_CORRUPT);
	assert_int_equal(k->loaded, 0);
	end(&t);
}

FIXTURE_TEST(frames_out_of_place_end_the_connection)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct raft_pos pos = pos_of(k, AHEAD);
	struct buffer body = {};
	struct talk t;

	fill_files(k, pos);
	t = GIVEN_TALK(fixture);
	say_chunk(&t, 0, 0, SNAP_CHUNK_BYTES, 0, 0); /* before the offer */
	assert_closed(&t);

	t = GIVEN_OFFER(fixture, pos);
	say_chunk(&t, 0, SNAP_CHUNK_BYTES, SNAP_CHUNK_BYTES, 0, 0); /* a gap */
	assert_closed(&t);

	t = GIVEN_OFFER(fixture, pos);
	snap_encode_done(&body);
	/* The snapshot is incomplete. */
	caller_say_frame(t.ear.fd, &t.number, SNAP_DONE, &body);
	assert_closed(&t);

	t = GIVEN_OFFER(fixture, pos);
	offer(&t, k, pos, pos.term); /* twice */
	assert_closed(&t);

	assert_true(fixture_await_status(k, has_counted, 4));
	assert_int_equal(k->loaded, 0);
}

FIXTURE_TEST(a_snapshot_that_has_lost_a_file_is_not_loaded)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct talk t = GIVEN_OFFER(fixture, pos_of(k, AHEAD));
	char *path = mem_printf("%s/incoming/000001.sst", k->directory);
	struct buffer body = {};

	say_chunk(&t, 0, 0, SNAP_CHUNK_BYTES, 0, 0);
	assert_true(hears(&t, SNAP_ACK));
	assert_int_equal(unlink(path), 0);
	say_chunk(&t, 0, SNAP_CHUNK_BYTES, SNAP_CHUNK_BYTES, 0, 0);
	say_chunk(&t, 1, 0, content[1].size, 0, 0);
	snap_encode_done(&body);
	caller_say_frame(t.ear.fd, &t.number, SNAP_DONE, &body);

	assert_verdict(&t, STATUS_NOT_FOUND);
	assert_int_equal(k->loaded, 0);
	mem_free(path);
	end(&t);
}

FIXTURE_TEST(a_snapshot_that_has_rotted_on_its_sender_is_refused)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct talk t = GIVEN_OFFER(fixture, pos_of(k, AHEAD));

	atomic_store(&k->next_snapshot_is_rotten, true);
	say_all(&t);

	assert_verdict(&t, STATUS_CORRUPT);
	assert_int_equal(k->loaded, 0);
	end(&t);
}
