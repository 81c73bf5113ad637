/* SPDX-License-Identifier: Apache-2.0 */
/* explore.c - explores every behavior of a few real Raft cores, within bounds.
 *
 * usage: explore [NAME=VALUE...]
 *
 *   TERMS=3 CRASHES=2 PROPOSALS=2    the bounds
 *   NODES=3 HEARTBEATS=1 ENTRIES=1 LAG=0 PREVOTES=0 PROMISES=0 SYMMETRY=1
 *                                    what can happen: struct bounds, model.h
 *   ACKED_INDEXES=0 REWINDS=0        disks that go back in time
 *   EXPIRY=0 RECENT=0 JOINED=0       variants of that (rewind.h)
 *   REPAIRS=0                        logs that are lost and repaired
 *   NOTES=1                          0: a crash loses the acked indexes
 *   RIVALS=1                         0: one candidate in each term
 *   OFFERS=0                         1: followers commit early
 *   OPENING=0                        fixed first steps (opening.c)
 *   SECONDS=1800 STATES=20000000     limits that end an incomplete search
 *   NEAREST=0                        1: shortest counterexample (search.h)
 *   QUIET=0                          1: no progress line every ten seconds
 *   WALK=0 SEED=1                    random walks instead of a search (walk.h)
 *
 * Exit codes:
 *   0  No violation was found. The last line says whether the search is
 *      complete.
 *   1  An invariant is violated, and a counterexample is printed.
 *   2  The usage is wrong, or the opening does not fit the bounds. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tests/explore/opening.h"
#include "tests/explore/search.h"
#include "tests/explore/step.h"
#include "tests/explore/walk.h"

enum { WALK_CHOICES = 400 };

struct options {
	struct bounds bounds;
	uint32_t opening;
	uint32_t seconds;
	uint32_t states;
	uint32_t walk;
	uint32_t seed;
	bool nearest;
	bool quiet;
};

static double now_s(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static bool set(struct options *o, const char *name, size_t length,
		uint32_t value)
{
	const struct {
		const char *name;
		uint32_t *number;
		bool *truth;
	} known[] = {
		{"NODES", &o->bounds.nodes, nullptr},
		{"TERMS", &o->bounds.terms, nullptr},
		{"CRASHES", &o->bounds.crashes, nullptr},
		{"PROPOSALS", &o->bounds.proposals, nullptr},
		{"LAG", &o->bounds.lag, nullptr},
		{"ENTRIES", &o->bounds.entries, nullptr},
		{"REWINDS", &o->bounds.rewinds, nullptr},
		{"REPAIRS", &o->bounds.repairs, nullptr},
		{"EXPIRY", nullptr, &o->bounds.expiry},
		{"RECENT", nullptr, &o->bounds.recent},
		{"JOINED", nullptr, &o->bounds.joined},
		{"NOTES", nullptr, &o->bounds.notes},
		{"RIVALS", nullptr, &o->bounds.rivals},
		{"ACKED_INDEXES", nullptr, &o->bounds.acked_indexes},
		{"HEARTBEATS", nullptr, &o->bounds.heartbeats},
		{"OFFERS", nullptr, &o->bounds.offers},
		{"PREVOTES", nullptr, &o->bounds.prevotes},
		{"PROMISES", nullptr, &o->bounds.promises},
		{"SYMMETRY", nullptr, &o->bounds.symmetry},
		{"OPENING", &o->opening, nullptr},
		{"SECONDS", &o->seconds, nullptr},
		{"STATES", &o->states, nullptr},
		{"WALK", &o->walk, nullptr},
		{"SEED", &o->seed, nullptr},
		{"NEAREST", nullptr, &o->nearest},
		{"QUIET", nullptr, &o->quiet},
	};
	size_t i;

	for (i = 0; i < COUNT_OF(known); i++) {
		if (strlen(known[i].name) != length ||
		    strncmp(known[i].name, name, length) != 0) {
			continue;
		}
		if (known[i].number != nullptr) {
			*known[i].number = value;
		} else {
			*known[i].truth = value != 0;
		}
		return true;
	}
	return false;
}

static bool parse(struct options *o, int count, char **words)
{
	int i;

	for (i = 1; i < count; i++) {
		const char *sign = strchr(words[i], '=');
		char *end;
		unsigned long value;

		if (sign == nullptr || sign[1] < '0' || sign[1] > '9') {
			return false;
		}
		value = strtoul(sign + 1, &end, 10);
		if (*end != '\0' || value >= UINT32_MAX ||
		    !set(o, words[i], (size_t)(sign - words[i]),
			 (uint32_t)value)) {
			return false;
		}
	}
	return o->bounds.nodes >= 2 && o->bounds.nodes <= NODES_MAX &&
	       o->bounds.terms <= TERMS_MAX && o->bounds.lag <= LAG_MAX &&
	       opening_steps(o->opening) != nullptr &&
	       o->bounds.crashes <= UINT16_MAX &&
	       o->bounds.rewinds <= UINT8_MAX &&
	       o->bounds.repairs <= UINT8_MAX &&
	       (o->bounds.rewinds == 0 || o->bounds.repairs == 0) &&
	       o->bounds.proposals <= UINT16_MAX && o->bounds.entries > 0 &&
	       o->bounds.entries <= LIMIT_MESSAGE_ENTRIES;
}

static void report(const struct search *s, double took)
{
	const struct model *m = s->model;

	printf("%u states in %.1f s (%.0f a second), %u dropped, %u expanded, "
	       "%u waiting; %u kinds, %u nodes, %u messages, %u inboxes, "
	       "%u steps\n",
	       s->count, took, s->count / took, s->dropped, s->expanded,
	       s->queued, s->kinds.count, m->nodes.count, m->packets.count,
	       m->inboxes.count, m->steps.count);
	fflush(stdout);
}

static void print_void_reply(struct model *m)
{
	m->say = stdout;
	step_print(m, m->void_node, m->void_choice);
	m->say = nullptr;
	printf("broken: a reply matters that comes too late to matter\n");
}

/* Return the exit code. */
static int explore(const struct options *o, struct model *m)
{
	struct search *s = search_new(m, o->nearest);
	double start = now_s(), told = start, now = start;
	const char *step = search_begin(s, opening_steps(o->opening));
	bool going = true, holds;

	if (step != nullptr) {
		fprintf(stderr,
			"explore: the step \"%s\" of the opening is not "
			"possible; see tests/explore/README.md for its "
			"bounds\n",
			step);
		search_free(s);
		return 2;
	}
	while (going && now - start < o->seconds && s->count < o->states) {
		going = search_go(s, 1024);
		now = now_s();
		if (!o->quiet && now - told >= 10) {
			report(s, now - start);
			told = now;
		}
	}
	report(s, now_s() - start);
	if (o->bounds.rewinds + o->bounds.repairs > 0) {
		printf("after a loss: %u states at risk, %u recovered\n",
		       s->witnesses.at_risk, s->witnesses.recovered);
	}
	holds = s->broken == nullptr && m->void_choice == 0;
	if (s->broken != nullptr) {
		search_story(s, stdout);
	} else if (!holds) {
		print_void_reply(m);
	} else if (going) {
		printf("not complete: nothing is broken in what was seen\n");
	} else {
		printf("complete: nothing is broken within the bounds\n");
	}
	search_free(s);
	return holds ? 0 : 1;
}

int main(int argc, char **argv)
{
	struct options o = {
		.bounds = {.nodes = 3,
			   .terms = 3,
			   .crashes = 2,
			   .proposals = 2,
			   .entries = 1,
			   .heartbeats = true,
			   .notes = true,
			   .rivals = true,
			   .symmetry = true},
		.seconds = 1800,
		.states = 20000000,
		.seed = 1,
	};
	struct model *m;
	int rc;

	if (!parse(&o, argc, argv)) {
		fprintf(stderr, "usage: explore [NAME=VALUE...], see "
				"tests/explore/explore.c\n");
		return 2;
	}
	m = model_new(&o.bounds);
	rc = o.walk > 0 ? !walk(m, o.walk, WALK_CHOICES, o.seed, stdout)
			: explore(&o, m);
	model_free(m);
	return rc;
}
