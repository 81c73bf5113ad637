/* SPDX-License-Identifier: Apache-2.0 */
/* seed_runner.h - runs many seeds in forked workers, and collects totals and
 * failures.
 *
 * A worker runs one seed at a time. If it crashes or takes too long, that seed
 * fails and the others continue. Some seeds are run a second time by any free
 * worker, and must give the same trace hash. */
#ifndef TESTS_SIM_SEED_RUNNER_H
#define TESTS_SIM_SEED_RUNNER_H

#include "tests/sim/oracle.h"

enum { RUNNER_WORKERS_MAX = 64, RUNNER_FAILURES_SHOWN = 50 };

struct seeds_options {
	const uint64_t *kept; /* seeds played first, whatever the range */
	size_t kept_count;
	uint64_t first;
	uint64_t count;
	unsigned workers;
	unsigned seconds;      /* begin no new seed after this; 0: no limit */
	unsigned seed_seconds; /* the limit for one seed, in processor time */
	unsigned again;	       /* one seed in this many runs twice; 0: none */
};

struct seeds_totals {
	uint64_t played;
	uint64_t next; /* the first of the range that was not begun */
	uint64_t failed;
	uint64_t again; /* played a second time */
	uint64_t virtual_ns;
	uint64_t sim[SIM_COUNTS];
	uint64_t oracle[ORACLE_COUNTS];
	double seconds;
	uint64_t failures[RUNNER_FAILURES_SHOWN]; /* seeds */
};

/* Run the seeds. Each failure is printed at once, with the command that replays
 * it. */
void seeds_run(const struct seeds_options *options,
	       struct seeds_totals *totals);

void seeds_print(const struct seeds_totals *totals);
/* Has every counter reached its minimum? Print those that have not. */
bool seeds_floors(const struct seeds_totals *totals);

#endif
