/* SPDX-License-Identifier: Apache-2.0 */
/* wal_frames.h - makes one entry of the frames of an SQLite transaction.
 *
 * Frames mean nothing until a commit frame follows (wal_format.h). So the mount
 * answers their writes at once and keeps the bytes. The write that completes the
 * commit frame, or fills an entry, carries them and returns the outcome.
 *
 *   WF1  Bytes are kept only under a local write lock (locker.h, LC11) in a
 *        confirmed session, and only while one handle appends valid frames.
 *   WF2  Any other request that could see or change them waits until they are
 *        committed, and so does the release of the write lock. Only a request that
 *        needs no quorum goes on if there is none.
 *   WF3  After that, after the commit frame and after a takeover, nothing more of
 *        the transaction is kept. SQLite may go on to rewrite headers, and no
 *        later write would report their outcome.
 *   WF4  If kept bytes are refused, the changes and syncs through their handle
 *        fail until SQLite unlocks, and so do its reads of them.
 *   WF5  Bytes are in the takeover state before their write is answered. The next
 *        daemon may propose them again, because no change has passed them (WF2).
 *        It does not know the fence of a run, which still stops the commit frame.
 *
 * wal_transaction.h has the state. Any thread, without a lock.
 *
 * Other files get no such treatment: their errors would come late, and many programs ignore
 * those. WAL mode runs on one node anyway, and marks the write that must report. */
#ifndef FS_MOUNT_DATABASE_WAL_FRAMES_H
#define FS_MOUNT_DATABASE_WAL_FRAMES_H

#include "fs/mount/database/wal_transaction.h"
#include "fs/mount/request/stages.h"

/* r->call has got the write lock for the WAL file `ino`. */
void wal_frames_begin(const struct request *r, uint64_t ino);
/* End the transaction whose write lock was taken through this closed handle. */
void wal_frames_release(struct mount *m, uint64_t handle);
/* For mount.may_keep_bytes. */
bool wal_frames_may_keep(struct mount *m, uint64_t ino);

/* r->op is a write. True: it is kept, and the caller answers it. Otherwise the
 * caller proposes r->op, which may now begin with kept bytes. */
[[nodiscard]] bool wal_frames_keep(struct request *r);
/* That proposal has ended. This makes r->op describe r's own bytes again. */
void wal_frames_written(struct request *r, int error);

/* What a request is about to do with r->ino. */
enum wal_access : uint8_t {
	WAL_READ,   /* up to r->offset + r->size */
	WAL_LOOK,   /* at its size or its holes */
	WAL_CLOSE,  /* a FLUSH */
	WAL_SYNC,   /* an FSYNC, or a lock on the WAL file */
	WAL_CHANGE, /* it may copy from r->op.source */
	WAL_UNLOCK, /* r->call may release a write lock */
};
/* The stages in which other requests wait for kept bytes (WF2). They keep r->error. */
int wal_frames_await(struct request *r, enum wal_access access);

static inline int wal_frames_before_read(struct request *r)
{
	return wal_frames_await(r, WAL_READ);
}

static inline int wal_frames_before_look(struct request *r)
{
	return wal_frames_await(r, WAL_LOOK);
}

static inline int wal_frames_before_close(struct request *r)
{
	return wal_frames_await(r, WAL_CLOSE);
}

static inline int wal_frames_before_sync(struct request *r)
{
	return wal_frames_await(r, WAL_SYNC);
}

static inline int wal_frames_before_change(struct request *r)
{
	return wal_frames_await(r, WAL_CHANGE);
}

static inline int wal_frames_before_unlock(struct request *r)
{
	return wal_frames_await(r, WAL_UNLOCK);
}

#endif
