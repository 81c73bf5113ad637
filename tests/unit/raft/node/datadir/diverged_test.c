/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the node that alone has acknowledged entries finds out that it has
 * diverged, and stays so with its data. The others know it and go on. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/mem.h"
#include "tests/unit/raft/node/cluster_fixture.h"

static void copy(const char *from, const char *to)
{
	char *command = mem_printf("rm -rf %s && cp -a %s %s", to, from, to);

	assert_int_equal(system(command), 0);
	mem_free(command);
}

static void run_two(struct fixture_node *a, struct fixture_node *b,
		    uint32_t first, uint32_t count)
{
	fixture_start(a);
	fixture_start(b);
	fixture_propose(fixture_leader(a->fixture), first, count, 8);
	assert_true(fixture_await(a, count));
	assert_true(fixture_await(b, count));
}

/* n1 and n3 commit `lost` numbers. n3 is put back, and commits `kept` others
 * with n2. Both pairs start from one term, so they usually commit in the same
 * one. n1 is stopped. */
static void GIVEN_TWO_HISTORIES(struct fixture *fixture, uint32_t lost,
				uint32_t kept)
{
	struct fixture_node *k = fixture->nodes;
	char *image = mem_printf("%s/image", fixture->root);

	(void)GIVEN_CLUSTER(fixture);
	for (size_t i = 0; i < 3; i++) {
		fixture_stop(&k[i]);
	}
	copy(k[2].directory, image);
	run_two(&k[0], &k[2], 0, lost);
	fixture_stop(&k[2]);
	fixture_stop(&k[0]);
	copy(image, k[2].directory);
	fixture_forget(&k[2]);
	run_two(&k[1], &k[2], 100, kept);
	/* As the leader, n3 would exit when n1 tells it of its loss
	 * (restored_machine.h, RS5). */
	if (fixture_leader(fixture) != &k[1]) {
		assert_int_equal(fixture_change(&k[1], MEMBER_TRANSFER, "n2",
						NULL, NULL, false),
				 0);
	}
	mem_free(image);
}

static bool knows_of_n1(const struct node_status *status, uint64_t unused)
{
	(void)unused;
	return status->members[0].has_diverged;
}

static void THEN_ONLY_N1_DIVERGES(struct fixture *fixture, uint32_t lost,
				  uint32_t kept)
{
	struct fixture_node *k = fixture->nodes;

	fixture_start(&k[0]);
	for (size_t i = 0; i < 3; i++) {
		assert_true(fixture_await_status(&k[i], knows_of_n1, 0));
		assert_int_equal(node_has_diverged(k[i].node), i == 0);
	}
	fixture_propose(&k[1], 200, 1, 8);
	assert_true(fixture_await(&k[2], kept + 1));
	assert_int_equal(fixture_applied(&k[0]), lost);
}

static void a_node_with_the_shorter_history_diverges(void **state)
{
	GIVEN_TWO_HISTORIES(*state, 3, 20);
	THEN_ONLY_N1_DIVERGES(*state, 3, 20);
}

static void a_diverged_node_stays_so_and_is_not_repaired(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = fixture->nodes;
	struct buffer problem = {0};

	GIVEN_TWO_HISTORIES(fixture, 20, 3);
	THEN_ONLY_N1_DIVERGES(fixture, 20, 3);
	for (size_t i = 0; i < 3; i++) {
		fixture_stop(&k[i]);
	}
	fixture_forget(&k[0]);
	fixture_start(&k[0]);

	assert_true(node_has_diverged(k[0].node));
	assert_true(fixture_await(&k[0], 20));
	assert_int_equal(node_want_repair(k[0].node, "damage", &problem),
			 STATUS_CORRUPT);
	buffer_deinit(&problem);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		FIXTURE_TEST(GIVEN_THREE,
			     a_node_with_the_shorter_history_diverges),
		FIXTURE_TEST(GIVEN_THREE,
			     a_diverged_node_stays_so_and_is_not_repaired),
	};

	return cmocka_run_group_tests_name("raft/node/datadir/diverged", tests,
					   NULL, NULL);
}
