/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: messages about members are decoded intact, and only within
 * bounds. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "raft/transport/wire.h"
#include "tests/lib/unit.h"

static struct wire_message message;

TEST(config_comes_through_whole_and_fits)
{
	static struct wire_config c, back;
	struct buffer body = {};

	c = (struct wire_config){.level = LEVEL_FIRST, .count = LIMIT_PEERS};
	memset(c.cluster, 9, sizeof c.cluster);
	for (size_t i = 0; i < c.count; i++) {
		struct wire_member *m = &c.members[i];

		memset(m->name, 'a', sizeof m->name - 1);
		m->name[0] = (char)('A' + i / 26);
		m->name[1] = (char)('A' + i % 26);
		memset(m->address, 'h', sizeof m->address - 3);
		memcpy(m->address + sizeof m->address - 3, ":1", 2);
		m->id = UINT64_MAX - i;
		m->standing = i < 3 ? WIRE_VOTER : WIRE_LEARNER;
		m->stay = i >= 3;
		m->replaces = i == 9 ? c.members[1].id : 0;
	}
	c.joint = true;
	c.members[2].standing = WIRE_OUTGOING;
	c.members[3].standing = WIRE_INCOMING;
	c.members[4].standing = WIRE_INVITED;
	c.members[4].id = 0;
	wire_encode_config(&body, &c);

	assert_true(body.size <= WIRE_CONFIG_BYTES_MAX);
	assert_int_equal(wire_decode(buffer_bytes(&body), WIRE_JOIN, &message),
			 0);
	assert_int_equal(wire_decode_config(buffer_bytes(&body), &back), 0);
	assert_memory_equal(&back, &c, sizeof c);
	buffer_deinit(&body);
}

/* Logs and states have these bytes, so they must never change. */
TEST(a_stored_mark_and_a_stored_demotion_are_read)
{
	static const char stored[] =
		"\x0a\x10"
		"cluster-cluster-"
		"\x10\x05"
		/* n1: a voter with a mark */
		"\x1a\x14\x0a\x02n1\x11\x01\0\0\0\0\0\0\0\x1a\x03h:1\x48\x01"
		/* n2: an outgoing voter that stays */
		"\x1a\x16\x0a\x02n2\x11\x02\0\0\0\0\0\0\0\x1a\x03h:2"
		"\x20\x03\x30\x01"
		/* joint */
		"\x20\x01";
	static struct wire_config c;
	struct buffer again = {};

	assert_int_equal(
		wire_decode_config(bytes_of(stored, sizeof stored - 1), &c), 0);

	assert_int_equal(c.level, 5);
	assert_true(c.members[0].avoids_leading);
	assert_false(c.members[1].avoids_leading);
	assert_int_equal(c.members[1].standing, WIRE_OUTGOING);
	assert_string_equal(config_becomes(&c.members[1]), "learner");
	wire_encode_config(&again, &c);
	assert_int_equal(again.size, sizeof stored - 1);
	assert_memory_equal(again.data, stored, again.size);
	buffer_deinit(&again);
}

TEST(founding_comes_through_and_its_ids_are_distinct)
{
	struct wire_config f = {
		.level = LEVEL_FIRST,
		.count = 2,
		.members = {{.name = "n1", .id = 1, .address = "a:1"},
			    {.name = "n2", .id = 2, .address = "b:2"}},
	};
	struct wire_config back;
	struct buffer body = {};

	memset(f.cluster, 9, sizeof f.cluster);
	wire_encode_config(&body, &f);
	assert_int_equal(wire_decode_config(buffer_bytes(&body), &back), 0);
	assert_memory_equal(&back, &f, sizeof f);

	f.members[1].id = 1;
	buffer_reset(&body);
	wire_encode_config(&body, &f);
	assert_int_equal(wire_decode_config(buffer_bytes(&body), &back),
			 STATUS_MALFORMED);
	buffer_deinit(&body);
}

