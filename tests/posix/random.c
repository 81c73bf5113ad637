/* SPDX-License-Identifier: Apache-2.0 */
/* random.c - compares random calls on two mounts with a model (random.h).
 *
 *   random DIRECTORY OTHER SEED COUNT [no-FEATURE...]
 *
 * DIRECTORY and OTHER are the same directory on two nodes. Each of COUNT seeds,
 * from SEED on, gives one run in a new subdirectory. The first run that differs
 * from the model is shrunk and printed. `omissions` lists the features.
 *
 * Several processes share the seeds, so that their calls and pauses overlap. */
#include <err.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/limits.h"
#include "tests/lib/deadline.h"
#include "tests/posix/random.h"

enum {
	PLAYERS = 8,
	SHRINK_SECONDS_MAX = 90,
	PAUSE_SECONDS = LIMIT_ORPHAN_MS / 1000 + 4,
};

static const struct {
	const char *word;
	enum feature feature;
} omissions[] = {
	{"no-posix-locks", FEATURE_POSIX_LOCKS},
	{"no-maps", FEATURE_MAPS},
	{"no-watches", FEATURE_WATCHES},
	{"no-cwd", FEATURE_CWD},
	{"no-binds", FEATURE_BINDS},
	{"no-covers", FEATURE_COVERS},
	{"no-pause", FEATURE_PAUSE},
};

struct run {
	size_t count;
	struct step steps[STEPS_MAX];
	struct outcome seen[STEPS_MAX];
	struct outcome expected; /* of the last step */
};

static char **directories;
static unsigned features = ~0U;
static time_t shrink_end; /* 0: no run is being shrunk */
/* All players share this. */
static struct {
	atomic_bool has_failed;
	struct player {
		pid_t pid;
		unsigned long seed;
	} players[PLAYERS];
	atomic_long successes[CALL_COUNT];
} *score;

static void start_run(void)
{
	static long number;
	char paths[MOUNTS][PATH_MAX];

	number++;
	for (int i = 0; i < MOUNTS; i++) {
		snprintf(paths[i], sizeof paths[i], "%s/run-%d-%ld",
			 directories[i], getpid(), number);
	}
	if (mkdir(paths[0], 0755) != 0) {
		err(2, "%s", paths[0]);
	}
	model_reset(calls_start(paths, features));
}

/* Play the steps. If one differs from the model, drop those after it. */
static bool differs(struct run *r)
{
	bool is_different = false;
	size_t i;

	start_run();
	for (i = 0; i < r->count && !is_different; i++) {
		if (r->steps[i].call == CALL_PAUSE) {
			/* No state shows that something will not be freed. */
			sleep(PAUSE_SECONDS);
		}
		alarm((unsigned)deadline_seconds()); /* ends it with EINTR */
		r->seen[i] = calls_apply(&r->steps[i]);
		alarm(0);
		r->expected = model_apply(&r->steps[i], &r->seen[i]);
		is_different = memcmp(&r->seen[i], &r->expected,
				      sizeof r->expected) != 0;
		score->successes[r->steps[i].call] += r->seen[i].result >= 0;
	}
	r->count = i;
	calls_stop();
	return is_different;
}

static enum call last_call(const struct run *r)
{
	return r->steps[r->count - 1].call;
}

/* Take the shorter run if the same kind of call differs in it. */
static bool try_instead(struct run *r, struct run *shorter)
{
	if (shorter->count == r->count || time(nullptr) > shrink_end ||
	    !differs(shorter) || last_call(shorter) != last_call(r)) {
		return false;
	}
	*r = *shorter;
	return true;
}

static bool try_without(struct run *r, size_t first, size_t count)
{
	static struct run shorter;

	shorter = *r;
	shorter.count -= count;
	memcpy(shorter.steps + first, r->steps + first + count,
	       (shorter.count - first) * sizeof *r->steps);
	return try_instead(r, &shorter);
}

/* The last step stays in any case. */
static void try_without_calls(struct run *r, enum call first, enum call end)
{
	static struct run shorter;

	shorter.count = 0;
	for (size_t i = 0; i < r->count; i++) {
		enum call call = r->steps[i].call;

		if (call < first || call >= end || i + 1 == r->count) {
			shorter.steps[shorter.count++] = r->steps[i];
		}
	}
	(void)try_instead(r, &shorter);
}

static void shrink(struct run *r)
{
	shrink_end = time(nullptr) + SHRINK_SECONDS_MAX;
	try_without_calls(r, CALL_FSTAT, CALL_PAUSE);
	for (enum call end = CALL_COUNT; end > 0; end--) {
		try_without_calls(r, end - 1, end);
	}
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

	run.count = STEPS_MAX;
	plan_generate(seed, features, run.steps);
	if (!differs(&run) || atomic_exchange(&score->has_failed, true)) {
		return !score->has_failed; /* one story is enough */
	}
	printf("seed %lu failed at step %zu:\n", seed, run.count);
	print_from(&run, run.count - 1);
	shrink(&run);
	printf("Shrunk to %zu steps:\n", run.count);
	print_from(&run, 0);
	return false;
}

static void on_alarm(int)
{
}

static void play(struct player *p, unsigned long first, unsigned long end)
{
	sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm},
		  nullptr);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	p->pid = getpid();
	for (p->seed = first; p->seed < end; p->seed += PLAYERS) {
		if (score->has_failed || !seed_passes(p->seed)) {
			return;
		}
	}
}

/* A player that ends otherwise than by returning has told no story. */
static void wait_for_players(void)
{
	int status;

	for (pid_t pid; (pid = wait(&status)) > 0;) {
		for (int i = 0; i < PLAYERS && status != 0; i++) {
			if (score->players[i].pid == pid) {
				printf("seed %lu failed: wait status %#x\n",
				       score->players[i].seed, status);
			}
		}
		score->has_failed |= status != 0;
	}
}

static bool seeds_pass(unsigned long first, unsigned long count)
{
	score = mmap(nullptr, sizeof *score, PROT_READ | PROT_WRITE,
		     MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (score == MAP_FAILED) {
		err(2, "shared memory");
	}
	for (unsigned long i = 0; i < PLAYERS && i < count; i++) {
		pid_t pid = fork();

		if (pid < 0) {
			err(2, "fork");
		}
		if (pid == 0) {
			play(&score->players[i], first + i, first + count);
			exit(0);
		}
	}
	wait_for_players();
	return !score->has_failed;
}

static unsigned feature_of(const char *word)
{
	for (size_t i = 0; i < sizeof omissions / sizeof *omissions; i++) {
		if (strcmp(word, omissions[i].word) == 0) {
			return omissions[i].feature;
		}
	}
	errx(2, "'%s' names no feature", word);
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
	if (argc < 5) {
		errx(2, "usage: random DIRECTORY OTHER SEED COUNT "
			"[no-FEATURE...]");
	}
	for (int i = 5; i < argc; i++) {
		features &= ~feature_of(argv[i]);
	}
	setvbuf(stdout, nullptr, _IOLBF, 0);
	umask(022);
	directories = argv + 1;
	if (!seeds_pass(number_of(argv[3]), number_of(argv[4]))) {
		return 1;
	}
	printf("%s runs of %d steps agree with the model. Calls that "
	       "succeeded:\n",
	       argv[4], STEPS_MAX);
	for (enum call call = 0; call < CALL_COUNT; call++) {
		printf("%8ld %s\n", score->successes[call],
		       step_call_name(call));
	}
	return 0;
}
