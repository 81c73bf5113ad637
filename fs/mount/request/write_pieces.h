/* SPDX-License-Identifier: Apache-2.0 */
/* write_pieces.h - orders the pieces of a long asynchronous append.
 *
 * Any thread. */
#ifndef FS_MOUNT_REQUEST_WRITE_PIECES_H
#define FS_MOUNT_REQUEST_WRITE_PIECES_H

#include "fs/mount/request/request.h"

/* r appends a later piece of a long write. It waits until the piece before it
 * was applied, and then begins as by handle_write_begin(). It is refused if any
 * WRITE of the file is refused before that, or if the piece before it was.
 * may_be_first: no earlier piece can still arrive. */
enum piece {
	PIECE_WAITS, /* ask again after WORKERS_SOON_MS */
	PIECE_BEGINS,
	PIECE_REFUSED,
};
void handle_queue_piece(struct handles *h, struct request *r);
[[nodiscard]] enum piece handle_next_piece(struct handles *h, struct request *r,
					   bool may_be_first);

#endif