static int denied_through(const struct wire_denied *denied)
{
	struct buffer body = {};
	int rc;

	wire_encode_denied(&body, denied);
	rc = wire_decode(buffer_bytes(&body), WIRE_DENIED, &message);
	buffer_deinit(&body);
	return rc;
}

TEST(denial_comes_through)
{
	struct wire_denied denied = {
		.reason = WIRE_DENIED_UNKNOWN,
		.cluster = {1},
		.name = "n4",
		.address = "h:4",
	};

	assert_int_equal(denied_through(&denied), 0);
	assert_memory_equal(&message.denied, &denied, sizeof denied);
	denied.reason = WIRE_DENIED_USED + 1;
	assert_int_equal(denied_through(&denied), STATUS_MALFORMED);
	denied.reason = WIRE_DENIED_LATER;
	strcpy(denied.address, "nowhere");
	assert_int_equal(denied_through(&denied), STATUS_MALFORMED);
}

static int change_through(const struct wire_change *change)
{
	struct buffer body = {};
	int rc;

	wire_encode_change(&body, change);
	rc = wire_decode(buffer_bytes(&body), WIRE_CHANGE, &message);
	buffer_deinit(&body);
	return rc;
}

TEST(change_comes_through_with_what_its_kind_needs)
{
	struct wire_change change = {
		.ticket = 5,
		.kind = MEMBER_REPLACE,
		.name = "n4",
		.old = "n3",
		.address = "h:4",
		.asked = 3,
	};

	assert_int_equal(change_through(&change), 0);
	assert_memory_equal(&message.change, &change, sizeof change);
	change.kind = MEMBER_ADD;
	assert_int_equal(change_through(&change), STATUS_MALFORMED);
	change.old[0] = 0;
	change.stay = true;
	assert_int_equal(change_through(&change), 0);
	change.kind = MEMBER_REMOVE;
	assert_int_equal(change_through(&change), STATUS_MALFORMED);
	change.stay = false;
	change.address[0] = 0;
	assert_int_equal(change_through(&change), 0);
	change.name[0] = 0;
	assert_int_equal(change_through(&change), STATUS_MALFORMED);
	change.kind = MEMBER_TRANSFER;
	assert_int_equal(change_through(&change), 0);
	change.kind = MEMBER_UNINVITE;
	assert_int_equal(change_through(&change), STATUS_MALFORMED);
	strcpy(change.name, "n4");
	assert_int_equal(change_through(&change), 0);
	change.kind = (enum member_change_kind)(MEMBER_UNINVITE + 1);
	assert_int_equal(change_through(&change), STATUS_MALFORMED);
}

TEST(an_answer_to_a_change_is_within_bounds_and_printable)
{
	struct wire_changed changed = {
		.ticket = 5,
		.status = STATUS_EXISTS,
		.asked = 3,
		.index = WIRE_NUMBER_MAX - 1,
		.text = "n4 is a member",
	};
	struct buffer body = {};

	wire_encode_changed(&body, &changed);
	assert_int_equal(
		wire_decode(buffer_bytes(&body), WIRE_CHANGED, &message), 0);
	assert_memory_equal(&message.changed, &changed, sizeof changed);

	buffer_reset(&body);
	changed.index++; /* it reaches WIRE_NUMBER_MAX (raft/transport/wire.h, W3) */
	wire_encode_changed(&body, &changed);
	assert_int_equal(wire_decode(buffer_bytes(&body), WIRE_CHANGED,
				     &message),
			 STATUS_MALFORMED);

	buffer_reset(&body);
	changed.index = 0;
	strcpy(changed.text, "n4\033[2J");
	wire_encode_changed(&body, &changed);
	assert_int_equal(wire_decode(buffer_bytes(&body), WIRE_CHANGED,
				     &message),
			 STATUS_MALFORMED);
	buffer_deinit(&body);
}
