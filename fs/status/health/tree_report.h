/* SPDX-License-Identifier: Apache-2.0 */
/* tree_report.h - what `health` and the metrics say of the resources that the
 * users of all nodes share (fs/tree/resources.h). Pure. */
#ifndef FS_STATUS_HEALTH_TREE_REPORT_H
#define FS_STATUS_HEALTH_TREE_REPORT_H

#include "fs/control/health.h"
#include "fs/tree/resources.h"

/* Add a problem for each resource that is nearly used up; for the history, a note. */
void tree_report_health(const struct fs_resources *all, struct health *h);

/* These two are for usage_report.h. */
bool tree_report_is_full(uint64_t used, uint64_t max);
void tree_report_print_user(uint32_t uid, struct buffer *text);

struct tree_report_row {
	const char *label; /* the value of the label `resource`; static */
	struct fs_resource resource;
};
enum { TREE_REPORT_ROWS = 6 };
void tree_report_rows(const struct fs_resources *all,
		      struct tree_report_row rows[TREE_REPORT_ROWS]);

#endif
