/* SPDX-License-Identifier: Apache-2.0 */
/* covered_report.h - the note of `health` on files that the mount hides.
 *
 * A program that has started before the mount may go on writing below it, and
 * an administrator may move those files away. So the directory is read for each
 * report if possible. Otherwise the note says what it had when it was covered. */
#ifndef FS_STATUS_LOCAL_COVERED_REPORT_H
#define FS_STATUS_LOCAL_COVERED_REPORT_H

#include "base/os/covered_dir.h"
#include "fs/control/health.h"

/* Begin to report on the directory below this mount point, for the rest of the
 * process. Call it once, when the mount was made or taken over. */
void covered_report_start(const char *mountpoint,
			  const struct covered_dir *dir);
/* Add the note, if there are such files. Any thread. */
void covered_report_health(struct health *h);

#endif
