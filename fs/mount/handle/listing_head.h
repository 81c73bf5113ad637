/* SPDX-License-Identifier: Apache-2.0 */
/* listing_head.h - the first entries of a directory, as they were when a listing
 * began.
 *
 * A renamed file gets a new cookie beyond the end of a listing in progress, which
 * then has neither of its names. On a local disk that is rare, because glibc reads
 * 32 KiB of entries in one call. A READDIR may have room for only 25. So the mount
 * copies more than glibc would, and answers the next READDIRs from the copy.
 *
 * POSIX does not demand this. Without a head, as after a takeover, a listing reads
 * the present entries. One thread at a time may use a head. */
#ifndef FS_MOUNT_HANDLE_LISTING_HEAD_H
#define FS_MOUNT_HANDLE_LISTING_HEAD_H

#include "fs/tree/tree.h"

enum { LISTING_HEAD_BYTES = 64 << 10 };

struct listing_head {
	uint32_t uid;
	uint64_t version; /* of the directory */
	struct buffer entries;
};

/* Copy the first entries of dir, whose highest cookie is `end`. r must not change
 * meanwhile. nullptr: the user has too many heads, or dir cannot be read. */
struct listing_head *listing_head_new(struct kv_reader *r, uint64_t dir,
				      uint64_t end, uint32_t uid);
void listing_head_free(struct listing_head *head); /* or nullptr */

/* Visit the entries whose cookie is above `after`. False: the visitor has stopped. */
bool listing_head_read(const struct listing_head *head, uint64_t after,
		       fs_visit visit, void *context);

#endif
