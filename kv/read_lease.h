/* SPDX-License-Identifier: Apache-2.0 */
/* read_lease.h - which reads this node's read lease covers (raft/core/extensions/read_lease.h).
 *
 * An entry that this node has appended may be visible on other nodes before it
 * is applied here. So the lease covers a read only if no such entry changes one
 * of its cache keys. The machine names the cache keys of each entry
 * (machine.h).
 *
 * For each cache key the index of the last such entry is kept. Keys share the
 * slots of a fixed table, so nothing is ever removed. A collision, or an entry
 * that was truncated, only makes a read ask the leader.
 *
 * While an entry that may end a session is not applied, no read is covered. To
 * except ordinary files would save no round trip, because the entry may change
 * any directory of their paths. */
#ifndef KV_READ_LEASE_H
#define KV_READ_LEASE_H

#include <pthread.h>
#include <stdatomic.h>

#include "kv/kv.h"
#include "raft/log/entry.h"

enum {
	KV_READ_LEASE_CACHE_KEYS = 4096,
	KV_READ_LEASE_IDLE_MS =
		2000, /* no lease is wanted so long after a read */
};

/* Callbacks of the node write the indexes, and any thread reads them. */
struct kv_read_lease {
	_Atomic uint64_t last;	  /* of the log */
	_Atomic uint64_t unknown; /* entries up to here may change anything */
	_Atomic uint64_t changed[KV_READ_LEASE_CACHE_KEYS];
	_Atomic uint64_t read_ms; /* of the last fresh read; 0: none */
	atomic_bool is_declined;  /* kv_prepare_exit() */
	/* Protects `cache`; held while it is called. */
	pthread_mutex_t lock;
	const struct kv_cache *cache;
};

void kv_read_lease_init(struct kv_read_lease *l);
void kv_read_lease_deinit(struct kv_read_lease *l);
void kv_read_lease_start(struct kv *kv); /* just before node_start() */
void kv_read_lease_use(struct kv *kv);	 /* a fresh read arrives */
/* A snapshot that ends at index is about to replace the state and the log. */
void kv_read_lease_on_load(struct kv *kv, uint64_t index);
/* Does the lease cover every read of the applied state? */
bool kv_read_lease_covers_all(struct kv *kv);

/* On the event loop; context is kv. */
void kv_read_lease_tick(struct kv *kv, uint64_t now_ms);
void kv_read_lease_on_appended(void *context, struct entry *const *entries,
			       size_t count);
bool kv_read_lease_has_revoked(void *context);

#endif
