/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/begun_value.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/mem.h"

struct begun_value {
	struct handle *handle;
	struct buffer content;
	uint64_t version;      /* of the content */
	uint64_t seen_version; /* of the file at the last read */
	uint64_t start, end;   /* of the last read */
	uint64_t read_ms;      /* running_ms() at the last read */
	TAILQ_ENTRY(begun_value) link;
};

struct begun_values {
	struct mount_common *common;
	pthread_mutex_t lock; /* protects the rest, and handle.begun */
	TAILQ_HEAD(, begun_value) by_use;
	size_t size_bytes;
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
static bool continue_value(struct begun_value *v, struct kv_reader *view,
			   const struct fs_attr *attr, uint64_t offset,
			   size_t size, struct buffer *out)
{
	if (offset == 0) {
		v->seen_version = v->version; /* the reader has rewound */
	} else if (offset <= v->start ||
		   offset > MIN(v->end, v->content.size)) {
		return false;
	}
	if (attr->version != v->seen_version &&
	    !follow_change(v, view, attr, offset, buffer_bytes(out))) {
		return false;
	}
	if (attr->version != v->version) {
		buffer_reset(out);
		buffer_append(out, v->content.data + offset,
			      MIN(size, v->content.size - offset));
	}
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
		     uint64_t offset, size_t size, struct buffer *out,
		     struct fs_attr *attr)
{
	struct begun_value *v;
	struct kv_view *view;
	unsigned turn;
	int rc;

	pthread_mutex_lock(&all->lock);
	v = take(all, handle);
	turn = handle->begun.turn;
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
	    continue_value(v, &view->reader, attr, offset, size, out)) {
		put(all, v, turn);
	} else {
		value_free(v);
	}
	kv_view_close(all->common->kv, view);
	return rc;
}

void begun_value_end(struct begun_values *all, struct handle *handle)
{
	pthread_mutex_lock(&all->lock);
	value_free(take(all, handle));
	pthread_mutex_unlock(&all->lock);
}

struct begun_values *begun_values_new(struct mount_common *common)
{
	struct begun_values *all = mem_zalloc(sizeof *all);

	all->common = common;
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
