/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/handle/handle.h"

#include <errno.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/wait.h"
#include "fs/mount/handle/handle_cache.h"
#include "fs/mount/handle/handle_fence.h"
#include "fs/mount/handle/handle_invariants.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/saved/pending.h"
#include "fs/status/holdings.h"

static_assert((int)LIMIT_OPEN_FILES <= (int)TAKEOVER_STATE_HANDLES_MAX,
	      "the takeover state has a record for each open file");

void handles_init(struct handles *h, struct kv *kv,
		  struct takeover_state *takeover_state)
{
	*h = (struct handles){.kv = kv, .takeover_state = takeover_state};
	TAILQ_INIT(&h->timers);
	LIST_INIT(&h->all);
	holding_set_limits(HOLDING_OPEN_FILES,
			   (struct holding_limits){LIMIT_OPEN_FILES,
						   LIMIT_USER_OPEN_FILES,
						   LIMIT_RESERVE_OPEN_FILES});
	holding_set_limits(HOLDING_LISTINGS,
			   (struct holding_limits){LIMIT_LISTINGS,
						   LIMIT_USER_LISTINGS,
						   LIMIT_RESERVE_LISTINGS});
	holding_set_limits(HOLDING_FILE_FENCES,
			   (struct holding_limits){LIMIT_FILE_FENCES,
						   LIMIT_USER_FILE_FENCES,
						   LIMIT_RESERVE_FILE_FENCES});
	database_memory_set_limits();
	generated_files_init(&h->generated_files, takeover_state);
	pthread_mutex_init(&h->lock, NULL);
	wait_init(&h->timer_wake);
}

struct open_inode *handles_find(struct handles *h, uint64_t ino)
{
	struct open_inode *inode;

	HASH_FIND(hh, h->inodes, &ino, sizeof ino, inode);
	return inode;
}

void handle_make_fresh_locked(struct handle *handle)
{
	handle->opening.is_fresh = true;
	if (!handle->opening.is_listed) {
		handle->opening.is_listed = true;
		LIST_INSERT_HEAD(&handle->inode->fresh, handle, opening.link);
	}
}

/* With the lock held. */
static void unlist_fresh(struct handle *handle)
{
	if (handle->opening.is_listed) {
		handle->opening.is_listed = false;
		LIST_REMOVE(handle, opening.link);
	}
}

/* Return the first handle of a list `fresh` from this one on that is still fresh,
 * or NULL. With the lock held. */
static struct handle *skip_used(struct handle *handle)
{
	while (handle != NULL && !handle->opening.is_fresh) {
		struct handle *used = handle;

		handle = LIST_NEXT(used, opening.link);
		unlist_fresh(used);
	}
	return handle;
}

struct handle *handle_new(struct handles *h, uint64_t ino, bool is_dir,
			  pid_t opener)
{
	struct handle *handle = mem_zalloc(sizeof *handle);
	struct open_inode *inode;
	bool is_first;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	is_first = inode == NULL;
	if (is_first) {
		inode = mem_zalloc(sizeof *inode);
		inode->ino = ino;
		LIST_INIT(&inode->handles);
		LIST_INIT(&inode->fresh);
		LIST_INIT(&inode->truncs);
		STAILQ_INIT(&inode->waiters);
		STAILQ_INIT(&inode->pieces);
		STAILQ_INIT(&inode->turns);
		HASH_ADD(hh, h->inodes, ino, sizeof inode->ino, inode);
	}
	inode->opens++;
	handle->inode = inode;
	handle->users = 1;
	handle->is_dir = is_dir;
	handle->opening.caller = opener;
	if (!is_dir) {
		handle_make_fresh_locked(handle);
	}
	LIST_INSERT_HEAD(&inode->handles, handle, inode_link);
	LIST_INSERT_HEAD(&h->all, handle, all_link);
	handles_unlock(h);
	if (is_first) {
		kv_ref(h->kv, ino);
	}
	return handle;
}

void handle_publish(struct handles *h, struct handle *handle, uint64_t id,
		    enum database_file kind, uint32_t uid)
{
	holding_add(HOLDING_OPEN_FILES, uid, 1);
	pthread_mutex_lock(&h->lock);
	handle->id = id;
	handle->uid = uid;
	handle->kind = kind;
	HASH_ADD(hh, h->published, id, sizeof handle->id, handle);
	handles_save_locked(h, handle);
	handles_unlock(h);
}

