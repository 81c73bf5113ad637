/* SPDX-License-Identifier: Apache-2.0 */
/* history_room.h - estimates how much old content the history can take now. Pure.
 *
 * Replaced files enter the history only when they are freed, seconds later. So what
 * earlier commands have replaced competes for the same interval, and is deducted. */
#ifndef FS_SERVER_COPY_HISTORY_ROOM_H
#define FS_SERVER_COPY_HISTORY_ROOM_H

#include "fs/server/copy/old_content.h"

/* It begins as all zeros. */
struct history_room {
	uint64_t bytes;

	struct kv_reader *r;
	uint64_t own;
	struct buffer retired; /* the inode numbers of directories to visit */
	struct old_content walk;
};

/* own: a staging directory that does not count, or 0. r must not change, and is lent
 * until the end. */
void history_room_begin(struct history_room *h, struct kv_reader *r,
			uint64_t own);
/* Do a bounded part of the work. True: h->bytes is final; it is 0 if a read has failed. */
bool history_room_measure(struct history_room *h);
void history_room_deinit(struct history_room *h);

#endif
