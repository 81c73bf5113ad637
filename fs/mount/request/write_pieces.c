/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/write_pieces.h"

#include "fs/mount/handle/handle_invariants.h"

void handle_queue_piece(struct handles *h, struct request *r)
{
	struct open_inode *inode = r->handle->inode;

	pthread_mutex_lock(&h->lock);
	r->piece.refusals = r->handle->refused.count;
	STAILQ_INSERT_TAIL(&inode->pieces, r, queue);
	handles_unlock(h);
}

/* Can r begin now? The piece before it may not have arrived yet. There may also
 * be none, if another node made the file shorter than the kernel believes. So r
 * does not wait for ever. It counts its polls instead of the time, which also
 * passes while the daemon does not run. The lock is held. */
static bool is_next(const struct open_inode *inode, struct request *r,
		    bool may_be_first)
{
	enum { ARRIVAL_POLLS = 1000 / WORKERS_SOON_MS };
	const struct request *other;

	STAILQ_FOREACH (other, &inode->pieces, queue) {
		if (other->offset < r->offset) {
			return false;
		}
	}
	return may_be_first || inode->kernel_size_min >= r->offset ||
	       ++r->piece.polls >= ARRIVAL_POLLS;
}

enum piece handle_next_piece(struct handles *h, struct request *r,
			     bool may_be_first)
{
	struct open_inode *inode = r->handle->inode;
	enum piece piece = PIECE_WAITS;

	pthread_mutex_lock(&h->lock);
	if (r->handle->refused.count != r->piece.refusals ||
	    (r->handle->refused.awaits_undo &&
	     r->handle->refused.end == r->offset)) {
		piece = PIECE_REFUSED;
	} else if (inode->writes == 0 && is_next(inode, r, may_be_first)) {
		piece = PIECE_BEGINS;
		inode->writes++;
	}
	if (piece != PIECE_WAITS) {
		STAILQ_REMOVE(&inode->pieces, r, request, queue);
	}
	handles_unlock(h);
	if (piece == PIECE_REFUSED) {
		handle_expect_undo(h, r->handle, r->offset + r->op.data.size);
	}
	return piece;
}
