/* SPDX-License-Identifier: Apache-2.0 */
/* acked_index.c - protects the cluster from a voter whose disk has gone back in
 * time.
 *
 * Raft relies on voters that remember their promises. A machine that is
 * restored from an image has forgotten the newest ones, and its own files do
 * not show it. But the other members remember. Each member keeps an acked index
 * for every member: the furthest log position that this member is known to have
 * acknowledged, and the term in which it did so. Positions are compared as
 * elections compare logs, by term and then by index.
 *
 *   AI1  An acked index only rises. A leader records what members acknowledge
 *        to it. Its own acked index is what is committed and durable on its own
 *        disk. A follower that commits early records that for its leader, which
 *        may never learn of the commit (early_commit.c). An acked index that
 *        came from a diverged node is dropped.
 *   AI2  A leader sends one acked index with each heartbeat, going through the
 *        members in turn. A node that connects, asks for a (pre-)vote or
 *        answers such a request tells the receiver the receiver's acked index.
 *   AI3  A node has gone back if two things hold: it started with a term no
 *        higher than that of its acked index, and its log has not reached that
 *        index since. Until the log does, the node does not stand for election,
 *        and votes only for logs that reach the index. Otherwise it is a normal
 *        member.
 *   AI4  A leader forgets the match of a member that refuses what it had
 *        acknowledged (progress.h, PR2).
 *   AI5  A node that has gone back, or whose disk was old (raft_boot), answers
 *        no leader until 2 * election_ms after its start. The voters that it
 *        knows may all be in earlier terms, because others can have joined
 *        since.
 *   AI6  A node that connects names its open offer: the highest one that it has
 *        made as a leader and does not know to be committed. For
 *        ACKED_INDEX_WAIT_MS after its start, or until it follows a leader and
 *        has that entry, the receiver votes only for logs that reach it.
 *   AI7  While a node has a suspect (divergence.c), its elections disregard what
 *        only the suspect has named. A log must still reach the furthest acked
 *        index that another node has named, or that was saved before the start.
 *
 * AI3 never blames a node that has lost nothing. Entries and term are durable
 * before the node acknowledges them. Only the leader of a later term can cut
 * these entries, and the node saves that later term first.
 *
 * AI3 is enough. Let entry e be committed in term t with the help of voter V:
 * then V has acknowledged an entry c of term t, at e or after it (Raft paper,
 * section 5.4.2). If V's acked index reaches c, V votes only for logs that
 * reach c, which is the condition that its own log would have set. So the proof
 * of leader completeness (Raft paper, section 5.4.3) holds as if V had lost
 * nothing. It does not matter which leader recorded the acked index, or how
 * many leaders there were since. An acked index belongs to an incarnation, so
 * changes of members do not touch it, and the end of a snapshot is the end of a
 * log.
 *
 * Votes need no acked indexes. A candidate that got a vote in some term has
 * that term or a later one on its disk, and names it when it connects. A node
 * that has gone back, or whose disk was old, grants no vote in the highest such
 * term or an earlier one. It does not stand in these terms either, because it
 * may have led in one of them already.
 *
 * A vote also promises to answer no leader of an earlier term. If a node
 * forgets that and starts at once, such a leader may still be in office,
 * because it was paused or has just transferred the leadership. With the node's
 * answers it would commit entries and confirm reads, although the node's vote
 * has made another one leader. That is the reason for AI5. After that time, a
 * leader that still leads has a majority without this node, and a candidate
 * that had its vote has given up.
 *
 * A leader can outlast AI5 without such a majority if it has a grace period on a
 * slow link (election.c), or if its election took over election_ms. So until a majority
 * has answered a new round, it then counts only the members that have already voted
 * for it or answered it over their present connections.
 *
 * The only member that knows of a loss may start late, for example after a
 * power cut. So a node that has gone back, or whose disk was old, waits: it
 * votes only once all voters have connected. Until it follows a leader and its
 * own log reaches all of theirs, it then votes only for a log that does. After
 * ACKED_INDEX_OLD_MS it no longer waits, because voters may never come back.
 *
 * A node may have committed an entry early, and its acknowledgment may be lost.
 * No acked index covers that entry. To record each offer as acknowledged would
 * blame nodes that have lost nothing, and could cost them their vote for good.
 * So AI6 sets the same condition for a limited time. The node that names the
 * offer has saved the entry, and can be elected.
 *
 * A node that was the only voter when its image was made knows of no member to
 * wait for. If members have joined since, they try to connect to it. So the
 * node stands only after ACKED_INDEX_LONE_MS, and the first greeting tells it
 * that it has gone back.
 *
 * AI7 is for a node whose clone has acknowledged entries behind a partition.
 * Only the suspect has these entries, and it gets no vote (divergence.c, DV2),
 * so AI3 would allow no leader at all. There are two histories already, and one
 * must give way. The node still counts as having gone back, so it avoids the
 * terms in which its clone may have voted.
 *
 * These cases are not covered:
 *   - All members that know of an acknowledgment are gone for good, or have
 *     lost their newest acked indexes in a power cut.
 *   - The acknowledgment of an early commit was lost, and the node has not got
 *     the entry again when AI6 ends. If the leader has restarted too, it names
 *     no open offer, and only the wait for all voters protects the entry.
 *   - The disk has gone back by so little that the driver does not notice
 *     (raft_boot.old). Until the node learns that its log does not reach its
 *     own acked index, it votes and answers leaders as after any restart. If
 *     it seems fresh (raft_boot.fresh), AI5 does not hold it back even then.
 *   - The driver finds no date on the disk and cannot give it one: the image is
 *     of release 0.1.0, or it predates the first leader and the disk is full.
 *   - The node saves a later term and restarts while it knows of no loss, because
 *     the members that know have not connected yet. It then cannot tell the loss
 *     from a truncation, and only the wait for all voters protects the entries.
 *   - A former leader is paused for longer than AI5 lasts, and then connects to
 *     the node before a voter that knows of the new leader does.
 *   - The node has forgotten a vote, and no member that knows of its term
 *     connects within ACKED_INDEX_OLD_MS. It may then vote again in that term.
 *
 * Acked indexes do not restrict a node that has lost nothing, so for such a
 * node they may be saved late or be lost. A node of release 0.1.0 ignores acked
 * indexes and sends none. It is no less safe than before, and under a newer
 * leader AI4 lets it catch up. */
