/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/dentry_cache.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "fs/tree/cache_key.h"

static_assert(NAME_LISTING_MS <= NAME_DIRECTORY_MS, "NC6 covers all timeouts");

enum {
	/* At most this many names can be in use. Each has WAYS slots to choose
	 * from. */
	SLOTS = 4096,
	WAYS = 4,
	CALLERS = 256,
};

struct name {
	uint64_t cache_key;
	uint64_t dir;
	bool is_directory;
	uint32_t uses;
	uint64_t first_used_ms, used_ms;
	LIST_HEAD(, grant) grants;
	uint64_t until_ms; /* when the timeouts of earlier grants are over */
	bool is_stale;
	uint64_t stale_index; /* of the first change; UINT64_MAX: only NC4 */
	LIST_ENTRY(name) stale_link;
};

/* A reply with a timeout whose caller has not been seen to run (NC2). A thread
 * waits for one reply at a time, so it has at most one. */
struct grant {
	struct name *name; /* nullptr: the slot is free */
	uint64_t number;
	pid_t caller;
	uint32_t timeout_ms;
	bool is_sent;
	uint64_t sent_ms;
	/* The caller's progress when it was first examined; UINT64_MAX: not
	 * yet. */
	uint64_t progress;
	bool wants_look; /* by dentry_cache_look() */
	LIST_ENTRY(grant) link;
};

struct dentry_cache {
	struct kv *kv;
	name_progress progress;
	pthread_mutex_t lock; /* protects all below */
	uint64_t paused_until_ms;
	uint64_t inherited_until_ms; /* the last daemon's timeouts end (NC6) */
	uint64_t last_grant;
	atomic_bool wants_looks; /* some grant does */
	LIST_HEAD(, name) stale;
	struct name names[SLOTS / WAYS][WAYS];
	struct grant grants[CALLERS]; /* by caller */
};

struct dentry_cache *dentry_cache_new(struct kv *kv, name_progress progress)
{
	struct dentry_cache *c = mem_zalloc(sizeof *c);

	c->kv = kv;
	c->progress = progress;
	pthread_mutex_init(&c->lock, nullptr);
	LIST_INIT(&c->stale);
	return c;
}

void dentry_cache_free(struct dentry_cache *c)
{
	pthread_mutex_destroy(&c->lock);
	mem_free(c);
}

/* --- When a timeout ends (NC2) -------------------------------------------- */

static struct grant *grant_of(struct dentry_cache *c, pid_t caller)
{
	return &c->grants[caller % CALLERS];
}

/* The caller had run by ran_ms. */
static void count_from(struct grant *g, uint64_t ran_ms)
{
	g->name->until_ms =
		MAX(g->name->until_ms, ran_ms + g->timeout_ms + NAME_TICKS_MS);
	LIST_REMOVE(g, link);
	g->name = nullptr;
}

/* A look can be put off, because the name stays cached for now whatever it finds. */
static void want_look(struct dentry_cache *c, struct grant *g)
{
	if (g->name == nullptr || !g->is_sent) {
		return;
	}
	if (clock_ms() >= g->sent_ms + NAME_RUN_MS) {
		count_from(g, g->sent_ms + NAME_RUN_MS);
	} else {
		g->wants_look = true;
		c->wants_looks = true;
	}
}

static void look_at_caller(struct dentry_cache *c, struct grant *g)
{
	uint64_t number = g->number;
	pid_t caller = g->caller;
	uint64_t progress;

	g->wants_look = false;
	pthread_mutex_unlock(&c->lock);
	progress = c->progress(caller);
	pthread_mutex_lock(&c->lock);
	if (g->name == nullptr || g->number != number) {
		return;
	}
	if (progress < g->progress) {
		g->progress = progress;
	} else if (progress == UINT64_MAX || progress - g->progress > 1) {
		count_from(g, clock_ms());
	}
}

bool dentry_cache_wants_look(const struct dentry_cache *c)
{
	return c->wants_looks;
}

void dentry_cache_look(struct dentry_cache *c)
{
	if (!c->wants_looks) {
		return;
	}
	pthread_mutex_lock(&c->lock);
	c->wants_looks = false;
	for (size_t i = 0; i < CALLERS; i++) {
		if (c->grants[i].name != nullptr && c->grants[i].wants_look) {
			look_at_caller(c, &c->grants[i]);
		}
	}
	pthread_mutex_unlock(&c->lock);
}

/* A caller that asks again has run. */
static void notice_caller(struct dentry_cache *c, pid_t caller)
{
	struct grant *g = grant_of(c, caller);
	uint64_t now_ms = clock_ms();

	if (g->name != nullptr && g->caller == caller) {
		count_from(g, g->is_sent ? MIN(now_ms, g->sent_ms + NAME_RUN_MS)
					 : now_ms);
	}
}

