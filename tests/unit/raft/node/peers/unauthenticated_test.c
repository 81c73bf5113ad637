/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a host that floods the port uses up only its own share. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "raft/node/peers/unauthenticated.h"
#include "tests/lib/unit.h"

TEST(oldest_caller_of_the_busiest_host_is_evicted)
{
	static struct conn member = {.host_group = 2, .peer = &member};
	static struct conn lone = {.host_group = 1, .arrival = 1};
	static struct conn older = {.host_group = 2, .arrival = 2};
	static struct conn newer = {.host_group = 2, .arrival = 3};
	struct conn *const accepted[] = {&member, &lone, &newer, &older};

	assert_ptr_equal(unauthenticated_victim(accepted, 4), &older);
	assert_null(unauthenticated_victim(accepted, 1));
}

static unsigned granted_of_100(struct unauthenticated *s, unsigned host_group)
{
	const struct conn c = {.host_group = host_group};
	unsigned count = 0;

	for (int i = 0; i < 100; i++) {
		count += unauthenticated_take_handshake(s, &c);
	}
	return count;
}

TEST(handshakes_are_limited_for_each_host_and_in_all)
{
	struct unauthenticated s = {};

	for (unsigned group = 0; group < 4; group++) {
		assert_int_equal(granted_of_100(&s, group), 16);
	}
	assert_int_equal(granted_of_100(&s, 4), 0);
	unauthenticated_sweep(&s);
	assert_int_equal(granted_of_100(&s, 0), 16);
}
