/* SPDX-License-Identifier: Apache-2.0 */
/* clients.h - threads that repeat operations, and time them. */
#ifndef TESTS_BENCH_CLIENTS_H
#define TESTS_BENCH_CLIENTS_H

#include <stddef.h>
#include <stdint.h>

enum { CLIENTS_MAX = 64, STEPS_MAX = 3 };

struct client {
	size_t id;
	size_t pass; /* how often it has done all steps */
	int fd;	     /* for the workload's own use; closed at the end */
};

/* A client does the steps in turn, so all of them are timed under the same
 * conditions. Each function ends the program if it fails. */
struct workload {
	void (*prepare)(struct client *c); /* not timed; or nullptr */
	struct {
		const char *name;
		void (*operate)(struct client *c);
	} steps[STEPS_MAX];
	/* Passes begin at least so far apart. 0: without a pause. */
	int64_t period_ns;
};

/* A workload is named after its first step. The list ends with one that has no
 * steps. An unknown name ends the program. */
const struct workload *workload_named(const struct workload *list,
				      const char *name);

/* Run `count` clients for `seconds`, or until `stop_file` exists if that is not
 * nullptr. Each makes at least one pass. Print the samples of each step. */
void clients_run(const struct workload *w, size_t count, double seconds,
		 const char *stop_file);

#endif
