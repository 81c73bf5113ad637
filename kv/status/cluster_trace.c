/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/status/cluster_trace.h"

#include <string.h>

#include "base/mem.h"
#include "kv/kv_internal.h"
#include "kv/status/trace.h"
#include "kv/status/trace_message.h"

enum call_phase { CALL_STARTING, CALL_OBSERVING, CALL_STOPPING };

/* A call of kv_trace_start() or kv_trace_collect(). */
struct trace_call {
	struct kv_trace *trace;
	enum call_phase phase;
	uint64_t due_ms;
	kv_traced done;
	void *context;
	LIST_ENTRY(trace_call) link;
};

/* A message for several members. It is prepared while the trace is still lent
 * to kv, and sent later, without the lock. */
struct broadcast {
	struct trace_message message;
	size_t count;
	raft_id to[LIMIT_PEERS];
};

static void send_to(struct kv *kv, raft_id to, const struct trace_message *m)
{
	CLEANUP(buffer_deinit) struct buffer encoded = {};

	trace_message_encode(m, &encoded);
	node_send(kv->node, to, buffer_bytes(&encoded));
}

static void broadcast_prepare(struct broadcast *b, const struct kv_trace *t,
			      enum trace_message_kind kind)
{
	*b = (struct broadcast){
		.message = {.kind = kind, .id = t->id, .seconds = t->seconds}};
	for (size_t i = 0; i < t->node_count; i++) {
		if (t->nodes[i].id != 0) {
			b->to[b->count++] = t->nodes[i].id;
		}
	}
}

static void broadcast_send(struct kv *kv, const struct broadcast *b)
{
	for (size_t i = 0; i < b->count; i++) {
		send_to(kv, b->to[i], &b->message);
	}
}

/* --- The asking node ------------------------------------------------------ */

static void add_call(struct kv *kv, const struct trace_call *call)
{
	struct trace_call *copy = mem_copy(call, sizeof *call);

	pthread_mutex_lock(&kv->lock);
	LIST_INSERT_HEAD(&kv->tracing.calls, copy, link);
	atomic_store(&kv->tracing.is_active, true);
	pthread_mutex_unlock(&kv->lock);
}

/* Lock held. */
static struct trace_call *find_call(struct kv *kv, uint64_t id)
{
	struct trace_call *call;

	LIST_FOREACH (call, &kv->tracing.calls, link) {
		if (call->trace->id == id) {
			break;
		}
	}
	return call;
}

/* The call has been removed from its list. It may be nullptr. */
static void finish(struct trace_call *call)
{
	if (call != nullptr) {
		call->done(call->context);
		mem_free(call);
	}
}

static void list_members(struct kv *kv, struct kv_trace *t)
{
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);

	node_status(kv->node, status);
	t->node_count = status->founded ? status->member_count : 0;
	for (size_t i = 0; i < t->node_count; i++) {
		const struct node_member *m = &status->members[i];
		struct kv_trace_node *node = &t->nodes[i];

		memcpy(node->name, m->name, sizeof node->name);
		node->is_leader = m->id != 0 && m->id == status->raft.leader;
		node->id = m->connected ? m->id : 0;
	}
}

void kv_trace_start(struct kv *kv, struct kv_trace *trace, kv_traced done,
		    void *context)
{
	struct trace_call call = {
		.trace = trace,
		.phase = CALL_STARTING,
		.due_ms = clock_ms() + LIMIT_TRACE_ANSWER_MS,
		.done = done,
		.context = context,
	};
	struct broadcast start;

	trace->id = kv->identity.self ^ clock_wall_ns();
	list_members(kv, trace);
	broadcast_prepare(&start, trace, TRACE_MESSAGE_START);
	if (start.count == 0) {
		done(context);
		return;
	}
	add_call(kv, &call);
	broadcast_send(kv, &start);
}

void kv_trace_collect(struct kv *kv, struct kv_trace *trace, kv_traced done,
		      void *context)
{
	struct trace_call call = {
		.trace = trace,
		.phase = CALL_OBSERVING,
		.due_ms = clock_ms() + (uint64_t)trace->seconds * 1000,
		.done = done,
		.context = context,
	};

	add_call(kv, &call);
}

void kv_trace_interrupt(struct kv *kv, const struct kv_trace *trace)
{
	struct trace_call *call;

	pthread_mutex_lock(&kv->lock);
	call = find_call(kv, trace->id);
	if (call != nullptr) {
		LIST_REMOVE(call, link);
	}
	pthread_mutex_unlock(&kv->lock);
	finish(call);
}

/* Record an answer, and return whether the call has all that it waits for. A
 * node that started late is not shown, because its counts would be too low. */
