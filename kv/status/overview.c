/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/status/overview.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/metrics/metric.h"
#include "kv/kv_internal.h"
#include "kv/status/overview_message.h"

static void send_to(struct kv *kv, raft_id to, const struct overview_message *m)
{
	CLEANUP(buffer_deinit) struct buffer encoded = {};

	overview_message_encode(m, clock_ms(), &encoded);
	node_send(kv->node, to, buffer_bytes(&encoded));
}

/* nullptr: it was no member at the last question. Lock held. */
static struct kv_overview *find(struct kv *kv, raft_id id)
{
	for (size_t i = 0; id != 0 && i < LIMIT_PEERS; i++) {
		if (kv->overviews[i].id == id) {
			return &kv->overviews[i];
		}
	}
	return nullptr;
}

struct kv_overview kv_overview_of(struct kv *kv, uint64_t id)
{
	struct kv_overview copy = {.id = id};
	const struct kv_overview *found;

	pthread_mutex_lock(&kv->lock);
	found = find(kv, id);
	if (found != nullptr) {
		copy = *found;
	}
	pthread_mutex_unlock(&kv->lock);
	return copy;
}

void kv_overview_ask(struct kv *kv)
{
	CLEANUP(mem_release) struct node_status *s = mem_alloc(sizeof *s);
	struct overview_message question = {.is_answer = false};
	struct kv_overview asked[LIMIT_PEERS] = {};

	node_status(kv->node, s);
	for (size_t i = 0; s->founded && i < s->member_count; i++) {
		asked[i] = kv_overview_of(kv, s->members[i].id);
		asked[i].is_awaited = s->members[i].connected;
	}
	pthread_mutex_lock(&kv->lock);
	memcpy(kv->overviews, asked, sizeof asked);
	pthread_mutex_unlock(&kv->lock);
	for (size_t i = 0; i < LIMIT_PEERS; i++) {
		if (asked[i].is_awaited) {
			send_to(kv, asked[i].id, &question);
		}
	}
}

static void fill_answer(struct kv *kv, struct overview_message *m)
{
	const struct metric_transfer *snapshot = &process_metrics.snapshot;
	CLEANUP(mem_release) struct node_status *s = mem_alloc(sizeof *s);

	node_status(kv->node, s);
	m->is_answer = true;
	m->log = (struct kv_overview){
		.term = s->raft.term,
		.last = s->raft.last,
		.commit = s->raft.commit,
		.applied = atomic_load(&kv->applied),
	};
	(void)snprintf(m->log.role, sizeof m->log.role, "%s",
		       raft_role_text(s->raft.role));
	if (snapshot->is_running || s->raft.loading) {
		m->log.snapshot_done_bytes = snapshot->done_bytes;
		m->log.snapshot_size_bytes = snapshot->size_bytes;
	}
	m->event_count = recent_list(m->events);
}

static void take_answer(struct kv *kv, raft_id from,
			const struct overview_message *m)
{
	uint64_t now_ms = clock_ms();
	struct kv_overview *slot;

	for (size_t i = 0; from != kv->identity.self && i < m->event_count;
	     i++) {
		struct recent_event event = m->events[i];

		event.time_ms += (int64_t)now_ms;
		recent_merge(&event);
	}
	pthread_mutex_lock(&kv->lock);
	slot = find(kv, from);
	if (slot != nullptr) {
		*slot = m->log;
		slot->id = from;
		slot->received_ms = now_ms;
	}
	pthread_mutex_unlock(&kv->lock);
}

bool overview_receive(struct kv *kv, uint64_t from, struct bytes message)
{
	struct overview_message m;

	if (overview_message_decode(message, &m) != 0) {
		return false;
	}
	if (m.is_answer) {
		take_answer(kv, from, &m);
	} else {
		fill_answer(kv, &m);
		send_to(kv, from, &m);
	}
	return true;
}
