/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/apply/feed.h"

#include "base/check.h"
#include "base/mem.h"

void feed_init(struct feed *f)
{
	*f = (struct feed){.count = 0};
	pthread_mutex_init(&f->lock, nullptr);
}

void feed_deinit(struct feed *f)
{
	buffer_deinit(&f->bytes);
	mem_free(f->notifications);
	f->notifications = nullptr;
	f->count = 0;
	f->capacity = 0;
	pthread_mutex_destroy(&f->lock);
}

void feed_watch(struct feed *f, kv_notified notified, void *context)
{
	size_t count;

	pthread_mutex_lock(&f->lock);
	count = atomic_load(&f->watcher_count);
	CHECK(count < FEED_WATCHERS);
	f->watchers[count].notified = notified;
	f->watchers[count].context = context;
	atomic_store(&f->watcher_count, count + 1);
	pthread_mutex_unlock(&f->lock);
}

void feed_unwatch(struct feed *f, kv_notified notified, void *context)
{
	size_t count;
	size_t i = 0;

	pthread_mutex_lock(&f->lock);
	count = atomic_load(&f->watcher_count);
	while (i < count && (f->watchers[i].notified != notified ||
			     f->watchers[i].context != context)) {
		i++;
	}
	CHECK(i < count);
	for (; i + 1 < count; i++) {
		f->watchers[i] = f->watchers[i + 1];
	}
	atomic_store(&f->watcher_count, count - 1);
	pthread_mutex_unlock(&f->lock);
}

/* Lock held. */
static void tell(const struct feed *f, uint64_t index,
		 struct bytes notification)
{
	size_t watchers = atomic_load(&f->watcher_count);

	for (size_t w = 0; w < watchers; w++) {
		f->watchers[w].notified(f->watchers[w].context, index,
					notification);
	}
}

void feed_add(struct feed *f, uint64_t index, struct bytes notification)
{
	if (atomic_load(&f->watcher_count) == 0) {
		return;
	}
	f->notifications = mem_grow(f->notifications, &f->capacity,
				    f->count + 1, sizeof f->notifications[0]);
	f->notifications[f->count++] = (struct feed_notification){
		index, f->bytes.size, notification.size};
	buffer_append_bytes(&f->bytes, notification);
}

void feed_gap(struct feed *f, uint64_t index)
{
	CHECK(f->count == 0);
	pthread_mutex_lock(&f->lock);
	tell(f, index, bytes_of("", 0));
	pthread_mutex_unlock(&f->lock);
}

void feed_tell(struct feed *f)
{
	if (f->count == 0) {
		return;
	}
	pthread_mutex_lock(&f->lock);
	for (size_t i = 0; i < f->count; i++) {
		const struct feed_notification *n = &f->notifications[i];

		tell(f, n->index, bytes_of(f->bytes.data + n->start, n->size));
	}
	pthread_mutex_unlock(&f->lock);
	feed_forget(f);
}

void feed_forget(struct feed *f)
{
	f->count = 0;
	buffer_reset(&f->bytes);
}
