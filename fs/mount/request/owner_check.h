/* SPDX-License-Identifier: Apache-2.0 */
/* owner_check.h - only the present owner of a file changes its rights and times.
 *
 * The kernel decides that by the owner that it has cached. It refreshes that while it resolves
 * a name, but not for fchmod(2) and its like, nor for /dev/fd/N. So after a chown on another
 * node, it would let the former owner make the file readable again.
 *
 * The check follows a barrier, whatever --reads says. It refuses only what is certainly
 * forbidden, and leaves root to the kernel. A caller that cannot be examined may have
 * capabilities, so it is refused only if the kernel has judged it by a former owner. From
 * FS_LEVEL_UNDO on, the change of an owner fails if a chown comes between the check and the commit.
 *
 * Only the thread that continues a request may pass it to these functions. */
#ifndef FS_MOUNT_REQUEST_OWNER_CHECK_H
#define FS_MOUNT_REQUEST_OWNER_CHECK_H

#include "fs/mount/request/stages.h"

/* r->op sets attributes, and owns its data. Does it need the two stages below? */
bool owner_check_is_needed(const struct request *r);
/* Wait for a barrier or, without a quorum, as in path_check.h. */
int owner_check_catch_up(struct request *r);
/* EPERM, EACCES. r->op loses a setgid bit that the caller may not set. */
int owner_check_judge(struct request *r);

#endif
