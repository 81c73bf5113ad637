/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/attr_cache.h"

#include <pthread.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <uthash.h>

#include "base/mem.h"
#include "base/wait.h"
#include "fs/tree/cache_key.h"

/* Attributes are still revoked for this long after their timeout has ended, in
 * case the kernel began to count late. */
enum { LATE_MS = 1000 };

/* What a caller continues with if its reply is discarded (AC4). */
struct sent_attr {
	uint32_t mode, uid, gid;
	uint64_t version; /* of a file's content */
};

/* An inode that the kernel knows. One record for this and kernel_inodes.h would
 * be smaller, but that table's lock must not be held during a revocation. So each
 * GETATTR would take two locks in the place of one. */
struct known {
	uint64_t ino;
	uint64_t lookups;
	struct sent_attr sent;
	uint64_t
		settled_ms; /* no timeout is given before this time (AC4, AC8) */
	bool acl_may_be_stale; /* only a GETATTR may get a timeout (AC5) */
	bool has_changed;      /* it never becomes false again */
	uint32_t told_uid;
	/* The name by which the kernel last found it. */
	uint64_t dir;
	uint8_t *name;
	size_t name_size;
	/* The end of the cache timeout; 0: there is none. */
	uint64_t until_ms;
	uint64_t cache_key;	  /* of the name on which it depends */
	bool is_missed;		  /* the revocation must be repeated (AC3) */
	bool depends_on_sessions; /* the end of a session may change it (AC7) */
	LIST_ENTRY(known) missed_link;
	UT_hash_handle by_ino, by_cache_key;
};

struct attr_cache {
	struct kv *kv;
	struct kv_cache callbacks;
	attr_revoke revoke;
	void *context;
	pthread_mutex_t lock; /* protects all below; held during revoke() */
	struct dentry_cache *names; /* or nullptr */
	bool is_inherited; /* the kernel may know inodes from an earlier daemon (AC6) */
	struct known *known;
	struct known *cached;
	LIST_HEAD(, known) missed;
};

static struct known *find(struct attr_cache *c, uint64_t ino)
{
	struct known *k;

	HASH_FIND(by_ino, c->known, &ino, sizeof ino, k);
	return k;
}

static struct known *find_by_name(struct attr_cache *c, uint64_t cache_key)
{
	struct known *k;

	HASH_FIND(by_cache_key, c->cached, &cache_key, sizeof cache_key, k);
	return k;
}

/* --- Revoking ------------------------------------------------------------- */

static void end_timeout(struct attr_cache *c, struct known *k)
{
	if (k->is_missed) {
		LIST_REMOVE(k, missed_link);
		k->is_missed = false;
	}
	if (k->until_ms != 0) {
		CHECK(c->cached != nullptr);
		HASH_DELETE(by_cache_key, c->cached, k);
		k->until_ms = 0;
	}
}

static void revoke_known(struct attr_cache *c, struct known *k)
{
	uint64_t now_ms;

	if (k == nullptr || k->until_ms == 0) {
		return;
	}
	now_ms = clock_ms();
	if (now_ms >= k->until_ms + LATE_MS || c->revoke(c->context, k->ino) ||
	    now_ms >= k->until_ms) {
		end_timeout(c, k);
	} else if (!k->is_missed) {
		k->is_missed = true;
		LIST_INSERT_HEAD(&c->missed, k, missed_link);
	}
}

/* New rights need a new LOOKUP, so the cached name becomes stale (dentry_cache.h, NC4). */
static void mark_name_stale(struct attr_cache *c, const struct known *k)
{
	if (k != nullptr && k->name != nullptr && c->names != nullptr &&
	    dentry_cache_rights_change(c->names, k->dir,
				       bytes_of(k->name, k->name_size))) {
		revoke_known(c, find(c, k->dir));
	}
}

/* The end of a session may change any directory and any registered file (AC7). */
static void revoke_for_session_end(struct attr_cache *c)
{
	struct known *next;

	for (struct known *k = c->cached; k != nullptr; k = next) {
		next = k->by_cache_key.next;
		if (k->depends_on_sessions) {
			revoke_known(c, k);
		}
	}
}

