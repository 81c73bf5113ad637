/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/inotify/priority.h"

#include <sys/param.h>
#include <sys/resource.h>

#include "base/clock.h"
#include "base/os/proc.h"

enum {
	NICE_STEP = 10, /* about nine times the share of a CPU */
	RAISED_MS = 1000,
};

/* A thread with a nice value of its own keeps that. */
static void renice(pid_t thread, int from, int to)
{
	if (thread > 0 && getpriority(PRIO_PROCESS, (id_t)thread) == from) {
		(void)setpriority(PRIO_PROCESS, (id_t)thread, to);
	}
}

static void renice_all(pid_t injector, int from, int to)
{
	struct proc_list threads;

	if (proc_list_open(&threads, PROC_SELF, "task")) {
		renice(injector, from, to);
	}
	while (proc_list_next(&threads)) {
		renice(threads.number, from, to);
	}
}

void priority_raise(struct priority *p, pid_t injector)
{
	if (p->until_ms == 0) {
		p->usual = getpriority(PRIO_PROCESS, 0);
		p->raised = MAX(p->usual - NICE_STEP, PRIO_MIN);
		renice_all(injector, p->usual, p->raised);
	}
	p->until_ms = clock_ms() + RAISED_MS;
}

void priority_restore(struct priority *p, pid_t injector)
{
	if (p->until_ms != 0) {
		renice_all(injector, p->raised, p->usual);
		p->until_ms = 0;
	}
}
