/* SPDX-License-Identifier: Apache-2.0 */
/* space.h - refuses operations that add data before the disks are full.
 *
 * Every node watches its own disk (raft/log/reserve.h) and reports to the
 * leader with its keep-alives, at once when something changes. A leader whose
 * disk is nearly full tries to transfer the leadership, at most once a second.
 * It chooses a voter with free space (leadership/successor.h), which must not be
 * far behind. So the leadership moves only while some voter has free space.
 *
 * The cluster counts as full when no majority of the voters has free space, or
 * when the leader has none and no other voter takes over in time. The voters
 * are those of the configuration in force. The leader sends the result with its
 * answers to keep-alives. Every node then refuses proposals that add data.
 * Those that remove data continue, with the space that the reserve has
 * released.
 *
 * An overwrite replaces stored bytes, and its author has been told already that it
 * succeeded, as after a store into a memory map. So it is still accepted. But it does
 * take space: in the log, in tables that are not compacted yet, and because the new
 * bytes may compress less well. To leave room for removals, overwrites are refused too
 * once the margin is gone, which is most of the reserve: on the node itself, or on any voter
 * of a full cluster. A majority with a margin is not enough, because the report of a voter
 * that lags says nothing of the entries that it still lacks. Until then overwrites are paced
 * (propose.h, P6), because a burst would use up the rest before the reports arrive.
 *
 * The cluster does not wait for a minority without free space. Saves on these
 * nodes stall (saver.h), they fall behind, and they catch up once they have
 * free space. Meanwhile such a node refuses to add data for its own users,
 * because they would wait for changes that it cannot apply.
 *
 * A node that starts does not wait for free space either. What it cannot apply
 * at the start is applied when there is free space (open_state.c). Until then
 * it shows no older state than before (barrier.h). */
#ifndef KV_SPACE_H
#define KV_SPACE_H

#include <pthread.h>
#include <stdatomic.h>

#include "raft/log/entry.h"
#include "raft/node/node.h"

struct kv;
struct proposal_list;

struct kv_space {
	/* is_low or is_full, readable without the lock. */
	atomic_bool is_refusing;
	atomic_bool is_refusing_overwrites;
	/* (apply) Applied since the free space was last measured. */
	uint64_t unmeasured_bytes;

	/* (lock): all below. */
	bool is_low;		 /* this node's data disk is nearly full */
	bool is_full;		 /* the leader counts the cluster as full */
	bool has_margin;	 /* is_low, but the margin is left */
	bool cluster_has_margin; /* the same for is_full */
	/* Since when this node has led while is_low is set; 0: it does not. */
	uint64_t low_leads_ms;
	/* When it last tried to transfer the leadership for that reason. */
	uint64_t hand_over_ms;
	uint64_t paced_ms; /* when overwrites last got credit */
};

/* Must this operation be refused with STATUS_NO_SPACE? *paced_bytes is the credit
 * that it needs, or 0. */
bool kv_space_refuses(struct kv *kv, struct bytes operation,
		      uint64_t *paced_bytes);
/* Give credit to the overwrites that wait, or refuse them. Call this at each tick.
 * Lock held. */
void kv_space_pace(struct kv *kv, uint64_t now_ms,
		   struct proposal_list *answers);
/* Store whether the cluster counts as full and whether it has the margin then, and
 * return whether that changed. Lock held. */
bool kv_space_set(struct kv *kv, bool full, bool has_margin);
void kv_space_on_elected(struct kv *kv); /* lock held */

/* What the node must do about its disk space, without the lock. */
struct kv_space_due {
	bool tell;  /* tell all nodes at once, or they go on adding data */
	raft_id to; /* transfer the leadership to this voter; 0: do not */
};
/* Decide that. status is the node's current one. Lock held. */
[[nodiscard]] struct kv_space_due
kv_space_tick(struct kv *kv, const struct node_status *status);
void kv_space_do(struct kv *kv, const struct kv_space_due *due);

/* Apply the entries as one batch if the disk has enough free space; a part of
 * the reserve is released if necessary. Called by the applier, or before the
 * start. STATUS_NO_SPACE: nothing has happened. Other errors as for
 * applier_apply(). bytes: the sum of their applier_bytes(). */
[[nodiscard]] int kv_space_try_apply(struct kv *kv, struct entry **entries,
				     size_t count, size_t bytes);
/* Wait on one of kv's conditions before the next attempt on a full disk. Return
 * false if there must be none, because the node stops or a snapshot will
 * replace the entries that wait. */
[[nodiscard]] bool kv_space_pause(struct kv *kv, pthread_cond_t *wake);

#endif
