/* SPDX-License-Identifier: Apache-2.0 */
/* store_erase.c - removes old values from the files of the store on RocksDB.
 *
 * RocksDB drops an old value when a compaction meets it together with a newer
 * one, and no view sees it. A table that was written while a view was open can
 * have both. So every table is rewritten, also those of the last level that
 * nothing overlaps. That is done for one range of keys at a time, which needs
 * little free space and can be ended in between.
 *
 * A compaction of a range goes down to the deepest level that has keys in it when
 * it begins. RocksDB's own compactions may meanwhile move a table below that. So
 * each range is chosen to have a table of the last level.
 *
 * RocksDB's C interface reports no error of a compaction. So the result is
 * verified in the directory: no table of before may be left.
 *
 * Single tables cannot be chosen: versions expire and chunks change their ids, so nobody
 * knows which tables have old values of a file. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/directory.h"
#include "kv/store/store_internal.h"

enum {
	RANGE_BYTES = 32 << 20, /* of the last level in one step */
	BOTTOMMOST_FORCE = 2,
};

struct erasing {
	struct rocks *r;
	char path[32]; /* it names the directory by its descriptor (ST5) */
	store_erase_pace pace;
	void *context;
	struct store_erasure progress;
	struct buffer from; /* the keys before this one are done */
	struct buffer to;   /* the last key of the step; empty: all keys */
};

static bool go_on(struct erasing *e, enum store_erase_phase phase)
{
	e->progress.phase = phase;
	return e->pace(e->context, &e->progress);
}

/* --- Views ---------------------------------------------------------------- */

static bool has_view_before(struct rocks *r, uint64_t sequence)
{
	return rocks_property(r, "rocksdb.oldest-snapshot-sequence") <
		       sequence &&
	       rocks_property(r, "rocksdb.num-snapshots") > 0;
}

static int await_views(struct erasing *e)
{
	uint64_t sequence = rocksdb_get_latest_sequence_number(e->r->db);

	while (has_view_before(e->r, sequence)) {
		if (!go_on(e, STORE_ERASE_VIEWS)) {
			return STATUS_ENDED;
		}
	}
	return 0;
}

/* --- Tables --------------------------------------------------------------- */

/* Return the number in a name such as "/000012.sst"; 0: it is no table. */
static uint64_t table_number(const char *name)
{
	char *end;
	uint64_t number = strtoull(name + strspn(name, "/"), &end, 10);

	return strcmp(end, ".sst") == 0 ? number : 0;
}

static uint64_t number_at(const rocksdb_livefiles_t *files, int i)
{
	return table_number(rocksdb_livefiles_name(files, i));
}

static uint64_t newest_table(struct rocks *r)
{
	const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
	uint64_t newest = 0;

	for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
		newest = MAX(newest, number_at(files, i));
	}
	rocksdb_livefiles_destroy(files);
	return newest;
}

/* Choose e->to, and measure the progress. Return whether a level below 0 has
 * tables. They are listed by level, and from level 1 on in the order of their
 * keys. */
static bool plan_step(struct erasing *e)
{
	const rocksdb_livefiles_t *files = rocksdb_livefiles(e->r->db);
	int count = rocksdb_livefiles_count(files);
	int level = count > 0 ? rocksdb_livefiles_level(files, count - 1) : 0;
	uint64_t step_bytes = 0;

	buffer_reset(&e->to);
	e->progress.done_bytes = 0;
	e->progress.total_bytes = 0;
	for (int i = 0; i < count; i++) {
		uint64_t bytes = rocksdb_livefiles_size(files, i);
		size_t size;
		const char *last =
			rocksdb_livefiles_largestkey(files, i, &size);

		e->progress.total_bytes += bytes;
		if (bytes_compare(bytes_of(last, size),
				  buffer_bytes(&e->from)) < 0) {
			e->progress.done_bytes += bytes;
		} else if (e->to.size == 0 && level > 0 &&
			   rocksdb_livefiles_level(files, i) == level) {
			step_bytes += bytes;
			if (step_bytes >= RANGE_BYTES && i < count - 1) {
				buffer_append(&e->to, last, size);
			}
		}
	}
	rocksdb_livefiles_destroy(files);
	return level > 0;
}

