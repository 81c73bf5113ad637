/* SPDX-License-Identifier: Apache-2.0 */
/* command.c - converts the messages of kv.proto to structs and back.
 *
 * An operation is stored behind a header of fixed size when it is proposed, and
 * the header is filled in when it is handed over. So its bytes are copied only
 * once. The layout is what any encoder of kv.Command would write: the three
 * numbers of an operation are above 0, so none of them is omitted. */
#include "kv/apply/command.h"

#include <string.h>

#include "proto/codec.h"
#include "proto/kv.pb.h"

enum {
	OPERATION_TAG = kv_Command_operation_tag << 3 | PB_WT_STRING,
	PEER_BYTES_MAX = COMMAND_HELD * sizeof(uint64_t) + 512,
};

/* --- Commands ------------------------------------------------------------- */

static int operation_check(struct kv_command *c, const kv_Command *m,
			   struct bytes operation)
{
	*c = (struct kv_command){
		.kind = COMMAND_OPERATION,
		.session = m->session,
		.number = m->number,
		.low = m->low,
		.operation = operation,
	};
	return m->session == 0 || m->low == 0 || m->low > m->number ||
			       m->number - m->low >= LIMIT_WINDOW_PROPOSALS
		       ? STATUS_MALFORMED
		       : 0;
}

int command_decode(struct kv_command *c, struct bytes payload)
{
	struct codec_slice operation;
	struct codec_slice init_root;
	kv_Command m = kv_Command_init_zero;
	pb_istream_t in = pb_istream_from_buffer(payload.data, payload.size);
	size_t kinds;

	codec_take(&m.operation, &operation, payload);
	codec_take(&m.init_root, &init_root, payload);
	if (!pb_decode(&in, kv_Command_fields, &m)) {
		return STATUS_MALFORMED;
	}
	kinds = operation.seen + init_root.seen + m.has_open + m.has_end +
		m.has_verify;
	if (kinds != 1) {
		return kinds == 0 && payload.size > 0 ? STATUS_VERSION
						      : STATUS_MALFORMED;
	}
	if (operation.seen == 1) {
		return operation_check(c, &m, operation.found);
	}
	if (m.session != 0 || m.number != 0 || m.low != 0) {
		return STATUS_MALFORMED;
	}
	if (init_root.seen == 1) {
		*c = (struct kv_command){
			.kind = COMMAND_INIT_ROOT,
			.operation = init_root.found,
		};
		return 0;
	}
	if (m.has_verify) {
		*c = (struct kv_command){
			.kind = COMMAND_VERIFY,
			.is_requested = m.verify.is_requested,
		};
		return 0;
	}
	if (m.has_end) {
		*c = (struct kv_command){
			.kind = COMMAND_END,
			.session = m.end.session,
		};
		return 0;
	}
	*c = (struct kv_command){
		.kind = COMMAND_OPEN,
		.owner = {m.open.incarnation, m.open.boot, m.open.opening},
		.keeps_from = m.open.keeps_from,
	};
	return m.open.incarnation == 0 ? STATUS_MALFORMED : 0;
}

struct entry *command_operation(struct bytes operation)
{
	uint8_t head[6] = {OPERATION_TAG};
	pb_ostream_t out = pb_ostream_from_buffer(head + 1, sizeof head - 1);
	struct entry *e;
	uint8_t *at;
	bool encoded;

	CHECK(operation.size <= COMMAND_OPERATION_BYTES);
	encoded = pb_encode_varint(&out, operation.size);
	CHECK(encoded);
	e = entry_new(ENTRY_COMMAND, nullptr,
		      COMMAND_HEADER_BYTES + 1 + out.bytes_written +
			      operation.size);
	at = e->data + COMMAND_HEADER_BYTES;
	memcpy(at, head, 1 + out.bytes_written);
	if (operation.size > 0) {
		memcpy(at + 1 + out.bytes_written, operation.data,
		       operation.size);
	}
	return e;
}

void command_stamp(struct entry *e, uint64_t session, uint64_t number,
		   uint64_t low)
{
	kv_Command m = kv_Command_init_zero;
	pb_ostream_t out =
		pb_ostream_from_buffer(e->data, COMMAND_HEADER_BYTES);
	bool encoded;

	CHECK(session > 0 && low > 0 && low <= number);
	m.session = session;
	m.number = number;
	m.low = low;
	encoded = pb_encode(&out, kv_Command_fields, &m);
	CHECK(encoded && out.bytes_written == COMMAND_HEADER_BYTES);
}

