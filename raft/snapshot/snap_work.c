/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/snapshot/snap_work.h"

#include <pthread.h>
#include <stdatomic.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/thread.h"

STAILQ_HEAD(job_list, snap_job);

struct snap_work {
	pthread_t thread;
	void (*ready)(void *context);
	void *context;
	atomic_bool stopping;
	atomic_uint_fast64_t steps;

	pthread_mutex_t mutex; /* for both lists */
	pthread_cond_t wake;
	struct job_list waiting;
	struct job_list ran;
};

static struct snap_job *next(struct snap_work *w)
{
	struct snap_job *job = nullptr;

	pthread_mutex_lock(&w->mutex);
	while (!atomic_load(&w->stopping) && STAILQ_EMPTY(&w->waiting)) {
		pthread_cond_wait(&w->wake, &w->mutex);
	}
	if (!atomic_load(&w->stopping)) {
		job = STAILQ_FIRST(&w->waiting);
		STAILQ_REMOVE_HEAD(&w->waiting, link);
	}
	pthread_mutex_unlock(&w->mutex);
	return job;
}

static void *run(void *context)
{
	struct snap_work *w = context;
	struct snap_job *job;

	while ((job = next(w)) != nullptr) {
		job->run(job);
		pthread_mutex_lock(&w->mutex);
		STAILQ_INSERT_TAIL(&w->ran, job, link);
		pthread_mutex_unlock(&w->mutex);
		w->ready(w->context);
	}
	return nullptr;
}

struct snap_work *snap_work_start(void (*ready)(void *context), void *context)
{
	struct snap_work *w = mem_zalloc(sizeof *w);

	w->ready = ready;
	w->context = context;
	STAILQ_INIT(&w->waiting);
	STAILQ_INIT(&w->ran);
	CHECK(pthread_mutex_init(&w->mutex, nullptr) == 0);
	CHECK(pthread_cond_init(&w->wake, nullptr) == 0);
	thread_start(&w->thread, "raftfs-snapshot", run, w);
	return w;
}

static void tell(struct job_list *list, bool ran)
{
	struct snap_job *job;

	while ((job = STAILQ_FIRST(list)) != nullptr) {
		STAILQ_REMOVE_HEAD(list, link);
		job->done(job, ran);
	}
}

void snap_work_stop(struct snap_work *w)
{
	pthread_mutex_lock(&w->mutex);
	atomic_store(&w->stopping, true);
	pthread_cond_signal(&w->wake);
	pthread_mutex_unlock(&w->mutex);
	pthread_join(w->thread, nullptr);

	tell(&w->ran, true);
	tell(&w->waiting, false);
	pthread_cond_destroy(&w->wake);
	pthread_mutex_destroy(&w->mutex);
	mem_free(w);
}

void snap_work_add(struct snap_work *w, struct snap_job *job)
{
	CHECK(!atomic_load(&w->stopping));
	pthread_mutex_lock(&w->mutex);
	STAILQ_INSERT_TAIL(&w->waiting, job, link);
	pthread_cond_signal(&w->wake);
	pthread_mutex_unlock(&w->mutex);
}

void snap_work_collect(struct snap_work *w)
{
	struct job_list list = STAILQ_HEAD_INITIALIZER(list);

	pthread_mutex_lock(&w->mutex);
	STAILQ_CONCAT(&list, &w->ran);
	pthread_mutex_unlock(&w->mutex);
	tell(&list, true);
}

bool snap_work_stopping(struct snap_work *w)
{
	atomic_fetch_add(&w->steps, 1);
	return atomic_load(&w->stopping);
}

uint64_t snap_work_steps(const struct snap_work *w)
{
	return atomic_load(&w->steps);
}
