/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/store/write_back.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/mem.h"

enum {
	KEY_OVERHEAD_BYTES = 32, /* in a write buffer of RocksDB */
	/* The memory of a write up to this size is kept for the next one. */
	KEPT_BYTES = 2 * LIMIT_APPLY_BYTES,
};

/* --- Generations and versions --------------------------------------------- */

static rocksdb_readoptions_t *options_for(const rocksdb_snapshot_t *snapshot,
					  bool fills_cache)
{
	rocksdb_readoptions_t *read = rocksdb_readoptions_create();

	rocksdb_readoptions_set_snapshot(read, snapshot);
	rocksdb_readoptions_set_fill_cache(read, fills_cache);
	return read;
}

/* Return the first version of a generation: what RocksDB has now. */
static struct store_version begin_generation(struct write_back *w,
					     uint64_t number)
{
	struct generation *g = mem_alloc(sizeof *g);

	atomic_init(&g->references, 1);
	g->number = number;
	g->commits = 0;
	g->buffered_bytes = 0;
	(void)rocksdb_property_int(w->db, WRITE_BUFFER_PROPERTY,
				   &g->buffered_bytes);
	g->snapshot = rocksdb_create_snapshot(w->db);
	g->read = options_for(g->snapshot, true);
	g->read_sparing = options_for(g->snapshot, false);
	change_arena_init(&g->arena);
	return (struct store_version){.generation = g};
}

struct store_version write_back_acquire(struct write_back *w)
{
	struct store_version v;

	pthread_mutex_lock(&w->lock);
	v = w->newest;
	atomic_fetch_add(&v.generation->references, 1);
	pthread_mutex_unlock(&w->lock);
	return v;
}

void write_back_release(struct write_back *w, struct store_version *v)
{
	struct generation *g = v->generation;

	if (atomic_fetch_sub(&g->references, 1) == 1) {
		rocksdb_readoptions_destroy(g->read);
		rocksdb_readoptions_destroy(g->read_sparing);
		rocksdb_release_snapshot(w->db, g->snapshot);
		mem_free(g);
	}
}

/* Make the version, which is given, the newest. w->writing held. */
static void publish(struct write_back *w, struct store_version v)
{
	struct store_version old = w->newest;

	pthread_mutex_lock(&w->lock);
	w->newest = v;
	pthread_mutex_unlock(&w->lock);
	write_back_release(w, &old);
}

void write_back_init(struct write_back *w, rocksdb_t *db,
		     rocksdb_writeoptions_t *write)
{
	w->db = db;
	w->write = write;
	w->outgoing = rocksdb_writebatch_create();
	pthread_mutex_init(&w->writing, nullptr);
	pthread_mutex_init(&w->lock, nullptr);
	read_cache_init(&w->cache);
	w->newest = begin_generation(w, w->cache.generation);
}

void write_back_deinit(struct write_back *w)
{
	CHECK(atomic_load(&w->newest.generation->references) == 1);
	write_back_release(w, &w->newest);
	rocksdb_writebatch_destroy(w->outgoing);
	read_cache_deinit(&w->cache);
	pthread_mutex_destroy(&w->lock);
	pthread_mutex_destroy(&w->writing);
}

/* --- Writing -------------------------------------------------------------- */

/* Many keys are removed soon after they were added, such as the result of an
 * operation. RocksDB need not hear of those. */
static bool stage(void *context, const struct key_change *c)
{
	struct write_back *w = context;
	const char *key = (const char *)c->key.data;

	if (c->exists) {
		rocksdb_writebatch_put(w->outgoing, key, c->key.size,
				       (const char *)c->value.data,
				       c->value.size);
	} else if (!read_cache_lacks(&w->cache, c->key)) {
		rocksdb_writebatch_delete(w->outgoing, key, c->key.size);
	}
	return true;
}

/* New memory for each large write would cost more than the copy into it. */
static void clear_outgoing(struct write_back *w, bool keeps_memory)
{
	if (keeps_memory) {
		rocksdb_writebatch_clear(w->outgoing);
	} else {
		rocksdb_writebatch_destroy(w->outgoing);
		w->outgoing = rocksdb_writebatch_create();
	}
}

/* The table includes all commits that RocksDB lacks. w->writing held. */
static char *write_table(struct write_back *w, const struct change_table *t)
{
	char *error = nullptr;

	(void)change_table_each(t, bytes_of("", 0), stage, w);
	/* One atomic write, so RocksDB has a prefix of the commits (WB2). */
	rocksdb_write(w->db, w->write, w->outgoing, &error);
	clear_outgoing(w, t->bytes <= KEPT_BYTES);
	/* A write that fails changes nothing (WB3, WB6). */
	if (error == nullptr) {
		publish(w,
			begin_generation(w, read_cache_advance(&w->cache, t)));
	}
	return error;
}

/* If write_back_now() has ended the generation of the batch, the batch is written
 * too. Its table repeats what was written then, which does no harm. */
static bool may_stay(const struct write_back *w,
		     const struct store_version *batch)
{
	size_t keys_max = batch->generation->commits < WRITE_BACK_COMMITS
				  ? WRITE_BACK_KEYS_MAX
				  : WRITE_BACK_KEYS;

	return batch->generation == w->newest.generation &&
	       batch->changes.count <=
		       keys_max && /* it bounds the pause (WB4) */
	       /* A version keeps only one arena alive (WB5). */
	       batch->generation->arena.overflow == nullptr;
}

char *write_back_commit(struct write_back *w, struct store_version *batch)
{
	char *error = nullptr;

	pthread_mutex_lock(&w->writing);
	if (may_stay(w, batch)) {
		batch->generation->commits++;
		change_arena_seal(&batch->generation->arena);
		publish(w, *batch);
	} else {
		error = write_table(w, &batch->changes);
		write_back_abort(w, batch); /* nobody has seen its table */
	}
	pthread_mutex_unlock(&w->writing);
	return error;
}

void write_back_abort(struct write_back *w, struct store_version *batch)
{
	change_arena_rewind(&batch->generation->arena);
	write_back_release(w, batch);
}

char *write_back_now(struct write_back *w)
{
	char *error = nullptr;

	pthread_mutex_lock(&w->writing);
	if (w->newest.changes.count > 0) {
		error = write_table(w, &w->newest.changes);
	}
	clear_outgoing(w, false); /* the store may be idle from now on */
	pthread_mutex_unlock(&w->writing);
	return error;
}

uint64_t write_back_bytes(struct write_back *w)
{
	struct change_table t;

	pthread_mutex_lock(&w->lock);
	t = w->newest.changes;
	pthread_mutex_unlock(&w->lock);
	return t.bytes + t.count * KEY_OVERHEAD_BYTES;
}
