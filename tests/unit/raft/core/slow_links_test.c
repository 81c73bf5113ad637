/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: during heavy writes over slow links the leader stays, entries are
 * committed and reads are answered.
 *
 * The tests connect the cores of core_cluster.h by links of limited bandwidth.
 * A link behaves like raft/transport/connection.h: entries pass in order, and
 * messages without entries overtake them, even in the middle of a message. */
#include <stddef.h>

#include "base/mem.h"
#include "tests/lib/models/core_cluster.h"
#include "tests/lib/unit.h"

enum {
	MBIT = 125, /* bytes a millisecond */
	HEAD_BYTES = 130,
	NEVER = 100000,
};

/* One direction between two nodes. */
struct bulk_queue {
	struct core_cluster_message *first, **last;
	size_t passed; /* bytes of the first message */
};

static struct {
	struct core_cluster *w;
	uint32_t rate[CORE_CLUSTER_NODES + 1]; /* of all links of a node */
	bool disks_stall;
	struct bulk_queue data[CORE_CLUSTER_NODES + 1][CORE_CLUSTER_NODES + 1];
	struct bulk_queue urgent[CORE_CLUSTER_NODES + 1]
				[CORE_CLUSTER_NODES + 1];
	uint64_t flight_most; /* bytes of entries on their way from one node */
} net;

/* --- Links ---------------------------------------------------------------- */

static size_t payload(const struct core_cluster_message *m)
{
	size_t size = 0;
	raft_index i;

	if (m->entries == nullptr) {
		return 0;
	}
	for (i = m->msg.pos.index; i < m->msg.last; i++) {
		size += m->entries[i - m->msg.pos.index].size;
	}
	return size;
}

/* An append without entries also keeps its order, unless the core sets
 * `ahead`. */
static bool is_urgent(const struct core_cluster_message *m)
{
	return m->msg.kind != RAFT_APPEND || m->msg.ahead;
}

static void begin_way(struct core_cluster_message *m)
{
	raft_id from = m->msg.from, to = m->msg.to;
	struct bulk_queue *bulk_queue =
		is_urgent(m) ? &net.urgent[from][to] : &net.data[from][to];

	if (bulk_queue->first == nullptr) {
		bulk_queue->last = &bulk_queue->first;
	}
	m->next = nullptr;
	*bulk_queue->last = m;
	bulk_queue->last = &m->next;
}

/* Let the bulk queue carry up to `bytes` bytes. Return how many were not
 * used. */
static size_t carry(struct bulk_queue *bulk_queue, size_t bytes)
{
	while (bytes > 0 && bulk_queue->first != nullptr) {
		struct core_cluster_message *m = bulk_queue->first;
		size_t size = HEAD_BYTES + payload(m);

		if (size - bulk_queue->passed > bytes) {
			bulk_queue->passed += bytes;
			return 0;
		}
		bytes -= size - bulk_queue->passed;
		bulk_queue->passed = 0;
		bulk_queue->first = m->next;
		m->next = nullptr;
		core_cluster_deliver(net.w, m);
	}
	return bytes;
}

static uint64_t on_their_way(raft_id from)
{
	uint64_t bytes = 0;
	raft_id to;

	for (to = 1; to <= net.w->node_count; to++) {
		const struct core_cluster_message *m = net.data[from][to].first;

		for (; m != nullptr; m = m->next) {
			bytes += payload(m);
		}
	}
	return bytes;
}

/* --- Time ----------------------------------------------------------------- */

static void pass_links(void)
{
	raft_id from, to;

	while (net.w->messages != nullptr) {
		struct core_cluster_message *m = net.w->messages;

		core_cluster_take(net.w, &net.w->messages);
		begin_way(m);
	}
	for (from = 1; from <= net.w->node_count; from++) {
		uint64_t bytes = on_their_way(from);

		if (bytes > net.flight_most) {
			net.flight_most = bytes;
		}
		for (to = 1; to <= net.w->node_count; to++) {
			size_t rate = net.rate[from] < net.rate[to]
					      ? net.rate[from]
					      : net.rate[to];

			(void)carry(&net.data[from][to],
				    carry(&net.urgent[from][to], rate));
		}
	}
}

