/* SPDX-License-Identifier: Apache-2.0 */
/* upgrade.c - makes the level of the cluster rise, in both ways (raft/node/members/level_raise.c).
 *
 * Most runs use the current release on all nodes. In the rest, each start draws either that
 * one or the previous release, which lacks the newest level and is the same otherwise. That
 * mixes upgrades and downgrades, in any order, with all other faults. If a data directory
 * needs the current release, the node gets it.
 *
 * The recovery phase completes a partial upgrade. Otherwise the cluster would
 * reject a node that was away while the level rose and came back with the previous
 * release.
 *
 * With the feature old-level, the cluster is created below LEVEL_SERVED, as an earlier
 * release would have done. No operation may be applied until a leader has raised it. */
#include "raft/membership/founding.h"
#include "raft/transport/wire.h"
#include "tests/sim/old_disks.h"
#include "tests/sim/sim_internal.h"

constexpr uint32_t LEVEL_PREVIOUS = LEVEL_NEWEST - 1;
static_assert(LEVEL_PREVIOUS >= LEVEL_SERVED, "a mixed cluster must serve");

static struct {
	struct sim_random random;
	bool is_mixed;
	uint32_t rest_ms;
	uint32_t old_level;		/* for the feature old-level */
	uint32_t newest[SIM_NODES_MAX]; /* highest level each node knows */
	uint32_t level;			/* the highest seen in force; 0: none */
	uint32_t greeted[SIM_NODES_MAX]; /* the level in its last HELLO */
} upgrade;

void upgrade_begin(void)
{
	struct sim_random *r = &upgrade.random;

	upgrade.random = sim_stream();
	upgrade.is_mixed =
		sim_below(r, 100) < 30 &&
		!sim_has_feature(FEATURE_STATE_FAULTS | FEATURE_TAKEOVERS |
				 FEATURE_ROLLBACKS | FEATURE_SLOW_LINES);
	upgrade.rest_ms = 50 + (uint32_t)sim_below(r, 1500);
	upgrade.old_level = LEVEL_FIRST +
			    (uint32_t)sim_below(r, LEVEL_SERVED - LEVEL_FIRST);
	upgrade.level = 0;
	memset(upgrade.greeted, 0, sizeof upgrade.greeted);
}

void upgrade_start(int node, struct node_config *tuning)
{
	const struct host *h = &sim.hosts[node];
	bool is_current = true;

	if (upgrade.is_mixed && sim.phase != SIM_RECOVERY && !h->joins &&
	    !old_disks_is_on()) {
		is_current = sim_below(&upgrade.random, 10) >=
			     (h->life == 1 ? 7 : 2);
	}
	upgrade.newest[node] = is_current ? LEVEL_NEWEST : LEVEL_PREVIOUS;
	tuning->level_newest = upgrade.newest[node];
	tuning->level_rest_ms = upgrade.rest_ms;
}

void __real_founding_make(const struct founding *f, const uint8_t *cluster,
			  struct wire_config *out);
void __wrap_founding_make(const struct founding *f, const uint8_t *cluster,
			  struct wire_config *out);

void __wrap_founding_make(const struct founding *f, const uint8_t *cluster,
			  struct wire_config *out)
{
	__real_founding_make(f, cluster, out);
	if (sim_has_feature(FEATURE_OLD_LEVEL)) {
		out->level = upgrade.old_level;
		mark_hit(MARK_OLD_LEVELS);
	}
}

void __real_wire_encode_hello(struct buffer *out,
			      const struct wire_hello *hello);
void __wrap_wire_encode_hello(struct buffer *out,
			      const struct wire_hello *hello);

void __wrap_wire_encode_hello(struct buffer *out,
			      const struct wire_hello *hello)
{
	upgrade.greeted[task_current()->node] = hello->level;
	__real_wire_encode_hello(out, hello);
}

bool upgrade_needed(int node, struct node_config *tuning)
{
	if (!upgrade.is_mixed || upgrade.newest[node] == LEVEL_NEWEST) {
		return false;
	}
	report(SIM_EV_LIFE, node,
	       "gets the new program: its directory needs it");
	upgrade.newest[node] = tuning->level_newest = LEVEL_NEWEST;
	return true;
}

void upgrade_saw(uint32_t level)
{
	if (level < LEVEL_SERVED) {
		sim_fail("LV5 an operation is applied at level %u", level);
	}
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
	if (upgrade.is_mixed && upgrade.newest[node] < LEVEL_NEWEST &&
	    sim.hosts[node].state != SIM_DOWN) {
		life_end(node, SIM_KILLED, "to be upgraded");
	}
}
