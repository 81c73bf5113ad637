/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the store treats an exhausted quota as a full disk. It reports that,
 * loses nothing, and continues once the quota is raised. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/directory.h"
#include "kv/store/store.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"
#include "tests/tools/quota.h"

enum { KEYS = 1000, PAUSE_MS = 100 };

struct disk {
	char directory[64];
	struct store *store;
};

static int open_store(struct disk *d)
{
	struct buffer problem = {};
	int rc = store_open_rocksdb(d->directory, &d->store, &problem);

	buffer_deinit(&problem);
	return rc;
}

static int setup(void **state)
{
	struct disk *d = calloc(1, sizeof *d);

	strcpy(d->directory, "/tmp/test_kv_store_quota.XXXXXX");
	assert_non_null(mkdtemp(d->directory));
	assert_int_equal(open_store(d), 0);
	*state = d;
	return 0;
}

static int teardown(void **state)
{
	struct disk *d = *state;

	quota_use_up(false);
	d->store->ops->close(d->store);
	assert_int_equal(directory_remove(d->directory), 0);
	free(d);
	return 0;
}

static void put_all(struct store *s, const char *value)
{
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);

	for (int i = 0; i < KEYS; i++) {
		char key[16];

		snprintf(key, sizeof key, "k%d", i);
		kv_put(b, bytes_of_text(key), bytes_of_text(value));
	}
	assert_int_equal(s->ops->commit(s, b), 0);
}

static void assert_value(struct store *s, const char *expected)
{
	struct buffer value = {};

	assert_int_equal(kv_get(&s->reader, bytes_of_text("k7"), &value), 0);
	assert_string_equal(buffer_text(&value), expected);
	buffer_deinit(&value);
}

/* Assert that the store writes again later. Otherwise the daemon would end. */
static void recover_from(struct disk *d, void (*use_up)(bool used_up))
{
	int tries = 0;

	put_all(d->store, "old");
	assert_int_equal(d->store->ops->flush(d->store), 0);
	put_all(d->store, "new");
	use_up(true);
	assert_int_equal(d->store->ops->flush(d->store), STATUS_NO_SPACE);
	assert_int_equal(d->store->ops->flush(d->store), STATUS_NO_SPACE);
	assert_value(d->store, "new");

	use_up(false);
	while (d->store->ops->flush(d->store) != 0) {
		assert_true(++tries < deadline_ms() / PAUSE_MS);
		(void)poll(nullptr, 0, PAUSE_MS);
	}
}

static void assert_waits_for(struct disk *d, void (*use_up)(bool used_up))
{
	recover_from(d, use_up);
	d->store->ops->close(d->store);
	assert_int_equal(open_store(d), 0);
	assert_value(d->store, "new");
}

/* RocksDB 7.8 by itself waits for no flush after it has recovered. */
TEST_WITH(a_flush_after_a_recovery_is_complete, setup, teardown)
{
	struct disk *d = *state;
	struct buffer problem = {};
	struct store *s = d->store, *copy;
	char directory[80];

	recover_from(d, quota_use_up);
	put_all(s, "copied");
	snprintf(directory, sizeof directory, "%s/copy", d->directory);
	assert_int_equal(s->ops->checkpoint(s, directory), 0);
	put_all(s, "last");
	assert_int_equal(s->ops->reopen(s), 0);
	assert_value(s, "last");

	assert_int_equal(store_peek_rocksdb(directory, &copy, &problem), 0);
	assert_value(copy, "copied");
	copy->ops->close(copy);
	buffer_deinit(&problem);
}

TEST_WITH(a_flush_waits_for_a_quota_and_loses_nothing, setup, teardown)
{
	assert_waits_for(*state, quota_use_up);
}

TEST_WITH(a_flush_also_waits_when_a_sync_exceeds_the_quota, setup, teardown)
{
	assert_waits_for(*state, quota_use_up_unsaid);
}

TEST_WITH(opening_over_quota_fails_and_says_why, setup, teardown)
{
	struct disk *d = *state;

	put_all(d->store, "old");
	assert_int_equal(d->store->ops->flush(d->store), 0);
	d->store->ops->close(d->store);
	quota_use_up(true);
	assert_int_equal(open_store(d), STATUS_NO_SPACE);

	quota_use_up(false);
	assert_int_equal(open_store(d), 0);
	assert_value(d->store, "old");
}
