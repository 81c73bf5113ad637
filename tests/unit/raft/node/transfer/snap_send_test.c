/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: a leader sends a snapshot no faster than the receiver takes it, and
 * omits data that the receiver has. It keeps working after any answer, valid or
 * not. */
#include <glob.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <xxhash.h>

#include "base/clock.h"
#include "base/mem.h"
#include "raft/node/transfer/snap.h"
#include "tests/lib/deadline.h"
#include "tests/lib/fakes/caller.h"
#include "tests/lib/fakes/scaled_clock.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

enum {
	MIB = 1 << 20,
	BALLAST = 8, /* MiB: files 000000.sst ... */
	LONG = FIXTURE_BEYOND_SHORT_LOG,
	/* The stand-in serves one leader, so no delay may cause an election. The
	 * clock runs fast while the nodes elect that leader and while they stop. */
	ELECTION_MS = 30000,
	FAST_FORWARD = 30,
	SKIP_STEP_MS = 2000,
	STALL_MS = 2000, /* a few sweeps */
};

/* The test plays a member that is down. */
struct stand_in {
	struct fixture_node *leader, *away;
	int listener;
	int in;			/* its link to the leader */
	uint64_t in_number;	/* of its next frame */
	struct caller_ear link; /* the leader's link to it */
	pthread_t thread;	/* answers on it */
	struct caller_ear snap; /* the connection of the snapshot */
	uint64_t snap_number;
};

static struct stand_in stand_in;
static struct snap_message message;		/* of the last frame */
static struct wire_message greeting, core_said; /* too large for the stack */

static bool has_counted(const struct node_status *status, uint64_t bad_frames)
{
	return status->bad_frames >= bad_frames;
}

static bool has_kept(const struct node_status *status, uint64_t bytes)
{
	return status->snapshots.bytes_kept == bytes;
}

