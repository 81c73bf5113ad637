/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/route.h"

#include "base/mem.h"
#include "kv/kv_internal.h"

/* --- Entries -------------------------------------------------------------- */

void kv_route_deinit(struct kv_route *r)
{
	for (size_t i = 0; i < r->own_count; i++) {
		entry_unref(r->own[i]);
	}
}

void kv_route_push(struct kv *kv, struct entry *e)
{
	if (kv->route.own_count == KV_ROUTE_OWN_ENTRIES) {
		entry_unref(e); /* the next round proposes it again */
		return;
	}
	kv->route.own[kv->route.own_count++] = e;
}

/* raft/configuration/level.h, LV5: proposals wait until the leader has raised the level. */
static bool takes_operations(const struct kv *kv)
{
	return kv->has_root && atomic_load(&kv->level) >= LEVEL_SERVED;
}

bool kv_route_has_entry(const struct kv *kv, uint64_t now)
{
	return kv->route.is_open && !kv->repair_turn.is_awaited &&
	       (kv->route.own_count > 0 || client_session_wants_open(kv, now) ||
		(takes_operations(kv) && proposals_wanted(&kv->proposals)));
}

static struct entry *next_entry(struct kv *kv, uint64_t now, size_t bytes_max)
{
	if (kv->repair_turn.is_awaited) {
		return nullptr;
	}
	if (kv->route.own_count > 0) {
		struct entry *first = kv->route.own[0];

		if (first->size > bytes_max) {
			return nullptr;
		}
		kv->route.own_count--;
		for (size_t i = 0; i < kv->route.own_count; i++) {
			kv->route.own[i] = kv->route.own[i + 1];
		}
		return first;
	}
	if (client_session_wants_open(kv, now)) {
		return client_session_take_open(kv, now);
	}
	return takes_operations(kv) ? proposals_take(&kv->proposals, bytes_max)
				    : nullptr;
}

size_t kv_route_on_take(void *context, struct entry **entries, size_t count_max,
			size_t bytes_max)
{
	struct kv *kv = context;
	uint64_t now = clock_ms();
	size_t count = 0;
	size_t bytes = 0;

	pthread_mutex_lock(&kv->lock);
	while (count < count_max && (count == 0 || bytes < bytes_max)) {
		struct entry *e = next_entry(
			kv, now, count == 0 ? SIZE_MAX : bytes_max - bytes);

		if (e == nullptr) {
			break;
		}
		bytes += e->size;
		entries[count++] = e;
	}
	pthread_mutex_unlock(&kv->lock);
	return count;
}

void kv_route_on_change(void *context, bool open)
{
	struct kv *kv = context;

	pthread_mutex_lock(&kv->lock);
	if (open) {
		kv->route.opened_ms = clock_ms();
		proposals_offer_again(&kv->proposals);
		kv->session.is_open_offered = false;
	} else if (kv->route.is_open) {
		kv->route.lost_ms = clock_ms();
	}
	kv->route.is_open = open;
	if (!open) {
		proposals_shorten(&kv->proposals, kv_leader_deadline(kv));
	}
	pthread_mutex_unlock(&kv->lock);
	if (open) {
		node_wake(kv->node);
		kv_request_read_index(kv, true);
	}
}

/* --- Reads ---------------------------------------------------------------- */

void kv_request_read_index(struct kv *kv, bool hurry)
{
	bool lease = false;
	uint64_t ticket;

	pthread_mutex_lock(&kv->lock);
	ticket = barriers_ask(&kv->barriers, clock_ms(), hurry, &lease);
	pthread_mutex_unlock(&kv->lock);
	if (ticket != 0) {
		node_read_index(kv->node, ticket, lease);
	}
}

void kv_route_on_read_done(void *context, uint64_t ticket, raft_index index,
			   int status)
{
	struct kv *kv = context;
	struct barrier_list answers = TAILQ_HEAD_INITIALIZER(answers);

	pthread_mutex_lock(&kv->lock);
	barriers_answered(&kv->barriers, ticket, index, status,
			  atomic_load(&kv->applied), &answers);
	barriers_know_keys(&kv->barriers, kv->backlog_keys.through, &answers);
	pthread_mutex_unlock(&kv->lock);
	barriers_tell(&answers);
	kv_request_read_index(kv, false);
}

bool kv_leads_quorum(struct kv *kv)
{
	struct node_status *status;
	raft_index index;
	bool quorum;

	if (node_leader_lease(kv->node, &index)) {
		return true;
	}
	status = mem_alloc(sizeof *status);
	node_status(kv->node, status);
	quorum = status->raft.role == RAFT_LEADER &&
		 status->raft.voters_heard > status->raft.voters / 2;
	mem_free(status);
	return quorum;
}
