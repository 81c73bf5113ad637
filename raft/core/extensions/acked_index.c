/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/core/raft_internal.h"

static struct raft_pos later(struct raft_pos a, struct raft_pos b)
{
	return is_before(a, b) ? b : a;
}

/* --- The table ------------------------------------------------------------ */

/* Replace the acked index by another one of the same member, if that one is
 * further. */
static void merge(struct raft_acked_index *acked,
		  const struct raft_acked_index *other)
{
	if (other->pos.index == 0 || is_before(other->pos, acked->pos)) {
		return;
	}
	if (is_before(acked->pos, other->pos) || other->term > acked->term) {
		*acked = *other;
	}
}

static struct raft_acked_index stored(const struct raft *r, raft_id id)
{
	uint32_t i;

	for (i = 0; i < r->acked_indexes.count; i++) {
		if (r->acked_indexes.at[i].id == id) {
			return r->acked_indexes.at[i];
		}
	}
	return (struct raft_acked_index){};
}

/* Return the slot for the acked index of id. If the table is full, the acked
 * index of a former member is replaced. nullptr: there is none, which can only
 * happen if id is a former member itself. */
static struct raft_acked_index *place(struct raft *r, raft_id id)
{
	struct acked_indexes *n = &r->acked_indexes;
	struct raft_acked_index *free = nullptr;
	uint32_t i;

	for (i = 0; i < n->count; i++) {
		if (n->at[i].id == id) {
			return &n->at[i];
		}
		if (members_find(r, n->at[i].id) == nullptr) {
			free = &n->at[i];
		}
	}
	if (n->count < LIMIT_PEERS) {
		free = &n->at[n->count++];
	}
	if (free != nullptr) {
		*free = (struct raft_acked_index){.id = id};
	}
	return free;
}

static void take(struct raft *r, const struct raft_acked_index *other)
{
	struct raft_acked_index *acked;

	if (other->id == 0 || other->pos.index == 0) {
		return;
	}
	acked = place(r, other->id);
	if (acked != nullptr) {
		merge(acked, other);
	}
}

/* The acked index that follows from what a leader knows of a member. The term
 * of an entry below the log's base is unknown, so there is no acked index then.
 * acked_index_keep() has stored it before the compaction. */
static struct raft_acked_index acknowledged(const struct raft *r,
					    const struct raft_progress *p)
{
	struct raft_acked_index acked = {.id = p->id, .term = r->hard.term};
	raft_index index = p->match;

	if (members_is_self(r, p)) {
		index = r->commit < r->saves.index ? r->commit : r->saves.index;
	}
	acked.pos.term = runs_term(&r->runs, index);
	acked.pos.index = acked.pos.term != 0 ? index : 0;
	return acked;
}

struct raft_acked_index raft_acked_index_of(const struct raft *r, raft_id id)
{
	struct raft_acked_index acked = stored(r, id), now;
	uint32_t i;

	for (i = 0; r->role == RAFT_LEADER && i < r->peer_count; i++) {
		if (r->peer[i].id == id) {
			now = acknowledged(r, &r->peer[i]);
			merge(&acked, &now);
		}
	}
	return acked;
}

struct raft_pos raft_open_offer(const struct raft *r)
{
	struct raft_pos committed = {runs_term(&r->runs, r->commit), r->commit};
	struct raft_pos offer = r->acked_indexes.open_offer;

	if (r->early_commit.offered != 0) {
		offer = (struct raft_pos){r->hard.term,
					  r->early_commit.offered};
	}
	return is_before(committed, offer) ? offer : (struct raft_pos){};
}

void acked_index_keep(struct raft *r)
{
	struct raft_acked_index now;
	uint32_t i;

	CHECK(r->role == RAFT_LEADER);
	for (i = 0; i < r->peer_count; i++) {
		now = acknowledged(r, &r->peer[i]);
		take(r, &now);
	}
	r->acked_indexes.open_offer = raft_open_offer(r);
}

/* The leader has saved whatever it offers (early_commit.c, EC1). */
void acked_index_on_early_commit(struct raft *r)
{
	struct raft_acked_index acked = {
		.id = r->leader,
		.term = r->hard.term,
		.pos = {.term = r->hard.term, .index = r->commit},
	};

	take(r, &acked);
}

/* AI3: what has this node lost, if its log ends at `end`? */
static struct raft_pos lost_after(const struct raft *r, struct raft_pos end)
{
	struct raft_acked_index acked = stored(r, r->config.self);
	struct raft_pos held = later(r->acked_indexes.held, end);

	return acked.term >= r->acked_indexes.booted &&
			       is_before(held, acked.pos)
		       ? acked.pos
		       : (struct raft_pos){};
}

/* Entries that are not durable yet do not make up for a loss. */
static bool has_known_loss(const struct raft *r)
{
	return lost_after(r, save_durable_end(r)).index != 0;
}

/* A known loss must stay known after the next start, whatever its term is
 * (AI3). */
static struct raft_acked_index to_save(const struct raft *r, raft_id id)
{
	struct raft_acked_index acked = raft_acked_index_of(r, id);

	if (id == r->config.self && has_known_loss(r)) {
		acked.term = r->hard.term;
	}
	return acked;
}

size_t raft_acked_indexes(const struct raft *r,
			  struct raft_acked_index acked_indexes[LIMIT_PEERS])
{
	size_t count = 0;
	uint32_t i;

