/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/fsck/untrusted_reader.h"

#include "fs/tree/records/key.h"
#include "fs/tree/records/record.h"

struct visitor {
	struct untrusted_reader *u;
	kv_visit visit;
	void *context;
};

struct bytes untrusted_record(struct bytes record)
{
	if (record.size > 0 && record.data[0] > RECORD_VERSION) {
		record.size = 0;
	}
	return record;
}

/* A block is plain content, without a version. */
static struct bytes screen(struct bytes key, struct bytes value)
{
	return key.size > 0 && key.data[0] == KEY_BLOCK
		       ? value
		       : untrusted_record(value);
}

static int keep_failure(struct untrusted_reader *u, int rc)
{
	if (u->failure == 0 && rc != STATUS_NOT_FOUND) {
		u->failure = rc;
	}
	return u->failure != 0 ? u->failure : rc;
}

static int get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	struct untrusted_reader *u =
		CONTAINER_OF(r, struct untrusted_reader, reader);
	int rc = u->failure != 0 ? u->failure : kv_get(u->inner, key, value);

	if (rc == 0 && screen(key, buffer_bytes(value)).size == 0) {
		buffer_reset(value);
	}
	return keep_failure(u, rc);
}

static bool on_record(void *context, struct bytes key, struct bytes value)
{
	struct visitor *v = context;

	return v->visit(v->context, key, screen(key, value)) &&
	       v->u->failure == 0;
}

static int scan(struct kv_reader *r, struct bytes from, struct bytes prefix,
		kv_visit visit, void *context)
{
	struct untrusted_reader *u =
		CONTAINER_OF(r, struct untrusted_reader, reader);
	struct visitor v = {u, visit, context};

	if (u->failure != 0) {
		return u->failure;
	}
	return keep_failure(u, kv_scan(u->inner, from, prefix, on_record, &v));
}

void untrusted_reader_init(struct untrusted_reader *u, struct kv_reader *inner)
{
	static const struct kv_reader_ops ops = {get, scan};

	*u = (struct untrusted_reader){.reader.ops = &ops, .inner = inner};
}
