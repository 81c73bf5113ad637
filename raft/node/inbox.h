/* SPDX-License-Identifier: Apache-2.0 */
/* inbox.h - what other threads leave for the loop. For raft/node/
 * only. */
#ifndef RAFT_NODE_INBOX_H
#define RAFT_NODE_INBOX_H

#include <pthread.h>
#include <stdatomic.h>

#include "raft/node/node.h"
#include "raft/transport/wire.h"

struct inbox_read {
	uint64_t ticket;
	bool lease;
};

struct inbox_send {
	struct inbox_send *next;
	raft_id to;
	size_t size;
	uint8_t data[];
};

struct inbox_change {
	struct inbox_change *next;
	struct wire_change change;
};

struct inbox {
	/* Protects reads, sends, changes and base. */
	pthread_mutex_t mutex;
	atomic_bool poked; /* something has come since the loop last looked */
	atomic_bool stop;
	atomic_bool proposals;
	atomic_bool wants_read_lease;
	atomic_bool stalled; /* the delivery waits for node_applied() */
	_Atomic raft_index applied;
	_Atomic raft_index flushed;
	_Atomic raft_seq saved;
	_Atomic raft_id hand_over; /* 0: there is no request */
	struct raft_pos base;
	struct inbox_read *reads;
	size_t read_count, read_capacity;
	struct inbox_send *sends, **sends_end;
	struct inbox_change *changes; /* newest first */
	size_t send_bytes;
};

void inbox_init(struct inbox *inbox);
void inbox_deinit(struct inbox *inbox);
void inbox_poke(struct node *n);
void inbox_process(struct node *n);
/* Tell the core that the log begins after base. For the loop. */
void inbox_compacted(struct node *n, struct raft_pos base);
void inbox_saved(void *context, raft_seq seq);
void inbox_cut(void *context, struct raft_pos base);
bool inbox_full(void *context);

#endif
