/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/raft/transport/tls_fixture.h"

struct node_key tls_fixture_key(uint8_t number)
{
	const uint8_t private_key[KEY_BYTES] = {number};
	struct node_key key;

	node_key_init(&key, private_key);
	return key;
}

static struct tls_context *context_of(uint8_t number)
{
	static struct tls_context *contexts[UINT8_MAX + 1];

	if (contexts[number] == nullptr) {
		struct node_key key = tls_fixture_key(number);

		contexts[number] = tls_context_new(&key);
	}
	return contexts[number];
}

void tls_fixture_begin(struct tls_fixture *fixture, uint8_t caller,
		       uint8_t called)
{
	tls_fixture_end(fixture);
	fixture->caller = tls_new(context_of(caller), true);
	fixture->called = tls_new(context_of(called), false);
}

void tls_fixture_pass(struct tls *from, struct tls *to, struct bytes plain,
		      struct buffer *arrived)
{
	struct buffer network = {};
	const char *why;

	CHECK(tls_send(from, plain, &network) == 0);
	CHECK(tls_receive(to, buffer_bytes(&network), arrived, &why) == 0);
	buffer_deinit(&network);
}

void tls_fixture_connect(struct tls_fixture *fixture, uint8_t caller,
			 uint8_t called)
{
	const struct bytes nothing = {};
	struct buffer arrived = {};

	tls_fixture_begin(fixture, caller, called);
	tls_fixture_pass(fixture->caller, fixture->called, nothing, &arrived);
	tls_fixture_pass(fixture->called, fixture->caller, nothing, &arrived);
	tls_fixture_pass(fixture->caller, fixture->called, nothing, &arrived);
	buffer_deinit(&arrived);
}

void tls_fixture_end(struct tls_fixture *fixture)
{
	tls_free(fixture->caller);
	tls_free(fixture->called);
	*fixture = (struct tls_fixture){};
}
