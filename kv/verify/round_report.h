/* SPDX-License-Identifier: Apache-2.0 */
/* round_report.h - what a member tells the others about its part in a round.
 * Pure.
 *
 * This is the only message of the verification. It has the whole state of its
 * sender, so a report that is lost or repeated does no harm. kv.proto explains
 * the fields. */
#ifndef KV_VERIFY_ROUND_REPORT_H
#define KV_VERIFY_ROUND_REPORT_H

#include "kv/verify/digest.h"
#include "kv/verify/verify.h"

/* These numbers are sent. */
enum scan_outcome {
	SCAN_NONE, /* not yet */
	SCAN_DONE,
	SCAN_CANCELED,
	SCAN_DAMAGED,
};

/* These numbers are sent. */
enum round_wish {
	WISH_NONE,
	WISH_AUTOMATIC, /* after a start or a snapshot */
	WISH_REQUESTED, /* by a user */
};

/* The result of one node's scan. It never changes within a round. */
struct scan_result {
	enum scan_outcome outcome;
	/* The rest is known only with SCAN_DONE. */
	struct digest digest;
	bool is_copy; /* as in struct kv_replica_status */
	/* What the machine's check has found; "": nothing. */
	char inconsistency[KV_VERIFY_TEXT_BYTES];
};

struct round_report {
	uint64_t round;
	uint64_t applied;
	uint64_t work_done;
	uint64_t work_expected;
	struct scan_result result;
	enum round_wish wish;
	bool is_repairing;
	bool awaits_turn;
	bool is_suspect;
	bool has_receivers_result;
	bool wants_answer;
};

/* sketch is encoded, and may be empty. */
void round_report_encode(const struct round_report *r, struct bytes sketch,
			 struct buffer *out);
/* *sketch points into the message. STATUS_NOT_FOUND: the message is of another
 * kind. STATUS_MALFORMED: it does not decode. */
[[nodiscard]] int round_report_decode(struct bytes message,
				      struct round_report *r,
				      struct bytes *sketch);

#endif
