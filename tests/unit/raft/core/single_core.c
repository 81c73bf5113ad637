/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/raft/core/single_core.h"

#include <string.h>

#include "base/mem.h"

void single_core_init(struct single_core *s, uint32_t voters, raft_term term,
		      raft_index commit, const raft_term *log)
{
	struct raft_run runs[SINGLE_CORE_RUNS];
	uint32_t sizes[64];
	struct raft_boot boot = {
		.now = 1000,
		.hard.term = term,
		.members.voter_count = voters,
		.runs = runs,
		.sizes = sizes,
		.commit = commit,
		.applied = commit,
		.fresh = true,
	};
	uint32_t i;

	for (i = 0; i < voters; i++) {
		boot.members.voters[i] = i + 1;
	}
	for (; *log != 0; log++) {
		if (boot.run_count == 0 ||
		    runs[boot.run_count - 1].term != *log) {
			runs[boot.run_count++].term = *log;
		}
		sizes[boot.size_count++] = 10;
		runs[boot.run_count - 1].last = boot.size_count;
	}
	memset(s, 0, sizeof(*s));
	s->config = (struct raft_config){
		.self = 1,
		.seed = 1,
		.heartbeat_ms = 100,
		.election_ms = 600,
		.lease_ms = 500,
		.disk_stall_ms = 3000,
		.message_entries = 8,
		.message_bytes = 1000,
		.inflight_messages = 4,
		.inflight_bytes = 2000,
		.uncommitted_bytes = 10000,
	};
	s->now = 1000;
	s->core = raft_init(mem_alloc(raft_size()), &s->config, &boot);
	s->out.capacity = raft_actions_max();
	s->out.actions = mem_alloc(s->out.capacity * sizeof(s->out.actions[0]));
}

void single_core_init_leader(struct single_core *s)
{
	single_core_init(s, 3, 1, 1, LOG(1));
	single_core_lead(s);
	single_core_acknowledge(s, 2, 2);
}

void single_core_deinit(struct single_core *s)
{
	mem_free(s->core);
	mem_free(s->out.actions);
}

int single_core_step(struct single_core *s, struct raft_event ev)
{
	int rc;

	ev.now = s->now;
	rc = raft_step(s->core, &ev, &s->out);
	raft_check(s->core);
	return rc;
}

int single_core_clock(struct single_core *s, raft_ms ms)
{
	s->now += ms;
	return single_core_step(s, (struct raft_event){.kind = RAFT_EV_CLOCK});
}

int single_core_saved(struct single_core *s, raft_seq seq)
{
	struct raft_event ev = {.kind = RAFT_EV_SAVED};

	ev.saved.seq = seq;
	return single_core_step(s, ev);
}

int single_core_recv(struct single_core *s, struct raft_msg msg)
{
	struct raft_event ev = {.kind = RAFT_EV_RECV};

	msg.to = 1;
	ev.recv.msg = msg;
	return single_core_step(s, ev);
}

int single_core_append(struct single_core *s, raft_term term,
		       struct raft_pos pos, raft_index commit,
		       const raft_term *entries)
{
	struct raft_event ev = {.kind = RAFT_EV_RECV};
	struct raft_run runs[SINGLE_CORE_RUNS];
	uint32_t sizes[64];
	size_t count = 0, run_count = 0;

	for (; entries[count] != 0; count++) {
		if (run_count == 0 ||
		    runs[run_count - 1].term != entries[count]) {
			runs[run_count++].term = entries[count];
		}
		runs[run_count - 1].last = pos.index + count + 1;
		sizes[count] = 10;
	}
	ev.recv.msg = (struct raft_msg){
		.kind = RAFT_APPEND,
		.from = 2,
		.to = 1,
		.term = term,
		.pos = pos,
		.last = pos.index + count,
		.commit = commit,
		.round = 1,
	};
	ev.recv.runs = runs;
	ev.recv.run_count = run_count;
	ev.recv.sizes = sizes;
	return single_core_step(s, ev);
}

