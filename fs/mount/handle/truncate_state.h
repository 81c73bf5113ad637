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
 *         settle(refused) '--> FAILED
 *
 * SENDING: the truncation is sent alone, and is repeated until it is decided.
 *
 * REFUSED: the write that carried the truncation was refused. The file keeps
 * its old content, as the writer was told. A later write through the handle
 * carries the truncation again if that content is unchanged, and else has it sent
 * alone. Closing the file must not empty it.
 *
 * FAILED: the truncation was sent alone, and the tree has refused it for good. The
 * file keeps its content. Closes, syncs and changes through the handle report that,
 * until it truncates the file itself. No write carries the truncation any more, because
 * that could erase any amount of what others have written since.
 *
 * SERVED: a write through another handle carries that handle's truncation,
 * which also does the work of this one. If that write is refused, this
 * truncation is PENDING again; if it is applied, the state is AGAIN.
 *
 * AGAIN: the truncation is done, but for a short time the first write through
 * the handle may carry it once more (truncate_order.h, TO7). So if two programs run
 * `echo v > f` at the same time, each of them replaces the whole content in one entry.
 *
 * REFUSED and AGAIN end (truncate_state_abandon()) when a change through
 * another handle passes (truncate_order.h).
 *
 *   TS1  Only one entry with the truncation is in flight at any time.
 *   TS2  While it is, no other change through this mount passes. */
#ifndef FS_MOUNT_HANDLE_TRUNCATE_STATE_H
#define FS_MOUNT_HANDLE_TRUNCATE_STATE_H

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
/* It is waiting for a write, or is in flight. A read through this handle then sees an
 * empty file, whatever the state contains. */
bool truncate_state_is_undecided(const struct truncation *t);
/* A write is about to be proposed; not while busy or FAILED. Return true if it has to
 * carry the truncation. */
bool truncate_state_carry(struct truncation *t);
/* It is owed even if no write follows; only when REFUSED. It is PENDING then. */
void truncate_state_insist(struct truncation *t);
/* The truncation is sent alone; only when PENDING. */
void truncate_state_send(struct truncation *t);
/* The entry that was in progress was applied or refused. */
void truncate_state_settle(struct truncation *t, bool applied);
/* A write through another handle carries a truncation; only when PENDING. */
void truncate_state_serve(struct truncation *t);
/* That write was applied or refused. */
void truncate_state_served(struct truncation *t, bool applied);
/* Count a FLUSH. Return true if it has to wait for the truncation, or to report
 * its failure. For the first FLUSH, see truncate_wait.h, TW1. */
bool truncate_state_flush(struct truncation *t);
/* The reply to the open never reached its caller; not while busy. */
void truncate_state_abandon(struct truncation *t);

#endif
