/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/handle/handle_cache.h"

#include "fs/mount/handle/handle_invariants.h"
#include "fs/mount/request/request.h"

/* With the lock held. */
static bool may_have_pages(const struct open_inode *inode)
{
	return inode->filled > inode->dropped;
}

/* --- Pages ---------------------------------------------------------------- */

bool handles_must_drop(struct handles *h, uint64_t ino, uint64_t version)
{
	struct open_inode *inode;
	bool must = false;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != NULL && version > inode->pages_version) {
		must = may_have_pages(inode);
		if (!must) {
			inode->pages_version = version;
		}
	}
	handles_unlock(h);
	return must;
}

bool handle_has_pages(struct handles *h, const struct handle *handle)
{
	bool may;

	pthread_mutex_lock(&h->lock);
	may = may_have_pages(handle->inode);
	handles_unlock(h);
	return may;
}

uint64_t handles_filling(struct handles *h, uint64_t ino, uint64_t now_ms)
{
	struct open_inode *inode;
	uint64_t dropped_ms = 0;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != NULL) {
		inode->filled = ++h->fills;
		dropped_ms = inode->dropped_ms;
	}
	handles_unlock(h);
	return now_ms - dropped_ms;
}

bool handles_dropping(struct handles *h, uint64_t ino, uint64_t *fills)
{
	struct open_inode *inode;
	bool may = false;

	pthread_mutex_lock(&h->lock);
	*fills = h->fills;
	inode = handles_find(h, ino);
	if (inode != NULL) {
		may = may_have_pages(inode);
	}
	handles_unlock(h);
	return may;
}

void handles_dropped(struct handles *h, uint64_t ino, uint64_t version,
		     uint64_t fills, uint64_t now_ms)
{
	struct open_inode *inode;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != NULL) {
		if (fills > inode->dropped) {
			inode->dropped = fills;
			inode->dropped_ms = now_ms;
		}
		if (version > inode->pages_version) {
			inode->pages_version = version;
		}
	}
	handles_unlock(h);
}

void handles_distrust_pages(struct handles *h, uint64_t ino)
{
	struct open_inode *inode;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != NULL) {
		inode->pages_version = 0;
	}
	handles_unlock(h);
}

/* --- Size ----------------------------------------------------------------- */

static uint64_t least(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static uint64_t most(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

void handles_sized(struct handles *h, uint64_t ino, uint64_t size)
{
	struct open_inode *inode;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != NULL) {
		inode->kernel_size_min = least(inode->kernel_size_min, size);
	}
	handles_unlock(h);
}

bool handles_is_open(struct handles *h, uint64_t ino)
{
	bool is_open;

	pthread_mutex_lock(&h->lock);
	is_open = handles_find(h, ino) != NULL;
	handles_unlock(h);
	return is_open;
}

/* --- Changes -------------------------------------------------------------- */

bool handles_changed(struct handles *h, uint64_t ino)
{
	struct open_inode *inode;
	bool must = false;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != NULL && inode->writes > 0) {
		inode->changes_seen++; /* for handle_write_end() */
	} else if (inode != NULL) {
		must = true;
	}
	handles_unlock(h);
	return must;
}

void handle_write_begin(struct handles *h, struct handle *handle)
{
	pthread_mutex_lock(&h->lock);
	handle->inode->writes++;
	handles_unlock(h);
}

bool handle_write_end(struct handles *h, struct handle *handle, bool applied,
		      bool from_pages, uint64_t end)
{
	struct open_inode *inode = handle->inode;
	bool must;

	pthread_mutex_lock(&h->lock);
	inode->writes--;
	handle->refused.count += applied || from_pages ? 0 : 1;
	if (applied) {
		inode->writes_applied++;
		inode->kernel_size_min = most(inode->kernel_size_min, end);
	}
	must = !from_pages && may_have_pages(inode);
	if (inode->writes == 0) {
		must = must || inode->changes_seen != inode->writes_applied;
		inode->changes_seen = 0;
		inode->writes_applied = 0;
	}
	handles_unlock(h);
	return must;
}

/* Without pages, the kernel sends one WRITE of a file at a time. So when it
 * sent this one, it had seen the answer to the one before. */
bool handle_is_inside(struct handles *h, const struct handle *handle,
		      uint64_t offset)
{
	bool is_inside;

	pthread_mutex_lock(&h->lock);
	is_inside = offset < handle->inode->kernel_size_min;
	handles_unlock(h);
	return is_inside;
}

/* --- Write-backs ---------------------------------------------------------- */

bool handle_take_turn(struct handles *h, struct request *r)
{
	struct open_inode *inode = r->handle->inode;
	bool has_turn;

	pthread_mutex_lock(&h->lock);
	has_turn = r->write_back.has_turn = !inode->is_turn_taken;
	inode->is_turn_taken = true;
	if (!has_turn) {
		STAILQ_INSERT_TAIL(&inode->turns, r, queue);
	}
	handles_unlock(h);
	return has_turn;
}

struct request *handle_pass_turn(struct handles *h, struct request *r)
{
	struct open_inode *inode = r->handle->inode;
	struct request *next;

	pthread_mutex_lock(&h->lock);
	next = STAILQ_FIRST(&inode->turns);
	inode->is_turn_taken = next != NULL;
	if (next != NULL) {
		STAILQ_REMOVE_HEAD(&inode->turns, queue);
		next->write_back.has_turn = true;
	}
	handles_unlock(h);
	return next;
}

void handles_save_valid_index(struct handles *h, uint64_t ino, uint64_t index)
{
	struct open_inode *inode;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != NULL && index > inode->valid_index) {
		inode->valid_index = index;
		handles_save_latest_locked(h, inode);
	}
	handles_unlock(h);
}

/* --- Pieces of a long write ----------------------------------------------- */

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

void handle_expect_undo(struct handles *h, struct handle *handle, uint64_t end)
{
	handle->refused.end = end;
	handle->refused.awaits_undo = true;
	handle_save(h, handle);
}
