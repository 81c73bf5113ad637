/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/explore/oracle.h"

#include "tests/explore/node.h"
#include "tests/explore/packet.h"
#include "tests/explore/step.h"

/* A state of the whole cluster. */
struct view {
	uint32_t count;
	uint32_t quorum;
	bool has_old;  /* a restored disk lacks acknowledged entries */
	bool has_loss; /* that, or a log was damaged */
	const struct sight *node[NODES_MAX];
	const struct mail *mail[NODES_MAX];
};

/* --- Elections, from all messages ever sent ------------------------------- */

/* Does every byte have at most one bit set? */
static bool is_single(uint64_t sets)
{
	uint32_t i;

	for (i = 0; i <= TERMS_MAX; i++) {
		uint64_t set = sets >> 8 * i & 255;

		if ((set & (set - 1)) != 0) {
			return false;
		}
	}
	return true;
}

static uint32_t size_of(uint64_t set)
{
	return (uint32_t)__builtin_popcountll(set);
}

static const char *check_votes(const struct view *v)
{
	uint64_t grants[NODES_MAX], stands = 0, leads = 0, seen = 0;
	uint32_t i, term;

	for (i = 0; i < v->count; i++) {
		stands |= v->mail[i]->stands;
		leads |= v->mail[i]->leads;
	}
	for (i = 0; i < v->count; i++) {
		if (v->node[i]->is_leader) {
			leads |= 1ull << (8 * v->node[i]->term + i);
		}
		for (term = 1; term <= TERMS_MAX; term++) {
			leads |= (v->node[i]->led >> term & 1ull)
				 << (8 * term + i);
		}
	}
	if (!is_single(leads)) {
		return "RP1: two leaders in one term";
	}
	for (i = 0; i < v->count; i++) {
		uint64_t self = 0x0101010101010101u << i;

		/* A candidate has voted for itself. It may have forgotten that
		 * with an old disk, before any other node knew of it. */
		grants[i] = v->mail[i]->grants;
		if (!v->node[i]->is_restored) {
			grants[i] |= stands & self;
		}
		if ((grants[i] & seen) != 0) {
			return "RP2: a vote for two in one term";
		}
		seen |= grants[i];
	}
	/* Votes that were sent over old connections are not kept. */
	for (term = 1; term <= TERMS_MAX && !v->has_old; term++) {
		for (i = 0; i < v->count; i++) {
			if ((leads >> (8 * term + i) & 1) != 0 &&
			    size_of(grants[i] >> 8 * term & 255) < v->quorum) {
				return "RP1: a leader without a majority";
			}
		}
	}
	return nullptr;
}

/* --- Logs ----------------------------------------------------------------- */

static bool holds(uint64_t log, raft_index last,
		  const struct global_state *global)
{
	return last >= global->count &&
	       ((log ^ global->log) & log_mask(global->count)) == 0;
}

/* Are both equal up to the greatest index at which they have the same term? */
static bool is_matching(uint64_t a, raft_index a_last, uint64_t b,
			raft_index b_last)
{
	raft_index i = a_last < b_last ? a_last : b_last;

	while (i > 0 && log_term(a, i) != log_term(b, i)) {
		i--;
	}
	return ((a ^ b) & log_mask(i)) == 0;
}

static const char *check_logs(const struct view *v, uint32_t slot)
{
	const struct sight *a = v->node[slot];
	uint32_t i;

	for (i = 0; i < v->count; i++) {
		const struct sight *b = v->node[i];

		if (!is_matching(a->log, a->last, b->log, b->last) ||
		    !is_matching(a->disk, a->disk_last, b->disk,
				 b->disk_last)) {
			return "RP3: logs agree at an index, not below";
		}
	}
	return nullptr;
}

static bool is_behind(uint64_t a, raft_index a_last, uint64_t b,
		      raft_index b_last)
{
	unsigned int a_term = log_term(a, a_last);
	unsigned int b_term = log_term(b, b_last);

	return a_term < b_term || (a_term == b_term && a_last <= b_last);
}

