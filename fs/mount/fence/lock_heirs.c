/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/fence/lock_heirs.h"

#include <fcntl.h>
#include <stdlib.h>
#include <xxhash.h>

#include "base/clock.h"
#include "fs/mount/handle/handle_sharers.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/kernel/descriptors.h"
#include "fs/mount/kernel/relatives.h"

enum { ANCESTORS_MAX = 16, CLEARED_MAX = 256, CLEARED_MS = 1000 };

static bool has_lost_lock(void *context, uint64_t ino)
{
	struct handles *h = context;
	const struct open_inode *inode;
	bool has;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	has = inode != nullptr && inode->lost_lock_count > 0;
	pthread_mutex_unlock(&h->lock);
	return has;
}

/* --- The descriptors of one kind ------------------------------------------ */

/* A process and its ancestors; then zeros. */
struct family {
	pid_t processes[ANCESTORS_MAX];
};

/* A handle that such a descriptor may have. */
struct candidate {
	uint64_t id;
	pid_t lost_opener; /* 0: it has lost no lock, or its opener is hidden */
	bool is_own, is_of_family;
};

static int access_of(const struct handle *handle)
{
	return handle->may_map	     ? O_RDWR
	       : handle->is_writable ? O_WRONLY
				     : O_RDONLY;
}

/* Is the handle certain to have a descriptor in the process that has opened it? While another
 * thread is still in open(2), it is fresh or has a second user (handle.h). */
static bool is_own(const struct heir_query *q, pid_t process,
		   const struct handle *handle)
{
	if (handle->was_flushed || handle->inode->ino == q->opening_ino) {
		return false;
	}
	return handle->opening.caller == q->thread ||
	       (handle_sharer(handle, 0) == process &&
		!handle->opening.is_fresh && handle->users == 1);
}

static struct candidate describe(const struct heir_query *q,
				 const struct family *f,
				 const struct handle *handle)
{
	struct candidate c = {.id = handle->id,
			      .lost_opener =
				      handle->lost_opener != nullptr
					      ? handle->lost_opener->process
					      : 0,
			      .is_own = is_own(q, f->processes[0], handle)};

	for (size_t i = 0; i < ANCESTORS_MAX && f->processes[i] != 0; i++) {
		c.is_of_family = c.is_of_family ||
				 handle_has_sharer(handle, f->processes[i]) ||
				 handle->opening.caller == f->processes[i];
	}
	return c;
}

static void list_candidates(const struct heir_query *q, const struct family *f,
			    struct descriptor kind, struct buffer *candidates)
{
	const struct open_inode *inode;
	const struct handle *handle;

	pthread_mutex_lock(&q->handles->lock);
	inode = handles_find(q->handles, kind.ino);
	handle = inode != nullptr ? LIST_FIRST(&inode->handles) : nullptr;
	for (; handle != nullptr; handle = LIST_NEXT(handle, inode_link)) {
		if (handle->id != 0 && access_of(handle) == kind.access) {
			struct candidate c = describe(q, f, handle);

			buffer_append(candidates, &c, sizeof c);
		}
	}
	pthread_mutex_unlock(&q->handles->lock);
}

static bool is_lock_of_family(const struct heir_query *q,
			      const struct family *f, uint64_t ino,
			      struct candidate c)
{
	uint32_t taker;

	if (!locker_uses_handle(q->locker, ino, c.id, &taker)) {
		return false;
	}
	for (size_t i = 0; i < ANCESTORS_MAX && taker != 0; i++) {
		if (f->processes[i] == (pid_t)taker) {
			return true;
		}
	}
	return c.is_of_family;
}

/* May one of the thread's `count` descriptors of this kind have a lost lock? */
static bool may_have_lost(const struct heir_query *q, const struct family *f,
			  struct descriptor kind, size_t count)
{
	CLEANUP(buffer_deinit) struct buffer candidates = {};
	bool has_lost = false, has_orphan = false;
	size_t accounted = 0, of_family = 0;
	struct candidate c;

