/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: only names in constant use are cached, and a directory is closed
 * while the kernel may have a stale name in it. The test is kv and its
 * clock. */
#include <stddef.h>
#include <stdint.h>

#include <sys/stat.h>

#include "fs/mount/cache/dentry_cache.h"
#include "fs/tree/cache_key.h"
#include "tests/lib/unit.h"

constexpr uint64_t SLEEPS = UINT64_MAX;

enum { DIR_INO = 5, OTHER_INO = 6, SINCE = 10, CHANGE = 11 };

static struct dentry_cache *cache;
static uint64_t now_ms, progress;
static uint64_t name;	 /* the cache key of "f" */
static uint64_t pending; /* a cache key that the lease does not cover */
static pid_t caller;
static pid_t sleeper; /* a caller that sleeps, whatever `progress` says */
static bool is_directory;
static struct dentry_reply reply; /* the last one */

uint64_t clock_ms(void)
{
	return now_ms;
}

uint64_t kv_read_lease(struct kv *, const struct kv_cache_keys *cache_keys,
		       uint64_t since)
{
	assert_int_equal(since, SINCE);
	for (size_t i = 0; i < cache_keys->count; i++) {
		if (cache_keys->at[i] == pending) {
			return 0;
		}
	}
	return now_ms + 400;
}

static uint64_t progress_of(pid_t pid)
{
	return pid == sleeper ? SLEEPS : progress;
}

static int set_up(void **)
{
	now_ms = 1000;
	progress = SLEEPS;
	name = fs_cache_key_of_name(DIR_INO, bytes_of_text("f"));
	pending = 0;
	caller = 100;
	sleeper = 0;
	is_directory = false;
	cache = dentry_cache_new(nullptr, progress_of);
	return 0;
}

static int tear_down(void **)
{
	dentry_cache_free(cache);
	return 0;
}

static uint32_t grant_timeout(uint64_t cache_key)
{
	reply = (struct dentry_reply){.dir = DIR_INO,
				      .cache_key = cache_key,
				      .since = SINCE,
				      .caller = caller,
				      .is_directory = is_directory};
	return dentry_cache_timeout(cache, &reply);
}

/* Answer this many look-ups, and return the timeout of the last. */
static uint32_t use(uint64_t cache_key, unsigned count)
{
	uint32_t timeout_ms = 0;

	for (; count > 0; count--) {
		timeout_ms = grant_timeout(cache_key);
		if (timeout_ms != 0) {
			dentry_cache_sent(cache, &reply);
		}
	}
	return timeout_ms;
}

static void change(const char *text)
{
	struct fs_notification notification = {.kind = FS_NOTIFICATION_ENTRY,
					       .ino = 9,
					       .dir = DIR_INO,
					       .name = bytes_of_text(text)};

	dentry_cache_on_notification(cache, CHANGE, &notification);
	if (dentry_cache_wants_look(cache)) {
		dentry_cache_look(cache);
	}
}

static bool is_closed(uint64_t dir, uint64_t version)
{
	struct fs_attr attr = {.ino = dir, .mode = S_IFDIR, .version = version};

	return dentry_cache_is_closed(cache, &attr);
}

