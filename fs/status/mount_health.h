/* SPDX-License-Identifier: Apache-2.0 */
/* mount_health.h - the problems of a mount that a holder keeps, for `health`
 * (fs/daemon/holder/holder.h). Any thread. */
#ifndef FS_STATUS_MOUNT_HEALTH_H
#define FS_STATUS_MOUNT_HEALTH_H

#include "fs/control/health.h"

enum mount_health_problem {
	MOUNT_HEALTH_NOT_SERVED,
	MOUNT_HEALTH_NO_HOLDER,
	MOUNT_HEALTH_OTHER_OPTIONS,
	MOUNT_HEALTH_OTHER_PIDS,
	MOUNT_HEALTH_PROBLEMS,
};

void mount_health_set(enum mount_health_problem problem, bool is_present);
/* The same as setting it, and log a warning. */
void mount_health_warn(enum mount_health_problem problem);
bool mount_health_has(enum mount_health_problem problem);
/* Add the problems that are present. */
void mount_health_report(struct health *h);

/* Does the daemon run with --keep-mount? The status shows this. */
void mount_health_set_kept(bool is_kept);
bool mount_health_is_kept(void);

#endif
