/* SPDX-License-Identifier: Apache-2.0 */
/* machine_image.h - an image of a running machine, as a hypervisor takes it.
 *
 * It is a copy of all memory that belongs to the node: its heap, the stacks of its tasks,
 * its files and its databases. It is put back at the same addresses, so each task goes on
 * from the switch point where it was. Only one image exists at a time, and only in a run
 * with has_rollbacks. All functions are for a task of the world. */
#ifndef TESTS_SIM_MACHINE_IMAGE_H
#define TESTS_SIM_MACHINE_IMAGE_H

#include "tests/sim/sim_internal.h"

/* The sanitizer keeps heap and stacks in places of its own. */
#ifdef __SANITIZE_ADDRESS__
enum { MACHINE_IMAGES_WORK = false };
#else
enum { MACHINE_IMAGES_WORK = true };
#endif

struct machine_image;

/* The node is up, and task_serves_world() is false. */
struct machine_image *machine_image_new(int node);
void machine_image_free(struct machine_image *image);
/* The node is down. Its clocks go on from the time of the image if has_old_clocks is
 * set, and otherwise from the present. An image can be restored many times. */
void machine_image_restore(const struct machine_image *image,
			   bool has_old_clocks);

/* --- For the parts of the simulator that hold a machine's state ----------- */

void machine_image_add(struct machine_image *image, void *memory, size_t size);

void arena_save(int owner, struct machine_image *image);
void descriptors_save(int node, struct machine_image *image);
void life_save(int node, struct machine_image *image);
void net_save(int node, struct machine_image *image);
void net_restored(int node);
bool task_serves_world(int node); /* is a sim_call() in progress? */
void task_save(int node, struct machine_image *image);
void task_restored(
	uint64_t stopped_ns); /* for so long the clocks stood still */
void task_forget_image(void);

#endif
