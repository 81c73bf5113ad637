/* SPDX-License-Identifier: Apache-2.0 */
/* damage.h - a damaged node begins again with an empty log, and is repaired
 * from its peers.
 *
 *           damage_want()        set aside, cleared        whole again
 *   (whole) ------------> WANTED -----------------> BEGUN ------------> (whole)
 *                            ^                        |   raft/core/extensions/repair.c
 *                            '----- damaged again ----'
 *
 * The file `repair` has the phase. It is durable before anything is moved and
 * until the core finds the node whole.
 *
 * WANTED: log and state are moved to the directory `damaged`, where the user
 * can examine them, and begin empty. The log keeps the term and the vote from
 * the file `promise`. After a crash this is repeated.
 *
 * BEGUN: log and state contain what the peers have sent since, and are used.
 * The core only keeps the node from voting.
 *
 * `damaged` keeps what was set aside by the last repair, until the next one
 * begins or the user removes it. What is damaged during a repair came from the
 * peers and is not kept.
 *
 *   DM1  A node can only be repaired from others, so there must be another
 *        voter.
 *   DM2  A node whose vote is not known cannot be repaired. It must be
 *        replaced.
 *   DM3  The node never reads again what was set aside.
 *   DM4  A node that has diverged is not repaired (diverged.h). */
#ifndef RAFT_NODE_DATADIR_DAMAGE_H
#define RAFT_NODE_DATADIR_DAMAGE_H

#include "raft/log/disk.h"

enum damage_phase { REPAIR_NONE, REPAIR_WANTED, REPAIR_BEGUN };
enum { REPAIR_WHAT_BYTES = 512 };

struct damage {
	enum damage_phase phase;
	char what[REPAIR_WHAT_BYTES]; /* what was damaged, and where */
};

/* Read the file `repair`. A damaged file counts as damage of the node.
 * STATUS_VERSION: a newer release wrote it. */
[[nodiscard]] int damage_load(struct disk *disk, struct damage *d);
/* Write the file, or remove it if the phase is REPAIR_NONE. Durable on
 * return. */
[[nodiscard]] int damage_save(struct disk *disk, const struct damage *d);

struct node;

/* Request a repair because of the damage that `what` describes. It begins now,
 * at open, or at the next start. Any thread. STATUS_CORRUPT: this node cannot
 * be repaired because of DM1, DM2 or DM4, or repairs are not enabled. problem
 * gets the reason if it is not obvious. */
[[nodiscard]] int damage_want(struct node *n, const char *what,
			      struct buffer *problem);
/* At open, in phase WANTED: move the log aside. None of its files may be
 * open. STATUS_CORRUPT: the vote is not known, so nothing is moved (DM2). */
[[nodiscard]] int damage_set_aside(struct node *n, struct buffer *problem);
/* At open, during a repair: give the log the term and the vote of the file
 * `promise`. */
[[nodiscard]] int damage_restore_vote(struct node *n, struct buffer *problem);
/* On the loop: end the repair if the core finds the node whole. */
void damage_iterate(struct node *n);

#endif
