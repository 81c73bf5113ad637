/* SPDX-License-Identifier: Apache-2.0 */
/* step.c - passes each event to its handler, and compares the terms of messages
 * (Raft paper, section 5.1).
 *
 * A message is counted and ignored if it is not for this node or cannot come
 * from a correct peer. A request is answered even if the sender is no member in
 * this node's configuration. That configuration may be outdated
 * (tests/PITFALLS.md, 13), and the driver admits only nodes of this cluster. A
 * reply counts only if it comes from a member or from the leader. */
#include "raft/core/raft_internal.h"

#include <string.h>

enum {
	/* For each peer: BURST_MAX appends with entries, two without, and two
	 * more for a snapshot, a vote request or a reply. */
	ACTIONS_PER_PEER = BURST_MAX + 4,
	ACTIONS_MAX = LIMIT_PEERS * ACTIONS_PER_PEER + LIMIT_READS + 9,
};
/* No correct peer sends a term or an index above these. Below them no sum
 * overflows. */
constexpr raft_term TERM_MAX = UINT64_MAX / 4;
constexpr raft_index INDEX_MAX = UINT64_MAX / 4;

size_t raft_size(void)
{
	return sizeof(struct raft);
}

size_t raft_actions_max(void)
{
	return ACTIONS_MAX;
}

static void config_check(const struct raft_config *c)
{
	CHECK(c->self != 0);
	CHECK(c->heartbeat_ms > 0 && c->election_ms > c->heartbeat_ms);
	CHECK(c->lease_ms < c->election_ms);
	CHECK(c->disk_stall_ms > 0);
	CHECK(c->message_entries > 0 &&
	      c->message_entries <= LIMIT_MESSAGE_ENTRIES);
	CHECK(c->message_bytes > 0);
	CHECK(c->inflight_messages > 0 &&
	      c->inflight_messages <= LIMIT_INFLIGHT_MESSAGES);
	CHECK(c->inflight_bytes > 0);
}

static void boot_log(struct raft *r, const struct raft_boot *boot)
{
	raft_index last;
	size_t i;

	runs_init(&r->runs, boot->base);
	for (i = 0; i < boot->run_count; i++) {
		bool space = runs_append(&r->runs, boot->runs[i].term,
					 boot->runs[i].last);
		CHECK(space);
	}
	last = runs_last(&r->runs);
	CHECK(boot->size_count <= last);
	r->sizes.lent = boot->size_ring;
	sizes_init(&r->sizes, last - boot->size_count);
	for (i = 0; i < boot->size_count; i++) {
		sizes_append(&r->sizes, last - boot->size_count + i + 1,
			     boot->sizes[i]);
	}

	CHECK(boot->base.index <= boot->applied);
	CHECK(boot->applied <= boot->commit && boot->commit <= last);
	r->commit = boot->commit;
	r->applying = boot->applied;
	r->applied = boot->applied;
}

struct raft *raft_init(void *memory, const struct raft_config *config,
		       const struct raft_boot *boot)
{
	struct raft *r = memory;

	config_check(config);
	memset(r, 0, sizeof(*r));
	r->config = *config;
	r->now = boot->now;
	/* Two starts of a node differ even if the seed does not. */
	r->random = config->seed ^ (config->self << 32) ^ boot->now;
	r->hard = boot->hard;
	boot_log(r, boot);
	save_init(r);
	r->repair.number = boot->repair;
	r->divergence.is_certain = boot->has_diverged;
	members_init(r, boot);
	read_init(r);
	r->read_lease.start =
		r->reads.number + 1; /* new at each start, not 0 */
	acked_index_init(r, boot);
	voter_wait_init(r, boot);
	election_init(r, boot);
	raft_check(r);
	return r;
}

void raft_lend_size_ring(struct raft *r, struct raft_size_ring ring)
{
	sizes_move(&r->sizes, ring);
}

struct raft_action *action_add(struct raft *r, enum raft_action_kind kind,
			       raft_seq after)
{
	struct raft_action *action;

	CHECK(r->out->count < r->out->capacity);
	action = &r->out->actions[r->out->count++];
	memset(action, 0, sizeof(*action));
	action->kind = kind;
	action->after = after;
	return action;
}

void action_send(struct raft *r, struct raft_msg msg, raft_seq after)
{
	raft_seq hard = save_of_hard(r);

	msg.from = r->config.self;
	if (msg.term == 0) {
		msg.term = r->hard.term;
	}
	acked_index_attach(r, &msg);
	action_add(r, RAFT_DO_SEND, after > hard ? after : hard)->send = msg;
}

/* --- Messages ------------------------------------------------------------- */

static bool is_asking(const struct raft_msg *m)
{
	return m->kind == RAFT_PREVOTE || m->kind == RAFT_VOTE ||
	       m->kind == RAFT_APPEND;
}

/* Is the sender the leader, in a message that only a leader sends? A leader
 * need not be a member of its own newest configuration. */
