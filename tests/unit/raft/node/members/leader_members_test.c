/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: a leader refuses an impossible membership change as soon as it can
 * tell, and gives the requester the reason. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "raft/transport/wire.h"
#include "tests/lib/fakes/caller.h"
#include "tests/lib/fakes/scaled_clock.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

/* --- Learners ------------------------------------------------------------- */

static bool is_silent(const struct node_status *status, uint64_t member)
{
	return clock_ms() - status->members[member].heard > FIXTURE_ELECTION_MS;
}

/* The refusal has no effect: the learner is not promoted when it returns. */
NODES_TEST(a_learner_that_is_down_is_not_promoted, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_LEARNER(fixture);
	struct fixture_node *k = &fixture->nodes[1];

	fixture_stop(k);
	assert_true(fixture_await_status(leader, is_silent, 1));
	assert_int_equal(fixture_change(leader, MEMBER_PROMOTE, "n2", nullptr,
					nullptr, false),
			 STATUS_INVALID);
	assert_non_null(strstr(leader->change_text, "n2 does not answer: "));
	assert_null(strstr(leader->change_text, "will be"));

	fixture_start(k);
	fixture_propose(k, 0, 10, 100);
	assert_all_have(fixture, 10);
	assert_true(fixture_await_members(k, "n1:voter n2:learner"));
	assert_int_equal(fixture_change(k, MEMBER_PROMOTE, "n2", nullptr,
					nullptr, false),
			 0);
	assert_true(fixture_await_members(k, "n1:voter n2:voter"));
}

/* --- Binding a name ------------------------------------------------------- */

/* The node's machine has vanished, but its connection to the leader looks
 * open. */
NODES_TEST(a_name_is_not_bound_to_a_disconnected_node, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct fixture_node *leader;
	int fd;

	GIVEN_CLUSTER(fixture);
	fixture_stop(k);
	leader = fixture_leader(fixture);
	fd = caller_links(k, leader);
	assert_int_equal(fixture_change(leader, MEMBER_REMOVE, "n3", nullptr,
					nullptr, false),
			 0);
	assert_int_equal(fixture_change(leader, MEMBER_ADD, "n3", nullptr,
					k->address, false),
			 0);
	assert_true(caller_is_closed(fd)); /* and no node reconnects */

	fixture_wipe(k);
	k->join = leader->address;
	fixture_start(k);
	assert_true(fixture_await_members(k, "n1:voter n2:voter n3:voter"));
}

/* --- Handing over --------------------------------------------------------- */

/* Count real answers only. A new leader assumes for a while that all voters are
 * alive. */
static bool hears(const struct node_status *status, uint64_t voters)
{
	uint64_t answered = 0;

	for (size_t i = 0; i < status->member_count; i++) {
		answered += status->members[i].match > 0 ? 1 : 0;
	}
	return status->raft.role == RAFT_LEADER &&
	       status->raft.voters_heard == voters && answered >= voters;
}

static void assert_transfer_is_refused(struct fixture_node *leader,
				       const struct fixture_node *silent)
{
	assert_int_equal(fixture_change(leader, MEMBER_TRANSFER, silent->name,
					nullptr, nullptr, false),
			 STATUS_INVALID);
	assert_non_null(strstr(leader->change_text, "does not answer: "));
}

/* The leader would accept no proposals during the futile transfer. */
NODES_TEST(leadership_does_not_go_to_a_silent_voter, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *silent = other_than(fixture, leader);

	assert_true(fixture_await_status(leader, hears, 3));
	fixture_stop(silent);
	assert_true(fixture_await_status(leader, hears, 2));
	assert_transfer_is_refused(leader, silent);

	/* The leader does not wait for that voter a second time. */
	scaled_clock_set_speed(0);
	assert_transfer_is_refused(leader, silent);
	scaled_clock_set_speed(1);
	assert_ptr_equal(fixture_leader(fixture), leader);
}

