/* SPDX-License-Identifier: Apache-2.0 */
/* upgrade.c - decides which release each life of a node runs: the current one,
 * or an old one that knows only level 1 or 2.
 *
 * Most runs use the current release on all nodes, and some use only the oldest
 * one. In the rest, each start draws a release. That mixes upgrades and
 * downgrades, in any order, with all other faults. If a data directory needs
 * the current release, the node gets it.
 *
 * The recovery phase completes a partial upgrade. Otherwise the cluster would
 * reject a node that was away while the level rose and came back with an old
 * release.
 *
 * Whatever its level, every fifth start in a run with faults greets like a release
 * that knows no references (raft/transport/references.h). */
#include "raft/transport/wire.h"
#include "tests/sim/old_disks.h"
#include "tests/sim/sim_internal.h"

enum { TODAY, ALL_OLD, MIXED };

static struct {
	struct sim_random random;
	int kind;
	uint32_t rest_ms;
	uint32_t newest[SIM_NODES_MAX]; /* highest level each node knows */
	uint32_t level;			/* the highest seen in force; 0: none */
	uint32_t greeted[SIM_NODES_MAX]; /* the level in its last HELLO */
	bool knows_references[SIM_NODES_MAX];
} upgrade;

void upgrade_begin(void)
{
	struct sim_random *r = &upgrade.random;
	uint64_t chance;

	upgrade.random = sim_stream();
	chance = sim_below(r, 100);
	upgrade.kind = chance < 60 ? TODAY : chance < 70 ? ALL_OLD : MIXED;
	if (sim_has_feature(FEATURE_STATE_FAULTS | FEATURE_TAKEOVERS |
			    FEATURE_ROLLBACKS | FEATURE_SLOW_LINES)) {
		upgrade.kind = TODAY; /* no old release has what these need */
	}
	if (sim_has_feature(FEATURE_REGISTRATION | FEATURE_MARKED_MEMBERS |
			    FEATURE_QUOTAS) &&
	    upgrade.kind == ALL_OLD) {
		upgrade.kind = TODAY;
	}
	upgrade.rest_ms = 50 + (uint32_t)sim_below(r, 1500);
	upgrade.level = 0;
	memset(upgrade.greeted, 0, sizeof upgrade.greeted);
}

static uint32_t draw_old_level(void)
{
	if (upgrade.kind != MIXED) {
		return LEVEL_FIRST;
	}
	return sim_below(&upgrade.random, 3) == 0 ? LEVEL_FIRST
						  : LEVEL_BULK_QUEUES;
}

void upgrade_start(int node, struct node_config *tuning)
{
	const struct host *h = &sim.hosts[node];
	bool old = upgrade.kind == ALL_OLD;

	if (upgrade.kind == MIXED && sim.phase != SIM_RECOVERY && !h->joins &&
	    !old_disks_is_on()) {
		old = sim_below(&upgrade.random, 10) < (h->life == 1 ? 7 : 2);
	}
	upgrade.newest[node] = old ? draw_old_level() : sim.plan.level_newest;
	tuning->level_newest = upgrade.newest[node];
	tuning->level_rest_ms = upgrade.rest_ms;
	upgrade.knows_references[node] = sim_has_feature(FEATURE_SLOW_LINES) ||
					 sim_below(&upgrade.random, 5) != 0;
}

bool upgrade_knows_references(int node)
{
	return upgrade.knows_references[node];
}

void __real_wire_encode_hello(struct buffer *out,
			      const struct wire_hello *hello);
void __wrap_wire_encode_hello(struct buffer *out,
			      const struct wire_hello *hello);

void __wrap_wire_encode_hello(struct buffer *out,
			      const struct wire_hello *hello)
{
	struct wire_hello sent = *hello;

	upgrade.greeted[task_current()->node] = hello->level;
	if (!upgrade_knows_references(task_current()->node)) {
		sent.knows_references = false;
	}
	__real_wire_encode_hello(out, &sent);
}

bool upgrade_needed(int node, struct node_config *tuning)
{
	if (upgrade.newest[node] == sim.plan.level_newest) {
		return false;
	}
	report(SIM_EV_LIFE, node,
	       "gets the new program: its directory needs it");
	upgrade.newest[node] = tuning->level_newest = sim.plan.level_newest;
	return true;
}

bool upgrade_is_first_release(int node)
{
	return upgrade.newest[node] == LEVEL_FIRST;
}

void upgrade_saw(uint32_t level)
{
	if (level > upgrade.level) {
		if (upgrade.level != 0) { /* the first level is no raise */
			mark_hit(MARK_RAISES);
		}
		upgrade.level = level;
	}
}

bool upgrade_is_too_old(int node, int peer)
{
	return upgrade.newest[node] < upgrade.level ||
	       upgrade.newest[node] < upgrade.greeted[peer];
}

void upgrade_recover(int node)
{
	if (upgrade.kind == MIXED &&
	    upgrade.newest[node] < sim.plan.level_newest &&
	    sim.hosts[node].state != SIM_DOWN) {
		life_end(node, SIM_KILLED, "to be upgraded");
	}
}
