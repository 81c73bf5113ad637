/* SPDX-License-Identifier: Apache-2.0 */
/* memstore.h - an ordered in-memory store for tests and simulations.
 *
 * It keeps the whole contract of kv/store/store.h, including durability: unflushed
 * commits are lost by memstore_crash(), and by closing and reopening. A memdisk
 * holds the data that outlives a store. Only one store at a time may be open on
 * it. */
#ifndef TESTS_LIB_FAKES_MEMSTORE_H
#define TESTS_LIB_FAKES_MEMSTORE_H

#include "kv/store/store.h"

struct memdisk;

struct memdisk *memdisk_new(void);
/* d may be nullptr. No store may be open on it. */
void memdisk_free(struct memdisk *d);

/* Return a new disk with the data that is durable on d now. */
struct memdisk *memdisk_copy(const struct memdisk *d);

/* Make d remember each commit since the last flush, because a crash may keep
 * more than was flushed. Call this before a store is opened on d. */
void memdisk_remember(struct memdisk *d);
size_t memdisk_unflushed(const struct memdisk *d); /* counts those commits */
/* Abandon the store on d, whatever it was doing. It must not be closed
 * afterwards. The flushed state and the next `kept` commits become durable. */
void memdisk_crash(struct memdisk *d, size_t kept);

/* Load a checkpoint into a new disk, which the caller owns. The store's
 * `checkpoint` operation writes such files through disk_system().
 * STATUS_NOT_FOUND: the directory holds no checkpoint.
 * STATUS_CORRUPT: the checkpoint is damaged. */
[[nodiscard]] int memdisk_load(const char *directory, struct memdisk **disk);
/* This implements the store's `checkpoint` operation. */
[[nodiscard]] int memstore_checkpoint(struct store *s, const char *directory);

/* If disk is nullptr, the store gets a private one that is freed at close. */
struct store *memstore_open(struct memdisk *disk);

/* Forget everything committed after the last flush, as a power cut does. No
 * batch is open; views stay valid. */
void memstore_crash(struct store *s);

/* The nth commit or flush from now (1: the next) and all later ones fail with
 * STATUS_IO; 0: none does. */
void memstore_fail(struct store *s, unsigned nth);
/* Make the next `count` commits and flushes fail with STATUS_NO_SPACE. Such a
 * commit changes nothing. Any thread may call. */
void memstore_fill(struct store *s, unsigned count);

/* While strained, the store's failure count rises each time it is queried. Any
 * thread may call. */
void memstore_strain(struct store *s, bool strained);

/* Return how often the failure count has been queried. Any thread may call. */
unsigned memstore_failure_queries(struct store *s);
unsigned memstore_reopened(struct store *s); /* the number of reopenings */
unsigned memstore_shrunk(struct store *s);   /* how often shrink was called */

/* Return a hash of the content that does not depend on its history. The key
 * `without` is left out if it exists. r must belong to a memstore, or to a view
 * or batch of one. The call is cheap. */
uint64_t memstore_hash(struct kv_reader *r, struct bytes without);

#endif
