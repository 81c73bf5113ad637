/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/begun_value.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/mem.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/kernel/descriptors.h"

enum { BUFFER_BYTES_MIN = 1024, LOCKER_SLOTS = 1024 };

struct begun_value {
	struct handle *handle;
	struct buffer content;
	uint64_t version;      /* of the content */
	uint64_t seen_version; /* of the file at the last read */
	uint64_t start, end;   /* of the last read */
	uint64_t read_ms;      /* running_ms() at the last read */
	uint64_t lock_count;   /* of all values, at the last read */
	size_t asked;	       /* by the last read */
	/* These tell a buffer's boundaries from those of records (BV5). */
	bool is_sized_by_stat, has_records;
	TAILQ_ENTRY(begun_value) link;
};

/* The last locks of the processes that share a slot, as values of begun_values.lock_count. */
struct locker_slot {
	pid_t process;
	uint64_t own, others;
};

struct reading {
	pid_t caller;
	uint64_t offset;
	size_t size;
};

struct begun_values {
	struct mount_common *common;
	struct kernel_inodes *inodes;
	pthread_mutex_t lock; /* protects the rest, and handle.begun */
	TAILQ_HEAD(, begun_value) by_use;
	size_t size_bytes;
	uint64_t lock_count;
	struct locker_slot lockers[LOCKER_SLOTS];
	/* The clock of the pauses. It ticks until ticks_until_ms, when all are over. */
	struct work tick;
	bool is_ticking;
	uint64_t ticked_ms; /* clock_ms() at the last tick */
	uint64_t running_ms, ticks_until_ms;
};

/* --- The clock of the pauses (BV3) ---------------------------------------- */

/* If a tick is late, the daemon has not run, and a read may have waited in the kernel.
 * The lock is held. */
static uint64_t running_ms(const struct begun_values *all, uint64_t now_ms)
{
	return all->running_ms +
	       MIN(now_ms - all->ticked_ms, 2 * (uint64_t)WORKERS_LATER_MS);
}

static void tick(struct work *work)
{
	struct begun_values *all =
		CONTAINER_OF(work, struct begun_values, tick);
	uint64_t now_ms;
	bool is_ticking;

	pthread_mutex_lock(&all->lock);
	now_ms = clock_ms();
	all->running_ms = running_ms(all, now_ms);
	all->ticked_ms = now_ms;
	is_ticking = all->is_ticking =
		all->running_ms < all->ticks_until_ms && !all->common->stopping;
	pthread_mutex_unlock(&all->lock);
	if (is_ticking) {
		workers_submit_later(&all->common->workers, work);
	} else {
		mount_done(all->common);
	}
}

/* Return the time at which the pause begins. The lock is held. */
static uint64_t begin_pause(struct begun_values *all)
{
	uint64_t began_ms;

	if (!all->is_ticking) {
		all->is_ticking = true;
		all->ticked_ms = clock_ms();
		mount_busy(all->common);
		workers_submit_later(&all->common->workers, &all->tick);
	}
	began_ms = running_ms(all, clock_ms());
	all->ticks_until_ms = began_ms + LIMIT_BEGUN_PAUSE_MS;
	return began_ms;
}

/* --- Keeping values (BV4) ------------------------------------------------- */

static void value_free(struct begun_value *v)
{
	if (v != nullptr) {
		buffer_deinit(&v->content);
		mem_free(v);
	}
}

/* Take the value from the handle; nullptr: it has none. The lock is held. */
static struct begun_value *take(struct begun_values *all, struct handle *handle)
{
	struct begun_value *v = handle->begun.value;

	if (v != nullptr) {
		handle->begun.value = nullptr;
		TAILQ_REMOVE(&all->by_use, v, link);
		all->size_bytes -= sizeof *v + v->content.capacity;
	}
	handle->begun.turn++;
	return v;
}

/* Give the value back, unless another read or a lock has come since it was taken. */
static void put(struct begun_values *all, struct begun_value *v, unsigned turn)
{
	pthread_mutex_lock(&all->lock);
	if (v->handle->begun.turn == turn) {
		v->handle->begun.value = v;
		v->read_ms = begin_pause(all);
		TAILQ_INSERT_TAIL(&all->by_use, v, link);
		all->size_bytes += sizeof *v + v->content.capacity;
	} else {
		value_free(v);
	}
	while (all->size_bytes > LIMIT_BEGUN_TOTAL_BYTES) {
		value_free(take(all, TAILQ_FIRST(&all->by_use)->handle));
	}
	pthread_mutex_unlock(&all->lock);
}

