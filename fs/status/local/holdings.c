/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/local/holdings.h"

#include <pthread.h>
#include <unistd.h>
#include <uthash.h>

#include "base/mem.h"

/* A user who holds something. */
struct user {
	uint32_t uid;
	uint64_t amount;
	UT_hash_handle hh;
};

static struct tally {
	pthread_mutex_t lock;
	struct holding_limits limits;
	uint64_t total;
	struct user *users; /* uthash by uid */
} tallies[HOLDINGS] = {
	[HOLDING_OPEN_FILES] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_STATUS_BYTES] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_LOCK_WAITS] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_WATCHES] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_COMMANDS] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_TUNNELS] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_DRAFT_BYTES] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_ENROLLMENTS] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_TRANSACTIONS] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_DATABASES] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_FILE_FENCES] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_WAITING_BYTES] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_WAITING_READS] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_LISTINGS] = {.lock = PTHREAD_MUTEX_INITIALIZER},
	[HOLDING_OLD_NAMES] = {.lock = PTHREAD_MUTEX_INITIALIZER},
};

/* --- With the lock held --------------------------------------------------- */

static struct user *find(const struct tally *t, uint32_t uid)
{
	struct user *user;

	HASH_FIND(hh, t->users, &uid, sizeof uid, user);
	return user;
}

static void add(struct tally *t, uint32_t uid, uint64_t amount)
{
	struct user *user = find(t, uid);

	CHECK(amount > 0);
	if (user == nullptr) {
		user = mem_zalloc(sizeof *user);
		user->uid = uid;
		HASH_ADD(hh, t->users, uid, sizeof uid, user);
	}
	user->amount += amount;
	t->total += amount;
}

static bool is_within_limits(const struct tally *t, uint32_t uid,
			     uint64_t amount)
{
	const struct holding_limits *limits = &t->limits;
	const struct user *user = find(t, uid);
	uint64_t own = amount + (user != nullptr ? user->amount : 0);
	uint64_t total = amount + t->total;

	if (limits->user_max != 0 && own > limits->user_max) {
		return false;
	}
	if (total <= limits->max || limits->user_reserve == 0) {
		return total <= limits->max;
	}
	return uid == 0 || uid == geteuid() ||
	       (own <= limits->user_reserve && total <= 2 * limits->max);
}

/* --- The interface -------------------------------------------------------- */

void holding_set_limits(enum holding kind, struct holding_limits limits)
{
	struct tally *t = &tallies[kind];

	pthread_mutex_lock(&t->lock);
	t->limits = limits;
	pthread_mutex_unlock(&t->lock);
}

bool holding_take(enum holding kind, uint32_t uid, uint64_t amount)
{
	struct tally *t = &tallies[kind];
	bool is_granted;

	pthread_mutex_lock(&t->lock);
	is_granted = is_within_limits(t, uid, amount);
	if (is_granted) {
		add(t, uid, amount);
	}
	pthread_mutex_unlock(&t->lock);
	return is_granted;
}

bool holding_has_room(enum holding kind, uint32_t uid, uint64_t amount)
{
	struct tally *t = &tallies[kind];
	bool has_room;

	pthread_mutex_lock(&t->lock);
	has_room = is_within_limits(t, uid, amount);
	pthread_mutex_unlock(&t->lock);
	return has_room;
}

void holding_add(enum holding kind, uint32_t uid, uint64_t amount)
{
	struct tally *t = &tallies[kind];

	pthread_mutex_lock(&t->lock);
	add(t, uid, amount);
	pthread_mutex_unlock(&t->lock);
}

void holding_release(enum holding kind, uint32_t uid, uint64_t amount)
{
	struct tally *t = &tallies[kind];
	struct user *user;

	pthread_mutex_lock(&t->lock);
	user = find(t, uid);
	CHECK(user != nullptr && user->amount >= amount);
	user->amount -= amount;
	t->total -= amount;
	if (user->amount == 0) {
		HASH_DEL(t->users, user);
		mem_free(user);
	}
	pthread_mutex_unlock(&t->lock);
}

struct holding_use holding_use(enum holding kind)
{
	struct tally *t = &tallies[kind];
	struct holding_use use;

	pthread_mutex_lock(&t->lock);
	use = (struct holding_use){.limits = t->limits, .total = t->total};
	for (const struct user *h = t->users; h != nullptr; h = h->hh.next) {
		if (h->amount > use.top_amount) {
			use.top_uid = h->uid;
			use.top_amount = h->amount;
		}
	}
	pthread_mutex_unlock(&t->lock);
	return use;
}
