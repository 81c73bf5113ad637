/* SPDX-License-Identifier: Apache-2.0 */
/* backup_thread.h - the thread of a backup in progress (backup.c). */
#ifndef KV_BACKUP_BACKUP_THREAD_H
#define KV_BACKUP_BACKUP_THREAD_H

#include <pthread.h>
#include <stdatomic.h>

#include "kv/backup/backup.h"

/* Either path, which is owned, or take is nullptr. */
struct backup_request {
	char *path;
	kv_backup_take take;
	kv_saved saved;
	void *context;
};

/* The thread of a request that waits for the backup in progress. */
struct backup_waiter {
	atomic_bool is_waiting;
	bool is_cancelled; /* (lock) */
	bool needs_join;   /* (lock), and at close */
	pthread_t thread;
	struct backup_request request;
};

struct backup_thread {
	bool is_running;     /* (lock) */
	const void *context; /* (lock) of the request that runs */
	/* Used only by the caller that begins a backup, and at close. */
	bool needs_join;
	pthread_t thread;
	atomic_bool cancelled;
	struct backup_request request; /* belongs to the thread */
	struct backup_waiter waiter;
};

/* Wait for the threads of the last backup. */
void kv_backup_join(struct kv *kv);

#endif
