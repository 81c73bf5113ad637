/* SPDX-License-Identifier: Apache-2.0 */
/* faultdisk.h - an in-memory disk that injects faults: errors, lost writes,
 * torn writes and corruption.
 *
 * It keeps the contract of raft/log/disk.h and tracks what is durable: sync
 * covers the content of a file, and sync_directory the names. It counts the
 * calls that change something (create, write, sync, rename, remove,
 * sync_directory). A test can make the nth of them fail, or cut the power
 * there. All random choices come from a seed. Any thread may call. */
#ifndef TESTS_LIB_FAKES_FAULTDISK_H
#define TESTS_LIB_FAKES_FAULTDISK_H

#include "raft/log/disk.h"

struct faultdisk;

struct faultdisk *faultdisk_new(void);
void faultdisk_free(struct faultdisk *f); /* no file may be open */
/* Return a copy of the current content, fully durable and without faults. The
 * caller owns it. */
struct faultdisk *faultdisk_copy(struct faultdisk *f);
/* The returned disk lives as long as f. Its free operation does nothing. */
struct disk *faultdisk_disk(struct faultdisk *f);

/* --- Faults --------------------------------------------------------------- */

/* Make the nth counted call from now (1: the next; 0: none) fail once with
 * status. A failed write has written half of its data. After a failed sync the
 * data may never become durable, although reads return it and later syncs
 * succeed. */
void faultdisk_fail(struct faultdisk *f, unsigned nth, int status);
/* The same for the calls that change nothing: open, size, read and list. It fails
 * with STATUS_IO and ENOMEM. Return whether an earlier one was still pending. */
bool faultdisk_fail_query(struct faultdisk *f, unsigned nth);
/* Cut the power during the nth counted call from now (0: never). That call may
 * take effect in part, and later calls have no effect. All of them return
 * STATUS_IO until faultdisk_crash(). */
void faultdisk_cut_power(struct faultdisk *f, unsigned nth);
bool faultdisk_is_dark(struct faultdisk *f); /* the power is off */
/* Simulate a crash and restore the power. Synced data survives, and seed
 * selects what else does. Each file keeps none of its unsynced writes, all of
 * them, a prefix torn at any byte, or any of their 512-byte sectors. A prefix
 * of the changes to names survives. Open files may only be closed
 * afterwards. */
void faultdisk_crash(struct faultdisk *f, uint64_t seed);
/* Restore the power without losing data, as if only the process had exited. */
void faultdisk_restart(struct faultdisk *f);
/* Limit the total size of all files. Exceeding it gives STATUS_NO_SPACE. */
void faultdisk_limit(struct faultdisk *f, uint64_t bytes);
/* Limit it to what they have now. */
void faultdisk_fill(struct faultdisk *f);
/* Like faultdisk_limit(), but space() does not report the limit. */
void faultdisk_quota(struct faultdisk *f, uint64_t bytes);
/* From now on, overwriting data needs as much free space as writing new
 * data. */
void faultdisk_copy_on_write(struct faultdisk *f);

/* Which direct I/O the disk refuses with EINVAL. No other thread may use f. */
enum faultdisk_direct {
	FAULTDISK_DIRECT_ALIGNED, /* the default: writes that are not aligned */
	FAULTDISK_DIRECT_NO_OPEN,
	FAULTDISK_DIRECT_NO_WRITE,
};
void faultdisk_direct(struct faultdisk *f, enum faultdisk_direct direct);

/* Flip the bits of mask in one byte of a file, at once and durably. */
void faultdisk_flip(struct faultdisk *f, const char *name, uint64_t at,
		    uint8_t mask);
/* From now on, reads that include this byte fail with EIO, and no others. */
void faultdisk_bad_sector(struct faultdisk *f, const char *name, uint64_t at);
/* Write these bytes into a file, now and durably. No call is counted. */
void faultdisk_overwrite(struct faultdisk *f, const char *name, uint64_t at,
			 const void *data, size_t size);
void faultdisk_resize(struct faultdisk *f, const char *name, uint64_t size);

/* Syncs, or reads, of this file block from now until the release. */
void faultdisk_hold(struct faultdisk *f, const char *name);
void faultdisk_hold_reads(struct faultdisk *f, const char *name);
void faultdisk_await_held(struct faultdisk *f); /* until one blocks */
void faultdisk_release(struct faultdisk *f);

/* --- Queries -------------------------------------------------------------- */

unsigned faultdisk_calls(struct faultdisk *f); /* counted so far */
/* The bytes that were given to write() since the last call of this. */
struct faultdisk_written {
	uint64_t direct, cached;
};
struct faultdisk_written faultdisk_written(struct faultdisk *f);
unsigned faultdisk_syncs(struct faultdisk *f, const char *name);
bool faultdisk_has(struct faultdisk *f, const char *name);

#endif
