/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/verdict_safety.h"

#include <string.h>

#include "kv/kv_internal.h"
#include "kv/verify/verdict.h"
#include "tests/sim/oracle.h"
#include "tests/sim/quorums.h"
#include "tests/sim/raft_invariants.h"
#include "tests/sim/reference_replica.h"
#include "tests/sim/state_faults.h"

/* The truth about the voters of a round, as far as one node has heard. */
struct census {
	unsigned voters;
	unsigned healthy, wrong; /* the rest has no digest */
	unsigned struck; /* wrong, and have had a silent change of their own */
	unsigned witnesses; /* healthy, and no copies */
};

/* The last verdict of a node in its present life. */
struct judgment {
	raft_index round; /* 0: none */
	enum kv_verdict verdict;
	struct census census;
	bool is_voter;
	bool has_digest;
	bool is_healthy;
	bool is_equal; /* to the state that prevails, or to all that took part */
	bool lacks_voter; /* one is not healed, so it will never answer */
	raft_id voters[SIM_NODES_MAX];
	uint32_t voter_count;
};

struct replica {
	struct judgment last;
	/* Values of sim_database(); nullptr: none. */
	const void *suspect; /* it was found different or disputed */
	const void *marked;  /* and the disk says so */
	const void *once_suspect;
	/* The incarnation whose repair a verdict has caused; 0: it has ended. */
	raft_id discarded;
	unsigned discarded_life;
	bool was_outvoted; /* a wrong majority made it discard a healthy state */
};

static struct {
	struct replica of[SIM_NODES_MAX];
	bool were_all_wrong;
	raft_index counted;	   /* the last round that was */
	raft_index recovery_index; /* committed when that phase began */
} safety;

void verdict_safety_begin(void)
{
	memset(&safety, 0, sizeof safety);
}

void verdict_safety_recovery(void)
{
	safety.recovery_index = invariants_committed();
}

/* --- Verdicts ------------------------------------------------------------- */

static bool has_digest(const struct round_member *m)
{
	return m->result.outcome == SCAN_DONE;
}

static bool is_wrong(const struct round *r, const struct round_member *m)
{
	return has_digest(m) && sim_has_feature(FEATURE_STATE_FAULTS) &&
	       !digest_equal(m->result.digest, reference_digest(r->index));
}

static bool is_healed(raft_id id)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		if (sim_id(n) == id && sim_healed(n)) {
			return true;
		}
	}
	return false;
}

static void add_voter(struct judgment *j, const struct round *r,
		      const struct round_member *m)
{
	bool is_healthy = has_digest(m) && !is_wrong(r, m);

	j->census.voters++;
	j->census.healthy += is_healthy;
	j->census.wrong += is_wrong(r, m);
	j->census.struck += is_wrong(r, m) && state_faults_has_struck(m->id);
	j->census.witnesses += is_healthy && !m->result.is_copy;
	j->lacks_voter = j->lacks_voter || !is_healed(m->id);
	if (j->voter_count < COUNT_OF(j->voters)) {
		j->voters[j->voter_count++] = m->id;
	}
}

static struct judgment judgment_of(const struct round *r,
				   const struct verdict *v)
{
	const struct round_member *own = &r->members[0];
	struct judgment j = {
		.round = r->index,
		.verdict = v->verdict,
		.is_equal = v->replicas[0] == KV_REPLICA_EQUAL,
		.is_voter = own->is_voter,
		.has_digest = has_digest(own),
		.is_healthy = has_digest(own) && !is_wrong(r, own),
	};

	for (size_t i = 0; i < r->count; i++) {
		if (r->members[i].is_voter) {
			add_voter(&j, r, &r->members[i]);
		}
	}
	return j;
}

/* No round raises an alarm without a wrong state or rot (VS1). */
static void check_alarm(int node, const struct round *r,
			const struct verdict *v)
{
	bool has_cause =
		v->verdict <= KV_VERDICT_INCOMPLETE ||
		(v->verdict == KV_VERDICT_DAMAGED && mark_hits(MARK_ROTS) > 0);

	for (size_t i = 0; i < r->count; i++) {
		has_cause = has_cause || is_wrong(r, &r->members[i]);
	}
	if (!has_cause) {
		sim_fail("VS1 %s: round %lu raises a false alarm: verdict %d",
			 sim_name(node), (unsigned long)r->index, v->verdict);
	}
	if (has_digest(&r->members[0]) &&
	    is_wrong(r, &r->members[0]) != sim_scanned_wrong(node)) {
		sim_fail("VS1 %s: its digest in round %lu belies its state",
			 sim_name(node), (unsigned long)r->index);
	}
}

static bool may_outvote(const struct census *c)
{
	return 2 * c->wrong > c->voters &&
	       (c->struck > c->healthy || safety.were_all_wrong);
}

