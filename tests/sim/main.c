/* SPDX-License-Identifier: Apache-2.0 */
/* main.c - runs one seed and reports its events, or many seeds and their
 * totals.
 *
 *   sim --seed N [--feature NAMES] [--tell] [--html FILE [--window FROM-TO]]
 *   sim --count N [--from N] [--feature NAMES | --marks] [--workers N]
 *       [--each SECONDS] [--until-failure]
 *
 * Without --from, the first seed is chosen by chance. --feature demands features
 * (run_features.h), and --each limits the processor time of one seed.
 * The exit code is 1 if a seed failed, or with --marks if a mark was missed
 * (coverage_marks.h). It is 2 for any other error. */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/sim/batch_runner.h"
#include "tests/sim/html_report.h"
#include "tests/sim/text_report.h"

enum { SEED_SECONDS = 120, AGAIN = 64 };

struct arguments {
	bool one;
	uint64_t seed;
	bool tell;
	const char *html;
	struct html_report_window window;
	struct seeds_options runner;
	bool checks_marks;
};

static void usage(void)
{
	fputs("usage: sim --seed N [--feature NAMES] [--tell]\n"
	      "           [--html FILE [--window MS-MS]]\n"
	      "       sim --count N [--from N] [--feature NAMES | --marks]\n"
	      "           [--workers N] [--each SECONDS] [--until-failure]\n"
	      "Not all features fit together. They are: ",
	      stderr);
	features_print(stderr, UINT32_MAX);
	fputs("\n", stderr);
	exit(2);
}

/* --- One seed ------------------------------------------------------------- */

static int play_one(const struct arguments *a)
{
	static struct sim_result result;
	struct sim_options options = {.seed = a->seed,
				      .demanded = a->runner.demanded,
				      .oracle_of = oracle_of,
				      .has_texts =
					      a->tell || a->html != nullptr};

	if (a->html != nullptr) {
		html_report_begin(&a->window);
		oracle_set_watch(html_report_event, html_report_role);
	} else if (a->tell) {
		text_report_begin(stdout);
		oracle_set_watch(text_report_event, text_report_role);
	}
	sim_run(&options, &result);
	fputs("features: ", stdout);
	features_print(stdout, result.features);
	printf("\nseed %lu: %s%s, %.3f s of virtual time, trace %016lx\n",
	       (unsigned long)a->seed, result.failed ? "FAILED: " : "passed",
	       result.failure, (double)result.virtual_ns / 1e9,
	       (unsigned long)result.hash);
	if (a->html != nullptr &&
	    !html_report_write(a->html, &options, &result)) {
		perror(a->html);
		return 2;
	}
	return result.failed;
}

/* --- Many seeds ----------------------------------------------------------- */

/* Nine digits are easy to copy. */
static uint64_t seed_by_chance(void)
{
	uint32_t number;

	CHECK(getentropy(&number, sizeof number) == 0);
	return number % 1000000000;
}

static int play_many(const struct arguments *a)
{
	static struct seeds_totals totals;
	bool enough = true;

	printf("%lu seeds from %lu on\n", (unsigned long)a->runner.count,
	       (unsigned long)a->runner.first);
	seeds_run(&a->runner, &totals);
	seeds_print(&totals);
	if (a->checks_marks) {
		enough = marks_are_reached(&totals.marks);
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
	FEATURE,
	EACH,
	UNTIL_FAILURE,
	MARKS
};

static const struct option names[] = {
	[SEED] = {"seed", required_argument, nullptr, SEED},
	[TELL] = {"tell", no_argument, nullptr, TELL},
	[HTML] = {"html", required_argument, nullptr, HTML},
	[WINDOW] = {"window", required_argument, nullptr, WINDOW},
	[FROM] = {"from", required_argument, nullptr, FROM},
	[COUNT] = {"count", required_argument, nullptr, COUNT},
	[WORKERS] = {"workers", required_argument, nullptr, WORKERS},
	[FEATURE] = {"feature", required_argument, nullptr, FEATURE},
	[EACH] = {"each", required_argument, nullptr, EACH},
	[UNTIL_FAILURE] = {"until-failure", no_argument, nullptr,
			   UNTIL_FAILURE},
	[MARKS] = {"marks", no_argument, nullptr, MARKS},
	[MARKS + 1] = {nullptr, 0, nullptr, 0},
};

static void take(struct arguments *a, int name, const char *value)
{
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
	case FEATURE:
		if (!features_parse(value, &a->runner.demanded)) {
			usage();
		}
		a->runner.feature_names = value;
		break;
	case EACH:
		a->runner.seed_seconds = (unsigned)number(value);
		break;
	case UNTIL_FAILURE:
		a->runner.ends_at_failure = true;
		break;
	case MARKS:
		a->checks_marks = true;
		break;
	default:
		usage();
	}
}

int main(int argc, char **argv)
{
	struct arguments a = {.runner = {.first = seed_by_chance(),
					 .workers = 2,
					 .seed_seconds = SEED_SECONDS,
					 .again = AGAIN},
			      .window.to_ns = UINT64_MAX};
	int name;

	while ((name = getopt_long(argc, argv, "", names, nullptr)) != -1) {
		take(&a, name, optarg);
	}
	if (optind != argc || a.runner.workers < 1 ||
	    a.runner.workers > RUNNER_WORKERS_MAX ||
	    (!a.one && a.runner.count == 0) ||
	    (a.checks_marks && a.runner.demanded != 0)) {
		usage();
	}
	return a.one ? play_one(&a) : play_many(&a);
}
