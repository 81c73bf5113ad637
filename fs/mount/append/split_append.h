/* SPDX-License-Identifier: Apache-2.0 */
/* split_append.h - keeps other nodes out of an append that the kernel sends in pieces.
 *
 * The kernel ends a WRITE after 256 pages, and each buffer of a writev(2) takes at least one. The
 * request does not say whether more follows. These rules apply from FS_LEVEL_UNDO on:
 *
 *   SA1  If the whole call fits into one entry, its first piece takes the rest from the caller's
 *        memory. The other pieces are only answered. The takeover state has their count before
 *        each reply, so none is written twice.
 *   SA2  Otherwise each piece but the last leaves the file unfinished (FS_UNFINISHED), and the
 *        appends of other nodes wait. They give up after 2 s without a new piece, or after half of
 *        --timeout.
 *   SA3  If another node has come between two pieces all the same, the later one fails. So the call
 *        is short, or fails with EIO if it is asynchronous.
 *   SA4  Of a hidden caller, more is guessed to follow if a piece has the largest size, or is text
 *        that ends within a line. A wrong guess delays other nodes, so it is not repeated for a
 *        minute. It also counts as wrong if the pauses between the pieces add up to a second.
 *
 * Only the thread that continues a request may pass it to these functions. */
#ifndef FS_MOUNT_APPEND_SPLIT_APPEND_H
#define FS_MOUNT_APPEND_SPLIT_APPEND_H

#include "fs/mount/request/stages.h"

/* r is a new append. Return true if it is in the file already, and must only be answered (SA1). */
[[nodiscard]] bool split_append_is_written(struct request *r);
/* These stages complete r->op, which appends, and never fail. gathered_call_take() comes between
 * them. The second lets the waiting appends of other nodes go first (SA2). */
int split_append_prepare(struct request *r);
int split_append_await_turn(struct request *r);
/* A stage after the tree has refused r with r->result.error. It passes once r may be proposed
 * again. If it fails, other nodes wait for the call no longer. */
int split_append_refused(struct request *r);
/* r has ended. Call this before write_place_end(), which saves the state. */
void split_append_end(struct request *r, bool was_applied);

#endif