static double seconds(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static int setup(void **state)
{
	struct stand_in *s = &stand_in;
	struct fixture *fixture;

	(void)GIVEN_THREE(state);
	fixture = *state;
	for (size_t i = 0; i < fixture->count; i++) {
		fixture->nodes[i].ballast = BALLAST;
	}
	fixture->election_ms = ELECTION_MS;
	fixture->log_bytes = FIXTURE_SHORT_LOG_BYTES;
	fixture_start_all(fixture);
	memset(s, 0, sizeof *s);
	scaled_clock_set_speed(FAST_FORWARD);
	(void)fixture_leader(fixture);
	scaled_clock_set_speed(1);
	s->leader = fixture_leader(fixture);
	s->away = s->leader == &fixture->nodes[2] ? &fixture->nodes[1]
						  : &fixture->nodes[2];
	fixture_stop(s->away);
	fixture_propose(s->leader, 0, LONG, MIB);
	assert_true(fixture_await(s->leader, LONG));
	/* On a slow disk some proposals are sent twice. */
	assert_true(fixture_await_status(s->leader, has_applied_all, 0));
	node_flushed(s->leader->node, fixture_index(s->leader));
	assert_true(fixture_await_status(s->leader, begins_after, 2));
	return 0;
}

static void close_accepted_call(struct caller_ear *ear)
{
	if (ear->fd > 0) {
		close(ear->fd);
	}
	buffer_deinit(&ear->in);
	*ear = (struct caller_ear){};
}

static int teardown(void **state)
{
	struct stand_in *s = &stand_in;

	shutdown(s->link.fd, SHUT_RDWR);
	pthread_join(s->thread, nullptr);
	close_accepted_call(&s->link);
	close_accepted_call(&s->snap);
	close(s->in);
	close(s->listener);
	scaled_clock_set_speed(FAST_FORWARD);
	return fixture_teardown(state);
}

/* --- Standing in ---------------------------------------------------------- */

/* Wait until the leader connects for this purpose, and answer its HELLO. Other
 * connections get no answer. */
static struct caller_ear answer(struct stand_in *s, enum wire_purpose purpose)
{
	struct caller_ear ear = {};
	struct buffer hello = {};
	struct bytes body;
	double began = seconds();

	do {
		assert_true(seconds() - began < deadline_seconds());
		close_accepted_call(&ear);
		ear.fd = caller_accept(s->listener);
		assert_true(caller_hears(&ear, WIRE_HELLO, &body));
		assert_int_equal(wire_decode(body, WIRE_HELLO, &greeting), 0);
	} while (strcmp(greeting.hello.name, s->leader->name) != 0 ||
		 greeting.hello.purpose != purpose);
	caller_hello(s->away, s->leader, &hello);
	caller_say(ear.fd, buffer_bytes(&hello));
	buffer_deinit(&hello);
	return ear;
}

/* Reject an append as a node with an empty log does. */
static void reject(struct stand_in *s, const struct raft_msg *append)
{
	struct raft_msg msg = {
		.kind = RAFT_APPEND_REPLY,
		.from = s->away->id,
		.to = s->leader->id,
		.term = append->term,
		.last = append->pos.index,
		.round = append->round,
		.reject = true,
	};
	struct buffer out = {};

	wire_encode_core(&out, &msg, nullptr, 0, nullptr);
	caller_say_frame(s->in, &s->in_number, WIRE_CORE, &out);
}

/* Answer the leader until the link closes. */
static void *stand_there(void *context)
{
	struct stand_in *s = context;
	struct bytes body;

	while (caller_hears(&s->link, WIRE_CORE, &body)) {
		if (wire_decode(body, WIRE_CORE, &core_said) == 0 &&
		    core_said.core.kind == RAFT_APPEND) {
			reject(s, &core_said.core);
		}
	}
	return nullptr;
}

/* Bring the link up and let the leader learn how far behind the member is. */
static struct stand_in *GIVEN_STAND_IN(void)
{
	struct stand_in *s = &stand_in;

	s->listener = caller_listen(s->away);
	s->link = answer(s, WIRE_FOR_LINK);
	s->link.echo_number = 1;
	s->in = caller_links(s->away, s->leader);
	s->in_number = 1;
	assert_int_equal(pthread_create(&s->thread, nullptr, stand_there, s),
			 0);
	return s;
}

static bool hears(struct stand_in *s, enum snap_kind kind)
{
	struct bytes body;

	return caller_hears(&s->snap, (uint8_t)kind, &body) &&
	       snap_decode(body, (uint8_t)kind, &message) == 0;
}

static bool hears_stand_in(const struct node_status *status, uint64_t since_ms)
{
	const struct fixture_node *away = stand_in.away;

	return status->members[away - away->fixture->nodes].heard >= since_ms;
}

/* After a failure the core waits for an election timeout. That time passes in
 * steps, so that the leader keeps its quorum. */
static void skip_pause_of_core(struct stand_in *s)
{
	for (int ms = 0; ms < ELECTION_MS; ms += SKIP_STEP_MS) {
		scaled_clock_advance(SKIP_STEP_MS);
		assert_true(fixture_await_status(s->leader, hears_stand_in,
						 clock_ms()));
	}
}

/* Wait until the leader connects and offers a snapshot. */
static void GIVEN_OFFER(struct stand_in *s)
{
	if (status_of(s->leader).snapshots.failed > 0) {
		skip_pause_of_core(s);
	}
	s->snap = answer(s, WIRE_FOR_SNAPSHOT);
	s->snap_number = 1;
	assert_true(hears(s, SNAP_OFFER));
}

static void say_have(struct stand_in *s, const struct snap_piece *pieces,
		     size_t count)
{
	struct buffer body = {};

	snap_encode_have(&body, pieces, count);
	caller_say_frame(s->snap.fd, &s->snap_number, SNAP_HAVE, &body);
}

static void say_ack(struct stand_in *s, uint64_t bytes)
{
	struct buffer body = {};

	snap_encode_ack(&body, bytes);
	caller_say_frame(s->snap.fd, &s->snap_number, SNAP_ACK, &body);
}

static void say_verdict(struct stand_in *s, int status, raft_index index)
{
	struct snap_verdict verdict = {status, index};
	struct buffer body = {};

	snap_encode_verdict(&body, &verdict);
	caller_say_frame(s->snap.fd, &s->snap_number, SNAP_VERDICT, &body);
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

/* --- The normal case ------------------------------------------------------ */

FIXTURE_TEST(an_offer_describes_the_snapshot)
{
	struct stand_in *s = GIVEN_STAND_IN();

	GIVEN_OFFER(s);

	assert_int_equal(message.offer.pos.index, fixture_index(s->leader));
	assert_int_equal(message.offer.count, BALLAST + 1);
	assert_string_equal(message.files[0].name, "000000.sst");
	assert_int_equal(message.files[0].size, MIB);
	assert_string_equal(message.files[BALLAST].name, "state");
	assert_true(bytes_equal(message.offer.members,
				buffer_bytes(&s->leader->members)));
}

static bool has_a_change_in_progress(const struct node_status *status, uint64_t)
{
	return !status->raft.members_committed;
}

/* The receiver could not undo an uncommitted configuration. */
FIXTURE_TEST(row_34_an_offer_has_the_committed_members)
{
	struct fixture *fixture = *state;
	struct stand_in *s = GIVEN_STAND_IN();

	GIVEN_OFFER(s);
	for (size_t i = 0; i < fixture->count; i++) {
		struct fixture_node *k = &fixture->nodes[i];

		if (k != s->leader && k != s->away) {
			fixture_stop(k); /* nothing is committed from here on */
		}
	}
	fixture_change_begin(s->leader, MEMBER_ADD, "n9", nullptr,
			     "127.0.0.1:9", false);
	assert_true(
		fixture_await_status(s->leader, has_a_change_in_progress, 0));
	say_verdict(s, STATUS_NO_SPACE, 0);
	assert_true(fixture_await_status(s->leader, has_failed, 1));
	close_accepted_call(&s->snap);

	GIVEN_OFFER(s);

	assert_true(bytes_equal(message.offer.members,
				buffer_bytes(&s->leader->members)));
	assert_true(message.offer.members_index <= message.offer.pos.index);
	assert_int_equal(message.offer.members_index, s->leader->members_index);
	assert_true(
		fixture_await_status(s->leader, has_a_change_in_progress, 0));
}

FIXTURE_TEST(chunks_wait_for_the_receiver)
{
	struct stand_in *s = GIVEN_STAND_IN();
	uint64_t came = 0, number;
	struct bytes body;

	GIVEN_OFFER(s);
	say_have(s, nullptr, 0);
	while (came < FLIGHT_FIRST_BYTES) {
		assert_true(hears(s, SNAP_CHUNK));
		came += message.chunk.data.size;
	}
	/* For two sweeps the leader sends only pings. */
	number = s->snap.number;
	assert_true(caller_hears(&s->snap, WIRE_PING, &body));
	assert_true(caller_hears(&s->snap, WIRE_PING, &body));
	assert_int_equal(s->snap.number, number + 2);

	say_ack(s, came);
	assert_true(hears(s, SNAP_CHUNK));
	assert_int_equal(came, FLIGHT_FIRST_BYTES);
}

FIXTURE_TEST(data_that_the_receiver_has_is_skipped)
{
	struct stand_in *s = GIVEN_STAND_IN();
	struct snap_piece first = {};
	uint64_t came = 0, total;
	XXH3_state_t *hash = XXH3_createState();

	/* The first file is taken, then the connection breaks. */
	GIVEN_OFFER(s);
	say_have(s, nullptr, 0);
	XXH3_64bits_reset(hash);
	while (came < MIB) {
		if (came > 0) {
			say_ack(s, came);
		}
		assert_true(hears(s, SNAP_CHUNK));
		XXH3_64bits_update(hash, message.chunk.data.data,
				   message.chunk.data.size);
		came += message.chunk.data.size;
	}
	assert_int_equal(message.chunk.hash, XXH3_64bits_digest(hash));
	first = (struct snap_piece){0, MIB, XXH3_64bits_digest(hash)};
	(void)XXH3_freeState(hash);
	close_accepted_call(&s->snap);
	assert_true(fixture_await_status(s->leader, has_failed, 1));

	GIVEN_OFFER(s);
	total = message.offer.bytes;
	say_have(s, &first, 1);
	assert_true(hears(s, SNAP_CHUNK));
	assert_int_equal(message.chunk.file, 1);
	for (came = message.chunk.data.size; came < total - MIB;) {
		say_ack(s, came);
		assert_true(hears(s, SNAP_CHUNK));
		came += message.chunk.data.size;
	}
	assert_true(hears(s, SNAP_DONE));
	assert_true(fixture_await_status(s->leader, has_kept, MIB));
}

static void say_ping(struct stand_in *s, enum snap_ping ping)
{
	const uint8_t byte = (uint8_t)ping;
	struct buffer body = {};

	buffer_append(&body, &byte, sizeof byte);
	caller_say_frame(s->snap.fd, &s->snap_number, WIRE_PING, &body);
}

/* The receiver hashes its files, which may exceed the timeout for an answer. */
FIXTURE_TEST(the_sender_waits_for_a_busy_receiver)
{
	struct stand_in *s = GIVEN_STAND_IN();
	struct bytes body;
	double began;

	GIVEN_OFFER(s);
	atomic_store(&s->leader->node->snap->stall_ms, STALL_MS);
	for (began = seconds(); seconds() - began < 2 * STALL_MS / 1000.0;) {
		assert_true(caller_hears(&s->snap, WIRE_PING, &body));
		say_ping(s, SNAP_WORKS);
	}
	assert_int_equal(status_of(s->leader).snapshots.failed, 0);

	/* The receiver is alive, but its disk hangs. */
	while (status_of(s->leader).snapshots.failed == 0 &&
	       caller_hears(&s->snap, WIRE_PING, &body)) {
		say_ping(s, SNAP_IS_HERE);
	}
	assert_true(fixture_await_status(s->leader, has_failed, 1));
}

/* Making the copy reads the whole state. */
FIXTURE_TEST(a_copy_may_take_its_time)
{
	struct stand_in *s = &stand_in;
	struct fixture_node *leader;
	double began;

	leader = s->leader;
	atomic_store(&leader->node->snap->stall_ms, 1);
	fixture_hold_copy(leader);
	s = GIVEN_STAND_IN();
	assert_true(fixture_await_copy(leader));
	for (began = seconds(); seconds() - began < 1;) {
		assert_int_equal(status_of(leader).snapshots.failed, 0);
	}
	atomic_store(&leader->node->snap->stall_ms, SNAP_STALL_MS);
	fixture_release_load(leader);
	GIVEN_OFFER(s);
}

/* --- What goes wrong ------------------------------------------------------ */

FIXTURE_TEST(a_refused_offer_is_repeated_later)
{
	struct stand_in *s = GIVEN_STAND_IN();
	double began;

	GIVEN_OFFER(s);
	began = seconds();
	say_verdict(s, STATUS_NO_SPACE, 0);
	assert_true(fixture_await_status(s->leader, has_failed, 1));
	close_accepted_call(&s->snap);

	GIVEN_OFFER(s);
	assert_true(seconds() - began > (double)SNAP_AGAIN_MS / 1000.0 - 0.1);
}

FIXTURE_TEST(nonsense_ends_the_transfer)
{
	struct stand_in *s = GIVEN_STAND_IN();
	struct buffer noise = {};

	GIVEN_OFFER(s);
	say_have(s, nullptr, 0);
	say_ack(s, 1ULL << 40); /* more than was sent */
	assert_true(fixture_await_status(s->leader, has_failed, 1));
	close_accepted_call(&s->snap);

	GIVEN_OFFER(s);
	buffer_append(&noise, "noise", 5);
	caller_say_frame(s->snap.fd, &s->snap_number, SNAP_HAVE, &noise);
	assert_true(fixture_await_status(s->leader, has_failed, 2));
	assert_true(fixture_await_status(s->leader, has_counted, 1));
	close_accepted_call(&s->snap);

	GIVEN_OFFER(s);
	say_verdict(s, 0, message.offer.pos.index + 1);
	assert_true(fixture_await_status(s->leader, has_failed, 3));
	assert_int_equal(status_of(s->leader).snapshots.sent, 0);
}

/* Otherwise each further attempt would fail in the same place. */
FIXTURE_TEST(a_copy_that_cannot_be_read_is_made_again)
{
	struct stand_in *s = GIVEN_STAND_IN();
	char *pattern =
		mem_printf("%s/snapshot-*/000000.sst", s->leader->directory);
	glob_t found;

	GIVEN_OFFER(s);
	assert_int_equal(glob(pattern, 0, nullptr, &found), 0);
	assert_int_equal(unlink(found.gl_pathv[0]), 0);
	globfree(&found);
	mem_free(pattern);
	say_have(s, nullptr, 0);
	assert_true(fixture_await_status(s->leader, has_failed, 1));
	close_accepted_call(&s->snap);

	GIVEN_OFFER(s);
	say_have(s, nullptr, 0);

	assert_true(hears(s, SNAP_CHUNK));
}

static void refuse_offer(struct stand_in *s, int status, uint64_t failures)
{
	say_verdict(s, status, 0);
	assert_true(fixture_await_status(s->leader, has_failed, failures));
	close_accepted_call(&s->snap);
}

/* A copy can rot without a read error. Only the receiver notices that. */
FIXTURE_TEST(only_a_copy_that_is_refused_as_damaged_is_made_again)
{
	struct stand_in *s = GIVEN_STAND_IN();

	GIVEN_OFFER(s);
	refuse_offer(s, STATUS_NO_SPACE, 1);
	GIVEN_OFFER(s);
	refuse_offer(s, STATUS_NO_SPACE, 2);
	GIVEN_OFFER(s);
	refuse_offer(s, STATUS_CORRUPT, 3);

	GIVEN_OFFER(s);
	refuse_offer(s, STATUS_NO_SPACE, 4);

	assert_int_equal(status_of(s->leader).snapshots.made, 2);
}

FIXTURE_TEST(a_copy_that_cannot_be_made_is_tried_again)
{
	atomic_store(&stand_in.leader->next_copy_fails, true);

	assert_true(
		fixture_await_status(GIVEN_STAND_IN()->leader, has_failed, 1));
	GIVEN_OFFER(&stand_in);

	assert_false(atomic_load(&stand_in.leader->next_copy_fails));
}