/* Let time pass until the directory opens, and return how much. */
static uint64_t closed_ms(void)
{
	uint64_t began_ms = now_ms;

	while (is_closed(DIR_INO, CHANGE) && now_ms < began_ms + 5000) {
		now_ms++;
	}
	return now_ms - began_ms;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(only_a_name_in_constant_use_is_cached)
{
	assert_int_equal(use(name, NAME_USES - 1), 0);
	now_ms += NAME_GAP_MS;
	assert_int_equal(use(name, 1), NAME_TIMEOUT_MS);
	now_ms += NAME_GAP_MS + 1;
	assert_int_equal(use(name, 1), 0);
}

FIXTURE_TEST(a_timeout_needs_the_lease_and_a_visible_caller)
{
	pending = name;
	assert_false(use(name, NAME_USES));
	pending = 0;
	assert_true(use(name, 1));
	caller = 0;
	assert_false(use(name, 1));
}

FIXTURE_TEST(a_stale_name_closes_what_has_changed_since)
{
	struct fs_attr file = {.ino = 9, .mode = S_IFREG, .version = CHANGE};

	assert_true(use(name, NAME_USES));
	change("g");
	assert_int_equal(closed_ms(), 0);
	change("f");
	assert_true(is_closed(OTHER_INO, CHANGE));
	assert_false(is_closed(OTHER_INO, CHANGE - 1));
	assert_false(dentry_cache_is_closed(cache, &file));
	assert_int_equal(closed_ms(), NAME_TIMEOUT_MS + NAME_TICKS_MS);
}

FIXTURE_TEST(an_expired_name_closes_nothing)
{
	assert_true(use(name, NAME_USES));
	now_ms += NAME_RUN_MS + NAME_TIMEOUT_MS + NAME_TICKS_MS;
	change("f");
	assert_int_equal(closed_ms(), 0);
}

FIXTURE_TEST(a_snapshot_closes_every_directory)
{
	assert_true(use(name, NAME_USES));
	dentry_cache_on_notification(cache, CHANGE, nullptr);
	assert_true(is_closed(OTHER_INO, 1));
}

static void look_up_many_names(void)
{
	for (uint64_t i = 0; i < NAME_USES; i++) {
		assert_false(use(name + i, 1));
	}
}

FIXTURE_TEST(a_plain_listing_caches_nothing)
{
	assert_false(use(DIR_INO, 10 * NAME_USES));
}

FIXTURE_TEST(a_listing_caches_every_name)
{
	look_up_many_names();
	assert_int_equal(use(DIR_INO, 1), NAME_LISTING_MS);
	change("g");
	assert_int_equal(closed_ms(), NAME_LISTING_MS + NAME_TICKS_MS);
}

FIXTURE_TEST(the_timeout_does_not_count_before_the_reply)
{
	use(name, NAME_USES - 1);
	assert_true(grant_timeout(name));
	change("f");
	assert_int_equal(closed_ms(), 5000);
	dentry_cache_sent(cache, &reply);
	assert_int_equal(closed_ms(), NAME_TIMEOUT_MS + NAME_TICKS_MS);
}

FIXTURE_TEST(an_earlier_reply_is_not_taken_for_the_next)
{
	struct dentry_reply earlier;

	use(name, NAME_USES - 1);
	assert_true(grant_timeout(name));
	earlier = reply;
	assert_true(grant_timeout(name));
	dentry_cache_sent(cache, &earlier);
	change("f");
	assert_int_equal(closed_ms(), 5000);
}

FIXTURE_TEST(a_caller_that_asks_for_another_name_has_run)
{
	progress = 70;
	assert_true(use(name, NAME_USES));
	assert_false(use(name + 1, 1));
	now_ms += 5;
	change("f");
	assert_int_equal(closed_ms(), NAME_TIMEOUT_MS + NAME_TICKS_MS - 5);
}

FIXTURE_TEST(the_timeout_counts_once_the_caller_has_run)
{
	progress = 70;
	assert_true(use(name, NAME_USES));
	change("f");
	progress = 71; /* that may be rounding */
	assert_true(is_closed(DIR_INO, CHANGE));
	now_ms += 300;
	progress = 72;
	assert_int_equal(closed_ms(), NAME_TIMEOUT_MS + NAME_TICKS_MS);
}

FIXTURE_TEST(a_caller_that_never_runs_is_given_up)
{
	progress = 70;
	assert_true(use(name, NAME_USES));
	change("f");
	assert_int_equal(closed_ms(),
			 NAME_RUN_MS + NAME_TIMEOUT_MS + NAME_TICKS_MS);
}

FIXTURE_TEST(every_caller_of_a_name_is_watched)
{
	progress = 70;
	assert_true(use(name, NAME_USES));
	sleeper = ++caller;
	assert_true(use(name, 1));
	change("f");
	assert_int_equal(closed_ms(),
			 NAME_RUN_MS + NAME_TIMEOUT_MS + NAME_TICKS_MS);
}

FIXTURE_TEST(a_caller_does_not_displace_another)
{
	progress = 70;
	assert_true(use(name, NAME_USES));
	caller += 1 << 16; /* shares its slot */
	assert_false(use(name, 1));
	progress = SLEEPS;
	assert_true(use(name, 1));
}

FIXTURE_TEST(a_name_keeps_its_place_while_it_may_be_cached)
{
	const uint64_t step = 1ULL << 40; /* keys with the same slots */
	uint64_t rival = name;

	while (use(rival, NAME_USES) != 0) {
		rival += step;
	}
	assert_int_equal((rival - name) / step, 4);
	now_ms += NAME_GAP_MS + 1;
	assert_false(use(rival, NAME_USES));
	now_ms += NAME_TIMEOUT_MS + NAME_TICKS_MS;
	assert_true(use(rival, NAME_USES));
}

FIXTURE_TEST(no_name_is_cached_for_a_while_after_a_wait)
{
	assert_true(use(name, NAME_USES));
	change("f");
	now_ms += NAME_PAUSE_MS - 1;
	assert_int_equal(closed_ms(), 0);
	assert_false(use(name, NAME_USES));
	now_ms++;
	assert_true(use(name, NAME_USES));
}

FIXTURE_TEST(new_rights_close_only_the_directory_of_the_name)
{
	assert_true(use(name, NAME_USES));
	assert_false(
		dentry_cache_rights_change(cache, DIR_INO, bytes_of_text("g")));
	assert_true(
		dentry_cache_rights_change(cache, DIR_INO, bytes_of_text("f")));
	assert_true(is_closed(DIR_INO, 1));
	assert_false(is_closed(OTHER_INO, CHANGE));
	change("f"); /* a rename may carry it away */
	assert_true(is_closed(OTHER_INO, CHANGE));
}

FIXTURE_TEST(new_rights_make_a_listing_stale)
{
	look_up_many_names();
	assert_true(use(DIR_INO, 1));
	assert_true(
		dentry_cache_rights_change(cache, DIR_INO, bytes_of_text("g")));
	assert_int_equal(closed_ms(), NAME_LISTING_MS + NAME_TICKS_MS);
}

/* Use the name every 200 ms for this long, and return the last timeout. */
static uint32_t use_slowly(uint64_t duration_ms)
{
	uint32_t timeout_ms = 0;

	for (; duration_ms > 0; duration_ms -= 200) {
		now_ms += 200;
		timeout_ms = use(name, 1);
	}
	return timeout_ms;
}

FIXTURE_TEST(the_timeout_of_a_directory_grows_with_its_use)
{
	is_directory = true;
	assert_int_equal(use(name, NAME_USES - 1), 0);
	assert_int_equal(use(name, 1), 10);
	assert_int_equal(use_slowly(400), 25);
	assert_int_equal(use_slowly(2000), 50);
	change("g");
	assert_int_equal(closed_ms(), 0);
	change("f");
	assert_int_equal(closed_ms(), 50 + NAME_TICKS_MS);
}

FIXTURE_TEST(a_directory_that_was_idle_begins_anew)
{
	is_directory = true;
	use(name, NAME_USES);
	assert_int_equal(use_slowly(2000), 50);
	now_ms += NAME_DIRECTORY_GAP_MS + 1;
	assert_int_equal(use(name, NAME_USES - 1), 0);
	assert_int_equal(use(name, 1), 10);
}

/* Otherwise `rm -r` of a tree in constant use would wait long for each one. */
FIXTURE_TEST(a_wait_shortens_the_timeouts_of_all_directories)
{
	uint64_t other = fs_cache_key_of_name(DIR_INO, bytes_of_text("g"));

	is_directory = true;
	use(name, NAME_USES);
	assert_int_equal(use_slowly(2000), 50);
	assert_true(use(other, NAME_USES));
	change("g");
	for (unsigned ms = 0; ms < NAME_PAUSE_MS; ms += NAME_GAP_MS) {
		now_ms += NAME_GAP_MS;
		assert_int_equal(use(name, 1), 10);
	}
	assert_int_equal(use_slowly(400), 25);
}

FIXTURE_TEST(a_takeover_closes_every_directory)
{
	dentry_cache_inherit(cache);
	assert_true(is_closed(OTHER_INO, 1));
	assert_int_equal(closed_ms(), NAME_DIRECTORY_MS + NAME_TICKS_MS);
}