	for (i = 0; i < r->acked_indexes.count; i++) {
		acked_indexes[count++] = to_save(r, r->acked_indexes.at[i].id);
	}
	for (i = 0; i < r->peer_count && count < LIMIT_PEERS; i++) {
		struct raft_acked_index acked = to_save(r, r->peer[i].id);

		if (acked.id != 0 && stored(r, acked.id).id == 0) {
			acked_indexes[count++] = acked;
		}
	}
	return count;
}

/* --- Telling others (AI2) ------------------------------------------------- */

static raft_id whom_to_tell_of(struct raft *r, raft_id to)
{
	struct raft_progress *p = members_find(r, to);

	/* While a member is probed, it gets only its own acked index. */
	if (p == nullptr || p->state != PROGRESS_REPLICATE) {
		return to;
	}
	return r->peer[p->acked_indexes.cursor++ % r->peer_count].id;
}

void acked_index_attach(struct raft *r, struct raft_msg *m)
{
	switch (m->kind) {
	case RAFT_APPEND:
		if (m->last == m->pos.index) {
			m->acked_index = raft_acked_index_of(
				r, whom_to_tell_of(r, m->to));
		}
		break;
	case RAFT_PREVOTE:
	case RAFT_PREVOTE_REPLY:
	case RAFT_VOTE:
	case RAFT_VOTE_REPLY:
		m->acked_index = raft_acked_index_of(r, m->to);
		break;
	default:
		break;
	}
}

/* --- This node ------------------------------------------------------------ */

void acked_index_init(struct raft *r, const struct raft_boot *boot)
{
	size_t i;

	for (i = 0; i < boot->acked_index_count; i++) {
		take(r, &boot->acked_indexes[i]);
	}
	r->acked_indexes.booted = r->hard.term;
	r->acked_indexes.held = runs_last_pos(&r->runs);
}

/* Even entries that are not durable count as held: their save goes on, and
 * releases their acknowledgment. But they must not end a known loss, because a
 * crash would take them away again. */
void acked_index_before_truncation(struct raft *r)
{
	if (!has_known_loss(r)) {
		r->acked_indexes.held =
			later(r->acked_indexes.held, runs_last_pos(&r->runs));
	}
}

struct raft_pos acked_index_lost(const struct raft *r)
{
	return lost_after(r, runs_last_pos(&r->runs));
}

/* AI5. The only voter is excepted, because it would lead without any majority
 * having chosen its history. */
bool acked_index_disregards(const struct raft *r, raft_id id)
{
	return id != 0 && id == r->divergence.suspect &&
	       !members_is_lone_voter(r);
}

/* The position that a log must reach to get this node's vote (AI3, AI5). */
static struct raft_pos required(const struct raft *r)
{
	const struct acked_indexes *n = &r->acked_indexes;
	struct raft_pos lost = acked_index_lost(r);

	return acked_index_disregards(r, n->source) &&
			       is_before(n->of_others, lost)
		       ? n->of_others
		       : lost;
}

bool acked_index_accepts_log(const struct raft *r, struct raft_pos pos)
{
	return !is_before(pos, required(r));
}

/* `from` names pos as this node's acked index, which is not stored yet. */
static void note_source(struct raft *r, raft_id from, struct raft_pos pos)
{
	struct acked_indexes *n = &r->acked_indexes;
	struct raft_pos known = stored(r, r->config.self).pos;

	if (from == n->source) {
		return;
	}
	if (is_before(known, pos)) {
		n->source = from;
		n->of_others = later(n->of_others, known);
	} else {
		n->of_others = later(n->of_others, pos);
	}
}

void acked_index_hear(struct raft *r, raft_id from,
		      const struct raft_acked_index *acked)
{
	struct raft_acked_index heard = *acked;
	struct raft_pos needed;

	if (heard.id == r->config.self && heard.pos.index != 0) {
		note_source(r, from, heard.pos);
	}
	/* A further acked index replaces the one that shows a known loss. It
	 * must show the loss too, even if its term is from before this start. */
	if (heard.id == r->config.self && has_known_loss(r) &&
	    heard.term < r->acked_indexes.booted) {
		heard.term = r->acked_indexes.booted;
	}
	take(r, &heard);
	voter_wait_on_acked_index(r);
	/* This node may be a candidate or even the leader, because the memory
	 * of a machine can be restored together with its disk. Such a leader
	 * would append entries that contradict what it had appended in the same
	 * term. */
	needed = r->role == RAFT_LEADER ? acked_index_lost(r) : required(r);
	if (r->role != RAFT_FOLLOWER &&
	    is_before(runs_last_pos(&r->runs), needed)) {
		election_follow(r, r->hard.term, 0, RAFT_BECAUSE_WENT_BACK);
	}
}

/* The cluster has gone on without these entries (divergence.c), so no log may
 * ever reach them, and AI3 would cost this node its vote for good. */
void acked_index_void(struct raft *r, const struct raft_acked_index *acked)
{
	struct raft_pos lost = acked_index_lost(r);

	if (lost.index != 0 && acked->id == r->config.self &&
	    lost.term == acked->pos.term && lost.index == acked->pos.index) {
		*place(r, acked->id) =
			(struct raft_acked_index){.id = acked->id};
		voter_wait_on_void_loss(r);
	}
}
