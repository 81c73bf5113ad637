/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: attributes are cached only within the read lease, and are revoked
 * before a change. The test is kv, its clock and the kernel. */
#include <stddef.h>
#include <stdint.h>

#include "fs/mount/cache/attr_cache.h"
#include "fs/tree/cache_key.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum { SINCE = 10 };

static struct tree_fixture tree;
static struct attr_cache *cache;
static const struct kv_cache *callbacks;
static struct fs_attr file;
static uint64_t name;	 /* the cache key of its name */
static uint64_t pending; /* a cache key that the lease does not cover */
static uint64_t now_ms;
static uint64_t revoked; /* the last inode */
static bool kernel_knows;
static unsigned
	misses; /* so many revocations come before the kernel has the inode */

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
	return 1400;
}

void kv_set_cache(struct kv *, const struct kv_cache *set)
{
	callbacks = set;
}

struct kv_reader *kv_newest(struct kv *)
{
	return fixture_reader(&tree);
}

static bool on_revoke(void *, uint64_t ino)
{
	revoked = ino;
	if (misses > 0) {
		misses--;
		return false;
	}
	return kernel_knows;
}

static void learn(void)
{
	attr_cache_learn(cache, &file, FS_ROOT, bytes_of_text("f"));
}

static int set_up(void **)
{
	fixture_open(&tree);
	file = fixture_attr(&tree, GIVEN_FILE(&tree, FS_ROOT, "f"));
	name = fs_cache_key_of_name(FS_ROOT, bytes_of_text("f"));
	pending = 0;
	now_ms = 1000;
	revoked = 0;
	kernel_knows = true;
	cache = attr_cache_new(nullptr, on_revoke, nullptr);
	learn();
	return 0;
}

static int tear_down(void **)
{
	kernel_knows = true;
	if (callbacks != nullptr) {
		attr_cache_free(cache);
	}
	fixture_close(&tree);
	return 0;
}

static uint32_t lookup(void)
{
	struct attr_reply reply = {&file, SINCE, now_ms, name};

	return attr_cache_timeout(cache, &reply);
}

static uint32_t getattr(const struct fs_attr *attr)
{
	struct attr_reply reply = {attr, SINCE, now_ms, 0};

	return attr_cache_timeout(cache, &reply);
}

/* Return the inode that an entry with this cache key revokes, or 0. */
static uint64_t append(uint64_t cache_key)
{
	revoked = 0;
	callbacks->revoke(callbacks->context,
			  &(struct kv_cache_keys){2, {999, cache_key}});
	return revoked;
}

