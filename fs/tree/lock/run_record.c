/* SPDX-License-Identifier: Apache-2.0 */
/* run_record.c - the records of runs, little-endian:
 *
 *   a run                 the last begin of a file, and the last fence
 *    0  1  version        0  1  version
 *    1  3  zero           1  7  zero
 *    4  4  delay          8  8  nanoseconds since 1970, or the fence
 *    8  8  session       16  8  only after a reader's run: its nanoseconds
 *   16  8  fence         24 16  from level 7 on: both by the cluster clock
 *   24  8  lost index
 *   32  -  command */
#include "fs/tree/lock/run_record.h"

#include <string.h>

#include "fs/tree/ops/condition.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/record.h"

enum {
	RUN_BYTES = 32,
	NUMBER_BYTES = 16,
	READER_BYTES = 24,
	CLOCKS_BYTES = 40
};

/* --- The lock ------------------------------------------------------------- */

struct fs_lock *run_find_lock(const struct lock_table *t)
{
	for (size_t i = 0; i < t->held.count; i++) {
		if (t->held.at[i].flags & FS_LOCK_RUN) {
			return &t->held.at[i];
		}
	}
	return nullptr;
}

struct fs_lock *run_find_own(const struct lock_table *t, uint64_t session,
			     uint64_t handle)
{
	struct fs_lock *found = nullptr;

	for (size_t i = 0; i < t->held.count; i++) {
		struct fs_lock *lock = &t->held.at[i];

		if ((lock->flags & FS_LOCK_FLOCK) && !fs_lock_is_lost(lock) &&
		    lock->session == session && lock->handle == handle &&
		    (found == nullptr || lock->type > found->type)) {
			found = lock;
		}
	}
	return found;
}

int run_require_name(struct kv_reader *r, uint64_t ino)
{
	int rc = condition_require_name(r, ino);

	return rc == -ENOENT ? -ESTALE : rc;
}

int fs_run_confirm(struct kv_reader *r, uint64_t ino, uint64_t session,
		   uint64_t handle)
{
	CLEANUP(lock_table_deinit) struct lock_table table = {};
	int rc = lock_table_get(r, ino, &table);
	const struct fs_lock *own = run_find_own(&table, session, handle);

	if (rc == 0 && own == nullptr) {
		rc = -ECANCELED;
	} else if (rc == 0) {
		rc = own->flags & FS_LOCK_RUN ? run_require_name(r, ino)
					      : -ENOLCK;
	}
	return rc;
}

/* --- A run ---------------------------------------------------------------- */

int run_decode(struct bytes value, struct fs_run *run)
{
	if (record_check(value, RUN_BYTES) != 0 ||
	    value.size > RUN_BYTES + LIMIT_RUN_COMMAND_BYTES) {
		return -EUCLEAN;
	}
	*run = (struct fs_run){
		.delay_ms = get_le32(value.data + 4),
		.session = get_le64(value.data + 8),
		.fence = get_le64(value.data + 16),
		.lost_index = get_le64(value.data + 24),
	};
	memcpy(run->command, value.data + RUN_BYTES, value.size - RUN_BYTES);
	return run->delay_ms <= LIMIT_RUN_DELAY_MS ? 0 : -EUCLEAN;
}

int fs_run_get(struct kv_reader *r, uint64_t ino, struct fs_run *run)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_number(&key, KEY_RUN, ino), RUN_BYTES,
			    &value, -ENOENT);

	return rc != 0 ? rc : run_decode(buffer_bytes(&value), run);
}

void run_put(struct kv_batch *b, uint64_t ino, const struct fs_run *run)
{
	uint8_t value[RUN_BYTES + LIMIT_RUN_COMMAND_BYTES] = {RECORD_VERSION};
	size_t size = strlen(run->command);
	struct key key;

	put_le32(value + 4, run->delay_ms);
	put_le64(value + 8, run->session);
	put_le64(value + 16, run->fence);
	put_le64(value + 24, run->lost_index);
	memcpy(value + RUN_BYTES, run->command, size);
	kv_put(b, key_number(&key, KEY_RUN, ino),
	       bytes_of(value, RUN_BYTES + size));
}

void run_remove(struct kv_batch *b, uint64_t ino)
{
	struct key key;

	kv_remove(b, key_number(&key, KEY_RUN, ino));
}

/* --- The last begin, and the last fence ----------------------------------- */

int run_decode_number(struct bytes value, uint64_t *number)
{
	if (record_check(value, NUMBER_BYTES) != 0 ||
	    value.size > NUMBER_BYTES) {
		return -EUCLEAN;
	}
	*number = get_le64(value.data + 8);
	return 0;
}

int run_decode_begin(struct bytes value, struct run_begin *begin)
{
	*begin = (struct run_begin){};
	if (value.size == CLOCKS_BYTES) {
		begin->writer.clock_ns = get_le64(value.data + READER_BYTES);
		begin->reader.clock_ns =
			get_le64(value.data + READER_BYTES + 8);
		value.size = READER_BYTES;
	}
	if (value.size == READER_BYTES) {
		begin->reader.time_ns = get_le64(value.data + NUMBER_BYTES);
		value.size = NUMBER_BYTES;
	}
	return run_decode_number(value, &begin->writer.time_ns);
}

int run_get_last_fence(struct kv_reader *r, uint64_t *fence)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_all(&key, KEY_LAST_RUN), NUMBER_BYTES,
			    &value, -ENOENT);

	*fence = 0;
	if (rc == 0) {
		rc = run_decode_number(buffer_bytes(&value), fence);
	}
	return rc == -ENOENT ? 0 : rc;
}

int run_get_begin(struct kv_reader *r, uint64_t ino, struct run_begin *begin)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_number(&key, KEY_LAST_RUN, ino),
			    NUMBER_BYTES, &value, -ENOENT);

	*begin = (struct run_begin){};
	return rc != 0 ? rc : run_decode_begin(buffer_bytes(&value), begin);
}

void run_put_begin(struct kv_batch *b, uint64_t ino, struct run_begin begin,
		   uint64_t fence)
{
	uint8_t value[CLOCKS_BYTES] = {RECORD_VERSION};
	size_t size = begin.reader.time_ns != 0 ? READER_BYTES : NUMBER_BYTES;
	struct key key;

	put_le64(value + 8, begin.writer.time_ns);
	put_le64(value + NUMBER_BYTES, begin.reader.time_ns);
	put_le64(value + READER_BYTES, begin.writer.clock_ns);
	put_le64(value + READER_BYTES + 8, begin.reader.clock_ns);
	if (begin.writer.clock_ns != 0 || begin.reader.clock_ns != 0) {
		size = CLOCKS_BYTES;
	}
	kv_put(b, key_number(&key, KEY_LAST_RUN, ino), bytes_of(value, size));
	put_le64(value + 8, fence);
	kv_put(b, key_all(&key, KEY_LAST_RUN), bytes_of(value, NUMBER_BYTES));
}

/* Most files have no such record, and removing it blindly would store a deleted
 * key for each of them. */
int run_purge_begin(struct kv_batch *b, uint64_t ino, uint64_t *keys)
{
	struct key key;
	struct run_begin begin;
	int rc = run_get_begin(&b->reader, ino, &begin);

	if (rc == 0) {
		kv_remove(b, key_number(&key, KEY_LAST_RUN, ino));
		*keys += 1;
	}
	return rc == -ENOENT ? 0 : rc;
}