static int check_space(const struct erasing *e)
{
	uint64_t unused;
	uint64_t total;
	int rc = directory_space(e->path, &unused, &total);

	if (rc == 0 &&
	    unused < MIN(e->progress.total_bytes, ROCKS_COMPACTION_BYTES_MAX) +
			     e->r->store.ops->need(&e->r->store)) {
		return STATUS_NO_SPACE;
	}
	return rc;
}

static const char *key_or_null(const struct buffer *key)
{
	return key->size > 0 ? (const char *)key->data : nullptr;
}

static int compact_step(struct erasing *e)
{
	struct store *s = &e->r->store;
	rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();
	uint64_t failures = s->ops->failures(s);

	rocksdb_compactoptions_set_exclusive_manual_compaction(options, 1);
	rocksdb_compactoptions_set_bottommost_level_compaction(
		options, BOTTOMMOST_FORCE);
	rocksdb_compact_range_opt(e->r->db, options, key_or_null(&e->from),
				  e->from.size, key_or_null(&e->to),
				  e->to.size);
	rocksdb_compactoptions_destroy(options);
	return s->ops->failures(s) == failures ? 0 : STATUS_IO;
}

static int rewrite_tables(struct erasing *e)
{
	int rc;

	do {
		bool has_last_level = plan_step(e);

		rc = go_on(e, STORE_ERASE_TABLES) ? check_space(e)
						  : STATUS_ENDED;
		if (rc == 0 && !has_last_level) {
			rc = compact_step(e); /* this fills the last level */
		}
		if (rc == 0) {
			rc = compact_step(e);
		}
		buffer_reset(&e->from);
		buffer_append_bytes(&e->from, buffer_bytes(&e->to));
		buffer_append(&e->from, "", 1);
	} while (rc == 0 && e->to.size > 0);
	e->progress.done_bytes = e->progress.total_bytes;
	return rc;
}

/* --- The result ----------------------------------------------------------- */

struct leftovers {
	const rocksdb_livefiles_t *files;
	uint64_t old_max;  /* no table up to this number may be left, ... */
	uint64_t dead_max; /* ... nor one up to this that is not in use */
};

static int check_name(void *context, const char *name)
{
	const struct leftovers *l = context;
	uint64_t number = table_number(name);

	if (number == 0 || number > l->dead_max) {
		return 0;
	}
	for (int i = 0; i < rocksdb_livefiles_count(l->files); i++) {
		if (number_at(l->files, i) == number) {
			return number <= l->old_max ? STATUS_IO : 0;
		}
	}
	return STATUS_BUSY;
}

/* A table that was rewritten is removed when no scan reads it any more, and no
 * checkpoint is being made. */
static int await_removal(struct erasing *e, uint64_t old_max)
{
	struct leftovers l = {.old_max = old_max,
			      .dead_max = MAX(old_max, newest_table(e->r))};
	int rc;

	do {
		l.files = rocksdb_livefiles(e->r->db);
		rc = directory_list(e->path, check_name, &l);
		rocksdb_livefiles_destroy(l.files);
	} while (rc == STATUS_BUSY && go_on(e, STORE_ERASE_FILES));
	if (rc == 0) {
		rc = directory_sync(e->path);
	}
	return rc == STATUS_BUSY ? STATUS_ENDED : rc;
}

int rocks_erase(struct store *s, store_erase_pace pace, void *context)
{
	struct erasing e = {.r = rocks_of(s), .pace = pace, .context = context};
	uint64_t old_max = 0;
	int rc;

	snprintf(e.path, sizeof e.path, "%s%d", rocks_directory,
		 e.r->directory);
	/* Older views are then those with an older snapshot. */
	rc = rocks_write_back(e.r);
	if (rc == 0) {
		rc = await_views(&e);
	}
	if (rc == 0) {
		rc = check_space(&e);
	}
	if (rc == 0) {
		rc = s->ops->flush(s);
	}
	if (rc == 0) {
		old_max = newest_table(e.r);
		rc = rewrite_tables(&e);
	}
	buffer_deinit(&e.from);
	buffer_deinit(&e.to);
	return rc == 0 ? await_removal(&e, old_max) : rc;
}
