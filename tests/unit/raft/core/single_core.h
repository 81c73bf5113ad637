/* SPDX-License-Identifier: Apache-2.0 */
/* single_core.h - a single Raft core, node 1. The test plays its peers, disk
 * and clock. */
#ifndef TESTS_UNIT_RAFT_CORE_SINGLE_CORE_H
#define TESTS_UNIT_RAFT_CORE_SINGLE_CORE_H

#include "raft/core/raft.h"

/* The terms of some entries, as the functions below take them. */
#define LOG(...) ((const raft_term[]){__VA_ARGS__, 0})
#define EMPTY ((const raft_term[]){0})
#define POS(t, i) ((struct raft_pos){.term = (t), .index = (i)})

/* MEMBERS(VOTERS(1, 2), OUTGOING(1, 2, 3), LEARNERS(4)) is the address of a
 * configuration; the parts also initialize a struct raft_members. */
#define MEMBERS(...) (&(const struct raft_members){__VA_ARGS__})
#define VOTERS(...)                                                            \
	.voter_count = sizeof((raft_id[]){__VA_ARGS__}) / sizeof(raft_id),     \
	.voters = {__VA_ARGS__}
#define OUTGOING(...)                                                          \
	.outgoing_count = sizeof((raft_id[]){__VA_ARGS__}) / sizeof(raft_id),  \
	.outgoing = {__VA_ARGS__}
#define LEARNERS(...)                                                          \
	.learner_count = sizeof((raft_id[]){__VA_ARGS__}) / sizeof(raft_id),   \
	.learners = {__VA_ARGS__}

enum { SINGLE_CORE_RUNS = 16 };

struct single_core {
	struct raft *core;
	struct raft_config config;
	struct raft_out out; /* of the last step */
	raft_ms now;
};

/* Initialize node 1 as a fresh one of `voters` voters, in `term`. log lists the
 * terms of its entries and ends with 0. The first `commit` are committed. */
void single_core_init(struct single_core *s, uint32_t voters, raft_term term,
		      raft_index commit, const raft_term *log);
/* Node 1 leads the voters 1, 2 and 3 in term 2. Its log, (1,1) (2,2), is
 * committed, and node 2 has it too. */
void single_core_init_leader(struct single_core *s);
void single_core_deinit(struct single_core *s);

/* Run one step at the time s->now, and then raft_check(). */
int single_core_step(struct single_core *s, struct raft_event ev);
int single_core_clock(struct single_core *s,
		      raft_ms ms); /* advances the clock by ms */
int single_core_saved(struct single_core *s, raft_seq seq);
int single_core_recv(struct single_core *s, struct raft_msg msg);
/* Deliver an append from leader 2 in `term`, with 10-byte entries after pos.
 * `entries` lists their terms and ends with 0. */
int single_core_append(struct single_core *s, raft_term term,
		       struct raft_pos pos, raft_index commit,
		       const raft_term *entries);
/* Deliver an append from leader 2 with entries of the given terms after (1,1).
 * Some of the entries hold a configuration. */
void single_core_append_changes(struct single_core *s, const raft_term *entries,
				const struct raft_change *changes,
				size_t count);
/* Deliver a member's answer to round 1: its log is durable up to match. */
void single_core_acknowledge(struct single_core *s, raft_id from,
			     raft_index match);
/* Complete the save that the last step requested. */
void single_core_save_newest(struct single_core *s);
int single_core_propose(struct single_core *s); /* one entry of 10 bytes */
int single_core_change(struct single_core *s,
		       const struct raft_members *members);
int single_core_transfer(struct single_core *s,
			 raft_id target); /* 0: to the best one */
/* Let node 1 win an election with the vote of node 2, and save its no-op. */
void single_core_lead(struct single_core *s);

/* Return the nth action (from 0) of this kind in the last step, or nullptr. */
const struct raft_action *single_core_action(const struct single_core *s,
					     enum raft_action_kind kind,
					     size_t nth);
/* The nth message of a kind sent to a node. */
const struct raft_action *single_core_sent(const struct single_core *s,
					   enum raft_msg_kind kind, raft_id to,
					   size_t nth);
struct raft_status single_core_status(const struct single_core *s);

#endif
