/* SPDX-License-Identifier: Apache-2.0 */
/* one_log_fixture.h - what tests of one log (log_fixture.h) have in common. */
#ifndef TESTS_UNIT_RAFT_LOG_ONE_LOG_FIXTURE_H
#define TESTS_UNIT_RAFT_LOG_ONE_LOG_FIXTURE_H

#include "tests/unit/raft/log/log_fixture.h"

#define FIRST "log-0000000000000001"
#define SECOND "log-0000000000000002"
#define THIRD "log-0000000000000003"

struct fixture {
	struct log_fixture fixture;
	struct log_fixture_model model; /* what the log must hold */
};

/* The cmocka setup makes *state a fixture with an open, empty log. */
int logtest_setup(void **state);
int logtest_teardown(void **state);

#define LOG_TEST(name) TEST_WITH(name, logtest_setup, logtest_teardown)

/* Save count entries of term 1, one by one. Three of them fill a segment. */
void GIVEN_ENTRIES(struct fixture *f, size_t count);
void crash_and_open(struct fixture *f, uint64_t seed);
void assert_holds(struct fixture *f);

#endif