/* The target was heard a moment ago, so the transfer begins and then fails. */
NODES_TEST(a_failed_transfer_is_reported_to_the_requester, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *gone = other_than(fixture, leader);
	struct fixture_node *by = &fixture->nodes[2] == leader
					  ? &fixture->nodes[1]
					  : &fixture->nodes[2];

	assert_true(fixture_await_status(leader, hears, 3));
	fixture_stop(gone);
	fixture_propose(leader, 0, 10, 100); /* the stopped node lacks these */
	assert_int_not_equal(fixture_change(by, MEMBER_TRANSFER, gone->name,
					    nullptr, nullptr, false),
			     0);
	/* A request that has merely expired does not name the target. */
	assert_non_null(strstr(by->change_text, gone->name));
	assert_ptr_equal(fixture_leader(fixture), leader);
	fixture_propose(by, 10, 10, 100);
	assert_true(fixture_await(leader, 20));
}

/* --- A majority that answers ---------------------------------------------- */

/* If only n1 and a silent n2 remained, nothing could be committed. n2 gets two
 * election timeouts to answer, because a new leader has heard from no node. */
NODES_TEST(a_removal_that_leaves_a_silent_majority_is_refused, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *silent = other_than(fixture, leader);
	struct fixture_node *alive =
		&fixture->nodes[2] == leader || &fixture->nodes[2] == silent
			? &fixture->nodes[1]
			: &fixture->nodes[2];
	raft_ms asked;

	assert_true(fixture_await_status(leader, hears, 3));
	fixture_stop(silent);
	assert_true(fixture_await_status(leader, hears, 2));

	asked = clock_ms();
	assert_int_equal(fixture_change(leader, MEMBER_REMOVE, alive->name,
					nullptr, nullptr, false),
			 STATUS_INVALID);
	assert_non_null(strstr(leader->change_text, "1 of the 2 voters"));
	assert_true(clock_ms() - asked >= 2 * (raft_ms)fixture->election_ms);
	assert_int_equal(fixture_change(leader, MEMBER_REMOVE, silent->name,
					nullptr, nullptr, false),
			 0);

	fixture_propose(alive, 0, 100, 100);
	assert_true(fixture_await(alive, 100));
	assert_true(fixture_await(leader, 100));
}

/* --- Repeated requests ---------------------------------------------------- */

static struct wire_message message;

/* Stop n3 and wait until the leader has noticed. The test then plays n3. */
static struct fixture_node *GIVEN_N3_BY_HAND(struct fixture *fixture)
{
	struct fixture_node *leader;

	/* At times the leader needs the test for its quorum. The test is silent
	 * while a removal is postponed, which takes two election timeouts and
	 * not the whole timeout of a call. */
	fixture->election_ms = 1000;
	leader = GIVEN_CLUSTER(fixture);
	assert_true(fixture_await_status(leader, hears, 3));
	fixture_stop(&fixture->nodes[2]);
	leader = fixture_leader(fixture);
	assert_true(fixture_await_status(leader, hears, 2));
	return leader;
}

/* Connect to a node as n3 in its start number `boot`. */
static int GIVEN_CALL(struct fixture *fixture, struct fixture_node *to,
		      uint64_t boot)
{
	struct buffer hello = {};
	int fd = caller_dial(to);

	caller_hello_of(&fixture->nodes[2], to, boot, 0, &hello);
	caller_say(fd, buffer_bytes(&hello));
	buffer_deinit(&hello);
	return fd;
}

/* Accept the connection of a node to n3. */
static struct caller_ear given_accepted_call(struct fixture *fixture,
					     struct fixture_node *of)
{
	struct buffer hello = {};
	struct caller_ear ear;

	caller_hello(&fixture->nodes[2], of, &hello);
	ear = caller_called_by(&fixture->nodes[2], of, buffer_bytes(&hello));
	buffer_deinit(&hello);
	return ear;
}

static void ask_to_remove(int fd, uint64_t number, uint64_t ticket,
			  uint32_t asked, const char *name)
{
	struct wire_change change = {
		.ticket = ticket, .kind = MEMBER_REMOVE, .asked = asked};
	struct buffer body = {};

	strcpy(change.name, name);
	wire_encode_change(&body, &change);
	caller_say_frame(fd, &number, WIRE_CHANGE, &body);
}

