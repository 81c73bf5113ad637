/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_time.h - estimates the cluster clock (kv/apply/cluster_clock.h) between entries. */
#ifndef KV_CLUSTER_TIME_H
#define KV_CLUSTER_TIME_H

#include <stdint.h>

struct kv;

/* The applied state has changed. Called by the applier, or before the start. */
void kv_publish_clock(struct kv *kv);
/* 0: the clock has not started. Any thread. */
uint64_t kv_cluster_time_ns(struct kv *kv);

#endif
