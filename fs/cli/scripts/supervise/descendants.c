/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/supervise/descendants.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"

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

pid_t descendants_self(void)
{
	char text[16] = "";

	return readlink("/proc/self", text, sizeof text - 1) > 0 ? atoi(text)
								 : 0;
}

/* The descriptor keeps naming this process when its ID is used again. */
static int open_process(pid_t pid)
{
	char path[32];

	snprintf(path, sizeof path, "/proc/%d", (int)pid);
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Return 0 if the process is gone. The file `stat` is shorter, but reading it waits
 * for an execve(2), which may hang in a mount. */
static pid_t parent_of(int process)
{
	static const char key[] = "\nPPid:";
	int fd = openat(process, "status", O_RDONLY | O_CLOEXEC);
	char text[512] = "";
	const char *line = nullptr;

	if (fd < 0) {
		return 0;
	}
	if (read(fd, text, sizeof text - 1) > 0) {
		line = strstr(text, key);
	}
	close(fd);
	return line != nullptr ? atoi(line + strlen(key)) : 0;
}

/* Return 0 or an errno. Some container engines forbid pidfd_send_signal(2). */
static int send_signal(int process, pid_t pid, int number)
{
	if (syscall(SYS_pidfd_send_signal, process, number, nullptr, 0) == 0) {
		return 0;
	}
	if (errno != ESRCH && descendants_self() == getpid() &&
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
	pid_t parent = parent_of(process);

	while (!contains(&p->d->spared, pid)) {
		if (parent == p->d->root) {
			return true;
		}
		if (parent <= p->seen) {
			return contains(&p->members, parent);
		}
		pid = parent;
		process = open_process(pid);
		if (process < 0) {
			break;
		}
		parent = parent_of(process);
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
	    descendants_self() != getpid()) {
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
	int process = open_process(pid);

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

/* /proc lists the processes in ascending order. The buffer holds only two of them,
 * so the pass catches up with a process that forks and exits again and again. */
static void scan(struct pass *p)
{
	int all = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	alignas(struct dirent64) char entries[64];
	ssize_t size;

	if (all < 0) {
		return;
	}
	while ((size = getdents64(all, entries, sizeof entries)) > 0) {
		unsigned short step;

		for (const char *at = entries; at < entries + size;
		     at += step) {
			pid_t pid =
				atoi(at + offsetof(struct dirent64, d_name));

			memcpy(&step, at + offsetof(struct dirent64, d_reclen),
			       sizeof step);
			if (pid > 0) {
				visit(p, pid);
				p->seen = pid;
			}
		}
	}
	close(all);
}

/* The processes that a walk has found, parents first. */
struct queue {
	pid_t *at;
	size_t count;
	size_t capacity;
};

static void push(struct queue *q, pid_t pid)
{
	q->at = mem_grow(q->at, &q->capacity, q->count + 1, sizeof pid);
	q->at[q->count++] = pid;
}

static FILE *open_children(pid_t pid, pid_t thread)
{
	char path[64];

	snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)pid,
		 (int)thread);
	return fopen(path, "re");
}

static void visit_children(struct pass *p, FILE *children, struct queue *q)
{
	char text[16];

	while (fscanf(children, "%15s", text) == 1) {
		size_t count = p->members.count;

		visit(p, atoi(text));
		if (p->members.count > count) {
			push(q, atoi(text));
		}
	}
}

static void visit_threads(struct pass *p, pid_t pid, struct queue *q)
{
	const struct dirent *entry;
	char path[32];
	DIR *threads;

	snprintf(path, sizeof path, "/proc/%d/task", (int)pid);
	threads = opendir(path);
	if (threads == nullptr) {
		return;
	}
	while ((entry = readdir(threads)) != nullptr) {
		FILE *children = open_children(pid, atoi(entry->d_name));

		if (children != nullptr) {
			visit_children(p, children, q);
			(void)fclose(children);
		}
	}
	closedir(threads);
}

static void walk(struct pass *p)
{
	struct queue q = {};

	p->seen = INT_MAX;
	push(&q, p->d->root);
	for (size_t i = 0; i < q.count; i++) {
		visit_threads(p, q.at[i], &q);
	}
	mem_free(q.at);
}

/* A walk looks only at the descendants, but it needs CONFIG_PROC_CHILDREN. */
static void visit_all(struct pass *p)
{
	FILE *children = open_children(p->d->root, p->d->root);

	if (children != nullptr) {
		(void)fclose(children);
		walk(p);
	} else {
		scan(p);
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
	int process = open_process(pid);
	pid_t parent;

	if (process < 0) {
		return false;
	}
	parent = parent_of(process);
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
	struct pid_set done = {};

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
	pid_set_deinit(&done);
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
