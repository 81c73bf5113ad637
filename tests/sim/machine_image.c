/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/machine_image.h"

#include <string.h>

#include "base/mem.h"

struct region {
	struct region *next;
	void *memory;
	size_t size;
	uint8_t copy[];
};

struct machine_image {
	int node;
	uint64_t taken_ns;
	uint64_t clock_ns; /* the node's boot clock at that time */
	struct region *regions;
};

void machine_image_add(struct machine_image *image, void *memory, size_t size)
{
	struct region *r = mem_alloc(sizeof *r + size);

	*r = (struct region){image->regions, memory, size};
	memcpy(r->copy, memory, size);
	image->regions = r;
}

struct machine_image *machine_image_new(int node)
{
	struct machine_image *image = mem_alloc(sizeof *image);

	*image = (struct machine_image){node, sim.now, clock_boot_ns(node),
					nullptr};
	arena_save(node, image);
	arena_save(ARENA_DEVICES(node), image);
	descriptors_save(node, image);
	life_save(node, image);
	net_save(node, image);
	task_save(node, image);
	return image;
}

void machine_image_free(struct machine_image *image)
{
	struct region *r;

	while ((r = image->regions) != nullptr) {
		image->regions = r->next;
		mem_free(r);
	}
	mem_free(image);
	task_forget_image();
}

void machine_image_restore(const struct machine_image *image,
			   bool has_old_clocks)
{
	struct host *h = &sim.hosts[image->node];

	CHECK(h->state == SIM_DOWN);
	for (const struct region *r = image->regions; r != nullptr;
	     r = r->next) {
		memcpy(r->memory, r->copy, r->size);
	}
	if (has_old_clocks) {
		uint64_t passed_ns =
			clock_boot_ns(image->node) - image->clock_ns;

		h->boot_ns -= passed_ns;
		h->wall_ns -= (int64_t)passed_ns;
	}
	task_restored(has_old_clocks ? sim.now - image->taken_ns : 0);
	net_restored(image->node);
}
