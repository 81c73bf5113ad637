/* SPDX-License-Identifier: Apache-2.0 */
/* leader_members.c - the leader's part of membership changes: requests, and
 * what it does by itself.
 *
 *   LM3  What a leader does by itself depends on the current situation, not on
 *        past events (tests/PITFALLS.md, 36). It leaves a committed joint
 *        configuration, binds an invited node that has connected to its
 *        invitation, marks members that ask for it, promotes learners that
 *        have caught up, and tells removed nodes that they are removed.
 *
 * Changes are made one after the other, each after the previous one is
 * committed. A request is answered when its change is in progress or refused. A
 * transfer is answered again if it fails. member_request.c has the other
 * half. */
#include <stdio.h>
#include <string.h>

#include "base/address.h"
#include "base/clock.h"
#include "base/log.h"
#include "raft/membership/configuration_steps.h"
#include "raft/node/node_internal.h"

/* --- Proposing ------------------------------------------------------------ */

static void log_members(const struct wire_config *c)
{
	CLEANUP(buffer_deinit) struct buffer text = {};

	for (size_t i = 0; i < c->count; i++) {
		buffer_printf(&text, " %s=%s%s", c->members[i].name,
			      config_standing_text(c->members[i].standing),
			      c->members[i].avoids_leading ? ",avoid-leading"
							   : "");
	}
	log_info("members change%s:%s level=%u%s", c->joint ? " jointly" : "",
		 buffer_text(&text), (unsigned)c->level,
		 c->held ? " held" : "");
}

static int propose(struct node *n, struct wire_config *draft)
{
	struct raft_members members;
	CLEANUP(buffer_deinit) struct buffer record = {};
	struct raft_event ev = {.kind = RAFT_EV_CHANGE};
	int rc;

	CHECK(config_valid(draft));
	if (!level_raise_admits(n, draft->level)) {
		return STATUS_NOT_READY;
	}
	encryption_complete(n, draft);
	config_members(draft, &members);
	wire_encode_config(&record, draft);
	n->scratch.change = entry_new(ENTRY_MEMBERS, record.data, record.size);
	ev.change.members = &members;
	ev.change.size = n->scratch.change->size;
	rc = driver_step(n, &ev);
	entry_unref(n->scratch.change);
	n->scratch.change = nullptr;
	if (rc == 0) {
		log_members(draft);
	}
	return rc;
}

/* Is an entry of this leader's own term committed? Until then, a change that an
 * earlier leader began and that is not in this log may still be committed by
 * another leader (tests/PITFALLS.md, 30). */
static bool has_committed(const struct node *n)
{
	return raft_term_at(n->core, n->raft.commit) == n->raft.term;
}

/* May a change be proposed now? A change may only be refused then as well.
 * Otherwise a refused change could still take effect (member_request.c,
 * MR1). */
static bool is_settled(const struct node *n)
{
	return node_leads(n) && has_committed(n) && n->configs.index > 0 &&
	       n->raft.members_committed && n->raft.transfer_target == 0;
}

/* Has this member answered the leader within an election timeout, and not
 * before `since`? */
static bool has_answered(const struct node *n, raft_id id, raft_ms since)
{
	struct raft_peer_status status;

	return id == n->identity.self ||
	       (raft_peer(n->core, id, &status) == 0 && status.heard != 0 &&
		status.heard >= since &&
		n->now - status.heard < n->options.core.election_ms);
}

static bool is_there(const struct node *n, raft_id id)
{
	return has_answered(n, id, 0);
}

/* Does the member need a snapshot that this leader will not send? */
static bool is_stranded(const struct node *n, raft_id id)
{
	struct raft_peer_status status;

	return id != n->identity.self && raft_peer(n->core, id, &status) == 0 &&
	       status.match < n->base && n->client->is_suspect != nullptr &&
	       n->client->is_suspect(n->context);
}

static bool is_waiting(const struct node *n, raft_id id)
{
	struct raft_peer_status status;

	return raft_peer(n->core, id, &status) == 0 && status.is_waiting;
}

/* Would a majority of the new voters accept entries? If not, nothing could be
 * committed any more, not even a change back. problem then says why. Answers
 * before `since` do not count: a voter may have been stopped just before a
 * request. */
