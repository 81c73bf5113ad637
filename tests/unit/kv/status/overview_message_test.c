/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an answer carries the own events of a node, with their ages. */
#include <string.h>

#include "kv/status/overview_message.h"
#include "tests/lib/unit.h"

TEST(only_own_events_of_known_kinds_arrive)
{
	struct overview_message m = {
		.event_count = 3,
		.events = {{RECENT_ELECTION, 1, 100, false, "observed"},
			   {RECENT_KINDS, 2, 200, true, "of a later release"},
			   {RECENT_ELECTION, 3, 300, true, "won"}},
	};
	struct buffer encoded = {};

	overview_message_encode(&m, 1000, &encoded);
	assert_int_equal(overview_message_decode(buffer_bytes(&encoded), &m),
			 0);
	assert_int_equal(m.event_count, 1);
	assert_string_equal(m.events[0].text, "won");
	assert_int_equal(m.events[0].time_ms, -700);
	assert_false(m.events[0].is_own);
	buffer_deinit(&encoded);
}
