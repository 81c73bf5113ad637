/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a reference leads to the payload that was proposed, or to none. It keeps few payloads
 * in memory, and a fast link is spared the digests. */
#include <stddef.h>
#include <string.h>

#include "raft/transport/references.h"
#include "tests/lib/unit.h"

enum { LARGE = 1000000, MS = 1000000, PROPOSER = 2, HELD_MAX = 300 };

static struct references r;
static struct wire_message append;
static struct entry *held[HELD_MAX]; /* by the client or the log */
static size_t held_count;
static uint64_t now_ns;
static const uint8_t unknown[WIRE_DIGEST_BYTES] = {1};

static uint64_t read_clock(void)
{
	return now_ns;
}

static int set_up(void **)
{
	r = (struct references){.clock_ns = read_clock,
				.bytes_min = REFERENCE_BYTES_MIN};
	append.count = 0;
	append.core = (struct raft_msg){.pos.index = 10, .last = 10};
	return 0;
}

static int tear_down(void **)
{
	references_deinit(&r);
	while (held_count > 0) {
		entry_unref(held[--held_count]);
	}
	return 0;
}

static struct entry *GIVEN_ENTRY(char letter, size_t size)
{
	struct entry *e = entry_new(ENTRY_COMMAND, nullptr, size);

	memset(e->data, letter, size);
	held[held_count++] = e;
	return e;
}

static const uint8_t *forward(char letter, size_t size)
{
	struct entry *e = entry_ref(GIVEN_ENTRY(letter, size));
	const uint8_t *digest;

	references_offer(&r, &e, 1, &digest);
	entry_unref(e);
	return digest;
}

static void refer_to(const uint8_t *digest)
{
	assert_non_null(digest);
	append.entries[append.count++] = (struct wire_entry){.digest = digest};
	append.core.last++;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(the_digest_is_sha_256)
{
	assert_memory_equal(forward('a', LARGE),
			    "\xcd\xc7\x6e\x5c\x99\x14\xfb\x92\x81\xa1\xc7\xe2"
			    "\x84\xd7\x3e\x67"
			    "\xf1\x80\x9a\x48\xa4\x97\x20\x0e\x04\x6d\x39\xcc"
			    "\xc7\x11\x2c\xd0",
			    32);
}

FIXTURE_TEST(a_reference_finds_its_own_payload)
{
	assert_non_null(forward('a', LARGE));
	refer_to(forward('b', LARGE));
	references_resolve(&r, &append);
	assert_int_equal(append.core.last, 11);
	assert_true(bytes_equal(append.entries[0].data, entry_bytes(held[1])));
}

FIXTURE_TEST(an_append_ends_before_a_missing_payload)
{
	/* From a time as the leader. This node has not computed that digest. */
	references_note(&r, GIVEN_ENTRY('x', 1), PROPOSER, unknown);
	refer_to(forward('a', LARGE));
	refer_to(unknown);
	refer_to(forward('b', LARGE));
	references_resolve(&r, &append);
	assert_int_equal(append.count, 1);
	assert_int_equal(append.core.last, 11);
}

FIXTURE_TEST(references_do_not_exceed_a_message)
{
	for (int i = 0; i < 5; i++) {
		refer_to(forward('a', LARGE));
	}
	references_resolve(&r, &append);
	assert_int_equal(append.core.last, 14);
	assert_int_equal(append.payload_bytes, 4000000);
}

FIXTURE_TEST(only_the_proposer_gets_a_reference_and_only_once)
{
	struct entry *e = GIVEN_ENTRY('a', LARGE);

	references_note(&r, e, PROPOSER, unknown);
	assert_null(references_take(&r, e, 3));
	assert_null(references_take(&r, GIVEN_ENTRY('b', LARGE), PROPOSER));
	assert_memory_equal(references_take(&r, e, PROPOSER), unknown, 32);
	assert_null(references_take(&r, e, PROPOSER));
}

FIXTURE_TEST(a_payload_goes_when_it_is_used_or_given_up)
{
	refer_to(forward('a', LARGE));
	assert_non_null(forward('b', LARGE));
	assert_non_null(forward('c', LARGE));
	references_resolve(&r, &append);
	entry_unref(held[--held_count]);
	references_on_new_route(&r);
	references_sweep(&r);
	assert_int_equal(r.count, 1);
	assert_ptr_equal(r.at[0].entry, held[1]);
}

FIXTURE_TEST(the_newest_given_up_payloads_stay_until_they_return)
{
	for (int i = 0; i < 10; i++) {
		assert_non_null(forward((char)('a' + i), LARGE));
		entry_unref(held[--held_count]);
	}
	references_sweep(&r);
	assert_int_equal(r.count, 8);
	append.entries[append.count++] = (struct wire_entry){
		.data = entry_bytes(GIVEN_ENTRY('c', LARGE))};
	refer_to(r.at[1].digest);
	references_resolve(&r, &append);
	assert_int_equal(append.entries[1].data.data[0], 'd');
	references_sweep(&r);
	assert_int_equal(r.count, 6);
}

FIXTURE_TEST(small_entries_and_copies_get_no_digest)
{
	struct entry *copy = GIVEN_ENTRY('a', LARGE);
	const uint8_t *digest;

	assert_null(forward('a', 65535));
	references_offer(&r, &copy, 1, &digest);
	assert_null(digest);
}

FIXTURE_TEST(the_number_of_references_is_bounded)
{
	for (int i = 0; i < 257; i++) {
		references_note(&r, GIVEN_ENTRY('a', 1), PROPOSER, unknown);
	}
	assert_non_null(references_take(&r, held[255], PROPOSER));
	assert_null(references_take(&r, held[256], PROPOSER));
	assert_null(forward('a', LARGE));
}

static void round_trip(uint64_t ms)
{
	append.count = 0;
	refer_to(forward('a', LARGE));
	now_ns += ms * MS;
	references_resolve(&r, &append);
}

FIXTURE_TEST(digests_pause_on_a_link_beyond_a_gigabit)
{
	round_trip(8);
	round_trip(7);
	assert_null(forward('a', LARGE));
	now_ns += UINT64_C(10000) * MS;
	assert_non_null(forward('a', LARGE));
}