static struct handle *get(struct handles *h, uint64_t id, bool is_flush)
{
	struct handle *handle;

	pthread_mutex_lock(&h->lock);
	HASH_FIND(hh, h->published, &id, sizeof id, handle);
	if (handle == NULL || handle->is_closed) {
		handle = NULL;
	} else if (!(is_flush && handle->opening.caller < 0) &&
		   atomic_exchange(&handle->opening.is_fresh, false)) {
		handles_save_locked(h, handle);
	}
	handles_unlock(h);
	return handle;
}

struct handle *handles_get(struct handles *h, uint64_t id)
{
	return get(h, id, false);
}

struct handle *handles_get_flushed(struct handles *h, uint64_t id)
{
	return get(h, id, true);
}

void handle_save(struct handles *h, struct handle *handle)
{
	pthread_mutex_lock(&h->lock);
	handles_save_locked(h, handle);
	handles_unlock(h);
}

static void remove_extra(struct handles *h, struct handle *handle)
{
	takeover_state_remove(h->takeover_state, TAKEOVER_STATE_HANDLE_EXTRAS,
			      handle->extra_slot);
	handle->extra_slot = 0;
}

/* kv counts references, so the order of this kv_unref() and the kv_ref() of a
 * concurrent open does not matter. */
void handles_unuse_locked(struct handles *h, struct handle *handle)
{
	struct open_inode *inode = handle->inode;

	CHECK(handle->users > 0);
	handle->users--;
	if (handle->users > 0) {
		return;
	}
	CHECK(!truncate_state_is_busy(&handle->trunc));
	handles_timer_remove(h, handle);
	if (handle->trunc.state != TRUNC_NONE) {
		LIST_REMOVE(handle, deferred.link);
	}
	unlist_fresh(handle);
	handle_fence_free_locked(h, handle);
	LIST_REMOVE(handle, inode_link);
	LIST_REMOVE(handle, all_link);
	if (handle->id != 0) {
		HASH_DEL(h->published, handle);
		holding_release(HOLDING_OPEN_FILES, handle->uid, 1);
	}
	h->fence_source_count -= handle->is_fence_source ? 1 : 0;
	takeover_state_remove(h->takeover_state, TAKEOVER_STATE_HANDLES,
			      handle->slot);
	remove_extra(h, handle);
	inode->fenced_count -= handle->fenced.is_set ? 1 : 0;
	listing_head_free(handle->listing.head);
	mem_free(handle);
	inode->opens--;
	if (inode->opens > 0) {
		handles_save_latest_locked(h, inode);
		return;
	}
	CHECK(STAILQ_EMPTY(&inode->waiters));
	HASH_DEL(h->inodes, inode); /* H1 */
	kv_unref(h->kv, inode->ino);
	database_memory_free(inode->memory);
	mem_free(inode);
}

void handle_unuse(struct handles *h, struct handle *handle)
{
	pthread_mutex_lock(&h->lock);
	handles_unuse_locked(h, handle);
	handles_unlock(h);
}

void handles_deinit(struct handles *h)
{
	struct handle *handle;

	/* Files that were open when the mount ended got no RELEASE. */
	while ((handle = LIST_FIRST(&h->all)) != NULL) {
		handle_unuse(h, handle);
	}
	generated_files_deinit(&h->generated_files);
	pthread_cond_destroy(&h->timer_wake);
	pthread_mutex_destroy(&h->lock);
}

void handle_touch(struct handle *handle)
{
	atomic_store_explicit(&handle->opening.is_fresh, false,
			      memory_order_relaxed);
}

/* With the lock held. */
static struct handle *find_fresh(struct handles *h, uint64_t ino, pid_t pid)
{
	struct open_inode *inode = handles_find(h, ino);
	struct handle *handle;

	if (inode == NULL) {
		return NULL;
	}
	handle = skip_used(LIST_FIRST(&inode->fresh));
	while (handle != NULL && handle->opening.caller != pid) {
		handle = skip_used(LIST_NEXT(handle, opening.link));
	}
	return handle;
}

void handles_walked(struct handles *h, uint64_t ino, pid_t pid)
{
	struct handle *handle;

	pthread_mutex_lock(&h->lock);
	while ((handle = find_fresh(h, ino, pid)) != NULL) {
		handle_touch(handle);
		handles_save_locked(h, handle);
	}
	handles_unlock(h);
}

