/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/lock/dormant.h"

#include <sys/param.h>

#include "base/mem.h"
#include "fs/tree/lock/lock_rules.h"
#include "fs/tree/ops/condition.h"
#include "fs/tree/records/key.h"

void dormant_deinit(struct dormant *d)
{
	mem_free(d->intact.at);
	mem_free(d->defeated.at);
}

int dormant_decode(struct bytes key, struct bytes value, struct dormant *d)
{
	d->ino = key_first(key);
	return key.size == 1 + sizeof d->ino
		       ? lock_lists_decode(value, &d->intact, &d->defeated)
		       : -EUCLEAN;
}

int dormant_get(struct kv_reader *r, uint64_t ino, struct dormant *d)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key memory;
	struct bytes key = key_number(&memory, KEY_DORMANT, ino);
	int rc = record_get(r, key, 1, &value, -ENOENT);

	d->ino = ino;
	if (rc == 0) {
		rc = dormant_decode(key, buffer_bytes(&value), d);
	}
	return rc == -ENOENT ? 0 : rc;
}

void dormant_put(struct kv_batch *b, struct dormant *d)
{
	struct key key;

	lock_list_compact(&d->intact);
	lock_list_compact(&d->defeated);
	lock_lists_put(b, key_number(&key, KEY_DORMANT, d->ino), &d->intact,
		       &d->defeated);
}

int fs_dormant_locks_of(struct kv_reader *r, uint64_t ino, fs_lock_visit visit,
			void *context)
{
	CLEANUP(dormant_deinit) struct dormant d = {};
	int rc = dormant_get(r, ino, &d);

	for (size_t i = 0; i < d.intact.count && rc == 0; i++) {
		visit(context, ino, &d.intact.at[i], false);
	}
	return rc;
}

uint64_t dormant_count_defeats(const struct dormant *d, uint64_t session)
{
	uint64_t count = 0;

	for (size_t i = 0; i < d->defeated.count; i++) {
		count += d->defeated.at[i].session == session;
	}
	return count;
}

int dormant_find_name(struct kv_reader *r, uint64_t ino, bool *has_name)
{
	int rc = ino != FS_ROOT ? condition_require_name(r, ino) : 0;

	*has_name = rc == 0;
	return record_failed(rc) ? rc : 0;
}

int dormant_keep(struct change *c, const struct lock_table *t)
{
	CLEANUP(dormant_deinit) struct dormant d = {};
	int rc;

	if (c->at->level < FS_LEVEL_HARD_MOUNTS) {
		return 0;
	}
	rc = dormant_get(c->r, t->ino, &d);
	for (size_t i = 0; i < t->held.count; i++) {
		struct fs_lock lock = t->held.at[i];

		if (lock.session == c->at->session) {
			lock_list_add(lock.flags & FS_LOCK_RUN ? &d.defeated
							       : &d.intact,
				      lock);
		}
	}
	if (rc == 0) {
		dormant_put(c->b, &d);
	}
	return rc;
}

/* DL4. Defeat the part of intact lock i that conflicts with the grant. The node
 * lock conflicts with a request that it does not overlap, and is defeated whole. */
static void defeat_part(struct dormant *d, size_t i,
			const struct fs_lock *grant)
{
	struct fs_lock lock = d->intact.at[i];
	struct fs_lock part = lock;
	struct lock_list rest = {};

	if (!fs_lock_is_node_lock(&lock)) {
		part.first = MAX(lock.first, grant->first);
		part.last = MIN(lock.last, grant->last);
	}
	lock_list_add(&d->defeated, part);
	part.type = FS_SHARED;
	lock_list_add(&rest, lock);
	(void)lock_weaken(&rest, &part,
			  lock_conflicts(&part, grant) ? FS_UNLOCKED
						       : FS_SHARED);
	d->intact.at[i].type = FS_UNLOCKED;
	for (size_t n = 0; n < rest.count; n++) {
		lock_list_add(&d->intact, rest.at[n]);
	}
	mem_free(rest.at);
}

/* Return whether the grant has defeated anything. */
static bool defeat_parts(struct dormant *d, const struct fs_lock *grant)
{
	size_t defeated_count = d->defeated.count;

	for (size_t i = 0, count = d->intact.count; i < count; i++) {
		if (d->intact.count + d->defeated.count < DORMANT_SPLIT_MAX &&
		    lock_conflicts(&d->intact.at[i], grant)) {
			defeat_part(d, i, grant);
		}
	}
	lock_list_compact(&d->intact);
	return d->defeated.count > defeated_count;
}

static bool is_defeated(const struct fs_lock *lock,
			const struct lock_list *grants)
{
	for (size_t i = 0; i < grants->count; i++) {
		if (lock_conflicts(lock, &grants->at[i])) {
			return true;
		}
	}
	return false;
}

int dormant_defeat(struct change *c, const struct lock_table *t)
{
	CLEANUP(dormant_deinit) struct dormant d = {};
	bool has_changed = false;
	int rc;

	if (c->at->level < FS_LEVEL_HARD_MOUNTS || t->granted.count == 0) {
		return 0;
	}
	rc = dormant_get(c->r, t->ino, &d);
	if (rc == 0 && c->at->level >= FS_LEVEL_WAIVERS) {
		for (size_t i = 0; i < t->granted.count; i++) {
			has_changed |= defeat_parts(&d, &t->granted.at[i]);
		}
	}
	for (size_t i = 0; i < d.intact.count && rc == 0; i++) {
		if (is_defeated(&d.intact.at[i], &t->granted)) {
			lock_list_add(&d.defeated, d.intact.at[i]);
			d.intact.at[i].type = FS_UNLOCKED;
			has_changed = true;
		}
	}
	if (has_changed) {
		dormant_put(c->b, &d);
	}
	return rc;
}

/* --- Forgetting a session ------------------------------------------------- */

/* Return whether the session has any lock in d. */
static bool unlock_session(struct dormant *d, uint64_t session)
{
	struct lock_list *lists[] = {&d->intact, &d->defeated};
	bool has_any = false;

	for (size_t n = 0; n < COUNT_OF(lists); n++) {
		for (size_t i = 0; i < lists[n]->count; i++) {
			if (lists[n]->at[i].session == session) {
				lists[n]->at[i].type = FS_UNLOCKED;
				has_any = true;
			}
		}
	}
	return has_any;
}

struct search {
	uint64_t session;
	struct buffer inos; /* of the files with its locks */
	int rc;
};

static bool collect(void *context, struct bytes key, struct bytes value)
{
	struct search *s = context;
	CLEANUP(dormant_deinit) struct dormant d = {};

	s->rc = dormant_decode(key, value, &d);
	if (unlock_session(&d, s->session)) {
		put_le64(buffer_reserve(&s->inos, sizeof d.ino), d.ino);
		buffer_grow(&s->inos, sizeof d.ino);
	}
	return s->rc == 0;
}

int dormant_forget(struct kv_batch *b, uint64_t session)
{
	struct search s = {.session = session};
	struct key key;
	struct bytes all = key_all(&key, KEY_DORMANT);
	int rc = record_error(kv_scan(&b->reader, all, all, collect, &s));

	rc = rc != 0 ? rc : s.rc;
	for (size_t at = 0; at < s.inos.size && rc == 0;
	     at += sizeof(uint64_t)) {
		struct dormant d = {};

		rc = dormant_get(&b->reader, get_le64(s.inos.data + at), &d);
		if (rc == 0 && unlock_session(&d, session)) {
			dormant_put(b, &d);
		}
		dormant_deinit(&d);
	}
	buffer_deinit(&s.inos);
	return rc;
}
