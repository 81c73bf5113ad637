/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a member traces when another one asks, and stops by itself if that
 * one never asks for the summary. */
#include <stddef.h>

#include "kv/status/trace_message.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

static void tell(struct kv_fixture *fixture, const struct trace_message *m)
{
	struct buffer encoded = {};

	trace_message_encode(m, &encoded);
	fakenode_message(fixture->node, FAKENODE_THIRD, buffer_bytes(&encoded));
	buffer_deinit(&encoded);
}

static struct trace_message ask(struct kv_fixture *fixture,
				enum trace_message_kind kind)
{
	struct trace_message m = {.kind = kind, .id = 7, .seconds = 1};
	raft_id to;

	tell(fixture, &m);
	assert_int_equal(
		trace_message_decode(fakenode_sent(fixture->node, &to), &m), 0);
	assert_int_equal(to, FAKENODE_THIRD);
	return m;
}

KV_FIXTURE_TEST(a_member_reports_the_changes_since_the_start)
{
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_done(fixture, "a", "a=ok:a; ");
	assert_int_equal(ask(fixture, TRACE_MESSAGE_START).kind,
			 TRACE_MESSAGE_STARTED);
	kv_fixture_done(fixture, "b", "b=ok:a;b; ");

	assert_int_equal(ask(fixture, TRACE_MESSAGE_STOP).summary.changes, 1);
	assert_false(trace_is_on);
}

KV_FIXTURE_TEST(a_forgotten_trace_stops_by_itself)
{
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	(void)ask(fixture, TRACE_MESSAGE_START);
	fakenode_sleep(fixture->node, 6900);
	assert_true(trace_is_on);

	fakenode_sleep(fixture->node, 100);

	assert_false(trace_is_on);
	assert_int_equal(ask(fixture, TRACE_MESSAGE_STOP).kind,
			 TRACE_MESSAGE_LOST);
}

KV_FIXTURE_TEST(a_trace_that_is_too_long_does_not_start)
{
	struct trace_message m = {.kind = TRACE_MESSAGE_START, .seconds = 601};

	GIVEN_FOLLOWER(*state);
	tell(*state, &m);

	assert_false(trace_is_on);
}
