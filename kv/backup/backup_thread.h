/* SPDX-License-Identifier: Apache-2.0 */
/* backup_thread.h - the thread of a backup in progress (backup.c). */
#ifndef KV_BACKUP_BACKUP_THREAD_H
#define KV_BACKUP_BACKUP_THREAD_H

#include <pthread.h>
#include <stdatomic.h>

#include "kv/backup/backup.h"

struct backup_thread {
	bool is_running; /* (lock) */
	/* Used only by the caller that begins a backup, and at close. */
	bool needs_join;
	pthread_t thread;
	atomic_bool cancelled;
	/* All below belong to the thread. Either path or take is NULL. */
	char *path;
	kv_backup_take take;
	kv_saved saved;
	void *context;
};

/* Wait for the thread of the last backup. */
void kv_backup_join(struct kv *kv);

#endif
