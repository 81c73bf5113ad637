/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the truncation of an open(O_TRUNC) happens once, wherever the daemon
 * is killed. The test is kv, and counts the truncations that are sent alone.
 * The next daemon also finds the memory of databases as it was. */
#include <errno.h>
#include <linux/fuse.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include "base/status.h"
#include "fs/mount/handle/database_memory.h"
#include "fs/mount/handle/handle_fence.h"
#include "fs/mount/kernel/kernel_format.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/mount/truncate/truncate_order_fixture.h"

enum { INO = 7, ID = 20, OTHER_ID = 22, OPENER = 100 };

/* Each test has two daemons. One that has crashed is never freed. */
static struct mount daemons[48];
static struct mount *m = daemons;
static struct request request;
static size_t proposed_before; /* by earlier daemons */

static void start(struct takeover_state *takeover_state)
{
	CHECK(takeover_state != nullptr && m + 1 < daemons + COUNT_OF(daemons));
	m++;
	m->config.takeover_state = takeover_state;
	m->common.config = &m->config;
	handles_init(&m->handles, nullptr, takeover_state);
	kernel_inodes_init(&m->inodes, true);
}

static void restore(void)
{
	start(takeover_state_open(
		dup(takeover_state_fd(m->config.takeover_state))));
	proposed_before = proposed_count;
	handles_restore(&m->handles, &m->inodes);
}

static void WHEN_TAKEN_OVER(void)
{
	restore();
	truncate_order_resume(m);
}

static void THEN_TRUNCATIONS_FOLLOW(size_t count)
{
	truncate_order_expire(m, UINT64_MAX);
	assert_int_equal(proposed_count - proposed_before, count);
}

static void open_truncating(uint64_t id)
{
	struct handle *handle = handle_new(&m->handles, INO, false, OPENER);

	handle_publish(&m->handles, handle, id, DATABASE_SQLITE_JOURNAL, 0);
	handle->deferred.seen = (struct seen_content){SEEN_VERSION, SEEN_SIZE};
	truncate_order_open(m, handles_get(&m->handles, id));
}

static int set_up(void **)
{
	start(takeover_state_create());
	open_truncating(ID);
	return 0;
}

static struct request *arrive(uint32_t opcode, uint64_t unique)
{
	struct fuse_in_header header = {.opcode = opcode, .unique = unique};

	request = (struct request){
		.mount = m,
		.handle = handles_get(&m->handles, ID),
		.pending = pending_begin(m->config.takeover_state,
					 bytes_of(&header, sizeof header))};
	return &request;
}

/* An empty result is a success. */
static void write_until(enum kv_outcome outcome)
{
	(void)truncate_order_enter(arrive(FUSE_WRITE, 30),
				   TRUNCATE_ORDER_WRITE);
	pending_new_saved_result(&request.pending, 0)->outcome = outcome;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, nullptr)

FIXTURE_TEST(a_deferred_truncation_goes_on_waiting_for_its_write)
{
	WHEN_TAKEN_OVER();
	write_until(KV_APPLIED);
	THEN_TRUNCATIONS_FOLLOW(0);
	assert_int_equal(kernel_inodes_kind(&m->inodes, INO),
			 DATABASE_SQLITE_JOURNAL);
}

FIXTURE_TEST(an_applied_write_has_done_all_truncations)
{
	open_truncating(OTHER_ID);
	write_until(KV_APPLIED);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(0);
	assert_int_equal(handles_get(&m->handles, ID)->trunc.state, TRUNC_NONE);
	assert_int_equal(handles_get(&m->handles, OTHER_ID)->trunc.state,
			 TRUNC_NONE);
}

FIXTURE_TEST(a_write_that_was_not_applied_leaves_them_owed)
{
	open_truncating(OTHER_ID);
	write_until(KV_NOT_APPLIED);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(2);
}

FIXTURE_TEST(a_write_with_an_unknown_outcome_is_not_erased)
{
	write_until(KV_UNKNOWN);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(0);
}

FIXTURE_TEST(the_lost_truncation_of_a_closed_file_is_sent_again)
{
	truncate_order_close(m, handles_get(&m->handles, ID));
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(1);
	assert_null(handles_get(&m->handles, ID));
}

