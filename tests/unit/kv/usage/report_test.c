/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a report of any length reaches the leader, and counts only when all
 * of it has arrived, whatever happens to its parts. */
#include <stddef.h>

#include "kv/usage/report.h"
#include "tests/lib/unit.h"

static struct report newest;
static struct report_sender sender;
static struct report_receiver leader;
static struct buffer message;

static int teardown(void **)
{
	report_deinit(&newest);
	report_deinit(&sender.report);
	sender.received = 0;
	report_receiver_deinit(&leader);
	buffer_deinit(&message);
	return 0;
}

/* The node uses `count` ids, from `first` on. */
static void GIVEN_REPORT(uint64_t index, uint64_t first, uint64_t count)
{
	report_deinit(&newest);
	while (count > 0) {
		report_add(&newest, first + --count);
	}
	report_finish(&newest, index);
}

static void send_into(struct buffer *out)
{
	struct alive a = {.session = 1};

	report_send(&sender, &newest, &a);
	buffer_reset(out);
	alive_encode(&a, out);
}

static struct alive decode(const struct buffer *in)
{
	enum peer_kind kind;
	struct alive a;
	struct heard h;

	assert_int_equal(peer_decode(buffer_bytes(in), &kind, &a, &h), 0);
	return a;
}

/* Deliver a keep-alive and its answer. Return whether a part should follow. */
static bool deliver(const struct buffer *in)
{
	struct alive a = decode(in);
	struct list_position received = report_receive(&leader, &a);

	return report_acknowledge(&sender, &received);
}

static bool exchange(void)
{
	send_into(&message);
	return deliver(&message);
}

/* Return the number of keep-alives. */
static unsigned exchange_all(void)
{
	unsigned count = 1;

	while (exchange()) {
		count++;
	}
	return count;
}

static void assert_leader_has(uint64_t index, uint64_t first, uint64_t count)
{
	const struct report *r = &leader.complete;

	assert_true(r->is_known);
	assert_int_equal(r->index, index);
	assert_int_equal(r->ids.size, 8 * count);
	for (uint64_t i = 0; i < count; i++) {
		assert_int_equal(get_be64(r->ids.data + 8 * i), first + i);
	}
	assert_true(report_has(r, first + count - 1));
	assert_false(report_has(r, first + count));
}

#define FIXTURE_TEST(name) TEST_WITH(name, nullptr, teardown)

FIXTURE_TEST(a_short_report_is_one_that_older_leaders_understand)
{
	struct alive a;

	GIVEN_REPORT(7, 100, 4096);

	assert_int_equal(exchange_all(), 1);

	a = decode(&message);
	assert_false(a.many);
	assert_int_equal(a.applied, 7);
	assert_int_equal(a.held.size, 8 * 4096);
	assert_leader_has(7, 100, 4096);
}

FIXTURE_TEST(a_long_report_counts_after_its_last_part)
{
	GIVEN_REPORT(7, 100, 1);
	assert_false(exchange());
	GIVEN_REPORT(8, 200, 2 * 4096 + 1);

	for (int i = 0; i < 2; i++) {
		assert_true(exchange());
		assert_true(decode(&message).many);
		assert_leader_has(7, 100, 1);
	}
	assert_false(exchange());

	assert_true(decode(&message).many);
	assert_leader_has(8, 200, 2 * 4096 + 1);
}

FIXTURE_TEST(an_unchanged_list_is_not_sent_again)
{
	GIVEN_REPORT(7, 100, 10000);
	assert_int_equal(exchange_all(), 3);
	GIVEN_REPORT(9, 100, 10000);

	assert_int_equal(exchange_all(), 1);

	assert_int_equal(decode(&message).held.size, 0);
	assert_true(decode(&message).many);
	assert_leader_has(9, 100, 10000);
}

FIXTURE_TEST(a_list_that_keeps_changing_arrives)
{
	for (uint64_t i = 1; i <= 3; i++) {
		GIVEN_REPORT(i, 100 * i, 10000);
		(void)exchange();
	}

	assert_leader_has(1, 100, 10000);
}

FIXTURE_TEST(a_repeated_answer_causes_no_further_part)
{
	GIVEN_REPORT(7, 100, 10000);
	assert_true(exchange());

	assert_false(deliver(&message));

	assert_int_equal(exchange_all(), 2);
	assert_leader_has(7, 100, 10000);
}

FIXTURE_TEST(a_new_leader_gets_the_list_from_its_beginning)
{
	GIVEN_REPORT(7, 100, 10000);
	assert_true(exchange());
	assert_true(exchange());
	report_receiver_deinit(&leader);

	assert_false(exchange()); /* the last part */
	assert_true(report_has(&leader.complete, 1));
	assert_int_equal(leader.complete.index, 0);

	assert_int_equal(exchange_all(), 3);
	assert_leader_has(7, 100, 10000);
}

/* Such a leader never says what it has received. */
FIXTURE_TEST(an_older_leader_gets_a_list_once_it_is_short)
{
	GIVEN_REPORT(7, 100, 10000);
	send_into(&message);
	assert_false(report_acknowledge(&sender, &(struct list_position){}));
	GIVEN_REPORT(8, 100, 1);

	send_into(&message);

	assert_false(decode(&message).many);
	assert_int_equal(decode(&message).held.size, 8);
}

FIXTURE_TEST(many_without_a_part_means_every_object)
{
	GIVEN_REPORT(7, 100, 1);
	assert_false(exchange());

	(void)report_receive(&leader,
			     &(struct alive){.applied = 8, .many = true});

	assert_true(report_has(&leader.complete, 1));
}

FIXTURE_TEST(a_list_beyond_the_limit_means_every_object)
{
	GIVEN_REPORT(7, 100, COMMAND_LIST_IDS + 1);

	assert_int_equal(exchange_all(), 1);

	assert_true(report_has(&leader.complete, 1));
}

FIXTURE_TEST(a_part_outside_its_list_does_not_decode)
{
	static const struct list_position wrong[] = {
		{.count = COMMAND_LIST_IDS + 1},
		{.count = 5000, .position = 5000},
		{.count = 5000, .position = 5001},
	};
	struct alive a = {.held = bytes_of("12345678", 8)};
	enum peer_kind kind;
	struct alive got;
	struct heard h;

	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		a.part = wrong[i];
		buffer_reset(&message);
		alive_encode(&a, &message);
		assert_int_equal(peer_decode(buffer_bytes(&message), &kind,
					     &got, &h),
				 STATUS_MALFORMED);
	}
}

/* The report with the index i has 9000 ids from i on. Any of the last four
 * keep-alives may arrive next. */
FIXTURE_TEST(lost_late_and_repeated_parts_make_no_wrong_report)
{
	struct buffer sent[4] = {};
	uint64_t random = 1;
	uint64_t seen = 0;
	unsigned arrivals = 0;

	for (uint64_t i = 0; i < 4000; i++) {
		random = random * 6364136223846793005ULL + 1442695040888963407;
		if (i % 16 == 0) {
			GIVEN_REPORT(i + 1, i + 1, 9000);
		}
		if ((random >> 40) % 50 == 0) {
			report_receiver_deinit(&leader);
		}
		send_into(&sent[i % 4]);
		(void)deliver(&sent[i < 4 ? 0 : random >> 62]);
		if (leader.complete.is_known && leader.complete.index != seen) {
			seen = leader.complete.index;
			assert_leader_has(seen, seen, 9000);
			arrivals++;
		}
	}
	assert_true(arrivals > 100);
	for (size_t i = 0; i < 4; i++) {
		buffer_deinit(&sent[i]);
	}
}
