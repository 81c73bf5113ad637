/* SPDX-License-Identifier: Apache-2.0 */
/* propose.c - the route of proposals: append them here, or forward them to the
 * leader.
 *
 *   NP1  What was forwarded is not forwarded again. A receiver that does not
 *        lead refuses it.
 *   NP2  A route is a triple of term, leader and link. Whenever it changes, the
 *        client is told that the route is closed, and then that the new one is
 *        open, if there is one. Proposals on the old route may be lost, so they
 *        are offered again.
 *   NP3  A refusal that cannot be sent waits for a connection. If the link that
 *        it answers ends first, its proposals are offered again because of NP2.
 *   NP4  All proposals that wait at the end of a loop iteration, own and
 *        forwarded ones, become one event, unless NP6 holds them back.
 *   NP5  A follower limits the bytes that it has forwarded and not seen
 *        committed. A leader that gets more than it can commit refuses them,
 *        and if all of them were offered again, the load would only grow.
 *   NP6  While the leader saves a small group of entries, the next group
 *        gathers. It could not be saved sooner, and now it also shares its
 *        messages. If the save lasts over GATHER_MS, the followers get the
 *        group anyway. */
#include <sys/param.h>

#include "base/address.h"
#include "base/clock.h"
#include "raft/node/node_internal.h"

enum { EVENTS_MAX = 4 }; /* in one loop iteration, to keep it short */

/* --- The route ------------------------------------------------------------ */

static struct conn *leader_conn(struct node *n)
{
	struct peer *p = peers_by_id(n, n->raft.leader);

	return p != nullptr && peer_link(p) != 0 ? peer_send_conn(p) : nullptr;
}

static void open_route(struct node *n, bool open)
{
	n->route.open = open;
	n->route.ahead = 0;
	n->route.reopen = 0;
	n->client->route(n->context, open);
	if (open) {
		atomic_store(&n->inbox.proposals, true);
	}
}

/* Close the route for a while, although it has not changed. */
static void pause_route(struct node *n, raft_ms delay)
{
	if (n->route.open) {
		open_route(n, false);
	}
	n->route.reopen = clock_ms() + delay;
}

static uint64_t link_to(struct node *n, raft_id leader)
{
	struct peer *p = peers_by_id(n, leader);

	if (node_leads(n)) {
		return 1; /* the leader itself: always there, never changes */
	}
	return p != nullptr ? peer_link(p) : 0;
}

/* A follower forgets its leader if heartbeats wait behind data that TCP has to resend. No
 * proposal is lost then, so the route stays for a moment. Nothing new is forwarded on it. */
static raft_id leader_of_route(struct node *n)
{
	const struct peer *p = peers_by_id(n, n->route.leader);
	raft_ms moved;

	if (node_leads(n)) {
		return n->identity.self;
	}
	if (n->raft.leader != 0 || n->raft.term != n->route.term ||
	    p == nullptr || peer_link(p) == 0) {
		return n->raft.leader;
	}
	moved = MIN(MAX(p->in->part_moved, p->out->part_moved), node_led(n));
	return moved != 0 && n->now < moved + 4 * (raft_ms)n->options.core
							       .election_ms
		       ? n->route.leader
		       : 0;
}

static void update_route(struct node *n)
{
	struct route *route = &n->route;
	raft_id leader = leader_of_route(n);
	uint64_t link = link_to(n, leader);

	if (route->term != n->raft.term || route->leader != leader ||
	    route->link != link) {
		route->term = n->raft.term;
		route->leader = leader;
		route->link = link;
		references_on_new_route(&n->references);
		open_route(n, false);
		if (link != 0) {
			open_route(n, true);
		}
	} else if (route->reopen != 0 && clock_ms() >= route->reopen) {
		open_route(n, true);
	}
}

/* --- Leading -------------------------------------------------------------- */

static void reset_batch(struct node *n)
{
	struct proposal_batch *batch = &n->batch;

	for (size_t i = 0; i < batch->count; i++) {
		entry_unref(batch->entries[i]);
	}
	batch->count = batch->bytes = batch->own = 0;
	batch->is_awaited_here = false;
	for (size_t i = 0; i < n->links.peer_count; i++) {
		n->links.peers[i]->batched = false;
	}
}

/* Without the refusal, the sender would learn nothing before its deadline. */
static void send_refusal(struct peer *p)
{
	struct conn *conn = peer_send_conn(p);
	size_t start;

	if (conn != nullptr && p->owed) {
		p->owed = false;
		wire_encode_refused(conn_frame(conn, &start), &p->refused);
		conn_send(conn, start, WIRE_REFUSED);
	}
}