/* The entry may change anything, including the rights of every inode (AC9). */
static void revoke_for_anything(struct attr_cache *c)
{
	struct known *next;

	if (c->names != nullptr) {
		dentry_cache_any_rights_change(c->names);
	}
	for (struct known *k = c->cached; k != nullptr; k = next) {
		next = k->by_cache_key.next;
		revoke_known(c, k);
	}
}

static void on_revoke(void *context, const struct kv_cache_keys *cache_keys)
{
	struct attr_cache *c = context;

	pthread_mutex_lock(&c->lock);
	for (size_t i = 0; i < cache_keys->count; i++) {
		revoke_known(c, find(c, cache_keys->at[i]));
		revoke_known(c, find_by_name(c, cache_keys->at[i]));
		mark_name_stale(c,
				find(c, fs_inode_of_rights(cache_keys->at[i])));
		if (cache_keys->at[i] == KV_CACHE_KEY_SESSION_END) {
			revoke_for_session_end(c);
		}
		if (cache_keys->at[i] == KV_CACHE_KEY_ANYTHING) {
			revoke_for_anything(c);
		}
	}
	pthread_mutex_unlock(&c->lock);
}

static bool has_revoked(void *context)
{
	struct attr_cache *c = context;
	struct known *next;
	bool has;

	pthread_mutex_lock(&c->lock);
	for (struct known *k = LIST_FIRST(&c->missed); k != nullptr; k = next) {
		next = LIST_NEXT(k, missed_link);
		revoke_known(c, k);
	}
	has = LIST_EMPTY(&c->missed);
	pthread_mutex_unlock(&c->lock);
	return has;
}

void attr_cache_revoke(struct attr_cache *c, uint64_t ino)
{
	pthread_mutex_lock(&c->lock);
	revoke_known(c, find(c, ino));
	pthread_mutex_unlock(&c->lock);
}

void attr_cache_revoke_all(struct attr_cache *c)
{
	pthread_mutex_lock(&c->lock);
	revoke_for_anything(c);
	pthread_mutex_unlock(&c->lock);
}

void attr_cache_sent(struct attr_cache *c, uint64_t ino, uint64_t began_ms)
{
	if (clock_ms() - began_ms > ATTR_MARGIN_MS) {
		(void)c->revoke(c->context, ino);
	}
}

/* --- What the kernel knows ------------------------------------------------ */

static struct sent_attr sent_attr_of(const struct fs_attr *attr)
{
	return (struct sent_attr){attr->mode, attr->uid, attr->gid,
				  S_ISDIR(attr->mode) ? 0 : attr->version};
}

static void mark_changed(struct known *k)
{
	if (k != nullptr) {
		k->sent = (struct sent_attr){};
		k->acl_may_be_stale = true;
		k->has_changed = true;
	}
}

static bool has_other_name(const struct known *k, uint64_t dir,
			   struct bytes name)
{
	return k->name != nullptr &&
	       (k->dir != dir ||
		!bytes_equal(name, bytes_of(k->name, k->name_size)));
}

void attr_cache_learn(struct attr_cache *c, const struct fs_attr *attr,
		      uint64_t dir, struct bytes name)
{
	struct known *k;

	pthread_mutex_lock(&c->lock);
	k = find(c, attr->ino);
	if (k == nullptr) {
		k = mem_zalloc(sizeof *k);
		k->ino = attr->ino;
		k->sent = sent_attr_of(attr);
		k->told_uid = attr->uid;
		if (c->is_inherited) {
			mark_changed(k);
		}
		HASH_ADD(by_ino, c->known, ino, sizeof k->ino, k);
	}
	k->lookups++;
	if (name.size > 0) {
		/* The first reply under another name gets no timeout (AC8). */
		if (has_other_name(k, dir, name)) {
			k->settled_ms = clock_ms() + ATTR_SETTLE_MS;
		}
		mem_free(k->name);
		k->dir = dir;
		k->name = mem_copy(name.data, name.size);
		k->name_size = name.size;
	}
	pthread_mutex_unlock(&c->lock);
}

