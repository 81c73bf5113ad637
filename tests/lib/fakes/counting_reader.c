/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/fakes/counting_reader.h"

struct visitor {
	struct counting_reader *counter;
	kv_visit visit;
	void *context;
};

static int on_get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	struct counting_reader *c =
		CONTAINER_OF(r, struct counting_reader, reader);

	c->read_count++;
	return kv_get(c->below, key, value);
}

static bool on_key(void *context, struct bytes key, struct bytes value)
{
	struct visitor *v = context;

	v->counter->read_count++;
	return v->visit(v->context, key, value);
}

static int on_scan(struct kv_reader *r, struct bytes from, struct bytes prefix,
		   kv_visit visit, void *context)
{
	struct counting_reader *c =
		CONTAINER_OF(r, struct counting_reader, reader);
	struct visitor v = {c, visit, context};

	c->read_count++;
	return kv_scan(c->below, from, prefix, on_key, &v);
}

struct kv_reader *counting_reader_init(struct counting_reader *c,
				       struct kv_reader *below)
{
	static const struct kv_reader_ops ops = {on_get, on_scan};

	*c = (struct counting_reader){.reader = {&ops}, .below = below};
	return &c->reader;
}
