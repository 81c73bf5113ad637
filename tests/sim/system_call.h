/* SPDX-License-Identifier: Apache-2.0 */
/* system_call.h - what all system calls on a simulated disk have in common.
 *
 * The functions of libc are replaced at link time (sim.mk). A path below /sim
 * and a descriptor from FD_FIRST on belong to the node that makes the call.
 * Everything else belongs to the machine that the simulator runs on.
 *
 * A call is made by a task of a node. Between call_begin() and call_end() it
 * runs as the world, and no other task runs. Before and after that the
 * scheduler may switch tasks, and the node may end. */
#ifndef TESTS_SIM_SYSTEM_CALL_H
#define TESTS_SIM_SYSTEM_CALL_H

#include "tests/sim/sim_internal.h"

/* Declares the function that replaces another, and the replaced one. */
#define WRAP(type, name, ...)                                                  \
	type __real_##name(__VA_ARGS__);                                       \
	type __wrap_##name(__VA_ARGS__);                                       \
	type __wrap_##name(__VA_ARGS__)

enum { FD_FIRST = 1 << 20, DIRECT_ALIGNMENT = 4096 };

struct vnode;

struct call {
	int was;
	int node;
	struct host *host;
};

/* An open file or directory. Its number is not used again in the same run. */
struct descriptor {
	int node;
	bool is_open;
	bool has_lock;
	bool is_direct;	     /* opened with O_DIRECT */
	struct vnode *vnode; /* nullptr: a listening socket */
	uint64_t at;
};

bool path_is_simulated(const char *path);

struct call call_begin(void);
/* Return result, or -1 with errno set if error is not 0. */
int call_end(struct call c, int error, int result);
/* Let the call take about as long as given, and wait for the end of a stall of
 * the disk. Other tasks run meanwhile. */
void call_take_time(struct call *c, uint64_t about_ns);

/* nullptr: fd is a real one. */
struct descriptor *descriptor_of(int fd);
int descriptor_new(int node, struct vnode *vnode);
/* Does another open descriptor of the same file hold the lock? */
bool descriptor_is_locked(const struct descriptor *d);

#endif
