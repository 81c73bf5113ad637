/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: from level 6 on, a session that ends keeps its results until its node no
 * longer wants them, or for a day (kv/apply/session.h, SE4 and SE5). */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/kv/apply/apply_fixture.h"

constexpr uint64_t DAY_NS = 86400ULL * SECOND_NS;

enum { OTHER_NODE = 78 };

static struct replica r;
static struct buffer forgotten; /* as the machine was told: "2 4 " */

static int on_forget(void *, struct kv_batch *, const struct kv_at *at)
{
	buffer_printf(&forgotten, "%d ", (int)at->session);
	return 0;
}

static int set_up(void **)
{
	GIVEN_REPLICA(&r);
	r.machine.forget_session = on_forget;
	apply(&r, members_at(KV_LEVEL_KEPT_SESSIONS));
	return 0;
}

static int tear_down(void **)
{
	drop(&r);
	buffer_deinit(&forgotten);
	return 0;
}

static void open_at(uint64_t node, uint64_t count, uint64_t keeps_from,
		    uint64_t time_ns)
{
	apply_at(&r,
		 command_open(&(struct session_owner){node, 1, count},
			      keeps_from),
		 time_ns);
}

/* Return the id of the session. */
static uint64_t open_next(uint64_t node, uint64_t keeps_from)
{
	open_at(node, r.applier.applied.index, keeps_from, SECOND_NS);
	return r.applier.applied.index;
}

static bool is_kept(uint64_t session)
{
	return kv_session_find_kept(&r.store->reader, session, 0) == 0;
}

static bool has_result(uint64_t session, uint64_t number)
{
	struct buffer result = {};
	int rc = result_load(&r.store->reader, session, number, &result);

	buffer_deinit(&result);
	return rc == 0;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(an_ended_session_keeps_its_results_but_is_not_live)
{
	uint64_t id = open_next(NODE, 0);
	struct session found;
	uint64_t sum;

	apply(&r, operation(id, 1, 1, "a"));
	apply(&r, operation(id, 3, 2, "c"));
	apply(&r, command_end(id));
	apply(&r, operation(id, 2, 2, "b"));

	assert_int_equal(r.applier.event_count, 0);
	assert_int_equal(kept_session_load(&r.store->reader, id, &found), 0);
	assert_int_equal(found.low, 2);
	assert_false(has_result(id, 2));
	assert_true(has_result(id, 3));
	assert_int_equal(session_load(&r.store->reader, id, &found),
			 STATUS_NOT_FOUND);
	assert_int_equal(kv_sessions_sum(&r.store->reader, &sum), 0);
	assert_int_equal(sum, 0);
}

FIXTURE_TEST(below_level_6_nothing_is_kept)
{
	uint64_t id;

	apply(&r, members_at(5));
	id = open_next(NODE, 0);
	apply(&r, operation(id, 1, 1, "a"));
	(void)open_next(NODE, id);

	assert_false(is_kept(id));
	assert_false(has_result(id, 1));
	assert_string_equal(buffer_text(&forgotten), "");
}

FIXTURE_TEST(an_opening_forgets_its_nodes_sessions_below_a_bound)
{
	assert_int_equal(open_next(OTHER_NODE, 0), 2);
	assert_int_equal(open_next(OTHER_NODE, 2), 3);
	assert_int_equal(open_next(NODE, 0), 4);
	apply(&r, operation(4, 1, 1, "a"));
	apply(&r, operation(4, LIMIT_WINDOW_PROPOSALS, 1, "b"));
	assert_int_equal(open_next(NODE, 4), 7);
	apply(&r, operation(7, 1, 1, "c"));
	assert_true(is_kept(4) && has_result(4, 1));

	assert_int_equal(open_next(NODE, 7), 9);
	assert_string_equal(buffer_text(&forgotten), "4 ");
	assert_false(is_kept(4) || has_result(4, 1) ||
		     has_result(4, LIMIT_WINDOW_PROPOSALS));
	assert_true(is_kept(7) && has_result(7, 1));

	(void)open_next(NODE, 0);
	assert_string_equal(buffer_text(&forgotten), "4 7 9 ");
	assert_false(is_kept(7) || is_kept(9) || has_result(7, 1));
	assert_true(is_kept(2));
}

FIXTURE_TEST(a_copy_of_an_opening_forgets_nothing)
{
	open_at(NODE, 1, 0, SECOND_NS);
	open_at(NODE, 2, 2, SECOND_NS);

	open_at(NODE, 1, 0, SECOND_NS);
	open_at(NODE, 2, 0, SECOND_NS);

	assert_true(is_kept(2));
}

/* The node may learn of session 2 late, and use it. */
FIXTURE_TEST(a_late_copy_of_an_opening_keeps_the_session_it_made)
{
	open_at(NODE, 2, 0, SECOND_NS);
	apply(&r, command_end(2));

	open_at(NODE, 1, 0, SECOND_NS);
	open_at(NODE, 2, 0, SECOND_NS);

	assert_true(is_kept(2));
	assert_string_equal(buffer_text(&forgotten), "4 ");
}

FIXTURE_TEST(any_opening_forgets_what_ended_over_a_day_ago)
{
	uint64_t id = open_next(NODE, 0);

	apply_at(&r, command_end(id), 5 * DAY_NS);
	open_at(OTHER_NODE, 1, 1, DAY_NS); /* the clock has gone back */
	open_at(OTHER_NODE, 2, 1, 6 * DAY_NS);
	assert_true(is_kept(id));

	open_at(OTHER_NODE, 3, 1, 6 * DAY_NS + 1);
	assert_string_equal(buffer_text(&forgotten), "2 ");
}

FIXTURE_TEST(a_kept_session_belongs_to_its_node)
{
	uint64_t kept = open_next(NODE, 0);
	uint64_t own = open_next(NODE, kept);
	uint64_t foreign = open_next(OTHER_NODE, 0);
	struct kv_reader *reader = &r.store->reader;

	assert_int_equal(kv_session_find_kept(reader, kept, own), 0);
	assert_int_equal(kv_session_find_kept(reader, kept, foreign),
			 STATUS_NOT_FOUND);
	assert_int_equal(kv_session_find_kept(reader, own, own),
			 STATUS_NOT_FOUND);
}

FIXTURE_TEST(the_record_has_these_bytes)
{
	static const char record[] = "\x09\x4d\0\0\0\0\0\0\0"
				     "\x11\1\0\0\0\0\0\0\0"
				     "\x19\3\0\0\0\0\0\0\0"
				     "\x21\1\0\0\0\0\0\0\0"
				     "\x29\0\xca\x9a\x3b\0\0\0\0";
	struct buffer value = {};

	open_at(NODE, 3, 0, SECOND_NS);
	apply(&r, command_end(2));

	assert_int_equal(kv_get(&r.store->reader,
				bytes_of("se\0\0\0\0\0\0\0\2", 10), &value),
			 0);
	assert_int_equal(value.size, sizeof record - 1);
	assert_memory_equal(value.data, record, value.size);
	buffer_deinit(&value);
}
