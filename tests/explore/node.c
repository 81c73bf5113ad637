/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/explore/node.h"

#include <stdlib.h>
#include <string.h>

#include "tests/explore/image.h"
#include "tests/explore/packet.h"
#include "tests/explore/rewind.h"

enum {
	NODE_BYTES_MAX = IMAGE_BYTES_MAX + sizeof(struct rest),
};

void node_config(const struct bounds *bounds, raft_id self,
		 struct raft_config *config)
{
	*config = (struct raft_config){
		.self = self,
		.heartbeat_ms = IMAGE_HEARTBEAT_MS,
		.election_ms = IMAGE_ELECTION_MS,
		.lease_ms = IMAGE_ELECTION_MS / 2,
		.disk_stall_ms = 1 << 30, /* stalls are not modelled */
		.message_entries = bounds->entries,
		.message_bytes = LIMIT_MESSAGE_BYTES,
		.inflight_messages = LOG_MAX,
		.inflight_bytes = LIMIT_INFLIGHT_BYTES,
		.uncommitted_bytes = LIMIT_UNCOMMITTED_BYTES,
	};
}

void node_boot(struct model *m, raft_id self, bool fresh)
{
	const struct disk *d = &m->rest.disk;
	struct raft_run runs[LOG_MAX];
	static const uint32_t sizes[LOG_MAX];
	struct raft_config config;
	struct raft_boot boot = {
		.now = m->now,
		.hard = d->hard,
		.members.voter_count = rewind_known_voters(m),
		.runs = runs,
		.sizes = sizes,
		.size_count = d->last,
		.commit = d->commit,
		.applied = d->commit,
		.fresh = fresh,
		.old = d->is_old != 0,
		.acked_indexes = m->notes,
		.acked_index_count = NODES_MAX,
		.repair = d->is_repairing != 0 ? d->repair : 0,
	};
	raft_index i;

	for (i = 1; i <= boot.members.voter_count; i++) {
		boot.members.voters[i - 1] = i;
	}
	for (i = 1; i <= d->last; i++) {
		raft_term term = log_term(d->log, i);

		if (boot.run_count == 0 ||
		    runs[boot.run_count - 1].term != term) {
			runs[boot.run_count++].term = term;
		}
		runs[boot.run_count - 1].last = i;
	}
	node_config(&m->bounds, self, &config);
	raft_init(m->core, &config, &boot);
	m->rest.met = 0;
	m->rest.pending_count = 0;
	m->rest.held_count = 0;
}

/* --- As bytes ------------------------------------------------------------- */

static size_t put(unsigned char *bytes, size_t used, const void *from,
		  size_t size)
{
	CHECK(used + size <= NODE_BYTES_MAX);
	memcpy(bytes + used, from, size);
	return used + size;
}

static uint16_t rank_of(const struct model *m)
{
	const struct raft *r = m->core;
	uint32_t i, rank = (uint32_t)r->hard.term * 64;
	struct raft_pos pos = runs_last_pos(&r->runs);

	rank += m->rest.disk.is_restored * 2048u +
		(uint32_t)__builtin_popcountll(m->rest.met);
	if (r->role == RAFT_LEADER) {
		rank += 16;
		for (i = 0; i < r->peer_count; i++) {
			rank += (uint32_t)r->peer[i].match +
				(r->peer[i].state == PROGRESS_REPLICATE ? 2u
									: 0u);
		}
	} else if (r->role == RAFT_CANDIDATE) {
		rank += 8;
		for (i = 0; i < r->peer_count; i++) {
			rank += r->peer[i].answer != PROGRESS_SILENT;
		}
	} else {
		rank += (r->hard.vote == r->config.self ? 24u
			 : r->hard.vote != 0		? 8u
							: 0u) +
			(r->leader != 0 ? 4u : 0u);
	}
	rank += (uint32_t)(pos.term * 24 + pos.index * 2 + r->commit * 2);
	return (uint16_t)rank;
}

/* Ask the core about each log, for a term that it has not seen. The flag `transfer` skips
 * the promises to a leader, which end by themselves. */
static void see_refusals(const struct raft *r, struct sight *s)
{
	struct raft_msg vote = {
		.kind = RAFT_VOTE, .term = TERMS_MAX + 1, .transfer = true};

	for (raft_term term = 0; term <= TERMS_MAX; term++) {
		for (raft_index index = 0; index <= LOG_MAX; index++) {
			vote.pos = (struct raft_pos){term, index};
			if (election_judge(r, &vote) != RAFT_VETO_NONE) {
				s->refuses[term] |= (uint16_t)(1u << index);
			}
		}
	}
}

static void see(struct model *m)
{
	struct sight *s = pool_take(&m->sights, sizeof(*s));
	const struct raft *r = m->core;
	uint32_t i;

	s->log = image_log(r);
	s->last = (uint8_t)runs_last(&r->runs);
	s->disk = m->rest.disk.log;
	s->disk_last = (uint8_t)m->rest.disk.last;
	s->commit = (uint8_t)r->commit;
	s->term = (uint8_t)r->hard.term;
	s->disk_term = (uint8_t)m->rest.disk.hard.term;
	s->rank = rank_of(m);
	s->is_leader = r->role == RAFT_LEADER;
	s->read_index = s->is_leader ? (uint8_t)read_index_now(r) : 0;
	s->is_candidate = r->role == RAFT_CANDIDATE;
	s->is_restored = m->rest.disk.is_restored != 0;
	s->is_repairing = m->rest.disk.is_repairing != 0;
	s->was_damaged = m->rest.disk.repair != 0;
	if (s->is_restored || s->was_damaged) {
		see_refusals(r, s);
	}
	if (rewind_is_connecting(m)) {
		memset(s->refuses, 0xff, sizeof(s->refuses));
	}
	/* After a crash, the node needs the same greetings again. */
	s->met = m->bounds.crashes == 0 ? (uint8_t)m->rest.met : 0;
	s->led = (uint8_t)m->rest.disk.led;
	for (i = 0; i < r->peer_count && s->is_leader; i++) {
		s->match[i] = (uint8_t)r->peer[i].match;
	}
}