/* --- Readers that may have waited for a writer (BV5, BV6) ----------------- */

/* Rust and Java ask for the size that fstat(2) has reported, and Python for one byte more. The
 * file may have changed since then, if it has since the open. */
static bool is_size_of_stat(struct begun_values *all,
			    const struct handle *handle,
			    const struct fs_attr *attr, size_t size,
			    bool is_first_read)
{
	if (is_first_read && attr->version != handle->begun.opened_version) {
		return kernel_inodes_was_told(all->inodes, attr->ino, size) ||
		       kernel_inodes_was_told(all->inodes, attr->ino, size - 1);
	}
	return size == attr->size;
}

static bool has_filled_buffer(const struct begun_value *v)
{
	return v->asked >= BUFFER_BYTES_MIN && v->end - v->start == v->asked;
}

/* A program that asks for the same size again reads records, even if the file has only one. */
static bool is_within_call(const struct begun_value *v, struct reading next)
{
	if (next.offset != v->end) {
		return false; /* bash seeks back to the end of its line */
	}
	if (v->asked == 1) {
		return v->content.data[v->end - 1] != '\n' ||
		       (v->end == v->content.size && !v->has_records);
	}
	return !v->has_records &&
	       (v->end - v->start < v->asked || has_filled_buffer(v) ||
		(v->is_sized_by_stat &&
		 (v->start > 0 || next.size != v->asked)));
}

static struct locker_slot *slot_of(struct begun_values *all, pid_t process)
{
	return &all->lockers[(uint32_t)process % LOCKER_SLOTS];
}

static bool has_locked(struct begun_values *all, const struct begun_value *v,
		       pid_t caller)
{
	pid_t processes[] = {caller_process(caller),
			     caller_process(v->handle->opening.caller)};
	bool has = false;

	pthread_mutex_lock(&all->lock);
	for (size_t i = 0; i < COUNT_OF(processes); i++) {
		const struct locker_slot *slot = slot_of(all, processes[i]);

		has |= (slot->process == processes[i]
				? slot->own
				: slot->others) > v->lock_count;
	}
	pthread_mutex_unlock(&all->lock);
	return has || (has_filled_buffer(v) && descriptors_have_lock(caller));
}

void begun_value_on_lock(struct begun_values *all, pid_t process)
{
	struct locker_slot *slot = slot_of(all, process);

	pthread_mutex_lock(&all->lock);
	if (slot->process != process) {
		slot->process = process;
		slot->others = slot->own;
	}
	slot->own = ++all->lock_count;
	pthread_mutex_unlock(&all->lock);
}

/* --- Reading (BV1, BV2) --------------------------------------------------- */

/* The file has changed since the last read. Make its present content the copy, unless the reader
 * must finish the old one. `piece` is what the present content has at `offset`. Return false if
 * there is no copy any more. */
static bool follow_change(struct begun_value *v, struct kv_reader *view,
			  const struct fs_attr *attr, uint64_t offset,
			  struct bytes piece)
{
	struct buffer present = {};

	if (piece.size == attr->size) {
		buffer_append_bytes(&present, piece);
	} else if (fs_read(view, attr->ino, 0, LIMIT_BEGUN_BYTES, &present,
			   nullptr) != 0) {
		buffer_deinit(&present);
		return false;
	}
	v->seen_version = attr->version;
	if (attr->size > 0 &&
	    !bytes_starts_with(buffer_bytes(&present),
			       bytes_of(v->content.data, offset)) &&
	    fs_is_replaced(view, attr->ino, v->version)) {
		buffer_deinit(&present);
		return true;
	}
	buffer_deinit(&v->content);
	v->content = present;
	v->version = attr->version;
	return attr->size <= LIMIT_BEGUN_BYTES;
}

/* `out` has the present content. Return whether the value goes on. */
static bool continue_value(struct begun_values *all, struct begun_value *v,
			   struct kv_reader *view, const struct fs_attr *attr,
			   struct reading next, struct buffer *out)
{
	uint64_t offset = next.offset;
	bool may_finish = false;

