/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/files_in_use.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "fs/tree/journal/closes.h"
#include "fs/tree/lock/lock.h"

static void on_lock(void *context, uint64_t ino, const struct fs_lock *lock,
		    bool is_waiting)
{
	if (!is_waiting &&
	    (lock->type == FS_EXCLUSIVE || (lock->flags & FS_LOCK_ONE_NODE))) {
		buffer_append(context, &ino, sizeof ino);
	}
}

static void on_memory_lock(void *context, uint64_t, const struct fs_lock *,
			   bool)
{
	*(bool *)context = true;
}

int files_in_use_is_database_memory(struct kv_reader *r, uint64_t ino, bool *is)
{
	*is = false;
	return fs_locks_of(r, ino, on_memory_lock, is);
}

static int by_number(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* A file that has lost its name meanwhile is not replaced. */
static int add_path(struct scope *scope, struct kv_reader *r, uint64_t ino,
		    struct path_list *found, size_t bytes_max)
{
	CLEANUP(buffer_deinit) struct buffer path = {};
	int rc = scope_find_path(scope, r, ino, "", &path);

	if (rc == 0) {
		path_list_add(found, buffer_text(&path), bytes_max);
	}
	return rc == -EIO || rc == -EUCLEAN ? rc : 0;
}

int files_in_use(struct scope *scope, struct kv_reader *r, struct bytes inos,
		 struct path_list *found, size_t bytes_max)
{
	CLEANUP(buffer_deinit) struct buffer used = {};
	uint64_t ino;
	int rc = inos.size > 0 ? fs_locks(r, on_lock, &used) : 0;

	if (rc == 0 && inos.size > 0) {
		rc = fs_unclosed(r, 0, &used);
	}
	if (used.size > 0) {
		qsort(used.data, used.size / sizeof ino, sizeof ino, by_number);
	}
	for (size_t pos = 0; rc == 0 && used.size > 0 && pos < inos.size;
	     pos += sizeof ino) {
		memcpy(&ino, inos.data + pos, sizeof ino);
		if (bsearch(&ino, used.data, used.size / sizeof ino, sizeof ino,
			    by_number) != nullptr) {
			rc = add_path(scope, r, ino, found, bytes_max);
		}
	}
	return rc;
}