bool handles_is_opening(struct handles *h, uint64_t ino, pid_t pid)
{
	bool is;

	pthread_mutex_lock(&h->lock);
	is = find_fresh(h, ino, pid) != NULL;
	handles_unlock(h);
	return is;
}

bool handles_may_truncate(struct handles *h, uint64_t ino)
{
	const struct open_inode *inode;
	bool may;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	may = inode != NULL && (!LIST_EMPTY(&inode->truncs) ||
				skip_used(LIST_FIRST(&inode->fresh)) != NULL);
	handles_unlock(h);
	return may;
}

struct handle *handles_opening(struct handles *h, uint64_t ino, pid_t pid)
{
	struct handle *handle;

	pthread_mutex_lock(&h->lock);
	handle = find_fresh(h, ino, pid);
	if (handle != NULL) {
		handle_touch(handle);
		handle->users++;
	}
	handles_unlock(h);
	return handle;
}

void handles_list_mappers(struct handles *h, const struct handle *handle,
			  struct buffer *mappers)
{
	const struct handle *any;

	pthread_mutex_lock(&h->lock);
	LIST_FOREACH (any, &handle->inode->handles, inode_link) {
		struct mapper mapper = {any->id, any->process};

		if (any->id != 0 && any->may_map) {
			buffer_append(mappers, &mapper, sizeof mapper);
		}
	}
	handles_unlock(h);
}

bool handle_hides_content(struct handles *h, const struct handle *handle)
{
	bool hides;

	pthread_mutex_lock(&h->lock);
	hides = truncate_state_is_undecided(&handle->trunc);
	handles_unlock(h);
	return hides;
}

bool handle_record_write(struct handles *h, struct handle *handle,
			 uint64_t session)
{
	bool lacks_mark;

	pthread_mutex_lock(&h->lock);
	if (!handle->has_written) {
		handle->has_written = true;
		handles_save_locked(h, handle);
	}
	lacks_mark = session == 0 || handle->inode->marked_session != session;
	handles_unlock(h);
	return lacks_mark;
}

void handle_record_mark(struct handles *h, struct handle *handle,
			uint64_t session)
{
	pthread_mutex_lock(&h->lock);
	handle->inode->marked_session = session;
	handles_unlock(h);
}

bool handles_may_mark(struct handles *h)
{
	bool may;

	pthread_mutex_lock(&h->lock);
	may = HASH_COUNT(h->inodes) < LIMIT_UNCLOSED_FILES;
	handles_unlock(h);
	return may;
}

static bool has_handle_locked(const struct open_inode *inode,
			      bool (*is_wanted)(const struct handle *handle))
{
	const struct handle *handle =
		inode != NULL ? LIST_FIRST(&inode->handles) : NULL;

	while (handle != NULL && !is_wanted(handle)) {
		handle = LIST_NEXT(handle, inode_link);
	}
	return handle != NULL;
}

static bool has_handle(struct handles *h, uint64_t ino,
		       bool (*is_wanted)(const struct handle *handle))
{
	bool has;

	pthread_mutex_lock(&h->lock);
	has = has_handle_locked(handles_find(h, ino), is_wanted);
	handles_unlock(h);
	return has;
}

static bool is_writer(const struct handle *handle)
{
	return handle->has_written && !handle->is_closed;
}

static bool is_program(const struct handle *handle)
{
	return handle->is_for_exec;
}

static bool is_truncating(const struct handle *handle)
{
	return truncate_state_is_undecided(&handle->trunc);
}

bool handles_is_truncating(struct handles *h, uint64_t ino)
{
	return has_handle(h, ino, is_truncating);
}

bool handles_has_writer(struct handles *h, uint64_t ino)
{
	return has_handle(h, ino, is_writer);
}

void handle_set_writable(struct handles *h, struct handle *handle,
			 bool is_writable)
{
	pthread_mutex_lock(&h->lock);
	handle->is_writable = is_writable;
	handles_unlock(h);
}

bool handle_has_other_writer(struct handles *h, const struct handle *handle)
{
	const struct handle *other;

	pthread_mutex_lock(&h->lock);
	LIST_FOREACH (other, &handle->inode->handles, inode_link) {
		if (other != handle && other->is_writable &&
		    !other->is_closed) {
			break;
		}
	}
	handles_unlock(h);
	return other != NULL;
}

bool handles_is_executed(struct handles *h, uint64_t ino)
{
	return has_handle(h, ino, is_program);
}

