/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/outage_reads.h"

#include <fcntl.h>
#include <linux/fuse.h>

#include "fs/mount/kernel/fuse_device.h"

bool outage_reads_may_skip_drop(const struct request *r)
{
	return hard_is_on(r->mount) &&
	       (r->opcode == FUSE_LOOKUP || r->opcode == FUSE_GETATTR ||
		r->opcode == FUSE_LSEEK ||
		(r->opcode == FUSE_OPEN &&
		 (r->fi.flags & O_ACCMODE) == O_RDONLY));
}

bool outage_reads_skips_drop(const struct request *r)
{
	return outage_reads_may_skip_drop(r) &&
	       (r->fell_back || hard_has_outage(&r->mount->hard));
}

/* The memory of a database is written back without a quorum. */
static bool may_have_dirty_pages(struct mount *m, uint64_t ino)
{
	uint64_t fills;

	return page_copies_valid_index(m->copies, ino) != 0 &&
	       handles_dropping(&m->handles, ino, &fills) &&
	       !handles_has_memory(&m->handles, ino);
}

/* After a revocation, the kernel gives the caller the attributes of a reply that is in
 * flight, but keeps its own (attr_cache.h, AC3). */
void outage_reads_keep_pages(const struct request *r, uint64_t ino)
{
	if (outage_reads_skips_drop(r) && may_have_dirty_pages(r->mount, ino)) {
		(void)fuse_device_invalidate_attributes(r->mount->common.device,
							ino);
	}
}

/* The requests that change a name lock its file too, but do not say which that is. */
static bool may_lock_inode(const struct request *change, uint64_t ino)
{
	switch (change->opcode) {
	case FUSE_UNLINK:
	case FUSE_RENAME:
	case FUSE_RENAME2:
	case FUSE_LINK:
		return true;
	default:
		return change->ino == ino;
	}
}

/* A write or an fsync may also wait behind a deferred truncation. */
static bool may_be_locked(struct mount *m, uint64_t ino)
{
	const struct request *change;

	pthread_mutex_lock(&m->lock);
	LIST_FOREACH (change, &m->in_flight, wait.link) {
		if (change->wait.kind == WAIT_PATIENT &&
		    may_lock_inode(change, ino)) {
			break;
		}
	}
	pthread_mutex_unlock(&m->lock);
	return change != nullptr || handles_is_truncating(&m->handles, ino);
}

void outage_reads_open(struct request *r)
{
	struct mount *m = r->mount;

	if (!outage_reads_skips_drop(r)) {
		return;
	}
	r->fi.keep_cache = may_have_dirty_pages(m, r->ino);
	r->fi.noflush =
		(r->fi.keep_cache ||
		 (m->close_locks_inode && may_be_locked(m, r->ino))) &&
		!locker_process_has_record_lock(
			m->locker, request_locking_process(r->req), r->ino);
}
