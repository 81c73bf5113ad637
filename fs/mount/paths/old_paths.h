/* SPDX-License-Identifier: Apache-2.0 */
/* old_paths.h - keeps changes from acting on paths that only an old copy of the tree has.
 *
 * In an outage, look-ups are answered from this node's copy, while changes wait. Say that
 * another node has replaced a file, and a shell here then runs `echo v >file`. The kernel
 * resolves the name to the replaced inode, and the write would land there when the quorum
 * returns. So the names that were given from the old copy are remembered, and are judged
 * once, as soon as this node has caught up. request/path_check.h lets changes wait for that.
 *
 *   OP1  If any name that a thread was given has changed, its next open or change by
 *        path fails with ESTALE. The kernel then resolves the path again and repeats the
 *        call, but only once. So any ESTALE ends the names of that thread.
 *   OP2  An open does not wait for the quorum, so its handle keeps the names of its path.
 *        If these mislead (old_names.h), changes and locks through it fail with ESTALE.
 *        What happens to the path after the judgement, such as a log rotation, is harmless.
 *   OP3  If a call may not be repeated, only the names that lead to its inodes count.
 *   OP4  Callers without a thread id share one list. A repeated call cannot be told from
 *        that of another caller, so OP3 applies, and no ESTALE ends these names. They end
 *        when the calls that were queued in the kernel have had the time to arrive.
 *   OP5  All of this survives a takeover. A name that found no room counts as changed.
 *
 * Any thread. There is one lock, which is not taken while nothing is remembered. */
#ifndef FS_MOUNT_PATHS_OLD_PATHS_H
#define FS_MOUNT_PATHS_OLD_PATHS_H

#include "fs/mount/common/mount_common.h"
#include "fs/mount/handle/handle.h"
#include "fs/mount/paths/old_names.h"

struct old_paths;

struct path_caller {
	pid_t thread; /* 0: it has no id here */
	uint32_t uid;
	uint64_t unique; /* of its request */
};

struct path_call {
	struct path_caller caller;
	uint64_t inos[2]; /* to which its paths have led; 0: it has only one */
	bool is_repeatable; /* the kernel will repeat it after ESTALE */
};

struct old_paths *old_paths_new(struct mount_common *common);
/* Continue with what the last daemon has saved. No request is served yet. */
void old_paths_restore(struct old_paths *p, const struct handles *h);
void old_paths_stop(struct old_paths *p); /* once common.stopping is set */
void old_paths_free(struct old_paths *p);
bool old_paths_is_empty(const struct old_paths *p);

/* A look-up is about to be answered from the old copy. */
void old_paths_add(struct old_paths *p, struct path_caller caller,
		   struct old_name name);
/* A request is about to fail with ESTALE. is_in_walk: the kernel may then resolve only that
 * path again, although the call has two. */
void old_paths_refused(struct old_paths *p, struct path_caller caller,
		       bool is_in_walk);

/* Return a number that is judged once all names so far are. With `renews`, this node has
 * by then also applied all that is committed now. */
uint64_t old_paths_last_number(struct old_paths *p, bool renews);
bool old_paths_is_judged(const struct old_paths *p, uint64_t number);
/* Must the call fail with ESTALE? A thread's names that are not judged count as changed. */
bool old_paths_is_stale_call(struct old_paths *p, const struct path_call *call);

/* OP2. The caller is about to get this handle. */
void old_paths_open(struct old_paths *p, struct path_caller caller,
		    const struct handle *handle);
bool old_paths_has_handle(struct old_paths *p, const struct handle *handle);
bool old_paths_is_stale_handle(struct old_paths *p,
			       const struct handle *handle);
/* For the log: return why the handle with this id is stale, and append the path of its file ino.
 * nullptr: it has no old names. */
const char *old_paths_explain(struct old_paths *p, uint64_t id, uint64_t ino,
			      struct buffer *path);
void old_paths_close(struct old_paths *p, const struct handle *handle);

#endif
