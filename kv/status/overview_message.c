/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/status/overview_message.h"

#include <stdio.h>

#include "base/status.h"
#include "proto/codec.h"
#include "proto/kv.pb.h"

static_assert(RECENT_EVENTS_MAX == pb_arraysize(kv_Overview, events),
	      "a message and the list hold equally many events");

void overview_message_encode(const struct overview_message *m, uint64_t now_ms,
			     struct buffer *out)
{
	kv_OverviewPeer peer = {.has_overview = true};
	kv_Overview *to = &peer.overview;

	to->is_answer = m->is_answer;
	(void)snprintf(to->role, sizeof to->role, "%s", m->log.role);
	to->term = m->log.term;
	to->last = m->log.last;
	to->commit = m->log.commit;
	to->applied = m->log.applied;
	to->snapshot_done_bytes = m->log.snapshot_done_bytes;
	to->snapshot_size_bytes = m->log.snapshot_size_bytes;
	for (size_t i = 0; i < m->event_count; i++) {
		const struct recent_event *e = &m->events[i];

		if (e->is_own) {
			kv_RecentEvent *row = &to->events[to->events_count++];

			row->kind = e->kind;
			row->key = e->key;
			row->age_ms = now_ms - (uint64_t)e->time_ms;
			(void)snprintf(row->text, sizeof row->text, "%s",
				       e->text);
		}
	}
	codec_encode(out, kv_OverviewPeer_fields, &peer, kv_OverviewPeer_size);
}

static void decode_event(const kv_RecentEvent *row, struct overview_message *m)
{
	struct recent_event *e = &m->events[m->event_count];

	if (row->kind >= RECENT_KINDS || row->key == 0 ||
	    row->age_ms > INT64_MAX / 2) {
		return;
	}
	*e = (struct recent_event){
		.kind = (enum recent_kind)row->kind,
		.key = row->key,
		.time_ms = -(int64_t)row->age_ms,
	};
	(void)snprintf(e->text, sizeof e->text, "%s", row->text);
	m->event_count++;
}

int overview_message_decode(struct bytes encoded, struct overview_message *m)
{
	pb_istream_t in = pb_istream_from_buffer(encoded.data, encoded.size);
	kv_OverviewPeer peer = {};
	const kv_Overview *from = &peer.overview;

	if (!pb_decode(&in, kv_OverviewPeer_fields, &peer) ||
	    !peer.has_overview) {
		return STATUS_MALFORMED;
	}
	m->is_answer = from->is_answer;
	m->log = (struct kv_overview){
		.term = from->term,
		.last = from->last,
		.commit = from->commit,
		.applied = from->applied,
		.snapshot_done_bytes = from->snapshot_done_bytes,
		.snapshot_size_bytes = from->snapshot_size_bytes,
	};
	(void)snprintf(m->log.role, sizeof m->log.role, "%s", from->role);
	m->event_count = 0;
	for (size_t i = 0; i < from->events_count; i++) {
		decode_event(&from->events[i], m);
	}
	return 0;
}