bool handles_latest_is_write_only(struct handles *h, uint64_t ino)
{
	const struct open_inode *inode;
	bool is;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	is = inode != NULL && LIST_FIRST(&inode->handles)->is_write_only;
	handles_unlock(h);
	return is;
}

void handle_make_fence_source(struct handles *h, struct handle *handle)
{
	pthread_mutex_lock(&h->lock);
	if (!atomic_exchange(&handle->is_fence_source, true)) {
		h->fence_source_count++;
		handles_save_locked(h, handle);
	}
	handles_unlock(h);
}

/* Any of the handles may be the last one, so each records the loss. */
void handles_set_stores_lost(struct handles *h, uint64_t ino, bool is_lost)
{
	struct open_inode *inode;
	struct handle *handle;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != NULL &&
	    atomic_exchange(&inode->has_lost_stores, is_lost) != is_lost) {
		LIST_FOREACH (handle, &inode->handles, inode_link) {
			handles_save_locked(h, handle);
		}
	}
	handles_unlock(h);
}

/* With the lock held. */
static void fence_stores(struct handles *h, struct handle *handle,
			 pid_t process)
{
	handle->inode->fenced_count += handle->fenced.is_set ? 0 : 1;
	handle->fenced = (struct handle_fenced){true, process};
	handles_save_locked(h, handle);
}

void handle_fence_stores(struct handles *h, struct handle *handle,
			 pid_t process)
{
	pthread_mutex_lock(&h->lock);
	fence_stores(h, handle, process);
	handles_unlock(h);
}

/* Nothing shows which processes an exited one has forked. So any process of the same
 * program may have inherited its maps. */
static bool may_be_heir(const struct handle *handle, long program)
{
	return program != 0 &&
	       (handle->program == 0 || handle->program == program) &&
	       (caller_has_exited(handle->process) ||
		caller_has_exited(handle->first_process));
}

/* Any relative may have filled the latest page, so the opener counts too. A child that
 * touches no new page is never seen. */
static bool may_store_through(const struct handle *handle,
			      const struct process_kin *kin)
{
	bool has_pages = handle->inode->filled != 0;
	pid_t filler = handle->process;
	pid_t opener = caller_process(handle->opening.caller);

	for (size_t i = 0; i < (has_pages ? kin->count : 1); i++) {
		if (filler == kin->processes[i] ||
		    opener == kin->processes[i]) {
			return true;
		}
	}
	return has_pages && may_be_heir(handle, kin->program);
}

void handles_list_mapped(struct handles *h, const struct process_kin *kin,
			 bool fences, struct buffer *inos)
{
	struct handle *handle;

	pthread_mutex_lock(&h->lock);
	LIST_FOREACH (handle, &h->all, all_link) {
		if (handle->may_map && !handle->fenced.is_set &&
		    may_store_through(handle, kin)) {
			if (fences) {
				fence_stores(h, handle, kin->processes[0]);
			}
			buffer_append(inos, &handle->inode->ino,
				      sizeof handle->inode->ino);
		}
	}
	handles_unlock(h);
}

struct handle_fenced handle_fenced_mapper(struct handles *h,
					  const struct handle *handle)
{
	struct handle_fenced fenced = {0};
	const struct handle *any;

	if (handle->inode->fenced_count == 0) {
		return fenced;
	}
	pthread_mutex_lock(&h->lock);
	LIST_FOREACH (any, &handle->inode->handles, inode_link) {
		fenced = any->fenced.is_set ? any->fenced : fenced;
	}
	handles_unlock(h);
	return fenced;
}

static bool may_be_mapped(const struct handle *handle)
{
	return handle->may_map;
}

static bool is_file(const struct handle *handle)
{
	return !handle->is_dir;
}

uint64_t *handles_files(struct handles *h, bool only_writable, size_t *count)
{
	struct open_inode *inode;
	struct open_inode *next;
	uint64_t *inos;

	*count = 0;
	pthread_mutex_lock(&h->lock);
	inos = mem_alloc((HASH_COUNT(h->inodes) + 1) * sizeof inos[0]);
	HASH_ITER (hh, h->inodes, inode, next) {
		if (has_handle_locked(inode, only_writable ? may_be_mapped
							   : is_file)) {
			inos[(*count)++] = inode->ino;
		}
	}
	handles_unlock(h);
	return inos;
}

