/* SPDX-License-Identifier: Apache-2.0 */
/* batch_runner.h - runs many seeds in forked workers, and collects totals and
 * failures.
 *
 * A worker runs one seed at a time. If it crashes or takes too long, that seed
 * fails and the others continue. Some seeds are run a second time by any free
 * worker, and must give the same trace hash. */
#ifndef TESTS_SIM_BATCH_RUNNER_H
#define TESTS_SIM_BATCH_RUNNER_H

#include "tests/sim/oracle.h"

enum { RUNNER_WORKERS_MAX = 64, RUNNER_FAILURES_SHOWN = 50 };

struct seeds_options {
	uint64_t first;
	uint64_t count;
	unsigned workers;
	uint32_t demanded;	   /* features */
	const char *feature_names; /* as the user has typed them, or nullptr */
	bool ends_at_failure;	   /* begin no further seed after one */
	unsigned seed_seconds; /* the limit for one seed, in processor time */
	unsigned again;	       /* one seed in this many runs twice; 0: none */
};

struct seeds_totals {
	uint64_t played;
	uint64_t next; /* the first of the range that was not begun */
	uint64_t failed;
	uint64_t again; /* played a second time */
	uint64_t virtual_ns;
	struct mark_totals marks;
	double seconds;
};

/* Run the seeds. Each failure is printed at once, with the command that replays
 * it. */
void seeds_run(const struct seeds_options *options,
	       struct seeds_totals *totals);

void seeds_print(const struct seeds_totals *totals);

#endif