static bool may_be_cached(struct dentry_cache *c, struct name *n)
{
	struct grant *next;

	for (struct grant *g = LIST_FIRST(&n->grants); g != nullptr; g = next) {
		next = LIST_NEXT(g, link);
		want_look(c, g);
	}
	return !LIST_EMPTY(&n->grants) || clock_ms() < n->until_ms;
}

/* --- Names in constant use (NC3, NC5) ------------------------------------- */

static struct name *ways_of(struct dentry_cache *c, uint64_t cache_key)
{
	return c->names[cache_key % COUNT_OF(c->names)];
}

static struct name *find(struct dentry_cache *c, uint64_t cache_key)
{
	struct name *ways = ways_of(c, cache_key);

	for (size_t i = 0; i < WAYS; i++) {
		if (ways[i].cache_key == cache_key) {
			return &ways[i];
		}
	}
	return nullptr;
}

/* The name of a directory rarely changes, so it gets longer timeouts, except in a pause (NC5). */
static bool is_favored(const struct dentry_cache *c, const struct name *n)
{
	return n->is_directory && clock_ms() >= c->paused_until_ms;
}

static bool is_idle(const struct dentry_cache *c, const struct name *n)
{
	return clock_ms() - n->used_ms >
	       (is_favored(c, n) ? NAME_DIRECTORY_GAP_MS : NAME_GAP_MS);
}

/* Return nullptr if all its slots are taken. */
static struct name *find_or_add(struct dentry_cache *c, uint64_t cache_key)
{
	struct name *ways = ways_of(c, cache_key);
	struct name *n = find(c, cache_key);

	for (size_t i = 0; n == nullptr && i < WAYS; i++) {
		if (!ways[i].is_stale && is_idle(c, &ways[i]) &&
		    !may_be_cached(c, &ways[i])) {
			n = &ways[i];
			*n = (struct name){.cache_key = cache_key};
		}
	}
	return n;
}

/* Count a use. Return the name if it is in constant use, or else nullptr. */
static struct name *count_use(struct dentry_cache *c, uint64_t cache_key,
			      bool is_directory)
{
	struct name *n = find_or_add(c, cache_key);
	uint64_t now_ms = clock_ms();

	if (n == nullptr || n->is_stale) {
		return nullptr;
	}
	n->is_directory = is_directory;
	if (n->uses == 0 || is_idle(c, n)) {
		n->uses = 0;
		n->first_used_ms = now_ms;
	}
	n->used_ms = now_ms;
	if (n->uses < NAME_USES && now_ms >= c->paused_until_ms) {
		n->uses++;
	}
	return n->uses == NAME_USES ? n : nullptr;
}

/* The same for a part of a listing, which can only prolong a constant use. */
static struct name *count_listing(struct dentry_cache *c, uint64_t dir)
{
	const struct name *n = find(c, dir);

	return n != nullptr && n->uses == NAME_USES ? count_use(c, dir, false)
						    : nullptr;
}

/* --- Granting timeouts ---------------------------------------------------- */

static uint32_t timeout_of(const struct dentry_cache *c, const struct name *n)
{
	uint64_t timeout_ms = 0;

	if (n->cache_key == n->dir) {
		return NAME_LISTING_MS;
	}
	if (is_favored(c, n)) {
		timeout_ms = (clock_ms() -
			      MAX(n->first_used_ms, c->paused_until_ms)) /
			     NAME_DIRECTORY_SHARE;
	}
	return (uint32_t)MIN(MAX(timeout_ms, NAME_TIMEOUT_MS),
			     NAME_DIRECTORY_MS);
}

/* Another caller may have the slot. The lock is released for a look at that one. */
static void try_to_free_slot(struct dentry_cache *c, pid_t caller)
{
	struct grant *g = grant_of(c, caller);

	notice_caller(c, caller);
	want_look(c, g);
	if (g->name != nullptr && g->wants_look) {
		look_at_caller(c, g);
	}
}

/* The caller's slot is free. */
static uint32_t grant_timeout(struct dentry_cache *c, struct name *n,
			      struct dentry_reply *r)
{
	struct grant *g = grant_of(c, r->caller);

	n->dir = r->dir;
	r->grant = ++c->last_grant;
	*g = (struct grant){.name = n,
			    .number = r->grant,
			    .caller = r->caller,
			    .timeout_ms = timeout_of(c, n),
			    .progress = UINT64_MAX};
	LIST_INSERT_HEAD(&n->grants, g, link);
	return g->timeout_ms;
}

