/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: messages between nodes are decoded as they were encoded. The decoder
 * refuses values that are out of bounds. */
#include <stddef.h>
#include <string.h>

#include "base/mem.h"
#include "raft/transport/wire.h"
#include "tests/lib/unit.h"

static struct wire_message message; /* large: not on the stack */

static struct entry *GIVEN_ENTRY(enum entry_kind kind, raft_index index,
				 raft_term term, const char *text)
{
	struct entry *e = entry_new(kind, text, strlen(text));

	e->index = index;
	e->term = term;
	e->time_ns = 1000 + index;
	return e;
}

static struct raft_msg append_message(raft_index after, raft_index last)
{
	return (struct raft_msg){
		.kind = RAFT_APPEND,
		.from = 0xa1,
		.to = 0xb2,
		.term = 7,
		.pos = {.term = after > 0 ? 5 : 0, .index = after},
		.last = last,
		.commit = 9,
		.settled = 4,
		.round = 3,
	};
}

/* Encode an append of the entries and decode it again. */
static int through(const struct raft_msg *msg, struct entry **entries,
		   size_t count)
{
	static struct buffer body;
	int rc;

	buffer_reset(&body);
	wire_encode_core(&body, msg, entries, count, nullptr);
	rc = wire_decode(buffer_bytes(&body), WIRE_CORE, &message);
	for (size_t i = 0; i < count; i++) {
		entry_unref(entries[i]);
	}
	if (rc != 0) {
		buffer_deinit(&body);
	}
	return rc;
}

static void assert_same(const struct raft_msg *a, const struct raft_msg *b)
{
	assert_int_equal(a->kind, b->kind);
	assert_int_equal(a->from, b->from);
	assert_int_equal(a->to, b->to);
	assert_int_equal(a->term, b->term);
	assert_int_equal(a->pos.term, b->pos.term);
	assert_int_equal(a->pos.index, b->pos.index);
	assert_int_equal(a->last, b->last);
	assert_int_equal(a->commit, b->commit);
	assert_int_equal(a->settled, b->settled);
	assert_int_equal(a->offer.index, b->offer.index);
	assert_int_equal(a->offer.start, b->offer.start);
	assert_int_equal(a->takes_offers, b->takes_offers);
	assert_int_equal(a->round, b->round);
	assert_int_equal(a->time, b->time);
	assert_int_equal(a->refusal, b->refusal);
	assert_int_equal(a->reject, b->reject);
	assert_int_equal(a->lease, b->lease);
	assert_int_equal(a->transfer, b->transfer);
	assert_memory_equal(&a->acked_index, &b->acked_index,
			    sizeof a->acked_index);
}

TEST(append_comes_through_whole)
{
	struct raft_msg msg = append_message(10, 12);
	struct entry *entries[] = {GIVEN_ENTRY(ENTRY_COMMAND, 11, 5, "one"),
				   GIVEN_ENTRY(ENTRY_NOOP, 12, 7, "")};

	assert_int_equal(through(&msg, entries, 2), 0);

	assert_same(&message.core, &msg);
	assert_int_equal(message.count, 2);
	assert_int_equal(message.payload_bytes, 3);
	assert_int_equal(message.entries[0].kind, ENTRY_COMMAND);
	assert_int_equal(message.entries[0].term, 5);
	assert_int_equal(message.entries[0].time_ns, 1011);
	assert_memory_equal(message.entries[0].data.data, "one", 3);
	assert_int_equal(message.entries[1].kind, ENTRY_NOOP);
	assert_int_equal(message.entries[1].term, 7);
	assert_int_equal(message.entries[1].data.size, 0);
}

TEST(every_field_of_a_reply_comes_through)
{
	struct raft_msg msg = {
		.kind = RAFT_READ_REPLY,
		.from = UINT64_MAX,
		.to = 1,
		.term = WIRE_NUMBER_MAX - 1,
		.pos = {2, 3},
		.last = 4,
		.commit = 5,
		.settled = 6,
		.acked_index = {7, 9, {8, 10}},
		.offer = {11, UINT64_MAX},
		.takes_offers = true,
		.round = 7,
		.reject = true,
		.lease = true,
		.transfer = true,
	};

	assert_int_equal(through(&msg, nullptr, 0), 0);

	assert_same(&message.core, &msg);
}

TEST(largest_message_comes_through)
{
	struct raft_msg msg = append_message(1, 1 + LIMIT_MESSAGE_ENTRIES);
	static struct entry *entries[LIMIT_MESSAGE_ENTRIES];

	msg.pos.term = 1;
	for (size_t i = 0; i < LIMIT_MESSAGE_ENTRIES; i++) {
		entries[i] = entry_new(ENTRY_COMMAND, nullptr, 4096);
		memset(entries[i]->data, (int)i, 4096);
		entries[i]->term = 2;
	}

	assert_int_equal(through(&msg, entries, LIMIT_MESSAGE_ENTRIES), 0);

	assert_int_equal(message.count, LIMIT_MESSAGE_ENTRIES);
	assert_int_equal(message.payload_bytes, LIMIT_MESSAGE_BYTES);
}

