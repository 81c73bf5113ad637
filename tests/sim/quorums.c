/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/quorums.h"

#include <string.h>

/* LEAVING_MS covers the retries of a removal and the late arrival of its
 * messages. */
enum { CONFIGS_MAX = 64, LEAVING_MS = 30000 };

struct config {
	raft_index index;
	raft_term term; /* 0: not known any more */
	struct raft_members members;
};

static struct {
	struct config at[CONFIGS_MAX];
	size_t count;
	struct config settled; /* the newest that is known to be committed */
	uint64_t leaves_until[SIM_NODES_MAX]; /* ns */
	raft_id stays[SIM_NODES_MAX]; /* its removal was refused; 0: not */
	raft_id goes[SIM_NODES_MAX];  /* its removal was acknowledged */
	raft_id been[SIM_NODES_MAX];  /* it was seen as a member; 0: not */
	raft_term committed_term;     /* the highest at the last answer */
} configs;

void quorums_reset(void)
{
	memset(&configs, 0, sizeof configs);
}

bool quorums_are_same(const struct raft_members *a,
		      const struct raft_members *b)
{
	return a->voter_count == b->voter_count &&
	       a->outgoing_count == b->outgoing_count &&
	       a->learner_count == b->learner_count &&
	       memcmp(a->voters, b->voters, sizeof a->voters) == 0 &&
	       memcmp(a->outgoing, b->outgoing, sizeof a->outgoing) == 0 &&
	       memcmp(a->learners, b->learners, sizeof a->learners) == 0;
}

static void forget(size_t i)
{
	configs.at[i] = configs.at[--configs.count];
}

/* A configuration is obsolete if it precedes the committed one, or differs from
 * it at the same index. A node that was away for long may still have it. */
static bool is_over(const struct config *c)
{
	return c->index < configs.settled.index ||
	       (c->index == configs.settled.index &&
		!quorums_are_same(&c->members, &configs.settled.members));
}

static void settle(const struct config *committed)
{
	size_t i = 0;

	configs.settled = *committed;
	while (i < configs.count) {
		if (is_over(&configs.at[i])) {
			forget(i);
		} else {
			i++;
		}
	}
}

static bool is_listed(const struct raft_members *m, raft_id id)
{
	return sim_has(m->voters, m->voter_count, id) ||
	       sim_has(m->learners, m->learner_count, id);
}

/* A node whose admission is not committed may lose it with the next leader.
 * That is no removal. */
static void check_stays(const struct raft_members *m)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		raft_id id = configs.stays[i];

		if (id != 0 && is_listed(&configs.settled.members, id) &&
		    !is_listed(m, id)) {
			sim_fail("%s is removed, which had been refused",
				 sim_name(i));
		}
	}
}

static void note_members(const struct raft_members *m)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		raft_id id = sim.hosts[i].id;

		if (id != 0 && is_listed(m, id)) {
			configs.been[i] = id;
		}
	}
}

void quorums_saw(const struct raft *core)
{
	struct raft_status s;
	struct config c;

	raft_status(core, &s);
	memset(&c, 0, sizeof c);
	c.index = s.members_index;
	c.members = *raft_members(core);
	if (is_over(&c)) {
		return;
	}
	for (size_t i = 0; i < configs.count; i++) {
		if (configs.at[i].index == c.index &&
		    quorums_are_same(&configs.at[i].members, &c.members)) {
			c.index = 0; /* already recorded */
			break;
		}
	}
	if (c.index != 0) {
		CHECK(configs.count < CONFIGS_MAX);
		configs.at[configs.count++] = c;
		/* A deposed leader may still append a change, but it is
		 * never committed. That is checked below. */
		if (s.term >= configs.committed_term) {
			check_stays(&c.members);
		}
		note_members(&c.members);
	}
	if (s.members_committed) {
		c.index = s.members_index;
		check_stays(&c.members);
		settle(&c);
	}
}

static void look_at_all(void)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (sim_core(i) != nullptr) {
			quorums_saw(sim_core(i));
		}
	}
}

/* --- Quorums -------------------------------------------------------------- */

static int host_of(raft_id id)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (sim.hosts[i].id == id) {
			return i;
		}
	}
	return -1;
}

