/* SPDX-License-Identifier: Apache-2.0 */
/* overview_message.h - encodes and decodes the messages of overview.h. Pure. */
#ifndef KV_STATUS_OVERVIEW_MESSAGE_H
#define KV_STATUS_OVERVIEW_MESSAGE_H

#include "base/metrics/recent_events.h"
#include "kv/status/overview.h"

struct overview_message {
	bool is_answer;		/* a question needs no other field */
	struct kv_overview log; /* the fields from `role` on */
	size_t event_count;
	struct recent_event events[RECENT_EVENTS_MAX];
};

/* Only the node's own events are encoded. They carry their ages, so the clocks of the
 * nodes need not agree. */
void overview_message_encode(const struct overview_message *m, uint64_t now_ms,
			     struct buffer *out);
/* The times of the events count from the encoding, so they are 0 or negative. Events of
 * unknown kinds are skipped. STATUS_MALFORMED: it is not such a message. */
[[nodiscard]] int overview_message_decode(struct bytes encoded,
					  struct overview_message *m);

#endif
