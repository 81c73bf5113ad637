/* SPDX-License-Identifier: Apache-2.0 */
/* step_pool.h - threads that run the steps of calls, in the order of their
 * arrival.
 *
 * libuv's own pool would not do: it also resolves the names of peers, so a long
 * command and a slow resolver would delay each other. */
#ifndef FS_SERVER_STEP_POOL_H
#define FS_SERVER_STEP_POOL_H

#include <pthread.h>
#include <stdbool.h>
#include <sys/queue.h>

enum { STEP_POOL_THREADS_MAX = 4 };

/* It is lent from step_pool_submit() until run() is called. */
struct step_job {
	void (*run)(struct step_job *job);
	STAILQ_ENTRY(step_job) link;
};

struct step_pool {
	pthread_t threads[STEP_POOL_THREADS_MAX];
	size_t thread_count;
	pthread_mutex_t lock; /* protects what follows */
	pthread_cond_t wake;
	STAILQ_HEAD(, step_job) jobs;
	bool is_stopping;
};

/* name: that of the threads. */
void step_pool_start(struct step_pool *p, const char *name,
		     size_t thread_count);
void step_pool_stop(struct step_pool *p); /* blocks until all jobs have run */

void step_pool_submit(struct step_pool *p, struct step_job *job);

#endif
