/* SPDX-License-Identifier: Apache-2.0 */
/* hard_question.h - how raftfsctl learns that a hard mount would let its calls wait,
 * because /proc hides it from the daemon (fs/mount/hard/soft_callers.h). It is asked
 * as holder_question.h is. A daemon and a holder both answer at once. */
#ifndef FS_CONTROL_HARD_QUESTION_H
#define FS_CONTROL_HARD_QUESTION_H

#include <errno.h>

#define HARD_QUESTION "system.raftfs.waits"

enum { HARD_CALLS_WAIT = EINPROGRESS, HARD_CALLS_FAIL = ETIME };

#endif
