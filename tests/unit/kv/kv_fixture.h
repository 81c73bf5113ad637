/* SPDX-License-Identifier: Apache-2.0 */
/* kv_fixture.h - a kv on a fake node, with an in-memory store and the test
 * machine.
 *
 * The fixture records the answers of kv as text: "a=ok:a; b=interrupted ". The
 * state of each cmocka test is a struct kv_fixture. */
#ifndef TESTS_UNIT_KV_KV_FIXTURE_H
#define TESTS_UNIT_KV_KV_FIXTURE_H

#include <stdatomic.h>

#include "kv/kv_internal.h"
#include "tests/lib/fakes/fakenode.h"
#include "tests/lib/fakes/memstore.h"

/* KV_FIXTURE_FIRST_SESSION is this node's session, which the first entry
 * opens. */
enum {
	KV_FIXTURE_TIMEOUT = 5000,
	KV_FIXTURE_SESSION = 10000,
	KV_FIXTURE_FIRST_SESSION = 1,
	KV_FIXTURE_DISKS = 256,
};

struct kv_fixture {
	uint32_t level; /* of a new state; 0: the newest */
	char directory[64];
	struct memdisk *disk;			 /* of state-1 */
	bool rocks;				 /* use RocksDB instead */
	bool (*is_shutting_down)(void *context); /* for the next open */
	atomic_uint full; /* this many opens of a store find the disk full */
	unsigned filled;  /* so do this many commits to a new store */
	struct {
		char path[96];
		struct memdisk *disk;
	} more[KV_FIXTURE_DISKS]; /* of states and of snapshots */
	size_t more_count;
	/* The in-memory store that was opened last; kv wraps it. */
	struct store *newest;
	struct fakelog log;
	atomic_int gc_calls;
	struct kv_machine machine;
	struct kv_session_resume session_resume; /* for the next open */
	struct kv *kv;
	struct node *node;
	/* The answers so far. Any thread may add one while it holds lock. */
	pthread_mutex_t lock;
	struct buffer told;
};

struct waiter {
	struct kv_fixture *fixture;
	const char *name;
	uint64_t id;
};

int kv_fixture_setup(void **state);
int kv_fixture_setup_rocks(void **state); /* on RocksDB */
int kv_fixture_teardown(void **state);
int kv_fixture_open(struct kv_fixture *fixture, struct buffer *problem);
/* The log of the fake node begins without a configuration. So a new state gets one here,
 * because kv proposes no operation below LEVEL_SERVED. */
void kv_fixture_seed_level(const struct kv_fixture *fixture,
			   struct store *store);
/* Drop the route to the leader and close kv, if it is open. */
void kv_fixture_close(struct kv_fixture *fixture);

void GIVEN_OPEN(struct kv_fixture *fixture);
/* Open a follower with a route to its leader, a session and an initial
 * state. */
void GIVEN_FOLLOWER(struct kv_fixture *fixture);
/* Open a leader with a session and a lease, but without an initial state. */
void GIVEN_LEADER(struct kv_fixture *fixture);

/* w is lent until it is answered. name is also the text of the operation. */
void kv_fixture_propose(struct kv_fixture *fixture, struct waiter *w,
			const char *name);
/* The same, but bound to a session and without a deadline. saved may be nullptr. */
void kv_fixture_propose_in(struct kv_fixture *fixture, struct waiter *w,
			   const char *name, uint64_t session,
			   struct kv_saved_result *saved);
void kv_fixture_barrier(struct kv_fixture *fixture, struct waiter *w,
			const char *name, enum kv_reads reads);
/* A watcher that records "(notification) ". context is the struct
 * kv_fixture. */
void kv_fixture_notified(void *context, uint64_t index,
			 struct bytes notification);
/* Propose name, commit everything, and assert that the answer is `expected`. */
void kv_fixture_done(struct kv_fixture *fixture, const char *name,
		     const char *expected);
/* Assert that the answers since the last call are exactly `expected`. */
void assert_told(struct kv_fixture *fixture, const char *expected);
void assert_log(struct kv_fixture *fixture, const char *expected);
bool kv_fixture_session_usable(struct kv_fixture *fixture);

#define KV_FIXTURE_TEST(name)                                                  \
	TEST_WITH(name, kv_fixture_setup, kv_fixture_teardown)
#define KV_FIXTURE_TEST_ON_BOTH_STORES(name)                                   \
	TEST_VARIANT(name, _on_rocksdb, kv_fixture_setup_rocks,                \
		     kv_fixture_teardown)                                      \
	KV_FIXTURE_TEST(name)

#endif
