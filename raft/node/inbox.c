/* SPDX-License-Identifier: Apache-2.0 */
/* inbox.c - requests of other threads to the event loop.
 *
 * Numbers that can only rise are atomics, and lists are protected by the mutex.
 * inbox_poke() wakes the loop for all of them. `poked` saves the system
 * call if the loop has been woken and has not looked yet. The loop clears it
 * before it reads anything, so whatever is stored later wakes it again. */
#include <string.h>

#include "base/address.h"
#include "base/log.h"
#include "base/mem.h"
#include "raft/node/node_internal.h"
#include "raft/node/transfer/snap.h"

enum { FULL_BYTES = 2 * LIMIT_SEGMENT_BYTES }; /* free space for the saver */
/* Limit for messages of node_send() that wait. */
enum { SEND_BYTES_MAX = 4 << 20 };

void inbox_init(struct inbox *inbox)
{
	CHECK(pthread_mutex_init(&inbox->mutex, nullptr) == 0);
	inbox->sends_end = &inbox->sends;
}

void inbox_deinit(struct inbox *inbox)
{
	while (inbox->sends != nullptr) {
		struct inbox_send *first = inbox->sends;

		inbox->sends = first->next;
		mem_free(first);
	}
	while (inbox->changes != nullptr) {
		struct inbox_change *first = inbox->changes;

		inbox->changes = first->next;
		mem_free(first);
	}
	mem_free(inbox->reads);
	CHECK(pthread_mutex_destroy(&inbox->mutex) == 0);
}

void inbox_poke(struct node *n)
{
	if (!atomic_exchange(&n->inbox.poked, true) &&
	    n->loop.poller != nullptr) {
		poller_wake(n->loop.poller);
	}
}

/* --- From any thread ------------------------------------------------------ */

void node_wake(struct node *n)
{
	atomic_store(&n->inbox.proposals, true);
	inbox_poke(n);
}

void node_applied(struct node *n, raft_index index)
{
	atomic_store(&n->inbox.applied, index);
	/* Only a delivery that has reached its limit waits for this. Otherwise
	 * the loop reads it in its next iteration, which a heartbeat causes at
	 * the latest. */
	if (atomic_exchange(&n->inbox.stalled, false)) {
		inbox_poke(n);
	}
}

void node_flushed(struct node *n, raft_index index)
{
	atomic_store(&n->inbox.flushed, index);
}

void node_hand_over(struct node *n, raft_id to)
{
	atomic_store(&n->inbox.hand_over, to);
	inbox_poke(n);
}

void node_read_index(struct node *n, uint64_t ticket, bool lease)
{
	struct inbox *inbox = &n->inbox;

	pthread_mutex_lock(&inbox->mutex);
	inbox->reads = mem_grow(inbox->reads, &inbox->read_capacity,
				inbox->read_count + 1, sizeof *inbox->reads);
	inbox->reads[inbox->read_count++] =
		(struct inbox_read){.ticket = ticket, .lease = lease};
	pthread_mutex_unlock(&inbox->mutex);
	inbox_poke(n);
}

void node_send(struct node *n, raft_id to, struct bytes message)
{
	struct inbox *inbox = &n->inbox;
	struct inbox_send *send;

	CHECK(message.size > 0 && message.size <= WIRE_OPAQUE_BYTES_MAX);
	send = mem_alloc(sizeof *send + message.size);
	*send = (struct inbox_send){.to = to, .size = message.size};
	memcpy(send->data, message.data, message.size);

	pthread_mutex_lock(&inbox->mutex);
	if (inbox->send_bytes + send->size <= SEND_BYTES_MAX) {
		*inbox->sends_end = send;
		inbox->sends_end = &send->next;
		inbox->send_bytes += send->size;
		send = nullptr;
	}
	pthread_mutex_unlock(&inbox->mutex);
	mem_free(send); /* the message is lost if the limit is reached */
	inbox_poke(n);
}

static bool fill(char *to, size_t to_size, const char *from)
{
	if (from != nullptr && strlen(from) >= to_size) {
		return false;
	}
	name_copy(to, to_size, from != nullptr ? from : "");
	return true;
}

int node_change(struct node *n, uint64_t ticket,
		const struct member_change *change)
{
	struct inbox *inbox = &n->inbox;
	struct inbox_change *asked = mem_zalloc(sizeof *asked);
	struct wire_change *to = &asked->change;

	CHECK(ticket != 0);
	to->ticket = ticket;
	to->kind = change->kind;
	to->stay = change->stay;
	if (!fill(to->name, sizeof to->name, change->name) ||
	    !fill(to->old, sizeof to->old, change->old) ||
	    !fill(to->address, sizeof to->address, change->address) ||
	    !wire_change_valid(to)) {
		mem_free(asked);
		return STATUS_INVALID;
	}
	pthread_mutex_lock(&inbox->mutex);
	asked->next = inbox->changes;
	inbox->changes = asked;
	pthread_mutex_unlock(&inbox->mutex);
	inbox_poke(n);
	return 0;
}