static bool has_revoked(void)
{
	return callbacks->has_revoked(callbacks->context);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(a_timeout_ends_before_the_lease)
{
	assert_int_equal(lookup(), 400 - ATTR_MARGIN_MS);
	now_ms = 1399 - ATTR_MARGIN_MS;
	assert_int_equal(getattr(&file), 1);
	now_ms = 1399;
	assert_int_equal(lookup(), 0);
}

FIXTURE_TEST(a_reply_that_was_written_late_is_revoked)
{
	assert_true(lookup());
	now_ms += ATTR_MARGIN_MS;
	attr_cache_sent(cache, file.ino, 1000);
	assert_int_equal(revoked, 0);
	now_ms++;
	attr_cache_sent(cache, file.ino, 1000);
	assert_int_equal(revoked, file.ino);
}

FIXTURE_TEST(after_a_takeover_the_kernel_may_know_any_inode)
{
	attr_cache_forget(cache, file.ino, 1);
	attr_cache_inherit(cache);
	learn();

	assert_int_equal(lookup(), 0);
	now_ms += ATTR_SETTLE_MS;
	assert_true(getattr(&file));
	attr_cache_forget(cache, file.ino, 1);
	assert_int_equal(revoked, file.ino);
}

FIXTURE_TEST(the_inode_and_its_name_each_revoke_once)
{
	assert_true(lookup());
	assert_int_equal(append(FS_CACHE_KEY_ANY_NAMED), 0);
	assert_int_equal(append(file.ino), file.ino);
	assert_int_equal(append(name), 0);
	assert_true(getattr(&file));
	assert_int_equal(append(name), file.ino);
	assert_int_equal(append(file.ino), 0);
	assert_true(has_revoked());
}

FIXTURE_TEST(attributes_are_revoked_shortly_after_expiry_too)
{
	assert_true(lookup());
	now_ms = 2000;
	assert_int_equal(append(name), file.ino);
}

FIXTURE_TEST(a_pending_entry_prevents_a_timeout)
{
	pending = file.ino;
	assert_false(lookup() || getattr(&file));
	pending = name;
	assert_false(lookup() || getattr(&file));
}

FIXTURE_TEST(a_file_needs_exactly_one_name)
{
	file.nlink = 2;
	assert_false(lookup() || getattr(&file));
	file.nlink = 0;
	assert_false(getattr(&file));
}

FIXTURE_TEST(no_timeout_depends_on_a_former_name)
{
	assert_int_equal(fixture_rename(&tree, FS_ROOT, "f", FS_ROOT, "g", 0),
			 0);
	assert_false(getattr(&file));
	GIVEN_FILE(&tree, FS_ROOT, "f");
	assert_false(getattr(&file));
	attr_cache_learn(cache, &file, FS_ROOT, bytes_of_text("g"));
	now_ms += ATTR_SETTLE_MS;
	assert_true(getattr(&file));
}

FIXTURE_TEST(two_timeouts_never_depend_on_one_name)
{
	assert_true(lookup());
	file.ino++;
	learn();
	assert_false(lookup());
	assert_int_equal(revoked, file.ino - 1);
	assert_true(lookup());
}

/* The kernel has discarded a revocation, because the inode was about to be created (AC3). */
static void GIVEN_A_MISSED_REVOCATION(void)
{
	assert_true(lookup());
	kernel_knows = false;
	append(name);
	assert_false(has_revoked());
}

FIXTURE_TEST(a_revocation_is_repeated_until_the_inode_is_there)
{
	GIVEN_A_MISSED_REVOCATION();
	assert_false(lookup());
	kernel_knows = true;
	assert_true(has_revoked());
}

FIXTURE_TEST(a_revocation_is_repeated_until_the_last_forget)
{
	learn();
	GIVEN_A_MISSED_REVOCATION();
	attr_cache_forget(cache, file.ino, 1);
	assert_false(has_revoked());
	attr_cache_forget(cache, file.ino, 1);
	assert_true(has_revoked());
	assert_int_equal(append(name), 0);
}

FIXTURE_TEST(a_revocation_is_repeated_until_the_lease_ends)
{
	GIVEN_A_MISSED_REVOCATION();
	now_ms = 1399;
	assert_false(has_revoked());
	now_ms = 1400;
	assert_true(has_revoked());
}

/* Changed attributes get a timeout only after ATTR_SETTLE_MS (AC4). */
static void assert_settles(void)
{
	assert_false(lookup());
	now_ms += ATTR_SETTLE_MS - 1;
	assert_false(lookup());
	now_ms++;
	assert_true(lookup());
}

FIXTURE_TEST(changed_attributes_settle_first)
{
	file.mode ^= 1;
	assert_settles();
	file.uid++;
	assert_settles();
	file.gid++;
	assert_settles();
	file.version++;
	assert_settles();
}

FIXTURE_TEST(the_first_reply_under_another_name_has_no_timeout)
{
	learn();
	assert_true(lookup());
	attr_cache_learn(cache, &file, FS_ROOT, bytes_of_text("g"));
	assert_settles();
	attr_cache_learn(cache, &file, FS_ROOT + 1, bytes_of_text("g"));
	assert_settles();
}

/* After this change, only the reply to a GETATTR gets a timeout (AC5). */
static void assert_needs_getattr(const struct fs_notification *notification)
{
	attr_cache_on_notification(cache, notification);
	assert_false(getattr(&file));
	now_ms += ATTR_SETTLE_MS;
	assert_false(lookup());
	assert_true(getattr(&file));
	assert_true(lookup());
}

FIXTURE_TEST(a_possibly_stale_acl_needs_a_getattr)
{
	assert_needs_getattr(&(struct fs_notification){
		.kind = FS_NOTIFICATION_ATTR, .ino = file.ino});
	assert_needs_getattr(nullptr);
}

static uint64_t sleeps(pid_t)
{
	return UINT64_MAX;
}

FIXTURE_TEST(new_rights_revoke_the_directory_of_a_cached_name)
{
	struct dentry_cache *names = dentry_cache_new(nullptr, sleeps);
	struct dentry_reply reply = {.dir = FS_ROOT,
				     .cache_key = name,
				     .since = SINCE,
				     .caller = 100};
	struct fs_attr root = fixture_attr(&tree, FS_ROOT);

	attr_cache_set_dentry_cache(cache, names);
	getattr(&root);
	now_ms += ATTR_SETTLE_MS;
	assert_true(getattr(&root));
	assert_int_equal(append(fs_cache_key_of_rights(file.ino)), 0);
	for (int i = 0; i < NAME_USES; i++) {
		dentry_cache_timeout(names, &reply);
	}
	assert_int_equal(append(file.ino), 0);
	assert_int_equal(append(fs_cache_key_of_rights(file.ino)), FS_ROOT);
	assert_true(dentry_cache_is_closed(names, &root));
	attr_cache_free(cache);
	dentry_cache_free(names);
}

FIXTURE_TEST(no_timeout_outlives_the_cache)
{
	assert_true(lookup());
	attr_cache_free(cache);
	assert_int_equal(revoked, file.ino);
	assert_null(callbacks);
}

FIXTURE_TEST(the_end_of_a_session_revokes_what_it_can_change)
{
	struct fs_attr root = fixture_attr(&tree, FS_ROOT);

	assert_true(lookup());
	assert_int_equal(append(KV_CACHE_KEY_SESSION_END), 0);

	file.is_registered = true;
	assert_true(lookup());
	assert_int_equal(append(KV_CACHE_KEY_SESSION_END), file.ino);

	(void)getattr(&root);
	now_ms += ATTR_SETTLE_MS;
	assert_true(getattr(&root));
	assert_int_equal(append(KV_CACHE_KEY_SESSION_END), FS_ROOT);
}

FIXTURE_TEST(an_entry_that_may_change_anything_revokes_a_plain_file)
{
	assert_true(lookup());
	assert_int_equal(append(KV_CACHE_KEY_ANYTHING), file.ino);
}

/* The last reply may still be about to create its inode in the kernel. */
FIXTURE_TEST(a_stopping_daemon_repeats_a_missed_revocation)
{
	assert_true(lookup());
	misses = 3;
	attr_cache_free(cache);
	assert_int_equal(misses, 0);
}
