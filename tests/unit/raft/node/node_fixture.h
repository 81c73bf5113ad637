/* SPDX-License-Identifier: Apache-2.0 */
/* node_fixture.h - complete nodes in one process, each with a test client.
 *
 * The client's state is the ordered list of the numbers that it has applied. It
 * proposes numbers, repeats proposals that may be lost, and skips duplicates.
 * So every node applies each number once, and in the same order. */
#ifndef TESTS_UNIT_RAFT_NODE_NODE_FIXTURE_H
#define TESTS_UNIT_RAFT_NODE_NODE_FIXTURE_H

#include <pthread.h>
#include <stdatomic.h>

#include "raft/node/node.h"

/* A small log is compacted early, so a test need not write much. Two messages
 * fit into a segment. FIXTURE_BEYOND_SHORT_LOG entries of 1 MiB exceed that
 * log. */
enum { FIXTURE_SHORT_LOG_BYTES = 8 << 20, FIXTURE_BEYOND_SHORT_LOG = 24 };

enum {
	FIXTURE_NODES_MAX = 6,
	FIXTURE_NUMBERS_MAX = 1 << 17,
	FIXTURE_ELECTION_MS = 300,
	/* This election timeout keeps the leader even if a node is delayed. */
	FIXTURE_STEADY_MS = 1500,
};

struct fixture;

struct fixture_node {
	struct fixture *fixture;
	char name[8];
	char address[32];
	char directory[64];
	struct node *node; /* nullptr: stopped */
	raft_id id;
	/* Start options. By default all nodes of the fixture are the peers. */
	const char *join;      /* an address */
	bool alone;	       /* founds its own cluster and listens */
	const char *listen;    /* --listen; nullptr: not given */
	struct bytes secret;   /* --secret; empty: not given */
	uint32_t level_newest; /* that it knows; 0: that of this build */
	/* Called after the node is opened and before its threads start. It may
	 * be nullptr. */
	void (*opened)(struct fixture_node *k);

	pthread_mutex_t mutex; /* guards everything below */
	pthread_cond_t changed;
	bool route;
	size_t ways; /* how often a route to a leader has opened */
	char failed[1024];
	uint32_t *waiting; /* proposed here and not applied here */
	size_t waiting_count, taken;
	size_t payload_bytes;
	uint32_t *numbers; /* applied, in order */
	size_t applied_count;
	uint8_t *seen; /* by number */
	raft_index applied;
	struct buffer members; /* payload of the newest ENTRY_MEMBERS applied */
	raft_index members_index;
	uint64_t read_ticket;
	raft_index read_index;
	int read_status;
	uint64_t change_ticket;
	int change_status;
	char change_text[256];
	char invited_text[256]; /* the last struct member_invited */
	raft_id message_from;
	size_t message_size;
	bool holding; /* delivered entries are not reported as applied */

	/* Snapshots (node_fixture_snap.c). */
	raft_term applied_term;
	struct raft_pos installed; /* the end of the last loaded snapshot */
	size_t ballast;		   /* extra files of 1 MiB in each snapshot */
	unsigned made, loaded;
	atomic_bool is_suspect;
	atomic_bool next_copy_fails;
	atomic_bool next_snapshot_is_rotten; /* of those that it receives */
	bool holding_load, in_load;	     /* a load waits while it is held */
	bool holding_copy, in_copy; /* the same for creating a snapshot */
	/* Where to copy the data directory before and after the next load. */
	const char *keep_before, *keep_after;
};

struct fixture {
	size_t count;
	char root[32];
	uint64_t snapshot_rate; /* 0: the default */
	uint32_t election_ms;	/* 0: FIXTURE_ELECTION_MS */
	uint32_t log_bytes;	/* FIXTURE_SHORT_LOG_BYTES, or 0: the default */
	uint32_t level_rest_ms; /* 0: the default */
	size_t made; /* nodes created; a test may lower count for a while */
	bool only_loopback; /* applies to nodes started from now on */
	struct node_peer peers[FIXTURE_NODES_MAX];
	struct fixture_node nodes[FIXTURE_NODES_MAX];
};

