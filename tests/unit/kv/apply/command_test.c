/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the entries and messages of kv are decoded as they were encoded. Any
 * other input is refused without a crash. */
#include <stdlib.h>
#include <string.h>

#include "kv/apply/command.h"
#include "tests/lib/unit.h"

TEST(an_operation_comes_back_as_it_was)
{
	struct entry *e = command_operation(bytes_of_text("hello"));
	struct kv_command c;

	command_stamp(e, 5, UINT64_MAX, UINT64_MAX - 3);

	assert_int_equal(command_decode(&c, entry_bytes(e)), 0);
	assert_int_equal(c.kind, COMMAND_OPERATION);
	assert_int_equal(c.session, 5);
	assert_true(c.number == UINT64_MAX);
	assert_true(c.low == UINT64_MAX - 3);
	assert_true(bytes_equal(c.operation, bytes_of_text("hello")));
	entry_unref(e);
}

TEST(the_largest_operation_fits_in_an_entry)
{
	uint8_t *bytes = calloc(1, COMMAND_OPERATION_BYTES);
	struct entry *e =
		command_operation(bytes_of(bytes, COMMAND_OPERATION_BYTES));
	struct kv_command c;

	command_stamp(e, 1, 1, 1);

	assert_int_equal(command_decode(&c, entry_bytes(e)), 0);
	assert_int_equal(c.operation.size, COMMAND_OPERATION_BYTES);
	assert_true(c.operation.size >= LIMIT_WRITE_BYTES + 16000);
	entry_unref(e);
	free(bytes);
}

TEST(an_empty_operation_is_one)
{
	struct entry *e = command_operation(bytes_of("", 0));
	struct kv_command c;

	command_stamp(e, 1, 1, 1);

	assert_int_equal(command_decode(&c, entry_bytes(e)), 0);
	assert_int_equal(c.kind, COMMAND_OPERATION);
	assert_int_equal(c.operation.size, 0);
	entry_unref(e);
}

TEST(session_and_initial_state_commands_round_trip)
{
	struct session_owner owner = {7, 8, 9};
	struct entry *open = command_open(&owner, 0);
	struct entry *end = command_end(4);
	struct entry *init_root = command_init_root(bytes_of_text("root"));
	struct kv_command c;

	assert_int_equal(command_decode(&c, entry_bytes(open)), 0);
	assert_int_equal(c.kind, COMMAND_OPEN);
	assert_int_equal(c.owner.incarnation, 7);
	assert_int_equal(c.owner.boot, 8);
	assert_int_equal(c.owner.opening, 9);
	assert_int_equal(command_decode(&c, entry_bytes(end)), 0);
	assert_int_equal(c.kind, COMMAND_END);
	assert_int_equal(c.session, 4);
	assert_int_equal(command_decode(&c, entry_bytes(init_root)), 0);
	assert_int_equal(c.kind, COMMAND_INIT_ROOT);
	assert_true(bytes_equal(c.operation, bytes_of_text("root")));
	entry_unref(open);
	entry_unref(end);
	entry_unref(init_root);
}

static void assert_refused(const char *bytes, size_t size)
{
	struct kv_command c;

	assert_int_equal(command_decode(&c, bytes_of(bytes, size)),
			 STATUS_MALFORMED);
}

TEST(commands_that_break_a_rule_are_refused)
{
	assert_refused("", 0);
	assert_refused("\xff", 1);
	/* An operation without session and number. */
	assert_refused("\x22\x01x", 3);
	/* A number for the operation, where bytes belong. */
	assert_refused("\x20\x05", 2);
	/* One command holds both an init_root and the end of a session. */
	assert_refused("\x32\x00\x3a\x01x", 5);
	/* The opening of a session names no node. */
	assert_refused("\x2a\x00", 2);
	/* Two of init_root. */
	assert_refused("\x3a\x01x\x3a\x01y", 6);
}

TEST(a_kind_that_is_not_known_is_of_a_newer_build)
{
	struct kv_command c;

	/* Field 8, which no build has used yet. */
	assert_int_equal(command_decode(&c, bytes_of("\x42\x01x", 3)),
			 STATUS_VERSION);
}