TEST(largest_entry_comes_through_alone)
{
	struct raft_msg msg = append_message(1, 2);
	struct entry *e = entry_new(ENTRY_COMMAND, nullptr, LIMIT_ENTRY_BYTES);

	memset(e->data, 'x', LIMIT_ENTRY_BYTES);
	e->term = 6;

	assert_int_equal(through(&msg, &e, 1), 0);

	assert_int_equal(message.entries[0].data.size, LIMIT_ENTRY_BYTES);
}

TEST(append_with_a_gap_is_refused)
{
	struct raft_msg msg = append_message(10, 12);
	struct entry *e = GIVEN_ENTRY(ENTRY_COMMAND, 11, 5, "one");

	assert_int_equal(through(&msg, &e, 1), STATUS_MALFORMED);
}

TEST(append_that_ends_before_it_begins_is_refused)
{
	struct raft_msg msg = append_message(10, 9);

	assert_int_equal(through(&msg, nullptr, 0), STATUS_MALFORMED);
}

TEST(falling_terms_are_refused)
{
	struct raft_msg msg = append_message(10, 12);
	struct entry *entries[] = {GIVEN_ENTRY(ENTRY_COMMAND, 11, 6, "a"),
				   GIVEN_ENTRY(ENTRY_COMMAND, 12, 5, "b")};

	assert_int_equal(through(&msg, entries, 2), STATUS_MALFORMED);
}

TEST(entry_older_than_the_one_before_it_is_refused)
{
	struct raft_msg msg = append_message(10, 11);
	struct entry *e = GIVEN_ENTRY(ENTRY_COMMAND, 11, 4, "a");

	assert_int_equal(through(&msg, &e, 1), STATUS_MALFORMED);
}

TEST(entry_newer_than_its_message_is_refused)
{
	struct raft_msg msg = append_message(10, 11);
	struct entry *e = GIVEN_ENTRY(ENTRY_COMMAND, 11, 8, "a");

	assert_int_equal(through(&msg, &e, 1), STATUS_MALFORMED);
}

TEST(entry_of_term_zero_is_refused)
{
	struct raft_msg msg = append_message(0, 1);
	struct entry *e = GIVEN_ENTRY(ENTRY_COMMAND, 1, 0, "a");

	assert_int_equal(through(&msg, &e, 1), STATUS_MALFORMED);
}

/* tests/PITFALLS.md, 24: the term 0 never means "unknown". */
TEST(append_after_an_unknown_term_is_refused)
{
	struct raft_msg msg = append_message(10, 10);

	msg.pos.term = 0;

	assert_int_equal(through(&msg, nullptr, 0), STATUS_MALFORMED);
}

TEST(noop_with_a_payload_is_refused)
{
	struct raft_msg msg = append_message(10, 11);
	struct entry *e = GIVEN_ENTRY(ENTRY_NOOP, 11, 6, "a");

	assert_int_equal(through(&msg, &e, 1), STATUS_MALFORMED);
}

TEST(entry_of_an_unknown_kind_is_refused)
{
	struct raft_msg msg = append_message(10, 11);
	struct entry *e = GIVEN_ENTRY((enum entry_kind)4, 11, 6, "a");

	assert_int_equal(through(&msg, &e, 1), STATUS_MALFORMED);
}

/* nanopb hands such a field over as a copy on its own stack. */
TEST(payload_of_another_wire_type_is_refused)
{
	static const uint8_t body[] = {0x08, 5, 0x12, 11, 0x08, ENTRY_COMMAND,
				       0x21, 1, 2,    3,  4,	5,
				       6,    7, 8};
	struct wire_message *out = mem_zalloc(sizeof *out);

	assert_int_equal(wire_decode(bytes_of(body, sizeof body), WIRE_PROPOSE,
				     out),
			 STATUS_MALFORMED);
	mem_free(out);
}

TEST(entries_in_a_vote_are_refused)
{
	struct raft_msg msg = append_message(10, 11);
	struct entry *e = GIVEN_ENTRY(ENTRY_COMMAND, 11, 6, "a");

	msg.kind = RAFT_VOTE;

	assert_int_equal(through(&msg, &e, 1), STATUS_MALFORMED);
}

TEST(message_of_an_unknown_kind_is_refused)
{
	struct raft_msg msg = append_message(10, 10);

	msg.kind = (enum raft_msg_kind)(RAFT_READ_LEASE_GRANT + 1);
	assert_int_equal(through(&msg, nullptr, 0), STATUS_MALFORMED);
	msg.kind = RAFT_MSG_NONE;
	assert_int_equal(through(&msg, nullptr, 0), STATUS_MALFORMED);
}