static bool is_served(const struct node *n, const struct wire_config *draft,
		      raft_ms since, struct buffer *problem)
{
	const struct wire_member *stranded = nullptr, *waiting = nullptr;
	size_t voters = 0, there = 0, able = 0, sound = 0;

	for (size_t i = 0; i < draft->count; i++) {
		const struct wire_member *m = &draft->members[i];

		if (m->standing == WIRE_VOTER || m->standing == WIRE_INCOMING) {
			voters++;
			sound += n->client->lacks_state == nullptr ||
				 !n->client->lacks_state(n->context, m->id);
			there += has_answered(n, m->id, since);
			if (is_stranded(n, m->id)) {
				stranded = m;
			} else if (is_waiting(n, m->id)) {
				waiting = m;
			} else {
				able += has_answered(n, m->id, since);
			}
		}
	}
	if (voters > 0 && sound == 0) {
		buffer_printf(problem, "no voter with a sound database would "
				       "remain; see DAMAGE in man raftfs");
		return false;
	}
	if (2 * able > voters) {
		return true;
	}
	if (2 * there > voters && stranded != nullptr) {
		buffer_printf(problem,
			      "%s needs a snapshot and gets none while the "
			      "replicas differ, so the cluster would lose its "
			      "quorum: remove %s first",
			      stranded->name, stranded->name);
		return false;
	}
	if (2 * there > voters && waiting != nullptr) {
		buffer_printf(
			problem,
			"%s still waits for a missing voter, so the "
			"cluster would lose its quorum: try again in a minute",
			waiting->name);
		return false;
	}
	buffer_printf(problem,
		      "only %zu of the %zu voters of the new configuration "
		      "answer, so the cluster would lose its quorum",
		      there, voters);
	return false;
}

/* --- The leader by itself ------------------------------------------------- */

/* Return a copy of the configuration in force, to be changed. It is copied only
 * when needed, because a leader checks each iteration and seldom has anything
 * to change. */
static struct wire_config *draft_of(struct node *n, bool *begun)
{
	if (!*begun) {
		n->scratch.draft = n->configs.now;
		*begun = true;
	}
	return &n->scratch.draft;
}

/* Is p connected under an invited name, and is an address known for it? Its
 * invitation must have been checked against the configuration in force. */
static bool is_invited(const struct node *n, const struct peer *p)
{
	const struct wire_member *m;

	if (!p->is_nonmember || p->in == nullptr ||
	    p->in->trust.serial != n->configs.now.serial) {
		return false;
	}
	m = config_invited(&n->configs.now, p->member.name);
	return m != nullptr &&
	       (m->address[0] != 0 || address_is_callable(p->member.address));
}

/* Bind invited nodes that have connected to their invitation. The connection of
 * a former member may still look open after its machine is gone. So that node
 * must connect again first. */
static bool bind_callers(struct node *n, bool *begun)
{
	bool changed = false;

	for (size_t i = 0; i < n->links.peer_count; i++) {
		const struct peer *p = n->links.peers[i];
		const char *name = p->member.name;

		if (!is_invited(n, p)) {
			continue;
		}
		if (p->stale) {
			conn_close(p->in, STATUS_ENDED, "it is to call again");
		} else if (config_bind(draft_of(n, begun), name,
				       p->member.id) == 0) {
			changed = true;
		}
	}
	return changed;
}

static struct catch_up_round *round_of(struct node *n, raft_id id)
{
	struct catch_up_round *free = nullptr;

	for (size_t i = 0; i < LIMIT_PEERS; i++) {
		struct catch_up_round *c = &n->leader.catch_up_round[i];

		if (c->id == id) {
			return c;
		}
		if (free == nullptr &&
		    config_of(&n->configs.now, c->id) == nullptr) {
			free = c; /* its learner is no longer a member */
		}
	}
	CHECK(free != nullptr); /* there are at most LIMIT_PEERS members */
	*free = (struct catch_up_round){.id = id};
	return free;
}

/* Has the learner caught up? This is decided in rounds (Raft thesis, section
 * 4.2.1): a round ends when the learner has everything that was in the log when
 * it began. If a round takes no longer than an election timeout, the learner
 * would not delay the others as a voter. A call begins a round if none is in
 * progress, and ends one that is complete. */
