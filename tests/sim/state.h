/* SPDX-License-Identifier: Apache-2.0 */
/* state.h - the state directories of a node, shared by state.c and
 * state_disk.c. */
#ifndef TESTS_SIM_STATE_H
#define TESTS_SIM_STATE_H

#include <sys/queue.h>

#include "tests/lib/fakes/memstore.h"
#include "tests/sim/sim_internal.h"

/* See state_faults.h. */
struct rot {
	bool is_present;
	struct bytes key; /* whose reads fail; empty: none */
};

struct state_disk {
	LIST_ENTRY(state_disk) link;
	uint64_t id;
	struct memdisk *memory; /* nullptr: in RocksDB */
	bool is_held;		/* its id is durable in the file `held` */
	struct rot rot;
};

/* All databases that a node's directories hold or have held. */
struct state {
	LIST_HEAD(, state_disk) disks;
	LIST_HEAD(, front) fronts; /* the open stores */
	uint64_t ids;		   /* given so far */
	char directory[64];	   /* the real directory for RocksDB, or "" */
	struct state_disk *opened; /* last; nullptr: none yet */
	/* The last snapshot that was made. */
	char copy_path[128];
	struct rot copy_rot;
	/* The database that was committed to last, and what it was when the
	 * node's last round began. */
	const struct state_disk *committed, *scanned;
	bool is_committed_wrong, was_scanned_wrong;
};

/* Open the database in the directory. If the directory is new or holds a
 * received snapshot, create the database first. */
int state_disk_open(struct state *state, const char *path, struct store **store,
		    struct buffer *problem);
/* Open a snapshot, received or made locally, for reading only. */
int state_disk_peek(const char *path, struct store **store);
/* Write a snapshot of the store to the directory. */
int state_disk_copy(struct store *store, const char *directory);
void state_remove_real(const char *path);

#endif
