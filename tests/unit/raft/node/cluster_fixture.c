/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/raft/node/cluster_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/mem.h"

static int given(void **state, size_t count)
{
	struct fixture *fixture = mem_alloc(sizeof *fixture);

	fixture_init(fixture, count);
	*state = fixture;
	return 0;
}

int GIVEN_ONE(void **state)
{
	return given(state, 1);
}

int GIVEN_TWO(void **state)
{
	return given(state, 2);
}

int GIVEN_THREE(void **state)
{
	return given(state, 3);
}

int GIVEN_FOUR(void **state)
{
	return given(state, 4);
}

int GIVEN_FIVE(void **state)
{
	return given(state, 5);
}

int fixture_teardown(void **state)
{
	fixture_deinit(*state);
	mem_free(*state);
	return 0;
}

struct fixture_node *GIVEN_CLUSTER(struct fixture *fixture)
{
	fixture_start_all(fixture);
	return fixture_leader(fixture);
}

struct fixture_node *GIVEN_STEADY(struct fixture *fixture)
{
	fixture->election_ms = FIXTURE_STEADY_MS;
	return GIVEN_CLUSTER(fixture);
}

struct fixture_node *GIVEN_FOUNDER(struct fixture *fixture)
{
	struct fixture_node *first = &fixture->nodes[0];

	first->alone = true;
	fixture_start(first);
	assert_true(fixture_await_members(first, "n1:voter"));
	return first;
}

void fixture_add(struct fixture_node *by, const struct fixture_node *k,
		 bool stay)
{
	if (fixture_change(by, MEMBER_ADD, k->name, nullptr, k->address,
			   stay) != 0) {
		fail_msg("%s is not added: %s", k->name, by->change_text);
	}
}

void fixture_join(struct fixture_node *k, const struct fixture_node *member)
{
	k->join = member->address;
	fixture_start(k);
}

struct fixture_node *GIVEN_LEARNER(struct fixture *fixture)
{
	struct fixture_node *first = GIVEN_FOUNDER(fixture);

	fixture_add(first, &fixture->nodes[1], true);
	fixture_join(&fixture->nodes[1], first);
	assert_true(fixture_await_members(&fixture->nodes[1],
					  "n1:voter n2:learner"));
	return first;
}

struct fixture_node *other_than(struct fixture *fixture,
				const struct fixture_node *k)
{
	return k == &fixture->nodes[0] ? &fixture->nodes[1]
				       : &fixture->nodes[0];
}

void assert_all_have(struct fixture *fixture, size_t count)
{
	for (size_t i = 0; i < fixture->count; i++) {
		if (fixture->nodes[i].node != nullptr) {
			assert_true(fixture_await(&fixture->nodes[i], count));
			assert_true(fixture_agree(&fixture->nodes[0],
						  &fixture->nodes[i]));
		}
	}
}

struct node_status status_of(const struct fixture_node *k)
{
	struct node_status status;

	node_status(k->node, &status);
	return status;
}

bool begins_after(const struct node_status *status, uint64_t index)
{
	return status->raft.first > index + 1;
}

bool has_links(const struct node_status *status, uint64_t members)
{
	uint64_t linked = 0;

	for (size_t i = 0; i < status->member_count; i++) {
		linked += status->members[i].connected ? 1 : 0;
	}
	return linked == members;
}

bool has_applied_all(const struct node_status *status, uint64_t)
{
	return status->raft.applied == status->raft.last;
}

bool has_failed(const struct node_status *status, uint64_t snapshots)
{
	return status->snapshots.failed >= snapshots;
}