TEST(a_low_mark_outside_the_window_is_refused)
{
	struct entry *e = command_operation(bytes_of_text("x"));
	struct kv_command c;

	command_stamp(e, 1, LIMIT_WINDOW_PROPOSALS + 1, 1);
	assert_int_equal(command_decode(&c, entry_bytes(e)), STATUS_MALFORMED);
	command_stamp(e, 1, LIMIT_WINDOW_PROPOSALS, 1);
	assert_int_equal(command_decode(&c, entry_bytes(e)), 0);
	entry_unref(e);
}

TEST(mutated_commands_never_reach_outside_their_bytes)
{
	struct entry *e = command_operation(bytes_of_text("operation"));

	srand(4);
	command_stamp(e, 3, 9, 4);
	for (int i = 0; i < 20000; i++) {
		size_t size = (size_t)rand() % (e->size + 1);
		uint8_t *copy = malloc(size + 1);
		struct kv_command c;

		memcpy(copy, e->data, size);
		for (int j = rand() % 4; j > 0 && size > 0; j--) {
			copy[(size_t)rand() % size] = (uint8_t)rand();
		}
		if (command_decode(&c, bytes_of(copy, size)) == 0 &&
		    (c.kind == COMMAND_OPERATION ||
		     c.kind == COMMAND_INIT_ROOT) &&
		    c.operation.size > 0) {
			assert_true(c.operation.data >= copy);
			assert_true(c.operation.data + c.operation.size <=
				    copy + size);
		}
		free(copy);
	}
	entry_unref(e);
}

TEST(messages_between_nodes_come_back)
{
	struct alive a = {
		.session = 5,
		.sent_ms = 100,
		.applied = 42,
		.low = true,
		.compared = true,
		.ahead_ms = -7,
		.held = bytes_of("\0\0\0\0\0\0\0\1", 8),
	};
	struct heard h = {
		.unready = {2, {5, 6}},
		.session = 5,
		.sent_ms = 100,
		.full = true,
		.session_ms = 20000,
		.wall_ms = 1800000000000,
		.applied = 44,
		.off = {.verdict = CLOCKS_DECIDED,
			.count = 2,
			.nodes = {3, 4},
			.ahead_ms = {9000, -9000}},
	};
	struct alive alive;
	struct heard heard;
	enum peer_kind kind;
	struct buffer message = {};

	alive_encode(&a, &message);
	assert_int_equal(
		peer_decode(buffer_bytes(&message), &kind, &alive, &heard), 0);
	assert_int_equal(kind, PEER_ALIVE);
	assert_int_equal(alive.session, 5);
	assert_int_equal(alive.sent_ms, 100);
	assert_int_equal(alive.applied, 42);
	assert_false(alive.many);
	assert_true(alive.low);
	assert_true(alive.compared);
	assert_int_equal(alive.ahead_ms, -7);
	assert_true(bytes_equal(alive.held, a.held));

	buffer_reset(&message);
	heard_encode(&h, &message);
	assert_int_equal(
		peer_decode(buffer_bytes(&message), &kind, &alive, &heard), 0);
	assert_int_equal(kind, PEER_HEARD);
	assert_int_equal(heard.sent_ms, 100);
	assert_true(heard.full);
	assert_int_equal(heard.session_ms, 20000);
	assert_int_equal(heard.wall_ms, 1800000000000);
	assert_int_equal(heard.applied, 44);
	assert_int_equal(heard.off.verdict, CLOCKS_DECIDED);
	assert_int_equal(heard.off.count, 2);
	assert_int_equal(heard.off.nodes[1], 4);
	assert_int_equal(heard.off.ahead_ms[1], -9000);
	assert_int_equal(heard.unready.count, 2);
	assert_int_equal(heard.unready.ids[1], 6);
	assert_int_equal(peer_decode(bytes_of("", 0), &kind, &alive, &heard),
			 STATUS_MALFORMED);
	buffer_deinit(&message);
}