void attr_cache_tell(struct attr_cache *c, const struct fs_attr *attr)
{
	struct known *k;

	pthread_mutex_lock(&c->lock);
	k = find(c, attr->ino);
	if (k != nullptr) {
		k->told_uid = attr->uid;
	}
	pthread_mutex_unlock(&c->lock);
}

bool attr_cache_has_former_owner(struct attr_cache *c,
				 const struct fs_attr *attr)
{
	struct known *k;
	bool has;

	pthread_mutex_lock(&c->lock);
	k = find(c, attr->ino);
	has = k != nullptr && k->told_uid != attr->uid;
	pthread_mutex_unlock(&c->lock);
	return has;
}

bool attr_cache_has_changed(struct attr_cache *c, uint64_t ino)
{
	struct known *k;
	bool has;

	pthread_mutex_lock(&c->lock);
	k = find(c, ino);
	has = k == nullptr || k->has_changed;
	pthread_mutex_unlock(&c->lock);
	return has;
}

void attr_cache_forget(struct attr_cache *c, uint64_t ino, uint64_t count)
{
	struct known *k;

	pthread_mutex_lock(&c->lock);
	k = find(c, ino);
	if (k != nullptr && k->lookups > count) {
		k->lookups -= count;
	} else if (k != nullptr) {
		if (c->is_inherited) {
			revoke_known(c, k);
		}
		end_timeout(c, k);
		HASH_DELETE(by_ino, c->known, k);
		mem_free(k->name);
		mem_free(k);
	}
	pthread_mutex_unlock(&c->lock);
}

void attr_cache_on_notification(struct attr_cache *c,
				const struct fs_notification *notification)
{
	if (notification != nullptr &&
	    notification->kind != FS_NOTIFICATION_ATTR) {
		return;
	}
	pthread_mutex_lock(&c->lock);
	if (notification != nullptr) {
		mark_changed(find(c, notification->ino));
	} else {
		for (struct known *k = c->known; k != nullptr;
		     k = k->by_ino.next) {
			mark_changed(k);
		}
	}
	pthread_mutex_unlock(&c->lock);
}

/* --- Granting timeouts ---------------------------------------------------- */

/* Record what the reply tells, and check AC4 and AC5. The lock is held. */
static bool is_settled(struct known *k, const struct attr_reply *r)
{
	struct sent_attr now = sent_attr_of(r->attr);

	if (now.mode != k->sent.mode || now.uid != k->sent.uid ||
	    now.gid != k->sent.gid || now.version != k->sent.version) {
		k->sent = now;
		k->settled_ms = clock_ms() + ATTR_SETTLE_MS;
	}
	if (r->arrived_ms < k->settled_ms) {
		return false;
	}
	k->acl_may_be_stale = k->acl_may_be_stale && r->name != 0;
	return !k->acl_may_be_stale;
}

/* Return the cache key of the name on which a timeout would depend, or 0. The
 * root has no name, so the key of its inode is used. */
static uint64_t find_name(struct attr_cache *c, const struct attr_reply *r)
{
	struct kv_cache_keys own = {1, {r->attr->ino}};
	uint8_t text[LIMIT_NAME_BYTES];
	struct bytes name = {.data = text};
	struct fs_attr named;
	struct known *k;
	uint64_t dir = 0;

	if (r->attr->ino == FS_ROOT) {
		return FS_ROOT;
	}
	pthread_mutex_lock(&c->lock);
	k = find(c, r->attr->ino);
	if (k != nullptr && k->name != nullptr && is_settled(k, r)) {
		dir = k->dir;
		name.size = k->name_size;
		memcpy(text, k->name, name.size);
	}
	pthread_mutex_unlock(&c->lock);
	if (dir == 0 || kv_read_lease(c->kv, &own, r->since) == 0 ||
	    fs_lookup(kv_newest(c->kv), dir, name, &named) != 0 ||
	    named.ino != r->attr->ino) {
		return 0;
	}
	return fs_cache_key_of_name(dir, name);
}

