/* SPDX-License-Identifier: Apache-2.0 */
/* diverged.h - a node that has diverged keeps its data and stays out of its
 * cluster.
 *
 * The core finds out that the node's committed entries contradict those of the
 * majority (raft/core/extensions/divergence.c). The node may then have the only copy of
 * acknowledged writes.
 *
 *   DG1  The file `diverged` records it. Only its existence counts; its text is
 *        for the user. The node itself never removes it, except to begin a new
 *        cluster.
 *   DG2  The node keeps running, so that its state can be saved as a backup. It
 *        is never repaired (damage.h).
 *   DG3  It dials nobody. It answers a HELLO with one that says that it has
 *        diverged, and hangs up. So every release takes it for a member that is
 *        down, and no denial ends it when it is removed or replaced.
 *
 * All functions except diverged_load() and diverged_forget() are for the
 * loop. */
#ifndef RAFT_NODE_DATADIR_DIVERGED_H
#define RAFT_NODE_DATADIR_DIVERGED_H

#include <stdatomic.h>

#include "base/bytes.h"
#include "base/check.h"
#include "raft/core/message.h"

struct diverged {
	atomic_bool is_certain; /* any thread may read it */
	bool is_announced;	/* it is logged, and the links are closed */
	bool is_recorded;	/* the file is durable */
	raft_ms record_due;	/* of the next attempt to write the file */
	raft_id suspect_logged;
};

struct node;
struct peer;
struct wire_hello;

/* At open: look for the file. Errors come from the disk. */
[[nodiscard]] int diverged_load(struct node *n);
/* Remove the file, durably. Errors come from the disk. */
[[nodiscard]] int diverged_forget(struct node *n);

/* After each step of the core, before its actions are carried out. */
void diverged_look(struct node *n);
/* The peer has answered with a HELLO that says that it has diverged. */
void diverged_hear(struct peer *p, const struct wire_hello *hello);
/* At the end of a loop iteration. */
void diverged_iterate(struct node *n);
/* If this node has no leader because it has diverged or may have, append an
 * explanation and return true. */
bool diverged_explain(struct node *n, struct buffer *out);

#endif