static struct entry *encoded_entry(const kv_Command *m)
{
	size_t size = 0;
	bool encoded = pb_get_encoded_size(&size, kv_Command_fields, m);
	struct entry *e;
	pb_ostream_t out;

	CHECK(encoded);
	e = entry_new(ENTRY_COMMAND, nullptr, size);
	out = pb_ostream_from_buffer(e->data, size);
	encoded = pb_encode(&out, kv_Command_fields, m);
	CHECK(encoded);
	return e;
}

struct entry *command_open(const struct session_owner *owner,
			   uint64_t keeps_from)
{
	kv_Command m = kv_Command_init_zero;

	m.has_open = true;
	m.open = (kv_Open){owner->incarnation, owner->boot, owner->opening,
			   keeps_from};
	return encoded_entry(&m);
}

struct entry *command_end(uint64_t session)
{
	kv_Command m = kv_Command_init_zero;

	m.has_end = true;
	m.end.session = session;
	return encoded_entry(&m);
}

struct entry *command_init_root(struct bytes operation)
{
	kv_Command m = kv_Command_init_zero;

	CHECK(operation.size > 0);
	codec_give(&m.init_root, &operation);
	return encoded_entry(&m);
}

struct entry *command_verify(bool is_requested)
{
	kv_Command m = kv_Command_init_zero;

	m.has_verify = true;
	m.verify.is_requested = is_requested;
	return encoded_entry(&m);
}

/* --- Between nodes -------------------------------------------------------- */

static void peer_encode(const kv_Peer *m, struct buffer *out)
{
	codec_encode(out, kv_Peer_fields, m, PEER_BYTES_MAX);
}

static kv_ListPosition encode_position(const struct list_position *p)
{
	return (kv_ListPosition){p->digest, p->count, p->position};
}

void alive_encode(const struct alive *a, struct buffer *out)
{
	struct bytes held = a->held;
	kv_Peer m = kv_Peer_init_zero;

	CHECK(a->held.size <= COMMAND_HELD * sizeof(uint64_t));
	m.has_alive = true;
	m.alive.session = a->session;
	m.alive.sent_ms = a->sent_ms;
	m.alive.applied = a->applied;
	m.alive.many = a->many;
	m.alive.low = a->low;
	m.alive.has_margin = a->has_margin;
	m.alive.can_lead = a->can_lead;
	m.alive.compared = a->compared;
	m.alive.ahead_ms = a->ahead_ms;
	m.alive.newest = a->newest;
	m.alive.wants_backlog_keys = a->wants_backlog_keys;
	m.alive.has_part = a->part.count > 0;
	m.alive.part = encode_position(&a->part);
	static_assert(sizeof m.alive.unready == sizeof a->unready.ids,
		      "proto/kv.options allows all voters");
	m.alive.unready_count = (pb_size_t)a->unready.count;
	memcpy(m.alive.unready, a->unready.ids, sizeof m.alive.unready);
	codec_give(&m.alive.held, &held);
	peer_encode(&m, out);
}

void heard_encode(const struct heard *h, struct buffer *out)
{
	kv_Peer m = kv_Peer_init_zero;

	m.has_heard = true;
	m.heard.session = h->session;
	m.heard.sent_ms = h->sent_ms;
	m.heard.full = h->full;
	m.heard.has_margin = h->has_margin;
	m.heard.makes_progress = h->makes_progress;
	m.heard.session_ms = h->session_ms;
	m.heard.wall_ms = h->wall_ms;
	m.heard.applied = h->applied;
	m.heard.verdict = h->off.verdict;
	m.heard.has_backlog_keys = h->backlog_keys.through != 0;
	m.heard.backlog_keys.after = h->backlog_keys.after;
	m.heard.backlog_keys.through = h->backlog_keys.through;
	static_assert(sizeof m.heard.backlog_keys.bits ==
			      sizeof h->backlog_keys.bits,
		      "proto/kv.options has this size");
	memcpy(m.heard.backlog_keys.bits, h->backlog_keys.bits,
	       sizeof h->backlog_keys.bits);
	m.heard.has_received = h->received.count > 0;
	m.heard.received = encode_position(&h->received);
	for (size_t i = 0; i < h->off.count; i++) {
		m.heard.off[m.heard.off_count++] =
			(kv_Clock){h->off.nodes[i], h->off.ahead_ms[i]};
	}
	static_assert(sizeof m.heard.unready == sizeof h->unready.ids,
		      "proto/kv.options allows all voters");
	m.heard.unready_count = (pb_size_t)h->unready.count;
	memcpy(m.heard.unready, h->unready.ids, sizeof m.heard.unready);
	peer_encode(&m, out);
}