/* The lock is held. */
static uint32_t grant_timeout(struct attr_cache *c, struct known *k,
			      uint64_t name, uint64_t since)
{
	struct kv_cache_keys cache_keys = {2, {k->ino, name}};
	uint64_t until_ms = kv_read_lease(c->kv, &cache_keys, since);
	uint64_t from_ms = clock_ms() + ATTR_MARGIN_MS;
	struct known *other = find_by_name(c, name);

	if (until_ms <= from_ms || k->is_missed) {
		return 0;
	}
	if (other != nullptr && other != k) {
		/* A snapshot has changed the name, or two names have the same
		 * key. */
		revoke_known(c, other);
		return 0;
	}
	end_timeout(c, k);
	k->until_ms = until_ms;
	k->cache_key = name;
	HASH_ADD(by_cache_key, c->cached, cache_key, sizeof k->cache_key, k);
	return (uint32_t)(until_ms - from_ms);
}

static bool has_one_name(const struct fs_attr *attr)
{
	return S_ISDIR(attr->mode) ? attr->nlink > 0 : attr->nlink == 1;
}

uint32_t attr_cache_timeout(struct attr_cache *c, const struct attr_reply *r)
{
	uint64_t name = 0;
	uint32_t timeout_ms = 0;
	struct known *k;

	if (has_one_name(r->attr)) {
		name = r->name != 0 ? r->name : find_name(c, r);
	}
	pthread_mutex_lock(&c->lock);
	k = find(c, r->attr->ino);
	if (k != nullptr && is_settled(k, r) && name != 0) {
		k->depends_on_sessions =
			S_ISDIR(r->attr->mode) || r->attr->is_registered;
		timeout_ms = grant_timeout(c, k, name, r->since);
	}
	pthread_mutex_unlock(&c->lock);
	return timeout_ms;
}

/* --- Life cycle ----------------------------------------------------------- */

struct attr_cache *attr_cache_new(struct kv *kv, attr_revoke revoke,
				  void *context)
{
	struct attr_cache *c = mem_zalloc(sizeof *c);

	c->kv = kv;
	c->callbacks = (struct kv_cache){c, on_revoke, has_revoked};
	c->revoke = revoke;
	c->context = context;
	pthread_mutex_init(&c->lock, nullptr);
	LIST_INIT(&c->missed);
	attr_cache_learn(c, &(struct fs_attr){.ino = FS_ROOT}, 0,
			 bytes_of(nullptr, 0));
	kv_set_cache(kv, &c->callbacks);
	return c;
}

void attr_cache_set_dentry_cache(struct attr_cache *c,
				 struct dentry_cache *names)
{
	pthread_mutex_lock(&c->lock);
	c->names = names;
	pthread_mutex_unlock(&c->lock);
}

void attr_cache_inherit(struct attr_cache *c)
{
	pthread_mutex_lock(&c->lock);
	c->is_inherited = true;
	mark_changed(find(c, FS_ROOT));
	pthread_mutex_unlock(&c->lock);
}

/* AC3 holds to the end: the last reply may still be about to create its inode. */
static void revoke_all(struct attr_cache *c)
{
	pthread_cond_t never;

	wait_init(&never);
	pthread_mutex_lock(&c->lock);
	while (c->cached != nullptr) {
		revoke_known(c, c->cached);
		if (c->cached != nullptr && c->cached->is_missed) {
			wait_at_most(&never, &c->lock, 1);
		}
	}
	pthread_mutex_unlock(&c->lock);
	pthread_cond_destroy(&never);
}

/* Only this thread changes c->known by now. The cache stays registered until
 * all attributes are revoked. */
void attr_cache_free(struct attr_cache *c)
{
	revoke_all(c);
	while (c->known != nullptr) {
		attr_cache_forget(c, c->known->ino, UINT64_MAX);
	}
	kv_set_cache(c->kv, nullptr);
	pthread_mutex_destroy(&c->lock);
	mem_free(c);
}
