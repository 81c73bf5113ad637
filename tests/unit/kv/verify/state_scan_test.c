/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a scan covers every key at a bounded rate, can be canceled, and never
 * gives a digest for a state that it has not read whole. */
#include <stdio.h>
#include <string.h>

#include "kv/verify/state_scan.h"
#include "tests/lib/fakes/failing_batch.h"
#include "tests/lib/fakes/memstore.h"
#include "tests/lib/unit.h"

enum { KEYS = 100, VALUE_BYTES = 10000, WORK_PER_S = 1000 };

struct run {
	struct state_hash hash;
	struct scan_result result;
	uint64_t work_done;
	uint64_t last_ms;
	unsigned pauses;
	unsigned cancel_at; /* the number of a pause; 0: never */
	bool is_requested;
	bool has_writer;
	_Atomic uint64_t applied;
};

static bool on_pause(void *context, uint64_t work_done, uint64_t ms)
{
	struct run *r = context;

	r->applied += r->has_writer;
	r->last_ms = ms;
	r->work_done = work_done;
	return ++r->pauses != r->cancel_at;
}

static void put(struct store *s, const char *key, struct bytes value)
{
	struct kv_batch *b = s->ops->begin(s, nullptr, nullptr);

	kv_put(b, bytes_of_text(key), value);
	assert_int_equal(s->ops->commit(s, b), 0);
}

static int setup(void **state)
{
	static const uint8_t value[VALUE_BYTES];
	struct store *s = memstore_open(nullptr);
	char key[16];

	for (int i = 0; i < KEYS; i++) {
		(void)snprintf(key, sizeof key, "k%d", i);
		put(s, key, bytes_of(value, sizeof value));
	}
	*state = s;
	return 0;
}

static int teardown(void **state)
{
	struct store *s = *state;

	s->ops->close(s);
	return 0;
}

static int check(struct kv_reader *r, struct buffer *problem)
{
	int rc = kv_get(r, bytes_of_text("fault"), problem);

	return rc == STATUS_NOT_FOUND ? 0 : rc;
}

static void scan(struct store *s, struct kv_reader *reader, struct run *r)
{
	static const struct kv_machine machine = {.check = check};
	struct state_scan scan = {.store = s,
				  .machine = &machine,
				  .state = reader,
				  .work_per_s = WORK_PER_S,
				  .applied = r->is_requested ? &r->applied
							     : nullptr,
				  .pause = on_pause,
				  .context = r};

	state_scan_run(&scan, &r->hash, &r->result);
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(the_records_of_kv_are_covered_too)
{
	struct store *s = *state;
	struct run before = {};
	struct run after = {};

	scan(s, &s->reader, &before);
	put(s, "mborn", bytes_of_text(""));
	scan(s, &s->reader, &after);
	assert_int_equal(before.result.outcome, SCAN_DONE);
	assert_int_equal(after.result.outcome, SCAN_DONE);
	assert_false(digest_equal(before.result.digest, after.result.digest));
}

/* The test does not wait, so the last pause has the time of the whole scan: a
 * millisecond for each byte. */
FIXTURE_TEST(pauses_keep_the_rate)
{
	struct store *s = *state;
	struct run r = {};

	scan(s, &s->reader, &r);
	assert_in_range(r.pauses, KEYS, 3 * KEYS);
	assert_in_range(r.last_ms, r.work_done * 9 / 10, r.work_done);
}

FIXTURE_TEST(a_requested_scan_pauses_only_for_writers)
{
	struct store *s = *state;
	struct run quiet = {.is_requested = true};
	struct run busy = {
		.is_requested = true, .has_writer = true, .applied = 1};

	scan(s, &s->reader, &quiet);
	assert_int_equal(quiet.last_ms, 0);
	scan(s, &s->reader, &busy);
	assert_in_range(busy.last_ms, busy.work_done * 9 / 10, busy.work_done);
}

FIXTURE_TEST(the_finding_of_the_check_is_reported)
{
	struct store *s = *state;
	struct run r = {};

	put(s, "fault", bytes_of_text("a link count is wrong"));
	scan(s, &s->reader, &r);
	assert_int_equal(r.result.outcome, SCAN_DONE);
	assert_string_equal(r.result.inconsistency, "a link count is wrong");
}

FIXTURE_TEST(a_canceled_scan_ends_at_once_without_a_digest)
{
	struct store *s = *state;
	struct run r = {.cancel_at = 10};

	scan(s, &s->reader, &r);
	assert_int_equal(r.result.outcome, SCAN_CANCELED);
	assert_int_equal(r.pauses, 10);
}

static int get_rotten(struct kv_reader *, struct bytes, struct buffer *)
{
	return STATUS_CORRUPT;
}

static int scan_nothing(struct kv_reader *, struct bytes, struct bytes,
			kv_visit, void *)
{
	return 0;
}

FIXTURE_TEST(a_read_that_fails_in_the_check_is_damage)
{
	static const struct kv_reader_ops ops = {get_rotten, scan_nothing};
	struct kv_reader rotten = {&ops};
	struct run r = {};

	scan(*state, &rotten, &r);
	assert_int_equal(r.result.outcome, SCAN_DAMAGED);
}

/* A digest of a part, or a finding of damage, would get a sound replica replaced. */
FIXTURE_TEST(a_read_that_fails_without_damage_cancels_the_scan)
{
	struct store *s = *state;

	for (unsigned nth = 1; nth <= 2; nth++) {
		struct failing_batch f;
		struct run r = {};

		failing_batch_init_reader(&f, &s->reader);
		f.nth = nth;
		scan(s, &f.batch.reader, &r);
		assert_int_equal(r.result.outcome, SCAN_CANCELED);
	}
}
