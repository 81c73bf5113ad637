/* SPDX-License-Identifier: Apache-2.0 */
/* heal.c - heals a drawn quorum, which must then make progress. The other nodes
 * are left as they are, unless they could block progress or are not voters. */
#include <string.h>
#include <sys/param.h>

#include "tests/sim/quorums.h"

enum { RECOVERY_LIMIT_MS = 60000, ERASURE_WAIT_MS = 30000, LOOK_MS = 20 };
/* An old disk waits for 60 s, of which RECOVERY_LIMIT_MS allows for 10. */
enum { OLD_DISK_GRACE_MS = 50000 };

static struct sim_random *r(void)
{
	return &sim.fault;
}

/* Start with all fit members (quorums.h) and drop some. The rest must remain a
 * quorum of every configuration that may be in force, even if the leader is just
 * promoting a learner that is dropped. Then add the damaged members, so that the
 * quorum repairs them. A verdict leads to a repair only if all voters answer, so
 * runs with state faults drop none. */
static void choose_healed(void)
{
	bool is_all =
		sim_below(r(), 3) == 0 ||
		sim_has_feature(FEATURE_STATE_FAULTS | FEATURE_SLOW_LINES);

	quorums_fit(sim.healed);
	for (int i = 0; i < (int)sim_nodes(); i++) {
		sim.healed[i] = sim.healed[i] && quorums_is_member(i);
	}
	if (!quorums_is_quorum(sim.healed)) {
		sim_fail("the simulator has broken more than can be healed");
	}
	for (unsigned i = 0; !is_all && i < 2 * sim_nodes(); i++) {
		int node = (int)sim_below(r(), sim_nodes());
		bool was = sim.healed[node];

		sim.healed[node] = false;
		if (was && !quorums_stays_quorum(sim.healed)) {
			sim.healed[node] = true;
		}
		if (sim_below(r(), 3) == 0) {
			break;
		}
	}
	for (int i = 0; i < (int)sim_nodes(); i++) {
		const struct host *h = &sim.hosts[i];

		sim.healed[i] = sim.healed[i] ||
				(h->is_damaged && !h->is_refused && h->in_use &&
				 h->id != 0 && quorums_is_member(i));
	}
}

/* Cut links until this unhealed node has no two-way contact with a quorum.
 * Otherwise it could lead, and the healed nodes that it cannot reach would wait
 * for ever. */
static void limit_reach(int node)
{
	bool reached[SIM_NODES_MAX] = {false};

	for (int i = 0; i < (int)sim_nodes(); i++) {
		reached[i] = i == node || (!sim.links.cut[i][node] &&
					   !sim.links.cut[node][i]);
	}
	while (quorums_is_any_quorum(reached)) {
		int at = (int)sim_below(r(), sim_nodes());
		bool out = sim_below(r(), 2) == 0;

		if (at == node || !reached[at]) {
			continue;
		}
		net_cut(out ? node : at, out ? at : node, true);
		reached[at] = false;
	}
}

/* An unhealed learner is killed. If it caught up, it would become a voter and
 * could be needed for the quorum. */
static void leave_alone(int node)
{
	struct host *h = &sim.hosts[node];

	h->back_at = 0;
	h->death_point = 0;
	if (!quorums_is_voter(node)) {
		life_end(node, SIM_KILLED, "");
		h->back_at = 0;
	} else {
		limit_reach(node);
	}
}

static void heal_node(int node)
{
	struct host *h = &sim.hosts[node];

	upgrade_recover(node);
	h->freed_life = h->foreign > 0 ? h->life : h->freed_life;
	h->foreign = 0;
	h->free_bytes_max = 0;
	h->stalled_until = 0;
	h->sync_fails = 0;
	h->death_point = 0;
	if (h->is_held) {
		task_hold(node, false);
	}
	if (h->state == SIM_DOWN) {
		h->back_at = sim.now + 1;
	}
}

/* A heartbeat may wait behind a chunk of a snapshot. */
void heal_bandwidth(void)
{
	uint64_t least = (256 << 10) * 1000 / sim.plan.election_ms;

	for (int i = 0; i < SIM_NODES_MAX; i++) {
		for (int j = 0; j < SIM_NODES_MAX; j++) {

			if (sim.links.rate[i][j] != 0 &&
			    sim.links.rate[i][j] < least) {
				sim.links.rate[i][j] = least;
			}
		}
	}
}

