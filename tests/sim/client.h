/* SPDX-License-Identifier: Apache-2.0 */
/* client.h - one client of a node, which calls kv as the mount would.
 *
 * A client is a task of its node's process and has one operation at a time. A
 * read passes a barrier or relies on the lease. A change is a proposal. Some
 * calls get a short deadline or are interrupted by a signal. The operations and
 * their outcomes are recorded in history.h. The world owns the memory. The
 * functions run as the node, in the client's task. With the feature undo, some files
 * are set by an edit (fs/tree/ops/edits.h), which must revoke all leases and caches.
 *
 *   C1  While a node runs and its disk responds, it answers every call by the
 *       deadline plus a grace period, on its own clock. Progress postpones the
 *       deadline (kv/progress.h). The status is one that
 *       kv.h names. "No space" occurs only after a disk was full, and a change
 *       gets it only if it adds to the tree.
 *
 * A node with a state fault (state_faults.h) is excused for what it answers from
 * that state. Such a read counts as refused, and such a change as unknown. */
#ifndef TESTS_SIM_CLIENT_H
#define TESTS_SIM_CLIENT_H

#include "fs/tree/tree.h"
#include "tests/sim/history.h"

/* Chances, in parts per million. */
struct client_habits {
	unsigned impatient; /* a shorter deadline */
	unsigned signal;
	unsigned large; /* a long line */
};

struct client {
	int node;
	unsigned slot; /* its index among the node's clients */
	struct sim_random random;
	const struct client_habits *habits;
	struct sim_wait wait;
	struct operation *operation; /* the pending change; nullptr: none */
	bool answered;
	bool in_interrupt;
	int status;
	uint64_t ino; /* the result of client_propose() */
	bool fell_back;
	enum kv_reads reads; /* the mode of the pending read */
	uint64_t began_ms;
	bool unproven; /* the node could not fall back when the read began */
	bool may_fall_back_at_once; /* no leader was heard before the call */
};

void client_begin(void);

/* Allow calls of kv until client_leave(). Return false if they are not allowed
 * because the node is stopping. */
bool client_enter(struct client *c);
void client_leave(struct client *c);
bool client_busy(int node);	    /* has any client entered and not left? */
void client_died(int node);	    /* counts all its clients as having left */
void client_gone(struct client *c); /* its node died */

/* The caller sets object and cell in `what`. A read also needs `reads`, and a
 * change needs `kind` and `to`. A read returns true if it was answered without
 * falling back. A change returns true if it was acknowledged and took
 * effect. */
bool client_read(struct client *c, struct operation what);
bool client_change(struct client *c, struct operation what);
/* Make a fresh read without a barrier. Return false if the lease does not cover
 * it. */
bool client_read_by_lease(struct client *c, struct operation what);

/* Propose an operation that history.h does not record, and wait. Return the inode of its
 * result, or 0 if it has failed or its outcome is unknown. */
uint64_t client_propose(struct client *c, const struct fs_op *op);
bool client_has_level(struct client *c, uint32_t level);

/* What a read of a name in the root depends on. ino 0: the name is absent. */
struct kv_cache_keys client_cache_keys(struct bytes name, uint64_t ino);
/* Read the file of this name from r into text. Return 0 or a negative errno. */
int client_look(struct kv_reader *r, const char *name, struct buffer *text);

#endif
