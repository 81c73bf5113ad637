/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/fakes/test_machine.h"

#include <stdatomic.h>

#include "base/limits.h"

static int test_machine_apply(void *, struct kv_batch *b, const struct kv_at *,
			      struct bytes operation, struct buffer *result)
{
	struct bytes key = bytes_of_text("log");
	struct buffer log = {};
	int rc;

	if (bytes_equal(operation, bytes_of_text("skip"))) {
		buffer_printf(result, "skipped");
		return 0;
	}
	rc = kv_get(&b->reader, key, &log);
	if (rc == 0 || rc == STATUS_NOT_FOUND) {
		buffer_append_bytes(&log, operation);
		buffer_append(&log, ";", 1);
		kv_put(b, key, buffer_bytes(&log));
		kv_notify(b, operation);
		buffer_append(result, log.data,
			      log.size < LIMIT_RESULT_BYTES
				      ? log.size
				      : LIMIT_RESULT_BYTES);
		rc = 0;
	}
	buffer_deinit(&log);
	return rc;
}

static void test_machine_init_root(void *, struct buffer *operation)
{
	buffer_printf(operation, "root");
}

static void test_machine_gc(void *context, const struct kv_gc *t)
{
	struct buffer operation = {};

	if (context == nullptr) {
		return;
	}
	atomic_fetch_add((atomic_int *)context, 1);
	buffer_printf(&operation, "gc%u%s", (unsigned)t->applied_everywhere,
		      t->held(t, 5) ? "held" : "");
	t->propose(t, buffer_bytes(&operation));
	buffer_deinit(&operation);
}

static bool test_machine_adds(void *, struct bytes operation)
{
	return !bytes_starts_with(operation, bytes_of_text("free"));
}

static bool test_machine_overwrites(void *, struct kv_reader *,
				    struct bytes operation)
{
	return bytes_starts_with(operation, bytes_of_text("over"));
}

struct kv_machine test_machine_new(void *context)
{
	return (struct kv_machine){
		.context = context,
		.apply = test_machine_apply,
		.init_root = test_machine_init_root,
		.gc = test_machine_gc,
		.adds = test_machine_adds,
		.overwrites = test_machine_overwrites,
	};
}

const char *test_machine_log(struct kv_reader *r, struct buffer *text)
{
	int rc = kv_get(r, bytes_of_text("log"), text);

	if (rc != 0) {
		buffer_reset(text);
	}
	return buffer_text(text);
}
