/* SPDX-License-Identifier: Apache-2.0 */
/* other_node_fixture.h - the state of a second node. It provides snapshots for the node
 * under test (struct kv_fixture, kv_fixture.h) to load. */
#ifndef TESTS_UNIT_KV_OTHER_NODE_FIXTURE_H
#define TESTS_UNIT_KV_OTHER_NODE_FIXTURE_H

#include "kv/apply/apply.h"
#include "tests/unit/kv/kv_fixture.h"

struct other {
	struct kv_fixture *fixture;
	struct kv_machine machine;
	struct store *store;
	struct feed feed;
	struct applier applier;
	char directory
		[128]; /* of the last snapshot, in the fixture's directory */
	struct raft_pos pos;
	unsigned made;
};

/* Create a state from the entries in the fixture's log. It uses RocksDB if the
 * fixture does. */
void GIVEN_OTHER(struct other *o, struct kv_fixture *fixture);
void other_apply(struct other *o, struct entry *e);
/* End the session, and keep no record of it. */
void other_forget_session(struct other *o,
			  uint64_t session);	  /* takes ownership of e */
void other_skip(struct other *o, unsigned count); /* applies empty entries */
/* Apply an operation in a session that the node under test does not know. */
void other_operation(struct other *o, const char *text);
void other_snapshot(struct other *o);
void other_load(struct other *o); /* makes a snapshot and loads it */
void other_deinit(struct other *o);

/* Is a file or directory of this name in the fixture's data directory? */
bool kv_fixture_has(struct kv_fixture *fixture, const char *name);

#endif
