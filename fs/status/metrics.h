/* SPDX-License-Identifier: Apache-2.0 */
/* metrics.h - `.raftfs/metrics` and `raftfsctl metrics`, in the text format of
 * Prometheus. The HELP lines are the only documentation of most metrics.
 *
 * node_exporter reads the file without privileges and without a timeout, and it
 * refuses timestamps. So the text names no file or user, and waits for no other
 * node. */
#ifndef FS_STATUS_METRICS_H
#define FS_STATUS_METRICS_H

#include "base/metrics/metric.h"
#include "fs/control/health.h"
#include "fs/tree/tree.h"
#include "kv/kv.h"
#include "kv/status/status.h"

/* Append the metrics. usage is nullptr if there is no tree yet. Pure. */
void metrics_text(const struct kv_status *status, const struct health *health,
		  const struct fs_usage *usage, const struct metrics *m,
		  struct buffer *out);
/* Append those of this daemon, as a struct control_file does. Any thread. */
void metrics_file(struct kv *kv, enum kv_reads reads, struct buffer *out);

#endif
