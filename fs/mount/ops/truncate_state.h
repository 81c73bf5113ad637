/* SPDX-License-Identifier: Apache-2.0 */
/* truncate_state.h - the state of the truncation that open(O_TRUNC) defers.
 * Pure.
 *
 * open(O_TRUNC) proposes nothing. The truncation becomes part of the entry of
 * the first write, so nobody ever sees an empty file in between.
 *
 * The arrows name the functions truncate_state_*():
 *
 *              open                   carry
 *   NONE --------------> PENDING -------------------> CARRIED
 *    ^                    |                           |  |  ^
 *    |                    |                settle(ok) |  |  | carry
 *    |<-------------------|---------------------------'  |  |
 *    |               send |              settle(refused) v  |
 *    |                    v                            REFUSED
 *    '<-- settle(ok) -- SENDING
 *                         |
 *         settle(refused) '--> FAILED, which may be sent or carried again
 *
 * REFUSED: the write that carried the truncation was refused. The file keeps
 * its old content, as the writer was told. A later write through the handle
 * carries the truncation again, but closing the file must not empty it.
 *
 * FAILED: the truncation was sent alone and refused. The next write, fsync or
 * second FLUSH through this handle tries again; its close does not.
 *
 * SERVED: a write through another handle carries that handle's truncation,
 * which also does the work of this one. If that write is refused, this
 * truncation is PENDING again; if it is applied, the state is AGAIN.
 *
 * AGAIN: the truncation is done, but for a short time the first write through
 * the handle carries it once more. So if two programs run `echo v > f` at the
 * same time, each of them replaces the whole content in one entry.
 *
 * FAILED, REFUSED and AGAIN end (truncate_state_abandon()) when a change
 * through another handle passes (truncate_order.h). So a truncation never
 * removes what was acknowledged in the meantime.
 *
 *   TS1  Only one entry with the truncation is in flight at any time.
 *   TS2  While it is, no other change through this mount passes. */
#ifndef FS_MOUNT_OPS_TRUNCATE_STATE_H
#define FS_MOUNT_OPS_TRUNCATE_STATE_H

#include <stdbool.h>

enum truncate_state {
	TRUNC_NONE,
	TRUNC_PENDING,
	TRUNC_SENDING,
	TRUNC_CARRIED,
	TRUNC_FAILED,
	TRUNC_REFUSED,
	TRUNC_SERVED,
	TRUNC_AGAIN,
};

struct truncation {
	enum truncate_state state;
	unsigned flushes; /* FLUSH requests seen through the handle */
};

/* The file was opened with O_TRUNC. */
void truncate_state_open(struct truncation *t);
/* An entry with the truncation is in progress, so changes must wait. */
bool truncate_state_is_busy(const struct truncation *t);
/* The truncation still has to be sent, alone or with a write. */
bool truncate_state_is_owed(const struct truncation *t);
/* A read through this handle sees an empty file, whatever the state
 * contains. */
bool truncate_state_hides_content(const struct truncation *t);
/* A write is about to be proposed; not while busy. Return true if it has to
 * carry the truncation. */
bool truncate_state_carry(struct truncation *t);
/* It can no longer wait for a write; only when REFUSED. It is FAILED then. */
void truncate_state_insist(struct truncation *t);
/* The truncation is sent alone; only when owed. */
void truncate_state_send(struct truncation *t);
/* The entry that was in progress was applied or refused. */
void truncate_state_settle(struct truncation *t, bool applied);
/* A write through another handle carries a truncation; only when PENDING. */
void truncate_state_serve(struct truncation *t);
/* That write was applied or refused. */
void truncate_state_served(struct truncation *t, bool applied);
/* Count a FLUSH. Return true if it has to wait for the truncation. The first
 * FLUSH does not wait, because it is not the last close: for `echo v > f` a
 * shell causes one before the write. */
bool truncate_state_flush(struct truncation *t);
/* Too much time has passed to send or repeat it unasked: PENDING becomes FAILED,
 * and AGAIN ends. */
void truncate_state_outdate(struct truncation *t);
/* The reply to the open never reached its caller; not while busy. */
void truncate_state_abandon(struct truncation *t);

#endif
