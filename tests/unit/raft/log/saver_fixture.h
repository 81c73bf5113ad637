/* SPDX-License-Identifier: Apache-2.0 */
/* saver_fixture.h - a saver with a log on a disk that can become full. The
 * fixture keeps a model of the log and records all reports of the saver. */
#ifndef TESTS_UNIT_RAFT_LOG_SAVER_FIXTURE_H
#define TESTS_UNIT_RAFT_LOG_SAVER_FIXTURE_H

#include <pthread.h>

#include "raft/log/saver.h"
#include "tests/unit/raft/log/log_fixture.h"

#define SAVER_FIXTURE_FIRST "log-0000000000000001"

enum { REPORTS_MAX = 4096 };

struct saver_fixture {
	struct log_fixture fixture;
	struct log_fixture_model model;
	struct saver *saver;
	struct vote_file *promise; /* nullptr: none */
	raft_seq seq;
	pthread_t worker;
	atomic_bool is_stopping;

	pthread_mutex_t mutex; /* guards everything below */
	pthread_cond_t reported;
	raft_seq reports[REPORTS_MAX];
	size_t report_count;
	raft_index first_base, cut_base;
	unsigned full_count;
	unsigned
		space_at; /* the full_count at which the disk has space again */
	bool is_filled_at_cut;
};

/* The cmocka setup and teardown. The setup starts the saver. */
int saver_fixture_setup(void **state);
int saver_fixture_teardown(void **state);
void saver_fixture_start(struct saver_fixture *f);
void saver_fixture_stop(
	struct saver_fixture *f); /* the saver may be stopped already */

/* The callback for saver_reset(). */
void saver_fixture_on_reset(void *context, struct raft_pos base);

/* Queue a save of count entries of this term and size after keep. The model is
 * updated at once. */
void saver_fixture_queue(struct saver_fixture *f, raft_term term,
			 raft_index keep, size_t count, uint32_t size);
/* Wait until the save seq is reported. */
void saver_fixture_await(struct saver_fixture *f, raft_seq seq);
/* Wait until the saver has found the disk full. */
void saver_fixture_await_full(struct saver_fixture *f);
/* Assert that the log equals the model. */
void saver_fixture_assert_holds(struct saver_fixture *f);

#endif