static const struct wire_changed *hear_answer(struct caller_ear *ear)
{
	struct bytes body;

	assert_true(caller_hears(ear, WIRE_CHANGED, &body));
	assert_int_equal(wire_decode(body, WIRE_CHANGED, &message), 0);
	return &message.changed;
}

/* member_request.c, MR1: otherwise one copy of the request could be refused,
 * and the other carried out a moment later. */
NODES_TEST(a_repeated_request_is_answered_once, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_N3_BY_HAND(fixture);
	const char *other = other_than(fixture, leader)->name;
	int fd = GIVEN_CALL(fixture, leader, 1);
	struct caller_ear ear = given_accepted_call(fixture, leader);

	ask_to_remove(fd, 1, 5, 0, other);
	ask_to_remove(fd, 2, 5, 1, other);

	assert_int_equal(hear_answer(&ear)->ticket, 5);
	assert_int_equal(message.changed.status, STATUS_INVALID);
	assert_int_equal(message.changed.asked, 1);

	ask_to_remove(fd, 3, 6, 0, "n9");

	assert_int_equal(hear_answer(&ear)->ticket, 6);
	caller_ends(&ear);
	close(fd);
}

/* Two runs of a node may use the same tickets. */
NODES_TEST(requests_from_before_a_restart_are_forgotten, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_N3_BY_HAND(fixture);
	int old = GIVEN_CALL(fixture, leader, 1);
	struct caller_ear ear = given_accepted_call(fixture, leader);
	int fd;

	ask_to_remove(old, 1, 5, 0, other_than(fixture, leader)->name);
	fd = GIVEN_CALL(fixture, leader, 2);
	ask_to_remove(fd, 1, 6, 0, "n9");

	assert_int_equal(hear_answer(&ear)->ticket, 6);
	assert_true(caller_is_closed(old));
	caller_ends(&ear);
	close(fd);
}

/* Let k request its own removal. Its later proposals arrive after the
 * request. */
static uint64_t GIVEN_ASKED(struct fixture_node *k)
{
	uint64_t ticket = fixture_change_begin(k, MEMBER_REMOVE, k->name,
					       nullptr, nullptr, false);

	fixture_propose(k, 0, 10, 100);
	assert_true(fixture_await(k, 10));
	return ticket;
}

NODES_TEST(an_answer_to_an_earlier_question_is_not_taken, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_N3_BY_HAND(fixture);
	struct fixture_node *k = other_than(fixture, leader);
	struct wire_changed changed = {.status = STATUS_INVALID, .asked = 7};
	int fd = GIVEN_CALL(fixture, k, 1);
	struct buffer body = {};
	uint64_t number = 1;

	changed.ticket = GIVEN_ASKED(k);
	strcpy(changed.text, "of another time");
	wire_encode_changed(&body, &changed);
	caller_say_frame(fd, &number, WIRE_CHANGED, &body);

	assert_int_equal(fixture_change_end(k), STATUS_INVALID);
	assert_non_null(strstr(k->change_text, "only 1 of the 2 voters"));
	close(fd);
}

/* member_request.c, MR1: a lagging node may have an outdated configuration in
 * which the change appears to be done. */
