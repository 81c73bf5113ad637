/* SPDX-License-Identifier: Apache-2.0 */
/* store_read.c - reads the store on RocksDB: its newest state, views and batches.
 * Each of them is a table of changes on top of a snapshot (write_back.h). */
#include "base/mem.h"
#include "kv/store/store_internal.h"

struct rocks_source rocks_source_open(struct rocks *r)
{
	return (struct rocks_source){
		.rocks = r, .version = write_back_acquire(&r->write_back)};
}

static void source_close(struct rocks_source *s)
{
	write_back_release(&s->rocks->write_back, &s->version);
}

/* --- One key -------------------------------------------------------------- */

static int take_value(const struct key_change *found, struct buffer *value)
{
	if (!found->exists) {
		return STATUS_NOT_FOUND;
	}
	buffer_reset(value);
	buffer_append_bytes(value, found->value);
	return 0;
}

/* rocksdb_get() would copy the value up to two more times. */
static int get_stored(const struct rocks_source *s, struct bytes key,
		      struct buffer *value)
{
	const struct generation *g = s->version.generation;
	char *error = nullptr;
	rocksdb_pinnableslice_t *pinned =
		rocksdb_get_pinned(s->rocks->db,
				   s->spares_cache ? g->read_sparing : g->read,
				   (const char *)key.data, key.size, &error);
	struct key_change found = {.key = key, .exists = pinned != nullptr};
	int rc;

	if (error != nullptr) {
		return rocks_unreadable("read", error);
	}
	if (found.exists) {
		found.value.data = (const uint8_t *)rocksdb_pinnableslice_value(
			pinned, &found.value.size);
	}
	if (!s->spares_cache) {
		read_cache_learn(&s->rocks->write_back.cache, g->number, found);
	}
	rc = take_value(&found, value);
	rocksdb_pinnableslice_destroy(pinned);
	return rc;
}

/* A view for a scan passes the cache by, so that verification sees what RocksDB
 * has. */
int rocks_get(const struct rocks_source *s, struct bytes key,
	      struct buffer *value)
{
	const struct key_change *change =
		change_table_find(&s->version.changes, key);
	int rc;

	if (change != nullptr) {
		return take_value(change, value);
	}
	if (!s->spares_cache &&
	    read_cache_get(&s->rocks->write_back.cache,
			   s->version.generation->number, key, value, &rc)) {
		return rc;
	}
	return get_stored(s, key, value);
}

/* --- Scans ---------------------------------------------------------------- */

/* Merges the changes of the table into the keys of RocksDB. */
struct merge {
	rocksdb_iterator_t *stored; /* it ends with the prefix */
	struct bytes prefix;
	kv_visit visit;
	void *context;
	bool is_over; /* visit() has returned false, or RocksDB has failed */
	char *error;
};

static struct bytes stored_key(const struct merge *m)
{
	size_t size;
	const char *at = rocksdb_iter_key(m->stored, &size);

	return bytes_of(at, size);
}

/* Visit the stored keys that are less than `end`; nullptr: all that are left. After
 * an error nothing more is visited, because a key may be missing. */
static void visit_stored(struct merge *m, const struct bytes *end)
{
	for (; rocksdb_iter_valid(m->stored); rocksdb_iter_next(m->stored)) {
		struct bytes key = stored_key(m);
		size_t size;
		const char *value = rocksdb_iter_value(m->stored, &size);

		if (end != nullptr && bytes_compare(key, *end) >= 0) {
			return;
		}
		if (!m->visit(m->context, key, bytes_of(value, size))) {
			m->is_over = true;
			return;
		}
	}
	rocksdb_iter_get_error(m->stored, &m->error);
	m->is_over = m->error != nullptr;
}

static bool visit_change(void *context, const struct key_change *c)
{
	struct merge *m = context;

	if (!bytes_starts_with(c->key, m->prefix)) {
		return false;
	}
	visit_stored(m, &c->key);
	if (!m->is_over && c->exists) {
		m->is_over = !m->visit(m->context, c->key, c->value);
	}
	if (!m->is_over && rocksdb_iter_valid(m->stored) &&
	    bytes_equal(stored_key(m), c->key)) {
		rocksdb_iter_next(m->stored);
	}
	return !m->is_over;
}

