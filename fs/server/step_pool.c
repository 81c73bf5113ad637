/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/step_pool.h"

#include "base/check.h"
#include "base/thread.h"

/* Wait for a job. NULL: the pool stops. */
static struct step_job *take(struct step_pool *p)
{
	struct step_job *job;

	pthread_mutex_lock(&p->lock);
	while (STAILQ_EMPTY(&p->jobs) && !p->is_stopping) {
		pthread_cond_wait(&p->wake, &p->lock);
	}
	job = STAILQ_FIRST(&p->jobs);
	if (job != NULL) {
		STAILQ_REMOVE_HEAD(&p->jobs, link);
	}
	pthread_mutex_unlock(&p->lock);
	return job;
}

static void *work(void *context)
{
	struct step_job *job;

	while ((job = take(context)) != NULL) {
		job->run(job);
	}
	return NULL;
}

void step_pool_start(struct step_pool *p, const char *name, size_t thread_count)
{
	CHECK(thread_count <= STEP_POOL_THREADS_MAX);
	*p = (struct step_pool){.thread_count = thread_count};
	pthread_mutex_init(&p->lock, NULL);
	pthread_cond_init(&p->wake, NULL);
	STAILQ_INIT(&p->jobs);
	for (size_t i = 0; i < thread_count; i++) {
		thread_start(&p->threads[i], name, work, p);
	}
}

void step_pool_stop(struct step_pool *p)
{
	pthread_mutex_lock(&p->lock);
	p->is_stopping = true;
	pthread_cond_broadcast(&p->wake);
	pthread_mutex_unlock(&p->lock);
	for (size_t i = 0; i < p->thread_count; i++) {
		CHECK(pthread_join(p->threads[i], NULL) == 0);
	}
	pthread_cond_destroy(&p->wake);
	pthread_mutex_destroy(&p->lock);
}

void step_pool_submit(struct step_pool *p, struct step_job *job)
{
	pthread_mutex_lock(&p->lock);
	STAILQ_INSERT_TAIL(&p->jobs, job, link);
	pthread_cond_signal(&p->wake);
	pthread_mutex_unlock(&p->lock);
}
