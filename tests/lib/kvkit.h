/* SPDX-License-Identifier: Apache-2.0 */
/* kvkit.h - a kv on a fake node, with an in-memory store and the toy machine.
 *
 * The kit records the answers of kv as text: "a=ok:a; b=interrupted ". The
 * state of each cmocka test is a struct home. */
#ifndef TESTS_LIB_KVKIT_H
#define TESTS_LIB_KVKIT_H

#include <stdatomic.h>

#include "kv/kv_internal.h"
#include "tests/lib/fakenode.h"
#include "tests/lib/memstore.h"

/* HOME_FIRST_SESSION is this node's session, which the first entry opens. */
enum {
	HOME_TIMEOUT = 5000,
	HOME_SESSION = 10000,
	HOME_FIRST_SESSION = 1,
	HOME_DISKS = 256,
};

struct home {
	char folder[64];
	struct memdisk *disk; /* of state-1 */
	bool rocks;	      /* use RocksDB instead */
	atomic_uint full; /* this many opens of a store find the disk full */
	unsigned filled;  /* so do this many commits to a new store */
	struct {
		char path[96];
		struct memdisk *disk;
	} more[HOME_DISKS]; /* of states and of snapshots */
	size_t more_count;
	/* The in-memory store that was opened last; kv wraps it. */
	struct store *newest;
	struct fakelog log;
	atomic_int tidied;
	struct kv_machine machine;
	struct kv *kv;
	struct node *node;
	/* The answers so far. Any thread may add one while it holds lock. */
	pthread_mutex_t lock;
	struct buffer told;
};

struct waiter {
	struct home *h;
	const char *name;
	uint64_t id;
};

int home_setup(void **state);
int home_setup_rocks(void **state); /* on RocksDB */
int home_teardown(void **state);
int home_open(struct home *h, struct buffer *problem);
/* Drop the route to the leader and close kv, if it is open. */
void home_close(struct home *h);

void GIVEN_OPEN(struct home *h);
/* Open a follower with a route to its leader, a session and an initial
 * state. */
void GIVEN_FOLLOWER(struct home *h);
/* Open a leader with a session and a lease, but without an initial state. */
void GIVEN_LEADER(struct home *h);

/* w is lent until it is answered. name is also the text of the operation. */
void home_propose(struct home *h, struct waiter *w, const char *name);
void home_barrier(struct home *h, struct waiter *w, const char *name,
		  enum kv_reads reads);
/* A watcher that records "(note) ". context is the struct home. */
void home_noted(void *context, uint64_t index, struct bytes note);
/* Propose name, commit everything, and assert that the answer is `expected`. */
void home_done(struct home *h, const char *name, const char *expected);
/* Assert that the answers since the last call are exactly `expected`. */
void assert_told(struct home *h, const char *expected);
void assert_log(struct home *h, const char *expected);
bool home_session_usable(struct home *h);

#define HOME_TEST(name)                                                        \
	cmocka_unit_test_setup_teardown(name, home_setup, home_teardown)
#define HOME_TEST_ON_ROCKSDB(name)                                             \
	{                                                                      \
#name "_on_rocksdb", name, home_setup_rocks, home_teardown,    \
			NULL                                                   \
	}

#endif
