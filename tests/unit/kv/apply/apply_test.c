/* SPDX-License-Identifier: Apache-2.0 */
/* An operation is applied exactly once within its session, and never after
 * that session has ended. */
#include <stdlib.h>

#include "tests/lib/unit.h"
#include "tests/unit/kv/apply/apply_fixture.h"

static void assert_log(struct replica *r, const char *expected)
{
	struct buffer text = {};

	assert_string_equal(test_machine_log(&r->store->reader, &text),
			    expected);
	buffer_deinit(&text);
}

/* Assert that the last batch produced exactly this answer. */
static void assert_answer(struct replica *r, uint64_t session, uint64_t number,
			  const char *result)
{
	const struct apply_event *e = &r->applier.events[0];

	assert_int_equal(r->applier.event_count, 1);
	assert_int_equal(e->kind, APPLY_DONE);
	assert_int_equal(e->session, session);
	assert_int_equal(e->number, number);
	assert_true(bytes_equal(applier_result(&r->applier, e),
				bytes_of_text(result)));
}

static bool count_one(void *context, struct bytes, struct bytes)
{
	++*(size_t *)context;
	return true;
}

static size_t count_keys(struct replica *r, const char *prefix)
{
	size_t count = 0;

	assert_int_equal(kv_scan(&r->store->reader, bytes_of_text(prefix),
				 bytes_of_text(prefix), count_one, &count),
			 0);
	return count;
}

/* --- Sessions ------------------------------------------------------------- */

TEST(a_retried_operation_is_answered_from_its_result)
{
	struct replica r;
	uint64_t s;

	GIVEN_REPLICA(&r);
	s = GIVEN_SESSION(&r);
	apply(&r, operation(s, 1, 1, "a"));
	apply(&r, operation(s, 2, 1, "b"));

	apply(&r, operation(s, 1, 1, "a"));

	assert_answer(&r, s, 1, "a;");
	assert_log(&r, "a;b;");
	drop(&r);
}

TEST(operations_need_not_come_in_the_order_of_their_numbers)
{
	struct replica r;
	uint64_t s;

	GIVEN_REPLICA(&r);
	s = GIVEN_SESSION(&r);

	apply(&r, operation(s, 3, 1, "c"));
	apply(&r, operation(s, 1, 1, "a"));
	apply(&r, operation(s, 3, 1, "c"));
	apply(&r, operation(s, 2, 1, "b"));

	assert_log(&r, "c;a;b;");
	drop(&r);
}

TEST(a_stored_result_that_is_too_long_is_damage)
{
	static const uint8_t result[LIMIT_RESULT_BYTES + 1];
	struct record_key key;
	struct kv_batch *b;
	struct replica r;
	struct entry *e;

	GIVEN_REPLICA(&r);
	key = record_result(GIVEN_SESSION(&r), 1);
	b = r.store->ops->begin(r.store, nullptr, nullptr);
	kv_put(b, record_bytes(&key), bytes_of(result, sizeof result));
	assert_int_equal(r.store->ops->commit(r.store, b), 0);
	e = operation(r.applier.applied.index, 1, 1, "a");
	e->index = r.applier.applied.index + 1;

	assert_int_equal(applier_apply(&r.applier, &e, 1), STATUS_CORRUPT);
	entry_unref(e);
	drop(&r);
}

TEST(a_number_below_low_is_ignored)
{
	struct replica r;
	uint64_t s;

	GIVEN_REPLICA(&r);
	s = GIVEN_SESSION(&r);
	apply(&r, operation(s, 3, 3, "c"));

	apply(&r, operation(s, 2, 1, "late"));

	assert_int_equal(r.applier.event_count, 0);
	assert_log(&r, "c;");
	drop(&r);
}

TEST(results_below_low_are_forgotten)
{
	struct replica r;
	uint64_t s;

	GIVEN_REPLICA(&r);
	s = GIVEN_SESSION(&r);
	apply(&r, operation(s, 1, 1, "a"));
	apply(&r, operation(s, 2, 1, "b"));
	apply(&r, operation(s, 3, 1, "c"));
	assert_int_equal(count_keys(&r, "sr"), 3);

	apply(&r, operation(s, 4, 3, "d"));

	assert_int_equal(count_keys(&r, "sr"), 2);
	drop(&r);
}

