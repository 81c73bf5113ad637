/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/system_call.h"

#include <errno.h>
#include <string.h>

#include "tests/sim/machine_image.h"

enum { FDS_MAX = 1 << 16 };

static struct descriptor *table; /* FDS_MAX of them, the world's */
static int table_count;

bool path_is_simulated(const char *path)
{
	return strncmp(path, "/sim/", 5) == 0;
}

struct call call_begin(void)
{
	struct call c = {.node = task_current()->node};

	CHECK(c.node != SIM_WORLD);
	task_point();
	c.host = &sim.hosts[c.node];
	c.was = sim_enter(SIM_DEVICE);
	return c;
}

int call_end(struct call c, int error, int result)
{
	sim_leave(c.was);
	task_point();
	errno = error != 0 ? error : errno;
	return error != 0 ? -1 : result;
}

void call_take_time(struct call *c, uint64_t about_ns)
{
	uint64_t ns = about_ns / 2 + sim_below(&sim.disk, about_ns + 1);

	if (sim.phase != SIM_RECOVERY &&
	    sim_chance(&sim.disk, sim.rates.slow_sync)) {
		ns += sim_below(&sim.disk, sim.rates.slow_ns + 1);
	}
	sim_leave(c->was);
	disk_drain(c->node);
	sim_sleep(ns);
	/* Poll, because the recovery phase can end a stall early. */
	while (sim.now < c->host->stalled_until) {
		sim_sleep(10 * SIM_MS);
	}
	c->was = sim_enter(SIM_DEVICE);
}

struct descriptor *descriptor_of(int fd)
{
	if (fd < FD_FIRST) {
		return nullptr;
	}
	CHECK(fd - FD_FIRST < table_count && table[fd - FD_FIRST].is_open);
	return &table[fd - FD_FIRST];
}

int descriptor_new(int node, struct vnode *vnode)
{
	CHECK(table_count < FDS_MAX);
	if (table == nullptr) {
		table = arena_alloc(SIM_WORLD, FDS_MAX * sizeof *table);
	}
	table[table_count] = (struct descriptor){
		.node = node,
		.is_open = true,
		.vnode = vnode,
	};
	return FD_FIRST + table_count++;
}

void descriptors_reset(void)
{
	table = nullptr;
	table_count = 0;
}

void descriptors_life_over(int node)
{
	for (int i = 0; i < table_count; i++) {
		if (table[i].node == node) {
			table[i].is_open = false;
		}
	}
}

bool descriptor_is_locked(const struct descriptor *d)
{
	for (int i = 0; i < table_count; i++) {
		if (table[i].is_open && table[i].has_lock &&
		    table[i].vnode == d->vnode && &table[i] != d) {
			return true;
		}
	}
	return false;
}

void descriptors_save(int node, struct machine_image *image)
{
	for (int i = 0; i < table_count; i++) {
		if (table[i].node == node && table[i].is_open) {
			machine_image_add(image, &table[i], sizeof table[i]);
		}
	}
}
