/* SPDX-License-Identifier: Apache-2.0 */
/* overview.h - asks all members how far their logs are, for `raftfsctl top`. Any thread.
 *
 * In Raft only the leader knows anything about the logs of others, and not even their commit
 * indexes. So the node asks each member directly, which needs no quorum. An answer also
 * brings the member's own recent events (base/metrics/recent_events.h). Nothing is sent
 * unless somebody asks, and nothing to a member whose release would not understand it. */
#ifndef KV_STATUS_OVERVIEW_H
#define KV_STATUS_OVERVIEW_H

#include "base/bytes.h"

struct kv;

/* What one member has reported. */
struct kv_overview {
	uint64_t id;
	uint64_t received_ms;
	bool is_awaited; /* it has not answered the last question yet */
	char role[16];
	uint64_t term, last, commit, applied;
	uint64_t snapshot_done_bytes;
	uint64_t snapshot_size_bytes; /* 0: it is not receiving a snapshot */
};

/* Ask the connected members and this node itself. It does not wait for their answers. */
void kv_overview_ask(struct kv *kv);
/* Return the member's last answer, however old. Without one, received_ms is 0. */
struct kv_overview kv_overview_of(struct kv *kv, uint64_t id);

/* For kv itself: handle a question or an answer. False: the message is neither. */
bool overview_receive(struct kv *kv, uint64_t from, struct bytes message);

#endif
