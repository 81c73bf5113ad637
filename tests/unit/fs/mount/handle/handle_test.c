/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an inode is held while it is open. Cached pages that are older than
 * the content a request found are dropped once. */
#include <stddef.h>
#include <stdint.h>

#include "fs/mount/handle/handle.h"
#include "fs/mount/request/write_pieces.h"
#include "tests/lib/unit.h"

static int holds;

void kv_ref(struct kv *, uint64_t)
{
	holds++;
}

void kv_unref(struct kv *, uint64_t)
{
	holds--;
}

static void GIVEN_HANDLES(struct handles *h)
{
	holds = 0;
	handles_init(h, nullptr, nullptr);
}

TEST(an_inode_is_held_from_first_open_to_last_close)
{
	struct handles h;
	struct handle *a;
	struct handle *b;

	GIVEN_HANDLES(&h);
	a = handle_new(&h, 7, false, 1);
	b = handle_new(&h, 7, false, 1);
	assert_int_equal(holds, 1);
	handle_unuse(&h, a);
	assert_int_equal(holds, 1);
	handle_unuse(&h, b);

	assert_int_equal(holds, 0);
	handles_deinit(&h);
}

TEST(what_is_open_at_the_end_is_released)
{
	struct handles h;

	GIVEN_HANDLES(&h);
	assert_non_null(handle_new(&h, 7, false, 1));
	assert_non_null(handle_new(&h, 8, true, 0));

	handles_deinit(&h);

	assert_int_equal(holds, 0);
}

/* These simulate a READ that fills pages of inode 7, and the end of a drop. */
static void fill(struct handles *h)
{
	(void)handles_filling(h, 7, 0);
}

static void drop(struct handles *h, uint64_t version)
{
	uint64_t fills;

	assert_true(handles_dropping(h, 7, &fills));
	handles_dropped(h, 7, version, fills, 0);
}

TEST(without_pages_nothing_is_dropped)
{
	struct handles h;
	uint64_t fills;

	GIVEN_HANDLES(&h);
	assert_non_null(handle_new(&h, 7, false, 1));

	assert_false(handles_must_drop(&h, 7, 50));
	assert_false(handles_must_drop(&h, 7, 51));
	assert_false(handles_dropping(&h, 7, &fills));
	handles_deinit(&h);
}

TEST(a_newer_version_needs_a_drop_until_it_was_made)
{
	struct handles h;

	GIVEN_HANDLES(&h);
	assert_non_null(handle_new(&h, 7, false, 1));
	assert_false(handles_must_drop(&h, 7, 50));
	fill(&h);

	assert_false(handles_must_drop(&h, 7, 50));
	assert_true(handles_must_drop(&h, 7, 51));
	assert_true(handles_must_drop(&h, 7, 51));
	drop(&h, 51);
	assert_false(handles_must_drop(&h, 7, 51));
	assert_false(handles_must_drop(&h, 7, 52));
	handles_deinit(&h);
}

/* The read may have filled its pages after the drop had passed them. */
TEST(a_read_beside_a_drop_needs_another)
{
	struct handles h;
	uint64_t fills;

	GIVEN_HANDLES(&h);
	assert_non_null(handle_new(&h, 7, false, 1));
	fill(&h);
	assert_true(handles_dropping(&h, 7, &fills));
	fill(&h);
	handles_dropped(&h, 7, 51, fills, 0);

	assert_true(handles_must_drop(&h, 7, 52));
	handles_deinit(&h);
}

TEST(a_drop_of_an_earlier_open_counts_for_no_later_page)
{
	struct handles h;
	struct handle *handle;
	uint64_t fills;

	GIVEN_HANDLES(&h);
	handle = handle_new(&h, 7, false, 1);
	fill(&h);
	assert_true(handles_dropping(&h, 7, &fills));
	handle_unuse(&h, handle);
	assert_non_null(handle_new(&h, 7, false, 1));
	fill(&h);
	handles_dropped(&h, 7, 51, fills, 0);

	assert_true(handles_must_drop(&h, 7, 52));
	handles_deinit(&h);
}

