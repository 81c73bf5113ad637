/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/batch_runner.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { PROGRESS_S = 60 };

/* A worker sends this for each seed. It is smaller than PIPE_BUF, so the write
 * is atomic. */
struct report {
	uint64_t seed;
	struct sim_result result;
};
static_assert(sizeof(struct report) < 4096, "a report is written at once");

struct order {
	uint64_t seed;
	bool again;
	uint64_t hash; /* of the first run */
};

struct worker {
	pid_t pid; /* 0: none */
	int orders, reports;
	bool busy;
	struct order order;
	double since; /* its processor time when it got the order */
};

struct runner {
	const struct seeds_options *options;
	struct seeds_totals *totals;
	double start;
	double said;	     /* when progress was last printed */
	struct order *again; /* to be played a second time */
	size_t again_count;
	size_t again_capacity;
	struct worker worker[RUNNER_WORKERS_MAX];
};

static double seconds_of(clockid_t clock)
{
	struct timespec t = {};

	clock_gettime(clock, &t);
	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static double now(void)
{
	return seconds_of(CLOCK_MONOTONIC);
}

/* A seed is not limited in real time, because a worker of low priority may get
 * no processor for minutes. Return 0 for a worker that is gone. */
static double processor_seconds(const struct worker *w)
{
	clockid_t clock;

	return clock_getcpuclockid(w->pid, &clock) == 0 ? seconds_of(clock) : 0;
}

static void die(const char *what)
{
	perror(what);
	exit(2);
}

/* --- A worker ------------------------------------------------------------- */

static void play(uint64_t seed, uint32_t demanded, struct report *r)
{
	struct sim_options options = {
		.seed = seed, .demanded = demanded, .oracle_of = oracle_of};

	*r = (struct report){.seed = seed};
	sim_run(&options, &r->result);
}

static void work(uint32_t demanded, int orders, int reports)
{
	struct report r;
	uint64_t seed;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	while (read(orders, &seed, sizeof seed) == (ssize_t)sizeof seed) {
		play(seed, demanded, &r);
		if (write(reports, &r, sizeof r) != (ssize_t)sizeof r) {
			break;
		}
	}
	_exit(0);
}

static void start_worker(struct runner *f, struct worker *w)
{
	int orders[2];
	int reports[2];

	fflush(stdout);
	if (pipe(orders) != 0 || pipe(reports) != 0) {
		die("pipe");
	}
	w->pid = fork();
	if (w->pid < 0) {
		die("fork");
	}
	if (w->pid == 0) {
		close(orders[1]);
		close(reports[0]);
		/* Close the pipes of the other workers, or they would never see
		 * end of file. */
		for (unsigned i = 0; i < f->options->workers; i++) {
			if (f->worker[i].pid > 0) {
				close(f->worker[i].orders);
				close(f->worker[i].reports);
			}
		}
		work(f->options->demanded, orders[0], reports[1]);
	}
	close(orders[0]);
	close(reports[1]);
	w->orders = orders[1];
	w->reports = reports[0];
	w->busy = false;
}

/* Return the worker's wait status. */
static int end_worker(struct worker *w)
{
	int status = 0;

	close(w->orders);
	close(w->reports);
	waitpid(w->pid, &status, 0);
	w->pid = 0;
	w->busy = false;
	return status;
}

/* --- Results -------------------------------------------------------------- */

static void failed(struct runner *f, uint64_t seed, const char *why)
{
	struct seeds_totals *t = f->totals;
	const char *names = f->options->feature_names;

	if (t->failed < RUNNER_FAILURES_SHOWN) {
		printf("seed %lu failed: %s\n    make sim SEED=%lu%s%s\n",
		       (unsigned long)seed, why, (unsigned long)seed,
		       names != nullptr ? " FEATURE=" : "",
		       names != nullptr ? names : "");
		fflush(stdout);
	}
	t->failed++;
}

static void play_again(struct runner *f, uint64_t seed, uint64_t hash)
{
	if (f->again_count == f->again_capacity) {
		f->again_capacity = 2 * f->again_capacity + 16;
		f->again =
			realloc(f->again, f->again_capacity * sizeof *f->again);
		if (f->again == nullptr) {
			die("memory");
		}
	}
	f->again[f->again_count++] =
		(struct order){.seed = seed, .again = true, .hash = hash};
}

static void take_report(struct runner *f, struct worker *w,
			const struct report *r)
{
	struct seeds_totals *t = f->totals;

	w->busy = false;
	if (w->order.again) {
		t->again++;
		if (r->result.hash != w->order.hash) {
			failed(f, r->seed, "another trace the second time");
		}
		return;
	}
	t->played++;
	t->virtual_ns += r->result.virtual_ns;
	marks_add_run(&t->marks, r->result.hits);
	if (r->result.failed) {
		failed(f, r->seed, r->result.failure);
	} else if (f->options->again > 0 && r->seed % f->options->again == 0) {
		play_again(f, r->seed, r->result.hash);
	}
}

/* The worker is gone without a report. */
static void lost(struct runner *f, struct worker *w, const char *why)
{
	char text[128];
	int status = end_worker(w);

	if (why == nullptr && WIFSIGNALED(status)) {
		snprintf(text, sizeof text, "the process ended by signal %d",
			 WTERMSIG(status));
		why = text;
	}
	f->totals->played += !w->order.again;
	failed(f, w->order.seed, why != nullptr ? why : "the process ended");
}

/* --- Distributing seeds --------------------------------------------------- */

static bool next_order(struct runner *f, struct order *o)
{
	const struct seeds_options *p = f->options;
	bool is_over = p->ends_at_failure && f->totals->failed > 0;

	if (f->again_count > 0) {
		*o = f->again[--f->again_count];
		return true;
	}
	if (is_over || f->totals->next >= p->first + p->count) {
		return false;
	}
	*o = (struct order){.seed = f->totals->next++};
	return true;
}

/* Give the worker its next seed. Return false if none is left. */
static bool feed(struct runner *f, struct worker *w)
{
	struct order o;

	if (!next_order(f, &o)) {
		return false;
	}
	if (w->pid == 0) {
		start_worker(f, w);
	}
	w->order = o;
	w->busy = true;
	w->since = processor_seconds(w);
	if (write(w->orders, &o.seed, sizeof o.seed) !=
	    (ssize_t)sizeof o.seed) {
		lost(f, w, nullptr);
	}
	return true;
}

static void listen_to(struct runner *f, struct worker *w, short events)
{
	struct report r;

	if (events != 0) {
		if (read(w->reports, &r, sizeof r) == (ssize_t)sizeof r) {
			take_report(f, w, &r);
		} else {
			lost(f, w, nullptr);
		}
	} else if (processor_seconds(w) - w->since > f->options->seed_seconds) {
		kill(w->pid, SIGKILL);
		lost(f, w, "it takes too long");
	}
}

/* Give each idle worker a seed, then wait for the first result. */
static bool run_once(struct runner *f)
{
	struct pollfd fds[RUNNER_WORKERS_MAX];
	struct worker *of[RUNNER_WORKERS_MAX];
	nfds_t count = 0;

	for (unsigned i = 0; i < f->options->workers; i++) {
		struct worker *w = &f->worker[i];

		while (!w->busy && feed(f, w)) {
		}
		if (w->busy) {
			of[count] = w;
			fds[count++] = (struct pollfd){.fd = w->reports,
						       .events = POLLIN};
		}
	}
	if (count == 0) {
		return false;
	}
	if (poll(fds, count, 1000) < 0 && errno != EINTR) {
		die("poll");
	}
	for (nfds_t i = 0; i < count; i++) {
		listen_to(f, of[i], fds[i].revents);
	}
	if (now() - f->said >= (double)PROGRESS_S) {
		f->said = now();
		printf("%lu seeds after %.0f s\n",
		       (unsigned long)f->totals->played, f->said - f->start);
		fflush(stdout);
	}
	return true;
}

void seeds_run(const struct seeds_options *options, struct seeds_totals *totals)
{
	static struct runner f;

	CHECK(options->workers >= 1 && options->workers <= RUNNER_WORKERS_MAX);
	signal(SIGPIPE, SIG_IGN);
	*totals = (struct seeds_totals){.next = options->first};
	f = (struct runner){.options = options, .totals = totals};
	f.start = f.said = now();
	while (run_once(&f)) {
	}
	for (unsigned i = 0; i < options->workers; i++) {
		if (f.worker[i].pid != 0) {
			end_worker(&f.worker[i]);
		}
	}
	free(f.again);
	totals->seconds = now() - f.start;
}

/* --- Totals --------------------------------------------------------------- */

void seeds_print(const struct seeds_totals *t)
{
	printf("%lu seeds, %lu failed, %lu of them played twice, in %.0f s; "
	       "%.0f s of virtual time\n",
	       (unsigned long)t->played, (unsigned long)t->failed,
	       (unsigned long)t->again, t->seconds,
	       (double)t->virtual_ns / 1e9);
	marks_print(&t->marks);
}