void single_core_append_changes(struct single_core *s, const raft_term *entries,
				const struct raft_change *changes, size_t count)
{
	struct raft_run runs[4];
	uint32_t sizes[8] = {};
	struct raft_event ev = {.kind = RAFT_EV_RECV};
	size_t n, runs_used = 0;

	for (n = 0; entries[n] != 0; n++) {
		if (runs_used == 0 || runs[runs_used - 1].term != entries[n]) {
			runs[runs_used++].term = entries[n];
		}
		runs[runs_used - 1].last = 2 + n;
	}
	ev.recv.msg = (struct raft_msg){
		.kind = RAFT_APPEND,
		.from = 2,
		.to = 1,
		.term = entries[n - 1],
		.pos = {1, 1},
		.last = 1 + n,
	};
	ev.recv.runs = runs;
	ev.recv.run_count = runs_used;
	ev.recv.sizes = sizes;
	ev.recv.changes = changes;
	ev.recv.change_count = count;
	single_core_step(s, ev);
}

void single_core_acknowledge(struct single_core *s, raft_id from,
			     raft_index match)
{
	single_core_recv(s,
			 (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					   .from = from,
					   .term = single_core_status(s).term,
					   .pos.index = match,
					   .last = match,
					   .round = 1});
}

void single_core_save_newest(struct single_core *s)
{
	const struct raft_action *action =
		single_core_action(s, RAFT_DO_SAVE, 0);

	CHECK(action != nullptr);
	single_core_saved(s, action->save.seq);
}

int single_core_propose(struct single_core *s)
{
	static const uint32_t size = 10;
	struct raft_event ev = {.kind = RAFT_EV_PROPOSE};

	ev.propose.sizes = &size;
	ev.propose.count = 1;
	return single_core_step(s, ev);
}

int single_core_change(struct single_core *s,
		       const struct raft_members *members)
{
	struct raft_event ev = {.kind = RAFT_EV_CHANGE};

	ev.change.members = members;
	ev.change.size = 30;
	return single_core_step(s, ev);
}

int single_core_transfer(struct single_core *s, raft_id target)
{
	struct raft_event ev = {.kind = RAFT_EV_TRANSFER};

	ev.transfer.target = target;
	return single_core_step(s, ev);
}

void single_core_lead(struct single_core *s)
{
	const struct raft_action *save;
	struct raft_msg reply = {.from = 2};

	s->now = raft_deadline(s->core);
	single_core_clock(s, 0);
	reply.kind = RAFT_PREVOTE_REPLY;
	reply.term = single_core_status(s).term + 1;
	single_core_recv(s, reply);
	save = single_core_action(s, RAFT_DO_SAVE, 0);
	CHECK(save != nullptr);
	single_core_saved(s, save->save.seq);
	reply.kind = RAFT_VOTE_REPLY;
	reply.term = single_core_status(s).term;
	single_core_recv(s, reply);
	CHECK(single_core_status(s).role == RAFT_LEADER);
	single_core_save_newest(s);
}

const struct raft_action *single_core_action(const struct single_core *s,
					     enum raft_action_kind kind,
					     size_t nth)
{
	size_t i;

	for (i = 0; i < s->out.count; i++) {
		if (s->out.actions[i].kind == kind && nth-- == 0) {
			return &s->out.actions[i];
		}
	}
	return nullptr;
}

const struct raft_action *single_core_sent(const struct single_core *s,
					   enum raft_msg_kind kind, raft_id to,
					   size_t nth)
{
	size_t i;

	for (i = 0; i < s->out.count; i++) {
		const struct raft_action *action = &s->out.actions[i];

		if (action->kind == RAFT_DO_SEND && action->send.kind == kind &&
		    action->send.to == to && nth-- == 0) {
			return action;
		}
	}
	return nullptr;
}

struct raft_status single_core_status(const struct single_core *s)
{
	struct raft_status status;

	raft_status(s->core, &status);
	return status;
}
