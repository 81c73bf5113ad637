/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: large data frames arrive complete and in order over a link of any
 * rate. They hardly delay other frames. */
#include <stddef.h>
#include <string.h>

#include "base/mem.h"
#include "raft/transport/bulk_queue.h"
#include "tests/lib/unit.h"

enum {
	SLACK_MS = 150,
	MBIT = 125, /* bytes a millisecond */
	KIND = 3,
	OTHER = 7,
	FRAME_BYTES_MAX = 2 << 20,
};

static struct {
	struct bulk_queue bulk_queue;
	struct buffer stream; /* on its way, from `passed` on */
	size_t passed;
	size_t carried; /* of the first frame there */
	uint64_t out_number, in_number;
	struct buffer whole;
	raft_ms now;
	uint64_t rate;
	/* What has arrived. */
	size_t data_frames, parts, data_bytes, other_frames;
	uint8_t first_byte; /* of the last data frame */
} link;

static int teardown(void **)
{
	bulk_queue_deinit(&link.bulk_queue);
	buffer_deinit(&link.stream);
	buffer_deinit(&link.whole);
	return 0;
}

static struct bulk_queue_stream stream(void)
{
	return (struct bulk_queue_stream){&link.stream, &link.out_number};
}

/* Handle a frame as the receiver does. */
static void take(const struct frame *frame)
{
	switch (frame->kind) {
	case BULK_QUEUE_MARK:
		assert_true(bulk_queue_echo(&link.bulk_queue, frame->body,
					    link.now));
		return;
	case BULK_QUEUE_PART:
	case BULK_QUEUE_LAST:
		link.parts++;
		assert_true(bulk_queue_join(&link.whole, frame->body,
					    FRAME_BYTES_MAX));
		if (frame->kind == BULK_QUEUE_LAST) {
			assert_int_equal(link.whole.data[0], KIND);
			link.data_frames++;
			link.data_bytes += link.whole.size - 1;
			link.first_byte = link.whole.data[1];
			buffer_reset(&link.whole);
		}
		return;
	case KIND:
		link.data_frames++;
		link.data_bytes += frame->body.size;
		link.first_byte = frame->body.data[0];
		return;
	default:
		assert_int_equal(frame->kind, OTHER);
		link.other_frames++;
	}
}

/* A millisecond passes: the link carries its bytes, whole frames are taken. */
static void pass_ms(void)
{
	struct frame frame;
	size_t used;

	link.now++;
	link.carried += link.rate;
	for (;;) {
		struct bytes in = {link.stream.data + link.passed,
				   link.stream.size - link.passed};

		if (frame_parse(in, link.in_number, &frame, &used) != 0 ||
		    used > link.carried) {
			break;
		}
		link.carried -= used;
		link.in_number++;
		link.passed += used;
		take(&frame);
	}
	if (link.passed == link.stream.size) {
		buffer_reset(&link.stream);
		link.passed = 0;
		link.carried = 0;
	}
	bulk_queue_fill(&link.bulk_queue, stream(), link.now);
}

static int setup(void **)
{
	memset(&link, 0, sizeof link);
	link.now = 1000;
	link.rate = MBIT;
	bulk_queue_init(&link.bulk_queue, SLACK_MS, link.now);
	bulk_queue_fill(&link.bulk_queue, stream(), link.now);
	pass_ms();
	return 0;
}

static void send_data(size_t size, uint8_t first_byte)
{
	uint8_t *body = mem_zalloc(size);

	body[0] = first_byte;
	if (bulk_queue_passes(&link.bulk_queue, size, link.now)) {
		size_t start = frame_begin(&link.stream);

		buffer_append(&link.stream, body, size);
		frame_seal(&link.stream, start, KIND, link.out_number++);
	} else {
		bulk_queue_wait(&link.bulk_queue, KIND, bytes_of(body, size));
	}
	mem_free(body);
	bulk_queue_fill(&link.bulk_queue, stream(), link.now);
}

/* Return how long another frame takes to arrive while data is being sent. */
static unsigned other_ms(void)
{
	size_t start = frame_begin(&link.stream);
	size_t before = link.other_frames;
	unsigned ms = 0;

	buffer_append(&link.stream, "x", 1);
	frame_seal(&link.stream, start, OTHER, link.out_number++);
	for (; link.other_frames == before; ms++) {
		pass_ms();
	}
	return ms;
}

