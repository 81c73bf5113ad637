/* SPDX-License-Identifier: Apache-2.0 */
/* delay_proxy.c - puts round trips between nodes on loopback.
 *
 *   delay_proxy PORT NODE_PORT ADDRESS...
 *
 * For each node, it forwards connections from ADDRESS:PORT to
 * ADDRESS:NODE_PORT. A line on stdin has a number of microseconds for each
 * node. From then on, whatever is sent to that node arrives so much later. A
 * node sends only on connections that it has opened (links.h), so the
 * round trip between two nodes is the sum of their numbers. The nodes cannot
 * tell how the sum is divided between the directions.
 *
 * The answer to a line is the round trip between the first node and the one
 * that is farthest from it. It is measured over a link like theirs, and printed
 * as in measure.h. The program exits at the end of stdin.
 *
 * Bandwidth is not limited, and TCP's congestion control sees no delay. */
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>
#include <utlist.h>

#include "tests/bench/measure.h"
#include "tests/bench/sockets.h"

enum {
	NODES_MAX = 8,
	CHUNK_BYTES = 256 << 10,
	QUEUE_BYTES_MAX = 64 << 20,
	PROBE_NS = 30000000,
	PROBES_MIN = 3,
	PROBES_MAX = 1000,
	SECOND_NS = 1000000000,
};

struct node {
	int listener;
	struct sockaddr_in address;
	_Atomic int64_t delay_ns;
};

struct chunk {
	struct chunk *prev, *next;
	int64_t due_ns;
	size_t size;
	char data[];
};

/* One direction of a connection. It has a thread, and owns its descriptors. */
struct stream {
	int from, to;
	const _Atomic int64_t *delay_ns;
	struct chunk *queue;
	size_t queued_bytes;
	bool has_ended;
	char input[CHUNK_BYTES];
};

static struct node nodes[NODES_MAX];
static size_t node_count;
static const _Atomic int64_t no_delay;

static void start_thread(void *(*run)(void *), void *argument)
{
	pthread_t thread;

	errno = pthread_create(&thread, nullptr, run, argument);
	if (errno != 0) {
		die("thread");
	}
	pthread_detach(thread);
}

static void stream_receive(struct stream *s)
{
	ssize_t n = read(s->from, s->input, sizeof s->input);
	struct chunk *c;

	if (n <= 0) {
		s->has_ended = true;
		return;
	}
	c = allocated(malloc(sizeof *c + (size_t)n));
	c->due_ns = clock_ns() + atomic_load(s->delay_ns);
	c->size = (size_t)n;
	memcpy(c->data, s->input, c->size);
	DL_APPEND(s->queue, c);
	s->queued_bytes += c->size;
}

static void stream_deliver(struct stream *s)
{
	struct chunk *c = s->queue;

	if (!socket_send(s->to, c->data, c->size)) {
		s->has_ended = true;
	}
	DL_DELETE(s->queue, c);
	s->queued_bytes -= c->size;
	free(c);
}

/* Wait for bytes, but no longer than until the first chunk is due. */
static void stream_step(struct stream *s)
{
	bool takes_more = !s->has_ended && s->queued_bytes < QUEUE_BYTES_MAX;
	struct pollfd input = {.fd = takes_more ? s->from : -1,
			       .events = POLLIN};
	int64_t wait_ns =
		s->queue != nullptr ? s->queue->due_ns - clock_ns() : SECOND_NS;
	struct timespec wait = {wait_ns / SECOND_NS, wait_ns % SECOND_NS};

	if (s->queue != nullptr && wait_ns <= 0) {
		stream_deliver(s);
	} else if (ppoll(&input, 1, &wait, nullptr) > 0) {
		stream_receive(s);
	}
}

static void *stream_run(void *argument)
{
	struct stream *s = argument;

	while (!s->has_ended || s->queue != nullptr) {
		stream_step(s);
	}
	shutdown(s->to, SHUT_WR);
	close(s->from);
	close(s->to);
	free(s);
	return nullptr;
}

static void stream_start(int from, int to, const _Atomic int64_t *delay_ns)
{
	struct stream *s = allocated(calloc(1, sizeof *s));

	s->from = dup(from);
	s->to = dup(to);
	s->delay_ns = delay_ns;
	if (s->from < 0 || s->to < 0) {
		die("dup");
	}
	start_thread(stream_run, s);
}

static void *serve_node(void *argument)
{
	const struct node *n = argument;

	for (;;) {
		int caller = socket_accept(n->listener);
		int node = socket_connect(&n->address);

		if (node >= 0) {
			stream_start(caller, node, &n->delay_ns);
			stream_start(node, caller, &no_delay);
			close(node);
		}
		close(caller);
	}
	return nullptr;
}

/* Make a stream to a node that ends here. ends[0] is its input. */
static void probe_open(int ends[2], const struct node *n)
{
	int in[2], out[2];

	socket_pair(in);
	socket_pair(out);
	stream_start(in[1], out[0], &n->delay_ns);
	close(in[1]);
	close(out[0]);
	ends[0] = in[0];
	ends[1] = out[1];
}

static void probe_pass(const int ends[2])
{
	char byte = 'x';

	if (!socket_send(ends[0], &byte, 1) ||
	    !socket_receive(ends[1], &byte, 1)) {
		die("the probe");
	}
}

static void print_round_trip(const struct node *a, const struct node *b)
{
	int64_t start = clock_ns();
	int there[2], back[2];
	struct samples s;

	probe_open(there, b);
	probe_open(back, a);
	samples_init(&s, PROBES_MAX);
	while (s.count < PROBES_MIN || clock_ns() - start < PROBE_NS) {
		int64_t before = clock_ns();

		probe_pass(there);
		probe_pass(back);
		samples_add(&s, clock_ns() - before);
	}
	samples_print("round-trip", &s, 1, clock_ns() - start);
	fflush(stdout);
	samples_deinit(&s);
	for (int i = 0; i < 2; i++) {
		close(there[i]);
		close(back[i]);
	}
}

static void obey(char *line)
{
	const struct node *farthest = &nodes[1];

	for (size_t i = 0; i < node_count; i++) {
		nodes[i].delay_ns = strtol(line, &line, 10) * 1000;
		if (i > 1 && nodes[i].delay_ns > farthest->delay_ns) {
			farthest = &nodes[i];
		}
	}
	print_round_trip(&nodes[0], farthest);
}

static void add_node(const char *address, int port, int node_port)
{
	struct node *n = &nodes[node_count++];

	n->address = (struct sockaddr_in){.sin_family = AF_INET,
					  .sin_port = htons((uint16_t)port)};
	if (inet_pton(AF_INET, address, &n->address.sin_addr) != 1) {
		errno = EINVAL;
		die(address);
	}
	n->listener = socket_listen(&n->address);
	n->address.sin_port = htons((uint16_t)node_port);
	start_thread(serve_node, n);
}

int main(int argc, char **argv)
{
	char line[256];

	if (argc < 3 + 2 || argc > 3 + NODES_MAX) {
		fputs("usage: delay_proxy PORT NODE_PORT ADDRESS...\n", stderr);
		return 2;
	}
	prctl(PR_SET_TIMERSLACK, 1); /* by default, timers are 50 us late */
	for (int i = 3; i < argc; i++) {
		add_node(argv[i], atoi(argv[1]), atoi(argv[2]));
	}
	while (fgets(line, sizeof line, stdin) != nullptr) {
		obey(line);
	}
	return 0;
}
