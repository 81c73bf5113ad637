/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: entries that no member needs are dropped. The log stays bounded even
 * if members are down. Entries that a snapshot transfer needs are kept, within
 * separate limits. */
#include <string.h>

#include "base/mem.h"
#include "raft/log/retention.h"
#include "raft/log/segment.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/log/log_fixture.h"

enum { TAIL = RETENTION_TAIL_ENTRIES, MANY = 10 * RETENTION_TAIL_ENTRIES };

/* Every member has every entry, and the log is small. */
static struct retention_view all_well(void)
{
	return (struct retention_view){
		.now = 1000,
		.last = MANY,
		.flushed = MANY,
		.applied = MANY,
		.settled = MANY,
		.tail = RETENTION_TAIL_ENTRIES,
	};
}

static raft_index look(const struct retention_view *v)
{
	struct retention c = {.last_pin = 0};

	return retention_look(&c, v);
}

TEST(a_tail_stays)
{
	struct retention_view v = all_well();

	assert_int_equal(look(&v), MANY - TAIL);
	v.last = v.flushed = v.applied = v.settled = TAIL - 1;
	assert_int_equal(look(&v), 0);
}

TEST(only_entries_in_the_state_are_compacted)
{
	struct retention_view v = all_well();

	v.flushed = (raft_index)2 * TAIL;
	v.excess.limit = MANY - 1;
	assert_int_equal(look(&v), 2 * TAIL);
	v.applied = TAIL;
	assert_int_equal(look(&v), TAIL);
}

TEST(a_tail_of_large_entries_is_shorter)
{
	struct retention_view v = all_well();

	v.excess.tail = MANY - 30;
	assert_int_equal(look(&v), MANY - 30);
}

TEST(row_51_retention_for_an_absent_member_is_bounded)
{
	struct retention_view v = all_well();

	v.settled = 100;
	assert_int_equal(look(&v), 100);
	v.excess.tail = MANY - 30;
	assert_int_equal(look(&v), 100);
	v.excess.limit = 5000;
	assert_int_equal(look(&v), 5000);
	v.excess.limit = 0;
	v.last = v.applied = v.flushed = LIMIT_LOG_ENTRIES + 700;
	assert_int_equal(look(&v), 700);
}

TEST(row_51_what_follows_a_pin_stays)
{
	struct retention c = {.last_pin = 0};
	struct retention_view v = all_well();
	unsigned a;
	unsigned b;

	a = retention_pin(&c, 9000, v.now);
	b = retention_pin(&c, 8000, v.now);
	v.excess.limit = MANY - 1;
	assert_int_equal(retention_look(&c, &v), 8000);
	retention_unpin(&c, b);
	assert_false(retention_pinned(&c, b));
	assert_int_equal(retention_look(&c, &v), 9000);
	assert_true(retention_pinned(&c, a));
	retention_unpin(&c, a);
	retention_unpin(&c, a);
	assert_int_equal(retention_look(&c, &v), MANY - 1);
}

TEST(row_51_a_pin_that_asks_for_too_much_is_lost)
{
	struct retention c = {.last_pin = 0};
	struct retention_view v = all_well();
	unsigned a;
	unsigned b;

	a = retention_pin(&c, 5000, v.now);
	b = retention_pin(&c, 6000, v.now);
	v.excess.limit = 7000;
	v.excess.pinned = 5000; /* the entries after 5000 just fit the limit */
	assert_int_equal(retention_look(&c, &v), 5000);
	v.excess.pinned = 5001;
	assert_int_equal(retention_look(&c, &v), 6000);
	assert_false(retention_pinned(&c, a));
	v.now += RETENTION_PIN_MS;
	assert_int_equal(retention_look(&c, &v), MANY - TAIL);
	assert_false(retention_pinned(&c, b));
}

