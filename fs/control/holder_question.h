/* SPDX-License-Identifier: Apache-2.0 */
/* holder_question.h - how raftfsctl learns that a holder answers for a mount.
 *
 * It reads the extended attribute below from any file of the mount. The kernel
 * checks no permission for a name in "system.", so that takes only one request. A
 * holder fails it at once with one of these errors, and a daemon with another. A
 * holder outlives upgrades, so these values never change. */
#ifndef FS_CONTROL_HOLDER_QUESTION_H
#define FS_CONTROL_HOLDER_QUESTION_H

#include <errno.h>

#define HOLDER_QUESTION "system.raftfs.holder"

enum {
	HOLDER_NODE_STOPPED = EHOSTDOWN,
	HOLDER_NODE_STARTING = EINPROGRESS, /* its daemon does not serve yet */
};

#endif