void handles_timer_add(struct handles *h, struct handle *handle,
		       uint64_t now_ms)
{
	handles_timer_remove(h, handle);
	handle->timer.due_ms = now_ms + LIMIT_TRUNCATE_MS;
	handle->timer.is_set = true;
	TAILQ_INSERT_TAIL(&h->timers, handle, timer.link);
	if (h->timer_is_idle) {
		pthread_cond_signal(&h->timer_wake);
	}
}

void handles_timer_remove(struct handles *h, struct handle *handle)
{
	if (handle->timer.is_set) {
		TAILQ_REMOVE(&h->timers, handle, timer.link);
		handle->timer.is_set = false;
	}
}

/* --- Records in the takeover state ---------------------------------------- */

/* The record has no space for more fields, and release 0.2.0 must be able to
 * read it. So these share one byte. */
struct flags {
	unsigned flushes; /* FLUSH requests; more than two count as two */
	bool may_map, is_fence_source, has_written, is_for_exec, is_writable;
	bool has_lost_stores;
};

enum {
	FLUSHES_MASK = 3,
	CANNOT_MAP = 1 << 2,
	IS_FENCE_SOURCE = 1 << 3,
	HAS_WRITTEN = 1 << 4,
	IS_FOR_EXEC = 1 << 5,
	IS_WRITABLE = 1 << 6,
	HAS_LOST_STORES = 1 << 7,
};

static uint8_t encode_flags(struct flags f)
{
	return (uint8_t)((f.flushes < 2 ? f.flushes : 2) |
			 (f.may_map ? 0 : CANNOT_MAP) |
			 (f.is_fence_source ? IS_FENCE_SOURCE : 0) |
			 (f.has_written ? HAS_WRITTEN : 0) |
			 (f.is_for_exec ? IS_FOR_EXEC : 0) |
			 (f.is_writable ? IS_WRITABLE : 0) |
			 (f.has_lost_stores ? HAS_LOST_STORES : 0));
}

static struct flags decode_flags(uint8_t byte)
{
	return (struct flags){.flushes = byte & FLUSHES_MASK,
			      .may_map = (byte & CANNOT_MAP) == 0,
			      .is_fence_source = (byte & IS_FENCE_SOURCE) != 0,
			      .has_written = (byte & HAS_WRITTEN) != 0,
			      .is_for_exec = (byte & IS_FOR_EXEC) != 0,
			      .is_writable = (byte & IS_WRITABLE) != 0,
			      .has_lost_stores = (byte & HAS_LOST_STORES) != 0};
}

struct handle_record {
	uint64_t id, ino;
	uint64_t end; /* of a directory's listing, or a file's valid_index */
	uint64_t truncator; /* the handle whose entry does its truncation */
	uint64_t flushed_by;
	int32_t opener;
	uint8_t trunc_state, flags, kind;
	bool is_dir, is_fresh, is_closed, was_emptied, awaits_undo;
	int32_t process; /* padding before release 0.4.0 */
};
static_assert(sizeof(struct handle_record) == 56, "takeover_state.h, LE3");

/* What few handles have, and their record has no room for. */
struct extra_record {
	uint64_t id;
	struct seen_content seen;
	uint64_t opened_ms;
	struct handle_fenced fenced;
	uint32_t role, memory_locks;
};
static_assert(sizeof(struct extra_record) == 48, "takeover_state.h, LE3");

/* A fence source needs no record of its memory_locks, because it holds the lock of DB1 for
 * as long as it is open. */
static bool needs_extra(const struct handle *handle)
{
	return handle->fenced.is_set || handle->role != MEMORY_USER ||
	       (handle->memory_locks != 0 && !handle->is_fence_source);
}

static bool has_extra(const struct handle *handle)
{
	return needs_extra(handle) || (handle->trunc.state != TRUNC_NONE &&
				       handle->deferred.seen.version != 0);
}

/* The next daemon can do without what an open has seen (takeover.c). So a user who
 * fills the table with truncations does not prevent a takeover. */
static void save_extra(struct handles *h, struct handle *handle)
{
	struct extra_record record = {handle->id,
				      handle->deferred.seen,
				      handle->deferred.opened_ms,
				      handle->fenced,
				      handle->role,
				      handle->memory_locks};
	struct bytes bytes = bytes_of(&record, sizeof record);

	if (needs_extra(handle)) {
		takeover_state_put(h->takeover_state,
				   TAKEOVER_STATE_HANDLE_EXTRAS,
				   &handle->extra_slot, bytes);
	} else {
		takeover_state_put_if_room(h->takeover_state,
					   TAKEOVER_STATE_HANDLE_EXTRAS,
					   &handle->extra_slot, bytes);
	}
}