static void pass_ms(void)
{
	raft_id id;

	for (id = 1; id <= net.w->node_count; id++) {
		struct core_cluster_node *n = &net.w->node[id];

		n->now++;
		if (raft_deadline(n->core) <= n->now) {
			core_cluster_step(
				net.w, id,
				(struct raft_event){.kind = RAFT_EV_CLOCK});
		}
		while (!net.disks_stall && core_cluster_save(net.w, id))
			;
	}
	pass_links();
}

/* --- Given ---------------------------------------------------------------- */

static void given_nodes(uint32_t count, uint32_t rate)
{
	struct raft_config config = {
		.heartbeat_ms = LIMIT_HEARTBEAT_MS,
		.election_ms = LIMIT_ELECTION_MS,
		.lease_ms = LIMIT_ELECTION_MS * 4 / 5,
		.disk_stall_ms = LIMIT_DISK_STALL_MS,
		.message_entries = LIMIT_MESSAGE_ENTRIES,
		.message_bytes = LIMIT_MESSAGE_BYTES,
		.inflight_messages = LIMIT_INFLIGHT_MESSAGES,
		.inflight_bytes = LIMIT_INFLIGHT_BYTES,
		.inflight_all_bytes = LIMIT_INFLIGHT_ALL_BYTES,
		.adapts = true,
		.uncommitted_bytes = LIMIT_UNCOMMITTED_BYTES,
	};
	raft_id id;

	net.w = core_cluster_new(count, &config, 1);
	net.flight_most = 0;
	for (id = 1; id <= count; id++) {
		net.rate[id] = rate;
	}
}

static void drop_bulk_queue(struct bulk_queue *bulk_queue)
{
	while (bulk_queue->first != nullptr) {
		struct core_cluster_message *m = bulk_queue->first;

		bulk_queue->first = m->next;
		core_cluster_message_free(m);
	}
	bulk_queue->passed = 0;
}

static void drop_nodes(void)
{
	raft_id from, to;

	for (from = 1; from <= net.w->node_count; from++) {
		for (to = 1; to <= net.w->node_count; to++) {
			drop_bulk_queue(&net.data[from][to]);
			drop_bulk_queue(&net.urgent[from][to]);
		}
	}
	core_cluster_free(net.w);
}

static raft_id leader(void)
{
	raft_id id;

	for (id = 1; id <= net.w->node_count; id++) {
		struct raft_status s;

		raft_status(net.w->node[id].core, &s);
		if (s.role == RAFT_LEADER && s.commit > 0) {
			return id;
		}
	}
	return 0;
}

static raft_term term_of(raft_id id)
{
	struct raft_status s;

	raft_status(net.w->node[id].core, &s);
	return s.term;
}

static void elect(void)
{
	int ms;

	for (ms = 0; leader() == 0; ms++) {
		assert_true(ms < NEVER);
		pass_ms();
	}
}

/* --- Then ----------------------------------------------------------------- */

/* How long a read that begins now takes at that node. */
static int read_ms(raft_id id)
{
	uint64_t ticket;
	int ms;

	assert_int_equal(core_cluster_read(net.w, id, false, &ticket), 0);
	for (ms = 0; net.w->ticket[ticket].node != 0; ms++) {
		assert_true(ms < NEVER);
		pass_ms();
	}
	return ms;
}

/* Propose entries of this size for `seconds`, with `writers` of them at a time.
 * The leader must stay, reads must continue, and the link must be busy. */
