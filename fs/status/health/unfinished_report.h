/* SPDX-License-Identifier: Apache-2.0 */
/* unfinished_report.h - reports what an administrator has begun and the cluster
 * has not finished: an upgrade, the change to encryption, the joining of a member,
 * an erasure. The cluster serves meanwhile, so these are easily forgotten.
 *
 * What cannot end until a person acts is a problem. What may still end by itself is
 * a note. All functions are pure. */
#ifndef FS_STATUS_HEALTH_UNFINISHED_REPORT_H
#define FS_STATUS_HEALTH_UNFINISHED_REPORT_H

#include "fs/control/health.h"
#include "kv/status/status.h"

void unfinished_report_health(const struct kv_status *s, struct health *h);

/* Is the member invited, or a learner that is to become a voter? */
bool unfinished_report_is_joining(const struct node_member *m);
/* May the data directory still have forgotten content? */
bool unfinished_report_is_erasing(const struct kv_status *s);

#endif