TEST(a_pin_is_lost_when_it_is_not_renewed)
{
	struct retention c = {.last_pin = 0};
	struct retention_view v = all_well();
	unsigned a = retention_pin(&c, 9000, v.now);

	v.now += RETENTION_PIN_MS - 1;
	retention_renew(&c, a, v.now);
	v.now += RETENTION_PIN_MS - 1;
	(void)retention_look(&c, &v);
	assert_true(retention_pinned(&c, a));

	v.now++;
	(void)retention_look(&c, &v);
	assert_false(retention_pinned(&c, a));
	retention_renew(&c, a, v.now);
	assert_false(retention_pinned(&c, a));
}

TEST(pins_are_bounded_and_their_numbers_never_repeat)
{
	struct retention c = {.last_pin = UINT32_MAX - 1};
	unsigned pins[RETENTION_PINS];

	for (size_t i = 0; i < RETENTION_PINS; i++) {
		pins[i] = retention_pin(&c, 10, 0);
		assert_int_not_equal(pins[i], 0);
		assert_true(retention_pinned(&c, pins[i]));
	}
	assert_int_equal(retention_pin(&c, 10, 0), 0);
	assert_false(retention_pinned(&c, 0));
	retention_unpin(&c, 0);
	retention_unpin(&c, pins[1]);
	assert_int_not_equal(retention_pin(&c, 10, 0), pins[1]);
	assert_false(retention_pinned(&c, pins[1]));
}

TEST(retention_is_rechecked_by_entry_count_or_time)
{
	struct retention c = {.last_pin = 0};
	struct retention_view v = all_well();

	(void)retention_look(&c, &v);
	assert_false(
		retention_due(&c, MANY + RETENTION_LOOK_ENTRIES - 1, v.now));
	assert_true(retention_due(&c, MANY + RETENTION_LOOK_ENTRIES, v.now));
	assert_false(retention_due(&c, MANY, v.now + RETENTION_LOOK_MS - 1));
	assert_true(retention_due(&c, MANY, v.now + RETENTION_LOOK_MS));
}

/* --- log_excess ----------------------------------------------------------- */

/* Three entries to a segment. */
TEST(the_excess_of_a_log_is_in_whole_segments)
{
	const uint64_t segment = LOG_FIXTURE_SEGMENT_BYTES;
	struct log_fixture_model *m = mem_zalloc(sizeof *m);
	struct log_state s;
	struct log_fixture k;

	log_fixture_init(&k);
	assert_int_equal(log_fixture_open(&k), 0);
	assert_int_equal(log_excess(k.log, 0), 0); /* the one in use stays */
	for (raft_index i = 0; i < 8; i++) {
		log_fixture_append(&k, m, 1, i, 1, 3500);
	}
	log_state(k.log, &s);
	assert_int_equal(s.segments, 3);

	assert_int_equal(log_excess(k.log, 3 * segment), 0);
	assert_int_equal(log_excess(k.log, 3 * segment - 1), 3);
	assert_int_equal(log_excess(k.log, 2 * segment), 3);
	assert_int_equal(log_excess(k.log, 2 * segment - 1), 6);
	assert_int_equal(log_excess(k.log, 0), 6);

	/* A cut up to that index leaves exactly that size. */
	assert_int_equal(log_compact(k.log, log_excess(k.log, 2 * segment)), 0);
	log_state(k.log, &s);
	assert_int_equal(s.bytes, 2 * segment);
	assert_int_equal(log_excess(k.log, segment), 6);
	assert_int_equal(log_compact(k.log, 6), 0);
	assert_int_equal(log_excess(k.log, 0), 0);
	log_fixture_deinit(&k);
	mem_free(m);
}

TEST(released_entries_go_unless_unflushed_or_pinned)
{
	struct retention c = {.last_pin = 0};
	struct retention_view v = all_well();

	v.settled = 0;
	retention_release(&c, MANY - 1);
	assert_int_equal(retention_look(&c, &v), MANY - 1);
	v.flushed = MANY - 5;
	assert_int_equal(retention_look(&c, &v), MANY - 5);
	assert_int_not_equal(retention_pin(&c, 7, v.now), 0);
	assert_int_equal(retention_look(&c, &v), 7);
}
