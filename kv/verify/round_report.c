/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/verify/round_report.h"

#include <string.h>

#include "base/status.h"
#include "proto/codec.h"
#include "proto/kv.pb.h"

enum { REPORT_BYTES_MAX = SKETCH_BYTES + KV_VERIFY_TEXT_BYTES + 256 };

static_assert(sizeof((kv_Round){}.inconsistency) == KV_VERIFY_TEXT_BYTES,
	      "the text is copied as a whole");

void round_report_encode(const struct round_report *r, struct bytes sketch,
			 struct buffer *out)
{
	kv_RoundPeer peer = {
		.has_round = true,
		.round = {.index = r->round,
			  .applied = r->applied,
			  .work_done = r->work_done,
			  .work_expected = r->work_expected,
			  .outcome = r->result.outcome,
			  .digest_low = r->result.digest.low,
			  .digest_high = r->result.digest.high,
			  .is_copy = r->result.is_copy,
			  .wish = r->wish,
			  .is_repairing = r->is_repairing,
			  .has_awaits_turn = r->awaits_turn,
			  .awaits_turn = r->awaits_turn,
			  .is_suspect = r->is_suspect,
			  .has_receivers_result = r->has_receivers_result,
			  .wants_answer = r->wants_answer},
	};

	memcpy(peer.round.inconsistency, r->result.inconsistency,
	       KV_VERIFY_TEXT_BYTES);
	codec_give(&peer.round.sketch, &sketch);
	codec_encode(out, kv_RoundPeer_fields, &peer, REPORT_BYTES_MAX);
}

int round_report_decode(struct bytes message, struct round_report *r,
			struct bytes *sketch)
{
	pb_istream_t in = pb_istream_from_buffer(message.data, message.size);
	kv_RoundPeer peer = kv_RoundPeer_init_zero;
	const kv_Round *m = &peer.round;
	struct codec_slice slice;

	codec_take(&peer.round.sketch, &slice, message);
	if (!pb_decode(&in, kv_RoundPeer_fields, &peer) ||
	    m->outcome > SCAN_DAMAGED || m->wish > WISH_REQUESTED ||
	    slice.found.size > SKETCH_BYTES) {
		return STATUS_MALFORMED;
	}
	if (!peer.has_round) {
		return STATUS_NOT_FOUND;
	}
	*r = (struct round_report){
		.round = m->index,
		.applied = m->applied,
		.work_done = m->work_done,
		.work_expected = m->work_expected,
		.result = {.outcome = (enum scan_outcome)m->outcome,
			   .digest = {m->digest_low, m->digest_high},
			   .is_copy = m->is_copy},
		.wish = (enum round_wish)m->wish,
		.is_repairing = m->is_repairing,
		.awaits_turn = m->awaits_turn,
		.is_suspect = m->is_suspect,
		.has_receivers_result = m->has_receivers_result,
		.wants_answer = m->wants_answer,
	};
	memcpy(r->result.inconsistency, m->inconsistency, KV_VERIFY_TEXT_BYTES);
	*sketch = slice.found;
	return 0;
}