TEST(distrusted_pages_are_dropped_at_the_same_version)
{
	struct handles h;

	GIVEN_HANDLES(&h);
	assert_non_null(handle_new(&h, 7, false, 1));
	assert_false(handles_must_drop(&h, 7, 50));
	fill(&h);

	handles_distrust_pages(&h, 7);

	assert_true(handles_must_drop(&h, 7, 50));
	handles_deinit(&h);
}

TEST(an_inode_that_is_not_open_needs_no_drop)
{
	struct handles h;

	GIVEN_HANDLES(&h);

	assert_false(handles_must_drop(&h, 7, 50));
	assert_false(handles_changed(&h, 7));
	handles_deinit(&h);
}

TEST(a_local_write_needs_no_invalidation)
{
	struct handles h;
	struct handle *writer;

	GIVEN_HANDLES(&h);
	writer = handle_new(&h, 7, false, 1);

	handle_write_begin(&h, writer);
	assert_false(handles_changed(&h, 7));
	assert_false(handle_write_end(&h, writer, true, false, 0));
	assert_true(handles_changed(&h, 7)); /* by another node */
	handles_deinit(&h);
}

/* The kernel appends at the size that it has cached. If other nodes have
 * extended the file, that is not the size which the writer has seen. */
TEST(an_offset_below_the_last_write_is_no_append)
{
	struct handles h;
	struct handle *writer;

	GIVEN_HANDLES(&h);
	writer = handle_new(&h, 7, false, 1);
	assert_false(handle_is_inside(&h, writer, 10));

	handle_write_begin(&h, writer);
	(void)handle_write_end(&h, writer, true, false, 20);
	assert_true(handle_is_inside(&h, writer, 19));
	assert_false(handle_is_inside(&h, writer, 20));
	handles_sized(&h, 7, 5);
	assert_false(handle_is_inside(&h, writer, 5));
	handles_deinit(&h);
}

TEST(pieces_begin_one_by_one_in_the_order_of_the_file)
{
	struct handles h;
	struct handle *writer;
	struct request second = {.offset = 10};
	struct request third = {.offset = 20};

	GIVEN_HANDLES(&h);
	writer = handle_new(&h, 7, false, 1);
	second.handle = third.handle = writer;
	handle_write_begin(&h, writer);
	handle_queue_piece(&h, &third);
	handle_queue_piece(&h, &second);

	assert_int_equal(handle_next_piece(&h, &second, false), PIECE_WAITS);
	(void)handle_write_end(&h, writer, true, false, 10);
	assert_int_equal(handle_next_piece(&h, &third, false), PIECE_WAITS);
	assert_int_equal(handle_next_piece(&h, &second, false), PIECE_BEGINS);
	assert_int_equal(handle_next_piece(&h, &third, false), PIECE_WAITS);
	(void)handle_write_end(&h, writer, false, false, 0);
	assert_int_equal(handle_next_piece(&h, &third, false), PIECE_REFUSED);
	assert_true(writer->refused.awaits_undo);
	handles_deinit(&h);
}

/* Several threads take requests, so the third piece may be postponed first. */
TEST(a_piece_waits_for_one_that_has_not_arrived)
{
	struct handles h;
	struct handle *writer;
	struct request third = {.offset = 20};

	GIVEN_HANDLES(&h);
	writer = handle_new(&h, 7, false, 1);
	third.handle = writer;
	handle_write_begin(&h, writer);
	(void)handle_write_end(&h, writer, true, false, 10);
	handle_queue_piece(&h, &third);

	assert_int_equal(handle_next_piece(&h, &third, false), PIECE_WAITS);
	handle_write_begin(&h, writer);
	(void)handle_write_end(&h, writer, true, false, 20);
	assert_int_equal(handle_next_piece(&h, &third, false), PIECE_BEGINS);
	(void)handle_write_end(&h, writer, true, false, 30);
	handles_deinit(&h);
}

/* Another node has shortened the file, and the kernel still has the old
 * size. */
