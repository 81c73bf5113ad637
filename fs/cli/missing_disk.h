/* SPDX-License-Identifier: Apache-2.0 */
/* missing_disk.h - `health` for a node whose data disk is not mounted. Its daemon cannot
 * answer, because the control socket is on that disk. */
#ifndef FS_CLI_MISSING_DISK_H
#define FS_CLI_MISSING_DISK_H

#include "fs/cli/arguments.h"
#include "fs/control/health.h"

/* The daemon could not be asked; error is a negative errno. If a missing disk explains
 * that, add a critical problem and return true. */
bool missing_disk_report(const struct arguments *a, int error,
			 struct health *h);

#endif