static void write_for(unsigned seconds, uint32_t size, unsigned writers)
{
	raft_id lead = leader(), reader = lead == 1 ? 2 : 1;
	raft_term term = term_of(lead);
	raft_index before = net.w->record.committed, last = before;
	raft_ms until = net.w->node[lead].now + (size_t)seconds * 1000;
	uint64_t failed = net.w->reads_failed;

	while (net.w->node[lead].now < until) {
		size_t more =
			(size_t)(net.w->record.committed + writers - last);

		if (more > 0) {
			assert_int_equal(core_cluster_propose(net.w, lead, more,
							      size),
					 0);
		}
		last += more;
		assert_true(read_ms(reader) < LIMIT_ELECTION_MS);
		pass_ms();
		assert_int_equal(leader(), lead);
		assert_int_equal(term_of(lead), term);
	}
	assert_int_equal(net.w->reads_failed, failed);
	/* At least half of what the link could carry is committed. */
	assert_true((net.w->record.committed - before + 1) * 2 * size >=
		    (uint64_t)seconds * 1000 * net.rate[lead]);
}

TEST(writes_of_1_mib_change_no_leader)
{
	static const uint32_t counts[] = {3, 5};
	size_t i;

	for (i = 0; i < COUNT_OF(counts); i++) {
		given_nodes(counts[i], MBIT);
		elect();
		write_for(60, LIMIT_WRITE_BYTES, 2);
		drop_nodes();
	}
}

TEST(many_small_writes_change_no_leader)
{
	given_nodes(3, MBIT);
	elect();
	write_for(60, 4096, 200);
	drop_nodes();
}

TEST(sixty_four_members_keep_their_leader)
{
	given_nodes(LIMIT_PEERS, MBIT);
	elect();
	write_for(20, LIMIT_WRITE_BYTES, 2);
	drop_nodes();
}

/* The entries have arrived and the disks are slow. The leader has nothing more
 * to send. */
TEST(a_slow_disk_is_not_asked_again_and_again)
{
	struct raft_status before, after;
	raft_id lead;
	int ms;

	given_nodes(3, 1000 * MBIT);
	elect();
	lead = leader();
	assert_int_equal(
		core_cluster_propose(net.w, lead, 4, LIMIT_WRITE_BYTES), 0);
	raft_status(net.w->node[lead].core, &before);
	net.disks_stall = true;
	for (ms = 0; ms < 1000; ms++) {
		pass_ms();
	}
	net.disks_stall = false;
	raft_status(net.w->node[lead].core, &after);
	assert_int_equal(after.role, RAFT_LEADER);
	assert_in_range(after.counters.appends_sent -
				before.counters.appends_sent,
			1, 60);
	drop_nodes();
}

/* The links to most members were fast and have now stalled. Everything that the
 * leader has sent to them stays in its memory. */
TEST(what_is_in_flight_to_all_members_is_bounded)
{
	raft_id lead, id;

	given_nodes(LIMIT_PEERS, 10000 * MBIT);
	elect();
	lead = leader();
	write_for(1, LIMIT_WRITE_BYTES, 8);
	for (id = LIMIT_VOTERS + 1; id <= LIMIT_PEERS; id++) {
		net.rate[id] = 0;
	}
	net.flight_most = 0;
	assert_int_equal(core_cluster_propose(net.w, lead, 512, 64 << 10), 0);
	for (int ms = 0; ms < 100; ms++) {
		pass_ms();
	}
	assert_in_range(net.flight_most, LIMIT_INFLIGHT_ALL_BYTES / 4,
			LIMIT_INFLIGHT_ALL_BYTES);
	drop_nodes();
}

/* Most members are slow. A fast one still gets all that the leader can send. */
TEST(slow_members_hold_up_no_fast_one)
{
	raft_id lead, id;

	given_nodes(LIMIT_PEERS, MBIT);
	elect();
	lead = leader();
	for (id = 1; id <= LIMIT_VOTERS; id++) {
		net.rate[id] = 1000 * MBIT;
	}
	write_for(2, LIMIT_WRITE_BYTES, 16);
	for (id = 1; id <= LIMIT_VOTERS; id++) {
		assert_true(net.w->node[id].commit + 32 >
			    net.w->record.committed);
	}
	assert_int_equal(leader(), lead);
	drop_nodes();
}
