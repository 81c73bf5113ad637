/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a store can be replaced while it is read. Reads in progress continue
 * on the old store, and new reads use the new one. No store is closed too early
 * or left behind. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/mem.h"
#include "kv/store/swappable_store.h"
#include "tests/lib/fakes/memstore.h"
#include "tests/lib/unit.h"

enum { REPLACEMENTS = 200, READERS = 3 };

struct place {
	char home[64];
	unsigned count; /* directories made */
	unsigned damaged;
	struct store *front;
};

static void on_damage(void *context, const char *path)
{
	struct place *p = context;

	assert_non_null(strstr(path, "/state-"));
	p->damaged++;
}

static char *path_of(const struct place *p, unsigned n)
{
	return mem_printf("%s/state-%u", p->home, n);
}

static bool there(const struct place *p, unsigned n)
{
	char *path = path_of(p, n);
	bool is_there = access(path, F_OK) == 0;

	mem_free(path);
	return is_there;
}

/* Create a store and its directory. The keys "a" and "b" both have this
 * value. */
static struct store *new_store(struct place *p, const char *value)
{
	struct store *s = memstore_open(nullptr);
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);
	char *path = path_of(p, ++p->count);

	kv_put(b, bytes_of_text("a"), bytes_of_text(value));
	kv_put(b, bytes_of_text("b"), bytes_of_text(value));
	assert_int_equal(s->ops->commit(s, b), 0);
	assert_int_equal(directory_make(path), 0);
	mem_free(path);
	return s;
}

static void replace(struct place *p, const char *value)
{
	struct store *next = new_store(p, value);
	char *path = path_of(p, p->count);

	swappable_replace(p->front, next, path);
	mem_free(path);
}

static int setup(void **state)
{
	struct place *p = calloc(1, sizeof *p);
	struct store *first;
	char *path;

	strcpy(p->home, "/tmp/test_kv_swappable_store.XXXXXX");
	assert_non_null(mkdtemp(p->home));
	first = new_store(p, "one");
	path = path_of(p, 1);
	p->front = swappable_new(first, path, on_damage, p);
	mem_free(path);
	*state = p;
	return 0;
}

static int teardown(void **state)
{
	struct place *p = *state;

	if (p->front != nullptr) {
		p->front->ops->close(p->front);
	}
	assert_int_equal(directory_remove(p->home), 0);
	free(p);
	return 0;
}

static void assert_value(struct kv_reader *r, const char *key,
			 const char *expected)
{
	struct buffer value = {};

	assert_int_equal(kv_get(r, bytes_of_text(key), &value), 0);
	assert_string_equal(buffer_text(&value), expected);
	buffer_deinit(&value);
}

/* --- One thread ----------------------------------------------------------- */

static int corrupt_get(struct kv_reader *, struct bytes, struct buffer *)
{
	return STATUS_CORRUPT;
}

static int corrupt_scan(struct kv_reader *, struct bytes, struct bytes,
			kv_visit, void *)
{
	return STATUS_CORRUPT;
}

#define SWAP_TEST(name) TEST_WITH(name, setup, teardown)

SWAP_TEST(corruption_found_by_a_read_is_reported)
{
	static const struct kv_reader_ops rotten = {corrupt_get, corrupt_scan};
	struct place *p = *state;
	struct store *first = new_store(p, "rot");
	char *path = path_of(p, p->count);
	struct buffer value = {};

	first->reader.ops = &rotten;
	swappable_replace(p->front, first, path);
	assert_int_equal(kv_get(&p->front->reader, bytes_of_text("a"), &value),
			 STATUS_CORRUPT);
	assert_int_equal(p->damaged, 1);
	replace(p, "two");
	assert_value(&p->front->reader, "a", "two");
	assert_int_equal(p->damaged, 1);
	buffer_deinit(&value);
	mem_free(path);
}

SWAP_TEST(calls_reach_the_wrapped_store)
{
	struct place *p = *state;
	struct store *s = p->front;
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);
	struct kv_view *view = s->ops->view(s);
	char *copy = path_of(p, 99);

	kv_put(b, bytes_of_text("a"), bytes_of_text("changed"));
	assert_value(&b->reader, "a", "changed");
	assert_int_equal(s->ops->commit(s, b), 0);
	assert_value(&s->reader, "a", "changed");
	assert_value(&view->reader, "a", "one");
	s->ops->view_close(s, view);
	b = s->ops->begin(s, nullptr, nullptr);
	kv_remove(b, bytes_of_text("b"));
	s->ops->abort(s, b);
	assert_value(&s->reader, "b", "one");
	assert_int_equal(s->ops->flush(s), 0);
	assert_true(s->ops->bytes(s) > 0);
	assert_int_equal(s->ops->checkpoint(s, copy), 0);
	assert_int_equal(access(copy, F_OK), 0);
	mem_free(copy);
}

SWAP_TEST(a_read_after_a_swap_sees_the_new_store)
{
	struct place *p = *state;

	replace(p, "two");
	assert_value(&p->front->reader, "a", "two");
	replace(p, "three");
	assert_value(&p->front->reader, "b", "three");
}

