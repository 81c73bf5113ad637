/* SPDX-License-Identifier: Apache-2.0 */
/* caller_fence.c - the functions of tree.h for caller fences. */
#include <errno.h>

#include "fs/tree/lock/run_record.h"
#include "fs/tree/tree.h"

bool fs_caller_fence_has(const struct fs_caller_fence *fence,
			 struct fs_run_lock lock)
{
	for (size_t i = 0; i < fence->count; i++) {
		if (fence->locks[i].ino == lock.ino &&
		    fence->locks[i].handle == lock.handle) {
			return true;
		}
	}
	return false;
}

void fs_caller_fence_add(struct fs_caller_fence *fence, struct fs_run_lock lock)
{
	if (fs_caller_fence_has(fence, lock)) {
		return;
	}
	if (fence->count < FS_CALLER_FENCE_MAX) {
		fence->locks[fence->count++] = lock;
	} else {
		fence->locks[0] = FS_RUN_LOCK_NEVER_HELD;
	}
}

/* Whoever opens the path of a deleted lock file gets another lock. */
static int check(struct kv_reader *r, uint64_t session, struct fs_run_lock lock)
{
	CLEANUP(lock_table_deinit) struct lock_table table = {};
	int rc = lock_table_get(r, lock.ino, &table);
	const struct fs_lock *own = run_find_own(&table, session, lock.handle);

	return rc != 0 ? rc
	       : own != nullptr && own->type == FS_EXCLUSIVE
		       ? run_require_name(r, lock.ino)
		       : -ECANCELED;
}

int fs_caller_fence_check(struct kv_reader *r, uint64_t session,
			  const struct fs_caller_fence *fence)
{
	int rc = 0;

	for (size_t i = 0; i < fence->count && rc == 0; i++) {
		rc = check(r, session, fence->locks[i]);
	}
	return rc;
}