static void end_faults(void)
{
	struct sim_rates *s = &sim.rates;

	s->lose = s->lose_other = s->duplicate = s->reorder = s->corrupt = 0;
	s->refuse = s->slow_sync = 0;
	heal_bandwidth();
	if (s->is_slow) {
		s->jitter_ns = SIM_MS;
		for (int i = 0; i < SIM_NODES_MAX; i++) {
			for (int j = 0; j < SIM_NODES_MAX; j++) {
				sim.links.delay_ns[i][j] = SIM_MS;
			}
		}
	}
}

void recovery_begin(void)
{
	sim.phase = SIM_RECOVERY;
	end_faults();
	choose_healed();
	for (int i = 0; i < (int)sim_nodes(); i++) {
		for (int j = 0; sim.healed[i] && j < (int)sim_nodes(); j++) {
			if (sim.healed[j]) {
				net_cut(i, j, false);
			}
		}
	}
	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (sim.healed[i]) {
			heal_node(i);
		} else {
			leave_alone(i);
		}
	}
	report(SIM_EV_PHASE, SIM_WORLD, "recovery");
	if (sim.oracle->recovery != nullptr) {
		sim.oracle->recovery();
	}
}

/* Each new leader may hold back its snapshot for a while (eraser.h, EZ3). */
static unsigned count_overdue_erasures(void)
{
	unsigned count = 0;

	for (int i = 0; i < (int)sim_nodes(); i++) {
		count += sim.hosts[i].kv != nullptr &&
			 sim.hosts[i].kv->eraser.demanded != 0;
	}
	return count;
}

/* Return the time for the scans of a run that makes them slow. A round may be in progress, the
 * next finds the wrong replicas, and each repairs one voter at most (verdict_safety.h, VS3). */
static uint64_t slow_scans_ns(uint64_t earlier_repairs)
{
	uint64_t repairs = sim.hits[MARK_DISCARDS_BY_VERDICT] - earlier_repairs;
	uint64_t work = 0;

	if (!sim_has_feature(FEATURE_STATE_FAULTS) ||
	    sim.plan.verify_rate == 0) {
		return 0;
	}
	for (int i = 0; i < (int)sim_nodes(); i++) {
		const struct kv *kv = sim.hosts[i].kv;

		if (kv != nullptr) {
			work = MAX(work, kv->verifier.round.members[0]
						 .latest.work_expected);
		}
	}
	return (2 + MIN(repairs, sim_nodes())) * work * SIM_S /
	       sim.plan.verify_rate;
}

/* Does a healed node without a leader wait for voters because its disk may be old
 * (raft/core/extensions/voter_wait.h)? */
static bool is_voter_awaited(void)
{
	bool waits = false;
	struct raft_status status;

	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (sim.healed[i] && sim_core(i) != nullptr) {
			raft_status(sim_core(i), &status);
			waits |= status.awaits_voters && status.leader == 0;
		}
	}
	return waits;
}

void recovery_await(void)
{
	const struct sim_oracle *oracle = sim.oracle;
	uint64_t limit = sim.now + RECOVERY_LIMIT_MS * SIM_MS;
	uint64_t earlier_repairs = sim.hits[MARK_DISCARDS_BY_VERDICT];
	uint64_t waited_ms = 0;
	struct buffer problem = {};
	bool is_done = false;

	while (!is_done) {
		/* Writes from the time of the faults do not time out while a slow link
		 * carries them, and the recovery waits behind them. */
		limit = MAX(limit,
			    bulk_written_ns() + RECOVERY_LIMIT_MS * SIM_MS);
		if (waited_ms < OLD_DISK_GRACE_MS && is_voter_awaited()) {
			waited_ms += LOOK_MS;
		}
		if (sim.now > limit + waited_ms * SIM_MS +
				      slow_scans_ns(earlier_repairs) +
				      SIM_MS * ERASURE_WAIT_MS *
					      count_overdue_erasures()) {
			sim_fail("no progress: %s", buffer_text(&problem));
		}
		if (sim.now > limit - RECOVERY_LIMIT_MS / 2 * SIM_MS) {
			net_break_wrong_sizes();
		}
		fault_start_due();
		sim_sleep(LOOK_MS * SIM_MS);
		buffer_reset(&problem);
		is_done = oracle->satisfied(&problem);
	}
}