SWAP_TEST(a_view_stays_with_the_old_one)
{
	struct place *p = *state;
	struct kv_view *view = p->front->ops->view(p->front);
	struct kv_view *later;

	replace(p, "two");
	later = p->front->ops->view(p->front);
	assert_value(&view->reader, "a", "one");
	assert_value(&later->reader, "a", "two");
	assert_int_equal(swappable_sweep(p->front), 1);
	assert_true(there(p, 1));
	assert_value(&view->reader, "b", "one");

	p->front->ops->view_close(p->front, view);
	p->front->ops->view_close(p->front, later);
	assert_int_equal(swappable_sweep(p->front), 0);
	assert_false(there(p, 1));
	assert_true(there(p, 2));
}

struct scan {
	struct place *p;
	char values[64];
};

static bool replace_within(void *context, struct bytes, struct bytes value)
{
	struct scan *s = context;

	strncat(s->values, (const char *)value.data, value.size);
	if (s->p->count == 1) {
		replace(s->p, "two");
		assert_int_equal(swappable_sweep(s->p->front), 1);
	}
	return true;
}

SWAP_TEST(a_scan_stays_with_the_old_one)
{
	struct scan s = {.p = *state};

	assert_int_equal(kv_scan(&s.p->front->reader, bytes_of("", 0),
				 bytes_of("", 0), replace_within, &s),
			 0);
	assert_string_equal(s.values, "oneone");
	assert_int_equal(swappable_sweep(s.p->front), 0);
	assert_false(there(s.p, 1));
}

SWAP_TEST(it_is_reopened_when_nobody_uses_it)
{
	struct place *p = *state;
	struct store *f = p->front;
	struct kv_view *v = f->ops->view(f);
	struct kv_batch *b;

	assert_int_equal(f->ops->reopen(f), STATUS_BUSY);
	f->ops->view_close(f, v);
	b = f->ops->begin(f, nullptr, nullptr);
	assert_int_equal(f->ops->reopen(f), STATUS_BUSY);
	assert_int_equal(f->ops->commit(f, b), 0);
	b = f->ops->begin(f, nullptr, nullptr);
	f->ops->abort(f, b);
	assert_int_equal(f->ops->reopen(f), 0);
}

SWAP_TEST(a_replaced_store_is_released_at_close)
{
	struct place *p = *state;

	replace(p, "two");
	replace(p, "three");
	p->front->ops->close(p->front);
	p->front = nullptr;
	assert_false(there(p, 1));
	assert_false(there(p, 2));
	assert_true(there(p, 3));
}

/* --- Several threads ------------------------------------------------------ */

struct readers {
	struct store *front;
	atomic_bool stop;
	atomic_uint newest; /* what was replaced so far */
};

static unsigned number_of(struct kv_reader *r, const char *key)
{
	struct buffer value = {};
	unsigned number;

	assert_int_equal(kv_get(r, bytes_of_text(key), &value), 0);
	number = (unsigned)atoi(buffer_text(&value));
	buffer_deinit(&value);
	return number;
}

static void *read_on(void *context)
{
	struct readers *r = context;

	while (!atomic_load(&r->stop)) {
		unsigned least = atomic_load(&r->newest);
		struct kv_view *view = r->front->ops->view(r->front);
		unsigned a = number_of(&view->reader, "a");
		unsigned newest = number_of(&r->front->reader, "a");

		assert_true(a >= least);
		assert_true(newest >= a);
		assert_int_equal(number_of(&view->reader, "b"), a);
		r->front->ops->view_close(r->front, view);
	}
	return nullptr;
}

static void *sweep_on(void *context)
{
	struct readers *r = context;

	while (!atomic_load(&r->stop)) {
		(void)swappable_sweep(r->front);
	}
	return nullptr;
}

SWAP_TEST(readers_live_through_many_replacements)
{
	struct place *p = *state;
	struct readers r = {.front = p->front};
	pthread_t threads[READERS + 1];
	char value[16];

	replace(p, "0");
	for (int i = 0; i <= READERS; i++) {
		assert_int_equal(
			pthread_create(&threads[i], nullptr,
				       i < READERS ? read_on : sweep_on, &r),
			0);
	}
	for (unsigned i = 1; i <= REPLACEMENTS; i++) {
		snprintf(value, sizeof value, "%u", i);
		replace(p, value);
		atomic_store(&r.newest, i);
	}
	atomic_store(&r.stop, true);
	for (int i = 0; i <= READERS; i++) {
		pthread_join(threads[i], nullptr);
	}
	assert_int_equal(swappable_sweep(p->front), 0);
	assert_false(there(p, p->count - 1));
	assert_true(there(p, p->count));
}

/* The name is too long for the suffix that a directory gets while it is removed. */
TEST_WITH(a_directory_that_cannot_be_removed_stays_on_the_list, setup, teardown)
{
	struct place *p = *state;
	char *path = mem_printf("%s/%0255d", p->home, 0);

	assert_int_equal(directory_make(path), 0);
	swappable_replace(p->front, memstore_open(nullptr), path);
	replace(p, "three");

	assert_int_equal(swappable_sweep(p->front), 1);
	assert_int_equal(swappable_sweep(p->front), 1);
	assert_true(swappable_has_replaced(p->front));
	assert_false(there(p, 1));
	assert_value(&p->front->reader, "a", "three");
	mem_free(path);
}
