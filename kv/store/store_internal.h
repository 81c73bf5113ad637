/* SPDX-License-Identifier: Apache-2.0 */
/* store_internal.h - the store on RocksDB, for the files that implement it.
 *
 *   ST1  There is one column family and no write-ahead log. After a crash the
 *        database has a prefix of the committed batches, never a part of one.
 *   ST2  The database is opened only after the daemon has forked, because its
 *        background threads do not survive a fork.
 *   ST3  The store seldom meets a full disk. Callers respect need(), and the
 *        write buffers are a small part of the disk, less than the node's
 *        reserve.
 *   ST4  A message of RocksDB may contain paths. It is only written to the log
 *        and to the line for the user who starts the daemon.
 *   ST5  RocksDB refers to the directory by its descriptor. So another daemon's
 *        state that gets the same path later is not touched. */
#ifndef KV_STORE_STORE_INTERNAL_H
#define KV_STORE_STORE_INTERNAL_H

#include <pthread.h>
#include <rocksdb/c.h>

#include "kv/store/store.h"
#include "kv/store/write_back.h"

/* The free space that a compaction of the largest size needs. */
enum { ROCKS_COMPACTION_BYTES_MAX = 128 << 20 };

struct rocks {
	struct store store;
	rocksdb_t *db;
	rocksdb_options_t *options;
	rocksdb_writeoptions_t *write;
	int directory;		      /* locked, unless it is only read */
	bool batch_open;	      /* there is a batch in progress */
	struct write_back write_back; /* while db is open */
};

static inline struct rocks *rocks_of(struct store *s)
{
	return CONTAINER_OF(s, struct rocks, store);
}

/* store_rocksdb.c: return a numeric property of the database; 0: unknown. */
uint64_t rocks_property(struct rocks *r, const char *name);

/* As rocks_failure(), for a write or a flush. Damage that a compaction has met
 * stops all of these, and would do so again after each open. So it is recorded
 * in the directory, and a database with that record is opened without
 * compactions. All but the damaged blocks can then be read. */
int rocks_stopped(struct rocks *r, const char *what, char *error);

/* Write all commits to RocksDB, where they are not durable yet. */
[[nodiscard]] int rocks_write_back(struct rocks *r);

/* store_erase.c: the operation of store_ops. */
int rocks_erase(struct store *s, store_erase_pace pace, void *context);

/* store_status.c: return the status that an error of RocksDB means. */
int rocks_status(const char *error);
/* The same for a database that was only read. A file that is missing or cannot
 * be read counts as damage there. */
int rocks_status_of_read(const char *error);
/* Leave only the names of the files in the text. */
void rocks_shorten_paths(char *error);
/* Log the error after "state database: WHAT failed", free it and return its
 * status. rocks_unreadable() is for a database that was only read. */
int rocks_failure(const char *what, char *error);
int rocks_unreadable(const char *what, char *error);

/* store_options.c: return the options for a database at path, to be destroyed
 * by the caller. */
rocksdb_options_t *rocks_options_new(const char *path);

/* store_read.c */
/* The operations of rocks.store.reader. */
extern const struct kv_reader_ops rocks_newest;
struct kv_view *rocks_view_open(struct store *s);
struct kv_view *rocks_view_for_scan(struct store *s);
void rocks_view_close(struct store *s, struct kv_view *view);
/* What a reader reads. */
struct rocks_source {
	struct rocks *rocks;
	struct store_version version;
	bool spares_cache; /* what is read is not cached */
};
/* Acquire the newest version. */
struct rocks_source rocks_source_open(struct rocks *r);
/* As kv_get() and kv_scan(). */
int rocks_get(const struct rocks_source *s, struct bytes key,
	      struct buffer *value);
int rocks_scan(const struct rocks_source *s, struct bytes from,
	       struct bytes prefix, kv_visit visit, void *context);

/* store_batch.c: operations of store_ops. */
struct kv_batch *rocks_begin(struct store *s,
			     void (*notify)(void *context,
					    struct bytes notification),
			     void *context);
int rocks_commit(struct store *s, struct kv_batch *batch);
void rocks_abort(struct store *s, struct kv_batch *batch);

/* store_scrub.c: an operation of store_ops. */
int rocks_scrub(struct store *s, store_pace pace, void *context);

/* store_system.c: the prefix of the path under which RocksDB knows its
 * directory. The descriptor follows it. */
extern const char rocks_directory[];

#endif
