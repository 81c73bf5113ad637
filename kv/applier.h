/* SPDX-License-Identifier: Apache-2.0 */
/* applier.h - applies committed entries to the store, and reports the results.
 *
 * One thread at a time is the applier. Normally that is the node's thread that
 * delivers the entries. The apply thread takes over what may wait for long:
 * entries for which the disk has no space, those behind them, and snapshots.
 *
 * After a batch is committed, the order is: watchers get its notifications, the
 * applied index is published, proposals and barriers are answered, and the node
 * is told. */
#ifndef KV_APPLIER_H
#define KV_APPLIER_H

#include <pthread.h>

#include "raft/log/entry.h"

/* Entries that are committed and not yet applied. */
struct kv_queue {
	struct entry **entries;
	size_t start; /* of the oldest */
	size_t count;
	size_t capacity;
};

struct apply_thread {
	pthread_t thread;
	pthread_cond_t wake;
	pthread_cond_t installed; /* signaled when `install` is done */

	/* (lock): all below. */
	bool has_applier; /* this thread or the node's is the applier now */
	struct kv_queue queue;
	struct kv_install *install; /* a snapshot that waits; nullptr: none */
};

struct kv;

void kv_queue_deinit(struct kv_queue *q);
void *kv_apply_main(void *kv);
/* node_client.commit; context is kv. */
void kv_on_commit(void *context, struct entry **entries, size_t count);

#endif