TEST(an_ended_session_changes_nothing_any_more)
{
	struct replica r;
	uint64_t s;

	GIVEN_REPLICA(&r);
	s = GIVEN_SESSION(&r);
	apply(&r, operation(s, 1, 1, "a"));

	apply(&r, command_end(s));
	assert_int_equal(r.applier.event_count, 1);
	assert_int_equal(r.applier.events[0].kind, APPLY_ENDED);
	apply(&r, operation(s, 1, 1, "a"));
	apply(&r, operation(s, 2, 1, "b"));
	apply(&r, command_end(s));

	assert_int_equal(r.applier.event_count, 0);
	assert_log(&r, "a;");
	assert_int_equal(count_keys(&r, "s"), 0);
	drop(&r);
}

TEST(opening_ends_the_older_session_of_the_node)
{
	struct replica r;
	uint64_t s;

	GIVEN_REPLICA(&r);
	s = GIVEN_SESSION(&r);

	apply(&r, opening(2, 1));

	assert_int_equal(r.applier.event_count, 2);
	assert_int_equal(r.applier.events[0].kind, APPLY_ENDED);
	assert_int_equal(r.applier.events[0].session, s);
	assert_int_equal(r.applier.events[1].kind, APPLY_OPENED);
	assert_int_equal(r.applier.events[1].session, s + 1);
	assert_int_equal(count_keys(&r, "sh"), 1);
	drop(&r);
}

TEST(a_late_copy_of_an_opening_ends_nothing)
{
	struct replica r;
	uint64_t s;

	GIVEN_REPLICA(&r);
	apply(&r, opening(1, 1));
	apply(&r, opening(1, 2));
	s = r.applier.applied.index;

	apply(&r, opening(1, 1));
	assert_int_equal(r.applier.event_count, 1);
	assert_int_equal(r.applier.events[0].kind, APPLY_OUTDATED);
	apply(&r, opening(1, 2));
	assert_int_equal(r.applier.event_count, 1);
	assert_int_equal(r.applier.events[0].session, s);

	apply(&r, operation(s, 1, 1, "a"));
	assert_log(&r, "a;");
	drop(&r);
}

TEST(a_window_of_results_is_all_a_session_keeps)
{
	struct replica r;
	uint64_t s;

	GIVEN_REPLICA(&r);
	s = GIVEN_SESSION(&r);
	for (uint64_t n = 1; n <= (size_t)3 * LIMIT_WINDOW_PROPOSALS; n++) {
		uint64_t low = n < LIMIT_WINDOW_PROPOSALS
				       ? 1
				       : n - LIMIT_WINDOW_PROPOSALS + 1;

		apply(&r, operation(s, n, low, "skip"));
	}
	assert_int_equal(count_keys(&r, "sr"), LIMIT_WINDOW_PROPOSALS);

	apply(&r, command_end(s));

	assert_int_equal(count_keys(&r, "s"), 0);
	drop(&r);
}

/* --- Everything else ------------------------------------------------------ */

TEST(garbage_moves_the_applied_index_only)
{
	struct replica r;
	struct applied stored;

	GIVEN_REPLICA(&r);

	apply(&r, entry_new(ENTRY_COMMAND, "\xff\xff\xff", 3));
	apply(&r, entry_new(ENTRY_COMMAND, "", 0));
	apply(&r, entry_new(ENTRY_NOOP, "", 0));

	assert_int_equal(r.applier.event_count, 0);
	assert_int_equal(applied_load(&r.store->reader, &stored), 0);
	assert_int_equal(stored.index, 3);
	assert_int_equal(stored.time_ns, 0);
	assert_int_equal(count_keys(&r, ""), 1);
	drop(&r);
}

