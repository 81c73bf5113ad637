/* SPDX-License-Identifier: Apache-2.0 */
/* handle_record.c - the records of handles in the takeover state.
 *
 * Each field of a handle is saved, or is restored to its most cautious value:
 *
 *   uid, deferred.origin    No user is charged or named for it.
 *   program, image          Without a list of sharers: any may have inherited its maps.
 *   was_flushed             Yes, so its opener is not known to have it (fence/lock_heirs.h, LH3).
 *   deferred.error          EIO.
 *   deferred.first_closer   None, so a hidden writer counts as the opener too.
 *   waits.opened_index      It is older than any change.
 *   begun                   None, so the next read gets the present content.
 *   is_mark_due             Yes, for one writer of each file (inotify/idle_writers.h).
 *   is_stale_logged, run, opening.has_quorum, listing.has_passed_barrier,
 *   listing.head            Nothing is known, so the work is repeated.
 *
 * Timers and counts begin again, and the locker reports its lost locks again. None of these
 * values makes a call fail unless a lock is lost. */
#include <errno.h>

#include "fs/mount/handle/handle_cache.h"
#include "fs/mount/handle/handle_invariants.h"
#include "fs/mount/handle/handle_sharers.h"
#include "fs/mount/saved/pending.h"
#include "fs/status/local/holdings.h"

/* The record has no space for more fields, so these share one byte. */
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
	/* The handle whose entry does its truncation. 0: none is in flight, and the handle is not
	 * shared. */
	uint64_t truncator;
	uint64_t flushed_by; /* encode_waits() */
	int32_t opener;
	uint8_t trunc_state, flags, kind;
	bool is_dir, is_fresh, is_closed, was_emptied, awaits_undo;
	int32_t process;
};
static_assert(sizeof(struct handle_record) == 56, "takeover_state.h, LE3");

/* No number of a request has these bits, so 1.0.0 takes a flushed_by with them for that of
 * another FLUSH. That matters only while a truncation is pending, when they are hardly set. */
constexpr uint64_t WAS_SYNCED = 1ULL << 62;
constexpr uint64_t IS_SHARED_LOG = 1ULL << 61;
constexpr uint64_t IS_OVERTAKEN = 1ULL << 60;
constexpr uint64_t HAS_FAILED_INDEX = 1ULL << 59; /* in place of the FLUSH */
constexpr uint64_t IS_OPEN_OVERTAKEN = 1ULL << 58;
constexpr uint64_t WAIT_BITS = 31 * IS_OPEN_OVERTAKEN;

static uint64_t encode_waits(const struct handle *handle)
{
	const struct handle_waits *w = &handle->waits;
	uint64_t index = w->failed_index;

	return (index != 0 ? HAS_FAILED_INDEX | index
			   : handle->deferred.flushed_by) |
	       (w->was_synced ? WAS_SYNCED : 0) |
	       (w->is_shared_log ? IS_SHARED_LOG : 0) |
	       (w->is_overtaken ? IS_OVERTAKEN : 0) |
	       (handle->deferred.is_overtaken ? IS_OPEN_OVERTAKEN : 0);
}

static void decode_waits(struct handle *handle, uint64_t encoded)
{
	handle->waits.was_synced = (encoded & WAS_SYNCED) != 0;
	handle->waits.is_shared_log = (encoded & IS_SHARED_LOG) != 0;
	handle->waits.is_overtaken = (encoded & IS_OVERTAKEN) != 0;
	handle->deferred.is_overtaken = (encoded & IS_OPEN_OVERTAKEN) != 0;
	if (encoded & HAS_FAILED_INDEX) {
		handle->waits.failed_index = encoded & ~WAIT_BITS;
	} else {
		handle->deferred.flushed_by = encoded & ~WAIT_BITS;
	}
}

/* What few handles have, and their record has no room for. */
struct extra_record {
	uint64_t id;
	struct seen_content seen;
	uint64_t opened_ms;
	struct handle_fenced fenced;
	uint32_t role;
	uint8_t memory_locks;
	bool is_shut_out;
	uint16_t earlier_descriptors;
	uint64_t refused_end;
};
static_assert(sizeof(struct extra_record) == 56, "takeover_state.h, LE3");

/* A fence source needs no record of its memory_locks, because it holds the lock of DB1 for
 * as long as it is open. */
static bool needs_extra(const struct handle *handle)
{
	return handle->fenced.is_set || handle->role != MEMORY_USER ||
	       (handle->memory_locks != 0 && !handle->is_fence_source);
}