static bool has_caught_up(struct node *n, raft_id id)
{
	struct catch_up_round *c = round_of(n, id);
	struct peer *p = peers_by_id(n, id);
	struct raft_peer_status status;
	bool quick;

	if (p == nullptr || peer_link(p) == 0 ||
	    raft_peer(n->core, id, &status) != 0) {
		c->target = 0;
		c->caught_up = 0;
		return false;
	}
	if (c->term != n->raft.term) {
		*c = (struct catch_up_round){.id = id, .term = n->raft.term};
	}
	if (c->target == 0) {
		c->target = n->raft.last;
		c->began = n->now;
	}
	if (status.match < c->target) {
		return false;
	}
	quick = n->now - c->began <= n->options.core.election_ms;
	c->target = 0;
	return quick;
}

/* Under steady writes a distant voter always lacks some entries, so their number
 * does not tell whether it could take over. Its rounds do. */
static void follow_voters(struct node *n)
{
	const struct wire_config *now = &n->configs.now;

	for (size_t i = 0; i < now->count; i++) {
		const struct wire_member *m = &now->members[i];

		if (config_votes_new(m) && has_caught_up(n, m->id)) {
			round_of(n, m->id)->caught_up = n->now;
		}
	}
}

bool leader_members_keeps_up(const struct node *n, raft_id id)
{
	struct raft_peer_status status;

	for (size_t i = 0; i < LIMIT_PEERS; i++) {
		const struct catch_up_round *c = &n->leader.catch_up_round[i];

		if (c->id == id) {
			return c->caught_up != 0 && c->term == n->raft.term &&
			       n->now - c->caught_up <=
				       n->options.core.election_ms &&
			       raft_peer(n->core, id, &status) == 0 &&
			       !status.learner && !status.repairing &&
			       is_there(n, id);
		}
	}
	return false;
}

static bool promote_learners(struct node *n, bool *begun)
{
	const struct wire_config *now = &n->configs.now;
	CLEANUP(buffer_deinit) struct buffer problem = {};
	bool changed = false;

	for (size_t i = 0; i < now->count; i++) {
		const struct wire_member *m = &now->members[i];

		if (m->standing == WIRE_LEARNER && !m->stay &&
		    has_caught_up(n, m->id) &&
		    config_promote(draft_of(n, begun), m->id) == 0) {
			changed = true;
		}
	}
	return changed && is_served(n, &n->scratch.draft, 0, &problem);
}

/* Tell removed nodes that they are removed, so that they exit instead of trying
 * to connect forever. Their own log may not show it. A leader whose refusal is
 * final has the newest configuration (admission.h, AD3). */
static void dismiss(struct node *n)
{
	for (size_t i = n->links.peer_count; i > 0; i--) {
		struct peer *p = n->links.peers[i - 1];
		struct conn *conn = peer_send_conn(p);
		struct wire_hello hello;

		if (!p->is_nonmember || conn == nullptr ||
		    config_invited(&n->configs.now, p->member.name) !=
			    nullptr ||
		    !refuse_may_be_final(n)) {
			continue;
		}
		hello = (struct wire_hello){.id = p->member.id};
		name_copy(hello.name, sizeof hello.name, p->member.name);
		name_copy(hello.address, sizeof hello.address,
			  p->member.address);
		refuse_send_denial(n, conn, &hello, WIRE_DENIED_REMOVED);
		peer_disconnect(p, "no member any more");
	}
}

/* --- Requests to the leader ----------------------------------------------- */

static void answer(struct node *n, raft_id to, const struct wire_change *change,
		   int status, const char *text)
{
	struct wire_changed changed = {
		.ticket = change->ticket,
		.status = status,
		.asked = change->asked,
		.index = status == 0 ? n->configs.index : 0,
	};
	struct peer *p = peers_by_id(n, to);
	struct conn *conn = p != nullptr ? peer_send_conn(p) : nullptr;
	size_t start;

	(void)snprintf(changed.text, sizeof changed.text, "%s", text);
	if (to == n->identity.self) {
		member_request_answered(n, &changed);
	} else if (conn != nullptr) {
		wire_encode_changed(conn_frame(conn, &start), &changed);
		conn_send(conn, start, WIRE_CHANGED);
	}
}

