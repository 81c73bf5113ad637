/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/supervise/descendants.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/proc.h"

/* The passes of one call are bounded, because a command may keep forking. */
enum { PASSES_MAX = 4 };

/* --- Sets of process IDs -------------------------------------------------- */

/* Return the position of the first ID that is not below pid. */
static size_t position_of(const struct pid_set *set, pid_t pid)
{
	size_t low = 0;
	size_t high = set->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (set->at[middle] < pid) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

static bool contains(const struct pid_set *set, pid_t pid)
{
	size_t pos = position_of(set, pid);

	return pos < set->count && set->at[pos] == pid;
}

void pid_set_add(struct pid_set *set, pid_t pid)
{
	size_t pos = position_of(set, pid);

	if (contains(set, pid)) {
		return;
	}
	set->at = mem_grow(set->at, &set->capacity, set->count + 1, sizeof pid);
	memmove(&set->at[pos + 1], &set->at[pos],
		(set->count++ - pos) * sizeof pid);
	set->at[pos] = pid;
}

void pid_set_remove(struct pid_set *set, pid_t pid)
{
	size_t pos = position_of(set, pid);

	if (contains(set, pid)) {
		memmove(&set->at[pos], &set->at[pos + 1],
			(--set->count - pos) * sizeof pid);
	}
}

void pid_set_deinit(struct pid_set *set)
{
	mem_free(set->at);
	*set = (struct pid_set){};
}

/* --- One process ---------------------------------------------------------- */

/* Return 0 or an errno. Some container engines forbid pidfd_send_signal(2). */
static int send_signal(int process, pid_t pid, int number)
{
	if (syscall(SYS_pidfd_send_signal, process, number, nullptr, 0) == 0) {
		return 0;
	}
	if (errno != ESRCH && proc_own_id() == getpid() &&
	    kill(pid, number) == 0) {
		return 0;
	}
	return errno;
}

/* --- One pass ------------------------------------------------------------- */

struct pass {
	const struct descendants *d;
	int number; /* the signal; 0: none */
	/* A process up to this ID is a descendant only if it is in `members`.
	 * INT_MAX: the pass visits only IDs that were just found to be descendants. */
	pid_t seen;
	struct pid_set members;
	pid_t immune;
};

/* A parent that the pass has not seen yet exists once the IDs have wrapped. */
static bool is_member(const struct pass *p, int process, pid_t pid)
{
	pid_t parent = proc_status_head_at(process).parent;

	while (!contains(&p->d->spared, pid)) {
		if (parent == p->d->root) {
			return true;
		}
		if (parent <= p->seen) {
			return contains(&p->members, parent);
		}
		pid = parent;
		process = proc_open(pid, "");
		if (process < 0) {
			break;
		}
		parent = proc_status_head_at(process).parent;
		close(process);
	}
	return false;
}

/* With hidepid, /proc hides even the user's own processes unless they are dumpable. But
 * their parents still list them. The children of such a process are found once it is
 * dead, because they go to the subreaper then. */
static void visit_hidden(struct pass *p, pid_t pid)
{
	int error;

	if (p->seen != INT_MAX || contains(&p->d->spared, pid) ||
	    proc_own_id() != getpid()) {
		return;
	}
	error = kill(pid, p->number) == 0 ? 0 : errno;
	if (error != ESRCH) {
		pid_set_add(&p->members, pid);
	}
	if (error == EPERM) {
		p->immune = pid;
	}
}

static void visit(struct pass *p, pid_t pid)
{
	int process = proc_open(pid, "");

	if (process < 0) {
		visit_hidden(p, pid);
		return;
	}
	if (is_member(p, process, pid)) {
		pid_set_add(&p->members, pid);
		if (p->number != 0 &&
		    send_signal(process, pid, p->number) == EPERM) {
			p->immune = pid;
		}
	}
	close(process);
}

/* /proc lists the processes in ascending order. */
static void visit_in_order(void *context, pid_t pid)
{
	struct pass *p = context;

	visit(p, pid);
	p->seen = pid;
}

/* Add those that are members to the queue. */
static void visit_children(struct pass *p, pid_t pid, pid_t thread,
			   struct buffer *queue)
{
	CLEANUP(buffer_deinit) struct buffer list = {};
	const pid_t *children;

	proc_children(pid, thread, &list);
	children = (const void *)list.data;
	for (size_t i = 0; i < list.size / sizeof *children; i++) {
		size_t count = p->members.count;

		visit(p, children[i]);
		if (p->members.count > count) {
			buffer_append(queue, &children[i], sizeof children[i]);
		}
	}
}

static void walk(struct pass *p)
{
	CLEANUP(buffer_deinit) struct buffer queue =
		{}; /* of pid_t, parents first */

	p->seen = INT_MAX;
	buffer_append(&queue, &p->d->root, sizeof(pid_t));
	for (size_t pos = 0; pos < queue.size; pos += sizeof(pid_t)) {
		struct proc_list threads;
		pid_t pid;

		memcpy(&pid, queue.data + pos, sizeof pid);
		proc_list_open(&threads, pid, "task");
		while (proc_list_next(&threads)) {
			visit_children(p, pid, threads.number, &queue);
		}
	}
}

/* A walk looks only at the descendants, but it needs CONFIG_PROC_CHILDREN. */
static void visit_all(struct pass *p)
{
	CLEANUP(buffer_deinit) struct buffer children = {};

	if (proc_children(p->d->root, p->d->root, &children)) {
		walk(p);
	} else {
		proc_chase_processes(visit_in_order, p);
	}
}

/* Add what one pass finds. Return whether the set has grown. */
static bool list_more(const struct descendants *d, struct pid_set *set)
{
	struct pass p = {.d = d};
	size_t count = set->count;

	visit_all(&p);
	for (size_t i = 0; i < p.members.count; i++) {
		pid_set_add(set, p.members.at[i]);
	}
	pid_set_deinit(&p.members);
	return set->count > count;
}

/* If a process dies during a pass, its children move to a subreaper that the pass may
 * have left behind. The next pass finds them there. */
void descendants_list(const struct descendants *d, struct pid_set *set)
{
	*set = (struct pid_set){};
	for (int i = 0; i < PASSES_MAX && list_more(d, set); i++) {
	}
}

static bool awaits_parent(const struct pid_set *set, const struct pid_set *done,
			  pid_t pid)
{
	int process = proc_open(pid, "");
	pid_t parent;

	if (process < 0) {
		return false;
	}
	parent = proc_status_head_at(process).parent;
	close(process);
	return contains(set, parent) && !contains(done, parent);
}

/* A shell whose child dies first goes on with its next command. A parent has the lower
 * ID unless the IDs have wrapped, and then its child waits for the next pass. */
void descendants_signal(const struct descendants *d, const struct pid_set *set,
			int number)
{
	/* The set does not change, because it has each ID that is visited. */
	struct pass p = {d, number, .seen = INT_MAX, .members = *set};
	CLEANUP(pid_set_deinit) struct pid_set done = {};

	for (int n = 1; done.count < set->count; n++) {
		for (size_t i = 0; i < set->count; i++) {
			pid_t pid = set->at[i];

			if (!contains(&done, pid) &&
			    (n == PASSES_MAX ||
			     !awaits_parent(set, &done, pid))) {
				visit(&p, pid);
				pid_set_add(&done, pid);
			}
		}
	}
}

struct descendants_found descendants_kill(const struct descendants *d)
{
	struct pass p = {.d = d, .number = SIGKILL};
	struct descendants_found found;

	visit_all(&p);
	found = (struct descendants_found){p.members.count, p.immune};
	pid_set_deinit(&p.members);
	return found;
}