FIXTURE_TEST(an_applied_truncation_is_not_sent_again)
{
	truncate_order_close(m, handles_get(&m->handles, ID));
	proposed[proposed_count - 1].saved_result->outcome = KV_APPLIED;
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(0);
	assert_null(handles_find(&m->handles, INO));
}

FIXTURE_TEST(an_unanswered_open_leaves_no_handle)
{
	(void)arrive(FUSE_CREATE, ID);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(0);
	assert_null(handles_find(&m->handles, INO));
}

FIXTURE_TEST(an_unanswered_setattr_is_recognised_again)
{
	arrive(FUSE_SETATTR, 30)->pending.record->opens = ID;
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(0);
	assert_true(handles_is_opening(&m->handles, INO, OPENER));
}

FIXTURE_TEST(a_replayed_flush_counts_once)
{
	assert_false(truncate_order_count_flush(arrive(FUSE_FLUSH, 30)));
	WHEN_TAKEN_OVER();
	assert_false(truncate_order_count_flush(arrive(FUSE_FLUSH, 30)));
	assert_true(truncate_order_count_flush(arrive(FUSE_FLUSH, 32)));
}

FIXTURE_TEST(the_next_daemon_knows_what_the_open_saw)
{
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(1);
	assert_int_equal(proposed[proposed_count - 1].op.version, SEEN_VERSION);
	assert_int_equal(proposed[proposed_count - 1].op.size, SEEN_SIZE);
}

FIXTURE_TEST(a_truncation_with_an_unknown_outcome_is_sent_again)
{
	truncate_order_close(m, handles_get(&m->handles, ID));
	proposed[proposed_count - 1].saved_result->outcome = KV_UNKNOWN;
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(1);
}

FIXTURE_TEST(a_write_that_the_holder_failed_leaves_the_content)
{
	restore();
	handles_refuse_write(&m->handles, ID, 3);
	WHEN_TAKEN_OVER();
	assert_false(truncate_order_count_flush(arrive(FUSE_FLUSH, 30)));
	assert_false(truncate_order_count_flush(arrive(FUSE_FLUSH, 32)));
	assert_true(handles_get(&m->handles, ID)->refused.awaits_undo);
	THEN_TRUNCATIONS_FOLLOW(0);
}

FIXTURE_TEST(a_daemon_that_has_left_sends_no_truncation)
{
	proposed_before = proposed_count;
	takeover_state_freeze(m->config.takeover_state);
	THEN_TRUNCATIONS_FOLLOW(0);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(1);
}

static void THEN_THE_FLAGS_ARE(struct handle *handle, uint8_t expected)
{
	enum { FLAGS_POS = 45 };
	const uint8_t *record;
	uint32_t slot = 0;

	handle_save(&m->handles, handle);
	record = takeover_state_next(m->config.takeover_state,
				     TAKEOVER_STATE_HANDLES, &slot);
	assert_int_equal(record[FLAGS_POS], expected);
}

/* Daemons and holders of other releases read them. */
FIXTURE_TEST(the_stored_flags_keep_their_bits)
{
	struct handle *handle = handles_get(&m->handles, ID);

	THEN_THE_FLAGS_ARE(handle, 0x14); /* has written, cannot map */
	handle->may_map = true;
	THEN_THE_FLAGS_ARE(handle, 0x10);
	handle_make_fence_source(&m->handles, handle);
	THEN_THE_FLAGS_ARE(handle, 0x18);
	handle->is_for_exec = true;
	THEN_THE_FLAGS_ARE(handle, 0x38);
	handle->is_writable = true;
	handle->trunc.flushes = 5;
	THEN_THE_FLAGS_ARE(handle, 0x7a);
	WHEN_TAKEN_OVER();
	THEN_THE_FLAGS_ARE(handles_get(&m->handles, ID), 0x7a);
}

FIXTURE_TEST(a_refused_write_leaves_the_truncation_owed)
{
	struct kv_saved_result *saved;
	struct buffer result = {};

	write_until(KV_APPLIED);
	saved = &request.pending.record->saved_result;
	fs_result_encode(&(struct fs_result){.error = ENOSPC}, &result);
	memcpy(saved->result, result.data, result.size);
	saved->result_size = (uint32_t)result.size;
	buffer_deinit(&result);
	WHEN_TAKEN_OVER();
	THEN_TRUNCATIONS_FOLLOW(1);
}

