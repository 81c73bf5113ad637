/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/log/preparer.h"

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/wait.h"

enum { PREPARE_RETRY_MS = 10000, PREPARER_NICE = 10 };

struct preparer {
	struct log *log;
	pthread_t thread;
	pthread_mutex_t mutex; /* for all below */
	pthread_cond_t changed;
	bool is_stopping;
	bool is_wanted; /* a spare segment */
};

/* Log a failure only once, until a call succeeds again. */
static bool prepare(struct preparer *p, bool failed_before)
{
	int rc = log_prepare(p->log);

	if (rc != 0 && !failed_before) {
		log_warn("cannot prepare the next log segment: %s",
			 disk_status_text(rc));
	}
	return rc != 0;
}

/* The mutex is held. */
static void rest(struct preparer *p)
{
	struct timespec when = wait_until(PREPARE_RETRY_MS);

	while (!p->is_stopping &&
	       pthread_cond_timedwait(&p->changed, &p->mutex, &when) == 0) {
	}
	p->is_wanted = true;
}

static void *run(void *context)
{
	struct preparer *p = context;
	bool failed = false;

	/* Only a hint to the scheduler, so an error does no harm. */
	(void)setpriority(PRIO_PROCESS, (id_t)gettid(), PREPARER_NICE);
	pthread_mutex_lock(&p->mutex);
	while (!p->is_stopping) {
		if (!p->is_wanted) {
			pthread_cond_wait(&p->changed, &p->mutex);
			continue;
		}
		p->is_wanted = false;
		pthread_mutex_unlock(&p->mutex);
		failed = prepare(p, failed);
		pthread_mutex_lock(&p->mutex);
		if (failed) {
			rest(p);
		}
	}
	pthread_mutex_unlock(&p->mutex);
	return nullptr;
}

struct preparer *preparer_start(struct log *log)
{
	struct preparer *p = mem_zalloc(sizeof *p);

	p->log = log;
	p->is_wanted = true;
	CHECK(pthread_mutex_init(&p->mutex, nullptr) == 0);
	wait_init(&p->changed);
	thread_start(&p->thread, "raftfs-prepare", run, p);
	return p;
}

void preparer_wake(struct preparer *p)
{
	pthread_mutex_lock(&p->mutex);
	p->is_wanted = true;
	pthread_cond_signal(&p->changed);
	pthread_mutex_unlock(&p->mutex);
}

void preparer_stop(struct preparer *p)
{
	pthread_mutex_lock(&p->mutex);
	p->is_stopping = true;
	pthread_cond_signal(&p->changed);
	pthread_mutex_unlock(&p->mutex);
	pthread_join(p->thread, nullptr);
	pthread_mutex_destroy(&p->mutex);
	pthread_cond_destroy(&p->changed);
	mem_free(p);
}