static void refuse(struct node *n, struct peer *p, int reason)
{
	p->owed = true;
	p->refused = (struct wire_refused){
		.reason =
			reason == STATUS_FULL ? STATUS_FULL : STATUS_NOT_LEADER,
		.term = n->raft.term,
		.leader = n->raft.leader,
	};

	send_refusal(p);
}

/* Tell the core who waits for the batch, whose origins ev has already. */
static void name_proposer(const struct node *n, struct raft_event *ev)
{
	size_t members = ev->propose.origin_count;

	if (n->batch.is_awaited_here) {
		ev->propose.proposer = members == 0 ? n->identity.self : 0;
	} else {
		ev->propose.proposer =
			members == 1 ? ev->propose.origins[0] : 0;
		ev->propose.is_background = members == 0;
	}
}

/* Put a no-op before the batch if its stamps need one. A full batch leaves that to the
 * next. */
static void bridge_stamps(struct node *n)
{
	struct proposal_batch *batch = &n->batch;
	struct stamper_time time = driver_read_clocks();

	if (!node_leads(n) || batch->count == LIMIT_MESSAGE_ENTRIES ||
	    !stamper_wants_noop(&n->stamper, &time)) {
		return;
	}
	for (size_t i = batch->count++; i > 0; i--) {
		batch->entries[i] = batch->entries[i - 1];
		batch->sizes[i] = batch->sizes[i - 1];
	}
	batch->entries[0] = entry_new(ENTRY_NOOP, nullptr, 0);
	batch->sizes[0] = 0;
}

/* Propose the collected entries. If the core refuses them, every node that has
 * entries among them is told. */
static void propose_batch(struct node *n)
{
	struct proposal_batch *batch = &n->batch;
	raft_id origins[COUNT_OF(n->links.peers)];
	struct raft_event ev = {
		.kind = RAFT_EV_PROPOSE,
		.propose = {.sizes = batch->sizes, .origins = origins},
	};
	int rc;

	if (batch->count == 0) {
		return;
	}
	bridge_stamps(n);
	ev.propose.count = batch->count;
	for (size_t i = 0; i < n->links.peer_count; i++) {
		if (n->links.peers[i]->batched) {
			origins[ev.propose.origin_count++] =
				n->links.peers[i]->member.id;
		}
	}
	name_proposer(n, &ev);
	rc = driver_step(n, &ev);
	n->route.gather_until =
		batch->bytes < GATHER_BYTES ? n->now + GATHER_MS : 0;
	for (size_t i = 0; rc != 0 && i < n->links.peer_count; i++) {
		if (n->links.peers[i]->batched) {
			refuse(n, n->links.peers[i], rc);
		}
	}
	if (rc != 0 && batch->own > 0) {
		pause_route(n, REOPEN_FULL_MS);
	}
	reset_batch(n);
}

/* Return how many bytes the leader may still accept, in addition to the
 * batch. */
static uint64_t acceptable_bytes(const struct node *n)
{
	uint64_t used = n->raft.uncommitted_bytes + n->batch.bytes;
	uint64_t most = n->options.core.uncommitted_bytes;

	return used < most ? most - used : 0;
}

/* n->scratch.message is a PROPOSE of p. Its entries are added to the batch of
 * this iteration. */
void propose_receive(struct node *n, struct peer *p)
{
	const struct wire_message *m = &n->scratch.message;
	struct proposal_batch *batch = &n->batch;

	if (!node_leads(n)) {
		refuse(n, p,
		       STATUS_NOT_LEADER); /* it is not forwarded again (NP1) */
		return;
	}
	if (batch->count + m->count > LIMIT_MESSAGE_ENTRIES ||
	    batch->bytes + m->payload_bytes > n->options.core.message_bytes) {
		propose_batch(n);
	}
	if (acceptable_bytes(n) < m->payload_bytes) {
		refuse(n, p, STATUS_FULL);
		return;
	}
	for (size_t i = 0; i < m->count; i++) {
		struct entry *e =
			entry_new(ENTRY_COMMAND, m->entries[i].data.data,
				  m->entries[i].data.size);

		references_note(&n->references, e, p->member.id,
				m->entries[i].digest);
		batch->sizes[batch->count] = e->size;
		batch->entries[batch->count++] = e;
	}
	batch->bytes += m->payload_bytes;
	p->batched = true;
	n->loop.dirty = true;
}

/* Add proposals of this node's client to the batch, and return how many there
 * were. */
static size_t take(struct node *n, size_t bytes_max)
{
	struct proposal_batch *batch = &n->batch;
	size_t count_max = LIMIT_MESSAGE_ENTRIES - batch->count;
	struct entry **into = batch->entries + batch->count;
	size_t count = n->client->take(n->context, into, count_max, bytes_max);

	CHECK(count <= count_max);
	for (size_t i = 0; i < count; i++) {
		batch->sizes[batch->count + i] = into[i]->size;
		batch->bytes += into[i]->size;
		batch->is_awaited_here |= !into[i]->is_background;
	}
	batch->count += count;
	batch->own += count;
	return count;
}

