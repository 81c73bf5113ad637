/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: when the round trip or the rate of a link changes, the bulk queue
 * soon uses the link well again, and other frames still hardly wait.
 *
 * Several connections may share the link. It sends their frames in the order in
 * which it gets them, and each echo comes one round trip after its mark. */
#include <stddef.h>
#include <string.h>

#include "raft/transport/bulk_queue.h"
#include "tests/lib/unit.h"

enum {
	SLACK_MS = 150,
	MBIT = 125, /* bytes a millisecond */
	MIB = 1 << 20,
	KIND = 3,
	SENDERS_MAX = 4,
	ECHOES_MAX = 4096,
};

struct sender {
	struct bulk_queue queue;
	uint64_t number;
	struct {
		raft_ms due;
		uint8_t body[8];
	} echoes[ECHOES_MAX];
	size_t echoes_sent, echoes_taken;
};

static struct {
	struct sender senders[SENDERS_MAX];
	size_t sender_count;
	uint64_t rate, trip_ms;
	raft_ms now;
	uint64_t backlog;	  /* bytes that wait for the link */
	uint64_t longest_wait_ms; /* of a frame behind them */
} net;

static void fill(struct sender *s)
{
	struct buffer out = {};
	uint64_t number = s->number;
	struct frame frame;
	size_t used;

	bulk_queue_fill(&s->queue, (struct bulk_queue_stream){&out, &s->number},
			net.now);
	for (size_t at = 0; at < out.size; at += used) {
		struct bytes rest = bytes_of(out.data + at, out.size - at);

		assert_int_equal(frame_parse(rest, number++, &frame, &used), 0);
		net.backlog += used;
		if (frame.kind == BULK_QUEUE_MARK) {
			size_t i = s->echoes_sent++ % ECHOES_MAX;

			s->echoes[i].due =
				net.now + net.backlog / net.rate + net.trip_ms;
			memcpy(s->echoes[i].body, frame.body.data, 8);
		}
	}
	buffer_deinit(&out);
}

static void take_echoes(struct sender *s)
{
	while (s->echoes_taken < s->echoes_sent &&
	       s->echoes[s->echoes_taken % ECHOES_MAX].due <= net.now) {
		size_t i = s->echoes_taken++ % ECHOES_MAX;

		assert_true(bulk_queue_echo(
			&s->queue, bytes_of(s->echoes[i].body, 8), net.now));
		fill(s);
	}
}

static void pass_ms(void)
{
	net.now++;
	net.backlog -= net.backlog < net.rate ? net.backlog : net.rate;
	for (size_t i = 0; i < net.sender_count; i++) {
		take_echoes(&net.senders[i]);
		fill(&net.senders[i]);
	}
	if (net.backlog / net.rate > net.longest_wait_ms) {
		net.longest_wait_ms = net.backlog / net.rate;
	}
}

static void idle_for(unsigned ms)
{
	while (ms-- > 0) {
		pass_ms();
	}
}

static void send_data(struct sender *s, size_t size)
{
	static const uint8_t zeros[MIB];

	if (bulk_queue_passes(&s->queue, size, net.now)) {
		net.backlog += size;
	} else {
		bulk_queue_wait(&s->queue, KIND, bytes_of(zeros, size));
	}
}

/* Keep all queues filled. Return what the first has delivered meanwhile. */
static uint64_t send_for(unsigned ms)
{
	uint64_t before = net.senders[0].queue.arrived;

	while (ms-- > 0) {
		for (size_t i = 0; i < net.sender_count; i++) {
			while (net.senders[i].queue.waiting < MIB) {
				send_data(&net.senders[i], MIB);
			}
		}
		pass_ms();
	}
	return net.senders[0].queue.arrived - before;
}

/* Return how long 1 MiB takes, behind a small frame. */
static uint64_t one_mib_ms(void)
{
	struct sender *s = &net.senders[0];
	raft_ms began = net.now;

	send_data(s, 200);
	send_data(s, MIB);
	while (s->queue.waiting > 0 || s->queue.arrived < s->queue.marked) {
		pass_ms();
	}
	return net.now - began;
}

static int teardown(void **)
{
	for (size_t i = 0; i < net.sender_count; i++) {
		bulk_queue_deinit(&net.senders[i].queue);
	}
	memset(&net, 0, sizeof net);
	return 0;
}

static void given_link(size_t senders, uint64_t mbit, uint64_t trip_ms)
{
	teardown(nullptr);
	net.sender_count = senders;
	net.rate = mbit * MBIT;
	net.trip_ms = trip_ms;
	net.now = 1000;
	for (size_t i = 0; i < senders; i++) {
		bulk_queue_init(&net.senders[i].queue, SLACK_MS, net.now);
	}
	idle_for(1000);
}

static const uint64_t long_trips[] = {100, 140, 149, 150, 155, 200};

TEST(a_round_trip_that_rose_in_a_pause_is_learned)
{
	for (size_t i = 0; i < COUNT_OF(long_trips); i++) {
		given_link(1, 100, 1);
		(void)one_mib_ms();
		idle_for(25000);
		net.trip_ms = long_trips[i];
		assert_in_range(one_mib_ms(), 1, 12 * net.trip_ms);
	}
}

/* A round trip just below the slack makes no answer late. The limit then stays
 * where it was, which uses about half of the link. */
TEST(a_round_trip_that_rises_under_load_is_learned)
{
	for (size_t i = 0; i < COUNT_OF(long_trips); i++) {
		given_link(1, 20, 1);
		(void)send_for(1000);
		net.trip_ms = long_trips[i];
		(void)send_for(10000);
		assert_in_range(send_for(2000),
				(net.trip_ms > SLACK_MS ? 1600 : 800) *
					net.rate,
				UINT32_MAX);
	}
}

TEST(a_round_trip_that_fell_in_a_pause_is_learned)
{
	given_link(1, 1, 200);
	(void)one_mib_ms();
	idle_for(25000);
	net.trip_ms = 1;
	net.longest_wait_ms = 0;
	(void)send_for(10000);
	assert_in_range(net.longest_wait_ms, 1, 2 * SLACK_MS);
}

TEST(a_rate_that_falls_and_rises_is_followed)
{
	given_link(1, 10, 1);
	(void)send_for(2000);
	net.rate = MBIT;
	(void)send_for(6000);
	net.longest_wait_ms = 0;
	assert_in_range(send_for(5000), 4500 * net.rate, UINT32_MAX);
	assert_in_range(net.longest_wait_ms, 1, 3 * SLACK_MS / 2);
	net.rate = (uint64_t)20 * MBIT;
	(void)send_for(1000);
	assert_in_range(send_for(1000), 800 * net.rate, UINT32_MAX);
}

TEST(a_slow_link_with_a_long_round_trip_stays_busy)
{
	given_link(1, 2, 200);
	(void)send_for(3000);
	assert_in_range(send_for(10000), 9000 * net.rate, UINT32_MAX);
}

/* To each sender, the data of the others looks like a longer round trip. */
TEST(senders_that_share_a_slow_link_keep_its_queue_short)
{
	static const uint64_t mbits[] = {1, 2, 10};

	for (size_t senders = 1; senders <= SENDERS_MAX; senders *= 2) {
		for (size_t i = 0; i < COUNT_OF(mbits); i++) {
			given_link(senders, mbits[i], 1);
			(void)send_for(20000);
			assert_in_range(net.longest_wait_ms, 1, 3 * SLACK_MS);
		}
	}
}

int main(void)
{
	return unit_run(nullptr, teardown);
}