static struct leader_request *asked_before(struct node *n, raft_id from,
					   uint64_t ticket)
{
	for (size_t i = 0; i < n->leader.asked_count; i++) {
		struct leader_request *a = &n->leader.asked[i];

		if (a->from == from && a->change.ticket == ticket) {
			return a;
		}
	}
	return nullptr;
}

void leader_members_asked(struct node *n, raft_id from,
			  const struct wire_change *change)
{
	struct leader_request *a = asked_before(n, from, change->ticket);

	if (!node_leads(n)) {
		answer(n, from, change, STATUS_NOT_LEADER, "");
		return;
	}
	/* The request came again over another link. It is carried out once, or
	 * refused (member_request.c, MR1). */
	if (a != nullptr) {
		a->change = *change;
		a->until = clock_ms() + ASKED_MS;
		return;
	}
	if (n->leader.asked_count == CHANGES_ASKED_MAX) {
		answer(n, from, change, STATUS_FULL,
		       "too many changes are in progress");
		return;
	}
	n->leader.asked[n->leader.asked_count++] = (struct leader_request){
		.from = from,
		.change = *change,
		.began = clock_ms(),
		.until = clock_ms() + ASKED_MS,
	};
	n->loop.dirty = true;
}

void leader_members_forget(struct node *n, raft_id from)
{
	size_t kept = 0;

	for (size_t i = 0; i < n->leader.asked_count; i++) {
		if (n->leader.asked[i].from != from) {
			n->leader.asked[kept++] = n->leader.asked[i];
		}
	}
	n->leader.asked_count = kept;
	if (n->leader.requested_transfer.from == from) {
		n->leader.requested_transfer = (struct requested_transfer){};
	}
}

static void transfer_text(int rc, const char *name, struct buffer *out)
{
	if (rc == STATUS_NOT_FOUND && name[0] != 0) {
		buffer_printf(out, "%s is not a voter that could lead", name);
	} else if (rc == STATUS_NOT_FOUND) {
		buffer_printf(out, "there is no other voter");
	}
}

/* Silent members get two election timeouts to answer, because a new leader has
 * heard from nobody yet, and a slow member is not gone. */
static int refuse_unserved(const struct node *n, const struct leader_request *a)
{
	return n->now < a->began + 2 * (raft_ms)n->options.core.election_ms
		       ? STATUS_PENDING
		       : STATUS_INVALID;
}

/* Is this member silent, but otherwise fit for the request? An unfit one is
 * refused for that reason instead. */
static bool is_silent(const struct node *n, const struct wire_member *m,
		      enum wire_standing standing)
{
	return m != nullptr && m->id != 0 && m->standing == standing &&
	       !is_there(n, m->id);
}

/* Did this member answer the leader before and has stopped? Then there is no
 * need to wait for it. */
static bool has_gone(const struct node *n, raft_id id)
{
	struct raft_peer_status status;

	return raft_peer(n->core, id, &status) == 0 && status.heard != 0 &&
	       n->now - status.heard > 2 * (raft_ms)n->options.core.election_ms;
}

static void describe_why(struct node *n, raft_id id, struct buffer *problem)
{
	const struct peer *p = peers_by_id(n, id);

	if (p != nullptr && p->problem[0] != 0) {
		buffer_printf(problem, ": %s", p->problem);
	}
}

/* Refuse the request, because the member is silent. */
static int refuse_silent(struct node *n, const struct leader_request *a,
			 const struct wire_member *m, struct buffer *problem)
{
	buffer_printf(problem, "%s does not answer", m->name);
	describe_why(n, m->id, problem);
	if (m->standing == WIRE_LEARNER && !m->stay) {
		buffer_printf(problem, "; it will be a voter as soon as it has "
				       "caught up");
	}
	return has_gone(n, m->id) ? STATUS_INVALID : refuse_unserved(n, a);
}

/* If a transfer has ended and this node still leads, report its failure to the
 * node that asked. Otherwise that node asks the new leader, or has got what it
 * wanted. */
