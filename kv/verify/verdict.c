/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/verify/verdict.h"

enum { FRESH_MS = 2 * ROUND_ASK_MS }; /* the age of an answer that counts */

/* --- Who is wrong --------------------------------------------------------- */

static bool has_digest(const struct round_member *m)
{
	return m->result.outcome == SCAN_DONE;
}

static bool agree(const struct round_member *a, const struct round_member *b)
{
	return has_digest(a) && has_digest(b) &&
	       digest_equal(a->result.digest, b->result.digest);
}

/* How many voters there are, and how many have the state of one member. */
struct tally {
	size_t voters;
	size_t agreeing;
	size_t witnesses; /* those of the agreeing that are no copies */
};

static struct tally tally_for(const struct round *r,
			      const struct round_member *m)
{
	struct tally t = {};

	for (size_t i = 0; i < r->count; i++) {
		const struct round_member *other = &r->members[i];

		if (other->is_voter) {
			t.voters++;
			t.agreeing += agree(m, other);
			t.witnesses +=
				agree(m, other) && !other->result.is_copy;
		}
	}
	return t;
}

/* Do most voters have this state, with enough independent witnesses? See VD1 and VD2. */
static bool prevails(const struct round *r, const struct round_member *m)
{
	struct tally own = tally_for(r, m);

	if (2 * own.agreeing <= own.voters) {
		return false;
	}
	for (size_t i = 0; i < r->count; i++) {
		const struct round_member *other = &r->members[i];

		if (other->is_voter && has_digest(other) && !agree(m, other) &&
		    tally_for(r, other).agreeing >= own.witnesses) {
			return false;
		}
	}
	return true;
}

/* A voter under repair has no state of its own to defend. It may need a
 * snapshot, which no suspect node sends. */
static bool has_discarded(const struct round_member *m)
{
	return m->is_connected && (m->is_repairing || m->latest.awaits_turn);
}

/* Would VD2 still hold if the voters without a digest all had one and the same
 * other state? Else copies could acquit each other while their opponent is
 * down. */
static bool outweighs_missing(const struct round *r,
			      const struct round_member *m)
{
	size_t missing = 0;
	size_t rivals = 0;

	for (size_t i = 0; i < r->count; i++) {
		const struct round_member *other = &r->members[i];

		if (other->is_voter && !agree(m, other)) {
			size_t agreeing = tally_for(r, other).agreeing;

			missing += !has_digest(other) && !has_discarded(other);
			rivals = agreeing > rivals ? agreeing : rivals;
		}
	}
	return missing == 0 || tally_for(r, m).witnesses > rivals + missing;
}

/* Return a member whose state prevails, or nullptr. */
static const struct round_member *find_prevailing(const struct round *r)
{
	for (size_t i = 0; i < r->count; i++) {
		if (r->members[i].is_voter && prevails(r, &r->members[i])) {
			return &r->members[i];
		}
	}
	return nullptr;
}

static bool is_contradicted(const struct round *r, const struct round_member *m)
{
	for (size_t i = 0; i < r->count; i++) {
		if (has_digest(&r->members[i]) && !agree(m, &r->members[i])) {
			return true;
		}
	}
	return false;
}

static enum kv_replica judge_one(const struct round *r,
				 const struct round_member *m,
				 const struct round_member *prevailing)
{
	switch (m->result.outcome) {
	case SCAN_DONE:
		if (prevailing != nullptr) {
			return agree(m, prevailing) ? KV_REPLICA_EQUAL
						    : KV_REPLICA_DIFFERENT;
		}
		return is_contradicted(r, m) ? KV_REPLICA_DISPUTED
					     : KV_REPLICA_EQUAL;
	case SCAN_DAMAGED:
		return KV_REPLICA_DAMAGED;
	case SCAN_CANCELED:
		return KV_REPLICA_MISSED;
	case SCAN_NONE:
		break;
	}
	return m->heard_ms >= r->began_ms && m->is_connected
		       ? KV_REPLICA_MISSED
		       : KV_REPLICA_ABSENT;
}

static enum kv_verdict verdict_of(const struct round_member *m,
				  enum kv_replica found)
{
	switch (found) {
	case KV_REPLICA_EQUAL:
		return m->result.inconsistency[0] != '\0'
			       ? KV_VERDICT_INCONSISTENT
			       : KV_VERDICT_EQUAL;
	case KV_REPLICA_DIFFERENT:
		return KV_VERDICT_DIFFERENT;
	case KV_REPLICA_DISPUTED:
		return KV_VERDICT_UNDECIDED;
	case KV_REPLICA_DAMAGED:
		return KV_VERDICT_DAMAGED;
	case KV_REPLICA_UNKNOWN:
	case KV_REPLICA_ABSENT:
	case KV_REPLICA_MISSED:
		break;
	}
	return KV_VERDICT_INCOMPLETE;
}

