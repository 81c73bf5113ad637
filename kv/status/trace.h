/* SPDX-License-Identifier: Apache-2.0 */
/* trace.h - traces of all members (base/metrics/trace.h). The rules of kv.h for
 * threads and callbacks apply. */
#ifndef KV_STATUS_TRACE_H
#define KV_STATUS_TRACE_H

#include "base/limits.h"
#include "base/metrics/trace.h"

struct kv;

enum kv_trace_state {
	KV_TRACE_SILENT,
	KV_TRACE_STARTED, /* it has sent no summary */
	KV_TRACE_LOST,	  /* it had dropped this trace before the end */
	KV_TRACE_REPORTED,
};

struct kv_trace_node {
	char name[LIMIT_NODE_NAME_BYTES + 1];
	uint64_t id;	/* 0: it was not asked */
	bool is_leader; /* at the start */
	enum kv_trace_state state;
	struct trace_summary summary; /* zeros unless it has REPORTED */
};

/* The caller zeroes it and sets `seconds`, to at most LIMIT_TRACE_S. */
struct kv_trace {
	uint32_t seconds;
	uint64_t id;
	size_t node_count; /* 0: this node is in no cluster yet */
	struct kv_trace_node nodes[LIMIT_PEERS];
};

/* Called exactly once for each call below, on a thread of kv's or the caller's.
 * Until then the trace is lent to kv, and kv must not be closed. */
typedef void (*kv_traced)(void *context);

/* Switch on the trace points of all members, in place of any earlier trace. They
 * switch themselves off if kv_trace_collect() does not follow. */
void kv_trace_start(struct kv *kv, struct kv_trace *trace, kv_traced done,
		    void *context);
/* Wait trace->seconds, switch the points off, and fetch the summaries. */
void kv_trace_collect(struct kv *kv, struct kv_trace *trace, kv_traced done,
		      void *context);
/* End the pending call for this trace at once, if there is one. */
void kv_trace_interrupt(struct kv *kv, const struct kv_trace *trace);

#endif
