/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the store on RocksDB answers like an array of its keys, through random
 * histories of batches, aborts, views, flushes, checkpoints, crashes and full disks.
 *
 * SEED=N runs one history, and SEEDS=N so many. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/directory.h"
#include "base/mem.h"
#include "kv/store/store_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/store/rocksdb_spy.h"
#include "tests/unit/kv/store/store_fixture.h"

enum {
	LETTERS = 4,
	KEY_BYTES = 5,
	KEYS = 4 + 16 + 64 + 256 + 1024, /* all words of these letters */
	VALUE_BYTES_MAX = 100000,
	VIEWS = 4,
	STEPS = 1500,
	SEEDS = 4,
};

/* The value of each key follows from its stamp. 0: the key is absent. */
struct model {
	uint32_t stamps[KEYS];
};

static struct {
	uint8_t data[KEY_BYTES];
	size_t size;
} keys[KEYS]; /* in rising order */
static uint8_t noise[2 * VALUE_BYTES_MAX];

static struct {
	struct pair *p;
	unsigned seed;
	unsigned step;
	unsigned busy_keys; /* most changes are to so many keys */
	struct model committed;
	struct kv_batch *batch;
	struct model changed; /* what the batch sees */
	struct kv_view *views[VIEWS];
	struct model frozen[VIEWS];
	/* The last state that was flushed, and each one committed since. */
	struct model history[STEPS + 1];
	size_t history_count;
} t;

static unsigned refused_commits;