void verdict_judge(const struct round *r, struct verdict *v)
{
	const struct round_member *prevailing = find_prevailing(r);
	struct tally own = tally_for(r, &r->members[0]);

	CHECK(r->count <= LIMIT_PEERS + 1);
	*v = (struct verdict){
		.prevails = prevailing != nullptr &&
			    agree(&r->members[0], prevailing) &&
			    outweighs_missing(r, prevailing),
		.are_voters_equal =
			own.voters > 0 && own.agreeing == own.voters,
	};
	for (size_t i = 0; i < r->count; i++) {
		enum kv_verdict verdict;

		v->replicas[i] = judge_one(r, &r->members[i], prevailing);
		verdict = verdict_of(&r->members[i], v->replicas[i]);
		v->verdict = verdict > v->verdict ? verdict : v->verdict;
	}
}

/* --- Who may be repaired -------------------------------------------------- */

static bool precedes(const struct round_member *a, const struct round_member *b)
{
	return a->is_voter != b->is_voter ? a->is_voter : a->id < b->id;
}

/* VD4. nullptr: no member is different. */
static const struct round_member *next_to_repair(const struct round *r,
						 const struct verdict *v)
{
	const struct round_member *next = nullptr;

	for (size_t i = 0; i < r->count; i++) {
		if (v->replicas[i] == KV_REPLICA_DIFFERENT &&
		    (next == nullptr || precedes(&r->members[i], next))) {
			next = &r->members[i];
		}
	}
	return next;
}

/* VD3, as far as any member can tell. */
static const char *obstacle_of(const struct round *r,
			       const struct round_member *voter)
{
	if (voter != &r->members[0] && !voter->is_connected) {
		return "all other voters answer";
	}
	if (voter->latest.is_repairing) {
		return "no other voter is under repair";
	}
	if (!has_digest(voter) || voter->latest.round != r->index) {
		return "all other voters take part in one round";
	}
	return nullptr;
}

const char *verdict_obstacle(const struct round *r, const struct verdict *v)
{
	const struct round_member *next = next_to_repair(r, v);
	const char *obstacle = nullptr;

	if (next == nullptr) {
		return nullptr;
	}
	if (r->is_joint) {
		return "the membership change has ended";
	}
	for (size_t i = 0; i < r->count && obstacle == nullptr; i++) {
		if (r->members[i].is_voter && &r->members[i] != next) {
			obstacle = obstacle_of(r, &r->members[i]);
		}
	}
	return obstacle;
}

bool verdict_allows_repair(const struct round *r, const struct verdict *v,
			   uint64_t now_ms)
{
	CHECK(r->members != nullptr);
	if (!r->is_member || next_to_repair(r, v) != &r->members[0] ||
	    verdict_obstacle(r, v) != nullptr) {
		return false;
	}
	for (size_t i = 1; i < r->count; i++) {
		const struct round_member *m = &r->members[i];

		if (m->is_voter && (now_ms >= m->heard_ms + FRESH_MS ||
				    !m->latest.has_receivers_result)) {
			return false;
		}
	}
	return true;
}

bool verdict_allows_damage_repair(const struct round *r,
				  const struct verdict *v, raft_id leader)
{
	for (size_t i = 1; i < r->count; i++) {
		const struct round_member *m = &r->members[i];
		bool goes_first =
			v->replicas[i] == KV_REPLICA_DAMAGED &&
			(m->id == leader || precedes(m, &r->members[0]));

		if (m->is_voter && (goes_first || (m->is_connected &&
						   m->latest.is_repairing))) {
			return false;
		}
	}
	return r->is_member && v->replicas[0] == KV_REPLICA_DAMAGED;
}

static bool has_answered(const struct round_member *m, uint64_t now_ms)
{
	return m->is_connected && m->answered_ms != 0 &&
	       now_ms < m->answered_ms + FRESH_MS;
}

static bool stays(const struct round *r, const struct round_member *m,
		  raft_index commit)
{
	if (m->latest.awaits_turn) {
		return precedes(&r->members[0], m);
	}
	return !m->latest.is_repairing && m->latest.applied >= commit;
}

const char *verdict_turn_obstacle(const struct round *r, raft_id leader,
				  raft_index commit, uint64_t now_ms)
{
	const struct round_member *source = round_find(r, leader);
	size_t voters = 1, answering = 0, staying = 0;

	if (!r->members[0].is_voter) {
		return nullptr;
	}
	for (size_t i = 1; i < r->count; i++) {
		const struct round_member *m = &r->members[i];

		voters += m->is_voter;
		if (m->is_voter && has_answered(m, now_ms)) {
			answering++;
			staying += stays(r, m, commit);
		}
	}
	if (2 * answering <= voters) {
		return "the other voters are a majority without it";
	}
	if (source == nullptr || !has_answered(source, now_ms) ||
	    source->latest.awaits_turn ||
	    source->latest.result.outcome == SCAN_DAMAGED) {
		return "a voter with a sound database leads";
	}
	if (r->is_joint) {
		return "the membership change has ended";
	}
	return 2 * staying > voters
		       ? nullptr
		       : "another voter is repaired or has caught up";
}
