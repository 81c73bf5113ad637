/* SPDX-License-Identifier: Apache-2.0 */
/* store_batch.c - changes the store on RocksDB. A batch is a version of the store
 * that only the writer sees (write_back.h). */
#include "base/mem.h"
#include "kv/store/store_internal.h"

struct rocks_batch {
	struct kv_batch batch;
	struct rocks_source source;
	void (*notify)(void *context, struct bytes notification);
	void *context;
};

static struct rocks_batch *batch_of(struct kv_batch *b)
{
	return CONTAINER_OF(b, struct rocks_batch, batch);
}

static struct rocks_source *source_of(struct kv_reader *r)
{
	return &CONTAINER_OF(r, struct rocks_batch, batch.reader)->source;
}

static int batch_get(struct kv_reader *r, struct bytes key,
		     struct buffer *value)
{
	return rocks_get(source_of(r), key, value);
}

static int batch_scan(struct kv_reader *r, struct bytes from,
		      struct bytes prefix, kv_visit visit, void *context)
{
	return rocks_scan(source_of(r), from, prefix, visit, context);
}

static const struct kv_reader_ops batch_reader = {batch_get, batch_scan};

static void change(struct kv_batch *b, struct key_change c)
{
	struct store_version *v = &batch_of(b)->source.version;

	change_table_set(&v->changes, &v->generation->arena, c);
}

static void batch_put(struct kv_batch *b, struct bytes key, struct bytes value)
{
	change(b, (struct key_change){key, value, .exists = true});
}

static void batch_remove(struct kv_batch *b, struct bytes key)
{
	change(b, (struct key_change){.key = key, .exists = false});
}

static void batch_notify(struct kv_batch *b, struct bytes notification)
{
	struct rocks_batch *r = batch_of(b);

	if (r->notify != nullptr) {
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
	b->source = rocks_source_open(r);
	b->notify = notify;
	b->context = context;
	return &b->batch;
}

static void end_batch(struct rocks *r, struct rocks_batch *b)
{
	CHECK(r->batch_open);
	r->batch_open = false;
	mem_free(b);
}

void rocks_abort(struct store *s, struct kv_batch *batch)
{
	struct rocks *r = rocks_of(s);
	struct rocks_batch *b = batch_of(batch);

	write_back_abort(&r->write_back, &b->source.version);
	end_batch(r, b);
}

int rocks_commit(struct store *s, struct kv_batch *batch)
{
	struct rocks *r = rocks_of(s);
	struct rocks_batch *b = batch_of(batch);
	char *error = write_back_commit(&r->write_back, &b->source.version);

	end_batch(r, b);
	return error == nullptr ? 0 : rocks_stopped(r, "write", error);
}