void handles_save_locked(struct handles *h, struct handle *handle)
{
	const struct truncation *t = &handle->trunc;
	struct flags flags = {.flushes = t->flushes,
			      .may_map = handle->may_map,
			      .is_fence_source = handle->is_fence_source,
			      .has_written = handle->has_written,
			      .is_for_exec = handle->is_for_exec,
			      .is_writable = handle->is_writable,
			      .has_lost_stores =
				      handle->inode->has_lost_stores};
	struct handle_record record = {
		.id = handle->id,
		.ino = handle->inode->ino,
		.end = handle->is_dir ? handle->listing.end
				      : handle->inode->valid_index,
		.truncator = t->state == TRUNC_SERVED
				     ? handle->deferred.served_by->id
				     : handle->id,
		.flushed_by = handle->deferred.flushed_by,
		.opener = handle->opening.caller,
		.trunc_state = (uint8_t)t->state,
		.flags = encode_flags(flags),
		.kind = (uint8_t)handle->kind,
		.is_dir = handle->is_dir,
		.is_fresh = handle->opening.is_fresh,
		.is_closed = handle->is_closed,
		.was_emptied = handle->was_emptied,
		.awaits_undo = handle->refused.awaits_undo,
		.process = handle->process,
	};

	if (handle->id == 0) {
		return;
	}
	if (has_extra(handle)) {
		save_extra(h, handle);
	}
	takeover_state_put(h->takeover_state, TAKEOVER_STATE_HANDLES,
			   &handle->slot, bytes_of(&record, sizeof record));
	if (!has_extra(handle)) {
		remove_extra(h, handle);
	}
}

void handles_save_latest_locked(struct handles *h, struct open_inode *inode)
{
	struct handle *handle = LIST_FIRST(&inode->handles);

	while (handle != NULL && handle->id == 0) {
		handle = LIST_NEXT(handle, inode_link);
	}
	if (handle != NULL && inode->valid_index != 0) {
		handles_save_locked(h, handle);
	}
}

/* An earlier attempt that was refused may be recorded as well, so the outcome
 * that is nearest to success counts. */
static enum kv_outcome outcome_of_truncation(const struct takeover_state *state,
					     uint64_t id)
{
	enum kv_outcome best = KV_NOT_APPLIED;
	const struct pending_record *p;
	uint32_t slot = 0;

	while ((p = takeover_state_next(state, TAKEOVER_STATE_REQUESTS,
					&slot)) != NULL) {
		if (p->truncates == id && pending_outcome(p, 0) > best) {
			best = pending_outcome(p, 0);
		}
	}
	return best;
}

/* A truncation that was in flight gets the outcome of its entry. One that was sent
 * alone can be sent again, whatever has become of it. */
static struct truncation trunc_of(const struct takeover_state *state,
				  const struct handle_record *record)
{
	struct truncation t = {record->trunc_state,
			       decode_flags(record->flags).flushes};
	enum kv_outcome outcome;

	if (!truncate_state_is_busy(&t)) {
		return t;
	}
	outcome = outcome_of_truncation(state, record->truncator);
	if (outcome == KV_NOT_APPLIED ||
	    (outcome == KV_UNKNOWN && t.state == TRUNC_SENDING)) {
		t.state = TRUNC_PENDING;
	} else if (t.state == TRUNC_SERVED) {
		truncate_state_served(&t, outcome == KV_APPLIED);
	} else {
		truncate_state_settle(&t, outcome == KV_APPLIED);
	}
	return t;
}

static void restore(struct handles *h, const struct handle_record *record,
		    uint32_t slot)
{
	struct handle *handle =
		handle_new(h, record->ino, record->is_dir, record->opener);
	struct flags flags = decode_flags(record->flags);

	handle->slot = slot;
	if (record->is_dir) {
		handle->listing.end = record->end;
	} else if (record->end > handle->inode->valid_index) {
		handle->inode->valid_index = record->end;
	}
	handle->may_map = !record->is_dir && flags.may_map;
	handle->has_written = flags.has_written;
	handle->is_writable = flags.is_writable;
	handle->is_for_exec = flags.is_for_exec;
	handle->inode->has_lost_stores |= flags.has_lost_stores;
	if (flags.is_fence_source) {
		handle->memory_locks = 1;
		handle_make_fence_source(h, handle);
	}
	handle->deferred.flushed_by = record->flushed_by;
	handle->opening.is_fresh = record->is_fresh;
	handle->is_closed = record->is_closed;
	handle->was_emptied = record->was_emptied;
	handle->refused.awaits_undo = record->awaits_undo;
	handle->process = record->process;
	handle->trunc = trunc_of(h->takeover_state, record);
	handle->deferred.error = EIO;
	(void)handles_filling(h, record->ino, 0); /* handle.h, H4 */
	handle_publish(h, handle, record->id, record->kind,
		       HOLDING_UID_UNKNOWN);
}

