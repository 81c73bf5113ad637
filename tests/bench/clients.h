/* SPDX-License-Identifier: Apache-2.0 */
/* clients.h - threads that repeat operations without a pause, and time them. */
#ifndef TESTS_BENCH_CLIENTS_H
#define TESTS_BENCH_CLIENTS_H

#include <stddef.h>

enum { CLIENTS_MAX = 64, STEPS_MAX = 3 };

struct client {
	size_t id;
	size_t pass; /* how often it has done all steps */
	int fd;	     /* for the workload's own use; closed at the end */
};

/* A client does the steps in turn, so all of them are timed under the same
 * conditions. Each function ends the program if it fails. */
struct workload {
	void (*prepare)(struct client *c); /* not timed; or NULL */
	struct {
		const char *name;
		void (*operate)(struct client *c);
	} steps[STEPS_MAX];
};

/* Run `count` clients for `seconds`, or until `stop_file` exists if that is not
 * NULL. Each makes at least one pass. Print the samples of each step. */
void clients_run(const struct workload *w, size_t count, double seconds,
		 const char *stop_file);

#endif
