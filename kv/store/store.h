/* SPDX-License-Identifier: Apache-2.0 */
/* store.h - the ordered map on disk, or in memory for simulations.
 *
 * The replicated state is in one store. A commit is atomic, but durable only
 * after a flush: the Raft log serves as write-ahead log. After a crash the
 * store has a prefix of the committed batches, which includes at least
 * everything up to the last flush.
 *
 * Only the applier writes. Any thread may read: store->reader is the
 * newest state, a view is a frozen one, and both are thread-safe. */
#ifndef KV_STORE_STORE_H
#define KV_STORE_STORE_H

#include "kv/store/batch.h"

struct kv_view {
	struct kv_reader reader;
};

struct store {
	struct kv_reader reader; /* newest committed state; any thread */
	const struct store_ops *ops;
};

/* Called after so many bytes were read. It may sleep. Return false to stop. */
typedef bool (*store_pace)(void *context, size_t bytes);

enum store_erase_phase {
	STORE_ERASE_VIEWS,  /* it waits until older views are closed */
	STORE_ERASE_TABLES, /* it is about to rewrite a part of the tables */
	STORE_ERASE_FILES,  /* it waits until old files are no longer read */
};

struct store_erasure {
	enum store_erase_phase phase;
	uint64_t done_bytes;
	uint64_t total_bytes;
};

/* Called before each step of erase(). While that waits, it must sleep a little.
 * Return false to stop. */
typedef bool (*store_erase_pace)(void *context, const struct store_erasure *e);

struct store_ops {
	struct kv_view *(*view)(struct store *s);
	/* Return a view for reading everything once. What it reads does not
	 * displace what the store has cached. */
	struct kv_view *(*view_for_scan)(struct store *s);
	void (*view_close)(struct store *s, struct kv_view *v);
	/* Begin a batch; there is at most one at a time. kv_notify() calls
	 * `notify`. */
	struct kv_batch *(*begin)(struct store *s,
				  void (*notify)(void *context,
						 struct bytes notification),
				  void *context);
	int (*commit)(struct store *s, struct kv_batch *b); /* frees b */
	void (*abort)(struct store *s, struct kv_batch *b); /* frees b */
	/* Make all commits durable. If a thousand keys or more were removed,
	 * the store's own threads give their space back soon after. What a view
	 * has held meanwhile may stay until a later change is flushed. */
	int (*flush)(struct store *s);
	/* Copy the newest state, or a later one, to `directory`, which must not
	 * exist. The copy is a store of its own. It is durable on return, and
	 * so is its name. Any thread may call this at any time. After an error
	 * (STATUS_EXISTS, STATUS_NO_SPACE, STATUS_IO, ...) nothing is left of
	 * the copy. */
	int (*checkpoint)(struct store *s, const char *directory);
	/* Give back the space of everything that was removed. This works in
	 * pieces, so that it needs little space itself, and is for a disk that
	 * is nearly full. Blocks for seconds; any thread. */
	void (*shrink)(struct store *s);
	/* Remove from the store's files all values that were removed or
	 * replaced before this call. Keys may remain. This rewrites the whole
	 * store in pieces, while it is read and changed. One thread at a time.
	 * STATUS_ENDED: pace() has returned false.
	 * STATUS_NO_SPACE, STATUS_IO, ...: it may be tried again. */
	int (*erase)(struct store *s, store_erase_pace pace, void *context);
	/* Verify the checksums of all files that the store needs, as they are
	 * on the disk, whatever is cached. Any thread may call this at any
	 * time. pace may be nullptr.
	 * STATUS_CORRUPT: a file is damaged or missing; the log names it.
	 * STATUS_ENDED: pace() has returned false.
	 * STATUS_IO: a file cannot be read now, which is no sign of damage. */
	int (*scrub)(struct store *s, store_pace pace, void *context);
	/* Return how often the store's own threads have failed since it was
	 * opened, for example for lack of space. They try again about once a
	 * second. */
	uint64_t (*failures)(struct store *s);
	/* Close the store and open it again. This is for a store that keeps
	 * failing, because it may hold on to an error whose cause is gone.
	 * Everything committed is durable then. Blocks, and if there is no
	 * space to open it, waits until there is. No other call, view or batch
	 * may be in use.
	 * STATUS_BUSY: the store knows that it is in use.
	 * STATUS_NO_SPACE, STATUS_IO, ...: nothing has changed. */
	int (*reopen)(struct store *s);
	uint64_t (*bytes)(struct store *s); /* approximate size on disk */
	/* Return the free space that a flush would need now, with some
	 * more for the store's own files. With less, nothing should be
	 * committed. */
	uint64_t (*need)(struct store *s);
	/* Do so many bytes of changes still fit into memory? They can then be
	 * committed without any free space on the disk. */
	bool (*fits)(struct store *s, uint64_t bytes);
	/* What was not flushed is lost. */
	void (*close)(struct store *s);
};

/* Open the RocksDB database in the directory `path`, which is created if
 * missing. It has one column family and no write-ahead log. On failure problem
 * receives one line for the user.
 * STATUS_CORRUPT: it does not open or fails its checks.
 * STATUS_VERSION: a newer RocksDB wrote it.
 * STATUS_BUSY: another process has locked it.
 * STATUS_IO, STATUS_NO_SPACE, STATUS_DENIED: the directory cannot be used. */
[[nodiscard]] int store_open_rocksdb(const char *path, struct store **store,
				     struct buffer *problem);
/* Open a checkpoint for reading only. Nothing in the directory is changed. Only
 * views, scrub and close may be used. STATUS_CORRUPT: it does not open.
 * STATUS_VERSION: a newer RocksDB wrote it. */
[[nodiscard]] int store_peek_rocksdb(const char *path, struct store **store,
				     struct buffer *problem);

#endif
