/* SPDX-License-Identifier: Apache-2.0 */
/* vacancy.h - keeps a soft mount without a holder while a slow successor starts.
 *
 * A vacancy lasts from the end of one daemon until the next one serves. After
 * --timeout, all calls fail as under a holder (fs/daemon/holder/waiting_calls.h).
 * While the successor's program is being loaded, the guard or the last sentry fails
 * them. Then the successor's child raftfs-vacancy does.
 *
 *   VA1  The deadlines of fd_store.h stay in force. They are only postponed while the
 *        successor is seen to start, for at most LIMIT_HARD_ABSENCE_MS. So the mount
 *        ends if the successor or raftfs-vacancy hangs.
 *   VA2  Whoever reads the device or postpones a deadline for the successor has a
 *        record lock on the takeover state, and has checked since locking that it is
 *        still wanted. The successor waits for the end of that lock. */
#ifndef FS_DAEMON_GUARD_VACANCY_H
#define FS_DAEMON_GUARD_VACANCY_H

#include "base/os/descriptors.h"
#include "base/os/subprocess.h"
#include "fs/mount/saved/takeover_state.h"

/* The daemon of this serving_generation serves no longer. Only the first call counts. */
void vacancy_mark(const struct takeover_state *state, uint32_t generation);

/* --- For the guard and the sentry ----------------------------------------- */

struct vacancy_load {
	const struct descriptors *stored; /* reexec.h */
	uint32_t generation;		  /* of a daemon that has ended */
	uint32_t timeout_ms;
	bool (*is_active)(pid_t process); /* activity.h */
	pid_t process;
	int wake_fd; /* the wait ends when it can be read; or -1 */
};

/* Call it at the deadline. It blocks and fails calls while a successor is being loaded.
 * Return the next deadline, or 0 if the mount must be given up. */
[[nodiscard]] uint64_t vacancy_await_load(const struct vacancy_load *load);

/* --- For the successor ---------------------------------------------------- */

struct vacancy {
	struct takeover_state *state;
	int device;
	int guard; /* its socket, or -1 */
	uint32_t timeout_ms;
	bool is_upgrade;
	struct subprocess child; /* the caller sets only the fields above */
};

/* Wait for the lock of VA2 to end, after unserved_ms has been set. A raftfs-vacancy that
 * keeps it for a second is killed. False: it has lasted for timeout_ms more. */
[[nodiscard]] bool vacancy_await_device(const struct takeover_state *state,
					uint32_t timeout_ms);
/* Start raftfs-vacancy, in the main thread, while no other but the log's runs. The
 * functions below do nothing if that has failed, or if v is all zeros. */
void vacancy_start(struct vacancy *v);
/* Does the successor count as starting even while its main thread sleeps? At first it does
 * not. Allow it for steps that wait for other threads, processes or nodes. */
void vacancy_allow_sleep(const struct vacancy *v, bool may_sleep);
/* Take the device from raftfs-vacancy. False: see vacancy_await_device(). Any thread. */
[[nodiscard]] bool vacancy_stop(const struct vacancy *v);
/* The same, and postpone the deadlines once more, for mount_open(). */
[[nodiscard]] bool vacancy_hand_over(const struct vacancy *v);
/* Stop it, and free what is left. */
void vacancy_end(struct vacancy *v);

#endif
