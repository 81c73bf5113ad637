/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: progress on a long frame counts as a sign of life, so a slow link is
 * not mistaken for a broken one. */
#include <arpa/inet.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raft/transport/connection.h"
#include "tests/lib/fakes/scaled_clock.h"
#include "tests/lib/unit.h"

enum { KIND = 3, BODY_BYTES = 8 * CONN_ALIVE_BYTES, SWEEPS = 5 };

static struct {
	uv_loop_t loop;
	struct conn *conn;
	int sender;
	struct buffer frame;
	size_t sent;
	unsigned frames;
} way;

static void on_frame(struct conn *, const struct frame *frame)
{
	assert_int_equal(frame->body.size, BODY_BYTES);
	way.frames++;
}

static void on_closed(struct conn *, int, const char *)
{
}

/* Return one end of a connection over loopback; *other is the other. */
static int connect_pair(int *other)
{
	struct sockaddr_in at = {.sin_family = AF_INET,
				 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof at;
	int listener = socket(AF_INET, SOCK_STREAM, 0);
	int end;

	assert_int_equal(bind(listener, (struct sockaddr *)&at, size), 0);
	assert_int_equal(listen(listener, 1), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &size),
			 0);
	*other = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(connect(*other, (struct sockaddr *)&at, size), 0);
	end = accept(listener, nullptr, nullptr);
	assert_true(end >= 0);
	close(listener);
	return end;
}

static int setup(void **)
{
	static const struct conn_ops ops = {on_frame, on_closed};
	size_t start;
	int end;

	memset(&way, 0, sizeof way);
	assert_int_equal(uv_loop_init(&way.loop), 0);
	end = connect_pair(&way.sender);
	way.conn = conn_new(&way.loop, &ops, nullptr, BODY_BYTES);
	assert_int_equal(uv_tcp_open(&way.conn->tcp, end), 0);
	conn_begin(way.conn);

	start = frame_begin(&way.frame);
	memset(buffer_reserve(&way.frame, BODY_BYTES), 'x', BODY_BYTES);
	buffer_grow(&way.frame, BODY_BYTES);
	frame_seal(&way.frame, start, KIND, 0);
	return 0;
}

static int teardown(void **)
{
	conn_close(way.conn, STATUS_ENDED, "the test ends");
	uv_run(&way.loop, UV_RUN_DEFAULT);
	assert_int_equal(uv_loop_close(&way.loop), 0);
	buffer_deinit(&way.frame);
	close(way.sender);
	return 0;
}

/* Deliver `bytes` bytes of the frame after some sweeps without data. */
static void arrive(size_t bytes)
{
	size_t before = way.conn->in.size;

	way.conn->silent = SWEEPS;
	assert_int_equal(write(way.sender, way.frame.data + way.sent, bytes),
			 bytes);
	way.sent += bytes;
	while (way.frames == 0 && way.conn->in.size < before + bytes) {
		uv_run(&way.loop, UV_RUN_ONCE);
	}
}

TEST_WITH(a_part_of_a_long_frame_is_a_sign_of_life, setup, teardown)
{
	while (way.sent + CONN_ALIVE_BYTES < way.frame.size) {
		arrive(CONN_ALIVE_BYTES);
		assert_int_equal(way.frames, 0);
		assert_int_equal(way.conn->silent, 0);
	}
	arrive(way.frame.size - way.sent);
	assert_int_equal(way.frames, 1);
	assert_int_equal(way.conn->silent, 0);
}

/* An occasional byte must not keep a connection alive. */
TEST_WITH(a_few_bytes_are_not_a_sign_of_life, setup, teardown)
{
	arrive(1);
	assert_int_equal(way.conn->silent, SWEEPS);
	arrive(CONN_ALIVE_BYTES - 2);
	assert_int_equal(way.conn->silent, SWEEPS);
	arrive(1); /* the bytes now add up to CONN_ALIVE_BYTES */
	assert_int_equal(way.conn->silent, 0);
}

static void part_arrives(uint64_t number)
{
	size_t start;

	buffer_reset(&way.frame);
	start = frame_begin(&way.frame);
	buffer_append(&way.frame, (uint8_t[]){KIND, 'x'}, 2);
	frame_seal(&way.frame, start, BULK_QUEUE_PART, number);
	assert_int_equal(write(way.sender, way.frame.data, way.frame.size),
			 way.frame.size);
	while (way.conn->whole.size < number + 2) {
		uv_run(&way.loop, UV_RUN_ONCE);
	}
}

TEST_WITH(only_a_frame_that_takes_long_has_slow_parts, setup, teardown)
{
	scaled_clock_set_speed(0);
	conn_enable_bulk_queue(way.conn, 0);
	part_arrives(0);
	scaled_clock_advance(99);
	part_arrives(1);
	assert_int_equal(way.conn->slow_part_moved, 0);
	scaled_clock_advance(1);
	part_arrives(2);
	assert_int_not_equal(way.conn->slow_part_moved, 0);
}

static void echo_arrives(uint64_t bytes)
{
	uint64_t number = way.conn->in_number;
	uint8_t body[8];
	size_t start;

	put_le64(body, bytes);
	buffer_reset(&way.frame);
	start = frame_begin(&way.frame);
	buffer_append(&way.frame, body, sizeof body);
	frame_seal(&way.frame, start, BULK_QUEUE_ECHO, number);
	assert_int_equal(write(way.sender, way.frame.data, way.frame.size),
			 way.frame.size);
	while (way.conn->in_number == number) {
		uv_run(&way.loop, UV_RUN_ONCE);
	}
}

static void send_data(size_t size)
{
	size_t start;
	struct buffer *out = conn_frame(way.conn, &start);

	memset(buffer_reserve(out, size), 'x', size);
	buffer_grow(out, size);
	conn_send_data(way.conn, start, KIND);
	conn_flush(way.conn);
}

/* The first mark goes ahead of all data, and passes a path that drops large packets. */
TEST_WITH(only_the_echo_of_data_confirms_a_part, setup, teardown)
{
	scaled_clock_set_speed(0);
	conn_enable_bulk_queue(way.conn, 100);
	send_data(BODY_BYTES);
	scaled_clock_advance(200);
	echo_arrives(0);
	assert_int_equal(way.conn->slow_part_moved, 0);
	echo_arrives(way.conn->bulk_queue.marked);
	assert_int_not_equal(way.conn->slow_part_moved, 0);
}

/* The limit shrinks on an idle link, until a mark for the last part is due. */
TEST_WITH(a_late_mark_confirms_no_part, setup, teardown)
{
	const struct bulk_queue *q = &way.conn->bulk_queue;
	const size_t flight_bytes = FLIGHT_FIRST_BYTES;

	scaled_clock_set_speed(0);
	conn_enable_bulk_queue(way.conn, 100);
	/* After three flights, the rest is smaller than a part. */
	send_data(4 * flight_bytes + flight_bytes * 3 / 4);
	echo_arrives(0);
	while (q->arrived < q->marked) {
		echo_arrives(q->marked);
	}
	assert_true(q->first == nullptr && q->marked < q->sent);

	scaled_clock_advance(5 * (uint64_t)FLIGHT_KEPT_MS);
	conn_flush(way.conn);
	assert_int_equal(q->marked, q->sent);
	echo_arrives(q->marked);
	assert_int_equal(way.conn->slow_part_moved, 0);
}
