/* SPDX-License-Identifier: Apache-2.0 */
/* run_record.h - the records of runs (run.h), and the lock of a run in its table.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_LOCK_RUN_RECORD_H
#define FS_TREE_LOCK_RUN_RECORD_H

#include "fs/tree/lock/lock_record.h"
#include "fs/tree/lock/run.h"

/* Return the lock of t that is armed or lost, or nullptr. */
struct fs_lock *run_find_lock(const struct lock_table *t);
/* Return a flock(2) lock of t that this handle holds, the strongest, or nullptr. */
struct fs_lock *run_find_own(const struct lock_table *t, uint64_t session,
			     uint64_t handle);
/* -ESTALE: the file has no name in the tree, so its lock keeps nobody out. */
[[nodiscard]] int run_require_name(struct kv_reader *r, uint64_t ino);

[[nodiscard]] int run_decode(struct bytes value, struct fs_run *run);
void run_put(struct kv_batch *b, uint64_t ino, const struct fs_run *run);
void run_remove(struct kv_batch *b, uint64_t ino);

struct run_time {
	uint64_t time_ns;
	uint64_t clock_ns; /* 0: before the start of the cluster clock */
};

/* When the last runs of a file began (run.h, RU5). */
struct run_begin {
	struct run_time writer; /* zeros: there were only readers */
	struct run_time reader; /* zeros: the last run was a writer's */
};

[[nodiscard]] int run_decode_number(struct bytes value, uint64_t *number);
[[nodiscard]] int run_decode_begin(struct bytes value, struct run_begin *begin);
/* Get the fence of the last run of the tree; 0: there was none. */
[[nodiscard]] int run_get_last_fence(struct kv_reader *r, uint64_t *fence);
/* -ENOENT: the file has had no run, and *begin is all zeros. */
[[nodiscard]] int run_get_begin(struct kv_reader *r, uint64_t ino,
				struct run_begin *begin);
/* Stage both for a run that begins. */
void run_put_begin(struct kv_batch *b, uint64_t ino, struct run_begin begin,
		   uint64_t fence);
/* The file is purged. Add the number of removed keys to *keys. */
[[nodiscard]] int run_purge_begin(struct kv_batch *b, uint64_t ino,
				  uint64_t *keys);

#endif