TEST(an_unknown_refusal_is_still_a_refusal)
{
	struct raft_msg msg = append_message(10, 10);

	msg.kind = RAFT_READ_LEASE_GRANT;
	msg.refusal = RAFT_REFUSAL_BEHIND;
	assert_int_equal(through(&msg, nullptr, 0), 0);
	assert_same(&message.core, &msg);
	msg.refusal = RAFT_REFUSALS;
	assert_int_equal(through(&msg, nullptr, 0), 0);
	assert_int_equal(message.core.refusal, RAFT_REFUSAL_LEADER);
}

TEST(time_of_a_lease_comes_through_unless_absurd)
{
	struct raft_msg msg = append_message(10, 10);

	msg.kind = RAFT_READ_LEASE_GRANT;
	msg.round = INT64_MAX; /* the number of a start is random */
	msg.time = WIRE_NUMBER_MAX - 1;
	assert_int_equal(through(&msg, nullptr, 0), 0);
	assert_same(&message.core, &msg);
	msg.time = UINT64_MAX;
	assert_int_equal(through(&msg, nullptr, 0), STATUS_MALFORMED);
}

TEST(message_without_a_sender_is_refused)
{
	struct raft_msg msg = append_message(10, 10);

	msg.from = 0;

	assert_int_equal(through(&msg, nullptr, 0), STATUS_MALFORMED);
}

TEST(number_that_could_overflow_is_refused)
{
	struct raft_msg msg = append_message(10, 10);

	msg.commit = WIRE_NUMBER_MAX;

	assert_int_equal(through(&msg, nullptr, 0), STATUS_MALFORMED);
}

TEST(too_many_entries_are_refused)
{
	static const uint8_t entry[] = {0x72, 4, 0x08, 3, 0x10, 1};
	struct raft_msg msg = append_message(1, 2 + LIMIT_MESSAGE_ENTRIES);
	struct buffer body = {};

	msg.pos.term = 1;
	wire_encode_core(&body, &msg, nullptr, 0, nullptr);
	for (size_t i = 0; i < LIMIT_MESSAGE_ENTRIES + 1; i++) {
		buffer_append(&body, entry, sizeof entry);
	}

	assert_int_equal(wire_decode(buffer_bytes(&body), WIRE_CORE, &message),
			 STATUS_MALFORMED);
	buffer_deinit(&body);
}

TEST(proposals_come_through_without_term_and_time)
{
	struct entry *e = GIVEN_ENTRY(ENTRY_COMMAND, 11, 6, "do it");
	struct buffer body = {};

	wire_encode_propose(&body, 8, &e, 1, nullptr);

	assert_int_equal(
		wire_decode(buffer_bytes(&body), WIRE_PROPOSE, &message), 0);
	assert_int_equal(message.propose, 8);
	assert_int_equal(message.count, 1);
	assert_int_equal(message.entries[0].term, 0);
	assert_int_equal(message.entries[0].time_ns, 0);
	assert_memory_equal(message.entries[0].data.data, "do it", 5);
	buffer_deinit(&body);
	entry_unref(e);
}

#define DIGEST "the thirty-two bytes of a digest"

TEST(a_digest_replaces_the_data_only_in_an_append)
{
	struct raft_msg msg = append_message(10, 12);
	struct entry *e = GIVEN_ENTRY(ENTRY_COMMAND, 11, 5, "one");
	struct entry *entries[] = {e, e};
	const uint8_t *digests[] = {(const uint8_t *)DIGEST, nullptr};
	struct buffer body = {};

	wire_encode_propose(&body, 8, entries, 2, digests);
	assert_int_equal(
		wire_decode(buffer_bytes(&body), WIRE_PROPOSE, &message), 0);
	assert_memory_equal(message.entries[0].digest, DIGEST, 32);
	assert_int_equal(message.entries[0].data.size, 3);

	buffer_reset(&body);
	wire_encode_core(&body, &msg, entries, 2, digests);
	assert_int_equal(wire_decode(buffer_bytes(&body), WIRE_CORE, &message),
			 0);
	assert_memory_equal(message.entries[0].digest, DIGEST, 32);
	assert_int_equal(message.entries[0].kind, ENTRY_COMMAND);
	assert_int_equal(message.entries[0].time_ns, 1011);
	assert_int_equal(message.entries[0].data.size, 0);
	assert_null(message.entries[1].digest);
	assert_int_equal(message.entries[1].data.size, 3);
	buffer_deinit(&body);
	entry_unref(e);
}

