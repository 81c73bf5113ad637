/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the read lease covers a read unless an entry that the reader has not
 * seen may change its cache key. The test is the node, the clock and the
 * cache. */
#include <stddef.h>
#include <stdint.h>

#include "base/mem.h"
#include "kv/apply/command.h"
#include "kv/kv_internal.h"
#include "tests/lib/unit.h"

static struct kv *kv;
static uint64_t now_ms, until_ms, revoked;
static bool is_wanted, is_revoked;

uint64_t clock_ms(void)
{
	return now_ms;
}

raft_ms node_read_lease(const struct node *)
{
	return until_ms;
}

void node_want_read_lease(struct node *, bool wanted)
{
	is_wanted = wanted;
}

void node_log(const struct node *, raft_index *base, raft_index *commit,
	      raft_index *last)
{
	*base = 0;
	*commit = 8;
	*last = 10;
}

/* Each byte of an operation is a cache key, and * stands for anything. */
static void cache_keys_of(void *, struct bytes operation,
			  struct kv_cache_keys *cache_keys)
{
	for (size_t i = 0; i < operation.size; i++) {
		cache_keys->at[cache_keys->count++] =
			operation.data[i] == '*' ? KV_CACHE_KEY_ANYTHING
						 : operation.data[i];
	}
}

static int set_up(void **)
{
	kv = mem_zalloc(sizeof *kv);
	kv->machine.cache_keys = cache_keys_of;
	now_ms = 1000;
	until_ms = 1400;
	kv_read_lease_init(&kv->read_lease);
	kv_read_lease_start(kv);
	return 0;
}

static int tear_down(void **)
{
	kv_read_lease_deinit(&kv->read_lease);
	mem_free(kv);
	return 0;
}

static void append_entry(raft_index index, struct entry *e)
{
	e->index = index;
	kv_read_lease_on_appended(kv, &e, 1);
	entry_unref(e);
}

static void append(raft_index index, const char *cache_keys)
{
	struct entry *e = command_operation(bytes_of_text(cache_keys));

	command_stamp(e, 1, 1, 1);
	append_entry(index, e);
}

static uint64_t covers(uint64_t cache_key, uint64_t since)
{
	return kv_read_lease(kv, &(struct kv_cache_keys){2, {'z', cache_key}},
			     since);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(nothing_is_covered_without_a_lease)
{
	atomic_store(&kv->applied, 10);
	assert_int_equal(covers('a', 10), 1400);
	assert_true(kv_read_lease_covers_all(kv));
	until_ms = 0;
	assert_false(covers('a', 10));
	assert_false(kv_read_lease_covers_all(kv));
}

FIXTURE_TEST(an_entry_uncovers_only_its_cache_keys)
{
	atomic_store(&kv->applied, 10);
	append(11, "ab");
	append_entry(12, command_init_root(bytes_of_text("c")));
	assert_false(covers('a', 10));
	assert_false(covers('b', 10));
	assert_true(covers('d', 10));
	assert_true(covers('a', 11));
	assert_false(covers('c', 11));
	assert_false(kv_read_lease_covers_all(kv));
}

FIXTURE_TEST(a_read_from_before_an_entry_stays_uncovered)
{
	append(11, "a");
	atomic_store(&kv->applied, 11);
	assert_false(covers('a', 10));
}

FIXTURE_TEST(other_entries_uncover_no_cache_key)
{
	append_entry(11, entry_new(ENTRY_NOOP, "", 0));
	append_entry(12, command_verify(false));
	append_entry(13, entry_new(ENTRY_COMMAND, "a", 1)); /* malformed */
	assert_true(covers('a', 10));
}

FIXTURE_TEST(the_log_at_the_start_may_change_anything)
{
	assert_false(covers('a', 9));
	assert_true(covers('a', 10));
}

FIXTURE_TEST(a_snapshot_may_change_anything)
{
	kv_read_lease_on_load(kv, 50);
	assert_false(covers('a', 10));
	assert_true(covers('a', 50));
}

FIXTURE_TEST(a_truncation_keeps_earlier_entries_in_force)
{
	append(11, "a");
	append(12, "b");
	append(13, "a");
	append(12, "c");
	assert_false(covers('a', 10));
	assert_true(covers('a', 12));
}

static void on_revoke(void *, const struct kv_cache_keys *cache_keys)
{
	revoked = cache_keys->at[0];
	assert_false(covers(revoked, 10));
}

static bool has_revoked(void *)
{
	return is_revoked;
}

FIXTURE_TEST(the_cache_revokes_when_it_can_promise_no_more)
{
	const struct kv_cache cache = {nullptr, on_revoke, has_revoked};

	kv_set_cache(kv, &cache);
	append(11, "a");
	assert_int_equal(revoked, 'a');
	assert_false(kv_read_lease_has_revoked(kv));
	is_revoked = true;
	assert_true(kv_read_lease_has_revoked(kv));

	is_revoked = false;
	kv_set_cache(kv, nullptr);
	append(12, "b");
	assert_int_equal(revoked, 'a');
	assert_true(kv_read_lease_has_revoked(kv));
}

FIXTURE_TEST(the_end_of_a_session_may_change_anything)
{
	const struct kv_cache cache = {nullptr, on_revoke, has_revoked};
	const struct session_owner owner = {1, 1, 1};

	kv_set_cache(kv, &cache);
	append_entry(11, command_end(1));
	assert_int_equal(revoked, KV_CACHE_KEY_SESSION_END);
	assert_false(covers('a', 10));
	assert_true(covers('a', 11));

	revoked = 0;
	append_entry(12,
		     command_open(&owner, 0)); /* it ends the node's last one */
	assert_int_equal(revoked, KV_CACHE_KEY_SESSION_END);
	assert_false(covers('a', 11));
}

FIXTURE_TEST(an_operation_may_change_anything)
{
	append(11, "*");
	assert_false(covers('a', 10));
	assert_true(covers('a', 11));
}

static bool wants_at(uint64_t ms)
{
	kv_read_lease_tick(kv, ms);
	return is_wanted;
}

FIXTURE_TEST(a_lease_is_wanted_for_a_while_after_a_read)
{
	assert_true(covers('a', 10)); /* that is no read */
	assert_false(wants_at(1000));
	assert_true(kv_is_fresh(kv, &(struct kv_cache_keys){}, 10));
	assert_true(is_wanted);	    /* before the next tick */
	assert_true(wants_at(999)); /* the loop has read the clock earlier */
	assert_true(wants_at(2999));
	assert_false(wants_at(3000));
}
