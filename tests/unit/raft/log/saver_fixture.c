/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/raft/log/saver_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/mem.h"

static void on_done(void *context, raft_seq seq)
{
	struct saver_fixture *f = context;

	pthread_mutex_lock(&f->mutex);
	assert_true(f->report_count < REPORTS_MAX);
	f->reports[f->report_count++] = seq;
	pthread_cond_broadcast(&f->reported);
	pthread_mutex_unlock(&f->mutex);
}

static void on_cut(void *context, struct raft_pos base)
{
	struct saver_fixture *f = context;

	pthread_mutex_lock(&f->mutex);
	f->cut_base = base.index;
	if (f->is_filled_at_cut) {
		faultdisk_limit(f->fixture.disk, 0);
	}
	if (f->first_base == 0) {
		f->first_base = base.index;
	}
	pthread_cond_broadcast(&f->reported);
	pthread_mutex_unlock(&f->mutex);
}

void saver_fixture_on_reset(void *context, struct raft_pos base)
{
	on_cut(context, base);
}

/* Act like the reserve: make room at call number space_at. */
static bool on_full(void *context)
{
	struct saver_fixture *f = context;
	bool has_space;

	pthread_mutex_lock(&f->mutex);
	has_space = ++f->full_count == f->space_at;
	if (has_space) {
		faultdisk_limit(f->fixture.disk, UINT64_MAX);
	}
	pthread_cond_broadcast(&f->reported);
	pthread_mutex_unlock(&f->mutex);
	return has_space;
}

static void *work(void *context)
{
	struct saver_fixture *f = context;

	while (!f->is_stopping) {
		if (saver_has_work(f->saver)) {
			saver_work(f->saver);
		} else {
			(void)usleep(100);
		}
	}
	return nullptr;
}

void saver_fixture_start(struct saver_fixture *f)
{
	f->saver = saver_start(f->fixture.log, f->promise, on_done, on_cut,
			       on_full, f);
	f->is_stopping = false;
	assert_int_equal(pthread_create(&f->worker, nullptr, work, f), 0);
}

/* The spare segment is made first. The preparer is then idle and does not
 * disturb the count of disk calls. */
int saver_fixture_setup(void **state)
{
	struct saver_fixture *f = mem_zalloc(sizeof *f);

	assert_int_equal(pthread_mutex_init(&f->mutex, nullptr), 0);
	assert_int_equal(pthread_cond_init(&f->reported, nullptr), 0);
	log_fixture_init(&f->fixture);
	assert_int_equal(log_fixture_open(&f->fixture), 0);
	assert_int_equal(log_prepare(f->fixture.log), 0);
	f->space_at = 2;
	saver_fixture_start(f);
	*state = f;
	return 0;
}

void saver_fixture_stop(struct saver_fixture *f)
{
	if (f->saver != nullptr) {
		f->is_stopping = true;
		saver_stop_waiting(f->saver);
		assert_int_equal(pthread_join(f->worker, nullptr), 0);
		saver_stop(f->saver);
		f->saver = nullptr;
	}
}

int saver_fixture_teardown(void **state)
{
	struct saver_fixture *f = *state;

	saver_fixture_stop(f);
	log_fixture_deinit(&f->fixture);
	pthread_mutex_destroy(&f->mutex);
	pthread_cond_destroy(&f->reported);
	mem_free(f);
	return 0;
}

void saver_fixture_await(struct saver_fixture *f, raft_seq seq)
{
	pthread_mutex_lock(&f->mutex);
	while (f->report_count == 0 || f->reports[f->report_count - 1] < seq) {
		pthread_cond_wait(&f->reported, &f->mutex);
	}
	pthread_mutex_unlock(&f->mutex);
}

void saver_fixture_queue(struct saver_fixture *f, raft_term term,
			 raft_index keep, size_t count, uint32_t size)
{
	struct log_fixture_save s = {
		.hard = {.term = term},
		.keep = keep,
		.commit = f->model.commit,
		.count = count,
		.term = term,
	};
	struct entry *entries[LOG_FIXTURE_SAVE_MAX];
	struct log_record record = {
		.hard = s.hard,
		.keep = keep,
		.commit = s.commit,
		.entries = entries,
		.count = count,
	};

	for (size_t i = 0; i < count; i++) {
		s.sizes[i] = size;
	}
	log_fixture_apply(&f->model, &s);
	for (size_t i = 0; i < count; i++) {
		entries[i] = log_fixture_entry(&f->model, keep + i + 1);
	}
	saver_save(f->saver, ++f->seq, &record);
}

void saver_fixture_assert_holds(struct saver_fixture *f)
{
	assert_null(log_fixture_differs(f->fixture.log, &f->model, 0));
}

void saver_fixture_await_full(struct saver_fixture *f)
{
	pthread_mutex_lock(&f->mutex);
	while (f->full_count == 0) {
		pthread_cond_wait(&f->reported, &f->mutex);
	}
	pthread_mutex_unlock(&f->mutex);
}
