/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a trace is printed as a table for each node that has reported. */
#include <stddef.h>

#include "fs/server/commands/trace_text.h"
#include "kv/status/trace.h"
#include "tests/lib/unit.h"

TEST(only_points_that_were_passed_have_a_row)
{
	static struct kv_trace trace = {
		.node_count = 2,
		.nodes = {{.name = "n1", .state = KV_TRACE_REPORTED},
			  {.name = "n2", .is_leader = true}},
	};
	struct buffer text = {};

	trace.nodes[0].summary = (struct trace_summary){
		.changes = 9,
		.entries = 10,
		.syncs = 4,
		.batches = 3,
		.own[TRACE_DURABLE] = {9, 100, 150, 80, 90},
		.own[TRACE_APPLIED] = {9, 400, 700, 40, 60},
	};
	trace_text_lines(&trace, &text);

	assert_string_equal(
		buffer_text(&text),
		"9 changes. Times are in microseconds: the median, then p99.\n"
		"\nn1: changes=9 entries=10 syncs=4 batches=3\n"
		"  own changes      count   total     p99    step     p99\n"
		"    durable            9     100     150      80      90  "
		" ====|\n"
		"    applied            9     400     700      40      60  "
		"                  ==|\n"
		"\nn2 (leader): does not answer\n");
	buffer_deinit(&text);
}
