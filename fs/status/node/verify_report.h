/* SPDX-License-Identifier: Apache-2.0 */
/* verify_report.h - shows what the last round of verification has found
 * (kv/verify/verify.h). Pure. */
#ifndef FS_STATUS_NODE_VERIFY_REPORT_H
#define FS_STATUS_NODE_VERIFY_REPORT_H

#include "fs/control/health.h"
#include "kv/status/status.h"

/* Return the words by which programs know a verdict or a finding. */
const char *verify_report_verdict(enum kv_verdict verdict);
const char *verify_report_replica(enum kv_replica found);

/* Return what helps after this verdict; nullptr: nothing is to be done. */
const char *verify_report_remedy(const struct kv_status *s);
/* Append the verdict and its age: "all replicas are equal (3 h ago)". */
void verify_report_line(const struct kv_status *s, struct buffer *out);
/* Add the problems about "replica", and the verdict with its age. */
void verify_report_health(const struct kv_status *s, struct health *h);

#endif