/* Is a message accepted whose only entry has term 5 and these further fields? */
static bool accepts(enum wire_kind kind, const char *fields)
{
	struct raft_msg msg = append_message(10, 11);
	uint8_t head[] = {kind == WIRE_CORE ? 0x72 : 0x12,
			  (uint8_t)(2 + strlen(fields)), 0x10, 5};
	struct buffer body = {};
	int rc;

	if (kind == WIRE_CORE) {
		wire_encode_core(&body, &msg, nullptr, 0, nullptr);
	}
	buffer_append(&body, head, sizeof head);
	buffer_append(&body, fields, strlen(fields));
	rc = wire_decode(buffer_bytes(&body), (uint8_t)kind, &message);
	buffer_deinit(&body);
	return rc == 0;
}

/* The tags are 0x08 for the kind, 0x22 for the data and 0x2a for the digest. */
TEST(malformed_digests_are_refused)
{
	assert_true(accepts(WIRE_CORE, "\x2a\x20" DIGEST));
	assert_false(accepts(WIRE_CORE, ""));
	assert_false(accepts(WIRE_CORE, "\x2a\x05short"));
	assert_false(accepts(WIRE_CORE, "\x2a\x21" DIGEST "!"));
	assert_false(accepts(WIRE_CORE, "\x2a\x20truncated"));
	assert_false(accepts(WIRE_CORE, "\x28\x20")); /* a number */
	assert_false(accepts(WIRE_CORE, "\x22\x03one\x2a\x20" DIGEST));
	assert_false(accepts(WIRE_CORE, "\x08\x02\x2a\x20" DIGEST));

	assert_true(
		accepts(WIRE_PROPOSE, "\x08\x03\x22\x03one\x2a\x20" DIGEST));
	assert_false(accepts(WIRE_PROPOSE, "\x08\x03\x22\x03one\x2a\x05short"));
	assert_false(accepts(WIRE_PROPOSE, "\x2a\x20" DIGEST));
}

TEST(only_commands_may_be_proposed)
{
	struct entry *e = GIVEN_ENTRY(ENTRY_MEMBERS, 1, 1, "all mine");
	struct buffer body = {};

	wire_encode_propose(&body, 8, &e, 1, nullptr);

	assert_int_equal(wire_decode(buffer_bytes(&body), WIRE_PROPOSE,
				     &message),
			 STATUS_MALFORMED);
	buffer_deinit(&body);
	entry_unref(e);
}

TEST(refusal_comes_through)
{
	struct wire_refused refused = {STATUS_FULL, 4, 0xb2};
	struct buffer body = {};

	wire_encode_refused(&body, &refused);

	assert_int_equal(
		wire_decode(buffer_bytes(&body), WIRE_REFUSED, &message), 0);
	assert_int_equal(message.refused.reason, STATUS_FULL);
	assert_int_equal(message.refused.term, 4);
	assert_int_equal(message.refused.leader, 0xb2);
	buffer_deinit(&body);
}

TEST(refusal_for_no_reason_is_refused)
{
	struct wire_refused refused = {STATUS_CORRUPT, 4, 0xb2};
	struct buffer body = {};

	wire_encode_refused(&body, &refused);

	assert_int_equal(wire_decode(buffer_bytes(&body), WIRE_REFUSED,
				     &message),
			 STATUS_MALFORMED);
	buffer_deinit(&body);
}

TEST(empty_and_foreign_bodies_are_refused)
{
	static const uint8_t noise[] = {0xff, 0xff, 0xff, 0xff, 0x7f};
	struct bytes noisy = bytes_of(noise, sizeof noise);

	for (uint8_t kind = WIRE_HELLO; kind <= (uint8_t)WIRE_CHANGED; kind++) {
		if (kind == WIRE_OPAQUE) {
			continue; /* any bytes are valid */
		}
		assert_int_equal(wire_decode(bytes_of(noise, 0), kind,
					     &message),
				 STATUS_MALFORMED);
		assert_int_equal(wire_decode(noisy, kind, &message),
				 STATUS_MALFORMED);
	}
	assert_int_equal(wire_decode(noisy, 0, &message), STATUS_MALFORMED);
	assert_int_equal(wire_decode(noisy, WIRE_CHANGED + 1, &message),
			 STATUS_MALFORMED);
	assert_int_equal(wire_decode(noisy, WIRE_PING, &message),
			 STATUS_MALFORMED);
}

TEST(opaque_bytes_are_bounded)
{
	static const uint8_t zeros[WIRE_OPAQUE_BYTES_MAX + 1];

	assert_int_equal(wire_decode(bytes_of(zeros, WIRE_OPAQUE_BYTES_MAX),
				     WIRE_OPAQUE, &message),
			 0);
	assert_int_equal(wire_decode(bytes_of(zeros, sizeof zeros), WIRE_OPAQUE,
				     &message),
			 STATUS_MALFORMED);
}
