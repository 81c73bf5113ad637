/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/seed_runner.h"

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
	uint64_t oracle[ORACLE_COUNTS];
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
	double said; /* when progress was last printed */
	size_t kept_at;
	struct order *again; /* to be played a second time */
	size_t again_count;
	size_t again_capacity;
	struct worker worker[RUNNER_WORKERS_MAX];
};

static double seconds_of(clockid_t clock)
{
	struct timespec t = {0};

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

static void play(uint64_t seed, struct report *r)
{
	struct sim_options options = {.seed = seed, .oracle = oracle_of(seed)};

	*r = (struct report){.seed = seed};
	sim_run(&options, &r->result);
	for (unsigned i = 0; i < ORACLE_COUNTS; i++) {
		r->oracle[i] = oracle_counted((enum oracle_count)i);
	}
}

static void work(int orders, int reports)
{
	struct report r;
	uint64_t seed;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	while (read(orders, &seed, sizeof seed) == (ssize_t)sizeof seed) {
		play(seed, &r);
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
		work(orders[0], reports[1]);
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

	if (t->failed < RUNNER_FAILURES_SHOWN) {
		t->failures[t->failed] = seed;
		printf("seed %lu failed: %s\n    make sim SEED=%lu\n",
		       (unsigned long)seed, why, (unsigned long)seed);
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
		if (f->again == NULL) {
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
	for (unsigned i = 0; i < SIM_COUNTS; i++) {
		t->sim[i] += r->result.counts[i];
	}
	for (unsigned i = 0; i < ORACLE_COUNTS; i++) {
		t->oracle[i] += r->oracle[i];
	}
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

	if (why == NULL && WIFSIGNALED(status)) {
		snprintf(text, sizeof text, "the process ended by signal %d",
			 WTERMSIG(status));
		why = text;
	}
	f->totals->played += !w->order.again;
	failed(f, w->order.seed, why != NULL ? why : "the process ended");
}

/* --- Distributing seeds --------------------------------------------------- */

static bool next_order(struct runner *f, struct order *o)
{
	const struct seeds_options *p = f->options;
	bool late = p->seconds > 0 && now() - f->start >= p->seconds;

	if (f->again_count > 0) {
		*o = f->again[--f->again_count];
		return true;
	}
	if (f->kept_at < p->kept_count) {
		*o = (struct order){.seed = p->kept[f->kept_at++]};
		return true;
	}
	if (late || f->totals->next >= p->first + p->count) {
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
		lost(f, w, NULL);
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
			lost(f, w, NULL);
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
	for (unsigned i = 0; i < SIM_COUNTS; i++) {
		printf("%14lu %s\n", (unsigned long)t->sim[i],
		       sim_count_name((enum sim_count)i));
	}
	for (unsigned i = 0; i < ORACLE_COUNTS; i++) {
		printf("%14lu %s\n", (unsigned long)t->oracle[i],
		       oracle_count_name((enum oracle_count)i));
	}
}

/* The minimum of each counter per thousand seeds. Each is half of a measured
 * count. */
static const struct {
	enum sim_count count;
	uint64_t floor;
} sim_floors[] = {
	{SIM_ELECTIONS, 2000},
	{SIM_COMMITS, 60000},
	{SIM_MESSAGES, 1500000},
	{SIM_LOST, 20000},
	{SIM_DUPLICATED, 40000},
	{SIM_REORDERED, 40000},
	{SIM_BROKEN, 7000},
	{SIM_PARTITIONS, 2000},
	{SIM_KILLS, 1200},
	{SIM_POWER_CUTS, 1500},
	{SIM_RESTARTS, 3000},
	{SIM_STOPS, 300},
	{SIM_OUTAGES, 80},
	{SIM_PAUSES, 900},
	{SIM_STALLS, 1000},
	{SIM_SYNC_FAILS, 300},
	{SIM_FULLS, 800},
	{SIM_CORRUPTIONS, 150},
	{SIM_REPAIRS, 50},
	{SIM_TORN, 1500},
	{SIM_CLOCK_JUMPS, 600},
	{SIM_WIPES, 45},
	{SIM_SNAPSHOTS, 250},
	{SIM_INSTALLS, 250},
	{SIM_CHANGES, 150},
	{SIM_TRANSFERS, 450},
	{SIM_MARKS, 210},
	{SIM_DEMOTIONS, 15},
	{SIM_RAISES, 50},
	{SIM_SILENT_CHANGES, 70},
	{SIM_SILENT_CHANGES_OF_LEADERS, 30},
	{SIM_ROTS, 12},
	{SIM_ROTS_OF_LEADERS, 6},
	{SIM_WRONG_SNAPSHOTS, 3},
	{SIM_DISCARDS_BY_VERDICT, 15},
	{SIM_DISCARDS_OF_ROT, 10},
	{SIM_DISCARDS_OF_WRONG, 5},
};

struct oracle_floor {
	enum oracle_count count;
	uint64_t floor;
};

static const struct oracle_floor oracle_floors[] = {
	{ORACLE_CHANGES, 60000},
	{ORACLE_CHANGES_REFUSED, 5000},
	{ORACLE_INTERRUPTS, 400},
	{ORACLE_CHANGES_UNKNOWN, 2000},
	{ORACLE_FRESH, 40000},
	{ORACLE_STRICT, 12000},
	{ORACLE_LOCAL, 4000},
	{ORACLE_FELL_BACK, 5000},
	{ORACLE_STATES, 200000},
	{ORACLE_AUDITS, 1800},
	{ORACLE_HISTORIES, 2200},
	{ORACLE_LOCKS_SHARED, 570},
	{ORACLE_LOCKS_EXCLUSIVE, 970},
	{ORACLE_LOCKS_REFUSED, 320},
	{ORACLE_LOCKS_INTERRUPTED, 200},
	{ORACLE_LOCKS_TIMED_OUT, 40},
	{ORACLE_LOCKS_LOST, 100},
	{ORACLE_DEADLOCKS, 4},
	{ORACLE_WAITS, 660},
	{ORACLE_WAITS_ELECTION, 150},
	{ORACLE_WAITS_SNAPSHOT, 3},
	{ORACLE_WAITS_RENEWED, 30},
	{ORACLE_UNLOCKS, 820},
	{ORACLE_RELEASES, 510},
	{ORACLE_LOCKED_WRITES, 2200},
	{ORACLE_FENCED_WRITES, 45},
	{ORACLE_RUNS, 300},
	{ORACLE_RUNS_AFTER_LOSS, 75},
	{ORACLE_REGISTRATIONS, 500},
	{ORACLE_REGISTRATIONS_REFUSED, 700},
	{ORACLE_REGISTRATIONS_LATE, 25},
	{ORACLE_REGISTRATIONS_LOST, 60},
	{ORACLE_REGISTRATIONS_ELECTION, 80},
	{ORACLE_REGISTRATIONS_SNAPSHOT, 1},
	{ORACLE_REGISTRATION_WAITS, 130},
	{ORACLE_REGISTRY_READS, 45000},
	{ORACLE_EARLY_COMMITS, 27000},
	{ORACLE_LEASES, 90000},
	{ORACLE_LEASES_OF_DEAD, 500},
	{ORACLE_LEASED_COMMITS, 55000},
	{ORACLE_LEASED_READS, 5000},
	{ORACLE_LEASED_READS_BEHIND, 55},
	{ORACLE_STATS, 220000},
	{ORACLE_STATS_CACHED, 45000},
	{ORACLE_STATS_PAUSED, 80},
	{ORACLE_STATS_DEAD, 100},
	{ORACLE_REVOCATIONS, 8000},
	{ORACLE_REVOCATIONS_MISSED, 700},
	{ORACLE_DISCARDS, 1000},
	{ORACLE_FORGETS, 13000},
	{ORACLE_CLOSED_DIRECTORY_WAITS, 800},
	{ORACLE_ROUNDS, 600},
	{ORACLE_ROUNDS_INCOMPLETE, 210},
	{ORACLE_ROUNDS_DIFFERENT, 22},
	{ORACLE_ROUNDS_UNDECIDED, 30},
	{ORACLE_MARKED_WINS, 50},
	{ORACLE_MARKED_ATTEMPTS, 55},
	{ORACLE_MARKED_IN_TIME, 32},
};

/* These apply from SIM_SEED_COMBINED on. */
static const struct oracle_floor combined_floors[] = {
	{ORACLE_HARD_CHANGES, 6600},	   {ORACLE_HARD_CHANGES_LATE, 80},
	{ORACLE_HARD_CHANGES_RENEWED, 75}, {ORACLE_HARD_CHANGES_SNAPSHOT, 25},
	{ORACLE_HARD_CHANGES_FENCED, 28},  {ORACLE_LOCKS_BACK, 100},
	{ORACLE_LOCKS_BACK_TOGETHER, 33},  {ORACLE_LOCKS_BACK_TWICE, 3},
	{ORACLE_LOCKS_BACK_ONE_NODE, 14},
};

/* These apply from SIM_SEED_QUOTAS on. */
static const struct oracle_floor quota_floors[] = {
	{ORACLE_QUOTA_LIMITS, 4800},
	{ORACLE_QUOTA_REFUSALS, 4000},
	{ORACLE_QUOTA_CROSSINGS, 750},
};

/* The only ones for the seeds from SIM_SEED_TAKEOVERS to SIM_SEED_CLOCKS. */
static const struct oracle_floor takeover_floors[] = {
	{ORACLE_HARD_CHANGES, 30000},	{ORACLE_HARD_CHANGES_FENCED, 150},
	{ORACLE_LOCKS_BACK, 2500},	{ORACLE_LOCKS_LOCAL, 4000},
	{ORACLE_LOCKS_BACK_LOCAL, 500}, {ORACLE_TAKEOVERS, 1200},
};

/* The only ones from SIM_SEED_ROLLBACKS to SIM_SEED_SLOW_LINES. */
static const struct oracle_floor rollback_floors[] = {
	{ORACLE_ROLLBACKS, 500},
	{ORACLE_ROLLBACKS_UNKNOWN, 200},
	{ORACLE_ROLLBACKS_OF_LEADERS, 100},
	{ORACLE_LOCKED_WRITES, 40000},
	{ORACLE_CONDITIONAL_SETS, 70000},
};

/* The only ones from SIM_SEED_SLOW_LINES to SIM_SEED_MIXED. */
static const struct oracle_floor slow_line_floors[] = {
	{ORACLE_LARGE_WRITES, 3000},
	{ORACLE_LARGE_WRITES_LATE, 1000},
};

/* The only ones from SIM_SEED_MIXED on. */
static const struct oracle_floor mixed_floors[] = {
	{ORACLE_TAKEOVERS, 150},	 {ORACLE_ROLLBACKS, 130},
	{ORACLE_LARGE_WRITES, 400},	 {ORACLE_REFERENCES, 50000},
	{ORACLE_REFERENCES_MISSED, 500},
};

static bool is_enough(const char *name, uint64_t count, uint64_t floor,
		      uint64_t played)
{
	if (count >= floor * played / 1000) {
		return true;
	}
	printf("too few %s: %lu, the floor is %lu\n", name,
	       (unsigned long)count, (unsigned long)(floor * played / 1000));
	return false;
}

static bool are_enough(const struct seeds_totals *t,
		       const struct oracle_floor *floors, size_t count)
{
	bool enough = true;

	for (size_t i = 0; i < count; i++) {
		enum oracle_count c = floors[i].count;

		enough &= is_enough(oracle_count_name(c), t->oracle[c],
				    floors[i].floor, t->played);
	}
	return enough;
}

bool seeds_floors(const struct seeds_totals *t)
{
	bool enough = true;

	if (t->next > SIM_SEED_MIXED) {
		return are_enough(t, mixed_floors, COUNT_OF(mixed_floors));
	}
	if (t->next > SIM_SEED_SLOW_LINES) {
		return are_enough(t, slow_line_floors,
				  COUNT_OF(slow_line_floors));
	}
	if (t->next > SIM_SEED_ROLLBACKS) {
		return are_enough(t, rollback_floors,
				  COUNT_OF(rollback_floors));
	}
	if (t->next > SIM_SEED_TAKEOVERS && t->next <= SIM_SEED_CLOCKS) {
		return are_enough(t, takeover_floors,
				  COUNT_OF(takeover_floors));
	}
	for (size_t i = 0; i < COUNT_OF(sim_floors); i++) {
		enum sim_count c = sim_floors[i].count;

		enough &= is_enough(sim_count_name(c), t->sim[c],
				    sim_floors[i].floor, t->played);
	}
	enough &= are_enough(t, oracle_floors, COUNT_OF(oracle_floors));
	if (t->next > SIM_SEED_COMBINED) {
		enough &= are_enough(t, combined_floors,
				     COUNT_OF(combined_floors));
	}
	if (t->next > SIM_SEED_QUOTAS) {
		enough &= are_enough(t, quota_floors, COUNT_OF(quota_floors));
	}
	if (t->oracle[ORACLE_UNDECIDED] * 1000 > t->oracle[ORACLE_HISTORIES]) {
		printf("too many histories are undecided\n");
		enough = false;
	}
	return enough;
}
