/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/marked_leader.h"

#include <string.h>
#include <sys/param.h>

#include "raft/node/node_internal.h"
#include "tests/sim/oracle.h"
#include "tests/sim/raft_invariants.h"
#include "tests/sim/sim_internal.h"

enum { LOOK_MS = 20, HAND_OVER_LIMIT_MS = 2000, UNABLE_MS = 3000 };

/* A leader and a voter that might succeed it. A time of 0 means: not so. */
struct pair {
	uint64_t
		due_ns; /* when the marked leader must have stepped down (ML1) */
	uint64_t unable_since_ns; /* since then it must get no handover (ML3) */
	unsigned attempts;	  /* since the voter was last seen to lead */
	uint64_t pause_until_ns;  /* after the last of those */
	raft_index earlier_last;  /* of the leader, at the previous look */
	raft_index awaited;	  /* an entry that the voter lacks */
	uint64_t awaited_since_ns;
};

static struct {
	struct pair pairs[SIM_NODES_MAX][SIM_NODES_MAX];
	raft_id demoted[SIM_NODES_MAX];
	raft_index
		demoted_by[SIM_NODES_MAX]; /* this index was committed then */
} marks;

static struct raft_status status_of(int node)
{
	struct raft_status s = {};

	if (sim_core(node) != nullptr) {
		raft_status(sim_core(node), &s);
	}
	return s;
}

static int node_of(raft_id id)
{
	for (int i = 0; id != 0 && i < (int)sim_nodes(); i++) {
		if (sim_id(i) == id) {
			return i;
		}
	}
	return -1;
}

/* Is `node` a voter with or without a mark, as far as `judge` knows? */
static bool is_voter(int judge, int node, bool is_marked)
{
	const struct raft_members *m = raft_members(sim_core(judge));

	for (uint32_t i = 0; i < m->voter_count; i++) {
		if (m->voters[i] == sim_id(node)) {
			return ((m->marked >> i & 1) != 0) == is_marked;
		}
	}
	return false;
}

/* --- Faults --------------------------------------------------------------- */

static bool runs(int node)
{
	return sim_state(node) == SIM_UP && sim_core(node) != nullptr;
}

static bool is_network_calm(void)
{
	const struct sim_rates *s = &sim.rates;

	return s->lose == 0 && s->lose_other == 0 && s->reorder == 0 &&
	       s->duplicate == 0 && s->corrupt == 0 && s->slow_sync == 0 &&
	       (!s->is_slow || sim_phase() == SIM_RECOVERY);
}

/* Has `node` a link with `other`, whatever its own code makes of that? */
static bool is_connected(int node, int other)
{
	const struct peer *p = peers_by_id(sim_kv(node)->node, sim_id(other));

	return p != nullptr && peer_link(p) != 0 &&
	       sim_clock_ms(node) - p->heard < 2 * (uint64_t)SWEEP_MS;
}

static bool is_linked(int a, int b)
{
	return runs(a) && runs(b) && sim_reaches(a, b) && sim_reaches(b, a) &&
	       sim.links.rate[a][b] == 0 && sim.links.rate[b][a] == 0 &&
	       is_connected(a, b) && is_connected(b, a);
}

static bool is_sound(int node)
{
	const struct kv *kv = sim_kv(node);

	return sim_stalled_until(node) <= sim_now() &&
	       sim.hosts[node].foreign == 0 && !kv->space.is_low &&
	       !status_of(node).repairing && !sim.hosts[node].is_repairing &&
	       !sim_is_faulty(node) && !verifier_doubts_own_state(kv) &&
	       !restored_is_mute(kv->node);
}

static bool is_sound_link(int node, int other)
{
	return is_linked(node, other) && is_sound(other);
}

static bool may_hear(int node, int other)
{
	return sim_state(other) != SIM_DOWN && sim_reaches(other, node);
}

/* Are the node and the voters for which `counts` is true a majority? */
static bool has_majority(int node, bool (*counts)(int node, int other))
{
	const struct raft_members *m = raft_members(sim_core(node));
	uint32_t count = 0;

	for (uint32_t i = 0; i < m->voter_count; i++) {
		int other = node_of(m->voters[i]);

		count += other == node || (other >= 0 && counts(node, other));
	}
	return 2 * count > m->voter_count;
}

