/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a session names the other side's key, hides and protects its data,
 * and gives proofs that hold nowhere else. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/status.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/transport/tls_fixture.h"

#define TEXT bytes_of_text("the content of a file")

static struct tls_fixture fixture;
static struct buffer network, arrived;
static const char *why;

static int forget(void **)
{
	tls_fixture_end(&fixture);
	buffer_deinit(&network);
	buffer_deinit(&arrived);
	return 0;
}

static void pass_handshake_bytewise(struct tls *from, struct tls *to)
{
	buffer_reset(&network);
	assert_int_equal(tls_send(from, (struct bytes){}, &network), 0);
	for (size_t i = 0; i < network.size; i++) {
		assert_false(tls_is_established(to));
		assert_int_equal(tls_receive(to, bytes_of(network.data + i, 1),
					     &arrived, &why),
				 0);
	}
}

TEST_WITH(handshake_ends_only_with_its_last_byte, nullptr, forget)
{
	tls_fixture_begin(&fixture, 1, 2);
	pass_handshake_bytewise(fixture.caller, fixture.called);
	assert_true(tls_recognize(network.data));
	pass_handshake_bytewise(fixture.called, fixture.caller);
	pass_handshake_bytewise(fixture.caller, fixture.called);

	assert_true(
		pin_equal(tls_peer(fixture.called), tls_fixture_key(1).pin));
	assert_true(
		pin_equal(tls_peer(fixture.caller), tls_fixture_key(2).pin));
}

TEST_WITH(plain_hello_of_790_bytes_is_no_handshake, nullptr, forget)
{
	assert_false(tls_recognize((const uint8_t[]){0x16, 0x03, 0x00}));
}

TEST_WITH(record_is_hidden_and_cannot_be_repeated, nullptr, forget)
{
	tls_fixture_connect(&fixture, 1, 2);
	assert_int_equal(tls_send(fixture.caller, TEXT, &network), 0);

	assert_null(memmem(network.data, network.size, "content", 7));
	assert_int_equal(tls_receive(fixture.called, buffer_bytes(&network),
				     &arrived, &why),
			 0);
	assert_int_equal(tls_receive(fixture.called, buffer_bytes(&network),
				     &arrived, &why),
			 STATUS_MALFORMED);
	assert_true(bytes_equal(buffer_bytes(&arrived), TEXT));
}

/* A record adds 22 bytes, and a KeyUpdate has 5 of its own. */
TEST_WITH(long_session_changes_its_key, nullptr, forget)
{
	tls_fixture_connect(&fixture, 1, 2);
	for (int i = 0; i < 70000; i++) {
		assert_int_equal(tls_send(fixture.caller, bytes_of("x", 1),
					  &network),
				 0);
	}

	assert_int_equal(network.size, 70000 * (22 + 1) + 22 + 5);
	assert_int_equal(tls_receive(fixture.called, buffer_bytes(&network),
				     &arrived, &why),
			 0);
	assert_int_equal(arrived.size, 70000);
}

TEST_WITH(proof_holds_for_one_secret_purpose_side_and_session, nullptr, forget)
{
	struct tls_proof proof;

	tls_fixture_connect(&fixture, 1, 2);
	proof = tls_prove(fixture.caller, "a", TEXT);

	assert_true(tls_verify(fixture.called, "a", TEXT, &proof));
	assert_false(tls_verify(fixture.called, "a", bytes_of_text("other"),
				&proof));
	assert_false(tls_verify(fixture.called, "b", TEXT, &proof));
	assert_false(tls_verify(fixture.caller, "a", TEXT, &proof));
	tls_fixture_connect(&fixture, 1, 2);
	assert_false(tls_verify(fixture.called, "a", TEXT, &proof));
}
