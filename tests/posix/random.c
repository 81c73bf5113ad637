/* SPDX-License-Identifier: Apache-2.0 */
/* random.c - compares random calls on two mounts with a model (random.h).
 *
 *   random FOLDER OTHER SEED COUNT
 *
 * FOLDER and OTHER are the same folder on two nodes. Each of COUNT seeds, from
 * SEED on, gives one run in a new subfolder. The first run that differs from the
 * model is shrunk and printed. */
#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/posix/random.h"

enum { SHRINK_RUNS_MAX = 1000 };

struct run {
	size_t count;
	struct step steps[STEPS_MAX];
	struct outcome seen[STEPS_MAX];
	struct outcome expected; /* of the last step */
};

static char **folders;
static long successes[CALL_COUNT];

static void open_new_roots(int roots[MOUNTS])
{
	static long number;
	char path[PATH_MAX];

	number++;
	for (int i = 0; i < MOUNTS; i++) {
		snprintf(path, sizeof path, "%s/run-%d-%ld", folders[i],
			 getpid(), number);
		if (i == 0 && mkdir(path, 0755) != 0) {
			err(2, "%s", path);
		}
		roots[i] = open(path, O_DIRECTORY);
		if (roots[i] < 0) {
			err(2, "%s", path);
		}
	}
}

/* Play the steps. If one differs from the model, drop those after it. */
static bool differs(struct run *r)
{
	bool is_different = false;
	int roots[MOUNTS];
	size_t i;

	open_new_roots(roots);
	model_reset();
	for (i = 0; i < r->count && !is_different; i++) {
		r->seen[i] = calls_apply(roots, &r->steps[i]);
		r->expected = model_apply(&r->steps[i], &r->seen[i]);
		is_different = memcmp(&r->seen[i], &r->expected,
				      sizeof r->expected) != 0;
		successes[r->steps[i].call] += r->seen[i].result >= 0;
	}
	r->count = i;
	calls_reset();
	for (i = 0; i < MOUNTS; i++) {
		close(roots[i]);
	}
	return is_different;
}

static enum call last_call(const struct run *r)
{
	return r->steps[r->count - 1].call;
}

/* Remove these steps if the same kind of call also differs without them. */
static bool try_without(struct run *r, size_t first, size_t count)
{
	static struct run shorter;
	static int tries;

	shorter = *r;
	shorter.count -= count;
	memcpy(shorter.steps + first, r->steps + first + count,
	       (shorter.count - first) * sizeof *r->steps);
	if (++tries > SHRINK_RUNS_MAX || !differs(&shorter) ||
	    last_call(&shorter) != last_call(r)) {
		return false;
	}
	*r = shorter;
	return true;
}

static void shrink(struct run *r)
{
	for (size_t count = r->count / 2; count > 0;) {
		size_t before = r->count;

		for (size_t first = 0; first + count < r->count;) {
			first += try_without(r, first, count) ? 0 : count;
		}
		count = r->count < before ? count : count / 2;
	}
}

static void print_from(const struct run *r, size_t first)
{
	for (size_t i = first; i < r->count; i++) {
		step_print(&r->steps[i], &r->seen[i]);
	}
	printf("The model expects:\n");
	step_print(&r->steps[r->count - 1], &r->expected);
}

static bool seed_passes(unsigned long seed)
{
	static struct run run;
	uint64_t random = seed;

	for (run.count = 0; run.count < STEPS_MAX; run.count++) {
		run.steps[run.count] = step_generate(&random);
	}
	if (!differs(&run)) {
		return true;
	}
	printf("seed %lu failed at step %zu:\n", seed, run.count);
	print_from(&run, run.count - 1);
	shrink(&run);
	printf("Shrunk to %zu steps:\n", run.count);
	print_from(&run, 0);
	return false;
}

static unsigned long number_of(const char *text)
{
	char *end;
	unsigned long number = strtoul(text, &end, 10);

	if (text[0] < '1' || text[0] > '9' || *end != 0) {
		errx(2, "'%s' is not a positive number", text);
	}
	return number;
}

int main(int argc, char **argv)
{
	if (argc != 5) {
		errx(2, "usage: random FOLDER OTHER SEED COUNT");
	}
	setvbuf(stdout, NULL, _IOLBF, 0);
	umask(022);
	folders = argv + 1;
	for (unsigned long i = 0; i < number_of(argv[4]); i++) {
		if (!seed_passes(number_of(argv[3]) + i)) {
			return 1;
		}
	}
	printf("%s runs of %d steps agree with the model. Calls that "
	       "succeeded:\n",
	       argv[4], STEPS_MAX);
	for (enum call call = 0; call < CALL_COUNT; call++) {
		printf("%8ld %s\n", successes[call], step_call_name(call));
	}
	return 0;
}