static struct database_memory *GIVEN_MEMORY(void)
{
	struct open_inode *inode = handles_find(&m->handles, INO);

	database_memory_set_limits();
	inode->memory = database_memory_new(m->config.takeover_state, INO, 0);
	return inode->memory;
}

static void THEN_DEPENDENT_RECORDS_EXIST(bool expected)
{
	static const enum takeover_state_table tables[] = {
		TAKEOVER_STATE_HANDLE_EXTRAS, TAKEOVER_STATE_HANDLE_FENCES,
		TAKEOVER_STATE_DATABASES};

	for (size_t i = 0; i < COUNT_OF(tables); i++) {
		uint32_t slot = 0;

		assert_int_equal(takeover_state_next(m->config.takeover_state,
						     tables[i],
						     &slot) != nullptr,
				 expected);
	}
}

FIXTURE_TEST(a_crash_while_a_handle_is_freed_leaves_no_record)
{
	struct handle *handle = handles_get(&m->handles, ID);
	struct fs_caller_fence fence = {.count = 1, .locks = {{9, 1}}};

	(void)GIVEN_MEMORY();
	assert_true(handle_fence_add(&m->handles, handle, ID, HANDLE_FENCE_MAPS,
				     &fence, 0));
	takeover_state_remove(m->config.takeover_state, TAKEOVER_STATE_HANDLES,
			      handle->slot);
	THEN_DEPENDENT_RECORDS_EXIST(true);
	restore();
	handle_fence_restore(&m->handles);
	handles_refuse_write(&m->handles, ID, 3);
	THEN_DEPENDENT_RECORDS_EXIST(false);
}

static void write_back(struct database_memory *d, uint64_t page, char fill,
		       size_t size)
{
	char data[PAGE_BYTES];
	size_t kept;

	assert_true(database_memory_write(
		d, page * PAGE_BYTES, bytes_of(memset(data, fill, size), size),
		&kept));
	assert_int_equal(kept, size);
}

/* Compare the first and the last byte of three pages, before and after a takeover. A dot is a
 * byte of the tree. */
static void THEN_THE_PAGES_ARE(const char expected[6])
{
	struct buffer content = {};

	for (int is_next = 0; is_next <= 1; is_next++) {
		if (is_next) {
			restore();
		}
		for (uint64_t i = 0; i < 6; i++) {
			buffer_reset(&content);
			buffer_append(&content, ".", 1);
			database_memory_read(
				handles_find(&m->handles, INO)->memory,
				(i + 1) / 2 * PAGE_BYTES - i % 2, &content);
			assert_int_equal(content.data[0], expected[i]);
		}
	}
	buffer_deinit(&content);
}

FIXTURE_TEST(a_write_changes_only_the_kept_pages_of_a_memory)
{
	struct database_memory *d = GIVEN_MEMORY();

	write_back(d, 1, 'a', PAGE_BYTES);
	database_memory_update(d, PAGE_BYTES - 1, bytes_of_text("12"));
	database_memory_update(d, 2 * PAGE_BYTES - 1, bytes_of_text("34"));
	THEN_THE_PAGES_ARE("..23..");
}

FIXTURE_TEST(truncated_memory_does_not_come_back)
{
	struct database_memory *d = GIVEN_MEMORY();

	write_back(d, 0, 'a', PAGE_BYTES);
	write_back(d, 1, 'a', PAGE_BYTES);
	database_memory_cut(d, 3);
	write_back(d, 0, 'b', 3);
	write_back(d, 2, 'c', PAGE_BYTES);
	THEN_THE_PAGES_ARE("b\0..cc");
}

static uint32_t writer_count(void)
{
	return database_memory_writer_count(
		handles_find(&m->handles, INO)->memory);
}

FIXTURE_TEST(no_daemon_repeats_the_count_of_writers)
{
	uint32_t first = database_memory_writer_count(GIVEN_MEMORY());
	uint32_t second;

	restore();
	second = writer_count();
	assert_int_not_equal(second, first);
	restore();
	assert_int_not_equal(writer_count(), first);
	assert_int_not_equal(writer_count(), second);
}