/* Append the lowest key above all that have the prefix, if there is one. */
static void find_end(struct bytes prefix, struct buffer *end)
{
	while (prefix.size > 0 && prefix.data[prefix.size - 1] == UINT8_MAX) {
		prefix.size--;
	}
	if (prefix.size > 0) {
		buffer_append_bytes(end, prefix);
		end->data[end->size - 1]++;
	}
}

/* Return options for an iterator that ends with the prefix. It then does not step
 * over the removed keys that follow, in search of one that exists. The options
 * borrow `end`. */
static rocksdb_readoptions_t *scan_options(const struct rocks_source *s,
					   struct bytes prefix,
					   struct buffer *end)
{
	rocksdb_readoptions_t *read = rocksdb_readoptions_create();

	find_end(prefix, end);
	if (end->size > 0) {
		rocksdb_readoptions_set_iterate_upper_bound(
			read, (const char *)end->data, end->size);
	}
	rocksdb_readoptions_set_snapshot(read, s->version.generation->snapshot);
	rocksdb_readoptions_set_fill_cache(read, !s->spares_cache);
	return read;
}

int rocks_scan(const struct rocks_source *s, struct bytes from,
	       struct bytes prefix, kv_visit visit, void *context)
{
	CLEANUP(buffer_deinit) struct buffer end = {};
	rocksdb_readoptions_t *read = scan_options(s, prefix, &end);
	struct merge m = {.stored = rocksdb_create_iterator(s->rocks->db, read),
			  .prefix = prefix,
			  .visit = visit,
			  .context = context};
	CLEANUP(buffer_deinit) struct buffer first =
		{}; /* visit() may change the caller's bytes */

	buffer_append_bytes(&first,
			    bytes_compare(from, prefix) < 0 ? prefix : from);
	rocksdb_iter_seek(m.stored, buffer_text(&first), first.size);
	(void)change_table_each(&s->version.changes, buffer_bytes(&first),
				visit_change, &m);
	if (!m.is_over) {
		visit_stored(&m, nullptr);
	}
	rocksdb_iter_destroy(m.stored);
	rocksdb_readoptions_destroy(read);
	return m.error == nullptr ? 0 : rocks_unreadable("scan", m.error);
}

/* --- The newest state ----------------------------------------------------- */

static struct rocks_source open_newest(struct kv_reader *r)
{
	return rocks_source_open(CONTAINER_OF(r, struct rocks, store.reader));
}

static int newest_get(struct kv_reader *r, struct bytes key,
		      struct buffer *value)
{
	struct rocks_source s = open_newest(r);
	int rc = rocks_get(&s, key, value);

	source_close(&s);
	return rc;
}

static int newest_scan(struct kv_reader *r, struct bytes from,
		       struct bytes prefix, kv_visit visit, void *context)
{
	struct rocks_source s = open_newest(r);
	int rc = rocks_scan(&s, from, prefix, visit, context);

	source_close(&s);
	return rc;
}

const struct kv_reader_ops rocks_newest = {newest_get, newest_scan};

/* --- Views ---------------------------------------------------------------- */

struct rocks_view {
	struct kv_view view;
	struct rocks_source source;
};

static struct rocks_view *view_of(struct kv_reader *r)
{
	return CONTAINER_OF(r, struct rocks_view, view.reader);
}

static int view_get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	return rocks_get(&view_of(r)->source, key, value);
}

static int view_scan(struct kv_reader *r, struct bytes from,
		     struct bytes prefix, kv_visit visit, void *context)
{
	return rocks_scan(&view_of(r)->source, from, prefix, visit, context);
}

static const struct kv_reader_ops view_reader = {view_get, view_scan};

static struct kv_view *view_open(struct store *s, bool spares_cache)
{
	struct rocks_view *v = mem_alloc(sizeof *v);

	v->view.reader.ops = &view_reader;
	v->source = rocks_source_open(rocks_of(s));
	v->source.spares_cache = spares_cache;
	return &v->view;
}

struct kv_view *rocks_view_open(struct store *s)
{
	return view_open(s, false);
}

struct kv_view *rocks_view_for_scan(struct store *s)
{
	return view_open(s, true);
}

void rocks_view_close(struct store *, struct kv_view *view)
{
	struct rocks_view *v = view_of(&view->reader);

	source_close(&v->source);
	mem_free(v);
}
