/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_trace.h - runs a trace (base/metrics/trace.h) on all members, and collects
 * their summaries. kv/status/trace.h has the functions for callers.
 *
 * The asking node sends START to each member, itself included, and STOP when the
 * time is over. It waits LIMIT_TRACE_ANSWER_MS for the answers to each. A member
 * that gets no STOP stops by itself. */
#ifndef KV_STATUS_CLUSTER_TRACE_H
#define KV_STATUS_CLUSTER_TRACE_H

#include <stdatomic.h>
#include <sys/queue.h>

#include "kv/kv.h"

/* Begins as all zeros. Protected by kv's lock. */
struct cluster_trace {
	/* If false, a tick has nothing to do. It is read without the lock. */
	atomic_bool is_active;
	LIST_HEAD(, trace_call) calls; /* that wait for a callback */
	uint64_t id;	    /* of the last trace that was started here */
	uint64_t expiry_ms; /* when it stops by itself; 0: that has passed */
};

/* False: the message is not about a trace. */
bool cluster_trace_receive(struct kv *kv, uint64_t from, struct bytes message);
void cluster_trace_tick(struct kv *kv, uint64_t now_ms);
void cluster_trace_deinit(struct cluster_trace *c);

#endif
