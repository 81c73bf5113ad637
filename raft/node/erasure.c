/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/erasure.h"

#include "raft/node/node_internal.h"
#include "raft/node/transfer/snap.h"

/* --- From any thread ------------------------------------------------------ */

void node_withhold(struct node *n, raft_index index)
{
	atomic_store(&n->erasure.withheld, index);
}

void node_erase(struct node *n, raft_index index)
{
	atomic_store(&n->erasure.wanted, index);
}

raft_index node_erased(const struct node *n)
{
	return atomic_load(&n->erasure.done);
}

/* --- Withholding ---------------------------------------------------------- */

/* Every node gets entry 1 when it is let in. */
bool erasure_withholds(struct node *n, raft_index after)
{
	struct erasure *e = &n->erasure;

	if (after >= atomic_load(&e->withheld)) {
		return false;
	}
	e->has_newcomer = e->has_newcomer || after <= 1;
	return e->has_newcomer;
}

/* The files keep these entries until the state has them durably. That does no
 * harm: the core only asks for fewer than there are. The term comes from the core,
 * because the saver may have dropped the entry and not have said so yet. */
static void hide_withheld(struct node *n)
{
	raft_index index = atomic_load(&n->erasure.withheld);

	if (index <= n->raft.applied && index <= n->raft.saved) {
		inbox_compacted(n, (struct raft_pos){
					   .index = index,
					   .term = raft_term_at(n->core, index),
				   });
		n->erasure.has_newcomer = false;
	}
}

/* --- Erasing -------------------------------------------------------------- */

/* Called by the saver. */
static void on_wiped(void *context, raft_index index)
{
	struct erasure *e = &((struct node *)context)->erasure;

	if (index != 0) {
		atomic_store(&e->log_done, index);
	}
	atomic_store(&e->is_queued, false);
}

/* Let the log be cut at `end`, the last entry of the target's segment. */
static void allow_cut(struct node *n, raft_index end)
{
	struct erasure *e = &n->erasure;

	e->ended_ms = e->ended_ms == 0 ? n->now : e->ended_ms;
	if (atomic_load(&n->inbox.flushed) < end) {
		if (n->delivery.applied >= end) {
			n->client->flush(n->context);
		}
	} else if (
		n->raft.settled >= end ||
		n->now >=
			e->ended_ms +
				ERASURE_GRACE_MS) { /* the grace is over (NE1) */
		retention_release(&n->retention, end);
	}
}

static bool erase_log(struct node *n)
{
	struct erasure *e = &n->erasure;
	raft_index end;

	if (atomic_load(&e->log_done) >= e->target) {
		return true;
	}
	if (!atomic_exchange(&e->is_queued, true)) {
		saver_wipe(n->saver, e->target, on_wiped);
	}
	end = log_segment_end(n->log, e->target);
	if (end != 0) {
		allow_cut(n, end);
	}
	return false;
}

void erasure_iterate(struct node *n)
{
	struct erasure *e = &n->erasure;
	raft_index wanted = atomic_load(&e->wanted);

	if (e->has_newcomer && !snap_is_loading(n)) {
		hide_withheld(n);
	}
	if (wanted <= node_erased(n) || n->now < e->due || snap_is_loading(n)) {
		return;
	}
	if (e->target == node_erased(n)) {
		e->target = wanted;
		e->ended_ms = 0;
	}
	e->due = n->now + ERASURE_LOOK_MS;
	if (erase_log(n) && snap_erase(n, e->target)) {
		atomic_store(&e->done, e->target);
	}
}