static void restore_extras(struct handles *h)
{
	const struct extra_record *record;
	uint32_t slot = 0;

	while ((record = takeover_state_next(h->takeover_state,
					     TAKEOVER_STATE_HANDLE_EXTRAS,
					     &slot)) != NULL) {
		struct handle *handle;

		HASH_FIND(hh, h->published, &record->id, sizeof record->id,
			  handle);
		if (handle != NULL) {
			handle->extra_slot = slot;
			handle->deferred.seen = record->seen;
			handle->deferred.opened_ms = record->opened_ms;
			handle->fenced = record->fenced;
			handle->role = (enum memory_role)record->role;
			handle->memory_locks = (uint8_t)record->memory_locks;
			handle->inode->fenced_count += record->fenced.is_set;
		} else {
			takeover_state_remove(h->takeover_state,
					      TAKEOVER_STATE_HANDLE_EXTRAS,
					      slot);
		}
	}
}

static void restore_memories(struct handles *h)
{
	struct database_memory *memory;
	uint32_t slot = 0;
	uint64_t ino;

	while ((memory = database_memory_restore(h->takeover_state, &slot,
						 &ino)) != NULL) {
		struct open_inode *inode = handles_find(h, ino);

		if (inode != NULL) {
			inode->memory = memory;
		} else {
			database_memory_free(memory);
		}
	}
}

/* Undo what the request has done for an open(2), because it is served again. */
static void undo_open(struct handles *h, const struct pending_record *p)
{
	struct handle *made = handles_get(h, p->unique);
	struct handle *truncated = handles_get(h, p->opens);

	if (made != NULL) {
		truncate_state_abandon(&made->trunc);
		handle_unuse(h, made);
	}
	if (truncated != NULL) {
		truncate_state_abandon(&truncated->trunc);
		handle_make_fresh_locked(truncated);
		handle_save(h, truncated);
	}
}

void handles_list_recorded_mappers(const struct takeover_state *state,
				   uint64_t ino, struct buffer *processes)
{
	const struct handle_record *record;
	uint32_t slot = 0;

	while ((record = takeover_state_next(state, TAKEOVER_STATE_HANDLES,
					     &slot)) != NULL) {
		if (record->ino == ino && decode_flags(record->flags).may_map) {
			buffer_append(processes, &record->process,
				      sizeof record->process);
		}
	}
}

void handles_restore(struct handles *h, struct kernel_inodes *inodes)
{
	const struct handle_record *record;
	const struct pending_record *p;
	uint32_t slot = 0;

	pthread_mutex_lock(&h->lock);
	h->is_restoring = true;
	handles_unlock(h);
	while ((record = takeover_state_next(h->takeover_state,
					     TAKEOVER_STATE_HANDLES, &slot)) !=
	       NULL) {
		kernel_inodes_open(inodes, record->ino, record->kind);
		restore(h, record, slot);
	}
	restore_extras(h);
	restore_memories(h);
	slot = 0;
	while ((p = takeover_state_next(h->takeover_state,
					TAKEOVER_STATE_REQUESTS, &slot)) !=
	       NULL) {
		undo_open(h, p);
		generated_files_close(&h->generated_files, p->unique);
	}
}

void handles_refuse_write(struct handles *h, uint64_t id, uint64_t end)
{
	struct handle *handle = handles_get(h, id);

	if (handle == NULL) {
		return;
	}
	pthread_mutex_lock(&h->lock);
	if (handle->trunc.state == TRUNC_PENDING) {
		(void)truncate_state_carry(&handle->trunc);
		truncate_state_settle(&handle->trunc, false);
		handles_timer_remove(h, handle);
	}
	handles_unlock(h);
	handle_expect_undo(h, handle, end);
}
