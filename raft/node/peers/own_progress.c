/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/peers/own_progress.h"

#include <sys/param.h>

enum { TRANSFER_START_SWEEPS = 4 };

static void count_while(unsigned *sweeps, bool condition)
{
	*sweeps = condition ? *sweeps + 1 : 0;
}

/* A sender that keeps failing repeats the beginning of its message or of its
 * transfer. That is no progress. */
static void count_receiving(struct own_progress *o,
			    const struct own_progress_sample *now)
{
	const struct own_progress_sample *before = &o->before;
	bool has_log_moved =
		now->last != before->last || now->commit != before->commit;
	bool has_part_grown = now->part_bytes > o->part_bytes_max;
	bool has_transfer_moved;

	o->part_bytes_max =
		has_log_moved ? 0 : MAX(o->part_bytes_max, now->part_bytes);
	count_while(&o->transfer_sweeps,
		    now->transfer != 0 && now->transfer == before->transfer);
	has_transfer_moved = o->transfer_sweeps >= TRANSFER_START_SWEEPS &&
			     now->transfer_work != before->transfer_work;
	count_while(&o->receive_sweeps,
		    now->commit < now->leader_commit && !has_log_moved &&
			    !has_part_grown && !has_transfer_moved);
}

static enum node_progress verdict(const struct own_progress *o,
				  bool has_snapshot)
{
	if (MAX(o->save_sweeps, o->apply_sweeps) >= OWN_PROGRESS_SWEEPS) {
		return NODE_STALLED_DISK;
	}
	if (o->receive_sweeps >= OWN_PROGRESS_SWEEPS) {
		return NODE_STALLED_UNKNOWN;
	}
	if (o->behind_sweeps < OWN_PROGRESS_SWEEPS) {
		return NODE_KEEPS_UP;
	}
	if (has_snapshot) {
		return NODE_SLOW_SNAPSHOT;
	}
	return o->disk_sweeps > o->behind_sweeps / 2 ? NODE_SLOW_DISK
						     : NODE_SLOW_LINE;
}

enum node_progress own_progress_sweep(struct own_progress *o,
				      const struct own_progress_sample *now)
{
	bool is_saving = now->saved < now->last || now->is_save_overdue;
	bool is_applying = now->applied < now->commit;
	bool is_behind = now->applied < o->before.leader_commit;

	count_receiving(o, now);
	count_while(&o->save_sweeps,
		    is_saving && now->saved == o->before.saved);
	count_while(&o->apply_sweeps,
		    is_applying && now->applied == o->before.applied);
	if (now->is_loading) {
		o->receive_sweeps = o->save_sweeps = o->apply_sweeps = 0;
	}
	count_while(&o->behind_sweeps, is_behind);
	if (!is_behind) {
		o->disk_sweeps = 0;
	} else if (is_saving || now->applied < o->before.commit) {
		o->disk_sweeps++;
	}
	o->before = *now;
	return verdict(o, now->transfer != 0 || now->is_loading);
}
