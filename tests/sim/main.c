/* SPDX-License-Identifier: Apache-2.0 */
/* main.c - runs one seed and reports its events, or many seeds and their
 * totals.
 *
 *   sim --seed N [--tell] [--html FILE [--window FROM-TO]]
 *   sim --from N --count N [--workers N] [--seconds N] [--kept FILE]
 *       [--each SECONDS] [--floors]
 *
 * --each limits the processor time of one seed.
 * The exit code is 0 only if no seed failed. With --floors, the counters must
 * also reach their minimums. */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/html_report.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/text_report.h"

enum { KEPT_MAX = 4096, SEED_SECONDS = 120, AGAIN = 64 };

struct arguments {
	bool one;
	uint64_t seed;
	bool tell;
	const char *html;
	struct html_report_window window;
	struct seeds_options runner;
	bool floors;
};

static void usage(void)
{
	fputs("usage: sim --seed N [--tell] [--html FILE [--window MS-MS]]\n"
	      "       sim --from N --count N [--workers N] [--seconds N]\n"
	      "           [--each SECONDS]\n"
	      "           [--kept FILE] [--floors]\n",
	      stderr);
	exit(2);
}

/* --- One seed ------------------------------------------------------------- */

static int play_one(const struct arguments *a)
{
	static struct sim_result result;
	struct sim_options options = {.seed = a->seed,
				      .oracle = oracle_of(a->seed),
				      .has_texts = a->tell || a->html != NULL};

	if (a->html != NULL) {
		html_report_begin(&a->window);
		oracle_set_watch(html_report_event, html_report_role);
	} else if (a->tell) {
		text_report_begin(stdout);
		oracle_set_watch(text_report_event, text_report_role);
	}
	sim_run(&options, &result);
	printf("seed %lu: %s%s, %.3f s of virtual time, trace %016lx\n",
	       (unsigned long)a->seed, result.failed ? "FAILED: " : "passed",
	       result.failure, (double)result.virtual_ns / 1e9,
	       (unsigned long)result.hash);
	if (a->html != NULL && !html_report_write(a->html, &options, &result)) {
		perror(a->html);
		return 2;
	}
	return result.failed;
}

/* --- Many seeds ----------------------------------------------------------- */

/* Each line has a seed and an optional description. # begins a comment. */
static size_t load_kept(const char *path, uint64_t *seeds)
{
	FILE *in = fopen(path, "r");
	char line[256];
	size_t count = 0;
	char *end;

	if (in == NULL) {
		perror(path);
		exit(2);
	}
	while (count < KEPT_MAX && fgets(line, sizeof line, in) != NULL) {
		seeds[count] = strtoull(line, &end, 10);
		count += end != line;
	}
	fclose(in);
	return count;
}

static int play_many(const struct arguments *a)
{
	static struct seeds_totals totals;
	bool enough = true;

	seeds_run(&a->runner, &totals);
	seeds_print(&totals);
	if (a->floors) {
		enough = seeds_floors(&totals);
	}
	return totals.failed > 0 || !enough;
}

/* --- Arguments ------------------------------------------------------------ */

static uint64_t number(const char *text)
{
	char *end;
	uint64_t n = strtoull(text, &end, 10);

	if (end == text || *end != '\0') {
		usage();
	}
	return n;
}

static void window(struct arguments *a, const char *text)
{
	unsigned long from;
	unsigned long to;

	if (sscanf(text, "%lu-%lu", &from, &to) != 2) {
		usage();
	}
	a->window = (struct html_report_window){.from_ns = from * SIM_MS,
						.to_ns = to * SIM_MS};
}

enum {
	SEED,
	TELL,
	HTML,
	WINDOW,
	FROM,
	COUNT,
	WORKERS,
	SECONDS,
	EACH,
	KEPT,
	FLOORS
};

static const struct option names[] = {
	[SEED] = {"seed", required_argument, NULL, SEED},
	[TELL] = {"tell", no_argument, NULL, TELL},
	[HTML] = {"html", required_argument, NULL, HTML},
	[WINDOW] = {"window", required_argument, NULL, WINDOW},
	[FROM] = {"from", required_argument, NULL, FROM},
	[COUNT] = {"count", required_argument, NULL, COUNT},
	[WORKERS] = {"workers", required_argument, NULL, WORKERS},
	[SECONDS] = {"seconds", required_argument, NULL, SECONDS},
	[EACH] = {"each", required_argument, NULL, EACH},
	[KEPT] = {"kept", required_argument, NULL, KEPT},
	[FLOORS] = {"floors", no_argument, NULL, FLOORS},
	[FLOORS + 1] = {NULL, 0, NULL, 0},
};

static void take(struct arguments *a, int name, const char *value)
{
	static uint64_t kept[KEPT_MAX];

	switch (name) {
	case SEED:
		a->one = true;
		a->seed = number(value);
		break;
	case TELL:
		a->tell = true;
		break;
	case HTML:
		a->html = value;
		break;
	case WINDOW:
		window(a, value);
		break;
	case FROM:
		a->runner.first = number(value);
		break;
	case COUNT:
		a->runner.count = number(value);
		break;
	case WORKERS:
		a->runner.workers = (unsigned)number(value);
		break;
	case SECONDS:
		a->runner.seconds = (unsigned)number(value);
		break;
	case EACH:
		a->runner.seed_seconds = (unsigned)number(value);
		break;
	case KEPT:
		a->runner.kept = kept;
		a->runner.kept_count = load_kept(value, kept);
		break;
	case FLOORS:
		a->floors = true;
		break;
	default:
		usage();
	}
}

int main(int argc, char **argv)
{
	struct arguments a = {.runner = {.workers = 2,
					 .seed_seconds = SEED_SECONDS,
					 .again = AGAIN},
			      .window.to_ns = UINT64_MAX};
	int name;

	while ((name = getopt_long(argc, argv, "", names, NULL)) != -1) {
		take(&a, name, optarg);
	}
	if (optind != argc || a.runner.workers < 1 ||
	    a.runner.workers > RUNNER_WORKERS_MAX ||
	    (!a.one && a.runner.count == 0 && a.runner.kept_count == 0)) {
		usage();
	}
	return a.one ? play_one(&a) : play_many(&a);
}