	list_candidates(q, f, kind, &candidates);
	for (size_t pos = 0; pos < candidates.size; pos += sizeof c) {
		memcpy(&c, candidates.data + pos, sizeof c);
		if (locker_handle_has_lost(q->locker, kind.ino, c.id,
					   UINT64_MAX)) {
			has_lost = true;
			has_orphan =
				has_orphan || caller_has_exited(c.lost_opener);
		} else if (c.is_own || is_lock_of_family(q, f, kind.ino, c)) {
			accounted++;
		} else if (c.is_of_family) {
			of_family++;
		}
	}
	return has_lost && count > accounted + (has_orphan ? 0 : of_family);
}

/* --- A process ------------------------------------------------------------ */

static int by_kind(const void *a, const void *b)
{
	const struct descriptor *x = a, *y = b;

	return x->ino != y->ino ? (x->ino > y->ino) - (x->ino < y->ino)
				: x->access - y->access;
}

static bool may_have_any_lost(const struct heir_query *q,
			      struct descriptor *all, size_t count)
{
	struct family f = {{caller_process(q->thread)}};

	for (size_t i = 1; i < ANCESTORS_MAX && f.processes[i - 1] != 0; i++) {
		f.processes[i] = relatives_parent(f.processes[i - 1]);
	}
	qsort(all, count, sizeof *all, by_kind);
	for (size_t first = 0, end = 1; first < count; end++) {
		if (end == count || by_kind(&all[first], &all[end]) != 0) {
			if (may_have_lost(q, &f, all[first], end - first)) {
				return true;
			}
			first = end;
		}
	}
	return false;
}

static enum heir_verdict examine(const struct heir_query *q,
				 bool (*is_wanted)(void *context, uint64_t ino),
				 void *context)
{
	struct descriptor_search s = {.connection = q->connection,
				      .is_wanted = is_wanted,
				      .context = context};
	enum heir_verdict verdict = HEIR_NO;

	if (!descriptors_find(q->thread, &s)) {
		verdict = relatives_is_gone(q->thread) ? HEIR_NO : HEIR_HIDDEN;
	} else if (s.count > 0 && may_have_any_lost(q, s.found, s.count)) {
		verdict = HEIR_YES;
	}
	descriptor_search_deinit(&s);
	return verdict;
}

/* A server may have thousands of descriptors, so it is not examined at each change (LH1). */
enum heir_verdict lock_heirs_judge(const struct heir_query *q)
{
	static _Atomic uint64_t cleared[CLEARED_MAX];
	_Atomic uint64_t *slot = &cleared[(size_t)q->thread % CLEARED_MAX];
	uint64_t facts[] = {(uint64_t)q->thread, q->loss_number,
			    clock_ms() / CLEARED_MS};
	uint64_t key = XXH3_64bits(facts, sizeof facts);
	enum heir_verdict verdict;

	if (q->handles->lost_lock_count == 0 || q->thread == 0 ||
	    *slot == key) {
		return HEIR_NO;
	}
	verdict = examine(q, has_lost_lock, q->handles);
	if (verdict == HEIR_NO) {
		*slot = key;
	}
	return verdict;
}

static bool is_same_file(void *context, uint64_t ino)
{
	return ino == *(const uint64_t *)context;
}

bool lock_heirs_has_file(const struct heir_query *q, uint64_t ino)
{
	return examine(q, is_same_file, &ino) == HEIR_YES;
}

/* An exiting process closes its files while it still has its children. */
void lock_heirs_note_close(const struct heir_query *q, struct handle *handle)
{
	uint64_t ino = handle->inode->ino;
	CLEANUP(buffer_deinit) struct buffer children = {};
	pid_t child;

	if (q->handles->lost_lock_count == 0 || q->thread == 0 ||
	    !has_lost_lock(q->handles, ino) ||
	    locker_fence(q->locker, ino, handle->id) == 0 ||
	    locker_has_lost(q->locker, ino, handle->id)) {
		return;
	}
	relatives_list_children(caller_process(q->thread), &children);
	for (size_t pos = 0; pos < children.size; pos += sizeof child) {
		memcpy(&child, children.data + pos, sizeof child);
		handle_add_sharer(q->handles, handle, child, false);
	}
}
