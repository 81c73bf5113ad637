/* SPDX-License-Identifier: Apache-2.0 */
#include "base/thread.h"

#include <signal.h>
#include <stdio.h>

#include "base/mem.h"

struct start {
	char name[16]; /* empty: keep the inherited one */
	void *(*run)(void *);
	void *context;
};

/* The thread names itself, because the daemon recognizes some callers by their name. If
 * its creator did so, the thread's first calls could come before that. */
static void *name_and_run(void *given)
{
	struct start start = *(struct start *)given;

	mem_free(given);
	if (start.name[0] != '\0') {
		(void)pthread_setname_np(pthread_self(), start.name);
	}
	return start.run(start.context);
}

int thread_try_start(pthread_t *thread, const char *name, void *(*run)(void *),
		     void *context)
{
	struct start *start = mem_alloc(sizeof *start);
	sigset_t all;
	sigset_t before;
	int error;

	*start = (struct start){.run = run, .context = context};
	snprintf(start->name, sizeof start->name, "%s",
		 name != nullptr ? name : "");
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = pthread_create(thread, nullptr, name_and_run, start);
	pthread_sigmask(SIG_SETMASK, &before, nullptr);
	if (error != 0) {
		mem_free(start);
	}
	return error;
}
