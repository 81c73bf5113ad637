/* SPDX-License-Identifier: Apache-2.0 */
/* store_read.c - reads the store on RocksDB: its newest state, and views. */
#include "base/mem.h"
#include "kv/store/store_internal.h"

struct rocks_view {
	struct kv_view view;
	struct rocks *rocks;
	const rocksdb_snapshot_t *snapshot;
	rocksdb_readoptions_t *read;
	bool spares_cache;
};

int rocks_take_value(char *found, size_t size, char *error,
		     struct buffer *value)
{
	if (error != NULL) {
		return rocks_unreadable("read", error);
	}
	if (found == NULL) {
		return STATUS_NOT_FOUND;
	}
	buffer_reset(value);
	buffer_append(value, found, size);
	rocksdb_free(found);
	return 0;
}

/* rocksdb_get() would copy the value up to two more times. */
static int get(struct rocks *r, rocksdb_readoptions_t *read, struct bytes key,
	       struct buffer *value)
{
	char *error = NULL;
	size_t size = 0;
	rocksdb_pinnableslice_t *found = rocksdb_get_pinned(
		r->db, read, (const char *)key.data, key.size, &error);
	const char *data;

	if (error != NULL) {
		return rocks_unreadable("read", error);
	}
	if (found == NULL) {
		return STATUS_NOT_FOUND;
	}
	data = rocksdb_pinnableslice_value(found, &size);
	buffer_reset(value);
	buffer_append(value, data, size);
	rocksdb_pinnableslice_destroy(found);
	return 0;
}

/* The iterator is given. */
static int visit_all(rocksdb_iterator_t *i, struct bytes from,
		     struct bytes prefix, kv_visit visit, void *context)
{
	char *error = NULL;

	if (bytes_compare(from, prefix) < 0) {
		from = prefix;
	}
	rocksdb_iter_seek(i, (const char *)from.data, from.size);
	while (rocksdb_iter_valid(i)) {
		size_t size;
		const char *at = rocksdb_iter_key(i, &size);
		struct bytes key = bytes_of(at, size);

		if (!bytes_starts_with(key, prefix)) {
			break;
		}
		at = rocksdb_iter_value(i, &size);
		if (!visit(context, key, bytes_of(at, size))) {
			break;
		}
		rocksdb_iter_next(i);
	}
	rocksdb_iter_get_error(i, &error);
	rocksdb_iter_destroy(i);
	return error == NULL ? 0 : rocks_unreadable("scan", error);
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

/* Without an upper bound, the iterator would step over all removed keys that
 * follow the prefix, in search of one that exists. */
int rocks_scan(struct rocks_source source, struct bytes from,
	       struct bytes prefix, kv_visit visit, void *context)
{
	rocksdb_readoptions_t *read = rocksdb_readoptions_create();
	struct buffer end = {0};
	rocksdb_iterator_t *i;
	int rc;

	find_end(prefix, &end);
	if (end.size > 0) {
		rocksdb_readoptions_set_iterate_upper_bound(
			read, (const char *)end.data, end.size);
	}
	rocksdb_readoptions_set_snapshot(read, source.snapshot);
	rocksdb_readoptions_set_fill_cache(read, !source.spares_cache);
	i = rocksdb_create_iterator(source.db, read);
	if (source.changes != NULL) {
		i = rocksdb_writebatch_wi_create_iterator_with_base(
			source.changes, i);
	}
	rc = visit_all(i, from, prefix, visit, context);
	rocksdb_readoptions_destroy(read);
	buffer_deinit(&end);
	return rc;
}

static struct rocks *newest_rocks(struct kv_reader *r)
{
	return CONTAINER_OF(r, struct rocks, store.reader);
}

static int newest_get(struct kv_reader *r, struct bytes key,
		      struct buffer *value)
{
	struct rocks *rocks = newest_rocks(r);

	return get(rocks, rocks->read, key, value);
}

static int newest_scan(struct kv_reader *r, struct bytes from,
		       struct bytes prefix, kv_visit visit, void *context)
{
	struct rocks_source source = {.db = newest_rocks(r)->db};

	return rocks_scan(source, from, prefix, visit, context);
}

const struct kv_reader_ops rocks_newest = {newest_get, newest_scan};

static int view_get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	struct rocks_view *v = CONTAINER_OF(r, struct rocks_view, view.reader);

	return get(v->rocks, v->read, key, value);
}

static int view_scan(struct kv_reader *r, struct bytes from,
		     struct bytes prefix, kv_visit visit, void *context)
{
	struct rocks_view *v = CONTAINER_OF(r, struct rocks_view, view.reader);
	struct rocks_source source = {.db = v->rocks->db,
				      .snapshot = v->snapshot,
				      .spares_cache = v->spares_cache};

	return rocks_scan(source, from, prefix, visit, context);
}

static const struct kv_reader_ops view_reader = {view_get, view_scan};

static struct kv_view *view_open(struct store *s, bool spares_cache)
{
	struct rocks *r = rocks_of(s);
	struct rocks_view *v = mem_zalloc(sizeof *v);

	v->view.reader.ops = &view_reader;
	v->rocks = r;
	v->snapshot = rocksdb_create_snapshot(r->db);
	v->read = rocksdb_readoptions_create();
	rocksdb_readoptions_set_snapshot(v->read, v->snapshot);
	v->spares_cache = spares_cache;
	rocksdb_readoptions_set_fill_cache(v->read, !spares_cache);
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

void rocks_view_close(struct store *s, struct kv_view *view)
{
	struct rocks_view *v = CONTAINER_OF(view, struct rocks_view, view);

	rocksdb_readoptions_destroy(v->read);
	rocksdb_release_snapshot(rocks_of(s)->db, v->snapshot);
	mem_free(v);
}