static bool is_half(const raft_id *voters, uint32_t count, const bool *hosts)
{
	uint32_t have = 0;

	for (uint32_t i = 0; i < count; i++) {
		int at = host_of(voters[i]);

		have += at >= 0 && hosts[at];
	}
	return count == 0 || 2 * have > count;
}

static bool is_quorum_of(const struct raft_members *m, const bool *hosts)
{
	return is_half(m->voters, m->voter_count, hosts) &&
	       is_half(m->outgoing, m->outgoing_count, hosts);
}

static void take_out(raft_id *ids, uint32_t *count, raft_id id)
{
	for (uint32_t i = 0; i < *count; i++) {
		if (ids[i] == id) {
			ids[i] = ids[--*count];
			return;
		}
	}
}

bool quorums_leaves(int node)
{
	bool is_open = configs.leaves_until[node] > sim.now;

	configs.leaves_until[node] = sim.now + LEAVING_MS * SIM_MS;
	configs.stays[node] = 0;
	return is_open;
}

static void note_committed_term(const struct raft *core)
{
	struct raft_status s;

	raft_status(core, &s);
	if (raft_term_at(core, s.commit) > configs.committed_term) {
		configs.committed_term = raft_term_at(core, s.commit);
	}
}

void quorums_answered(int node, bool refused)
{
	raft_id id = sim.hosts[node].id;

	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (sim_core(i) != nullptr) {
			note_committed_term(sim_core(i));
		}
	}
	configs.leaves_until[node] = 0;
	if (!refused) {
		configs.goes[node] = id;
	}
	/* Once a joint configuration is committed, the removal will complete.
	 * The answers to later requests do not change that. */
	configs.stays[node] = refused && configs.goes[node] != id ? id : 0;
}

/* Remove the nth subset of the nodes whose removal is pending. Subset 0 is
 * empty. Return false if there is no such subset or no voter would remain. */
static bool remove_set(struct raft_members *m, unsigned n)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (configs.leaves_until[i] <= sim.now) {
			continue;
		}
		if ((n & 1) != 0) {
			take_out(m->voters, &m->voter_count, sim.hosts[i].id);
		}
		n >>= 1;
	}
	return n == 0 && m->voter_count > 0;
}

/* Are the hosts a quorum, whichever pending removals take effect? */
static bool is_quorum_always(const struct raft_members *m, const bool *hosts)
{
	for (unsigned n = 0; n < 1U << SIM_NODES_MAX; n++) {
		struct raft_members left = *m;

		if (remove_set(&left, n) && !is_quorum_of(&left, hosts)) {
			return false;
		}
	}
	return true;
}

/* Could the hosts be a quorum after some of the pending removals, or after the
 * joint configuration is left? */
static bool is_quorum_ever(const struct raft_members *m, const bool *hosts)
{
	for (unsigned n = 0; n < 1U << SIM_NODES_MAX; n++) {
		struct raft_members left = *m;

		if (remove_set(&left, n) &&
		    is_half(left.voters, left.voter_count, hosts)) {
			return true;
		}
	}
	return false;
}

bool quorums_is_quorum(const bool *hosts)
{
	look_at_all();
	for (size_t i = 0; i < configs.count; i++) {
		if (!is_quorum_always(&configs.at[i].members, hosts)) {
			return false;
		}
	}
	return true;
}

/* Return m after the learners among the hosts are promoted. */
static struct raft_members with_learners(const struct raft_members *m,
					 const bool *hosts)
{
	struct raft_members all = *m;

	for (uint32_t i = 0; i < m->learner_count; i++) {
		int at = host_of(m->learners[i]);

		if (at >= 0 && hosts[at] &&
		    all.voter_count < COUNT_OF(all.voters)) {
			all.voters[all.voter_count++] = m->learners[i];
		}
	}
	return all;
}

bool quorums_is_any_quorum(const bool *hosts)
{
	look_at_all();
	for (size_t i = 0; i < configs.count; i++) {
		struct raft_members m =
			with_learners(&configs.at[i].members, hosts);

		if (is_quorum_ever(&m, hosts)) {
			return true;
		}
	}
	return false;
}

