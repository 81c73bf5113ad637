/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: from level 5 on, a user who reaches a limit of the locks leaves room
 * for root and for users who have few, and that room is bounded. */
#include <errno.h>
#include <stddef.h>

#include "fs/tree/lock/lock_record.h"
#include "fs/tree/resources.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum {
	ROOT = 0,
	GREEDY = 1000,
	MODEST = 1001,
	FILE_OF_ALL = 1,
	FREE_FILE = 99999
};

/* Each request has an owner of its own, so none is merged with another. */
static struct fs_lock new_lock(enum fs_lock_type type)
{
	static uint64_t number;

	number++;
	return (struct fs_lock){
		.type = type, .owner = number, .ticket = number};
}

static int request(struct tree_fixture *k, uint32_t uid, uint64_t ino,
		   enum fs_lock_type type)
{
	struct fs_op op = {
		.kind = FS_OP_LOCK, .flags = FS_WAIT, .ino = ino, .uid = uid};
	struct fs_lock lock = new_lock(type);
	struct buffer data = {};
	int error;

	fs_lock_encode(&lock, &data);
	op.data = buffer_bytes(&data);
	error = fixture_apply(k, &op);
	buffer_deinit(&data);
	return error;
}

/* Store the locks of uid on new files directly, because each request would
 * rewrite a whole table. With waits, a request waits for each file. */
static void given_locks(struct tree_fixture *k, uint32_t uid, unsigned files,
			unsigned each, bool waits)
{
	static uint64_t next_ino = 100;
	struct lock_summary s = {};

	k->level = FS_LEVEL_CONDITIONS;
	k->batch_size = UINT32_MAX;
	assert_int_equal(fixture_purge(k, 0), 0); /* this opens a batch */
	assert_int_equal(lock_summary_get(fixture_reader(k), &s), 0);
	for (unsigned n = 0; n < files; n++) {
		struct lock_table t = {.ino = files == 1 ? FILE_OF_ALL
							 : next_ino++};

		for (unsigned i = 0; i < each + waits; i++) {
			struct fs_lock lock =
				new_lock(i < each ? FS_SHARED : FS_EXCLUSIVE);

			lock.uid = uid;
			lock.has_account = true;
			lock_list_add(i < each ? &t.held : &t.waiting, lock);
		}
		lock_table_put(k->batch, &t, &s);
		lock_table_deinit(&t);
	}
	lock_summary_put(k->batch, &s);
	lock_summary_deinit(&s);
}

/* Return how many shared locks uid gets. */
static unsigned take_all(struct tree_fixture *k, uint32_t uid, uint64_t ino,
			 uint64_t step)
{
	unsigned count = 0;

	while (request(k, uid, ino + count * step, FS_SHARED) == 0) {
		count++;
	}
	assert_int_equal(k->result.error, ENOLCK);
	return count;
}

TREE_TEST(the_tree_has_reserves)
{
	struct tree_fixture *k = *state;
	struct fs_resources all;

	given_locks(k, GREEDY, 1023, 64, false);
	assert_int_equal(take_all(k, GREEDY, FREE_FILE, 1), 64);
	assert_int_equal(take_all(k, MODEST, FREE_FILE, 1), 64);
	assert_int_equal(fs_resources(fixture_reader(k), &all), 0);
	assert_int_equal(all.locks.top_uid, GREEDY);
	assert_int_equal(all.locks.top_used, 65536);

	given_locks(k, GREEDY, 255, 64, false);
	assert_int_equal(take_all(k, MODEST + 1, FREE_FILE, 1), 0);
	given_locks(k, ROOT, 255, 64, false);
	assert_int_equal(take_all(k, ROOT, FREE_FILE, 1), 64);

	fixture_end_session(k, 0);
	assert_int_equal(fixture_keys(k, 'p'), 0);
}

TREE_TEST(root_alone_leaves_the_reserves_to_others)
{
	struct tree_fixture *k = *state;

	given_locks(k, ROOT, 1024, 64, false);
	assert_int_equal(request(k, ROOT, FREE_FILE, FS_SHARED), ENOLCK);
	assert_int_equal(request(k, MODEST, FREE_FILE, FS_SHARED), 0);
}

TREE_TEST(a_file_has_reserves)
{
	struct tree_fixture *k = *state;

	given_locks(k, GREEDY, 1, 4095, false);
	assert_int_equal(take_all(k, GREEDY, FILE_OF_ALL, 0), 1);
	assert_int_equal(take_all(k, MODEST, FILE_OF_ALL, 0), 16);
	assert_int_equal(request(k, ROOT, FILE_OF_ALL, FS_EXCLUSIVE), 0);
	assert_true(k->result.waits);
}

TREE_TEST(waiting_has_reserves)
{
	struct tree_fixture *k = *state;

	given_locks(k, GREEDY, 4096, 1, true);
	for (uint64_t ino = FREE_FILE; ino < FREE_FILE + 2; ino++) {
		assert_int_equal(request(k, GREEDY, ino, FS_SHARED), 0);
		assert_int_equal(request(k, GREEDY, ino, FS_EXCLUSIVE), ENOLCK);
		assert_int_equal(request(k, ino == FREE_FILE ? ROOT : MODEST,
					 ino, FS_EXCLUSIVE),
				 0);
	}
}

TREE_TEST(level_4_has_no_reserves)
{
	struct tree_fixture *k = *state;

	given_locks(k, GREEDY, 1, 4096, false);
	k->level = FS_LEVEL_HISTORY;
	assert_int_equal(request(k, ROOT, FILE_OF_ALL, FS_SHARED), ENOLCK);
}

TREE_TEST(further_users_share_one_account)
{
	struct tree_fixture *k = *state;
	struct fs_resources all;

	k->level = FS_LEVEL_CONDITIONS;
	for (uint32_t uid = 1; uid <= LIMIT_ACCOUNTS + 3; uid++) {
		assert_int_equal(request(k, uid, uid, FS_SHARED), 0);
	}
	assert_int_equal(request(k, ROOT, FREE_FILE, FS_SHARED), 0);
	assert_int_equal(fs_resources(fixture_reader(k), &all), 0);
	assert_int_equal(all.locks.top_uid, FS_UID_UNKNOWN);
	assert_int_equal(all.locks.top_used, 3);
}