/* A node whose disk may be old stands only when it has met all voters. */
static bool awaits_missing_voter(int node)
{
	const struct raft_members *m = raft_members(sim_core(node));
	bool is_missing = false;

	for (uint32_t i = 0; i < m->voter_count; i++) {
		int other = node_of(m->voters[i]);

		is_missing |=
			other != node && (other < 0 || !is_linked(node, other));
	}
	return is_missing && status_of(node).awaits_voters;
}

/* --- ML1, ML3 ------------------------------------------------------------- */

static bool could_take_over(int leader, int voter)
{
	struct raft_status s = status_of(leader);

	return s.role == RAFT_LEADER && s.members_committed && !s.joint &&
	       (s.transfer_target == 0 || s.transfer_target == sim_id(voter)) &&
	       is_voter(leader, leader, true) &&
	       is_voter(leader, voter, false) && is_sound(leader) &&
	       is_sound(voter) && sim_kv(voter)->proposals.usable &&
	       has_majority(voter, is_sound_link) &&
	       !awaits_missing_voter(voter);
}

/* The commit index alone does not tell, because all followers may lag far behind
 * their leader. */
static bool has_caught_up(int leader, int voter)
{
	struct raft_status s = status_of(leader);
	struct raft_peer_status peer;

	return raft_peer(sim_core(leader), sim_id(voter), &peer) == 0 &&
	       peer.match >= s.commit &&
	       peer.match >= marks.pairs[leader][voter].earlier_last &&
	       raft_term_at(sim_core(leader), peer.match) == s.term;
}

/* A transfer waits one election timeout for the voter to get all entries. Only one entry
 * is timed at once, so half of that counts as too slow. */
static bool has_fallen_behind(int leader, int voter)
{
	struct pair *p = &marks.pairs[leader][voter];
	struct raft_peer_status peer;

	if (p->due_ns == 0 ||
	    raft_peer(sim_core(leader), sim_id(voter), &peer) != 0 ||
	    peer.match >= p->awaited) {
		p->awaited = status_of(leader).last;
		p->awaited_since_ns = sim_now();
	}
	return sim_now() - p->awaited_since_ns >
	       sim_plan()->election_ms * SIM_MS / 2;
}

static bool is_unable(int voter)
{
	return sim_kv(voter)->space.is_low || status_of(voter).repairing ||
	       !has_majority(voter, may_hear);
}

static void look_at_pair(int leader, int voter)
{
	struct pair *p = &marks.pairs[leader][voter];
	bool is_calm = is_network_calm() && is_linked(leader, voter);

	if (!is_calm || !is_unable(voter)) {
		p->unable_since_ns = 0;
	} else if (p->unable_since_ns == 0) {
		p->unable_since_ns = sim_now();
	}
	if (!is_calm || !could_take_over(leader, voter) ||
	    has_fallen_behind(leader, voter)) {
		p->due_ns = 0;
	} else if (p->due_ns == 0 && has_caught_up(leader, voter)) {
		p->due_ns = MAX(sim_now(), p->pause_until_ns) +
			    HAND_OVER_LIMIT_MS * SIM_MS;
	} else if (p->due_ns != 0 && sim_now() > p->due_ns) {
		sim_fail("ML1 %s is marked and still leads, although %s has "
			 "caught up %d ms ago",
			 sim_name(leader), sim_name(voter), HAND_OVER_LIMIT_MS);
	}
	p->earlier_last = status_of(leader).last;
}

static void watch(void *)
{
	for (;;) {
		sim_sleep(LOOK_MS * SIM_MS);
		for (int a = 0; a < (int)sim_nodes(); a++) {
			for (int b = 0; b < a; b++) {
				look_at_pair(a, b);
				look_at_pair(b, a);
			}
		}
	}
}

bool marked_leader_is_done(struct buffer *problem)
{
	for (int a = 0; a < (int)sim_nodes(); a++) {
		for (int b = 0; b < (int)sim_nodes(); b++) {
			if (marks.pairs[a][b].due_ns != 0) {
				buffer_printf(problem, "%s has not handed over",
					      sim_name(a));
				return false;
			}
		}
	}
	return true;
}

/* --- ML2, ML3 ------------------------------------------------------------- */

