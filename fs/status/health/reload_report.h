/* SPDX-License-Identifier: Apache-2.0 */
/* reload_report.h - the commands of watches that have failed, for `health` and the metrics. */
#ifndef FS_STATUS_HEALTH_RELOAD_REPORT_H
#define FS_STATUS_HEALTH_RELOAD_REPORT_H

#include "fs/control/health.h"
#include "fs/tree/journal/reloads.h"
#include "kv/kv.h"
#include "kv/status/status.h"

/* Is the node of the report still a member? Other reports count for nothing. */
bool reload_report_is_of_member(const struct kv_status *status,
				const struct fs_reload *report);
/* Add the problems of the whole cluster, unless h is nullptr. Return how many commands have
 * failed on this node. */
size_t reload_report_health(struct kv *kv, const struct kv_status *status,
			    struct health *h);

#endif
