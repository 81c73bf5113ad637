/* SPDX-License-Identifier: Apache-2.0 */
/* run.c - sets up one run, executes it and frees everything afterwards. */
#include <string.h>

#include "tests/sim/quorums.h"
#include "tests/sim/reference_replica.h"
#include "tests/sim/state_faults.h"

struct sim_run sim = {.who = SIM_WORLD};

enum sim_phase sim_phase(void)
{
	return sim.phase;
}

bool sim_healed(int node)
{
	return sim.healed[node];
}

uint64_t sim_stalled_until(int node)
{
	return sim.hosts[node].stalled_until;
}

static void begin(const struct sim_options *options, struct sim_result *result)
{
	*result = (struct sim_result){};
	sim = (struct sim_run){
		.options = *options,
		.result = result,
		.plan.seed = options->seed,
		.who = SIM_WORLD,
		.hash = options->seed,
		.streams = {options->seed},
	};
	sim.schedule = sim_stream();
	sim.net = sim_stream();
	sim.disk = sim_stream();
	sim.nodes = sim_stream();
	sim.plan_random = sim_stream();
	sim.fault = sim_stream();
	sim.stores = sim_stream();
	life_reset();
	plan_draw();
	sim.oracle = options->oracle_of(&sim.plan);
	upgrade_begin();
	quorums_reset();
	state_faults_begin();
	reference_begin();
	for (int i = 0; i < (int)sim_nodes(); i++) {
		arena_use_devices(i);
		disk_begin(i);
		state_begin(i);
	}
	arena_use_devices(SIM_WORLD);
}

static void end(struct sim_result *result)
{
	result->features = sim.plan.features;
	result->hash = sim.hash;
	result->virtual_ns = sim.now;
	memcpy(result->hits, sim.hits, sizeof result->hits);
	for (int i = 0; i < (int)sim_nodes(); i++) {
		state_end(i);
	}
	task_reset();
	net_reset();
	descriptors_reset();
	for (int i = SIM_WORLD; i < ARENA_DEVICES(SIM_NODES_MAX); i++) {
		arena_reset(i);
	}
}

void sim_run(const struct sim_options *options, struct sim_result *result)
{
	begin(options, result);
	sim.oracle->begin();
	bulk_begin();
	churn_begin();
	round_requests_begin();
	sim_spawn(SIM_WORLD, "director", fault_main, nullptr);
	task_run();
	end(result);
}
