/* SPDX-License-Identifier: Apache-2.0 */
/* run_check.c - the part of fs_check() that verifies the records of runs. */
#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/lock/run_record.h"

struct search {
	struct check *k;
	uint64_t last_fence;
};

static bool agrees(const struct fs_lock *lock, const struct fs_run *run)
{
	return lock != nullptr && (lock->flags & FS_LOCK_FLOCK) &&
	       lock->type == FS_EXCLUSIVE && lock->ticket == 0 &&
	       lock->session == (run->lost_index == 0 ? run->session : 0);
}

static bool on_run(void *context, struct bytes key, struct bytes value)
{
	struct search *s = context;
	CLEANUP(lock_table_deinit) struct lock_table table = {};
	const char *violation = nullptr;
	struct fs_run run;

	if (key.size != CHECK_NUMBER_KEY_BYTES ||
	    run_decode(value, &run) != 0) {
		violation = "a bad record of a run";
	} else if (lock_table_get(s->k->r, key_first(key), &table) != 0 ||
		   !agrees(run_find_lock(&table), &run)) {
		violation = "RU1: a run disagrees with its lock";
	} else if (run.fence > s->last_fence) {
		violation = "RU3: the fence of a run is above the last one";
	}
	return violation == nullptr ||
	       check_fail_record(s->k, key, value, violation);
}

static bool on_last_run(void *context, struct bytes key, struct bytes value)
{
	struct search *s = context;
	struct run_begin begin;
	int rc = key.size == 1 ? run_decode_number(value, &s->last_fence)
			       : run_decode_begin(value, &begin);

	if ((key.size != 1 && key.size != CHECK_NUMBER_KEY_BYTES) || rc != 0) {
		return check_fail_record(s->k, key, value,
					 "a bad record of the last run");
	}
	if (key.size == 1) {
		return true;
	}
	return check_has_key(s->k, KEY_INODE, key_first(key)) ||
	       check_fail_record(s->k, key, value,
				 "RU4: the last run of a file that is gone");
}

static void on_table(void *context, struct lock_table *t)
{
	struct check *k = context;

	if (run_find_lock(t) != nullptr && !check_has_key(k, KEY_RUN, t->ino)) {
		check_fail(k, check_inode(t->ino), "RU1: a lock lacks its run");
	}
}

void run_check(struct check *k)
{
	struct search s = {.k = k};

	check_table(k, KEY_LAST_RUN, on_last_run, &s);
	check_table(k, KEY_RUN, on_run, &s);
	if (!check_has_failed(k)) {
		(void)!lock_table_each(k->r, on_table, k);
	}
}
