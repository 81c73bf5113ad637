/* SPDX-License-Identifier: Apache-2.0 */
/* progress_report.h - names the members that answer but do not keep up, and the cause.
 * A stalled member is a problem, and a slow one is only a note. Pure. */
#ifndef FS_STATUS_HEALTH_PROGRESS_REPORT_H
#define FS_STATUS_HEALTH_PROGRESS_REPORT_H

#include "fs/control/health.h"
#include "kv/status/status.h"

#define PROGRESS_REPORT_MTU_REMEDY                                             \
	"lower the MTU of the VPN or the interface on both machines; ping -M " \
	"do -s SIZE finds the size that passes"

/* Return the cause of a stall as one word, or nullptr if that is no stall. */
const char *progress_report_cause(enum node_progress progress);
/* Return the progress of a member, or NODE_KEEPS_UP if it is down or awaits a repair. */
enum node_progress progress_report_of(const struct kv_status *s,
				      const struct node_member *m);
/* Add a problem for each stalled member. */
void progress_report_stalled(const struct kv_status *s, struct health *h);
/* Add one note for all slow members. */
void progress_report_slow(const struct kv_status *s, struct health *h);

#endif
