/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/kv/store/store_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "kv/store/store.h"
#include "tests/lib/fakes/memstore.h"

void GIVEN_STORES(struct pair *p)
{
	struct buffer problem = {};

	p->memory = memstore_open(p->disk);
	assert_int_equal(store_open_rocksdb(p->path, &p->rocks, &problem), 0);
	buffer_deinit(&problem);
}

void close_stores(struct pair *p)
{
	p->rocks->ops->close(p->rocks);
	p->memory->ops->close(p->memory);
}

int setup(void **state)
{
	struct pair *p = calloc(1, sizeof *p);

	strcpy(p->directory, "/tmp/store_fixture.XXXXXX");
	assert_non_null(mkdtemp(p->directory));
	snprintf(p->path, sizeof p->path, "%s/db", p->directory);
	p->disk = memdisk_new();
	GIVEN_STORES(p);
	*state = p;
	return 0;
}

int teardown(void **state)
{
	struct pair *p = *state;
	char command[128];

	close_stores(p);
	memdisk_free(p->disk);
	snprintf(command, sizeof command, "rm -rf '%s'", p->directory);
	assert_int_equal(system(command), 0);
	free(p);
	return 0;
}

static bool print_item(void *context, struct bytes key, struct bytes value)
{
	struct buffer *out = context;

	buffer_append_bytes(out, key);
	buffer_append(out, "=", 1);
	buffer_append_bytes(out, value);
	buffer_append(out, "\n", 1);
	return true;
}

void assert_same_scan(struct kv_reader *a, struct kv_reader *b,
		      const char *from, const char *prefix)
{
	struct buffer left = {};
	struct buffer right = {};

	assert_int_equal(kv_scan(a, bytes_of_text(from), bytes_of_text(prefix),
				 print_item, &left),
			 0);
	assert_int_equal(kv_scan(b, bytes_of_text(from), bytes_of_text(prefix),
				 print_item, &right),
			 0);
	assert_string_equal(buffer_text(&left), buffer_text(&right));
	buffer_deinit(&left);
	buffer_deinit(&right);
}

void put_one(struct store *s, const char *key, const char *value)
{
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);

	kv_put(b, bytes_of_text(key), bytes_of_text(value));
	assert_int_equal(s->ops->commit(s, b), 0);
}