static bool has_extra(const struct handle *handle)
{
	return needs_extra(handle) || handle->is_shut_out ||
	       (handle->refused.awaits_undo && handle->refused.end != 0) ||
	       (handle->trunc.state != TRUNC_NONE &&
		handle->deferred.seen.version != 0);
}

/* The next daemon can do without what an open has seen (takeover.c). So a user who
 * fills the table with truncations does not prevent a takeover. */
static void save_extra(struct handles *h, struct handle *handle)
{
	struct extra_record record = {
		handle->id,
		handle->deferred.seen,
		handle->deferred.opened_ms,
		handle->fenced,
		handle->role,
		handle->memory_locks,
		handle->is_shut_out,
		(uint16_t)handle->deferred.earlier_descriptors,
		handle->refused.end};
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

static void remove_extra(struct handles *h, struct handle *handle)
{
	takeover_state_remove(h->takeover_state, TAKEOVER_STATE_HANDLE_EXTRAS,
			      handle->extra_slot);
	handle->extra_slot = 0;
}

void handles_unsave_locked(struct handles *h, struct handle *handle)
{
	takeover_state_remove(h->takeover_state, TAKEOVER_STATE_HANDLES,
			      handle->slot);
	remove_extra(h, handle);
}

static uint64_t truncator_of(const struct handle *handle)
{
	if (handle->trunc.state == TRUNC_SERVED) {
		return handle->deferred.served_by->id;
	}
	return handle->is_shared || truncate_state_is_busy(&handle->trunc)
		       ? handle->id
		       : 0;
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
		.truncator = truncator_of(handle),
		.flushed_by = encode_waits(handle),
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

	while (handle != nullptr && handle->id == 0) {
		handle = LIST_NEXT(handle, inode_link);
	}
	if (handle != nullptr && inode->valid_index != 0) {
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
					&slot)) != nullptr) {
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
	handle->is_write_only = flags.is_writable && !flags.may_map;
	handle->was_flushed = true;
	handle->is_for_exec = flags.is_for_exec;
	handle->inode->has_lost_stores |= flags.has_lost_stores;
	if (flags.is_fence_source) {
		handle->memory_locks = 1;
		handle_make_fence_source(h, handle);
	}
	decode_waits(handle, record->flushed_by);
	handle->opening.is_fresh = record->is_fresh;
	handle->is_closed = record->is_closed;
	handle->was_emptied = record->was_emptied;
	handle->refused.awaits_undo = record->awaits_undo;
	handle->process = record->process;
	handle->is_shared = record->truncator != 0;
	handle->trunc = trunc_of(h->takeover_state, record);
	handle->deferred.error = EIO;
	/* The kernel may have pages from the last daemon (handle.h, H4). */
	(void)handles_filling(h, record->ino, 0);
	handle_publish(h, handle, record->id, record->kind,
		       HOLDING_UID_UNKNOWN);
}

static void restore_extras(struct handles *h)
{
	const struct extra_record *record;
	uint32_t slot = 0;

	while ((record = takeover_state_next(h->takeover_state,
					     TAKEOVER_STATE_HANDLE_EXTRAS,
					     &slot)) != nullptr) {
		struct handle *handle;

		HASH_FIND(hh, h->published, &record->id, sizeof record->id,
			  handle);
		if (handle != nullptr) {
			handle->extra_slot = slot;
			handle->deferred.seen = record->seen;
			handle->deferred.opened_ms = record->opened_ms;
			handle->fenced = record->fenced;
			handle->role = (enum memory_role)record->role;
			handle->memory_locks = record->memory_locks;
			handle->is_shut_out = record->is_shut_out;
			handle->deferred.earlier_descriptors =
				record->earlier_descriptors;
			handle->refused.end = record->refused_end;
			handle->inode->fenced_count += record->fenced.is_set;
		} else if (!append_state_restore(h, record, slot)) {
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
						 &ino)) != nullptr) {
		struct open_inode *inode = handles_find(h, ino);

		if (inode != nullptr) {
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

	if (made != nullptr) {
		truncate_state_abandon(&made->trunc);
		handle_unuse(h, made);
	}
	if (truncated != nullptr) {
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
					     &slot)) != nullptr) {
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
	       nullptr) {
		kernel_inodes_open(inodes, record->ino, record->kind);
		restore(h, record, slot);
	}
	restore_extras(h);
	handle_sharers_restore(h);
	restore_memories(h);
	slot = 0;
	while ((p = takeover_state_next(h->takeover_state,
					TAKEOVER_STATE_REQUESTS, &slot)) !=
	       nullptr) {
		undo_open(h, p);
		generated_files_close(&h->generated_files, p->unique);
	}
}
