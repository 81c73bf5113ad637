/* SPDX-License-Identifier: Apache-2.0 */
/* trace_message.h - encodes and decodes the messages of cluster_trace.h. Pure. */
#ifndef KV_STATUS_TRACE_MESSAGE_H
#define KV_STATUS_TRACE_MESSAGE_H

#include "base/bytes.h"
#include "base/check.h"
#include "base/metrics/trace.h"

enum trace_message_kind {
	TRACE_MESSAGE_START = 1,
	TRACE_MESSAGE_STARTED,
	TRACE_MESSAGE_STOP,
	TRACE_MESSAGE_SUMMARY, /* the answer to STOP, or ... */
	TRACE_MESSAGE_LOST,    /* ... this one if the trace did not run */
};

struct trace_message {
	enum trace_message_kind kind;
	uint64_t id;
	uint32_t seconds;	      /* START: up to LIMIT_TRACE_S */
	struct trace_summary summary; /* SUMMARY */
};

void trace_message_encode(const struct trace_message *m, struct buffer *out);
/* Points that this build does not know are skipped. STATUS_MALFORMED: it is not
 * a valid message about a trace. */
[[nodiscard]] int trace_message_decode(struct bytes encoded,
				       struct trace_message *m);

#endif
