/* SPDX-License-Identifier: Apache-2.0 */
#include "base/workers.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/thread.h"
#include "base/wait.h"

/* Move the work that is due to `ready`. Return the ms until more is due, or 0
 * if the queue is empty. The lock is held. */
static uint64_t take_due(struct workers *w, struct work_queue *queue)
{
	struct work *work;

	while ((work = STAILQ_FIRST(queue)) != nullptr) {
		uint64_t now_ms = clock_ms();

		if (work->due_ms > now_ms) {
			return work->due_ms - now_ms;
		}
		STAILQ_REMOVE_HEAD(queue, link);
		STAILQ_INSERT_TAIL(&w->ready, work, link);
	}
	return 0;
}

static void *run_worker(void *context)
{
	struct workers *w = context;

	pthread_mutex_lock(&w->lock);
	for (;;) {
		uint64_t later_ms = take_due(w, &w->later);
		uint64_t wait_ms =
			take_due(w, &w->soon) != 0 ? WORKERS_SOON_MS : later_ms;
		struct work *work = STAILQ_FIRST(&w->ready);

		if (work != nullptr) {
			STAILQ_REMOVE_HEAD(&w->ready, link);
			pthread_mutex_unlock(&w->lock);
			work->run(work);
			pthread_mutex_lock(&w->lock);
		} else if (w->stopping) {
			break;
		} else if (wait_ms != 0) {
			wait_at_most(&w->wake, &w->lock, wait_ms);
		} else {
			pthread_cond_wait(&w->wake, &w->lock);
		}
	}
	pthread_mutex_unlock(&w->lock);
	return nullptr;
}

void workers_start(struct workers *w, const char *name, size_t count)
{
	CHECK(count <= WORKERS_MAX);
	*w = (struct workers){.count = count};
	pthread_mutex_init(&w->lock, nullptr);
	wait_init(&w->wake);
	STAILQ_INIT(&w->ready);
	STAILQ_INIT(&w->later);
	STAILQ_INIT(&w->soon);
	for (size_t i = 0; i < count; i++) {
		thread_start(&w->threads[i], name, run_worker, w);
	}
}

void workers_submit(struct workers *w, struct work *work)
{
	pthread_mutex_lock(&w->lock);
	STAILQ_INSERT_TAIL(&w->ready, work, link);
	pthread_cond_signal(&w->wake);
	pthread_mutex_unlock(&w->lock);
}

static void submit_to(struct workers *w, struct work_queue *queue,
		      struct work *work, uint64_t delay_ms)
{
	pthread_mutex_lock(&w->lock);
	work->due_ms = clock_ms() + delay_ms;
	STAILQ_INSERT_TAIL(queue, work, link);
	pthread_cond_signal(&w->wake);
	pthread_mutex_unlock(&w->lock);
}

void workers_submit_later(struct workers *w, struct work *work)
{
	submit_to(w, &w->later, work, WORKERS_LATER_MS);
}

void workers_submit_soon(struct workers *w, struct work *work)
{
	submit_to(w, &w->soon, work, WORKERS_SOON_MS);
}

void workers_stop(struct workers *w)
{
	pthread_mutex_lock(&w->lock);
	w->stopping = true;
	pthread_cond_broadcast(&w->wake);
	pthread_mutex_unlock(&w->lock);
	for (size_t i = 0; i < w->count; i++) {
		CHECK(pthread_join(w->threads[i], nullptr) == 0);
	}
	CHECK(STAILQ_EMPTY(&w->ready) && STAILQ_EMPTY(&w->later) &&
	      STAILQ_EMPTY(&w->soon));
	pthread_cond_destroy(&w->wake);
	pthread_mutex_destroy(&w->lock);
}
