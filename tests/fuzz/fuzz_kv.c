/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_kv.c - no entry and no message between the kv layers of two nodes causes
 * a crash, and the result does not depend on how entries are batched.
 *
 * The input is a list of payloads. Each is a size (2 bytes, little-endian) and
 * its bytes. */
#include "kv/apply/apply.h"
#include "kv/apply/command.h"
#include "kv/status/overview_message.h"
#include "kv/status/trace_message.h"
#include "kv/usage/report.h"
#include "kv/verify/round_report.h"
#include "tests/lib/fakes/memstore.h"
#include "tests/lib/fakes/test_machine.h"

enum { ENTRIES_MAX = 256 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void on_subject(void *, uint64_t subject)
{
	CHECK(subject < UINT64_C(1) << 61);
}

static void read_round_report(struct bytes message)
{
	static const struct sketch empty;
	static struct sketch sketch;
	struct round_report report;
	struct bytes encoded;

	if (round_report_decode(message, &report, &encoded) == 0 &&
	    sketch_decode(encoded, &sketch) == 0) {
		sketch_compare(&sketch, &empty, on_subject, nullptr);
	}
}

static void read_message(struct bytes message)
{
	enum peer_kind kind;
	struct alive a;
	struct heard h;
	struct trace_message trace;
	struct overview_message overview;

	read_round_report(message);
	if (overview_message_decode(message, &overview) == 0) {
		for (size_t i = 0; i < overview.event_count; i++) {
			CHECK(overview.events[i].kind < RECENT_KINDS);
		}
	}
	if (trace_message_decode(message, &trace) == 0) {
		CHECK(trace.seconds <= LIMIT_TRACE_S);
	}
	if (peer_decode(message, &kind, &a, &h) == 0 && kind == PEER_ALIVE &&
	    a.held.size > 0) {
		CHECK(a.held.data >= message.data &&
		      a.held.data + a.held.size <= message.data + message.size);
	}
}

/* Take the payloads as the keep-alives of one node. */
static void receive_reports(struct entry **entries, size_t count)
{
	struct report_receiver receiver = {};
	enum peer_kind kind;
	struct alive a;
	struct heard h;

	for (size_t i = 0; i < count; i++) {
		if (peer_decode(entry_bytes(entries[i]), &kind, &a, &h) == 0 &&
		    kind == PEER_ALIVE) {
			CHECK(report_receive(&receiver, &a).position <=
			      COMMAND_LIST_IDS);
			(void)report_has(&receiver.complete, a.session);
		}
	}
	report_receiver_deinit(&receiver);
}

static size_t read_entries(struct bytes left, struct entry **entries)
{
	size_t count = 0;

	while (left.size >= 2 && count < ENTRIES_MAX) {
		size_t size = get_le16(left.data);
		struct entry *e;

		left = bytes_of(left.data + 2, left.size - 2);
		size = size < left.size ? size : left.size;
		e = entry_new(ENTRY_COMMAND, left.data, size);
		e->index = count + 1;
		e->term = 1;
		e->time_ns = count * 1000;
		entries[count++] = e;
		left = bytes_of(left.data + size, left.size - size);
	}
	return count;
}

static bool append_item(void *context, struct bytes key, struct bytes value)
{
	struct buffer *out = context;

	buffer_append_bytes(out, key);
	buffer_append_bytes(out, value);
	return true;
}

/* The state after these entries, `part` at a time. */
static void run(struct entry **entries, size_t count, size_t part,
		struct buffer *out)
{
	struct store *store = memstore_open(nullptr);
	struct kv_machine machine = test_machine_new(nullptr);
	struct feed feed;
	struct applier applier = {};

	feed_init(&feed);
	CHECK(applier_init(&applier, store, &machine, &feed) == 0);
	for (size_t i = 0; i < count; i += part) {
		size_t left = count - i;

		CHECK(applier_apply(&applier, entries + i,
				    left < part ? left : part) == 0);
	}
	CHECK(kv_scan(&store->reader, bytes_of("", 0), bytes_of("", 0),
		      append_item, out) == 0);
	applier_deinit(&applier);
	feed_deinit(&feed);
	store->ops->close(store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct entry *entries[ENTRIES_MAX];
	size_t count = read_entries(bytes_of(data, size), entries);
	struct buffer one = {};
	struct buffer other = {};

	read_message(bytes_of(data, size));
	receive_reports(entries, count);
	run(entries, count, 1, &one);
	run(entries, count, 7, &other);
	CHECK(bytes_equal(buffer_bytes(&one), buffer_bytes(&other)));
	for (size_t i = 0; i < count; i++) {
		entry_unref(entries[i]);
	}
	buffer_deinit(&one);
	buffer_deinit(&other);
	return 0;
}
