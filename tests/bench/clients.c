/* SPDX-License-Identifier: Apache-2.0 */
/* clients.c - see clients.h. */
#include "tests/bench/clients.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/bench/measure.h"

enum { SAMPLES_MAX = 1 << 20 };

static const struct workload *workload;
static size_t step_count;
static int64_t duration_ns;
static struct samples samples[STEPS_MAX][CLIENTS_MAX];
static pthread_barrier_t all_ready;
static _Atomic int64_t start_ns;
static atomic_bool is_stopped;

const struct workload *workload_named(const struct workload *list,
				      const char *name)
{
	for (; list->steps[0].name != nullptr; list++) {
		if (strcmp(list->steps[0].name, name) == 0) {
			return list;
		}
	}
	errno = EINVAL;
	die(name);
}

/* Return the time at which the next pass begins. */
static int64_t await_period(int64_t began_ns, int64_t now_ns)
{
	int64_t rest_ns = began_ns + workload->period_ns - now_ns;

	if (rest_ns <= 0) {
		return now_ns;
	}
	usleep((useconds_t)(rest_ns / 1000));
	return clock_ns();
}

/* The time begins with the first client that gets a processor. */
static int64_t await_start(void)
{
	int64_t unset = 0;

	pthread_barrier_wait(&all_ready);
	atomic_compare_exchange_strong(&start_ns, &unset, clock_ns());
	return atomic_load(&start_ns);
}

static void *work(void *argument)
{
	/* What changes is on the stack, so that threads share no cache line. */
	struct client c = *(struct client *)argument;
	struct samples own[STEPS_MAX];
	const size_t count = step_count;
	int64_t start, now;

	for (size_t i = 0; i < count; i++) {
		samples_init(&own[i], SAMPLES_MAX);
	}
	if (workload->prepare != nullptr) {
		workload->prepare(&c);
	}
	start = await_start();
	now = clock_ns();
	do {
		int64_t began = now;

		for (size_t i = 0; i < count; i++) {
			int64_t before = now;

			workload->steps[i].operate(&c);
			now = clock_ns();
			samples_add(&own[i], now - before);
		}
		c.pass++;
		now = await_period(began, now);
	} while (now - start < duration_ns && !atomic_load(&is_stopped));
	for (size_t i = 0; i < count; i++) {
		samples[i][c.id] = own[i];
	}
	*(struct client *)argument = c;
	return nullptr;
}

static void print_steps(size_t count, int64_t elapsed_ns)
{
	for (size_t i = 0; i < step_count; i++) {
		uint64_t calls = 0;

		samples_print(workload->steps[i].name, samples[i], count,
			      elapsed_ns);
		for (size_t k = 0; k < count; k++) {
			calls += samples[i][k].count;
			samples_deinit(&samples[i][k]);
		}
		printf("%s.calls %" PRIu64 "\n", workload->steps[i].name,
		       calls);
	}
}

void clients_run(const struct workload *w, size_t count, double seconds,
		 const char *stop_file)
{
	struct client clients[CLIENTS_MAX];
	pthread_t threads[CLIENTS_MAX];

	if (count == 0 || count > CLIENTS_MAX) {
		errno = ERANGE;
		die("the number of threads");
	}
	workload = w;
	step_count = 0;
	while (step_count < STEPS_MAX && w->steps[step_count].name != nullptr) {
		step_count++;
	}
	duration_ns =
		stop_file != nullptr ? INT64_MAX : (int64_t)(seconds * 1e9);
	atomic_store(&start_ns, 0);
	atomic_store(&is_stopped, false);
	pthread_barrier_init(&all_ready, nullptr, (unsigned)count);
	for (size_t i = 0; i < count; i++) {
		clients[i] = (struct client){.id = i, .fd = -1};
		errno = pthread_create(&threads[i], nullptr, work, &clients[i]);
		if (errno != 0) {
			die("thread");
		}
	}
	while (stop_file != nullptr && !atomic_load(&is_stopped)) {
		usleep(10000);
		atomic_store(&is_stopped, access(stop_file, F_OK) == 0);
	}
	for (size_t i = 0; i < count; i++) {
		pthread_join(threads[i], nullptr);
	}
	print_steps(count, clock_ns() - atomic_load(&start_ns));
	for (size_t i = 0; i < count; i++) {
		if (clients[i].fd >= 0 && close(clients[i].fd) != 0) {
			die("close");
		}
	}
	pthread_barrier_destroy(&all_ready);
}