/* Give the listening address of node i. No other process uses this loopback
 * address, so the port cannot be taken by chance, not even as the source port
 * of a connection. */
void fixture_address(size_t i, char address[32]);
/* Prepare directories and addresses for count nodes n1, n2, ... None runs
 * yet. */
void fixture_init(struct fixture *fixture, size_t count);
void fixture_deinit(
	struct fixture *fixture); /* stops all, removes the directories */

/* Open k with the fixture's peers. Return the status of node_open(). */
int fixture_open(struct fixture_node *k, struct buffer *problem);
/* Open and start k. It keeps its previous state, unless fixture_forget() has
 * emptied that. */
void fixture_start(struct fixture_node *k);
void fixture_start_all(struct fixture *fixture);
void fixture_stop(struct fixture_node *k);
void fixture_forget(struct fixture_node *k);
void fixture_wipe(
	struct fixture_node *k); /* also its directory; k must be stopped */

/* Propose count numbers, starting with first. Each entry has `bytes` bytes, at
 * least 4. */
void fixture_propose(struct fixture_node *k, uint32_t first, uint32_t count,
		     size_t bytes);
/* Wait until k has applied this many numbers. Return false on timeout. */
bool fixture_await(struct fixture_node *k, size_t applied);
size_t fixture_applied(struct fixture_node *k);
raft_index
fixture_index(struct fixture_node *k); /* of the last entry applied */
/* End `holding`, and report all delivered entries as applied. */
void fixture_catch_up(struct fixture_node *k);
/* Wait for a message from that node. Return its size, or 0 on timeout. */
size_t fixture_await_message(struct fixture_node *k, raft_id from);
/* Wait until a node leads with a lease and every running node follows it. */
struct fixture_node *fixture_leader(struct fixture *fixture);
/* Wait until is_so() returns true. Return false on timeout. */
bool fixture_await_until(bool (*is_so)(void *context), void *context);
/* Wait until the status of k fulfils the condition. Return false on timeout. */
typedef bool (*fixture_condition)(const struct node_status *status,
				  uint64_t argument);
bool fixture_await_status(struct fixture_node *k, fixture_condition condition,
			  uint64_t argument);
/* Wait until k reports a reason for waiting that contains text. */
bool fixture_await_waiting(struct fixture_node *k, const char *text);
bool fixture_await_failed(struct fixture_node *k, const char *text);
/* These block the next load of a snapshot, release it, and wait for one. */
void fixture_hold_load(struct fixture_node *k);
void fixture_release_load(struct fixture_node *k);
bool fixture_await_load(struct fixture_node *k);
/* These do the same for creating a snapshot. fixture_release_load() releases
 * both. */
void fixture_hold_copy(struct fixture_node *k);
bool fixture_await_copy(struct fixture_node *k);
/* The client's snapshot callbacks. Only node_fixture.c uses them. */
int fixture_on_snapshot(void *context, const char *directory,
			struct snap_info *info);
int fixture_on_load(void *context, const char *directory, struct raft_pos pos);
/* Call node_change() and wait for the answer. Return its status. Its message is
 * in change_text. */
int fixture_change(struct fixture_node *k, enum member_change_kind kind,
		   const char *name, const char *old, const char *address,
		   bool stay);
/* Request the change and return its ticket. fixture_change_end() waits for
 * it. */
uint64_t fixture_change_begin(struct fixture_node *k,
			      enum member_change_kind kind, const char *name,
			      const char *old, const char *address, bool stay);
int fixture_change_end(struct fixture_node *k);
/* Wait until the configuration of k is not joint and has these members, for
 * example "n1:voter n2:learner". */
bool fixture_await_members(struct fixture_node *k, const char *members);
/* Request a read index and store it in *index. Return the answer's status. */
int fixture_read(struct fixture_node *k, bool lease, raft_index *index);
/* Wait until a route to a leader has opened `ways` times. Return false on
 * timeout. */
bool fixture_await_ways(struct fixture_node *k, size_t ways);
/* Return whether the numbers applied by one node are a prefix of the
 * other's. */
bool fixture_agree(struct fixture_node *a, struct fixture_node *b);

#endif
