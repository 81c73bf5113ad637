/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: read leases delay the writes of other nodes only for a small share of
 * the time, and a node that does little harm keeps its lease (raft/core/extensions/read_lease.h,
 * RL5 and RL6).
 *
 * The cores of core_cluster.h run in exact time. The three voters are near each
 * other, and the readers are learners at some distance. The tests look only at
 * what users see: how long each write takes, and when a reader has its lease. */
#include <stddef.h>
#include <string.h>

#include "tests/lib/models/core_cluster.h"
#include "tests/lib/unit.h"

enum {
	LEADER = 1,
	READER = 4, /* the first of them */
	NODES_MAX = 11,
	SLOTS = 256,	    /* more milliseconds than any message takes */
	PLAIN_WRITE_MS = 2, /* without readers */
	MINUTE_MS = 60000,
};

struct reader {
	int trip_ms; /* the round trip to the voters */
	/* It reads for the first `reads_ms` of each period, and crashes at the
	 * end of that time if `crashes`. period_ms 0: it always reads. */
	int period_ms, reads_ms, offset_ms;
	bool crashes;
	bool is_reading;
	int leased_ms;
};

struct writer {
	raft_id proposer;
	bool is_background;
	int burst;    /* so many writes follow each other at once */
	int pause_ms; /* between two bursts; 0: this writer is not used */
	int due_ms, began_ms;
	raft_index index; /* of the write in flight; 0: none */
	int writes, slow_writes, delayed_ms, longest_ms;
};

static struct {
	struct core_cluster *w;
	int ms;
	struct core_cluster_message *arriving[SLOTS];
	struct reader reader[NODES_MAX + 1];
	struct writer writer, second_writer;
} world;

static struct raft_status status_of(raft_id id)
{
	struct raft_status s;

	raft_status(world.w->node[id].core, &s);
	return s;
}

/* --- One millisecond ------------------------------------------------------ */

static void send_messages(void)
{
	while (world.w->messages != nullptr) {
		struct core_cluster_message *m = world.w->messages, **at;
		int trip_ms = world.reader[m->msg.from].trip_ms +
			      world.reader[m->msg.to].trip_ms;

		core_cluster_take(world.w, &world.w->messages);
		at = &world.arriving[(world.ms + trip_ms / 2) % SLOTS];
		while (*at != nullptr) {
			at = &(*at)->next;
		}
		m->next = nullptr;
		*at = m;
	}
}

static void deliver_messages(void)
{
	struct core_cluster_message **at = &world.arriving[world.ms % SLOTS];

	for (send_messages(); *at != nullptr; send_messages()) {
		struct core_cluster_message *m = *at;

		*at = m->next;
		m->next = nullptr;
		core_cluster_deliver(world.w, m);
	}
}

static void run_reader(raft_id id)
{
	struct reader *r = &world.reader[id];
	bool reads = r->period_ms == 0 ||
		     (world.ms + r->offset_ms) % r->period_ms < r->reads_ms;

	if (r->crashes && r->is_reading && !reads) {
		core_cluster_crash(world.w, id);
	} else if (!world.w->node[id].up && reads) {
		core_cluster_start(world.w, id, false);
	}
	if (world.w->node[id].up &&
	    (reads != r->is_reading || status_of(id).unrevoked)) {
		core_cluster_lease(world.w, id, reads, true);
	}
	r->is_reading = reads;
	r->leased_ms += world.w->node[id].now < status_of(id).read_lease_until;
}

static void begin_write(struct writer *wr)
{
	static const uint32_t size = 10;
	struct raft_event ev = {
		.kind = RAFT_EV_PROPOSE,
		.propose = {.sizes = &size,
			    .count = 1,
			    .proposer = wr->proposer,
			    .is_background = wr->is_background},
	};

	assert_int_equal(core_cluster_step(world.w, LEADER, ev), 0);
	wr->index = status_of(LEADER).last;
	wr->began_ms = world.ms;
}