TEST(a_piece_does_not_wait_for_ever)
{
	struct handles h;
	struct request first = {.offset = 20};

	GIVEN_HANDLES(&h);
	first.handle = handle_new(&h, 7, false, 1);
	handle_queue_piece(&h, &first);

	for (int turn = 1; turn < 1000; turn++) {
		assert_int_equal(handle_next_piece(&h, &first, false),
				 PIECE_WAITS);
	}
	assert_int_equal(handle_next_piece(&h, &first, false), PIECE_BEGINS);
	(void)handle_write_end(&h, first.handle, true, false, 30);
	handles_deinit(&h);
}

TEST(a_concurrent_remote_write_is_invalidated)
{
	struct handles h;
	struct handle *writer;

	GIVEN_HANDLES(&h);
	writer = handle_new(&h, 7, false, 1);

	handle_write_begin(&h, writer);
	assert_false(handles_changed(&h, 7));
	assert_false(handles_changed(&h, 7));
	assert_true(handle_write_end(&h, writer, true, false, 0));

	handle_write_begin(&h, writer);
	assert_false(handles_changed(&h, 7));
	assert_true(
		handle_write_end(&h, writer, false, false, 0)); /* refused */
	handles_deinit(&h);
}

TEST(a_writer_waits_for_pages_but_those_it_writes)
{
	struct handles h;
	struct handle *writer;

	GIVEN_HANDLES(&h);
	writer = handle_new(&h, 7, false, 1);
	fill(&h);

	handle_write_begin(&h, writer);
	assert_false(handles_changed(&h, 7));
	assert_false(handle_write_end(&h, writer, true, true, 0));
	handle_write_begin(&h, writer);
	assert_false(handles_changed(&h, 7));
	assert_true(handle_write_end(&h, writer, true, false, 0));
	handles_deinit(&h);
}

TEST(an_open_under_way_is_known_by_its_thread)
{
	struct handles h;
	struct handle *a;

	GIVEN_HANDLES(&h);
	a = handle_new(&h, 7, false, 11);

	assert_null(handles_opening(&h, 7, 12));
	assert_null(handles_opening(&h, 8, 11));
	assert_ptr_equal(handles_opening(&h, 7, 11), a);
	assert_null(handles_opening(&h, 7, 11));
	handles_deinit(&h);
}

/* open(), then truncate(2) by name: that is no O_TRUNC. */
TEST(a_walk_by_the_same_thread_ends_the_open)
{
	struct handles h;

	GIVEN_HANDLES(&h);
	assert_non_null(handle_new(&h, 7, false, 11));

	handles_walked(&h, 7, 11);

	assert_null(handles_opening(&h, 7, 11));
	handles_deinit(&h);
}

TEST(a_walk_by_another_thread_does_not)
{
	struct handles h;

	GIVEN_HANDLES(&h);
	assert_non_null(handle_new(&h, 7, false, 11));

	handles_walked(&h, 7, 12);

	assert_non_null(handles_opening(&h, 7, 11));
	handles_deinit(&h);
}

TEST(a_refused_write_back_does_not_refuse_a_piece)
{
	struct handles h;
	struct request piece = {.offset = 10};

	GIVEN_HANDLES(&h);
	piece.handle = handle_new(&h, 7, false, 1);
	handle_write_begin(&h, piece.handle);
	handle_queue_piece(&h, &piece);
	(void)handle_write_end(&h, piece.handle, false, true, 0);

	assert_int_equal(handle_next_piece(&h, &piece, true), PIECE_BEGINS);
	(void)handle_write_end(&h, piece.handle, true, false, 20);
	handles_deinit(&h);
}

TEST(a_look_up_does_not_visit_the_handles_that_were_used)
{
	struct handles h;
	struct handle *used;

	handles_init(&h, nullptr, nullptr);
	used = handle_new(&h, 7, false, 1);
	handle_touch(used);

	assert_false(handles_is_opening(&h, 7, 2));
	assert_true(LIST_EMPTY(&used->inode->fresh));
	handle_make_fresh_locked(used);
	assert_true(handles_is_opening(&h, 7, 1));
	handles_deinit(&h);
}
