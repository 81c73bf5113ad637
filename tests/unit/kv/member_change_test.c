/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: each request for a membership change is answered exactly once. */
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "kv/members.h"
#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

struct asker {
	int answers;
	int status;
	char text[64];
};

static void on_changed(void *context, int status, const char *text,
		       const struct member_invited *)
{
	struct asker *a = context;

	a->answers++;
	a->status = status;
	(void)snprintf(a->text, sizeof a->text, "%s", text);
}

static uint64_t ask(struct kv_fixture *fixture, struct asker *a,
		    enum member_change_kind kind, const char *name)
{
	struct member_change change = {.kind = kind, .name = name};

	*a = (struct asker){};
	return kv_change(fixture->kv, &change, on_changed, a);
}

KV_FIXTURE_TEST(the_answer_of_the_node_is_passed_on)
{
	struct kv_fixture *fixture = *state;
	struct member_change asked;
	struct asker a, b;
	uint64_t first, second;

	GIVEN_FOLLOWER(fixture);
	ask(fixture, &a, MEMBER_REMOVE, "n3");
	first = fakenode_change(fixture->node, &asked);
	assert_int_equal(asked.kind, MEMBER_REMOVE);
	assert_string_equal(asked.name, "n3");
	ask(fixture, &b, MEMBER_TRANSFER, nullptr);
	second = fakenode_change(fixture->node, &asked);
	assert_int_equal(asked.kind, MEMBER_TRANSFER);

	fakenode_changed(fixture->node, second, 0, "n2 leads");
	fakenode_changed(fixture->node, first, STATUS_NOT_FOUND, "no n3");
	fakenode_changed(fixture->node, first, 0, "again");

	assert_int_equal(a.answers, 1);
	assert_int_equal(a.status, STATUS_NOT_FOUND);
	assert_string_equal(a.text, "no n3");
	assert_int_equal(b.answers, 1);
	assert_string_equal(b.text, "n2 leads");
}

KV_FIXTURE_TEST(an_invalid_change_is_refused_at_once)
{
	struct kv_fixture *fixture = *state;
	struct asker a;

	GIVEN_FOLLOWER(fixture);
	ask(fixture, &a, MEMBER_PROMOTE, "-n3");

	assert_int_equal(a.answers, 1);
	assert_int_equal(a.status, STATUS_INVALID);
}

KV_FIXTURE_TEST(an_interrupted_caller_gets_no_second_answer)
{
	struct kv_fixture *fixture = *state;
	struct member_change asked;
	struct asker a;
	uint64_t number;

	GIVEN_FOLLOWER(fixture);
	number = ask(fixture, &a, MEMBER_PROMOTE, "n3");
	kv_change_interrupt(fixture->kv, number);
	kv_change_interrupt(fixture->kv, number);
	fakenode_changed(fixture->node, fakenode_change(fixture->node, &asked),
			 0, "late");

	assert_int_equal(a.answers, 1);
	assert_int_equal(a.status, STATUS_INTERRUPTED);
}

KV_FIXTURE_TEST(closing_answers_waiting_callers)
{
	struct kv_fixture *fixture = *state;
	struct asker a;

	GIVEN_FOLLOWER(fixture);
	ask(fixture, &a, MEMBER_PROMOTE, "n3");
	kv_fixture_close(fixture);

	assert_int_equal(a.answers, 1);
	assert_int_equal(a.status, STATUS_ENDED);
}