TEST_WITH(others_hardly_wait_behind_1_mib_at_1_mbit, setup, teardown)
{
	unsigned longest = 0;

	send_data(1 << 20, 1);
	while (link.data_frames == 0) {
		unsigned ms = other_ms();

		longest = ms > longest ? ms : longest;
	}
	assert_in_range(longest, 1, 2 * SLACK_MS);
	assert_int_equal(link.data_bytes, 1 << 20);
	/* The link was kept busy: the data needs 8.4 s at the full rate. */
	assert_in_range(link.now, 1000 + 8388, 1000 + 10000);
}

TEST_WITH(data_keeps_its_order, setup, teardown)
{
	for (uint8_t i = 1; i <= 9; i++) {
		send_data(i % 2 == 0 ? 100 : 50000, i);
	}
	for (uint8_t i = 1; i <= 9; i++) {
		while (link.data_frames < i) {
			pass_ms();
		}
		assert_int_equal(link.first_byte, i);
	}
}

TEST_WITH(a_fast_link_soon_takes_whole_frames, setup, teardown)
{
	size_t parts;

	link.rate = (uint64_t)10000 * MBIT;
	for (size_t i = 0; i < 4; i++) {
		parts = link.parts;
		send_data(1 << 20, 1);
		while (link.data_frames == i) {
			pass_ms();
		}
	}
	assert_int_equal(link.parts, parts);
	assert_in_range(link.now, 1000, 1000 + 40);
}

TEST_WITH(little_data_needs_no_marks, setup, teardown)
{
	for (size_t i = 0; i < 10; i++) {
		send_data(300, 1);
	}
	assert_int_equal(link.out_number, 1 + 10);
}

TEST_WITH(echoes_of_nothing_are_refused, setup, teardown)
{
	uint8_t body[8];

	put_le64(body, 1);
	assert_false(
		bulk_queue_echo(&link.bulk_queue, bytes_of(body, 8), link.now));
	assert_false(
		bulk_queue_echo(&link.bulk_queue, bytes_of(body, 7), link.now));
	send_data(10000, 1);
	put_le64(body, 10001);
	assert_false(
		bulk_queue_echo(&link.bulk_queue, bytes_of(body, 8), link.now));
}

/* The other side may wait for a frame whose length was damaged on the way. */
TEST_WITH(a_link_without_echoes_is_given_up, setup, teardown)
{
	struct bytes mib = bytes_of(mem_zalloc(1 << 20), 1 << 20);

	bulk_queue_wait(&link.bulk_queue, KIND, mib);
	bulk_queue_fill(&link.bulk_queue, stream(), link.now);
	assert_false(bulk_queue_is_silent(&link.bulk_queue,
					  link.now + BULK_QUEUE_SILENT_MS - 1));
	assert_true(bulk_queue_is_silent(&link.bulk_queue,
					 link.now + BULK_QUEUE_SILENT_MS));
	mem_free((void *)(uintptr_t)mib.data);
}

TEST_WITH(a_link_without_data_awaits_no_echo, setup, teardown)
{
	assert_false(bulk_queue_is_silent(&link.bulk_queue,
					  link.now + BULK_QUEUE_SILENT_MS));
}

TEST_WITH(parts_that_do_not_fit_are_refused, setup, teardown)
{
	static const uint8_t one[4] = {KIND, 1, 2, 3};
	static const uint8_t other[4] = {OTHER, 1, 2, 3};

	assert_false(bulk_queue_join(&link.whole, bytes_of(one, 0), 5));
	assert_false(bulk_queue_join(&link.whole, bytes_of(one, 1), 5));
	assert_true(bulk_queue_join(&link.whole, bytes_of(one, 4), 5));
	assert_false(bulk_queue_join(&link.whole, bytes_of(other, 3), 5));
	assert_false(bulk_queue_join(&link.whole, bytes_of(one, 4), 5));
	assert_true(bulk_queue_join(&link.whole, bytes_of(one, 3), 5));
}
