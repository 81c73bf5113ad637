/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/fsck/tracked_reader.h"

struct visitor {
	struct tracked_reader *t;
	kv_visit visit;
	void *context;
};

static int keep_failure(struct tracked_reader *t, int rc)
{
	if (t->failure == 0 && rc != STATUS_NOT_FOUND) {
		t->failure = rc;
	}
	return t->failure != 0 ? t->failure : rc;
}

static int get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	struct tracked_reader *t =
		CONTAINER_OF(r, struct tracked_reader, reader);
	int rc = t->failure != 0 ? t->failure : kv_get(t->inner, key, value);

	return keep_failure(t, rc);
}

static bool on_record(void *context, struct bytes key, struct bytes value)
{
	struct visitor *v = context;

	return v->visit(v->context, key, value) && v->t->failure == 0;
}

static int scan(struct kv_reader *r, struct bytes from, struct bytes prefix,
		kv_visit visit, void *context)
{
	struct tracked_reader *t =
		CONTAINER_OF(r, struct tracked_reader, reader);
	struct visitor v = {t, visit, context};

	if (t->failure != 0) {
		return t->failure;
	}
	return keep_failure(t, kv_scan(t->inner, from, prefix, on_record, &v));
}

void tracked_reader_init(struct tracked_reader *t, struct kv_reader *inner)
{
	static const struct kv_reader_ops ops = {get, scan};

	*t = (struct tracked_reader){.reader.ops = &ops, .inner = inner};
}
