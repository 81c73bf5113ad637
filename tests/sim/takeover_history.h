/* SPDX-License-Identifier: Apache-2.0 */
/* takeover_history.h - checks what the processes of takeover_client.h were promised.
 *
 * It knows byte by byte what each process was told that it holds, and which locks
 * the state lists as held or waiting. It knows nothing of dormant locks or reclaims.
 * A process holds a byte from the answer to its request until it begins to unlock,
 * downgrade or close.
 *
 *   TH1  No process is granted a lock while another one holds a conflicting one,
 *        unless a session of that one's node has ended since it asked. On the same
 *        node, its loss must have been announced, too.
 *   TH2  No change of a process lands while it holds a lock that conflicts with a
 *        later grant, be that on the same node or on another one. Nor does a change
 *        land that began under such a lock, unless the unlock has overtaken it.
 *   TH3  When a change lands, the state lists the locks of its process in the session
 *        of the change, apart from those that the node may have granted by itself.
 *   TH4  A change that succeeds is applied exactly once, and one that fails is not
 *        applied. No call fails for lack of a quorum, or because of a takeover.
 *   TH5  A process loses its locks only if another node has wanted a byte that it
 *        still holds, in a way that conflicts with what it still holds there.
 *   TH6  A call fails with EIO only if the locker has announced such a loss, and the
 *        process had not closed its files when the call began. A change may also fail
 *        if its process has freed a wanted lock during the call.
 *
 * TH5 has one excuse: the file of a lock was being unlinked when the daemon was
 * replaced or installed a snapshot (locker.h, LC14). */
#ifndef TESTS_SIM_TAKEOVER_HISTORY_H
#define TESTS_SIM_TAKEOVER_HISTORY_H

#include "fs/mount/lock/locker.h"
#include "fs/tree/tree.h"
#include "tests/sim/sim.h"

enum {
	TAKEOVER_PROCESSES = 3, /* on each node, at a time */
	TAKEOVER_FILES = 3,	/* that a process has open */
};

/* The places of a file that can be locked: ordinary bytes from 0 on, bytes of the local
 * range, the byte of the node lock, and the whole file for flock(2). */
enum {
	TAKEOVER_BYTES = 4,
	TAKEOVER_LOCAL_BYTES = 2,
	NODE_PLACE = TAKEOVER_BYTES + TAKEOVER_LOCAL_BYTES,
	FLOCK_PLACE,
	PLACES,
};
uint64_t place_byte(unsigned place);
bool place_is_in(const struct fs_lock *lock, unsigned place);

/* Processes call these as their node. A pid is unique in the run. It is the upper
 * half of each owner and handle, and the lower half of a handle is 1 + the index of
 * its file. */

void takeover_history_start(unsigned slot, uint32_t pid);
/* The process is about to make this call, which may be an unlock. */
void takeover_history_calling(const struct locker_call *call);
/* The locker has got it. */
void takeover_history_called(const struct locker_call *call);
void takeover_history_answered(const struct locker_call *call);
/* The process has closed all its files. */
void takeover_history_closed(uint32_t pid);
/* Record a change. op becomes recognizable in the log. */
void takeover_history_change(uint32_t pid, struct fs_op *op);
/* error is 0 or a positive errno. */
void takeover_history_changed(uint32_t pid, int error);
void takeover_history_lost(uint32_t pid); /* locker_config.lost() */

/* The hooks of the oracle call the others. */

void takeover_history_begin(void);
void takeover_history_applied(int node, const struct kv_at *at,
			      struct bytes operation, struct bytes result);
void takeover_history_session_ended(const struct kv_at *at);
void takeover_history_event(const struct sim_event *event);
/* The node has installed a snapshot, or its daemon is replaced. */
void takeover_history_skipped(int node);
void takeover_history_unmounted(int node); /* its processes are gone */

#endif