uint32_t dentry_cache_timeout(struct dentry_cache *c, struct dentry_reply *r)
{
	struct kv_cache_keys cache_keys = {
		2, {r->cache_key, fs_cache_key_of_names(r->dir)}};
	uint32_t timeout_ms = 0;
	struct name *n = nullptr;

	pthread_mutex_lock(&c->lock);
	if (r->cache_key != r->dir) {
		(void)count_use(c, r->dir, false);
	}
	if (r->caller > 0) {
		try_to_free_slot(c, r->caller);
		n = r->cache_key == r->dir
			    ? count_listing(c, r->dir)
			    : count_use(c, r->cache_key, r->is_directory);
	}
	/* kv_read_lease() shows that the notification of any newer change is
	 * yet to come. */
	if (n != nullptr && kv_read_lease(c->kv, &cache_keys, r->since) != 0 &&
	    grant_of(c, r->caller)->name == nullptr) {
		timeout_ms = grant_timeout(c, n, r);
	}
	pthread_mutex_unlock(&c->lock);
	dentry_cache_look(c);
	return timeout_ms;
}

/* The caller may have run and asked again by now. */
void dentry_cache_sent(struct dentry_cache *c, const struct dentry_reply *r)
{
	struct grant *g = grant_of(c, r->caller);

	pthread_mutex_lock(&c->lock);
	if (g->number == r->grant) {
		g->is_sent = true;
		g->sent_ms = clock_ms();
	}
	pthread_mutex_unlock(&c->lock);
}

/* --- Closing directories (NC1) -------------------------------------------- */

/* Return whether the cache key is stale now. The lock is held. */
static bool change(struct dentry_cache *c, uint64_t cache_key, uint64_t index)
{
	struct name *n = find(c, cache_key);

	if (n == nullptr) {
		return false;
	}
	n->uses = 0;
	if (!n->is_stale && may_be_cached(c, n)) {
		n->is_stale = true;
		n->stale_index = index;
		LIST_INSERT_HEAD(&c->stale, n, stale_link);
		c->paused_until_ms = clock_ms() + NAME_PAUSE_MS;
	} else if (index < n->stale_index) {
		n->stale_index = index;
	}
	return n->is_stale;
}

static void change_all(struct dentry_cache *c, uint64_t index)
{
	for (size_t i = 0; i < SLOTS; i++) {
		change(c, c->names[i / WAYS][i % WAYS].cache_key, index);
	}
}

void dentry_cache_any_rights_change(struct dentry_cache *c)
{
	pthread_mutex_lock(&c->lock);
	change_all(c, UINT64_MAX);
	pthread_mutex_unlock(&c->lock);
}

bool dentry_cache_rights_change(struct dentry_cache *c, uint64_t dir,
				struct bytes name)
{
	bool closes;

	pthread_mutex_lock(&c->lock);
	closes = change(c, fs_cache_key_of_name(dir, name), UINT64_MAX);
	closes = change(c, dir, UINT64_MAX) || closes;
	pthread_mutex_unlock(&c->lock);
	return closes;
}

void dentry_cache_on_notification(struct dentry_cache *c, uint64_t index,
				  const struct fs_notification *notification)
{
	if (notification != nullptr &&
	    notification->kind != FS_NOTIFICATION_ENTRY) {
		return;
	}
	pthread_mutex_lock(&c->lock);
	if (notification != nullptr) {
		change(c,
		       fs_cache_key_of_name(notification->dir,
					    notification->name),
		       index);
		change(c, notification->dir, index);
	} else {
		change_all(c, 0);
	}
	pthread_mutex_unlock(&c->lock);
}

void dentry_cache_inherit(struct dentry_cache *c)
{
	pthread_mutex_lock(&c->lock);
	c->inherited_until_ms = clock_ms() + NAME_DIRECTORY_MS + NAME_TICKS_MS;
	pthread_mutex_unlock(&c->lock);
}

bool dentry_cache_is_closed(struct dentry_cache *c, const struct fs_attr *attr)
{
	bool is_closed;
	struct name *next;

	if (!S_ISDIR(attr->mode)) {
		return false;
	}
	pthread_mutex_lock(&c->lock);
	is_closed = clock_ms() < c->inherited_until_ms;
	for (struct name *n = LIST_FIRST(&c->stale); n != nullptr; n = next) {
		next = LIST_NEXT(n, stale_link);
		if (!may_be_cached(c, n)) {
			n->is_stale = false;
			LIST_REMOVE(n, stale_link);
		} else if (attr->version >= n->stale_index ||
			   attr->ino == n->dir) {
			is_closed = true;
		}
	}
	pthread_mutex_unlock(&c->lock);
	dentry_cache_look(c);
	return is_closed;
}