/* VS2, before any node acts on it. */
static void check_blame(int node, const struct round *r,
			const struct verdict *v, const struct census *c)
{
	for (size_t i = 0; i < r->count; i++) {
		if (v->replicas[i] == KV_REPLICA_DIFFERENT &&
		    !is_wrong(r, &r->members[i]) && !may_outvote(c)) {
			sim_fail(
				"VS2 %s: round %lu outvotes a healthy state, "
				"with %u of %u voters wrong, %u of them struck",
				sim_name(node), (unsigned long)r->index,
				c->wrong, c->voters, c->struck);
		}
	}
}

/* If enough voters are healthy, each wrong member is found (VS5). */
static void check_found(int node, const struct round *r,
			const struct verdict *v, const struct census *c)
{
	if (2 * c->healthy <= c->voters || c->witnesses <= c->wrong) {
		return;
	}
	for (size_t i = 0; i < r->count; i++) {
		if (is_wrong(r, &r->members[i]) !=
		    (v->replicas[i] == KV_REPLICA_DIFFERENT)) {
			sim_fail("VS5 %s: round %lu misjudges a member, with "
				 "%u of %u voters healthy",
				 sim_name(node), (unsigned long)r->index,
				 c->healthy, c->voters);
		}
	}
}

/* A round counts with the first verdict that any node draws. */
static void count_round(const struct judgment *j)
{
	if (j->round <= safety.counted) {
		return;
	}
	safety.counted = j->round;
	mark_hit(MARK_ROUNDS);
	if (j->verdict == KV_VERDICT_INCOMPLETE) {
		mark_hit(MARK_ROUNDS_INCOMPLETE);
	} else if (j->verdict == KV_VERDICT_DIFFERENT) {
		mark_hit(MARK_ROUNDS_DIFFERENT);
	} else if (j->verdict == KV_VERDICT_UNDECIDED) {
		mark_hit(MARK_ROUNDS_UNDECIDED);
	}
}

void verdict_safety_judged(int node, const struct round *r,
			   const struct verdict *v)
{
	struct replica *own = &safety.of[node];
	struct judgment j = judgment_of(r, v);

	check_alarm(node, r, v);
	if (j.census.voters > 0 && j.census.wrong == j.census.voters) {
		safety.were_all_wrong = true;
	}
	check_blame(node, r, v, &j.census);
	check_found(node, r, v, &j.census);
	count_round(&j);
	if (j.is_healthy && v->replicas[0] == KV_REPLICA_DIFFERENT) {
		mark_hit(MARK_HEALTHY_OUTVOTED);
	}
	if (!sim_is_leaving(node)) {
		own->last = j;
	}
	if (v->replicas[0] == KV_REPLICA_DIFFERENT ||
	    v->replicas[0] == KV_REPLICA_DISPUTED) {
		own->suspect = own->once_suspect = sim_scanned_database(node);
	} else if (v->prevails) {
		own->suspect = own->marked = nullptr;
	}
}

/* --- Repairs -------------------------------------------------------------- */

/* A healthy state is outvoted only if most voters are wrong by themselves (VS2). */
static void check_outvoted(int node, const struct judgment *j)
{
	if (j->is_healthy && !may_outvote(&j->census)) {
		sim_fail("VS2 %s discards a healthy state after round %lu",
			 sim_name(node), (unsigned long)j->round);
	}
}

/* A node discards its state only if all other voters took part, and only one at a time (VS3). */
static void check_alone(int node, const struct judgment *j)
{
	if (!j->has_digest ||
	    j->census.healthy + j->census.wrong < j->census.voters) {
		sim_fail("VS3 %s discards its state, although a voter had no "
			 "digest in round %lu",
			 sim_name(node), (unsigned long)j->round);
	}
	for (int n = 0; j->is_voter && n < (int)sim_nodes(); n++) {
		raft_id id = safety.of[n].discarded;

		if (n != node && id != 0 &&
		    sim_has(j->voters, j->voter_count, id)) {
			sim_fail("VS3 %s discards its state while %s is under "
				 "repair",
				 sim_name(node), sim_name(n));
		}
	}
}

void verdict_safety_discards(int node, bool by_verdict)
{
	struct replica *own = &safety.of[node];

	if (by_verdict) {
		check_outvoted(node, &own->last);
		check_alone(node, &own->last);
		own->was_outvoted = own->last.is_healthy;
		own->discarded = sim_id(node);
		own->discarded_life = sim_life(node);
	}
}

/* A request for a repair may have failed, or have been lost in a crash. */
void verdict_safety_booted(int node, const struct raft_boot *boot)
{
	if (boot->repair == 0) {
		safety.of[node].discarded = 0;
	}
}

/* The repair has ended, or the node has given it up because its request failed. */
void verdict_safety_stepped(int node)
{
	struct replica *own = &safety.of[node];

	if (own->discarded != 0 && !invariants_status(node)->repairing &&
	    (sim_life(node) > own->discarded_life || !sim_is_leaving(node))) {
		own->discarded = 0;
	}
}

/* --- Snapshots ------------------------------------------------------------ */

void verdict_safety_marked(int node, bool is_suspect)
{
	struct replica *own = &safety.of[node];

	own->marked = is_suspect ? own->suspect : nullptr;
}

