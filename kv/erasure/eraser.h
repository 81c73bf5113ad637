/* SPDX-License-Identifier: Apache-2.0 */
/* eraser.h - erases from this node's disk what the machine has forgotten.
 *
 * The duty is part of the replicated state (machine.h, struct kv_forgotten), so
 * it reaches every member, however long that was away. When `freed` rises, the
 * store rewrites its tables, and the node cuts its log and removes old snapshots
 * (raft/node/erasure.h). The state file then records the index as erased. After
 * a crash before that, the work is repeated.
 *
 *   EZ1  One pass over the tables serves all requests that were freed before it
 *        began. Its thread is started by the first request.
 *   EZ2  A snapshot or a backup copies the tables, so it waits for that pass.
 *   EZ3  Only a leader with a quorum can free a request, and it may need the
 *        very member that waits for a snapshot. So EZ2 waits for `freed` only
 *        for a limited time. After that, a pass erases what has left the state,
 *        and the copy is made with a warning. Otherwise one open file could stop
 *        every repair.
 *   EZ4  Nothing is known about the tables of an installed snapshot, so they
 *        are rewritten if anything was ever forgotten. */
#ifndef KV_ERASURE_ERASER_H
#define KV_ERASURE_ERASER_H

#include <pthread.h>
#include <stdatomic.h>

#include "kv/erasure/erasure.h"
#include "kv/status/status.h"

enum {
	/* EZ3: the time allowed, besides that of a session and of an orphan. */
	ERASER_FREEING_MS = 10000,
	ERASER_NO_LEADER_MS = 5000, /* EZ3, while no leader is heard */
	ERASER_LOOK_MS = 100,
	ERASER_RETRY_MS = 10000,
	ERASER_REST_MS = 2000, /* between two steps of a pass at most */
};

/* All fields are (lock) unless marked. */
struct eraser {
	pthread_t thread;
	bool has_thread; /* (maintenance) */
	pthread_cond_t wake;

	/* Only the applier changes it, which may therefore always read it. */
	struct kv_forgotten forgotten;
	uint64_t freeing_ms; /* since when `freed` is awaited */
	/* `forgotten` at the start of the last complete pass. */
	struct kv_forgotten tables;
	uint64_t erased;   /* as in the state file */
	uint64_t installs; /* of snapshots */

	uint64_t demanded; /* EZ3: a request that must get a pass unfreed */
	uint64_t asked_ms; /* when a copy last had to wait */
	/* tables.freed when the last backup was allowed, and its warning. */
	uint64_t backup_erased;
	const char *backup_warning;

	/* Of the pass that runs or has failed; otherwise the phase is 0. */
	struct kv_erasure_report pass;
	uint64_t retry_ms;
	bool has_damaged;

	LIST_HEAD(, kv_erasure) polls; /* erasure_poll.c */
	atomic_bool has_polls;	       /* read without the lock */
};

/* --- eraser.c; no lock may be held ---------------------------------------- */

/* The state was opened, and the log applied to it. No thread may run. */
void eraser_on_opened(struct kv *kv);
/* For the applier, before it publishes the new index. */
void eraser_on_applied(struct kv *kv);
void eraser_on_installed(struct kv *kv);
/* On the maintenance thread: start the thread if there is work for it. */
void eraser_watch(struct kv *kv);
/* After kv->stopping is set and the maintenance thread has exited. */
void eraser_join(struct kv *kv);

/* node_client.may_snapshot and .flush; context is kv. */
bool eraser_may_snapshot(void *context, uint64_t index, uint64_t *erased);
void eraser_on_flush(void *context);
/* EZ2, on the thread of a backup. On failure text receives one line.
 * STATUS_INTERRUPTED: it was canceled. STATUS_NO_SPACE, STATUS_IO: the tables
 * cannot be rewritten. */
[[nodiscard]] int eraser_await_backup(struct kv *kv,
				      const atomic_bool *is_canceled,
				      struct buffer *text);

/* Return how far this node is with the request of this index. */
struct kv_erasure_report eraser_report(struct kv *kv, uint64_t index);
/* Set status->erasure, after status->repaired_s. This needs the lock. */
void eraser_status(const struct eraser *e, struct kv_status *status);

/* --- erasure_poll.c; on the event loop ------------------------------------ */

/* False: the message is not about an erasure. */
bool erasure_poll_receive(struct kv *kv, uint64_t from, struct bytes message);
void erasure_poll_tick(struct kv *kv, uint64_t now_ms);

#endif