/* --- From the saver ------------------------------------------------------- */

void inbox_saved(void *context, raft_seq seq)
{
	struct node *n = context;

	atomic_store(&n->inbox.saved, seq);
	atomic_store(&n->inbox.poked, true); /* an iteration follows */
}

void inbox_cut(void *context, struct raft_pos base)
{
	struct node *n = context;

	pthread_mutex_lock(&n->inbox.mutex);
	n->inbox.base = base;
	pthread_mutex_unlock(&n->inbox.mutex);
	inbox_poke(n);
}

/* To the core a full disk looks like a stalled one. Releasing a part of the
 * reserve may let the save succeed. */
bool inbox_full(void *context)
{
	struct node *n = context;

	return reserve_refused(&n->files.reserve, FULL_BYTES);
}

/* --- On the loop ---------------------------------------------------------- */

static void read_one(struct node *n, const struct inbox_read *read)
{
	struct raft_event ev = {
		.kind = RAFT_EV_READ,
		.read = {.ticket = read->ticket, .lease = read->lease},
	};
	int rc = n->core != nullptr ? driver_step(n, &ev) : STATUS_NOT_LEADER;

	if (rc != 0) {
		n->client->read_done(n->context, read->ticket, 0, rc);
	}
}

static void send_one(struct node *n, const struct inbox_send *send)
{
	struct peer *p = peers_by_id(n, send->to);
	struct conn *conn = p != nullptr ? peer_send_conn(p) : nullptr;
	size_t start;

	if (send->to == n->identity.self) {
		n->client->message(n->context, send->to,
				   bytes_of(send->data, send->size));
	} else if (conn != nullptr &&
		   conn_queued(conn) < CONN_OUT_BYTES_MAX / 2) {
		buffer_append(conn_frame(conn, &start), send->data, send->size);
		conn_send(conn, start, WIRE_OPAQUE);
	}
}

/* A leader accepts no proposals while it hands over. So do not hand over to a
 * voter that first has to catch up. */
static void hand_over(struct node *n, raft_id to)
{
	struct raft_event ev = {.kind = RAFT_EV_TRANSFER, .transfer = {to}};
	struct raft_peer_status status;

	if (to == 0 || n->core == nullptr ||
	    raft_peer(n->core, to, &status) != 0 || status.heard == 0 ||
	    n->now - status.heard >= n->options.core.election_ms ||
	    (status.match + HAND_OVER_ENTRIES < n->raft.commit &&
	     !leader_members_keeps_up(n, to))) {
		return;
	}
	if (driver_step(n, &ev) == 0) {
		log_info("handing over to %s", peers_name_of(n, to));
	}
}

void inbox_compacted(struct node *n, struct raft_pos base)
{
	struct raft_event ev = {
		.kind = RAFT_EV_COMPACTED,
		.compacted = {.index = base.index, .term = base.term},
	};

	/* The whole log is dropped when a snapshot is loaded, so a cut that was
	 * in progress no longer matters. */
	if (base.index <= n->base || n->core == nullptr || n->raft.loading) {
		return;
	}
	n->base = base.index;
	log_info("log cut base=%llu", (unsigned long long)base.index);
	(void)driver_step(n, &ev);
}

void inbox_process(struct node *n)
{
	struct inbox *inbox = &n->inbox;
	struct inbox_read *reads;
	struct inbox_send *sends, *next;
	struct inbox_change *changes;
	struct raft_pos base;
	size_t read_count;

	n->loop.dirty = true;
	pthread_mutex_lock(&inbox->mutex);
	reads = inbox->reads;
	read_count = inbox->read_count;
	inbox->reads = nullptr;
	inbox->read_count = inbox->read_capacity = 0;
	sends = inbox->sends;
	inbox->sends = nullptr;
	inbox->sends_end = &inbox->sends;
	inbox->send_bytes = 0;
	changes = inbox->changes;
	inbox->changes = nullptr;
	base = inbox->base;
	pthread_mutex_unlock(&inbox->mutex);

	if (n->core != nullptr) {
		driver_saved(n, atomic_load(&inbox->saved));
	}
	inbox_compacted(n, base);
	hand_over(n, atomic_exchange(&inbox->hand_over, 0));
	snap_collect(n);
	for (size_t i = 0; i < read_count; i++) {
		read_one(n, &reads[i]);
	}
	mem_free(reads);
	while (changes != nullptr) {
		struct inbox_change *first = changes;

		changes = first->next;
		member_request_add(n, &first->change);
		mem_free(first);
	}
	for (; sends != nullptr; sends = next) {
		next = sends->next;
		send_one(n, sends);
		mem_free(sends);
	}
}