#include "raft/raft_internal.h"

static bool is_before(struct raft_pos a, struct raft_pos b)
{
	return a.term < b.term || (a.term == b.term && a.index < b.index);
}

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
	return (struct raft_acked_index){0};
}

/* Return the slot for the acked index of id. If the table is full, the acked
 * index of a former member is replaced. NULL: there is none, which can only
 * happen if id is a former member itself. */
static struct raft_acked_index *place(struct raft *r, raft_id id)
{
	struct acked_indexes *n = &r->acked_indexes;
	struct raft_acked_index *free = NULL;
	uint32_t i;

	for (i = 0; i < n->count; i++) {
		if (n->at[i].id == id) {
			return &n->at[i];
		}
		if (members_find(r, n->at[i].id) == NULL) {
			free = &n->at[i];
		}
	}
	if (n->count < LIMIT_PEERS) {
		free = &n->at[n->count++];
	}
	if (free != NULL) {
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
	if (acked != NULL) {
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

	if (r->offered != 0) {
		offer = (struct raft_pos){r->hard.term, r->offered};
	}
	return is_before(committed, offer) ? offer : (struct raft_pos){0};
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

/* Where the log would end after a crash. */
static struct raft_pos durable_end(const struct raft *r)
{
	return (struct raft_pos){runs_term(&r->runs, r->saves.index),
				 r->saves.index};
}

/* AI3: what has this node lost, if its log ends at `end`? */
static struct raft_pos lost_after(const struct raft *r, struct raft_pos end)
{
	struct raft_acked_index acked = stored(r, r->config.self);
	struct raft_pos held = later(r->acked_indexes.held, end);

	return acked.term >= r->acked_indexes.booted &&
			       is_before(held, acked.pos)
		       ? acked.pos
		       : (struct raft_pos){0};
}

/* Entries that are not durable yet do not make up for a loss. */
static bool has_known_loss(const struct raft *r)
{
	return lost_after(r, durable_end(r)).index != 0;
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
	if (p == NULL || p->state != PROGRESS_REPLICATE) {
		return to;
	}
	return r->peer[p->acked_index_cursor++ % r->peer_count].id;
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
	r->acked_indexes.old = boot->old;
	r->acked_indexes.until = boot->now + ACKED_INDEX_WAIT_MS;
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

/* AI7. The only voter is excepted, because it would lead without any majority
 * having chosen its history. */
static bool is_disregarded(const struct raft *r, raft_id id)
{
	return id != 0 && id == r->divergence.suspect &&
	       !members_is_lone_voter(r);
}

/* The position that a log must reach to get this node's vote (AI3, AI7). */
static struct raft_pos required(const struct raft *r)
{
	const struct acked_indexes *n = &r->acked_indexes;
	struct raft_pos lost = acked_index_lost(r);

	return is_disregarded(r, n->source) && is_before(n->of_others, lost)
		       ? n->of_others
		       : lost;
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

void acked_index_greet(struct raft *r, raft_id peer,
		       const struct raft_greeting *g)
{
	struct raft_progress *p = members_find(r, peer);

	if (p != NULL) {
		p->greeted = true;
		p->end = g->last;
		p->open_offer = g->open_offer;
	}
	if (g->term > r->acked_indexes.term) {
		r->acked_indexes.term = g->term;
	}
	acked_index_hear(r, peer, &g->acked_index);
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
	}
}

/* --- Elections (AI3), leaders (AI5) --------------------------------------- */

static bool is_doubtful(const struct raft *r)
{
	return r->acked_indexes.old || acked_index_lost(r).index != 0;
}

static raft_ms wait_ms(const struct raft *r)
{
	if (members_is_lone_voter(r)) {
		return ACKED_INDEX_LONE_MS;
	}
	/* What a node under repair lacks says nothing about its disk's age. */
	if (r->acked_indexes.old || (is_doubtful(r) && !repair_is_on(r))) {
		return ACKED_INDEX_OLD_MS;
	}
	return ACKED_INDEX_WAIT_MS;
}

/* The end of the wait for missing voters. 0: it ended when a leader was
 * known. */
static raft_ms waits_until(const struct raft *r)
{
	raft_ms until = r->acked_indexes.until;

	return until != 0 ? until - ACKED_INDEX_WAIT_MS + wait_ms(r) : 0;
}

/* Does this node wait for missing voters? */
static bool is_waiting(const struct raft *r)
{
	return r->now < waits_until(r) && is_doubtful(r);
}

static bool is_other_voter(const struct raft *r, const struct raft_progress *p)
{
	return (p->voter || p->outgoing) && !members_is_self(r, p);
}

static bool has_met_all(const struct raft *r)
{
	uint32_t i;

	for (i = 0; i < r->peer_count; i++) {
		if (is_other_voter(r, &r->peer[i]) && !r->peer[i].greeted) {
			return false;
		}
	}
	return true;
}

static bool reaches(const struct raft *r, struct raft_pos pos)
{
	uint32_t i;

	if (is_before(pos, required(r))) {
		return false;
	}
	for (i = 0; r->now < waits_until(r) && i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		if (is_other_voter(r, p) && !is_disregarded(r, p->id) &&
		    is_before(pos, is_doubtful(r) ? p->end : p->open_offer)) {
			return false;
		}
	}
	return true;
}

bool acked_index_awaits_voters(const struct raft *r)
{
	return is_waiting(r) && wait_ms(r) == ACKED_INDEX_OLD_MS &&
	       members_is_voter(r) && !acked_index_may_stand(r);
}

/* A leader's message alone proves nothing. It may have been delayed until after
 * AI5, and a missing voter may have replaced that leader with this node's
 * vote. */
void acked_index_on_leader(struct raft *r)
{
	bool is_informed = !is_doubtful(r) || has_met_all(r);

	if (r->role == RAFT_LEADER ||
	    (is_informed && reaches(r, durable_end(r)))) {
		r->acked_indexes.until = 0;
	}
}

/* Without a leader, nothing could have told this node what it lacks. With one,
 * the disk still counts as old while that protects anything, because a restart
 * would end the protection: during the wait, and until the log itself rules out
 * the candidates of forgotten terms. */
bool acked_index_is_disk_current(const struct raft *r)
{
	return r->leader != 0 && !is_waiting(r) &&
	       durable_end(r).term >= acked_index_forgotten_term(r);
}

/* quiet_until is election_ms after the start (election.c). */
bool acked_index_may_answer(const struct raft *r)
{
	return !is_doubtful(r) ||
	       r->now >= r->quiet_until + r->config.election_ms;
}

raft_term acked_index_forgotten_term(const struct raft *r)
{
	raft_term lost = acked_index_lost(r).term;

	/* Under AI7, a candidate's log does not prove that it is past this term. */
	if (r->divergence.suspect != 0 && lost > r->acked_indexes.term) {
		return lost;
	}
	return is_doubtful(r) ? r->acked_indexes.term : 0;
}

bool acked_index_may_grant(const struct raft *r, const struct raft_msg *m)
{
	bool again = m->kind == RAFT_VOTE && r->hard.term == m->term &&
		     r->hard.vote == m->from;
	/* A transfer may have been delayed since before the restore. So it skips the wait
	 * for voters only if this node has followed a leader since, which is after AI5. */
	bool is_transfer = m->transfer && r->heard_from != 0;

	if (is_waiting(r) && !is_transfer && !has_met_all(r)) {
		return false;
	}
	return reaches(r, m->pos) &&
	       (m->term > acked_index_forgotten_term(r) || again);
}

bool acked_index_may_stand(const struct raft *r)
{
	return reaches(r, runs_last_pos(&r->runs)) &&
	       (!is_waiting(r) ||
		(!members_is_lone_voter(r) && has_met_all(r)));
}

raft_ms acked_index_deadline(const struct raft *r)
{
	bool waits = r->now < waits_until(r) &&
		     (is_doubtful(r) || !reaches(r, runs_last_pos(&r->runs)));

	return waits ? waits_until(r) : RAFT_NEVER;
}
