/* SPDX-License-Identifier: Apache-2.0 */
/* disk.c - the disk of a node's machine: how much fits on it, how fast it is, and what a
 * power cut leaves. The system calls on its files are in tests/sim/path_calls.c and
 * tests/sim/descriptor_calls.c. */
#include <sys/param.h>

#include "tests/sim/files.h"
#include "tests/sim/sim_internal.h"

void disk_begin(int node)
{
	struct host *h = &sim.hosts[node];

	h->files = files_new();
	h->foreign = 0;
	h->free_bytes_max = 0;
}

uint64_t disk_free(int node)
{
	struct host *h = &sim.hosts[node];
	uint64_t used = h->foreign + files_bytes(h->files);
	uint64_t space = used < SIM_DISK_BYTES ? SIM_DISK_BYTES - used : 0;

	if (h->free_bytes_max != 0 && space > h->free_bytes_max) {
		h->foreign += space - h->free_bytes_max;
		space = h->free_bytes_max;
	}
	return space;
}

void disk_queue(int node, uint64_t bytes)
{
	struct host *h = &sim.hosts[node];

	if (h->disk_rate != 0) {
		h->disk_busy_until = MAX(h->disk_busy_until, sim.now) +
				     bytes * SIM_S / h->disk_rate;
	}
}

void disk_drain(int node)
{
	if (sim.hosts[node].disk_busy_until > sim.now) {
		sim_sleep(sim.hosts[node].disk_busy_until - sim.now);
	}
}

void disk_power_cut(int node)
{
	if (files_crash(sim.hosts[node].files, sim_draw(&sim.disk))) {
		mark_hit(MARK_TORN);
	}
}

void disk_wipe(int node)
{
	sim.hosts[node].files = files_new();
}