static void end_write(struct writer *wr)
{
	int took_ms = world.ms - wr->began_ms;

	wr->index = 0;
	wr->writes++;
	if (took_ms > PLAIN_WRITE_MS) {
		wr->slow_writes++;
		wr->delayed_ms += took_ms - PLAIN_WRITE_MS;
	}
	if (took_ms > wr->longest_ms) {
		wr->longest_ms = took_ms;
	}
	if (wr->burst == 0 || wr->writes % wr->burst == 0) {
		wr->due_ms = world.ms + wr->pause_ms;
	}
}

static void run_writer(struct writer *wr)
{
	if (wr->index != 0 && status_of(LEADER).commit >= wr->index) {
		end_write(wr);
	}
	if (wr->index == 0 && wr->pause_ms != 0 && world.ms >= wr->due_ms) {
		begin_write(wr);
	}
}

static void run_node(struct core_cluster_node *n)
{
	n->now++;
	if (n->up && raft_deadline(n->core) <= n->now) {
		core_cluster_step(world.w, n->id,
				  (struct raft_event){.kind = RAFT_EV_CLOCK});
	}
	while (core_cluster_save(world.w, n->id)) {
	}
}

static void pass(int ms)
{
	for (; ms > 0; ms--) {
		world.ms++;
		for (raft_id id = 1; id <= world.w->node_count; id++) {
			run_node(&world.w->node[id]);
		}
		deliver_messages();
		run_writer(&world.writer);
		run_writer(&world.second_writer);
		for (raft_id id = READER; id <= world.w->node_count; id++) {
			run_reader(id);
		}
		deliver_messages();
	}
}

/* --- Given ---------------------------------------------------------------- */

static void found(uint32_t readers)
{
	struct raft_members members = {.voter_count = 3, .voters = {1, 2, 3}};
	struct raft_config config = {
		.heartbeat_ms = LIMIT_HEARTBEAT_MS,
		.election_ms = LIMIT_ELECTION_MS,
		.lease_ms = LIMIT_ELECTION_MS * 4 / 5,
		.disk_stall_ms = LIMIT_DISK_STALL_MS,
		.message_entries = LIMIT_MESSAGE_ENTRIES,
		.message_bytes = LIMIT_MESSAGE_BYTES,
		.inflight_messages = LIMIT_INFLIGHT_MESSAGES,
		.inflight_bytes = LIMIT_INFLIGHT_BYTES,
		.uncommitted_bytes = LIMIT_UNCOMMITTED_BYTES,
	};

	for (uint32_t i = 0; i < readers; i++) {
		members.learners[members.learner_count++] = READER + i;
	}
	world.w = core_cluster_new(3 + readers, &config, 1);
	core_cluster_found(world.w, &members);
	world.w->node[LEADER].now += 2 * (raft_ms)LIMIT_ELECTION_MS;
}

/* The readers take turns evenly within their period. */
static void given_readers(uint32_t count, struct reader reader)
{
	found(count);
	for (uint32_t i = 0; i < count; i++) {
		world.reader[READER + i] = reader;
		reader.offset_ms += reader.period_ms / (int)count;
	}
	pass(2000);
	assert_int_equal(status_of(LEADER).role, RAFT_LEADER);
}

static int tear_down(void **)
{
	for (size_t i = 0; i < SLOTS; i++) {
		while (world.arriving[i] != nullptr) {
			struct core_cluster_message *m = world.arriving[i];

			world.arriving[i] = m->next;
			core_cluster_message_free(m);
		}
	}
	core_cluster_free(world.w);
	memset(&world, 0, sizeof world);
	return 0;
}

/* --- When and then -------------------------------------------------------- */

static void when_it_writes(struct writer writer, int ms)
{
	world.writer = writer;
	for (raft_id id = READER; id <= NODES_MAX; id++) {
		world.reader[id].leased_ms = 0;
	}
	pass(ms);
	print_message(
		"in %d ms: %d writes, %d of them delayed, by %d ms in all "
		"and %d at most; the first reader had its lease for %d "
		"ms\n",
		ms, world.writer.writes, world.writer.slow_writes,
		world.writer.delayed_ms, world.writer.longest_ms,
		world.reader[READER].leased_ms);
}