static void settle_transfer(struct node *n)
{
	const struct requested_transfer *h = &n->leader.requested_transfer;
	CLEANUP(buffer_deinit) struct buffer problem = {};

	if (h->target == 0 || n->raft.transfer_target != 0) {
		return;
	}
	if (h->term == n->raft.term) {
		buffer_printf(&problem, "%s did not take over in time",
			      peers_name_of(n, h->target));
		describe_why(n, h->target, &problem);
		answer(n, h->from, &h->change, STATUS_UNKNOWN,
		       buffer_text(&problem));
	}
	n->leader.requested_transfer = (struct requested_transfer){};
}

/* STATUS_NOT_READY and STATUS_PENDING mean: try again later. */
static int perform_transfer(struct node *n, const struct leader_request *a,
			    struct buffer *problem)
{
	const struct wire_change *change = &a->change;
	const struct wire_member *m =
		config_named(&n->configs.now, change->name);
	struct raft_event ev = {.kind = RAFT_EV_TRANSFER};
	int rc;

	if (change->name[0] != 0 && m == nullptr) {
		buffer_printf(problem, "there is no member %s", change->name);
		return STATUS_NOT_FOUND;
	}
	if (m != nullptr && m->id == n->identity.self) {
		return 0; /* it leads already */
	}
	if (is_silent(n, m, WIRE_VOTER)) {
		return refuse_silent(n, a, m, problem);
	}
	ev.transfer.target = m != nullptr ? m->id : 0;
	rc = m != nullptr && m->id == 0 ? STATUS_NOT_FOUND
					: driver_step(n, &ev);
	transfer_text(rc, change->name, problem);
	if (rc == 0) {
		election_events_on_transfer(n, "requested with raftfsctl");
		n->leader.requested_transfer = (struct requested_transfer){
			.from = a->from,
			.change = *change,
			.target = n->raft.transfer_target,
			.term = n->raft.term,
		};
	}
	return rc;
}

/* A node cannot be replaced under its own name while it runs, because there
 * would be two of it. A message counts as a sign that it runs only some time
 * after the request. An earlier one may have been sent just before the node
 * exited. */
static int refuse_running(struct node *n, const struct leader_request *a,
			  struct buffer *problem)
{
	const struct wire_change *change = &a->change;
	const struct wire_config *now = &n->configs.now;

	for (size_t i = 0; i < now->count; i++) {
		const struct wire_member *m = &now->members[i];

		if (change->kind != MEMBER_REPLACE || m->id == 0 ||
		    strcmp(change->old, change->name) != 0 ||
		    strcmp(change->name, m->name) != 0 ||
		    !node_status_hears(n, m)) {
			continue;
		}
		if (m->id != n->identity.self &&
		    peers_by_id(n, m->id)->heard < a->began + SWEEP_MS) {
			return STATUS_PENDING;
		}
		buffer_printf(problem,
			      "%s is running and answers, so it needs no "
			      "replacement; to give it up all the same, stop "
			      "it first, or "
			      "remove it",
			      m->name);
		return STATUS_BUSY;
	}
	return 0;
}

/* Whoever invites a member that does not answer may want to bring it back. */
static void advise_on_existing(struct node *n, const struct wire_change *change,
			       const struct wire_member *m,
			       struct buffer *problem)
{
	if ((change->kind == MEMBER_INVITE || change->kind == MEMBER_ADD) &&
	    m != nullptr && m->id != 0 && !node_status_hears(n, m)) {
		buffer_printf(problem,
			      ", but does not answer; only if its data is "
			      "lost: raftfsctl member replace %s",
			      m->name);
	}
}

/* The leader dates an invitation, because the node that asks may be far behind. */
static int change_draft(struct node *n, struct wire_change change,
			struct buffer *problem)
{
	if (wire_change_is_of_level(&change)) {
		return level_raise_change(n, &change, &n->scratch.draft,
					  problem);
	}
	if (change.invitation.expires_s != 0) {
		change.invitation.made_ns = member_request_time(n).cluster_ns;
	}
	return config_change(&n->scratch.draft, &change, problem);
}