/* Return how many bytes still fit into this event, which must fit into one save
 * and one message. */
static size_t batch_free_bytes(const struct node *n)
{
	size_t most = n->options.core.message_bytes;
	uint64_t free = acceptable_bytes(n);

	if (n->batch.count == LIMIT_MESSAGE_ENTRIES || n->batch.bytes >= most ||
	    (free < LIMIT_ENTRY_BYTES && n->raft.uncommitted_bytes > 0)) {
		return 0;
	}
	most -= n->batch.bytes;
	return free < most ? (size_t)free : most;
}

/* While the leader saves a small group of entries, the next group gathers (NP6). */
static bool is_gathering(struct node *n)
{
	bool is =
		n->raft.saved < n->raft.last && n->now < n->route.gather_until;

	n->route.is_gathering =
		is && (n->batch.count > 0 || atomic_load(&n->inbox.proposals));
	return is;
}

static void lead(struct node *n)
{
	if (is_gathering(n)) {
		return;
	}
	for (size_t i = 0; i < EVENTS_MAX; i++) {
		size_t bytes = n->route.open ? batch_free_bytes(n) : 0;

		if (bytes > 0 && atomic_exchange(&n->inbox.proposals, false) &&
		    take(n, bytes) > 0) {
			/* There may be more, so ask again until there are
			 * none. */
			atomic_store(&n->inbox.proposals, true);
		}
		if (n->batch.count == 0) {
			return;
		}
		propose_batch(n);
		if (!node_leads(n)) {
			return;
		}
	}
	if (atomic_load(&n->inbox.proposals) && acceptable_bytes(n) > 0) {
		inbox_poke(n);
	}
}

/* --- Following ------------------------------------------------------------ */

/* Return the digests to send with the batch. They never pay on loopback, even if the machine
 * is too busy for a measurement to show that (references.h, RF4). */
static const uint8_t *const *offer_references(struct node *n,
					      const struct peer *leader)
{
	if (n->batch.bytes < n->references.bytes_min ||
	    address_is_loopback(leader->dialed)) {
		return nullptr;
	}
	references_offer(&n->references, n->batch.entries, n->batch.count,
			 n->scratch.digests);
	return n->scratch.digests;
}

static void forward(struct node *n)
{
	struct proposal_batch *batch = &n->batch;
	struct conn *conn;
	size_t start;

	for (size_t i = 0; i < EVENTS_MAX; i++) {
		conn = leader_conn(n);
		/* Too much is forwarded and not yet committed (NP5). */
		if (conn == nullptr || conn_is_full(conn) ||
		    n->route.ahead >= FORWARD_BYTES_MAX ||
		    !atomic_exchange(&n->inbox.proposals, false)) {
			return;
		}
		if (take(n, n->options.core.message_bytes) == 0) {
			return;
		}
		atomic_store(&n->inbox.proposals, true);
		wire_encode_propose(conn_frame(conn, &start), n->raft.term,
				    batch->entries, batch->count,
				    offer_references(n, conn->peer));
		n->route.ahead += batch->bytes;
		reset_batch(n);
		conn_send_data(conn, start, WIRE_PROPOSE);
	}
	inbox_poke(n);
}

void propose_delivered(struct node *n, uint64_t bytes)
{
	struct route *r = &n->route;

	r->ahead -= bytes < r->ahead ? bytes : r->ahead;
}

/* n->scratch.message is a REFUSED of p. */
void propose_refused(struct node *n, struct peer *p)
{
	const struct wire_refused *refused = &n->scratch.message.refused;

	if (n->core == nullptr || !n->route.open ||
	    n->route.leader != p->member.id || refused->term < n->route.term) {
		return; /* the refused route does not exist any more */
	}
	n->loop.dirty = true;
	pause_route(n, refused->reason == STATUS_FULL ? REOPEN_FULL_MS
						      : REOPEN_REFUSED_MS);
}

void propose_iterate(struct node *n)
{
	for (size_t i = 0; i < n->links.peer_count; i++) {
		send_refusal(n->links.peers[i]);
	}
	references_sweep(&n->references);
	n->route.is_gathering = false;
	update_route(n);
	if (node_leads(n)) {
		lead(n);
	} else {
		/* These were received while this node led. */
		propose_batch(n);
		if (n->route.open) {
			forward(n);
		}
	}
	update_route(n); /* the core may have changed its role */
}

void propose_deinit(struct node *n)
{
	references_deinit(&n->references);
	reset_batch(n);
}
