/* SPDX-License-Identifier: Apache-2.0 */
/* lock_deadlock.c - finds cycles of processes that wait for each other.
 *
 * The search begins at the new request. From a request it goes to the holders
 * of all conflicting locks, and from a holder to each request of that process,
 * on any file. Yielding (lock_rules.h, LK3) is not followed: it ends after a
 * while, so it cannot deadlock. Each request is followed once. */
#include <errno.h>
#include <stdlib.h>

#include "base/mem.h"
#include "fs/tree/lock/lock_rules.h"

struct waiter {
	const struct fs_lock *lock;
	const struct lock_table *table;
	bool is_reached;
	struct waiter *next; /* in search.pending */
};

struct search {
	struct lock_table *tables; /* of all contended files */
	size_t table_count;
	struct waiter *waiters; /* sorted by owner */
	size_t waiter_count;
	struct waiter *pending; /* reached, but not followed yet */
};

static int by_owner(const void *a, const void *b)
{
	const struct fs_lock *x = ((const struct waiter *)a)->lock;
	const struct fs_lock *y = ((const struct waiter *)b)->lock;

	if (x->session != y->session) {
		return x->session < y->session ? -1 : 1;
	}
	return (x->owner > y->owner) - (x->owner < y->owner);
}

static void add_waiters(struct search *s, const struct lock_table *t)
{
	for (size_t i = 0; i < t->waiting.count; i++) {
		if (t->waiting.at[i].flags & FS_LOCK_PROCESS) {
			s->waiters[s->waiter_count++] = (struct waiter){
				.lock = &t->waiting.at[i], .table = t};
		}
	}
}

static int load(struct search *s, struct kv_reader *r,
		const struct lock_summary *summary)
{
	size_t count = 0;

	s->table_count = summary->contended_count;
	s->tables = mem_zalloc(s->table_count * sizeof s->tables[0]);
	for (size_t i = 0; i < s->table_count; i++) {
		int rc =
			lock_table_get(r, summary->contended[i], &s->tables[i]);

		if (rc != 0) {
			return rc;
		}
		count += s->tables[i].waiting.count;
	}
	s->waiters = mem_alloc((count + 1) * sizeof s->waiters[0]);
	for (size_t i = 0; i < s->table_count; i++) {
		add_waiters(s, &s->tables[i]);
	}
	qsort(s->waiters, s->waiter_count, sizeof s->waiters[0], by_owner);
	return 0;
}

/* Mark all requests of this lock's owner as reached. */
static void reach(struct search *s, const struct fs_lock *held)
{
	struct waiter key = {.lock = held};
	struct waiter *w = bsearch(&key, s->waiters, s->waiter_count,
				   sizeof key, by_owner);

	if (w == nullptr || w->is_reached) {
		return;
	}
	while (w > s->waiters && by_owner(w - 1, &key) == 0) {
		w--;
	}
	for (; w < s->waiters + s->waiter_count && by_owner(w, &key) == 0;
	     w++) {
		w->is_reached = true;
		w->next = s->pending;
		s->pending = w;
	}
}

static bool leads_to(struct search *s, const struct fs_lock *owner)
{
	while (s->pending != nullptr) {
		const struct waiter *w = s->pending;

		s->pending = w->next;
		for (size_t i = 0; i < w->table->held.count; i++) {
			const struct fs_lock *held = &w->table->held.at[i];

			if (!lock_conflicts(held, w->lock)) {
				continue;
			}
			if (lock_same_owner(held, owner)) {
				return true;
			}
			reach(s, held);
		}
	}
	return false;
}

int lock_check_deadlock(struct kv_reader *r, const struct lock_summary *s,
			const struct lock_table *t,
			const struct fs_lock *wanted)
{
	struct waiter first = {.lock = wanted, .table = t};
	struct search search = {.pending = &first};
	int rc;

	if (!(wanted->flags & FS_LOCK_PROCESS) || s->contended_count == 0) {
		return 0;
	}
	rc = load(&search, r, s);
	if (rc == 0 && leads_to(&search, wanted)) {
		rc = -EDEADLK;
	}
	for (size_t i = 0; i < search.table_count; i++) {
		lock_table_deinit(&search.tables[i]);
	}
	mem_free(search.tables);
	mem_free(search.waiters);
	return rc;
}
