/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: jobs run one at a time in the order of submission. Each is reported
 * once. A stop waits only for the running job. */
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

#include "base/check.h"
#include "raft/snapshot/snap_work.h"
#include "tests/lib/unit.h"

enum { JOBS = 100 };

struct numbered {
	struct snap_job job;
	unsigned number;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static unsigned ran[JOBS], ran_count;
static unsigned told[JOBS], told_count;
static unsigned not_run;
static bool held;  /* jobs wait until it is cleared */
static bool waits; /* a job is waiting */

static void reset(bool hold)
{
	ran_count = told_count = not_run = 0;
	held = hold;
	waits = false;
}

static void on_ready(void *context)
{
	CHECK(context == &mutex);
	pthread_mutex_lock(&mutex);
	pthread_cond_broadcast(&changed);
	pthread_mutex_unlock(&mutex);
}

static void on_run(struct snap_job *job)
{
	struct numbered *n = CONTAINER_OF(job, struct numbered, job);

	pthread_mutex_lock(&mutex);
	waits = held;
	pthread_cond_broadcast(&changed);
	while (held) {
		pthread_cond_wait(&changed, &mutex);
	}
	ran[ran_count++] = n->number;
	pthread_mutex_unlock(&mutex);
}

static void on_done(struct snap_job *job, bool has_run)
{
	struct numbered *n = CONTAINER_OF(job, struct numbered, job);

	if (has_run) {
		told[told_count++] = n->number;
	} else {
		not_run++;
	}
}

static void GIVEN_JOBS(struct snap_work *w, struct numbered *jobs)
{
	for (unsigned i = 0; i < JOBS; i++) {
		jobs[i] = (struct numbered){
			.job = {.run = on_run, .done = on_done},
			.number = i,
		};
		snap_work_add(w, &jobs[i].job);
	}
}

static void await_ran(unsigned count)
{
	pthread_mutex_lock(&mutex);
	while (ran_count < count) {
		pthread_cond_wait(&changed, &mutex);
	}
	pthread_mutex_unlock(&mutex);
}

TEST(jobs_run_and_are_told_in_order)
{
	static struct numbered jobs[JOBS];
	struct snap_work *w;

	reset(false);
	w = snap_work_start(on_ready, &mutex);
	GIVEN_JOBS(w, jobs);
	await_ran(JOBS);
	while (told_count < JOBS) { /* the last report is queued a bit later */
		snap_work_collect(w);
	}

	for (unsigned i = 0; i < JOBS; i++) {
		assert_int_equal(ran[i], i);
		assert_int_equal(told[i], i);
	}
	assert_false(snap_work_stopping(w));
	snap_work_stop(w);
	assert_int_equal(told_count, JOBS);
}

static void *stop_work(void *w)
{
	snap_work_stop(w);
	return nullptr;
}

TEST(a_stop_waits_only_for_the_running_job)
{
	static struct numbered jobs[JOBS];
	struct snap_work *w;
	pthread_t thread;

	reset(true);
	w = snap_work_start(on_ready, &mutex);
	GIVEN_JOBS(w, jobs);
	pthread_mutex_lock(&mutex);
	while (!waits) {
		pthread_cond_wait(&changed, &mutex);
	}
	pthread_mutex_unlock(&mutex);
	assert_int_equal(pthread_create(&thread, nullptr, stop_work, w), 0);
	while (!snap_work_stopping(w)) {
	}
	pthread_mutex_lock(&mutex);
	held = false;
	pthread_cond_broadcast(&changed);
	pthread_mutex_unlock(&mutex);
	pthread_join(thread, nullptr);

	assert_int_equal(ran_count, 1);
	assert_int_equal(told_count, 1);
	assert_int_equal(not_run, JOBS - 1);
}
