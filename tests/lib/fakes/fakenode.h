/* SPDX-License-Identifier: Apache-2.0 */
/* fakenode.h - a fake of raft/node/node.h in which the test plays Raft.
 *
 * The clock (clock_ms) advances only when the test moves it. The test's thread
 * acts as the event loop. A proposal that the test takes is "in flight": the
 * test can commit it, commit it twice or lose it. Link this fake before the
 * real node. */
#ifndef TESTS_LIB_FAKES_FAKENODE_H
#define TESTS_LIB_FAKES_FAKENODE_H

#include "raft/node/node.h"

enum { FAKENODE_SELF = 101, FAKENODE_OTHER = 102 };

/* The part of a data directory that survives a restart of the node. */
struct fakelog {
	struct entry **entries; /* (base, last] */
	size_t count;
	raft_index base;
	raft_term base_term;
	raft_index commit;
	uint64_t boot;
	uint64_t process_nonce; /* of the next start */
	bool repairs; /* under repair; the damaged data was moved aside */
};

void fakelog_deinit(struct fakelog *log);
/* Append e as a committed entry. This takes ownership of e. */
void fakelog_append(struct fakelog *log, struct entry *e);

/* The log that the next node_open() uses; lent until node_close(). */
void fakenode_use(struct fakelog *log);

void fakenode_clock(uint64_t now_ms);
/* Advance the clock. Tick whenever a tick is due, and once at the end. */
void fakenode_sleep(struct node *n, uint64_t ms);
/* Advance the clock and tick only then, as if the process had been
 * suspended. */
void fakenode_stop_for(struct node *n, uint64_t ms);
void fakenode_tick(struct node *n);

void fakenode_route(struct node *n, bool open);
void fakenode_role(struct node *n, raft_id leader);
/* Simulate that the node hears from its leader now. */
void fakenode_led(struct node *n);
/* Simulate that a part of a large entry crosses a link now. */
void fakenode_part_moved(struct node *n);
/* Simulate that the leader confirms such a part of this node now. */
void fakenode_part_delivered(struct node *n);
/* Return the last requested membership change and its ticket.
 * fakenode_changed() answers such a request. */
uint64_t fakenode_change(const struct node *n, struct member_change *change);
void fakenode_changed(struct node *n, uint64_t ticket, int status,
		      const char *text);
/* Make the status show a founding: n1 and n2 have names, but no ids yet. */
void fakenode_founding(struct node *n);
/* Set whether node_leader_lease() reports a valid lease at the commit index. */
void fakenode_lease(struct node *n, bool valid);
/* Simulate a leader that has recently heard from `voters` of three voters. */
void fakenode_heard(struct node *n, uint32_t voters);

/* Make the node one that has diverged from its cluster. */
void fakenode_diverge(struct node *n);
/* Report that the node had acknowledged the entries up to `lost`, and lacks them. */
void fakenode_went_back(struct node *n, raft_index lost);

/* Set whether the node waits for missing voters, because its disk may be old. */
void fakenode_awaits_voters(struct node *n, bool awaits);

/* Set whether the data disk is nearly full. The next tick reports it. */
void fakenode_low(struct node *n, bool low);
/* Set whether such a disk has half of its reserve left. At first it has not. */
void fakenode_margin(struct node *n, bool has_margin);
/* Set whether the disk is completely full. */
void fakenode_out_of_space(struct node *n, bool out_of_space);
/* Return how often a refused write was reported to the node. */
unsigned fakenode_refusals(struct node *n);
/* Set a callback for node_stop(), where a real node blocks on its disk. */
void fakenode_on_stop(struct node *n, void (*stops)(void *context),
		      void *context);
/* fakenode_voters() makes `count` consecutive ids the voters, starting with
 * this node's. fakenode_stands() marks one of them as incoming or outgoing
 * in a joint configuration. */
enum { FAKENODE_THIRD = 103, FAKENODE_FOURTH = 104 };
void fakenode_voters(struct node *n, size_t count);
void fakenode_stands(struct node *n, raft_id id, enum wire_standing standing);
/* Get and replace the entry of such a voter in the status. */
struct node_member fakenode_member(struct node *n, raft_id id);
void fakenode_set_member(struct node *n, const struct node_member *m);
/* Return the target of a leadership transfer that was requested since the last
 * call, or 0. */
raft_id fakenode_handed_over(struct node *n);

/* Take the queued proposals. Return how many are in flight then. */
size_t fakenode_take(struct node *n);
/* Commit the nth proposal in flight (0: the oldest) and wait until it is
 * applied. It stays in flight, so it can be committed again or lost. */
void fakenode_commit(struct node *n, size_t nth);
void fakenode_lose(struct node *n); /* loses all proposals in flight */
/* Take and commit proposals until none is queued. */
void fakenode_settle(struct node *n);
/* Commit an entry of another node and wait until it is applied. This takes
 * ownership of e. */
void fakenode_commit_entry(struct node *n, struct entry *e);
/* The same, but this does not wait if kv only queues the entry. */
void fakenode_commit_soon(struct node *n, struct entry *e);
/* Deliver the committed entries that the state lacked at the start, and wait
 * until they are applied. */
void fakenode_deliver(struct node *n);
/* Return the nth proposal in flight as a log entry. The caller owns the
 * copy. */
struct entry *fakenode_in_flight(struct node *n, size_t nth);

/* These call the client's snapshot callbacks. After fakenode_load() the log is
 * empty and begins after pos. fakenode_load_and_crash() leaves it unchanged. */
int fakenode_snapshot(struct node *n, const char *directory,
		      struct snap_info *info);
int fakenode_load(struct node *n, const char *directory, struct raft_pos pos);
int fakenode_load_and_crash(struct node *n, const char *directory,
			    struct raft_pos pos);

/* Return the ticket of the last read index request, which the test must answer.
 * Return 0 if there was none since the last call. */
uint64_t fakenode_ticket(struct node *n, bool *lease);
void fakenode_answer(struct node *n, uint64_t ticket, raft_index index,
		     int status);

/* Return the last message sent, which is lent until the next call. It is empty
 * if none was sent since the last call. */
struct bytes fakenode_sent(struct node *n, raft_id *to);
void fakenode_message(struct node *n, raft_id from, struct bytes message);

/* Wait until node_wake() was called since the last take. */
void fakenode_await_wake(struct node *n);
raft_index fakenode_flushed(struct node *n);

#endif
