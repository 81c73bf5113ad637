/* SPDX-License-Identifier: Apache-2.0 */
/* lock_heirs.h - who has inherited a lost lock (request/fences.h, HEIR).
 *
 * A service locks its pid file and forks, and the parent exits. The lock names a process that is
 * gone, and only /proc/PID/fd shows who has it now. A handle with a lost lock whose opener has
 * exited is called an orphan here.
 *
 *   LH1  While there is an orphan, a process is an heir unless it is seen to lack it.
 *   LH2  /proc shows the file and the access mode of a descriptor, but not its handle. So a
 *        process lacks an orphan if other handles account for all its descriptors of that kind.
 *   LH3  A handle accounts for one descriptor of its opener, until any is closed. While it waits
 *        for a lock or has one that is not lost, it accounts for one of each of its sharers, of the
 *        process of that lock, and of their descendants. So a standby keeps working, and the
 *        service can be started again beside its old instance.
 *
 * Any thread. No mutex may be held. */
#ifndef FS_MOUNT_FENCE_LOCK_HEIRS_H
#define FS_MOUNT_FENCE_LOCK_HEIRS_H

#include "fs/mount/handle/handle.h"
#include "fs/mount/lock/locker.h"

struct heir_query {
	struct handles *handles;
	struct locker *locker;
	uint32_t connection; /* of the mount */
	pid_t thread; /* 0: it is outside the PID namespace, so no opener has forked it */
	uint64_t
		opening_ino; /* it may be in an open(2) of this file, and lack that descriptor */
};

/* False: there is no orphan. This costs nothing unless a lock is lost. */
bool lock_heirs_may_exist(struct handles *h);
bool lock_heirs_include(const struct heir_query *q);
/* The thread closes a descriptor of the handle, which its children may keep (LH3). */
void lock_heirs_note_close(const struct heir_query *q, struct handle *handle);

#endif
