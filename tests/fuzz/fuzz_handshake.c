/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_handshake.c - whatever the network does to a handshake, no side believes
 * in a wrong key or gets data that was not sent. No HELLO makes a node trust a
 * stranger.
 *
 * Byte 0 of the input chooses one of four flights, or the HELLO. For a flight,
 * byte 1 says whether the rest replaces its end or is XORed into it, and bytes 2
 * and 3 say where. */
#include "raft/membership/trust.h"
#include "tests/unit/raft/transport/tls_fixture.h"

#define TEXT bytes_of_text("a message")

enum { FLIGHTS = 4, HEAD_BYTES = 4 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void disturb(struct buffer *flight, const uint8_t *head,
		    struct bytes rest)
{
	size_t at = get_le16(head + 2) % (flight->size + 1);

	if (head[1] % 2 == 0) {
		flight->size = at;
		buffer_append_bytes(flight, rest);
		return;
	}
	for (size_t i = 0; i < rest.size && at + i < flight->size; i++) {
		flight->data[at + i] ^= rest.data[i];
	}
}

static void shake_hands(const uint8_t *head, struct bytes rest)
{
	struct tls_fixture fixture = {};
	int rc = 0;

	tls_fixture_begin(&fixture, 0, 1);
	for (uint8_t i = 0; i < FLIGHTS && rc == 0; i++) {
		struct tls *from = i % 2 == 0 ? fixture.caller : fixture.called;
		struct tls *to = i % 2 == 0 ? fixture.called : fixture.caller;
		struct bytes sent =
			tls_is_established(from) ? TEXT : bytes_of_text("");
		struct buffer flight = {}, arrived = {};
		const char *why;

		CHECK(tls_send(from, sent, &flight) == 0);
		if (i == head[0] % (FLIGHTS + 1)) {
			disturb(&flight, head, rest);
		}
		if (flight.size > 0) {
			rc = tls_receive(to, buffer_bytes(&flight), &arrived,
					 &why);
		}
		CHECK(arrived.size == 0 ||
		      bytes_equal(buffer_bytes(&arrived), sent));
		CHECK(!tls_is_established(to) ||
		      pin_equal(tls_peer(to), tls_fixture_key(i % 2).pin));
		buffer_deinit(&flight);
		buffer_deinit(&arrived);
	}
	tls_fixture_end(&fixture);
}

static void check_unauthenticated(struct bytes body)
{
	static struct wire_config pinned = {
		.cluster = {1},
		.serial = 1,
		.count = 2,
		.members = {{.name = "a", .id = 1},
			    {.name = "b",
			     .standing = WIRE_INVITED,
			     .invitation = {{1}, 1, 1, true}}},
	};
	static struct wire_message message;
	static struct tls_fixture fixture;
	const struct trust_self member = {&pinned, &pinned, TEXT, TEXT, {}};
	const struct trust_self empty = {nullptr, nullptr, TEXT, TEXT, {}};

	if (fixture.called == nullptr) {
		tls_fixture_connect(&fixture, 0, 1);
		pinned.members[0].pin = tls_fixture_key(1).pin;
	}
	if (wire_decode(body, WIRE_HELLO, &message) == 0) {
		CHECK(!trust_check(&member, fixture.called, &message.hello));
		CHECK(!trust_check(&empty, fixture.called, &message.hello));
		CHECK(trust_denial(&member, fixture.called, &message.hello) !=
		      WIRE_DENIED_EXPIRED);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes rest;

	if (size < HEAD_BYTES) {
		return 0;
	}
	rest = bytes_of(data + HEAD_BYTES, size - HEAD_BYTES);
	if (data[0] % (FLIGHTS + 1) == FLIGHTS) {
		check_unauthenticated(rest);
	} else {
		shake_hands(data, rest);
	}
	return 0;
}
