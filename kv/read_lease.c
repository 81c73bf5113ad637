/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/read_lease.h"

#include "kv/apply/command.h"
#include "kv/kv_internal.h"

void kv_read_lease_init(struct kv_read_lease *l)
{
	pthread_mutex_init(&l->lock, nullptr);
}

void kv_read_lease_deinit(struct kv_read_lease *l)
{
	pthread_mutex_destroy(&l->lock);
}

void kv_read_lease_start(struct kv *kv)
{
	raft_index base, commit, last;

	node_log(kv->node, &base, &commit, &last);
	atomic_store(&kv->read_lease.last, last);
	atomic_store(&kv->read_lease.unknown, last);
}

/* --- Asking for a lease --------------------------------------------------- */

static bool has_read_lately(struct kv *kv, uint64_t now_ms)
{
	uint64_t read_ms = atomic_load(&kv->read_lease.read_ms);

	return read_ms != 0 &&
	       kv_elapsed(read_ms, now_ms) < KV_READ_LEASE_IDLE_MS;
}

/* The first read asks at once. The lease then arrives together with its read
 * index, in time for the next name of the path. */
void kv_read_lease_use(struct kv *kv)
{
	uint64_t now_ms = clock_ms();
	bool was_idle = !has_read_lately(kv, now_ms);

	atomic_store_explicit(&kv->read_lease.read_ms, now_ms,
			      memory_order_relaxed);
	if (was_idle) {
		kv_read_lease_tick(kv, now_ms);
	}
}

void kv_read_lease_tick(struct kv *kv, uint64_t now_ms)
{
	bool reads = has_read_lately(kv, now_ms);

	node_want_read_lease(
		kv->node, reads && !atomic_load(&kv->read_lease.is_declined));
}

/* --- Reading -------------------------------------------------------------- */

uint64_t kv_applied(struct kv *kv)
{
	return atomic_load(&kv->applied);
}

/* Here and below, the lease is read first. Every entry that was committed by
 * then is recorded in `last` and `changed`. */
bool kv_read_lease_covers_all(struct kv *kv)
{
	return node_read_lease(kv->node) != 0 &&
	       atomic_load(&kv->read_lease.last) <= kv_applied(kv);
}

static bool may_change(const struct kv_read_lease *l,
		       const struct kv_cache_keys *cache_keys, uint64_t since)
{
	if (atomic_load(&l->last) <= since) {
		return false; /* any higher index is of a truncated entry */
	}
	for (size_t i = 0; i < cache_keys->count; i++) {
		size_t slot = cache_keys->at[i] % KV_READ_LEASE_CACHE_KEYS;

		if (atomic_load(&l->changed[slot]) > since) {
			return true;
		}
	}
	return atomic_load(&l->unknown) > since;
}

uint64_t kv_read_lease(struct kv *kv, const struct kv_cache_keys *cache_keys,
		       uint64_t since)
{
	uint64_t until_ms = node_read_lease(kv->node);

	return may_change(&kv->read_lease, cache_keys, since) ? 0 : until_ms;
}

bool kv_is_fresh(struct kv *kv, const struct kv_cache_keys *cache_keys,
		 uint64_t since)
{
	kv_read_lease_use(kv);
	return kv_read_lease(kv, cache_keys, since) != 0;
}

/* --- Revoking ------------------------------------------------------------- */

void kv_set_cache(struct kv *kv, const struct kv_cache *cache)
{
	pthread_mutex_lock(&kv->read_lease.lock);
	kv->read_lease.cache = cache;
	pthread_mutex_unlock(&kv->read_lease.lock);
}

/* The cache keys are marked first. The cache then either learns of the entry
 * here, or is refused by kv_read_lease(). Lock held. */
static void revoke_entry(struct kv *kv, struct entry *e)
{
	struct kv_read_lease *l = &kv->read_lease;
	struct kv_cache_keys cache_keys = {};
	struct kv_command c;

	if (e->kind != ENTRY_COMMAND ||
	    command_decode(&c, entry_bytes(e)) != 0) {
		return;
	}
	if (c.kind == COMMAND_OPEN || c.kind == COMMAND_END) {
		atomic_store(&l->unknown, e->index);
		cache_keys.at[cache_keys.count++] = KV_CACHE_KEY_SESSION_END;
	} else if (c.kind == COMMAND_OPERATION || c.kind == COMMAND_INIT_ROOT) {
		kv->machine.cache_keys(kv->machine.context, c.operation,
				       &cache_keys);
	}
	if (cache_keys.at[0] == KV_CACHE_KEY_ANYTHING) {
		atomic_store(&l->unknown, e->index);
	}
	for (size_t i = 0; i < cache_keys.count; i++) {
		atomic_store(&l->changed[cache_keys.at[i] %
					 KV_READ_LEASE_CACHE_KEYS],
			     e->index);
	}
	if (l->cache != nullptr && cache_keys.count > 0) {
		l->cache->revoke(l->cache->context, &cache_keys);
	}
}

void kv_read_lease_on_appended(void *context, struct entry *const *entries,
			       size_t count)
{
	struct kv *kv = context;

	atomic_store(&kv->read_lease.last, entries[count - 1]->index);
	if (kv->machine.cache_keys == nullptr) {
		return;
	}
	pthread_mutex_lock(&kv->read_lease.lock);
	for (size_t i = 0; i < count; i++) {
		revoke_entry(kv, entries[i]);
	}
	pthread_mutex_unlock(&kv->read_lease.lock);
}

bool kv_read_lease_has_revoked(void *context)
{
	struct kv_read_lease *l = &((struct kv *)context)->read_lease;
	bool has;

	pthread_mutex_lock(&l->lock);
	has = l->cache == nullptr || l->cache->has_revoked(l->cache->context);
	pthread_mutex_unlock(&l->lock);
	return has;
}

void kv_read_lease_on_load(struct kv *kv, uint64_t index)
{
	atomic_store(&kv->read_lease.unknown, index);
	atomic_store(&kv->read_lease.last, index);
}
