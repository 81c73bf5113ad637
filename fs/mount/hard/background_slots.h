/* SPDX-License-Identifier: Apache-2.0 */
/* background_slots.h - keeps the kernel's slots for asynchronous requests from running out
 * in an outage.
 *
 * Write-backs, asynchronous writes, the READs that fill pages and each RELEASE share these
 * slots. On a hard mount, the first two keep theirs until the quorum is back. With all slots
 * taken, no program could start, and no closed file would be freed.
 *
 * So there are more slots during an outage. They are few at other times, because they
 * are all that slows down a program which writes asynchronously. The kernel bounds the
 * data of write-backs, and the shares of the users bound that of writes. The exception
 * are the later pieces of a long append, so there are few slots while many of these wait.
 *
 * The number is set through the control filesystem of FUSE. Any thread. */
#ifndef FS_MOUNT_HARD_BACKGROUND_SLOTS_H
#define FS_MOUNT_HARD_BACKGROUND_SLOTS_H

#include "fs/mount/hard/hard.h"

enum {
	BACKGROUND_SLOTS = 64,
	BACKGROUND_SLOTS_IN_OUTAGE = 16384,
	BACKGROUND_PIECES_MAX = 2 * BACKGROUND_SLOTS,
};

/* It begins as zeros, apart from the first field. */
struct background_slots {
	struct hard *hard;
	atomic_uint piece_count; /* of the WRITEs in handle_queue_piece() */
	atomic_bool is_watching; /* `work` is submitted, and owns `control` */
	struct work work;
	int control;
};

/* Give the kernel the slots that it needs now, and go on doing so until there is no
 * outage. Call it when changes wait in an outage, and after a takeover, because the last
 * daemon may have died in one. Does not block. */
void background_slots_watch(struct background_slots *b);

#endif
