/* SPDX-License-Identifier: Apache-2.0 */
/* clock.c - the clocks and the random numbers of each node.
 *
 * A node's boot clock has its own rate and never goes back. A reboot of the
 * machine resets it, but a restart of the process does not. The wall clock has
 * the same rate and its own offset, and it can be set. */
#include <inttypes.h>
#include <sys/param.h>
#include <sys/random.h>
#include <time.h>

#include "tests/sim/sim_internal.h"

int __wrap_clock_gettime(clockid_t clock, struct timespec *time);
int __real_clock_gettime(clockid_t clock, struct timespec *time);
ssize_t __wrap_getrandom(void *data, size_t size, unsigned flags);

/* The start of the world's wall clock. */
constexpr uint64_t EPOCH_NS = 1700000000000000000;

void clock_begin(int node)
{
	struct host *h = &sim.hosts[node];

	h->boot_ns = 100 * SIM_S + sim_below(&sim.plan_random, 1000 * SIM_S);
}

/* Scale virtual time by the node's clock rate. A run is too short for this to
 * overflow. */
static uint64_t scaled(const struct host *h, uint64_t ns)
{
	return ns + (uint64_t)((int64_t)ns * h->rate_ppm / 1000000);
}

uint64_t clock_boot_ns(int node)
{
	const struct host *h = &sim.hosts[node];

	return h->boot_ns + scaled(h, sim.now);
}

/* The cluster's clock has a fixed start, never goes back, and is no faster than the leaders' clocks
 * (kv/apply/cluster_clock.h, CC1 and CC2). */
void clock_check_cluster_time(int node, const struct kv_at *at)
{
	uint64_t fastest_ns = 0;

	for (int i = 0; i < SIM_NODES_MAX; i++) {
		fastest_ns = MAX(fastest_ns, scaled(&sim.hosts[i], sim.now));
	}
	if (at->clock_ns - AGE_CLOCK_START_NS > fastest_ns) {
		sim_fail("CC2 the cluster clock of %s is at %" PRIu64
			 " ms, but only "
			 "%" PRIu64 " ms have passed",
			 sim_name(node),
			 (at->clock_ns - AGE_CLOCK_START_NS) / SIM_MS,
			 fastest_ns / SIM_MS);
	}
}

uint64_t clock_world_ns(int node, uint64_t ns)
{
	/* Round up, so that no timer fires early. */
	return ns * 1000000 / (uint64_t)(1000000 + sim.hosts[node].rate_ppm) +
	       2;
}

uint64_t sim_now(void)
{
	return sim.now;
}

uint64_t sim_clock_ms(int node)
{
	return clock_boot_ns(node) / SIM_MS;
}

uint64_t sim_time_of(int node, uint64_t clock_ms)
{
	uint64_t now_ns = clock_boot_ns(node);
	uint64_t then_ns = clock_ms * SIM_MS;

	return then_ns > now_ns
		       ? sim.now + clock_world_ns(node, then_ns - now_ns)
		       : 0;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *time)
{
	struct sim_task *t = task_current();
	int node = t != nullptr ? t->node : SIM_WORLD;
	uint64_t ns;

	if (sim.result == nullptr) {
		return __real_clock_gettime(clock, time); /* no run yet */
	}
	if (node == SIM_WORLD) {
		ns = sim.now + (clock == CLOCK_REALTIME ? EPOCH_NS : 0);
	} else {
		task_point();
		ns = clock_boot_ns(node);
		if (clock == CLOCK_REALTIME) {
			ns = EPOCH_NS + (uint64_t)sim.hosts[node].wall_ns + ns -
			     sim.hosts[node].boot_ns;
		}
	}
	time->tv_sec = (time_t)(ns / SIM_S);
	time->tv_nsec = (long)(ns % SIM_S);
	return 0;
}

ssize_t __wrap_getrandom(void *data, size_t size, unsigned)
{
	uint8_t *to = data;

	for (size_t i = 0; i < size; i++) {
		to[i] = (uint8_t)sim_draw(&sim.nodes);
	}
	return (ssize_t)size;
}
