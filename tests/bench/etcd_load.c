/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_load.c - measures an etcd member on loopback, with values of 100 bytes.
 *
 *   etcd_load PORT CLIENTS SECONDS put|get
 *
 * It uses gRPC as etcd's own clients do, because the JSON gateway would make
 * etcd look slower. Each client has a connection and one small call in
 * progress, which needs so little of HTTP/2 that the tests need no library for
 * it. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/bench/clients.h"
#include "tests/bench/measure.h"

enum {
	DATA = 0,
	HEADERS = 1,
	RST_STREAM = 3,
	SETTINGS = 4,
	PING = 6,
	GOAWAY = 7,
	WINDOW_UPDATE = 8
};
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4 };
enum { KEY_TAG = 0x0a, VALUE_TAG = 0x12 }; /* the Protobuf fields 1 and 2 */
enum { VALUE_BYTES = 100, FRAME_HEAD_BYTES = 9, GRPC_HEAD_BYTES = 5 };

struct bytes {
	uint8_t data[1024];
	size_t size;
};

static uint16_t port;
static char value[VALUE_BYTES + 1];
static FILE *replies[CLIENTS_MAX];
static uint32_t call_count[CLIENTS_MAX];

[[noreturn]] static void refuse(const char *what)
{
	errno = EPROTO;
	die(what);
}

static void add(struct bytes *b, const void *data, size_t size)
{
	if (size > sizeof b->data - b->size) {
		refuse("a frame is too long");
	}
	memcpy(b->data + b->size, data, size);
	b->size += size;
}

static void add_number(struct bytes *b, size_t number, size_t size)
{
	while (size-- > 0) {
		add(b, &(uint8_t){(uint8_t)(number >> (8 * size))}, 1);
	}
}

/* HPACK and Protobuf encode a text below 127 bytes alike. */
static void add_text(struct bytes *b, const char *text)
{
	add_number(b, strlen(text), 1);
	add(b, text, strlen(text));
}

static void add_header(struct bytes *b, const char *name, const char *text)
{
	add_number(b, 0, 1); /* a literal that is not indexed */
	add_text(b, name);
	add_text(b, text);
}

static void add_frame(struct bytes *b, uint8_t type, uint8_t flags,
		      uint32_t stream, const struct bytes *payload)
{
	add_number(b, payload->size, 3);
	add_number(b, type, 1);
	add_number(b, flags, 1);
	add_number(b, stream, 4);
	add(b, payload->data, payload->size);
}

static void transmit(struct client *c, const struct bytes *b)
{
	if (send(c->fd, b->data, b->size, MSG_NOSIGNAL) != (ssize_t)b->size) {
		die("send to etcd");
	}
}

static void receive(struct client *c, struct bytes *b, size_t size)
{
	if (size > sizeof b->data ||
	    fread(b->data, 1, size, replies[c->id]) != size) {
		refuse("receive from etcd");
	}
	b->size = size;
}

/* Return the size of the reply's message. A call that failed has none. */
static size_t await_reply(struct client *c)
{
	size_t size = 0;

	for (;;) {
		struct bytes head, payload, out = {};
		uint8_t type, flags;

		receive(c, &head, FRAME_HEAD_BYTES);
		receive(c, &payload,
			(size_t)(head.data[0] << 16 | head.data[1] << 8 |
				 head.data[2]));
		type = head.data[3];
		flags = head.data[4];
		if (type == DATA) {
			size += payload.size;
		} else if (type == HEADERS && (flags & END_STREAM)) {
			return size;
		} else if ((type == SETTINGS || type == PING) &&
			   !(flags & ACK)) {
			payload.size = type == PING ? payload.size : 0;
			add_frame(&out, type, ACK, 0, &payload);
			transmit(c, &out);
		} else if (type == GOAWAY ||
			   (type == RST_STREAM &&
			    memcmp(payload.data, "\0\0\0", 4) != 0)) {
			refuse("etcd has ended the call");
		}
	}
}

static size_t call(struct client *c, const char *path, bool has_value)
{
	struct bytes headers = {}, body = {.size = GRPC_HEAD_BYTES}, out = {};
	uint32_t stream = 2 * call_count[c->id]++ + 1;
	char key[32];

	add_header(&headers, ":method", "POST");
	add_header(&headers, ":scheme", "http");
	add_header(&headers, ":path", path);
	add_header(&headers, ":authority", "localhost");
	add_header(&headers, "content-type", "application/grpc");
	add_header(&headers, "te", "trailers");
	snprintf(key, sizeof key, "key%zu", c->id);
	add_number(&body, KEY_TAG, 1);
	add_text(&body, key);
	if (has_value) {
		add_number(&body, VALUE_TAG, 1);
		add_text(&body, value);
	}
	body.data[GRPC_HEAD_BYTES - 1] = (uint8_t)(body.size - GRPC_HEAD_BYTES);
	add_frame(&out, HEADERS, END_HEADERS, stream, &headers);
	add_frame(&out, DATA, END_STREAM, stream, &body);
	transmit(c, &out);
	return await_reply(c);
}

static void put_one(struct client *c)
{
	if (call(c, "/etcdserverpb.KV/Put", true) == 0) {
		refuse("etcd has refused a put");
	}
}

static void get_one(struct client *c)
{
	if (call(c, "/etcdserverpb.KV/Range", false) < VALUE_BYTES) {
		refuse("etcd has not returned the value");
	}
}

static void connect_and_put(struct client *c)
{
	static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
	struct sockaddr_in a = {.sin_family = AF_INET,
				.sin_port = htons(port),
				.sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct bytes out = {}, payload = {};

	c->fd = socket(AF_INET, SOCK_STREAM, 0);
	replies[c->id] = fdopen(c->fd, "r");
	if (replies[c->id] == nullptr ||
	    connect(c->fd, (struct sockaddr *)&a, sizeof a) != 0) {
		die("connect to etcd");
	}
	setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	add(&out, preface, strlen(preface));
	add_frame(&out, SETTINGS, 0, 0, &payload);
	add_number(&payload, 1 << 30, 4); /* enough for all replies */
	add_frame(&out, WINDOW_UPDATE, 0, 0, &payload);
	transmit(c, &out);
	put_one(c);
}

int main(int argc, char **argv)
{
	/* The steps have the names of their counterparts in small.c. */
	static const struct workload put = {.prepare = connect_and_put,
					    .steps = {{"overwrite", put_one}}};
	static const struct workload get = {.prepare = connect_and_put,
					    .steps = {{"read", get_one}}};
	bool is_put = argc == 5 && strcmp(argv[4], "put") == 0;

	if (argc != 5 || (!is_put && strcmp(argv[4], "get") != 0)) {
		fputs("usage: etcd_load PORT CLIENTS SECONDS put|get\n",
		      stderr);
		return 2;
	}
	port = (uint16_t)atoi(argv[1]);
	memset(value, 'x', VALUE_BYTES);
	clients_run(is_put ? &put : &get, (size_t)atoi(argv[2]), atof(argv[3]),
		    nullptr);
	return 0;
}