void quorums_fit(bool *hosts)
{
	for (int i = 0; i < SIM_NODES_MAX; i++) {
		const struct host *h = &sim.hosts[i];

		hosts[i] = i < (int)sim_nodes() && !h->is_damaged &&
			   h->id != 0 && h->in_use;
	}
}

/* --- Members -------------------------------------------------------------- */

bool quorums_is_voter(int node)
{
	raft_id id = sim.hosts[node].id;

	look_at_all();
	for (size_t i = 0; id != 0 && i < configs.count; i++) {
		const struct raft_members *m = &configs.at[i].members;

		if (sim_has(m->voters, m->voter_count, id) ||
		    sim_has(m->outgoing, m->outgoing_count, id)) {
			return true;
		}
	}
	return false;
}

bool quorums_is_member(int node)
{
	raft_id id = sim.hosts[node].id;

	if (quorums_is_voter(node)) {
		return true;
	}
	for (size_t i = 0; id != 0 && i < configs.count; i++) {
		const struct raft_members *m = &configs.at[i].members;

		if (sim_has(m->learners, m->learner_count, id)) {
			return true;
		}
	}
	return false;
}

/* Is the node joining, and not yet in any configuration? */
static bool is_newcomer(int node)
{
	const struct host *h = &sim.hosts[node];

	return h->in_use && h->joins &&
	       (h->id == 0 || h->id != configs.been[node]);
}

/* A newcomer has no data to lose. It counts as sound unless it is damaged or is
 * the node `lost`. */
static bool is_sound(int newcomer, int lost)
{
	return newcomer != lost && is_newcomer(newcomer) &&
	       !sim.hosts[newcomer].is_damaged;
}

/* Return m with the node as a voter, if it is a newcomer or a learner. A leader
 * may promote it without knowing that it has lost data. */
static struct raft_members promoted(const struct raft_members *m, int node)
{
	struct raft_members all = *m;
	raft_id id = sim.hosts[node].id;
	bool comes = is_newcomer(node);

	if ((comes || sim_has(m->learners, m->learner_count, id)) &&
	    all.voter_count < COUNT_OF(all.voters)) {
		all.voters[all.voter_count++] = comes ? ~(raft_id)node : id;
	}
	return all;
}

/* A host with a state fault may discard its data at any time. */
static void find_reliable(bool *hosts)
{
	quorums_fit(hosts);
	for (int i = 0; i < (int)sim_nodes(); i++) {
		hosts[i] = hosts[i] && !sim_is_faulty(i) &&
			   !sim.hosts[i].is_change_due;
	}
}

/* Return m after the promotions that would weaken it. */
static struct raft_members at_worst(struct raft_members m, const bool *fit,
				    int lost)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		m = fit[n] || is_sound(n, lost) ? m : promoted(&m, n);
	}
	return m;
}

static bool is_enough(const bool *fit, int lost)
{
	look_at_all();
	for (size_t i = 0; i < configs.count; i++) {
		struct raft_members m =
			at_worst(configs.at[i].members, fit, lost);

		if (!is_quorum_always(&m, fit)) {
			return false;
		}
	}
	return true;
}

static bool is_enough_without(int node, bool *fit)
{
	fit[node] = false;
	return is_enough(fit, node);
}

bool quorums_stays_quorum(const bool *hosts)
{
	return quorums_is_quorum(hosts) && is_enough(hosts, -1);
}

bool quorums_can_lose(int node)
{
	bool fit[SIM_NODES_MAX];

	find_reliable(fit);
	return is_enough_without(node, fit);
}

bool quorums_can_lose_now(int node)
{
	bool fit[SIM_NODES_MAX];

	quorums_fit(fit);
	return is_enough_without(node, fit);
}

/* A removal goes through a joint configuration. So the fit hosts must be a
 * quorum both with and without the node. */
bool quorums_can_remove(int node)
{
	bool fit[SIM_NODES_MAX];

	find_reliable(fit);
	if (!quorums_is_quorum(fit)) {
		return false;
	}
	for (size_t i = 0; i < configs.count; i++) {
		struct raft_members m = configs.at[i].members;

		take_out(m.voters, &m.voter_count, sim.hosts[node].id);
		if (m.voter_count == 0) {
			return false;
		}
		m = at_worst(m, fit, -1);
		if (!is_quorum_always(&m, fit)) {
			return false;
		}
	}
	return true;
}
