/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/fakes/failing_batch.h"

static struct failing_batch *failing_of(struct kv_reader *r)
{
	return CONTAINER_OF(r, struct failing_batch, batch.reader);
}

static int on_get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	struct failing_batch *f = failing_of(r);

	return ++f->calls == f->nth ? f->status : kv_get(f->below, key, value);
}

static int on_scan(struct kv_reader *r, struct bytes from, struct bytes prefix,
		   kv_visit visit, void *context)
{
	struct failing_batch *f = failing_of(r);

	return ++f->calls == f->nth
		       ? f->status
		       : kv_scan(f->below, from, prefix, visit, context);
}

static struct kv_batch *batch_below(struct kv_batch *b)
{
	return CONTAINER_OF(failing_of(&b->reader)->below, struct kv_batch,
			    reader);
}

static void on_put(struct kv_batch *b, struct bytes key, struct bytes value)
{
	kv_put(batch_below(b), key, value);
}

static void on_remove(struct kv_batch *b, struct bytes key)
{
	kv_remove(batch_below(b), key);
}

static void on_notify(struct kv_batch *b, struct bytes notification)
{
	kv_notify(batch_below(b), notification);
}

void failing_batch_init_reader(struct failing_batch *f, struct kv_reader *below)
{
	static const struct kv_reader_ops ops = {on_get, on_scan};

	*f = (struct failing_batch){
		.batch.reader = {&ops}, .below = below, .status = STATUS_IO};
}

void failing_batch_init(struct failing_batch *f, struct kv_batch *below)
{
	static const struct kv_batch_ops ops = {on_put, on_remove, on_notify};

	failing_batch_init_reader(f, &below->reader);
	f->batch.ops = &ops;
}