static bool is_leading(const struct raft *r, const struct raft_msg *m)
{
	return m->from == r->leader &&
	       (m->kind == RAFT_READ_REPLY || m->kind == RAFT_TIMEOUT_NOW ||
		m->kind == RAFT_READ_LEASE_GRANT);
}

static bool is_plausible(struct raft *r, const struct raft_msg *m)
{
	return m->to == r->config.self && m->from != r->config.self &&
	       m->from != 0 && m->term > 0 && m->term < TERM_MAX &&
	       m->pos.term < TERM_MAX && m->pos.index < INDEX_MAX &&
	       m->last < INDEX_MAX && m->acked_index.pos.term < TERM_MAX &&
	       m->acked_index.pos.index < INDEX_MAX &&
	       (is_asking(m) || is_leading(r, m) ||
		divergence_is_answer(r, m) ||
		members_find(r, m->from) != nullptr);
}

/* "Reply false if term < currentTerm" (Raft paper, figure 2). A reply of an older
 * term is ignored, because it answers a request that no longer counts (pitfall 4). */
static void on_stale(struct raft *r, const struct raft_msg *m)
{
	struct raft_msg reply = {.to = m->from, .reject = true};

	switch (m->kind) {
	case RAFT_VOTE:
		election_on_vote(r, m);
		return;
	case RAFT_APPEND:
		reply.kind = RAFT_APPEND_REPLY;
		reply.last = m->pos.index;
		break;
	case RAFT_READ:
		reply.kind = RAFT_READ_REPLY;
		reply.round = m->round;
		break;
	default:
		r->counters.messages_ignored++;
		return;
	}
	action_send(r, reply, 0);
}

/* "Respond to RPCs from candidates and leaders", and take the replies to this node's own. */
static void on_current(struct raft *r, const struct raft_event *ev)
{
	const struct raft_msg *m = &ev->recv.msg;

	switch (m->kind) {
	case RAFT_VOTE:
		election_on_vote(r, m);
		break;
	case RAFT_VOTE_REPLY:
		election_on_vote_reply(r, m);
		break;
	case RAFT_APPEND:
		append_on_append(r, ev);
		break;
	case RAFT_APPEND_REPLY:
		replicate_on_reply(r, m);
		break;
	case RAFT_READ:
		commit_notice_hurry(r, m->from);
		read_on_read(r, m);
		if (m->reject) {
			divergence_on_objection(r, m->from);
		}
		break;
	case RAFT_READ_REPLY:
		read_on_reply(r, m);
		break;
	case RAFT_TIMEOUT_NOW:
		election_on_timeout_now(r, m);
		break;
	case RAFT_READ_LEASE_REPORT:
		commit_notice_hurry(r, m->from);
		read_lease_grant_on_report(r, m);
		break;
	case RAFT_READ_LEASE_GRANT:
		read_lease_hold_on_grant(r, m);
		break;
	default:
		r->counters.messages_ignored++;
		break;
	}
}

/* A restored node may have voted against this leader in a later term, and forgotten it. It
 * then goes to that term, so that its refusal deposes the leader (voter_wait.h, VW2). */
static raft_term term_to_adopt(const struct raft *r, const struct raft_msg *m)
{
	raft_term forgotten =
		m->kind == RAFT_APPEND ? voter_wait_forgotten_term(r) : 0;

	return m->term > forgotten ? m->term : forgotten;
}

static void on_recv(struct raft *r, const struct raft_event *ev)
{
	const struct raft_msg *m = &ev->recv.msg;
	raft_term term;

	if (!is_plausible(r, m) || divergence_takes(r, ev)) {
		r->counters.messages_ignored++;
		return;
	}
	/* This may change the answer. */
	acked_index_hear(r, m->from, &m->acked_index);
	/* The term of a pre-vote does not exist yet. */
	if (m->kind == RAFT_PREVOTE) {
		election_on_prevote(r, m);
		return;
	}
	if (m->kind == RAFT_PREVOTE_REPLY) {
		election_on_prevote_reply(r, m);
		return;
	}
	if (m->kind == RAFT_VOTE && election_disregards(r, m)) {
		election_on_vote(r, m); /* refuses, and ignores the term */
		return;
	}
	term = term_to_adopt(r, m);
	if (term > r->hard.term && snapshot_is_loading(r)) {
		r->counters.messages_ignored++;
		return;
	}
	if (term > r->hard.term) {
		election_follow(r, term, 0, RAFT_BECAUSE_HIGHER_TERM);
	}
	if (m->term < r->hard.term) {
		on_stale(r, m);
	} else {
		on_current(r, ev);
	}
}

/* --- The other events ----------------------------------------------------- */

static int on_propose(struct raft *r, const struct raft_event *ev)
{
	int rc = replicate_propose(r, ev->propose.sizes, ev->propose.count);

	for (size_t i = 0; rc == 0 && i < ev->propose.origin_count; i++) {
		commit_notice_hurry(r, ev->propose.origins[i]);
		early_commit_on_proposal(r, ev->propose.origins[i]);
	}
	if (rc == 0) {
		read_lease_grant_on_propose(r, ev);
	}
	return rc;
}

