/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/rollbacks.h"

#include <string.h>

#include "tests/sim/machine_image.h"
#include "tests/sim/oracle.h"
#include "tests/sim/rollback_client.h"
#include "tests/sim/rollback_history.h"

enum {
	CATCH_UP_MS = 120000,
	LONELY_ENTRIES_MAX = 200, /* that a leader appends before it resigns */
};

static struct {
	struct sim_random random;
	bool is_on;
	int node;
	/* The node at the time of its image. */
	struct raft_status status;
	struct raft_pos last;
	bool was_followed_by_all;
} back;

bool rollbacks_is_on(void)
{
	return back.is_on;
}

static bool maybe(unsigned percent)
{
	return sim_below(&back.random, 100) < percent;
}

static void sleep_up_to(uint64_t ms)
{
	sim_sleep(1 + sim_below(&back.random, ms * SIM_MS));
}

static struct raft_status status_of(int node)
{
	struct raft_status status = {};

	if (sim_core(node) != nullptr) {
		raft_status(sim_core(node), &status);
	}
	return status;
}

static void cut(bool is_deaf, bool is_unheard)
{
	for (int i = 0; i < (int)sim_nodes() && sim.phase == SIM_FAULTS; i++) {
		net_cut(i, back.node, is_deaf);
		net_cut(back.node, i, is_unheard);
	}
}

/* --- The other nodes ------------------------------------------------------ */

static void heal(void)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		sim.hosts[i].death_point = 0;
		sim.hosts[i].stalled_until = 0;
		task_hold(i, false);
		for (int j = 0; j < (int)sim_nodes(); j++) {
			net_cut(i, j, false);
		}
	}
}

/* Wait until all nodes except `absent` have applied an entry that did not exist yet. */
static void await_progress(int absent)
{
	uint64_t limit_ns = sim.now + CATCH_UP_MS * SIM_MS;
	raft_index last = sim.commits;

	for (int i = 0; i < (int)sim_nodes(); i++) {
		last = status_of(i).last > last ? status_of(i).last : last;
	}
	for (int i = 0; i < (int)sim_nodes(); i++) {
		while (i != absent && (status_of(i).applied <= last ||
				       sim.hosts[i].is_repairing)) {
			if (sim.now > limit_ns) {
				sim_fail("%s makes no progress around the "
					 "rollback of %s",
					 sim_name(i), sim_name(back.node));
			}
			sim_sleep(10 * SIM_MS);
		}
	}
}

/* Do all other nodes know that the node has acknowledged an entry beyond this one? */
static bool is_known_beyond(raft_term term, raft_index index)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		struct raft_pos acked = {};

		if (sim_core(i) != nullptr) {
			acked = raft_acked_index_of(sim_core(i),
						    sim_id(back.node))
					.pos;
		}
		if (i != back.node &&
		    (acked.term < term ||
		     (acked.term == term && acked.index <= index))) {
			return false;
		}
	}
	return true;
}

static bool is_followed_by_all(void)
{
	struct raft_peer_status peer;

	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (i != back.node &&
		    (raft_peer(sim_core(back.node), sim_id(i), &peer) != 0 ||
		     peer.match == 0)) {
			return false;
		}
	}
	return true;
}

/* --- One image ------------------------------------------------------------ */

static void live_on(void)
{
	if (back.status.role == RAFT_LEADER) {
		sleep_up_to(100); /* to commit a few more entries in its term */
	}
	if (maybe(back.status.role == RAFT_LEADER ? 80 : 20)) {
		cut(true, true);
		sleep_up_to(2 * (uint64_t)sim.plan.session_ms);
	} else if (maybe(30)) {
		cut(true, false);
		sleep_up_to(sim.plan.election_ms);
		return;
	}
	cut(false, false);
	sleep_up_to(maybe(80) ? 4000 : 50);
}

/* A leader must be able to learn of its loss, and from a member that had followed it
 * (restored_machine.h, RS5 and RS7). Otherwise it diverges and needs an administrator. */
static bool may_roll_back(void)
{
	return sim.phase == SIM_FAULTS &&
	       (back.status.role == RAFT_FOLLOWER ||
		(back.was_followed_by_all &&
		 is_known_beyond(back.status.term,
				 back.last.index + LONELY_ENTRIES_MAX)));
}

static void roll_back(const struct machine_image *image)
{
	struct host *h = &sim.hosts[back.node];
	bool is_known;

	back.is_on = true;
	life_end(back.node, SIM_POWER_CUT, "to be rolled back");
	h->back_at = 0;
	heal();
	sim_sleep(sim.plan.election_ms * SIM_MS + sim.rates.late_ns);
	await_progress(back.node);
	is_known = is_known_beyond(back.last.term, back.last.index);
	machine_image_restore(image, maybe(70));
	report(SIM_EV_LIFE, back.node, "goes on from its image");
	rollback_history_restored(back.node, is_known);
	mark_hit(back.status.role == RAFT_LEADER ? MARK_ROLLBACKS_OF_LEADERS
		 : is_known			 ? MARK_ROLLBACKS
						 : MARK_ROLLBACKS_UNKNOWN);
	h->death_point = 0;
	h->may_end = true; /* a leader exits for its repair */
	if (maybe(40)) {
		cut(true, true);
		sleep_up_to(2 * (uint64_t)sim.plan.session_ms);
	}
	heal();
	await_progress(SIM_WORLD);
	h->may_end = false;
	back.is_on = false;
}

static void use_image(void)
{
	struct machine_image *image = machine_image_new(back.node);

	report(SIM_EV_LIFE, back.node, "an image is taken");
	back.status = status_of(back.node);
	back.was_followed_by_all = is_followed_by_all();
	back.last = (struct raft_pos){raft_term_at(sim_core(back.node),
						   back.status.last),
				      back.status.last};
	do {
		live_on();
		if (may_roll_back()) {
			roll_back(image);
		}
	} while (maybe(30));
	machine_image_free(image);
}

/* --- The run -------------------------------------------------------------- */

static void ignore_answer(void *, int, const char *,
			  const struct member_invited *)
{
}

static void demote_fourth(void *)
{
	struct member_change change = {.kind = MEMBER_DEMOTE,
				       .name = sim_name(3)};

	(void)kv_change(sim_kv(0), &change, ignore_answer, nullptr);
}

static void run(void *)
{
	await_progress(SIM_WORLD);
	if (sim_nodes() > 3 && sim_call(0, demote_fourth, nullptr)) {
		sim_sleep(SIM_S);
	}
	back.is_on = false;
	while (sim.phase == SIM_FAULTS) {
		back.node = (int)sim_below(&back.random, sim_nodes());
		sleep_up_to(1000);
		if (maybe(25)) {
			cut(true, true);
			sleep_up_to(2 * (uint64_t)sim.plan.session_ms);
		}
		if (sim_state(back.node) == SIM_UP &&
		    !task_serves_world(back.node) &&
		    rollback_client_allows_image(back.node)) {
			use_image();
		}
		cut(false, false);
	}
}

void rollbacks_begin(void)
{
	memset(&back, 0, sizeof back);
	back.random = sim_stream();
	if (sim_has_feature(FEATURE_ROLLBACKS) && MACHINE_IMAGES_WORK) {
		back.is_on = true;
		sim_spawn(SIM_WORLD, "rollbacks", run, nullptr);
	}
}
