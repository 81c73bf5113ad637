/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/backlog_keys.h"

#include <sys/param.h>

#include "kv/kv_internal.h"

static_assert(COMMAND_BACKLOG_KEY_BYTES * NBBY == KV_READ_LEASE_CACHE_KEYS,
	      "the number of slots is a part of the protocol");

/* On a node that keeps up, no barrier waits so long. */
bool backlog_keys_are_awaited(const struct kv *kv, uint64_t now_ms)
{
	return barriers_await_keys(&kv->barriers,
				   kv_elapsed(KV_TICK_MS, now_ms));
}

/* A newer answer also clears the bits of the entries that were applied meanwhile. */
bool backlog_keys_are_wanted(struct kv *kv, uint64_t now_ms)
{
	return kv_applied(kv) < kv->backlog_keys.through ||
	       backlog_keys_are_awaited(kv, now_ms);
}

void backlog_keys_list(struct kv *kv, uint64_t after, struct backlog_keys *keys)
{
	const struct kv_read_lease *l = &kv->read_lease;
	uint64_t through = kv_applied(kv); /* before the table is read */

	if (kv->machine.cache_keys == nullptr || through <= after ||
	    atomic_load(&l->unknown) > after) {
		return;
	}
	keys->after = after;
	keys->through = through;
	for (size_t slot = 0; slot < KV_READ_LEASE_CACHE_KEYS; slot++) {
		if (atomic_load(&l->changed[slot]) > after) {
			keys->bits[slot / NBBY] |= (uint8_t)(1U << slot % NBBY);
		}
	}
}

void backlog_keys_take(struct kv *kv, const struct backlog_keys *keys,
		       struct barrier_list *answers)
{
	/* `through` never falls (BK3). */
	if (keys->through >= kv->backlog_keys.through) {
		kv->backlog_keys = *keys;
		barriers_know_keys(&kv->barriers, keys->through, answers);
	}
}

bool kv_is_unchanged(struct kv *kv, const struct kv_cache_keys *cache_keys,
		     uint64_t since)
{
	bool is_unchanged;

	pthread_mutex_lock(&kv->lock);
	is_unchanged = since >= kv->backlog_keys.after;
	for (size_t i = 0; i < cache_keys->count && is_unchanged; i++) {
		is_unchanged =
			isclr(kv->backlog_keys.bits,
			      cache_keys->at[i] % KV_READ_LEASE_CACHE_KEYS);
	}
	pthread_mutex_unlock(&kv->lock);
	return is_unchanged;
}