static void on_saved(struct raft *r, raft_seq seq)
{
	save_done(r, seq);
	election_on_saved(r);
	if (r->role == RAFT_LEADER) {
		commit_count(r);
	}
}

static void on_applied(struct raft *r, raft_index index)
{
	CHECK(index <= r->applying);
	if (index > r->applied) {
		r->applied = index;
	}
}

static void on_link(struct raft *r, const struct raft_event *ev)
{
	raft_id peer = ev->link.peer;
	bool up = ev->link.up;

	if (up) {
		voter_wait_on_greeting(r, ev);
		acked_index_hear(r, peer, &ev->link.greeting.acked_index);
	}
	if (r->role == RAFT_LEADER) {
		replicate_on_link(r, peer, up);
	} else if (up) {
		read_link_up(r, peer);
	}
}

static void on_compacted(struct raft *r, struct raft_pos pos)
{
	CHECK(!snapshot_is_loading(r));
	CHECK(pos.index <= r->applied && pos.index <= r->saves.index);
	CHECK(pos.index >= r->runs.base.index);
	CHECK(runs_term(&r->runs, pos.index) == pos.term);
	if (r->role == RAFT_LEADER) {
		acked_index_keep(r);
	}
	runs_compact(&r->runs, pos.index);
}

static int on_event(struct raft *r, const struct raft_event *ev)
{
	switch (ev->kind) {
	case RAFT_EV_CLOCK:
		break;
	case RAFT_EV_RECV:
		on_recv(r, ev);
		break;
	case RAFT_EV_PROPOSE:
		return on_propose(r, ev);
	case RAFT_EV_READ:
		return read_local(r, ev->read.ticket, ev->read.lease);
	case RAFT_EV_SAVED:
		on_saved(r, ev->saved.seq);
		break;
	case RAFT_EV_APPLIED:
		on_applied(r, ev->applied.index);
		break;
	case RAFT_EV_LINK:
		if (ev->link.has_diverged) {
			acked_index_void(r, &ev->link.greeting.acked_index);
		}
		on_link(r, ev);
		break;
	case RAFT_EV_COMPACTED:
		on_compacted(r, (struct raft_pos){ev->compacted.term,
						  ev->compacted.index});
		break;
	case RAFT_EV_SNAP_SENT:
		snapshot_on_sent(r, ev);
		break;
	case RAFT_EV_SNAP_RECEIVED:
		return snapshot_on_received(r, ev);
	case RAFT_EV_SNAP_LOADED:
		snapshot_on_loaded(r, ev->snap_loaded.pos);
		break;
	case RAFT_EV_READ_LEASE:
		read_lease_hold_on_event(r, ev);
		break;
	case RAFT_EV_DATA_ARRIVED:
		pacing_on_data_arrived(r, ev->data_arrived.peer,
				       ev->data_arrived.when);
		break;
	case RAFT_EV_MOVE_CONFIRMED:
		voter_wait_on_move_confirmed(r);
		break;
	case RAFT_EV_CHANGE:
		return change_propose(r, ev->change.members, ev->change.size);
	case RAFT_EV_TRANSFER:
		return transfer_propose(r, ev->transfer.target);
	}
	return 0;
}

static bool is_request(const struct raft_event *ev)
{
	return ev->kind == RAFT_EV_PROPOSE || ev->kind == RAFT_EV_READ ||
	       ev->kind == RAFT_EV_CHANGE || ev->kind == RAFT_EV_TRANSFER;
}

static void role_tell(struct raft *r, enum raft_role role, raft_term term,
		      raft_id leader)
{
	struct raft_action *action;

	if (r->role == role && r->hard.term == term && r->leader == leader) {
		return;
	}
	action = action_add(r, RAFT_DO_ROLE, 0);
	action->role.role = r->role;
	action->role.term = r->hard.term;
	action->role.leader = r->leader;
	action->role.reason = r->reason;
}

int raft_step(struct raft *r, const struct raft_event *ev, struct raft_out *out)
{
	enum raft_role role = r->role;
	raft_term term = r->hard.term;
	raft_id leader = r->leader;
	int rc;

	CHECK(out->capacity >= raft_actions_max());
	CHECK(ev->now >= r->now);
	out->count = 0;
	r->out = out;
	r->now = ev->now;

	/* A leader that should have stepped down must not accept a request. The
	 * timeouts come after the event otherwise, because a message may have
	 * arrived in time although this thread was late. */
	if (is_request(ev)) {
		election_on_clock(r);
	}
	rc = on_event(r, ev);
	members_tell(r);
	election_on_clock(r);
	read_lease_hold_flush(r);
	read_lease_grant_on_clock(r);
	read_flush(r);
	replicate_flush(r);
	transfer_flush(r);
	early_commit_flush(r);
	commit_apply(r);
	save_seal(r);
	if (r->leader != leader && r->leader != 0) {
		divergence_on_new_leader(r);
	}
	role_tell(r, role, term, leader);

	r->out = nullptr;
	return rc;
}
