/* SPDX-License-Identifier: Apache-2.0 */
/* runner.h - runs a command under the lock of a file (raftfsctl-run(8)).
 *
 * No process of the command runs when somebody else gets the lock:
 *
 *   RN1  If RAFTFS_RUN_BEGIN or RAFTFS_RUN_CONFIRM is called at time t and succeeds,
 *        nobody else gets the lock before t plus the delay (fs/control/ioctl.h).
 *   RN2  The deadline of the command is a margin before that time. Nothing else
 *        moves it.
 *   RN3  RAFTFS_RUN_END, which cancels the delay, is called only when no process of
 *        the command exists (supervise/supervisor.h, SV1). */
#ifndef FS_CLI_SCRIPTS_RUNNER_H
#define FS_CLI_SCRIPTS_RUNNER_H

#include <stdint.h>

#include "base/check.h"

constexpr uint64_t RUNNER_FOR_EVER = UINT64_MAX;

/* With the longest session, the delay stays below RAFTFS_DELAY_MS_MAX. */
enum { RUNNER_GRACE_MS_MAX = 3600 * 1000 };

struct runner_options {
	const char *lock_file;
	const char *const *argv; /* a nullptr follows the last */
	uint64_t wait_ms;	 /* or RUNNER_FOR_EVER */
	uint64_t cooldown_ms;	 /* 0: none */
	uint32_t grace_ms;
	bool is_pid_1;
};

/* Return the exit code, under the rules of supervisor_run(). */
[[nodiscard]] int runner_run(const struct runner_options *options);

#endif
