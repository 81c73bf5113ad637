/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the step log prints each event and each action as one line. */
#include <stddef.h>
#include <stdint.h>

#include "raft/node/step_log.h"
#include "tests/lib/unit.h"

static void assert_event(const struct raft_event *ev, const char *text)
{
	struct buffer out = {};

	step_log_event(&out, ev);
	assert_string_equal(buffer_text(&out), text);
	buffer_deinit(&out);
}

static void assert_action(const struct raft_action *action, const char *text)
{
	struct buffer out = {};

	step_log_action(&out, action);
	assert_string_equal(buffer_text(&out), text);
	buffer_deinit(&out);
}

TEST(events_read_as_lines)
{
	struct raft_event clock = {.kind = RAFT_EV_CLOCK, .now = 7};
	struct raft_event propose = {
		.kind = RAFT_EV_PROPOSE, .now = 7, .propose.count = 3};
	struct raft_event read = {
		.kind = RAFT_EV_READ, .now = 7, .read = {9, true}};
	struct raft_event saved = {
		.kind = RAFT_EV_SAVED, .now = 7, .saved.seq = 4};
	struct raft_event applied = {
		.kind = RAFT_EV_APPLIED, .now = 7, .applied.index = 4};
	struct raft_event link = {.kind = RAFT_EV_LINK,
				  .now = 7,
				  .link = {.peer = 0x12345, .up = true}};
	struct raft_event compacted = {
		.kind = RAFT_EV_COMPACTED, .now = 7, .compacted = {5, 2}};

	assert_event(&clock, "7 clock");
	assert_event(&propose, "7 propose count=3");
	assert_event(&read, "7 read ticket=9 lease");
	assert_event(&saved, "7 saved seq=4");
	assert_event(&applied, "7 applied index=4");
	assert_event(&link, "7 link 2345 up");
	assert_event(&compacted, "7 compacted index=5 term=2");
}

TEST(a_message_shows_all_its_fields)
{
	struct raft_event ev = {
		.kind = RAFT_EV_RECV,
		.now = 7,
		.recv.msg = {.kind = RAFT_APPEND,
			     .from = 0xa1,
			     .to = 0xb2,
			     .term = 3,
			     .pos = {2, 5},
			     .last = 6,
			     .commit = 4,
			     .settled = 1,
			     .round = 8,
			     .reject = true},
	};

	assert_event(&ev, "7 recv append 00a1->00b2 term=3 pos=5/2 last=6 "
			  "commit=4 settled=1 round=8 reject");
}

TEST(actions_read_as_lines)
{
	struct raft_action save = {
		.kind = RAFT_DO_SAVE,
		.save = {.seq = 3, .hard = {2, 0xa1}, .keep = 4, .last = 6},
	};
	struct raft_action apply = {
		.kind = RAFT_DO_APPLY, .after = 3, .apply = {5, 6}};
	struct raft_action read = {.kind = RAFT_DO_READ, .read = {9, 6, 0}};
	struct raft_action role = {
		.kind = RAFT_DO_ROLE,
		.role = {RAFT_LEADER, 2, 0xa1, RAFT_BECAUSE_VOTE_WON},
	};

	assert_action(&save,
		      "save seq=3 term=2 vote=00a1 keep=4 last=6 commit=0");
	assert_action(&apply, "after 3: apply 5..6");
	assert_action(&read, "read ticket=9 index=6 status=0");
	assert_action(&role, "role leader term=2 leader=00a1 reason=vote won");
}

TEST(snapshots_members_and_leases_read_as_lines)
{
	static const struct raft_members members = {
		.voter_count = 3, .outgoing_count = 2, .learner_count = 1};
	const struct raft_pos pos = {.term = 2, .index = 5};
	const struct raft_event events[] = {
		{.kind = RAFT_EV_CHANGE, .change.members = &members},
		{.kind = RAFT_EV_SNAP_SENT,
		 .snap_sent = {.peer = 1, .index = 5}},
		{.kind = RAFT_EV_SNAP_RECEIVED,
		 .snap_received = {.from = 1, .term = 3, .pos = pos}},
		{.kind = RAFT_EV_SNAP_LOADED, .snap_loaded.pos = pos},
		{.kind = RAFT_EV_READ_LEASE, .read_lease.wanted = true},
	};
	const struct raft_action actions[] = {
		{.kind = RAFT_DO_MEMBERS, .members.index = 5},
		{.kind = RAFT_DO_SEND_SNAP, .send_snap.to = 1},
		{.kind = RAFT_DO_LOAD_SNAP, .load_snap.pos = pos},
	};

	assert_event(&events[0], "0 change voters=3 outgoing=2 learners=1");
	assert_event(&events[1], "0 snapshot sent to=0001 index=5 failed");
	assert_event(&events[2],
		     "0 snapshot received from=0001 term=3 pos=5/2");
	assert_event(&events[3], "0 snapshot loaded pos=5/2");
	assert_event(&events[4], "0 lease wanted=1 revoked=0");
	assert_action(&actions[0], "members index=5");
	assert_action(&actions[1], "send snapshot to=0001");
	assert_action(&actions[2], "load snapshot pos=5/2");
}
