/* SPDX-License-Identifier: Apache-2.0 */
/* write_back.h - keeps the latest commits in a table in front of RocksDB.
 *
 * Nearly every entry rewrites the same few keys: its session, the counters, the
 * head of the journal. RocksDB would store each of these values, and search them
 * again. So commits only change a table in memory, which is written back when it is
 * full. A generation is the time between two such writes.
 *
 *     begin()      a version: the newest table, on a snapshot of RocksDB
 *        |         kv_put() changes a private copy of the table
 *        v
 *     commit() --- the table has space ---> it becomes the newest
 *        |
 *        `-------- it is full ------------> one write to RocksDB, then a new
 *                                           generation with an empty table
 *
 *   WB1  A committed version never changes, and reading it waits for no write.
 *   WB2  RocksDB is changed only here, by one atomic write of a whole table. So it
 *        always has a prefix of the commits (store_internal.h, ST1).
 *   WB3  A write that fails changes nothing. Earlier commits stay in the table, and
 *        only the commit that needed the write is refused.
 *   WB4  A committed table has at most WRITE_BACK_KEYS_MAX keys. That bounds the
 *        pause of a write-back, and the removed keys that a scan passes in it. A
 *        larger table would need a thread of its own, and save little more.
 *   WB5  A version keeps at most one arena alive (change_table.h, CT3), however
 *        long it is used, and however much is committed meanwhile.
 *   WB6  The snapshot of the newest generation is RocksDB's newest state. So it
 *        keeps no old value in the files.
 *
 * Any thread may call these functions, but there is one batch at a time. */
#ifndef KV_STORE_WRITE_BACK_H
#define KV_STORE_WRITE_BACK_H

#include <rocksdb/c.h>
#include <stdatomic.h>

#include "kv/store/change_table.h"
#include "kv/store/read_cache.h"

#define WRITE_BUFFER_PROPERTY "rocksdb.cur-size-active-mem-table"

enum {
	/* A write-back takes about 3 microseconds a key. After so many keys, that is
	 * not felt beside the commit of a single entry. */
	WRITE_BACK_KEYS = 128,
	/* A table that has had fewer commits than this may grow further. Its batches
	 * are large, so their callers wait longer anyway, and more keys are in use
	 * at a time. */
	WRITE_BACK_COMMITS = 16,
	WRITE_BACK_KEYS_MAX = 512,
};

struct generation {
	atomic_uint references; /* of versions */
	uint64_t number;	/* for the cache */
	/* Of RocksDB's write buffer when it began. A flush may have emptied that. */
	uint64_t buffered_bytes;
	unsigned commits; /* so far; for the writer only */
	const rocksdb_snapshot_t *snapshot;
	rocksdb_readoptions_t *read;	     /* reads the snapshot */
	rocksdb_readoptions_t *read_sparing; /* and caches no blocks */
	struct change_arena arena;	     /* of its tables */
};

/* The whole store after some commit, or within a batch. */
struct store_version {
	struct generation *generation;
	struct change_table changes; /* on top of the generation's snapshot */
};

struct write_back {
	rocksdb_t *db;
	rocksdb_writeoptions_t *write;
	/* Held for a commit and for a write. Its holder may read `newest`. */
	pthread_mutex_t writing;
	rocksdb_writebatch_t *outgoing; /* (writing) empty between two writes */
	pthread_mutex_t lock;		/* held briefly, for `newest` */
	struct store_version newest;
	struct read_cache cache;
};

/* db and write are lent until write_back_deinit(). No version may be in use then.
 * What was not written back is lost. */
void write_back_init(struct write_back *w, rocksdb_t *db,
		     rocksdb_writeoptions_t *write);
void write_back_deinit(struct write_back *w);

/* Return the newest version, to be given to write_back_release(). */
struct store_version write_back_acquire(struct write_back *w);
void write_back_release(struct write_back *w, struct store_version *v);

/* A batch is a version that the writer has acquired and changes. Both of these
 * release it. On failure return RocksDB's message, which the caller frees. */
char *write_back_commit(struct write_back *w, struct store_version *batch);
void write_back_abort(struct write_back *w, struct store_version *batch);

/* Write all commits to RocksDB. A batch may be open. Errors as above. */
char *write_back_now(struct write_back *w);
/* Return about how much memory of RocksDB that would take. */
uint64_t write_back_bytes(struct write_back *w);

#endif