/* Could node i win an election in which all nodes vote? */
static bool is_electable(const struct view *v, uint32_t i, bool on_disk)
{
	const struct sight *a = v->node[i];
	uint32_t j, votes = 0;

	for (j = 0; j < v->count; j++) {
		const struct sight *b = v->node[j];

		votes += on_disk ? is_behind(b->disk, b->disk_last, a->disk,
					     a->disk_last)
				 : is_behind(b->log, b->last, a->log, a->last);
	}
	return votes >= v->quorum;
}

static bool would_vote(const struct sight *voter, const struct sight *a)
{
	return is_behind(voter->log, voter->last, a->log, a->last) &&
	       (voter->refuses[log_term(a->log, a->last)] >> a->last & 1) == 0;
}

/* The same, but with the rules for nodes that have lost entries. */
static bool can_win(const struct view *v, uint32_t i)
{
	uint32_t votes = 0;

	for (uint32_t j = 0; j < v->count; j++) {
		votes += would_vote(v->node[j], v->node[i]);
	}
	return votes >= v->quorum && would_vote(v->node[i], v->node[i]);
}

/* --- What was committed --------------------------------------------------- */

static const char *record_commit(const struct sight *s,
				 struct global_state *global)
{
	bool is_first = s->commit > global->count;
	raft_index i;

	if (is_first && log_term(s->log, s->commit) != s->term) {
		return "RP9: an entry of an earlier term is committed by "
		       "itself";
	}
	if (is_first && !s->is_leader && s->commit > s->disk_last) {
		return "RP9: a follower commits first what it has not saved";
	}
	for (i = global->count + 1; i <= s->commit; i++) {
		global->log |= (uint64_t)log_term(s->log, i) << 4 * (i - 1);
		global->in |= (uint64_t)s->term << 4 * (i - 1);
		global->count++;
	}
	if (((s->log ^ global->log) & log_mask(s->commit)) != 0) {
		return "RP5: what was committed has changed";
	}
	return nullptr;
}

static const char *check_committed(const struct view *v,
				   const struct global_state *global)
{
	raft_term in = log_term(global->in, global->count);
	uint32_t i, disks = 0;

	for (i = 0; i < v->count; i++) {
		const struct sight *s = v->node[i];
		bool held = holds(s->log, s->last, global);
		bool held_on_disk = holds(s->disk, s->disk_last, global);

		disks += held_on_disk || s->is_repairing;
		if (s->is_leader && s->term > in && !held) {
			return "RP4: a later leader misses what was committed";
		}
		if (s->is_leader && s->term >= in &&
		    s->read_index < global->count) {
			return "RP8: a read index misses what was committed";
		}
		if ((!held && can_win(v, i)) ||
		    (!v->has_loss && !held_on_disk &&
		     is_electable(v, i, true))) {
			return "E1: a node without what was committed can win";
		}
	}
	if (!v->has_old && disks < v->quorum) {
		return "RP6: committed, but not on a majority of disks";
	}
	return nullptr;
}

static const char *check_match(const struct view *v)
{
	uint32_t i, j;

	for (i = 0; i < v->count; i++) {
		const struct sight *a = v->node[i];

		for (j = 0; j < v->count && a->is_leader; j++) {
			const struct sight *b = v->node[j];

			/* A peer in a later term may have truncated entries. */
			if (b->disk_term > a->term || b->is_repairing) {
				continue;
			}
			if (a->match[j] > b->disk_last ||
			    ((a->log ^ b->disk) & log_mask(a->match[j])) != 0) {
				return "RP7: a peer lacks what its leader "
				       "counts as matched";
			}
		}
	}
	return nullptr;
}

/* --- Replaced leaders ----------------------------------------------------- */

