/* SPDX-License-Identifier: Apache-2.0 */
/* holdings_report.h - what `health` and the metrics say of holdings.h. */
#ifndef FS_STATUS_LOCAL_HOLDINGS_REPORT_H
#define FS_STATUS_LOCAL_HOLDINGS_REPORT_H

#include "fs/control/health.h"
#include "fs/status/local/holdings.h"

/* Return the value of the label `resource`. */
const char *holdings_report_label(enum holding kind);
/* Add a problem for each kind that is nearly used up, in all or by one user. */
void holdings_report_health(struct health *h);

#endif