static bool take_answer(struct trace_call *call, raft_id from,
			const struct trace_message *m)
{
	bool is_start = m->kind == TRACE_MESSAGE_STARTED;
	enum kv_trace_state awaited =
		is_start ? KV_TRACE_SILENT : KV_TRACE_STARTED;
	bool is_complete = true;

	if (call->phase != (is_start ? CALL_STARTING : CALL_STOPPING)) {
		return false;
	}
	for (size_t i = 0; i < call->trace->node_count; i++) {
		struct kv_trace_node *node = &call->trace->nodes[i];

		if (node->id == 0 || node->state != awaited) {
			continue;
		}
		if (node->id != from) {
			is_complete = false;
		} else if (m->kind == TRACE_MESSAGE_SUMMARY) {
			node->state = KV_TRACE_REPORTED;
			node->summary = m->summary;
		} else {
			node->state =
				is_start ? KV_TRACE_STARTED : KV_TRACE_LOST;
		}
	}
	return is_complete;
}

static void on_answer(struct kv *kv, raft_id from,
		      const struct trace_message *m)
{
	struct trace_call *call;

	pthread_mutex_lock(&kv->lock);
	call = find_call(kv, m->id);
	if (call != nullptr && take_answer(call, from, m)) {
		LIST_REMOVE(call, link);
	} else {
		call = nullptr;
	}
	pthread_mutex_unlock(&kv->lock);
	finish(call);
}

/* Continue one call that is due. Others wait for the next tick. */
static void continue_call(struct kv *kv, uint64_t now_ms)
{
	struct broadcast stop = {.count = 0};
	struct trace_call *call;

	pthread_mutex_lock(&kv->lock);
	call = LIST_FIRST(&kv->tracing.calls);
	while (call != nullptr && now_ms < call->due_ms) {
		call = LIST_NEXT(call, link);
	}
	if (call != nullptr && call->phase == CALL_OBSERVING) {
		call->phase = CALL_STOPPING;
		call->due_ms = now_ms + LIMIT_TRACE_ANSWER_MS;
		broadcast_prepare(&stop, call->trace, TRACE_MESSAGE_STOP);
		call = nullptr;
	} else if (call != nullptr) {
		LIST_REMOVE(call, link);
	}
	pthread_mutex_unlock(&kv->lock);
	broadcast_send(kv, &stop);
	finish(call);
}

/* --- Each member ---------------------------------------------------------- */

static void start_here(struct kv *kv, const struct trace_message *m)
{
	/* The asking node first waits for the others, and STOP takes time. */
	uint32_t limit_ms = m->seconds * 1000 + 3 * LIMIT_TRACE_ANSWER_MS;

	trace_start(m->id);
	pthread_mutex_lock(&kv->lock);
	kv->tracing.id = m->id;
	kv->tracing.expiry_ms = clock_ms() + limit_ms;
	atomic_store(&kv->tracing.is_active, true);
	pthread_mutex_unlock(&kv->lock);
}

bool cluster_trace_receive(struct kv *kv, uint64_t from, struct bytes message)
{
	struct trace_message m;

	if (trace_message_decode(message, &m) != 0) {
		return false;
	}
	if (m.kind == TRACE_MESSAGE_START) {
		start_here(kv, &m);
		m.kind = TRACE_MESSAGE_STARTED;
		send_to(kv, from, &m);
	} else if (m.kind == TRACE_MESSAGE_STOP) {
		m.kind = trace_stop(m.id, &m.summary) ? TRACE_MESSAGE_SUMMARY
						      : TRACE_MESSAGE_LOST;
		send_to(kv, from, &m);
	} else {
		on_answer(kv, from, &m);
	}
	return true;
}

static void discard(uint64_t id)
{
	struct trace_summary unused;

	(void)trace_stop(id, &unused);
}

static void expire(struct kv *kv, uint64_t now_ms)
{
	struct cluster_trace *c = &kv->tracing;
	bool has_expired;
	uint64_t id;

	pthread_mutex_lock(&kv->lock);
	id = c->id;
	has_expired = c->expiry_ms != 0 && now_ms >= c->expiry_ms;
	if (has_expired) {
		c->expiry_ms = 0;
	}
	atomic_store(&c->is_active,
		     c->expiry_ms != 0 || !LIST_EMPTY(&c->calls));
	pthread_mutex_unlock(&kv->lock);
	if (has_expired) {
		discard(id);
	}
}

void cluster_trace_tick(struct kv *kv, uint64_t now_ms)
{
	if (atomic_load(&kv->tracing.is_active)) {
		continue_call(kv, now_ms);
		expire(kv, now_ms);
	}
}

void cluster_trace_deinit(struct cluster_trace *c)
{
	CHECK(LIST_EMPTY(&c->calls));
	if (c->expiry_ms != 0) {
		discard(c->id);
	}
}