/* 5 % of a minute, what may be owed, and what the last lease costs. */
static void then_the_share_is_small(void)
{
	assert_in_range(world.writer.delayed_ms, 1, 3000 + 480 + 480);
}

static const struct writer busy = {.proposer = LEADER, .pause_ms = 10};
/* The pauses are so long that a far reader can get a lease in each. */
static const struct writer steady = {.proposer = LEADER, .pause_ms = 170};

#define FIXTURE_TEST(name) TEST_WITH(name, nullptr, tear_down)

/* --- The share ------------------------------------------------------------ */

FIXTURE_TEST(most_writes_do_not_wait_for_a_far_reader)
{
	given_readers(1, (struct reader){.trip_ms = 20});
	when_it_writes(busy, MINUTE_MS);
	then_the_share_is_small();
	assert_true(world.writer.slow_writes < world.writer.writes / 20);
}

FIXTURE_TEST(a_far_reader_delays_a_slow_stream_little)
{
	given_readers(1, (struct reader){.trip_ms = 40});
	when_it_writes(steady, MINUTE_MS);
	then_the_share_is_small();
	assert_true(world.reader[READER].leased_ms > MINUTE_MS / 5);
}

FIXTURE_TEST(a_reader_that_crashes_every_second_stalls_little)
{
	given_readers(1, (struct reader){.period_ms = 1000,
					 .reads_ms = 900,
					 .crashes = true});
	when_it_writes(busy, MINUTE_MS);
	then_the_share_is_small();
	assert_in_range(world.writer.longest_ms, 300, 480);
}

FIXTURE_TEST(far_readers_that_take_turns_share_one_budget)
{
	given_readers(8, (struct reader){.trip_ms = 40,
					 .period_ms = 8000,
					 .reads_ms = 1000});
	when_it_writes(steady, MINUTE_MS);
	then_the_share_is_small();
}

FIXTURE_TEST(far_readers_together_delay_a_burst_as_one_does)
{
	given_readers(8, (struct reader){.trip_ms = 40});
	when_it_writes(busy, 5000);
	assert_in_range(world.writer.delayed_ms, 480, 1100);
}

/* --- Who keeps a lease ---------------------------------------------------- */

FIXTURE_TEST(a_near_reader_keeps_its_lease_beside_a_busy_writer)
{
	given_readers(1, (struct reader){.trip_ms = 2});
	when_it_writes((struct writer){.proposer = LEADER, .pause_ms = 1},
		       10000);
	assert_int_equal(world.reader[READER].leased_ms, 10000);
}

/* Once a second, the near reader answers 20 ms late. */
FIXTURE_TEST(a_near_reader_does_not_pay_for_a_far_one)
{
	given_readers(2, (struct reader){});
	world.reader[READER + 1].trip_ms = 40;
	when_it_writes(busy, 0);
	for (int i = 0; i < 10; i++) {
		world.reader[READER].trip_ms = 20;
		pass(10);
		world.reader[READER].trip_ms = 0;
		pass(990);
	}
	assert_int_equal(world.reader[READER].leased_ms, 10000);
	assert_true(world.reader[READER + 1].leased_ms < 2000);
}

/* Creating, writing and closing a file are three entries. */
FIXTURE_TEST(occasional_writes_cost_far_readers_nothing)
{
	given_readers(4, (struct reader){.trip_ms = 150});
	when_it_writes((struct writer){.proposer = LEADER,
				       .burst = 3,
				       .pause_ms = 9500},
		       MINUTE_MS);
	assert_int_equal(world.reader[READER].leased_ms, MINUTE_MS);
}

/* The leader removes what the reader has deleted, once a second. */
FIXTURE_TEST(a_node_s_own_writes_never_cost_it_its_lease)
{
	given_readers(1, (struct reader){.trip_ms = 160});
	world.second_writer = (struct writer){
		.proposer = LEADER, .is_background = true, .pause_ms = 800};
	when_it_writes((struct writer){.proposer = READER, .pause_ms = 2},
		       20000);
	assert_int_equal(world.reader[READER].leased_ms, 20000);
}
