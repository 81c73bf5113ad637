/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/store/swappable_store.h"

#include <pthread.h>
#include <stdatomic.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"

/* A store to which calls are passed, or were before it was replaced. */
struct target {
	/* nullptr: it is closed, and only its directory is left to be removed. */
	struct store *store;
	char *path;
	/* Of readers, and one while it is the current store. */
	atomic_uint references;
	struct target *next; /* in the list of replaced stores */
};

/* The swappable store itself. */
struct front {
	struct store store;
	pthread_mutex_t lock;
	struct target *current;	    /* (lock); the writer reads it without */
	struct target *replaced;    /* (lock) */
	atomic_uint replaced_count; /* also those that a sweep has taken */
	bool batch_open; /* the writer's; changed only under the lock */
	swappable_damaged damaged;
	void *context;
};

struct front_view {
	struct kv_view view;
	struct front *front;
	struct target *target;
	struct kv_view *inner;
};

static struct target *target_new(struct store *store, const char *path)
{
	struct target *b = mem_zalloc(sizeof *b);

	b->store = store;
	b->path = mem_strdup(path);
	atomic_init(&b->references, 1);
	return b;
}

static struct front *front_of(struct store *s)
{
	return CONTAINER_OF(s, struct front, store);
}

static struct target *acquire(struct front *f)
{
	struct target *b;

	pthread_mutex_lock(&f->lock);
	b = f->current;
	atomic_fetch_add(&b->references, 1);
	pthread_mutex_unlock(&f->lock);
	return b;
}

static void release(struct target *b)
{
	atomic_fetch_sub(&b->references, 1);
}

/* Check the result of a read from b. Damage in a store that was replaced does
 * not matter. */
static int check_damage(struct front *f, const struct target *b, int rc)
{
	bool current;

	if (rc == STATUS_CORRUPT) {
		pthread_mutex_lock(&f->lock);
		current = b == f->current;
		pthread_mutex_unlock(&f->lock);
		if (current) {
			f->damaged(f->context, b->path);
		}
	}
	return rc;
}

/* --- Readers -------------------------------------------------------------- */

static struct front *newest_front(struct kv_reader *r)
{
	return CONTAINER_OF(r, struct front, store.reader);
}

static int newest_get(struct kv_reader *r, struct bytes key,
		      struct buffer *value)
{
	struct front *f = newest_front(r);
	struct target *b = acquire(f);
	int rc = check_damage(f, b, kv_get(&b->store->reader, key, value));

	release(b);
	return rc;
}

static int newest_scan(struct kv_reader *r, struct bytes from,
		       struct bytes prefix, kv_visit visit, void *context)
{
	struct front *f = newest_front(r);
	struct target *b = acquire(f);
	int rc = check_damage(
		f, b, kv_scan(&b->store->reader, from, prefix, visit, context));

	release(b);
	return rc;
}

static const struct kv_reader_ops newest_reader = {newest_get, newest_scan};

static struct front_view *view_of(struct kv_reader *r)
{
	return CONTAINER_OF(r, struct front_view, view.reader);
}

static int view_get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	struct front_view *v = view_of(r);

	return check_damage(v->front, v->target,
			    kv_get(&v->inner->reader, key, value));
}

static int view_scan(struct kv_reader *r, struct bytes from,
		     struct bytes prefix, kv_visit visit, void *context)
{
	struct front_view *v = view_of(r);

	return check_damage(v->front, v->target,
			    kv_scan(&v->inner->reader, from, prefix, visit,
				    context));
}

static const struct kv_reader_ops view_reader = {view_get, view_scan};

static struct kv_view *view_open(struct store *s, bool is_for_scan)
{
	struct front_view *v = mem_zalloc(sizeof *v);
	struct store *target;

	v->view.reader.ops = &view_reader;
	v->front = front_of(s);
	v->target = acquire(v->front);
	target = v->target->store;
	v->inner = is_for_scan ? target->ops->view_for_scan(target)
			       : target->ops->view(target);
	return &v->view;
}

static struct kv_view *front_view(struct store *s)
{
	return view_open(s, false);
}

static struct kv_view *front_view_for_scan(struct store *s)
{
	return view_open(s, true);
}

static void front_view_close(struct store *, struct kv_view *view)
{
	struct front_view *v = CONTAINER_OF(view, struct front_view, view);
	struct store *target = v->target->store;

	target->ops->view_close(target, v->inner);
	release(v->target);
	mem_free(v);
}

/* --- The writer ----------------------------------------------------------- */

static void set_batch(struct front *f, bool open)
{
	CHECK(f->batch_open != open);
	pthread_mutex_lock(&f->lock);
	f->batch_open = open;
	pthread_mutex_unlock(&f->lock);
}

static struct kv_batch *front_begin(struct store *s,
				    void (*notify)(void *context,
						   struct bytes notification),
				    void *context)
{
	struct front *f = front_of(s);
	struct store *current = f->current->store;

	set_batch(f, true); /* waits while the store is reopened */
	return current->ops->begin(current, notify, context);
}

static int front_commit(struct store *s, struct kv_batch *b)
{
	struct front *f = front_of(s);
	struct store *current = f->current->store;
	int rc = current->ops->commit(current, b);

	set_batch(f, false);
	return rc;
}

static void front_abort(struct store *s, struct kv_batch *b)
{
	struct front *f = front_of(s);
	struct store *current = f->current->store;

	current->ops->abort(current, b);
	set_batch(f, false);
}

void swappable_replace(struct store *front, struct store *next,
		       const char *path)
{
	struct front *f = front_of(front);
	struct target *b = target_new(next, path);
	struct target *old = f->current;

	CHECK(!f->batch_open);
	atomic_fetch_add(&f->replaced_count, 1);
	pthread_mutex_lock(&f->lock);
	f->current = b;
	old->next = f->replaced;
	f->replaced = old;
	pthread_mutex_unlock(&f->lock);
	release(old);
}