static int perform(struct node *n, const struct leader_request *a,
		   struct buffer *problem)
{
	const struct wire_change *change = &a->change;
	const struct wire_config *now = &n->configs.now;
	const struct wire_member *m;
	int rc;

	if (change->kind == MEMBER_TRANSFER) {
		rc = marks_check(n, change, problem);
		return rc != 0 ? rc : perform_transfer(n, a, problem);
	}
	if (!is_settled(n) || now->joint) {
		return STATUS_PENDING;
	}
	if (change->asked > 0 && config_shows(now, change)) {
		return 0; /* a repeated request is already done (member_request.c, MR2) */
	}
	rc = marks_check(n, change, problem);
	if (rc != 0) {
		return rc;
	}
	m = config_named(now, change->name);
	if (change->kind == MEMBER_PROMOTE && is_silent(n, m, WIRE_LEARNER)) {
		return refuse_silent(n, a, m, problem);
	}
	memcpy(&n->scratch.draft, now, sizeof *now); /* with its padding */
	rc = change_draft(n, *change, problem);
	if (rc == 0) {
		rc = refuse_running(n, a, problem);
	} else if (rc == STATUS_EXISTS) {
		advise_on_existing(n, change, m, problem);
	}
	/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison) */
	if (rc != 0 || memcmp(&n->scratch.draft, now, sizeof *now) == 0) {
		return rc;
	}
	if (n->scratch.draft.joint &&
	    !is_served(n, &n->scratch.draft, a->began, problem)) {
		return refuse_unserved(n, a);
	}
	rc = propose(n, &n->scratch.draft);
	return rc == STATUS_NOT_READY ? STATUS_PENDING : rc;
}

/* Return the reason why a request could not be carried out in time. */
static const char *pending_text(const struct node *n)
{
	return has_committed(n) ? "another change is in progress"
				: "nothing is committed under this leader yet";
}

/* Try to carry out the oldest request. The others wait for it. */
static void perform_oldest(struct node *n)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	struct leader_request first;
	int rc;

	if (n->leader.asked_count == 0) {
		return;
	}
	first = n->leader.asked[0];
	rc = perform(n, &first, &problem);
	if (rc == STATUS_NOT_READY) {
		rc = STATUS_PENDING;
	}
	if (rc != STATUS_PENDING || n->now >= first.until) {
		n->leader.asked_count--;
		memmove(n->leader.asked, n->leader.asked + 1,
			n->leader.asked_count * sizeof n->leader.asked[0]);
		answer(n, first.from, &first.change, rc,
		       rc == STATUS_PENDING ? pending_text(n)
					    : buffer_text(&problem));
		n->loop.dirty = true;
	}
}

static void do_due(struct node *n)
{
	bool begun = false;

	if (n->raft.leave_due) {
		config_leave(draft_of(n, &begun));
		(void)propose(n, &n->scratch.draft);
		return;
	}
	perform_oldest(n);
	if (!is_settled(n)) {
		return;
	}
	dismiss(n);
	if (!n->configs.now.joint &&
	    (bind_callers(n, &begun) || marks_due(n, &n->scratch.draft) ||
	     promote_learners(n, &begun) ||
	     encryption_due(n, &n->scratch.draft) ||
	     level_raise_due(n, &n->scratch.draft))) {
		(void)propose(n, &n->scratch.draft);
	}
}

/* --- Each iteration ------------------------------------------------------- */

void leader_members_iterate(struct node *n)
{
	if (node_leads(n)) {
		if (config_has_marks(&n->configs.now)) {
			follow_voters(n);
		}
		settle_transfer(n);
		do_due(n);
	} else {
		n->leader.requested_transfer.target = 0;
	}
	while (!node_leads(n) && n->leader.asked_count > 0) {
		const struct leader_request *a =
			&n->leader.asked[--n->leader.asked_count];

		answer(n, a->from, &a->change, STATUS_NOT_LEADER, "");
	}
}

raft_ms leader_members_due(const struct node *n)
{
	raft_ms due = UINT64_MAX;

	for (size_t i = 0; i < n->leader.asked_count; i++) {
		due = n->leader.asked[i].until < due ? n->leader.asked[i].until
						     : due;
	}
	return due;
}
