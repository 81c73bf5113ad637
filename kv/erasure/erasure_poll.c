/* SPDX-License-Identifier: Apache-2.0 */
/* erasure_poll.c - the questions and answers of kv_erasure_poll(). A lost one
 * does no harm, because the next poll asks again. */
#include <string.h>

#include "base/mem.h"
#include "kv/kv_internal.h"
#include "proto/codec.h"
#include "proto/kv.pb.h"

static void send_to(struct kv *kv, raft_id to, const kv_Erasure *message)
{
	kv_ErasurePeer peer = {.has_erasure = true, .erasure = *message};
	CLEANUP(buffer_deinit) struct buffer encoded = {};

	codec_encode(&encoded, kv_ErasurePeer_fields, &peer,
		     kv_ErasurePeer_size);
	node_send(kv->node, to, buffer_bytes(&encoded));
}

/* --- Asking --------------------------------------------------------------- */

static struct kv_erasure_member *find_member(struct kv_erasure *e, raft_id id)
{
	for (size_t i = 0; i < e->member_count; i++) {
		if (e->members[i].id == id) {
			return &e->members[i];
		}
	}
	return nullptr;
}

/* A node that is only invited has no data. */
static void list_members(struct kv_erasure *e, const struct node_status *status)
{
	CLEANUP(mem_release) struct kv_erasure *before = mem_copy(e, sizeof *e);
	uint64_t now = clock_ms();

	e->member_count = 0;
	for (size_t i = 0; i < status->member_count; i++) {
		const struct node_member *m = &status->members[i];
		const struct kv_erasure_member *known =
			find_member(before, m->id);
		struct kv_erasure_member first = {
			.id = m->id, .heard_ms = now, .moved_ms = now};

		memcpy(first.name, m->name, sizeof first.name);
		if (m->id != 0) {
			e->members[e->member_count++] =
				known != nullptr ? *known : first;
		}
	}
}

void kv_erasure_poll(struct kv *kv, struct kv_erasure *e,
		     void (*done)(void *context), void *context)
{
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);
	const kv_Erasure question = {.index = e->index};

	node_status(kv->node, status);
	list_members(e, status);
	e->due_ms = clock_ms() + KV_ERASURE_POLL_MS;
	e->done = done;
	e->context = context;
	pthread_mutex_lock(&kv->lock);
	LIST_INSERT_HEAD(&kv->eraser.polls, e, link);
	atomic_store(&kv->eraser.has_polls, true);
	pthread_mutex_unlock(&kv->lock);
	for (size_t i = 0; i < status->member_count; i++) {
		if (status->members[i].id != 0) {
			send_to(kv, status->members[i].id, &question);
		}
	}
}

/* End the poll `wanted`, or one that is due. Return whether there was one. */
static bool end_poll(struct kv *kv, const struct kv_erasure *wanted,
		     uint64_t now_ms)
{
	struct kv_erasure *e;

	pthread_mutex_lock(&kv->lock);
	e = LIST_FIRST(&kv->eraser.polls);
	while (e != nullptr && e != wanted && now_ms < e->due_ms) {
		e = LIST_NEXT(e, link);
	}
	if (e != nullptr) {
		LIST_REMOVE(e, link);
	}
	atomic_store(&kv->eraser.has_polls, !LIST_EMPTY(&kv->eraser.polls));
	pthread_mutex_unlock(&kv->lock);
	if (e != nullptr) {
		e->done(e->context);
	}
	return e != nullptr;
}

void kv_erasure_interrupt(struct kv *kv, struct kv_erasure *e)
{
	(void)end_poll(kv, e, 0);
}

void erasure_poll_tick(struct kv *kv, uint64_t now_ms)
{
	while (atomic_load(&kv->eraser.has_polls) &&
	       end_poll(kv, nullptr, now_ms)) {
	}
}

/* --- Answers -------------------------------------------------------------- */

static void answer(struct kv *kv, raft_id to, uint64_t index)
{
	struct kv_erasure_report r = eraser_report(kv, index);

	send_to(kv, to,
		&(kv_Erasure){
			.index = index,
			.phase = r.phase,
			.done_bytes = r.done_bytes,
			.total_bytes = r.total_bytes,
			.activity = r.activity,
			.has_damaged = r.has_damaged,
		});
}

static void take_answer(struct kv_erasure_member *m, const kv_Erasure *from)
{
	m->heard_ms = clock_ms();
	if (m->report.phase != from->phase ||
	    m->report.activity != from->activity) {
		m->moved_ms = m->heard_ms;
	}
	m->report = (struct kv_erasure_report){
		.phase = (enum kv_erasure_phase)from->phase,
		.done_bytes = from->done_bytes,
		.total_bytes = from->total_bytes,
		.activity = from->activity,
		.has_damaged = from->has_damaged,
	};
}

static void on_answer(struct kv *kv, raft_id from, const kv_Erasure *message)
{
	struct kv_erasure *e;

	pthread_mutex_lock(&kv->lock);
	LIST_FOREACH (e, &kv->eraser.polls, link) {
		struct kv_erasure_member *m = find_member(e, from);

		if (m != nullptr && e->index == message->index) {
			take_answer(m, message);
		}
	}
	pthread_mutex_unlock(&kv->lock);
}

bool erasure_poll_receive(struct kv *kv, uint64_t from, struct bytes message)
{
	pb_istream_t in = pb_istream_from_buffer(message.data, message.size);
	kv_ErasurePeer peer = kv_ErasurePeer_init_zero;

	if (!pb_decode(&in, kv_ErasurePeer_fields, &peer) ||
	    !peer.has_erasure) {
		return false;
	}
	if (peer.erasure.phase == KV_ERASURE_UNKNOWN) {
		answer(kv, from, peer.erasure.index);
	} else if (peer.erasure.phase <= KV_ERASURE_DONE) {
		on_answer(kv, from, &peer.erasure);
	}
	return true;
}

/* --- Judging them --------------------------------------------------------- */

bool kv_erasure_is_silent(const struct kv_erasure_member *m, uint64_t now_ms)
{
	return kv_elapsed(m->heard_ms, now_ms) >= KV_ERASURE_SILENT_MS;
}

bool kv_erasure_is_working(const struct kv_erasure_member *m, uint64_t now_ms)
{
	enum kv_erasure_phase phase = m->report.phase;

	return phase != KV_ERASURE_DONE && phase != KV_ERASURE_OVERDUE &&
	       phase != KV_ERASURE_NO_SPACE && phase != KV_ERASURE_FAILED &&
	       !kv_erasure_is_silent(m, now_ms) &&
	       kv_elapsed(m->moved_ms, now_ms) < KV_ERASURE_STALL_MS;
}
