/* SPDX-License-Identifier: Apache-2.0 */
/* store_batch.c - changes the store on RocksDB. A batch keeps its changes in a
 * write batch with an index, so that it can read them on top of the
 * database. */
#include "base/mem.h"
#include "kv/store/store_internal.h"

struct rocks_batch {
	struct kv_batch batch;
	struct rocks *rocks;
	rocksdb_writebatch_wi_t *changes;
	void (*notify)(void *context, struct bytes notification);
	void *context;
};

static int batch_get(struct kv_reader *r, struct bytes key,
		     struct buffer *value)
{
	struct rocks_batch *b =
		CONTAINER_OF(r, struct rocks_batch, batch.reader);
	char *error = NULL;
	size_t size = 0;
	char *found;
	int rc;

	if (hot_keys_get(&b->rocks->hot, key, value, &rc)) {
		return rc;
	}
	found = rocksdb_writebatch_wi_get_from_batch_and_db(
		b->changes, b->rocks->db, b->rocks->read,
		(const char *)key.data, key.size, &size, &error);
	if (error == NULL) {
		struct bytes known = bytes_of(found, size);

		hot_keys_learn(&b->rocks->hot, b->changes, key,
			       found ? &known : NULL);
	}
	return rocks_take_value(found, size, error, value);
}

static int batch_scan(struct kv_reader *r, struct bytes from,
		      struct bytes prefix, kv_visit visit, void *context)
{
	struct rocks_batch *b =
		CONTAINER_OF(r, struct rocks_batch, batch.reader);
	struct rocks_source source = {.db = b->rocks->db,
				      .changes = b->changes};

	hot_keys_pass_on(&b->rocks->hot, b->changes);
	return rocks_scan(source, from, prefix, visit, context);
}

static const struct kv_reader_ops batch_reader = {batch_get, batch_scan};

static void batch_put(struct kv_batch *b, struct bytes key, struct bytes value)
{
	struct rocks_batch *r = CONTAINER_OF(b, struct rocks_batch, batch);

	hot_keys_change(&r->rocks->hot, r->changes, key, &value);
}

static void batch_remove(struct kv_batch *b, struct bytes key)
{
	struct rocks_batch *r = CONTAINER_OF(b, struct rocks_batch, batch);

	hot_keys_change(&r->rocks->hot, r->changes, key, NULL);
}

static void batch_notify(struct kv_batch *b, struct bytes notification)
{
	struct rocks_batch *r = CONTAINER_OF(b, struct rocks_batch, batch);

	if (r->notify != NULL) {
		r->notify(r->context, notification);
	}
}

static const struct kv_batch_ops batch_ops = {batch_put, batch_remove,
					      batch_notify};

struct kv_batch *rocks_begin(struct store *s,
			     void (*notify)(void *context,
					    struct bytes notification),
			     void *context)
{
	struct rocks *r = rocks_of(s);
	struct rocks_batch *b = mem_zalloc(sizeof *b);

	CHECK(!r->batch_open);
	r->batch_open = true;
	/* By default RocksDB counts every comparison of keys. The setting belongs
	 * to the thread, and any thread may be the writer. */
	rocksdb_set_perf_level(rocksdb_disable);
	b->batch.reader.ops = &batch_reader;
	b->batch.ops = &batch_ops;
	b->rocks = r;
	/* With 1, the index has only the newest change of each key. The batch
	 * needs that to read its own changes. */
	b->changes = rocksdb_writebatch_wi_create(0, 1);
	b->notify = notify;
	b->context = context;
	return &b->batch;
}

static void end_batch(struct store *s, struct kv_batch *batch)
{
	struct rocks *r = rocks_of(s);
	struct rocks_batch *b = CONTAINER_OF(batch, struct rocks_batch, batch);

	CHECK(r->batch_open);
	r->batch_open = false;
	rocksdb_writebatch_wi_destroy(b->changes);
	mem_free(b);
}

void rocks_abort(struct store *s, struct kv_batch *batch)
{
	hot_keys_clear(&rocks_of(s)->hot);
	end_batch(s, batch);
}

int rocks_commit(struct store *s, struct kv_batch *batch)
{
	struct rocks *r = rocks_of(s);
	struct rocks_batch *b = CONTAINER_OF(batch, struct rocks_batch, batch);
	char *error = NULL;

	hot_keys_pass_on(&r->hot, b->changes);
	pthread_mutex_lock(&r->committing);
	rocksdb_write_writebatch_wi(r->db, r->write, b->changes, &error);
	pthread_mutex_unlock(&r->committing);
	if (error != NULL) {
		rocks_abort(s, batch);
		return rocks_stopped(r, "write", error);
	}
	end_batch(s, batch);
	return 0;
}