/* This is far more than any clock differs, and far from an overflow. */
static const int64_t clock_ms_max = INT64_C(1) << 50;

static int64_t bounded(int64_t ms)
{
	return ms > clock_ms_max    ? clock_ms_max
	       : ms < -clock_ms_max ? -clock_ms_max
				    : ms;
}

/* Do so many ids fit between the position and the end of its list? */
static bool ids_fit(const kv_ListPosition *m, size_t id_count)
{
	return m->count <= COMMAND_LIST_IDS && m->position <= m->count &&
	       id_count <= m->count - m->position;
}

static struct list_position decode_position(const kv_ListPosition *m)
{
	return (struct list_position){m->digest, m->count, m->position};
}

static void decode_heard(const kv_Heard *m, struct heard *h)
{
	*h = (struct heard){
		.session = m->session,
		.sent_ms = m->sent_ms,
		.full = m->full,
		.has_margin = m->has_margin,
		.makes_progress = m->makes_progress,
		.session_ms = m->session_ms,
		.wall_ms = m->wall_ms < (uint64_t)clock_ms_max
				   ? m->wall_ms
				   : (uint64_t)clock_ms_max,
		.applied = m->applied,
		.off = {.count = m->off_count},
		.received = decode_position(&m->received),
		.backlog_keys = {.after = m->backlog_keys.after,
				 .through = m->backlog_keys.through},
		.unready = {.count = m->unready_count},
	};
	memcpy(h->backlog_keys.bits, m->backlog_keys.bits,
	       sizeof h->backlog_keys.bits);
	memcpy(h->unready.ids, m->unready, sizeof h->unready.ids);
	if (m->verdict <= CLOCKS_UNDECIDED) {
		h->off.verdict = (enum clocks_verdict)m->verdict;
	}
	for (size_t i = 0; i < m->off_count; i++) {
		h->off.nodes[i] = m->off[i].node;
		h->off.ahead_ms[i] = bounded(m->off[i].ahead_ms);
	}
}

int peer_decode(struct bytes message, enum peer_kind *kind, struct alive *a,
		struct heard *h)
{
	struct codec_slice held;
	kv_Peer m = kv_Peer_init_zero;
	pb_istream_t in = pb_istream_from_buffer(message.data, message.size);

	codec_take(&m.alive.held, &held, message);
	if (!pb_decode(&in, kv_Peer_fields, &m) ||
	    m.has_alive + m.has_heard != 1 || held.seen > 1 ||
	    held.found.size % sizeof(uint64_t) != 0 ||
	    held.found.size > COMMAND_HELD * sizeof(uint64_t)) {
		return STATUS_MALFORMED;
	}
	if (!ids_fit(&m.heard.received, 0) ||
	    (m.alive.has_part &&
	     !ids_fit(&m.alive.part, held.found.size / sizeof(uint64_t)))) {
		return STATUS_MALFORMED;
	}
	if (m.has_heard) {
		*kind = PEER_HEARD;
		decode_heard(&m.heard, h);
		return 0;
	}
	*kind = PEER_ALIVE;
	*a = (struct alive){
		.session = m.alive.session,
		.sent_ms = m.alive.sent_ms,
		.applied = m.alive.applied,
		.many = m.alive.many,
		.low = m.alive.low,
		.has_margin = m.alive.has_margin,
		.can_lead = m.alive.can_lead,
		.compared = m.alive.compared,
		.ahead_ms = bounded(m.alive.ahead_ms),
		.held = held.found,
		.newest = m.alive.newest,
		.wants_backlog_keys = m.alive.wants_backlog_keys,
		.part = decode_position(&m.alive.part),
		.unready = {.count = m.alive.unready_count},
	};
	memcpy(a->unready.ids, m.alive.unready, sizeof a->unready.ids);
	return 0;
}
