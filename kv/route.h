/* SPDX-License-Identifier: Apache-2.0 */
/* route.h - what kv sends towards the leader: entries, and requests for a read
 * index.
 *
 * The route is open while the node can pass entries to a leader, which may be
 * the node itself. The node then takes them in this order: kv's own entries,
 * the opening of a session, and proposals (propose.h). */
#ifndef KV_ROUTE_H
#define KV_ROUTE_H

#include "raft/log/entry.h"
#include "raft/node/node.h"

struct kv;

enum { KV_ROUTE_OWN_ENTRIES = 64 };

/* All fields are (lock). */
struct kv_route {
	bool is_open;
	uint64_t opened_ms;
	uint64_t lost_ms; /* when it was last closed, or kv was opened */
	/* Entries of kv's own that wait to be handed over. */
	struct entry *own[KV_ROUTE_OWN_ENTRIES];
	size_t own_count;
};

void kv_route_deinit(struct kv_route *r);
/* Hand over an entry of kv's own soon. The entry is given. Lock held. */
void kv_route_push(struct kv *kv, struct entry *e);
/* Would the node get an entry if it asked now? Lock held. */
bool kv_route_has_entry(const struct kv *kv, uint64_t now);
/* Ask for a read index if barriers need one. hurry: see barriers_ask(). */
void kv_request_read_index(struct kv *kv, bool hurry);
/* Is this node the leader, and has a majority answered it lately? */
bool kv_leads_quorum(struct kv *kv);

/* node_client.take, .route and .read_done; context is kv. */
size_t kv_route_on_take(void *context, struct entry **entries, size_t count_max,
			size_t bytes_max);
void kv_route_on_change(void *context, bool open);
void kv_route_on_read_done(void *context, uint64_t ticket, raft_index index,
			   int status);

#endif