void verdict_safety_died(int node)
{
	struct replica *own = &safety.of[node];

	own->suspect = own->marked;
	own->last = (struct judgment){};
}

static bool is_suspect(int node)
{
	return safety.of[node].suspect != nullptr &&
	       safety.of[node].suspect == sim_database(node);
}

/* A suspect state, or one with rot, is never offered as a snapshot (VS4). */
void verdict_safety_offers(int node, bool has_rot)
{
	if (has_rot || is_suspect(node)) {
		sim_fail("VS4 %s offers a snapshot of a state that %s",
			 sim_name(node),
			 has_rot ? "has rot" : "is known to differ");
	}
}

/* --- The recovery phase --------------------------------------------------- */

/* Return the leader that the node follows or is, or -1. */
static int leader_of(int node)
{
	const struct raft_status *s = invariants_status(node);

	for (int n = 0; s != nullptr && s->leader != 0 && n < (int)sim_nodes();
	     n++) {
		if (sim_id(n) == s->leader && invariants_status(n) != nullptr) {
			return n;
		}
	}
	return -1;
}

/* A mark that was in doubt may have survived a restart. */
static bool withholds_snapshots(int node)
{
	return is_suspect(node) ||
	       (safety.of[node].once_suspect == sim_database(node) &&
		sim_kv(node) != nullptr &&
		sim_kv(node)->verifier.marks.is_suspect);
}

/* A node that awaits its repair has no state, and will begin with an empty log. */
static bool is_denied_snapshot(int node)
{
	int leader = leader_of(node);
	bool is_empty =
		sim_kv(node) != nullptr && kv_awaits_repair_turn(sim_kv(node));

	return leader >= 0 && withholds_snapshots(leader) &&
	       (is_empty ? 0 : invariants_status(node)->commit) + 1 <
		       invariants_status(leader)->first;
}

/* Does a suspect leader withhold snapshots without which nothing commits? No
 * further round can begin then. A leader that is different must hand over instead,
 * if any other node has its log. */
static bool is_blocked(int node)
{
	int leader = leader_of(node);
	bool follows[SIM_NODES_MAX] = {false};
	bool has_successor = false;

	if (leader < 0 || !withholds_snapshots(leader)) {
		return false;
	}
	for (int n = 0; n < (int)sim_nodes(); n++) {
		follows[n] = sim_healed(n) && !is_denied_snapshot(n);
		has_successor |= follows[n] && n != leader;
	}
	return !quorums_is_quorum(follows) &&
	       !(has_successor &&
		 safety.of[leader].last.verdict == KV_VERDICT_DIFFERENT);
}

/* If its repair replays the log, such a node gets the healthy state back, and
 * the majority contradicts it again. */
static bool is_outvoted(int node)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		if (sim_healed(n) && sim_is_wrong(n)) {
			return safety.of[node].was_outvoted;
		}
	}
	return false;
}

bool verdict_safety_excuses(int node)
{
	return sim_is_faulty(node) || is_denied_snapshot(node) ||
	       is_outvoted(node) || is_blocked(node);
}

/* Is a node that still has its state denied a snapshot? It takes part in no
 * round then, so VD3 allows no repair. */
static bool is_state_kept_out(void)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		if (sim_healed(n) && is_denied_snapshot(n) &&
		    !invariants_status(n)->repairing) {
			return true;
		}
	}
	return false;
}

/* Does this verdict show that waiting longer would not help? A leader that
 * withholds a snapshot stays suspect if a round cannot acquit it. */
static bool is_final(const struct judgment *j, bool is_withholding)
{
	if (j->round <= safety.recovery_index || !j->has_digest) {
		return false;
	}
	return j->verdict == KV_VERDICT_UNDECIDED ||
	       (j->verdict == KV_VERDICT_DIFFERENT &&
		(j->lacks_voter || is_state_kept_out())) ||
	       (j->is_equal &&
		(is_withholding || 2 * j->census.wrong > j->census.voters));
}

/* Is each wrong replica repaired, or does a round show why not? See VS6. */
bool verdict_safety_is_done(struct buffer *problem)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		int judge = n;

		if (sim_healed(n) && is_denied_snapshot(n)) {
			mark_hit(MARK_SNAPSHOTS_WITHHELD);
		}
		if (!sim_healed(n) || is_blocked(n) ||
		    (!sim_is_faulty(n) && !is_denied_snapshot(n))) {
			continue;
		}
		if (is_denied_snapshot(n)) {
			judge = leader_of(n);
		} else if (sim_has_rot(n)) {
			buffer_printf(problem, "VS6 %s keeps its rot",
				      sim_name(n));
			return false;
		}
		if (!is_final(&safety.of[judge].last, judge != n)) {
			buffer_printf(
				problem,
				"VS6 %s is %s; verdict %d in round %lu",
				sim_name(n),
				judge == n ? "still wrong"
					   : "denied a snapshot",
				safety.of[judge].last.verdict,
				(unsigned long)safety.of[judge].last.round);
			return false;
		}
	}
	return true;
}
