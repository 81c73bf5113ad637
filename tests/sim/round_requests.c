/* SPDX-License-Identifier: Apache-2.0 */
/* round_requests.c - asks drawn nodes for rounds of verification, as users do.
 *
 * In the recovery phase it goes on only if there are state faults to find. It
 * then waits for the end of each round on all nodes, because a new round takes
 * an unfinished one away, and leaves some rest for the final checks. */
#include "kv/verify/verify.h"
#include "tests/sim/sim_internal.h"

enum { RECOVERY_GAP_MS = 1000 };

static struct {
	struct sim_random random;
	int node; /* the one that is asked */
} requests;

static void request(void *)
{
	(void)kv_verify_request(sim_kv(requests.node));
}

static void request_after(uint64_t ms)
{
	sim_sleep(ms * SIM_MS);
	requests.node = (int)sim_below(&requests.random, sim_nodes());
	(void)sim_call(requests.node, request, nullptr);
}

static bool is_round_running(void)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		const struct verifier *v = sim.hosts[n].verifier;

		if (sim.healed[n] && v != nullptr &&
		    v->round.index > v->result.index) {
			return true;
		}
	}
	return false;
}

static void run(void *)
{
	uint64_t most_ms = 400ULL << sim_below(&requests.random, 6);

	while (sim.phase != SIM_RECOVERY) {
		request_after(1 + sim_below(&requests.random, most_ms));
	}
	while (sim_has_feature(FEATURE_STATE_FAULTS)) {
		request_after(RECOVERY_GAP_MS);
		sim_sleep(RECOVERY_GAP_MS * SIM_MS);
		while (is_round_running()) {
			sim_sleep(100 * SIM_MS);
		}
	}
}

void round_requests_begin(void)
{
	requests.random = sim_stream();
	if (sim_has_feature(FEATURE_VERIFICATION)) {
		sim_spawn(SIM_WORLD, "rounds", run, nullptr);
	}
}