static bool has_confirmation(const struct model *m, uint32_t bundle,
			     raft_term term)
{
	size_t count = 0;
	const uint16_t *packets =
		bundle != 0 ? bundle_at(m, bundle, &count) : nullptr;

	for (size_t i = 0; i < count; i++) {
		const struct raft_msg *msg = &packet_at(m, packets[i])->msg;

		if (msg->kind == RAFT_APPEND_REPLY && msg->term == term &&
		    msg->round != 0) {
			return true;
		}
	}
	return false;
}

/* Would this open site confirm a round of the leader in `slot`, if it got one of that
 * leader's appends now? */
static bool would_confirm(const struct model *m, const struct site *s,
			  uint32_t slot, raft_term term)
{
	CHECK(s->edge_count != UNOPENED);
	for (uint32_t i = 0; i < s->edge_count; i++) {
		const struct outcome *o = step_outcome(m, s->edges[i].outcome);

		if (choice_kind(s->edges[i].choice) == CHOICE_DELIVER &&
		    o->node != BROKEN &&
		    has_confirmation(m, o->sent[slot], term)) {
			return true;
		}
	}
	return has_confirmation(m, s->sent[slot], term);
}

static bool is_replaced(const struct view *v, const struct sight *leader)
{
	for (uint32_t i = 0; i < v->count; i++) {
		if (v->node[i]->is_leader && v->node[i]->term > leader->term) {
			return true;
		}
	}
	return false;
}

static const char *check_rounds(const struct model *m, const uint32_t *sites,
				const struct view *v)
{
	for (uint32_t i = 0; i < v->count; i++) {
		uint32_t confirmations = 1; /* its own */

		if (!v->node[i]->is_leader || !is_replaced(v, v->node[i])) {
			continue;
		}
		for (uint32_t j = 0; j < v->count; j++) {
			confirmations += would_confirm(m, site_at(m, sites[j]),
						       i, v->node[i]->term);
		}
		if (confirmations >= v->quorum) {
			return "E2: a majority would confirm a replaced leader";
		}
	}
	return nullptr;
}

/* --- All invariants ------------------------------------------------------- */

static bool had_loss(const struct sight *s)
{
	return s->is_restored || s->was_damaged;
}

static struct view view_of(const struct model *m, const uint32_t *sites)
{
	struct view v = {.count = m->bounds.nodes,
			 .quorum = m->bounds.nodes / 2 + 1};
	uint32_t i;

	for (i = 0; i < v.count; i++) {
		const struct site *s = site_at(m, sites[i]);

		v.node[i] = node_sight(m, s->node);
		v.mail[i] = inbox_mail(m, s->inbox);
		v.has_old |= v.node[i]->is_restored;
		v.has_loss |= had_loss(v.node[i]);
	}
	return v;
}

void oracle_count(const struct model *m, const uint32_t *sites,
		  const struct global_state *global,
		  struct witnesses *witnesses)
{
	struct view v = view_of(m, sites);
	bool is_at_risk = false, has_recovered = true;

	if (!v.has_loss || global->count == 0) {
		return;
	}
	for (uint32_t i = 0; i < v.count; i++) {
		const struct sight *s = v.node[i];
		bool held = holds(s->log, s->last, global);

		is_at_risk |= !held && is_electable(&v, i, false);
		has_recovered &= !had_loss(s) || (held && would_vote(s, s));
	}
	witnesses->at_risk += is_at_risk;
	witnesses->recovered += has_recovered;
}

const char *oracle_check(const struct model *m, const uint32_t *sites,
			 uint32_t slot, struct global_state *global)
{
	struct view v = view_of(m, sites);
	const char *broken = record_commit(v.node[slot], global);

	if (broken == nullptr) {
		broken = check_votes(&v);
	}
	if (broken == nullptr) {
		broken = check_logs(&v, slot);
	}
	if (broken == nullptr && global->count > 0) {
		broken = check_committed(&v, global);
	}
	if (broken == nullptr && !v.has_old) {
		broken = check_match(&v);
	}
	if (broken == nullptr) {
		broken = check_rounds(m, sites, &v);
	}
	return broken;
}