/* Held actions are a set. The order in which the core emitted them does not
 * matter. */
static int compare(const void *a, const void *b)
{
	const struct held *x = a, *y = b;

	if (x->after != y->after) {
		return x->after < y->after ? -1 : 1;
	}
	if (x->packet != y->packet) {
		return x->packet < y->packet ? -1 : 1;
	}
	return x->index < y->index ? -1 : x->index > y->index;
}

static uint32_t store(struct model *m)
{
	unsigned char bytes[NODE_BYTES_MAX];
	unsigned char core[IMAGE_BYTES_MAX];
	struct rest *rest = &m->rest;
	uint32_t before = m->nodes.count, node;
	size_t used = 0;

	qsort(rest->held, rest->held_count, sizeof(rest->held[0]), compare);

	used = put(bytes, used, rest, offsetof(struct rest, pending));
	used = put(bytes, used, rest->pending,
		   rest->pending_count * sizeof(rest->pending[0]));
	used = put(bytes, used, rest->held,
		   rest->held_count * sizeof(rest->held[0]));
	used = put(bytes, used, core, image_store(m->image, m->core, core));
	node = intern_add(&m->nodes, bytes, used);
	if (m->nodes.count > before) {
		see(m);
	}
	return node;
}

uint32_t node_store(struct model *m)
{
	struct rest *rest = &m->rest;
	raft_seq fell = image_settle(m->core, &m->bounds, &rest->disk);
	uint32_t i;

	if (m->bounds.rewinds > 0 && m->core->role == RAFT_LEADER) {
		rest->disk.led |= 1u << m->core->hard.term;
	}
	for (i = 0; i < rest->pending_count; i++) {
		rest->pending[i].seq -= fell;
	}
	for (i = 0; i < rest->held_count; i++) {
		rest->held[i].after -= fell;
	}
	return store(m);
}

void node_load(struct model *m, uint32_t node)
{
	size_t size;
	const unsigned char *bytes = intern_at(&m->nodes, node, &size);
	struct rest *rest = &m->rest;

	memcpy(rest, bytes, offsetof(struct rest, pending));
	bytes += offsetof(struct rest, pending);
	memcpy(rest->pending, bytes,
	       rest->pending_count * sizeof(rest->pending[0]));
	bytes += rest->pending_count * sizeof(rest->pending[0]);
	memcpy(rest->held, bytes, rest->held_count * sizeof(rest->held[0]));
	bytes += rest->held_count * sizeof(rest->held[0]);
	image_load(m->image, bytes, m->core);
	m->now = IMAGE_NOW;
}

/* --- Booted and permuted nodes -------------------------------------------- */

uint32_t node_started(struct model *m, raft_id self, bool fresh)
{
	struct {
		raft_id self;
		uint64_t fresh;
		struct disk disk, copy;
		uint64_t has_copy;
		struct raft_acked_index notes[NODES_MAX];
	} key = {self, fresh, m->rest.disk, m->rest.copy, m->rest.has_copy,
		 {{}}};
	uint32_t before = m->disks.count, number;
	uint32_t *boots;

	memcpy(key.notes, m->notes, sizeof(key.notes));
	number = intern_add(&m->disks, &key, sizeof(key));
	if (m->disks.count > before) {
		boots = pool_take(&m->boots, sizeof(uint64_t));
		m->now = IMAGE_NOW;
		node_boot(m, self, fresh);
		boots[0] = node_store(m);
	}
	boots = (uint32_t *)(void *)m->boots.base;
	return boots[(size_t)number * 2];
}

static uint64_t set_reorder(uint64_t set, const struct order *o)
{
	uint64_t moved = 0;
	raft_id id;

	for (id = 1; id <= NODES_MAX; id++) {
		moved |= (set >> id & 1) << o->to[id];
	}
	return moved;
}

uint32_t node_reorder(struct model *m, uint32_t node, uint32_t order)
{
	uint32_t *value = ordered_at(m, ORDERED_NODE, node, order);
	const struct order *o = &m->order[order];
	struct rest *rest = &m->rest;
	uint32_t i, moved;

	if (*value != 0) {
		return *value;
	}
	node_load(m, node);
	image_reorder(m->core, o);
	rest->disk.hard.vote = o->to[rest->disk.hard.vote];
	rest->copy.hard.vote = o->to[rest->copy.hard.vote];
	rest->met = set_reorder(rest->met, o);
	for (i = 0; i < rest->pending_count; i++) {
		rest->pending[i].hard.vote = o->to[rest->pending[i].hard.vote];
	}
	for (i = 0; i < rest->held_count; i++) {
		if (rest->held[i].packet != 0) {
			rest->held[i].packet =
				packet_reorder(m, rest->held[i].packet, order);
		}
	}
	moved = store(m);
	*ordered_at(m, ORDERED_NODE, node, order) = moved;
	return moved;
}

const struct sight *node_sight(const struct model *m, uint32_t node)
{
	return (const struct sight *)(const void *)m->sights.base + node;
}