NODES_TEST(an_earlier_configuration_does_not_complete_a_change, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_N3_BY_HAND(fixture);
	struct fixture_node *k = other_than(fixture, leader);
	struct wire_changed changed = {.index = 1000000};
	raft_ms asked = clock_ms();
	int fd = GIVEN_CALL(fixture, k, 1);
	struct buffer body = {};
	uint64_t number = 1;

	fixture_change_begin(leader, MEMBER_REMOVE, k->name, nullptr, nullptr,
			     false);
	fixture_propose(leader, 0, 10, 100); /* these follow the request */
	assert_true(fixture_await(leader, 10));
	changed.ticket = fixture_change_begin(k, MEMBER_ADDRESS, "n3", nullptr,
					      fixture->nodes[2].address, false);
	fixture_propose(k, 10, 10, 100);
	assert_true(fixture_await(k, 20));
	wire_encode_changed(&body, &changed);
	caller_say_frame(fd, &number, WIRE_CHANGED, &body);

	assert_int_equal(fixture_change_end(k),
			 0); /* the leader's own answer */
	assert_true(clock_ms() - asked >= 2 * (raft_ms)fixture->election_ms);
	assert_int_equal(fixture_change_end(leader),
			 STATUS_INVALID); /* first */
	close(fd);
}

/* --- A leader of which nothing is committed yet --------------------------- */

/* The test plays an n3 whose disk has stalled. It votes and receives entries,
 * but has saved none after the index `saved`. */
struct stalled {
	int fd;
	uint64_t number;
	struct caller_ear ear;
	raft_index saved;
};

/* Wait for a message of the Raft core. */
static const struct raft_msg *hear_core(struct stalled *s)
{
	struct bytes body;

	assert_true(caller_hears(&s->ear, WIRE_CORE, &body));
	assert_int_equal(wire_decode(body, WIRE_CORE, &message), 0);
	return &message.core;
}

/* Send a positive reply to the last message. */
static void say_core(struct stalled *s)
{
	const struct raft_msg *m = &message.core;
	struct raft_msg reply = {.from = m->to, .to = m->from, .term = m->term};
	struct buffer body = {};

	switch (m->kind) {
	case RAFT_PREVOTE:
		reply.kind = RAFT_PREVOTE_REPLY;
		break;
	case RAFT_VOTE:
		reply.kind = RAFT_VOTE_REPLY;
		break;
	default:
		assert_int_equal(m->kind, RAFT_APPEND);
		reply.kind = RAFT_APPEND_REPLY;
		reply.pos.index = m->last < s->saved ? m->last : s->saved;
		reply.last = m->last;
		reply.round = m->round;
	}
	wire_encode_core(&body, &reply, nullptr, 0, nullptr);
	caller_say_frame(s->fd, &s->number, WIRE_CORE, &body);
}

/* The vote of n3 elects a new leader. The stalled disk of n3 keeps that
 * leader's first entry from being committed. */
static struct stalled GIVEN_NEW_LEADER(struct fixture *fixture) {
	struct fixture_node *old = GIVEN_N3_BY_HAND(fixture);
	struct fixture_node *k = other_than(fixture, old);
	struct stalled s = {.fd = GIVEN_CALL(fixture, k, 1), .number = 1};

	s.ear = given_accepted_call(fixture, k);
	fixture_stop(old);
	while (hear_core(&s)->kind != RAFT_APPEND) {
		say_core(&s);
	}
	s.saved = message.core.pos.index;
	say_core(&s);
	return s;
}

/* member_request.c, MR1: an earlier leader may have put the change into other
 * logs, where it can still be committed. The new leader cannot rule that out
 * until it has committed an entry. */
NODES_TEST(a_new_leader_refuses_nothing_before_its_first_commit, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct stalled n3 = GIVEN_NEW_LEADER(fixture);

	ask_to_remove(n3.fd, n3.number++, 5, 0, "n9");
	ask_to_remove(n3.fd, n3.number++, 6, 1, "n9");
	for (int heartbeat = 0; heartbeat < 5; heartbeat++) {
		/* This skips a premature answer, so the check below would
		 * fail. */
		hear_core(&n3);
		say_core(&n3);
	}
	n3.saved = UINT64_MAX;
	hear_core(&n3);
	say_core(&n3);

	assert_int_equal(hear_answer(&n3.ear)->ticket, 5);
	assert_int_equal(message.changed.status, STATUS_NOT_FOUND);
	assert_int_equal(hear_answer(&n3.ear)->ticket, 6);
	assert_int_equal(message.changed.status, 0);
	caller_ends(&n3.ear);
	close(n3.fd);
}
