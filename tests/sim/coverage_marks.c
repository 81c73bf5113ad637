/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/coverage_marks.h"

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_internal.h"

enum {
	/* This is deducted from the expected runs, because small numbers vary most. A mark that is
	 * expected in 19 runs must be hit in one, and chance misses that once in 100 million. */
	SLACK_RUNS = 16,
	/* A few runs may have most of the hits, so only the sum of many is steady. */
	STEADY_RUNS = 1000,
};

#define MARK_ROW(mark, name, runs, hits) [mark] = {name, runs, hits},
static const struct {
	const char *name;
	uint64_t runs, hits; /* in 1,000 seeds */
} marks[MARK_COUNT] = {COVERAGE_MARKS(MARK_ROW)};

const char *mark_name(enum mark mark)
{
	return marks[mark].name;
}

void mark_hit(enum mark mark)
{
	sim.hits[mark]++;
}

uint64_t mark_hits(enum mark mark)
{
	return sim.hits[mark];
}

void marks_add_run(struct mark_totals *t, const uint64_t *hits)
{
	t->seeds++;
	for (unsigned i = 0; i < MARK_COUNT; i++) {
		t->runs[i] += hits[i] > 0;
		t->hits[i] += hits[i];
	}
}

void marks_print(const struct mark_totals *t)
{
	printf("%6s %12s in 1,000 seeds\n", "runs", "hits");
	for (unsigned i = 0; t->seeds > 0 && i < MARK_COUNT; i++) {
		printf("%6" PRIu64 " %12" PRIu64 " %s\n",
		       t->runs[i] * 1000 / t->seeds,
		       t->hits[i] * 1000 / t->seeds, marks[i].name);
	}
}

static bool is_enough(enum mark mark, const char *what, uint64_t count,
		      uint64_t floor)
{
	if (count < floor) {
		printf("too few %s the mark \"%s\": %" PRIu64
		       ", the floor is %" PRIu64 "\n",
		       what, marks[mark].name, count, floor);
	}
	return count >= floor;
}

bool marks_are_reached(const struct mark_totals *t)
{
	bool enough = true;

	for (enum mark m = 0; m < MARK_COUNT; m++) {
		uint64_t runs = marks[m].runs * t->seeds / 1000;
		uint64_t hits = marks[m].hits * t->seeds / 1000;

		if (runs > SLACK_RUNS) {
			enough &= is_enough(m, "runs with", t->runs[m],
					    (runs - SLACK_RUNS) / 3);
		}
		if (runs >= STEADY_RUNS) {
			enough &= is_enough(m, "hits of", t->hits[m], hits / 3);
		}
	}
	if (t->hits[MARK_UNDECIDED] > 2 + t->hits[MARK_HISTORIES] / 1000) {
		printf("too few histories are decided\n");
		enough = false;
	}
	return enough;
}
