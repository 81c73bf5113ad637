/* SPDX-License-Identifier: Apache-2.0 */
/* lock_family.h - the processes that a lost lock fences (request/fences.h, FAMILY).
 *
 * A program takes a lock for itself and for the commands that it starts, as flock(1) does. So
 * the family of a lock are the process that took it, those that have its descriptor
 * (lock_heirs.h), and the descendants of both, whatever their user. A process that has left
 * them and has closed the descriptor, as a daemon does, is not among them.
 *
 *   LF1  If /proc hides the descriptors or an ancestor of a process, it counts as a member.
 *   LF2  Hidden descriptors of an ancestor do not count, because a daemon without privileges
 *        would refuse every caller. Neither do those of process 1, which keeps descriptors
 *        for others.
 *   LF3  All callers outside the PID namespace are one process, with the id 0.
 *
 * Any thread. No mutex may be held. */
#ifndef FS_MOUNT_FENCE_LOCK_FAMILY_H
#define FS_MOUNT_FENCE_LOCK_FAMILY_H

#include "fs/mount/fence/lock_heirs.h"

enum lock_family_role {
	LOCK_FAMILY_NONE,
	LOCK_FAMILY_MEMBER,
	LOCK_FAMILY_HIDDEN, /* /proc hides it, so it counts as a member (LF1) */
};

struct lock_family_verdict {
	enum lock_family_role role;
	pid_t holder; /* of a member: it, or the ancestor that has the lock */
};

/* Is q->thread in the family of a lost lock that was not freed by since_ms? A process that is
 * gone is judged only by its own locks. */
struct lock_family_verdict lock_family_judge(const struct heir_query *q,
					     uint64_t since_ms);
/* Does the process or an ancestor rely on a lock that may or may not come back? */
bool lock_family_is_dormant(struct locker *l, pid_t process);

#endif
