/* SPDX-License-Identifier: Apache-2.0 */
/* holder_record.h - what the next daemon learns of a holder (lock_holder.h).
 *
 * Each field is saved, or is restored to its most cautious value:
 *
 *   state         A holder with commands may hold a lock, whatever it knows of them.
 *   closed_ms     Unless the handle is released: never. The release then counts from a later
 *                 time, so more changes precede it.
 *   freed_ms      If the handle is released: the time of that, for the same reason.
 *   is_read_only  With local locks: no, so its locks need a name.
 *   refused_hash  None, so the tree is asked again.
 *
 * The commands have records of their own, or are repeated with their calls. */
#ifndef FS_MOUNT_LOCK_HOLDER_RECORD_H
#define FS_MOUNT_LOCK_HOLDER_RECORD_H

#include "fs/mount/lock/lock_holder.h"

enum { FATE_LOST = 1, FATE_CLAIMED = 2 };

/* The record has no other room for is_read_only, and no grant has this time. */
enum { SINCE_READ_ONLY = 1 };

struct holder_record {
	uint64_t ino, handle, owner, fence;
	uint32_t pid;
	bool is_flock, may_hold, fences_process;
	uint8_t fate;
	/* The local locks. */
	uint64_t held : 8, exclusive : 8;
	/* until_ms is closed_ms if is_released, else freed_ms. needs_no_name belongs to
	 * the file. */
	uint64_t needs_no_name : 1, is_released : 1, has_freed : 1;
	uint64_t until_ms : 44, must_downgrade : 1;
	uint64_t since_ns; /* without local locks, it may be SINCE_READ_ONLY */
};
static_assert(sizeof(struct holder_record) == 56, "takeover_state.h, LE3");

struct holder_record holder_record_of(const struct holder *h);
/* Return the argument for holder_new(). */
struct holder holder_record_restore(const struct holder_record *record);

#endif