	if (offset == 0) {
		v->seen_version = v->version; /* the reader has rewound */
		v->has_records = false;
	} else if (offset <= v->start ||
		   offset > MIN(v->end, v->content.size)) {
		return false;
	} else {
		may_finish = is_within_call(v, next);
		v->has_records |= !may_finish;
	}
	if (attr->version != v->seen_version &&
	    !follow_change(v, view, attr, offset, buffer_bytes(out))) {
		return false;
	}
	if (attr->version != v->version) {
		if (!may_finish || has_locked(all, v, next.caller)) {
			return false;
		}
		buffer_reset(out);
		buffer_append(out, v->content.data + offset,
			      MIN(next.size, v->content.size - offset));
	}
	v->asked = next.size;
	v->start = offset;
	v->end = offset + out->size;
	return out->size > 0;
}

/* --- The interface -------------------------------------------------------- */

bool begun_value_on_arrival(struct begun_values *all, struct handle *handle)
{
	const struct begun_value *v;
	bool has_value;

	pthread_mutex_lock(&all->lock);
	v = handle->begun.value;
	has_value = v != nullptr && running_ms(all, clock_ms()) <
					    v->read_ms + LIMIT_BEGUN_PAUSE_MS;
	if (v != nullptr && !has_value) {
		value_free(take(all, handle));
	}
	pthread_mutex_unlock(&all->lock);
	return has_value;
}

/* The view is opened after the value is taken. So it is no older than the copy, or than a lock
 * that put() does not notice. */
int begun_value_read(struct begun_values *all, struct handle *handle,
		     pid_t caller, uint64_t offset, size_t size,
		     struct buffer *out, struct fs_attr *attr)
{
	struct reading next = {caller, offset, size};
	uint64_t lock_count;
	struct begun_value *v;
	struct kv_view *view;
	unsigned turn;
	int rc;

	pthread_mutex_lock(&all->lock);
	v = take(all, handle);
	turn = handle->begun.turn;
	lock_count = all->lock_count;
	pthread_mutex_unlock(&all->lock);
	view = kv_view_open(all->common->kv);
	rc = fs_read(&view->reader, handle->inode->ino, offset, size, out,
		     attr);
	if (rc == 0 && v == nullptr && offset == 0 &&
	    attr->size <= LIMIT_BEGUN_BYTES) {
		v = mem_zalloc(sizeof *v);
		v->handle = handle;
	}
	if (rc == 0 && v != nullptr &&
	    continue_value(all, v, &view->reader, attr, next, out)) {
		if (offset == 0) {
			v->is_sized_by_stat = is_size_of_stat(all, handle, attr,
							      size, turn == 1);
		}
		v->lock_count = lock_count;
		put(all, v, turn);
	} else {
		value_free(v);
	}
	kv_view_close(all->common->kv, view);
	return rc;
}

void begun_value_on_copy(struct begun_values *all, struct handle *handle,
			 uint64_t size, uint64_t index)
{
	struct begun_value *v = mem_alloc(sizeof *v);
	unsigned turn;

	*v = (struct begun_value){
		.handle = handle, .version = index, .end = size};
	pthread_mutex_lock(&all->lock);
	value_free(take(all, handle));
	turn = handle->begun.turn;
	v->lock_count = all->lock_count;
	pthread_mutex_unlock(&all->lock);
	put(all, v, turn);
}

uint64_t begun_value_end_copy(struct begun_values *all, struct handle *handle,
			      pid_t caller, uint64_t offset)
{
	struct begun_value *v;
	uint64_t index;

	if (!begun_value_on_arrival(all, handle)) {
		return 0;
	}
	pthread_mutex_lock(&all->lock);
	v = take(all, handle);
	pthread_mutex_unlock(&all->lock);
	index = v != nullptr && v->content.size == 0 && v->end == offset &&
				!has_locked(all, v, caller)
			? v->version
			: 0;
	value_free(v);
	return index;
}

void begun_value_end(struct begun_values *all, struct handle *handle)
{
	pthread_mutex_lock(&all->lock);
	value_free(take(all, handle));
	pthread_mutex_unlock(&all->lock);
}

struct begun_values *begun_values_new(struct mount_common *common,
				      struct kernel_inodes *inodes)
{
	struct begun_values *all = mem_zalloc(sizeof *all);

	all->common = common;
	all->inodes = inodes;
	all->tick.run = tick;
	pthread_mutex_init(&all->lock, nullptr);
	TAILQ_INIT(&all->by_use);
	return all;
}

/* Files that were open when the mount ended got no RELEASE. */
void begun_values_free(struct begun_values *all)
{
	while (!TAILQ_EMPTY(&all->by_use)) {
		value_free(take(all, TAILQ_FIRST(&all->by_use)->handle));
	}
	pthread_mutex_destroy(&all->lock);
	mem_free(all);
}