TEST(the_initial_state_is_created_once)
{
	struct replica r;

	GIVEN_REPLICA(&r);

	apply(&r, command_init_root(bytes_of_text("root")));
	apply(&r, command_init_root(bytes_of_text("root again")));

	assert_log(&r, "root;");
	drop(&r);
}

TEST(members_are_kept_as_they_came)
{
	struct replica r;
	struct buffer value = {};
	uint64_t index = 7;

	GIVEN_REPLICA(&r);
	assert_int_equal(membership_load(&r.store->reader, &index, &value), 0);
	assert_int_equal(index, 0);

	apply(&r, entry_new(ENTRY_NOOP, "", 0));
	apply(&r, entry_new(ENTRY_MEMBERS, "who", 3));
	apply(&r, entry_new(ENTRY_NOOP, "", 0));

	assert_int_equal(membership_load(&r.store->reader, &index, &value), 0);
	assert_string_equal(buffer_text(&value), "who");
	assert_int_equal(index, 2);
	buffer_deinit(&value);
	drop(&r);
}

TEST(time_never_falls_by_less_than_the_skew)
{
	const uint64_t s = SECOND_NS;

	assert_int_equal(applier_time(20 * s, 0), 20 * s);
	assert_int_equal(applier_time(20 * s, 19 * s), 20 * s);
	assert_int_equal(applier_time(20 * s, 25 * s), 25 * s);
	assert_int_equal(applier_time(20 * s, 30 * s - 1), 30 * s - 1);
	assert_int_equal(applier_time(20 * s, 30 * s), 20 * s);
	assert_int_equal(applier_time(20 * s, 90 * s), 20 * s);
}

TEST(the_time_rule_outlives_a_restart)
{
	struct replica r;
	uint64_t s;

	GIVEN_REPLICA(&r);
	s = GIVEN_SESSION(&r);
	apply_at(&r, operation(s, 1, 1, "a"), 50ULL * SECOND_NS);
	applier_deinit(&r.applier);
	assert_int_equal(applier_init(&r.applier, r.store, &r.machine, &r.feed),
			 0);

	apply_at(&r, operation(s, 2, 1, "b"), 45ULL * SECOND_NS);

	assert_int_equal(r.applier.applied.time_ns, 50ULL * SECOND_NS);
	drop(&r);
}

/* --- Notifications -------------------------------------------------------- */

static void write_notification(void *context, uint64_t index,
			       struct bytes notification)
{
	buffer_printf(context, "%u:%.*s ", (unsigned)index,
		      (int)notification.size, (const char *)notification.data);
}

TEST(watchers_are_notified_in_order_with_the_index)
{
	struct replica r;
	struct buffer told = {};
	uint64_t s;

	GIVEN_REPLICA(&r);
	feed_watch(&r.feed, write_notification, &told);
	s = GIVEN_SESSION(&r);
	apply(&r, operation(s, 1, 1, "a"));
	apply(&r, operation(s, 1, 1, "a"));
	apply(&r, operation(s, 2, 1, "b"));
	assert_int_equal(told.size, 0);

	feed_tell(&r.feed);

	assert_string_equal(buffer_text(&told), "2:a 4:b ");
	buffer_deinit(&told);
	drop(&r);
}

TEST(a_removed_watcher_is_not_notified)
{
	struct replica r;
	struct buffer told = {};
	struct buffer others = {};
	uint64_t s;

	GIVEN_REPLICA(&r);
	feed_watch(&r.feed, write_notification, &told);
	feed_watch(&r.feed, write_notification, &others);
	s = GIVEN_SESSION(&r);
	apply(&r, operation(s, 1, 1, "a"));
	feed_tell(&r.feed);
	feed_unwatch(&r.feed, write_notification, &told);
	apply(&r, operation(s, 2, 1, "b"));
	feed_tell(&r.feed);
	feed_gap(&r.feed, 9);

	assert_string_equal(buffer_text(&told), "2:a ");
	assert_string_equal(buffer_text(&others), "2:a 3:b 9: ");
	buffer_deinit(&told);
	buffer_deinit(&others);
	drop(&r);
}