static void check_need(int leader, int voter)
{
	uint64_t since_ns = marks.pairs[leader][voter].unable_since_ns;

	if (!is_voter(leader, leader, true) ||
	    !is_voter(leader, voter, false)) {
		sim_fail("ML2 %s hands over to %s without need",
			 sim_name(leader), sim_name(voter));
	}
	/* The voter may have become able since the last look. */
	if (since_ns != 0 && sim_now() - since_ns > UNABLE_MS * SIM_MS &&
	    runs(voter) && is_unable(voter)) {
		sim_fail("ML3 %s hands over to %s, which cannot lead",
			 sim_name(leader), sim_name(voter));
	}
	mark_hit(MARK_MARKED_ATTEMPTS);
}

/* The last condition allows for a mark that was removed a moment ago. */
static bool has_other_reason(int leader)
{
	return sim_kv(leader)->space.is_low ||
	       sim_has_feature(FEATURE_STATE_FAULTS) ||
	       sim.hosts[leader].is_damaged ||
	       !status_of(leader).members_committed;
}

/* A clock may be up to a tenth slow. */
static void note_attempt(struct pair *p)
{
	uint64_t pause_ms = (uint64_t)SUCCESSOR_PAUSE_MS
			    << MIN(p->attempts, 16);

	p->attempts++;
	p->pause_until_ns =
		sim_now() + MIN(pause_ms, (uint64_t)SUCCESSOR_PAUSE_MS_MAX) *
				    SIM_MS * 11 / 10;
}

void __real_node_hand_over(struct node *n, raft_id to);
void __wrap_node_hand_over(struct node *n, raft_id to);

void __wrap_node_hand_over(struct node *n, raft_id to)
{
	int leader = task_current()->node;
	int voter = node_of(to);
	int was = sim_enter(SIM_WORLD);

	if (voter >= 0 && runs(leader)) {
		note_attempt(&marks.pairs[leader][voter]);
		if (!has_other_reason(leader)) {
			check_need(leader, voter);
		}
	}
	sim_leave(was);
	__real_node_hand_over(n, to);
}

/* --- ML4 ------------------------------------------------------------------ */

void marked_leader_demoted(int node)
{
	marks.demoted[node] = sim_id(node);
	marks.demoted_by[node] = invariants_committed();
}

void marked_leader_promoting(int node)
{
	marks.demoted[node] = 0;
}

static void check_demoted(int judge)
{
	const struct raft_members *m = raft_members(sim_core(judge));
	raft_index commit = status_of(judge).commit;

	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (marks.demoted[i] != 0 && commit >= marks.demoted_by[i] &&
		    sim_has(m->voters, m->voter_count, marks.demoted[i])) {
			sim_fail("ML4 %s was demoted, and is a voter again",
				 sim_name(i));
		}
	}
}

/* --- Hooks ---------------------------------------------------------------- */

void marked_leader_begin(void)
{
	memset(&marks, 0, sizeof marks);
	if (sim_has_feature(FEATURE_MARKED_MEMBERS)) {
		sim_spawn(SIM_WORLD, "marked leader", watch, nullptr);
	}
}

/* A connection may break and be replaced between two looks. */
void marked_leader_event(const struct sim_event *event)
{
	if (event->kind == SIM_EV_LINK && event->node >= 0 &&
	    event->other >= 0) {
		marks.pairs[event->node][event->other].due_ns = 0;
		marks.pairs[event->other][event->node].due_ns = 0;
	}
}

static void on_role(int node, const struct raft_action *action)
{
	int leader = node_of(action->role.leader);
	bool was_due = false;

	for (int i = 0; i < (int)sim_nodes(); i++) {
		was_due = was_due || marks.pairs[node][i].due_ns != 0;
		marks.pairs[node][i].due_ns = 0;
	}
	if (was_due) {
		mark_hit(MARK_MARKED_IN_TIME);
	}
	if (leader >= 0) {
		marks.pairs[node][leader].attempts = 0;
		marks.pairs[node][leader].pause_until_ns = 0;
	}
	if (leader == node && is_voter(node, node, true)) {
		mark_hit(MARK_MARKED_WINS);
	}
}

void marked_leader_stepped(int node, const struct raft_out *out)
{
	if (!sim_has_feature(FEATURE_MARKED_MEMBERS) ||
	    sim_core(node) == nullptr) {
		return;
	}
	check_demoted(node);
	for (size_t i = 0; i < out->count; i++) {
		if (out->actions[i].kind == RAFT_DO_ROLE) {
			on_role(node, &out->actions[i]);
		}
	}
}

void marked_leader_died(int node)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		marks.pairs[node][i] = (struct pair){};
		marks.pairs[i][node].due_ns = 0;
		marks.pairs[i][node].unable_since_ns = 0;
	}
}