/* --- Any thread ----------------------------------------------------------- */

static int front_flush(struct store *s)
{
	struct target *b = acquire(front_of(s));
	int rc = b->store->ops->flush(b->store);

	release(b);
	return rc;
}

static int front_checkpoint(struct store *s, const char *directory)
{
	struct target *b = acquire(front_of(s));
	int rc = b->store->ops->checkpoint(b->store, directory);

	release(b);
	return rc;
}

static void front_shrink(struct store *s)
{
	struct target *b = acquire(front_of(s));

	b->store->ops->shrink(b->store);
	release(b);
}

static int front_erase(struct store *s, store_erase_pace pace, void *context)
{
	struct target *b = acquire(front_of(s));
	int rc = b->store->ops->erase(b->store, pace, context);

	release(b);
	return rc;
}

static int front_scrub(struct store *s, store_pace pace, void *context)
{
	struct target *b = acquire(front_of(s));
	int rc = b->store->ops->scrub(b->store, pace, context);

	release(b);
	return rc;
}

static uint64_t front_failures(struct store *s)
{
	struct target *b = acquire(front_of(s));
	uint64_t failures = b->store->ops->failures(b->store);

	release(b);
	return failures;
}

/* SS4. The flush takes long, so it is done first, while others read and
 * write. */
static int front_reopen(struct store *s)
{
	struct front *f = front_of(s);
	struct target *b;
	int rc = front_flush(s);

	if (rc != 0) {
		return rc;
	}
	rc = STATUS_BUSY;
	pthread_mutex_lock(&f->lock);
	b = f->current;
	if (!f->batch_open && atomic_load(&b->references) == 1) {
		rc = b->store->ops->reopen(b->store);
	}
	pthread_mutex_unlock(&f->lock);
	return rc;
}

static uint64_t front_bytes(struct store *s)
{
	struct target *b = acquire(front_of(s));
	uint64_t bytes = b->store->ops->bytes(b->store);

	release(b);
	return bytes;
}

static uint64_t front_need(struct store *s)
{
	struct target *b = acquire(front_of(s));
	uint64_t need = b->store->ops->need(b->store);

	release(b);
	return need;
}

static bool front_fits(struct store *s, uint64_t bytes)
{
	struct target *b = acquire(front_of(s));
	bool fits = b->store->ops->fits(b->store, bytes);

	release(b);
	return fits;
}

/* --- Closing -------------------------------------------------------------- */

/* Remove a store that is no longer used. Return whether that succeeded. */
static bool remove_target(struct target *b)
{
	int rc;

	if (b->store != nullptr) {
		b->store->ops->close(b->store);
		b->store = nullptr;
	}
	rc = directory_remove(b->path);
	if (rc != 0) {
		log_warn("cannot remove the replaced state path=%s: %s",
			 b->path, status_text(rc));
		return false;
	}
	mem_free(b->path);
	mem_free(b);
	return true;
}

size_t swappable_sweep(struct store *front)
{
	struct front *f = front_of(front);
	struct target *list;
	struct target *kept = nullptr;
	size_t count = 0;

	/* The references of a replaced store can only decrease. */
	pthread_mutex_lock(&f->lock);
	list = f->replaced;
	f->replaced = nullptr;
	pthread_mutex_unlock(&f->lock);
	while (list != nullptr) {
		struct target *b = list;

		list = b->next;
		if (atomic_load(&b->references) > 0 || !remove_target(b)) {
			b->next = kept;
			kept = b;
			count++;
		} else {
			atomic_fetch_sub(&f->replaced_count, 1);
		}
	}
	while (kept != nullptr) {
		struct target *b = kept;

		kept = b->next;
		pthread_mutex_lock(&f->lock);
		b->next = f->replaced;
		f->replaced = b;
		pthread_mutex_unlock(&f->lock);
	}
	return count;
}

bool swappable_has_replaced(struct store *front)
{
	return atomic_load(&front_of(front)->replaced_count) > 0;
}

static void front_close(struct store *s)
{
	struct front *f = front_of(s);
	struct target *b = f->current;

	CHECK(!f->batch_open && atomic_load(&b->references) == 1);
	(void)swappable_sweep(s);
	/* The directories of these could not be removed. */
	while (f->replaced != nullptr) {
		struct target *left = f->replaced;

		CHECK(atomic_load(&left->references) == 0);
		f->replaced = left->next;
		mem_free(left->path);
		mem_free(left);
	}
	b->store->ops->close(b->store);
	mem_free(b->path);
	mem_free(b);
	pthread_mutex_destroy(&f->lock);
	mem_free(f);
}

static const struct store_ops front_ops = {
	.view = front_view,
	.view_for_scan = front_view_for_scan,
	.view_close = front_view_close,
	.begin = front_begin,
	.commit = front_commit,
	.abort = front_abort,
	.flush = front_flush,
	.checkpoint = front_checkpoint,
	.shrink = front_shrink,
	.erase = front_erase,
	.scrub = front_scrub,
	.failures = front_failures,
	.reopen = front_reopen,
	.bytes = front_bytes,
	.need = front_need,
	.fits = front_fits,
	.close = front_close,
};

struct store *swappable_new(struct store *first, const char *path,
			    swappable_damaged damaged, void *context)
{
	struct front *f = mem_zalloc(sizeof *f);

	f->store.reader.ops = &newest_reader;
	f->store.ops = &front_ops;
	f->current = target_new(first, path);
	f->damaged = damaged;
	f->context = context;
	pthread_mutex_init(&f->lock, nullptr);
	return &f->store;
}
