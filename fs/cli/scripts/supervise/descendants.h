/* SPDX-License-Identifier: Apache-2.0 */
/* descendants.h - finds and signals the processes below another one.
 *
 * They are found in /proc, so a new process group or session hides nothing. All
 * process IDs here are those that /proc shows, which may belong to an outer PID
 * namespace. Nothing here waits for a process that hangs in a mount. */
#ifndef FS_CLI_SCRIPTS_SUPERVISE_DESCENDANTS_H
#define FS_CLI_SCRIPTS_SUPERVISE_DESCENDANTS_H

#include <stddef.h>
#include <sys/types.h>

/* It begins as all zeros. */
struct pid_set {
	pid_t *at; /* owned; ascending */
	size_t count;
	size_t capacity;
};

void pid_set_add(struct pid_set *set, pid_t pid);
void pid_set_remove(struct pid_set *set, pid_t pid);
void pid_set_deinit(struct pid_set *set);

struct descendants {
	pid_t root;
	struct pid_set spared; /* these and their descendants do not count */
};

struct descendants_found {
	size_t count; /* zombies included */
	pid_t immune; /* one that this process may not signal; or 0 */
};

/* Fill a new set with the descendants. */
void descendants_list(const struct descendants *d, struct pid_set *set);
/* Signal those of a set that descendants_list() has just filled, parents first. What
 * they have started since, or start in response to clean up, gets no signal. */
void descendants_signal(const struct descendants *d, const struct pid_set *set,
			int number);
/* Send SIGKILL to each as soon as it is found. One that forks meanwhile may leave
 * a child, so repeat this until none is found. */
struct descendants_found descendants_kill(const struct descendants *d);

#endif