#define EXPECT(condition)                                                      \
	do {                                                                   \
		if (!(condition)) {                                            \
			fail_msg("SEED=%u, step %u: %s", t.seed, t.step,       \
				 #condition);                                  \
		}                                                              \
	} while (0)

static unsigned below(unsigned end)
{
	return (unsigned)rand() % end;
}

/* --- Keys and values ------------------------------------------------------ */

/* Add all keys that begin with the word. Return the new number of keys. */
static size_t add_keys(size_t count, uint8_t word[KEY_BYTES], size_t size)
{
	static const uint8_t letters[LETTERS] = {0, 'a', 'b', 0xff};

	for (size_t i = 0; i < LETTERS && size < KEY_BYTES; i++) {
		word[size] = letters[i];
		memcpy(keys[count].data, word, KEY_BYTES);
		keys[count].size = size + 1;
		count = add_keys(count + 1, word, size + 1);
	}
	return count;
}

static struct bytes key_at(size_t i)
{
	return bytes_of(keys[i].data, keys[i].size);
}

static size_t random_key(void)
{
	return below(8) == 0 ? below(KEYS) : below(t.busy_keys) * 7 % KEYS;
}

/* A few are empty, too large for the cache, or a good part of an arena. */
static struct bytes value_of(uint32_t stamp)
{
	size_t end = stamp % 200 == 0  ? VALUE_BYTES_MAX
		     : stamp % 20 == 0 ? 6000
		     : stamp % 20 == 1 ? 1
				       : 100;

	return bytes_of(noise + stamp % VALUE_BYTES_MAX, stamp / 200 % end);
}

/* --- Comparing ------------------------------------------------------------ */

static void check_get(struct kv_reader *r, const struct model *m, size_t i)
{
	struct buffer value = {};
	int rc;

	buffer_append(&value, "left over", 9);
	rc = kv_get(r, key_at(i), &value);
	EXPECT(rc == (m->stamps[i] != 0 ? 0 : STATUS_NOT_FOUND));
	EXPECT(rc != 0 ||
	       bytes_equal(buffer_bytes(&value), value_of(m->stamps[i])));
	buffer_deinit(&value);
}

struct scan {
	const struct model *model;
	struct bytes from;
	struct bytes prefix;
	unsigned left; /* visits until it is ended */
	size_t next;
	bool differs;
};

static bool has_next(struct scan *s)
{
	while (s->next < KEYS &&
	       (s->model->stamps[s->next] == 0 ||
		bytes_compare(key_at(s->next), s->from) < 0 ||
		!bytes_starts_with(key_at(s->next), s->prefix))) {
		s->next++;
	}
	return s->next < KEYS && s->left > 0;
}

static bool compare_one(void *context, struct bytes key, struct bytes value)
{
	struct scan *s = context;

	s->differs = s->differs || !has_next(s) ||
		     !bytes_equal(key, key_at(s->next)) ||
		     !bytes_equal(value, value_of(s->model->stamps[s->next]));
	s->next++;
	return !s->differs && --s->left > 0;
}

static bool scans_alike(struct kv_reader *r, struct scan s)
{
	EXPECT(kv_scan(r, s.from, s.prefix, compare_one, &s) == 0);
	return !s.differs && !has_next(&s);
}

static bool equals(struct kv_reader *r, const struct model *m)
{
	return scans_alike(r, (struct scan){.model = m, .left = KEYS + 1});
}

static void check_reader(struct kv_reader *r, const struct model *m)
{
	struct scan s = {.model = m,
			 .prefix = key_at(random_key()),
			 .left = below(2) == 0 ? 1 + below(5) : KEYS};

	for (int i = 0; i < 6; i++) {
		check_get(r, m, random_key());
	}
	/* The scan begins before, at, within or after its prefix. */
	s.from = below(2) == 0 ? s.prefix : key_at(below(KEYS));
	s.from.size = below(4) == 0 ? 0 : s.from.size;
	s.prefix.size = below((unsigned)s.prefix.size + 1);
	EXPECT(scans_alike(r, s));
}

static void check_some_reader(void)
{
	unsigned i = below(VIEWS + 2);

	if (i < VIEWS && t.views[i] != nullptr) {
		check_reader(&t.views[i]->reader, &t.frozen[i]);
	} else if (i == VIEWS && t.batch != nullptr) {
		check_reader(&t.batch->reader, &t.changed);
	} else {
		check_reader(&t.p->rocks->reader, &t.committed);
	}
}

/* --- Steps ---------------------------------------------------------------- */

static void change(struct store *s)
{
	unsigned count =
		1 + below(below(40) == 0 ? 2 * WRITE_BACK_KEYS_MAX : 6);

	if (t.batch == nullptr) {
		t.batch = s->ops->begin(s, nullptr, nullptr);
		t.changed = t.committed;
	}
	while (count-- > 0) {
		size_t i = random_key();

		if (below(2) == 0) {
			check_get(&t.batch->reader, &t.changed, i);
		}
		t.changed.stamps[i] = below(3) == 0 ? 0 : 1 + below(RAND_MAX);
		if (t.changed.stamps[i] == 0) {
			kv_remove(t.batch, key_at(i));
		} else {
			kv_put(t.batch, key_at(i),
			       value_of(t.changed.stamps[i]));
		}
	}
}

static void commit(struct store *s)
{
	int rc;

	change(s);
	rc = s->ops->commit(s, t.batch);
	t.batch = nullptr;
	EXPECT(rc == 0 || (rc == STATUS_NO_SPACE && rocksdb_spy.is_full));
	if (rc == 0) {
		t.committed = t.history[t.history_count++] = t.changed;
	}
	refused_commits += rc != 0;
}

static void abort_batch(struct store *s)
{
	if (t.batch != nullptr) {
		s->ops->abort(s, t.batch);
		t.batch = nullptr;
	}
}

static void close_view(struct store *s, size_t i)
{
	if (t.views[i] != nullptr) {
		EXPECT(equals(&t.views[i]->reader, &t.frozen[i]));
		s->ops->view_close(s, t.views[i]);
		t.views[i] = nullptr;
	}
}

/* The views of higher numbers live longer. */
static void replace_view(struct store *s)
{
	size_t i = below(1 + below(VIEWS));

	close_view(s, i);
	t.views[i] = below(3) == 0 ? s->ops->view_for_scan(s) : s->ops->view(s);
	t.frozen[i] = t.committed;
}

static void close_all(struct store *s)
{
	abort_batch(s);
	for (size_t i = 0; i < VIEWS; i++) {
		close_view(s, i);
	}
}

static void all_is_durable(void)
{
	t.history[0] = t.committed;
	t.history_count = 1;
}

static void flush_by(struct store *s, int (*flush)(struct store *s))
{
	EXPECT(flush(s) == (rocksdb_spy.is_full ? STATUS_NO_SPACE : 0));
	if (!rocksdb_spy.is_full) {
		all_is_durable();
	}
}

static void flush(struct store *s)
{
	flush_by(s, s->ops->flush);
}

static void reopen(struct store *s)
{
	close_all(s);
	flush_by(s, s->ops->reopen);
}

static void checkpoint(struct store *s)
{
	char *path = mem_printf("%s/copy", t.p->directory);
	int rc = s->ops->checkpoint(s, path);
	struct buffer problem = {};
	struct store *copy;

	EXPECT(rc == 0 || (rc == STATUS_NO_SPACE && rocksdb_spy.is_full));
	if (rc == 0) {
		EXPECT(store_peek_rocksdb(path, &copy, &problem) == 0);
		EXPECT(equals(&copy->reader, &t.committed));
		check_reader(&copy->reader, &t.committed);
		copy->ops->close(copy);
		EXPECT(directory_remove(path) == 0);
	}
	mem_free(path);
}

/* Let RocksDB flush what it has, as it does when a buffer is full. */
static void flush_below(struct store *s)
{
	rocksdb_flushoptions_t *options = rocksdb_flushoptions_create();
	char *error = nullptr;

	rocksdb_flush(rocks_of(s)->db, options, &error);
	EXPECT(error == nullptr);
	rocksdb_flushoptions_destroy(options);
}

static void crash(struct store *s)
{
	close_all(s);
	if (below(2) == 0) {
		flush_below(s);
	}
	close_stores(t.p);
	GIVEN_STORES(t.p);
	do {
		EXPECT(t.history_count > 0);
		t.committed = t.history[--t.history_count];
	} while (!equals(&t.p->rocks->reader, &t.committed));
	all_is_durable();
}

static void change_conditions(struct store *)
{
	rocksdb_spy.is_full = !rocksdb_spy.is_full && below(2) == 0;
	t.busy_keys = 1 + below(below(2) == 0 ? 20 : 300);
}

static void take_step(void)
{
	static const struct {
		unsigned per_mille;
		void (*take)(struct store *s);
	} steps[] = {
		{550, commit},		 {250, change}, {80, abort_batch},
		{80, replace_view},	 {7, flush},	{4, checkpoint},
		{22, change_conditions}, {2, reopen},	{5, crash},
	};
	unsigned draw = below(1000);
	size_t i = 0;

	for (; draw >= steps[i].per_mille; i++) {
		draw -= steps[i].per_mille;
	}
	steps[i].take(t.p->rocks);
	check_some_reader();
}

static void run_history(unsigned seed)
{
	void *pair;

	memset(&t, 0, sizeof t);
	rocksdb_spy_reset();
	(void)setup(&pair);
	t.p = pair;
	t.seed = seed;
	t.busy_keys = 20;
	srand(seed);
	all_is_durable();
	for (t.step = 0; t.step < STEPS; t.step++) {
		take_step();
	}
	close_all(t.p->rocks);
	EXPECT(equals(&t.p->rocks->reader, &t.committed));
	(void)teardown(&pair);
}

TEST(the_store_answers_like_its_model)
{
	const char *one = getenv("SEED");
	const char *count = getenv("SEEDS");
	uint8_t word[KEY_BYTES] = {};

	assert_int_equal(add_keys(0, word, 0), KEYS);
	for (size_t i = 0; i < sizeof noise; i++) {
		noise[i] = (uint8_t)rand();
	}
	if (one != nullptr) {
		run_history((unsigned)atoi(one));
		return;
	}
	for (int i = 1; i <= (count != nullptr ? atoi(count) : SEEDS); i++) {
		run_history((unsigned)i);
	}
	assert_true(refused_commits > 0);
}
