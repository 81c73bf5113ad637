/* SPDX-License-Identifier: Apache-2.0 */
/* apply_fixture.h - a replica that applies entries with the test machine.
 *
 * It uses an in-memory store and has no node, log or thread. Only one test may
 * use it at a time. A failure in the fixture fails the test. */
#ifndef TESTS_UNIT_KV_APPLY_APPLY_FIXTURE_H
#define TESTS_UNIT_KV_APPLY_APPLY_FIXTURE_H

#include "kv/apply/apply.h"
#include "kv/apply/session.h"
#include "tests/lib/fakes/memstore.h"
#include "tests/lib/fakes/test_machine.h"

enum { NODE = 77, SECOND_NS = 1000000000 };

struct replica {
	struct store *store;
	struct kv_machine machine;
	struct feed feed;
	struct applier applier;
};

/* Create a replica, which the test frees with drop(). On a given disk it starts
 * with the state that the previous replica left there. */
void GIVEN_REPLICA_ON(struct replica *r, struct memdisk *disk);
void GIVEN_REPLICA(struct replica *r);
void drop(struct replica *r);

/* These create entries that have no log index yet. */
struct entry *operation(uint64_t session, uint64_t number, uint64_t low,
			const char *text);
struct entry *opening(uint64_t boot, uint64_t count);
struct entry *members_at(uint32_t level);

/* Apply e as the next entry, in a batch of its own. This takes ownership of
 * e. */
void apply_at(struct replica *r, struct entry *e, uint64_t time_ns);
void apply(struct replica *r, struct entry *e);

/* Open a session with the next entry and return the session's number. */
uint64_t GIVEN_SESSION(struct replica *r);

#endif
