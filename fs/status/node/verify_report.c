/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/node/verify_report.h"

#include <inttypes.h>

#include "base/text/format.h"

const char *verify_report_verdict(enum kv_verdict verdict)
{
	static const char *const words[] = {
		[KV_VERDICT_NONE] = "none",
		[KV_VERDICT_EQUAL] = "equal",
		[KV_VERDICT_INCOMPLETE] = "incomplete",
		[KV_VERDICT_INCONSISTENT] = "inconsistent",
		[KV_VERDICT_DAMAGED] = "damaged",
		[KV_VERDICT_DIFFERENT] = "different",
		[KV_VERDICT_UNDECIDED] = "undecided",
	};

	return words[verdict];
}

const char *verify_report_replica(enum kv_replica found)
{
	static const char *const words[] = {
		[KV_REPLICA_UNKNOWN] = "unknown",
		[KV_REPLICA_EQUAL] = "equal",
		[KV_REPLICA_DIFFERENT] = "different",
		[KV_REPLICA_DISPUTED] = "disputed",
		[KV_REPLICA_DAMAGED] = "damaged",
		[KV_REPLICA_ABSENT] = "absent",
		[KV_REPLICA_MISSED] = "missed",
	};

	return words[found];
}

static bool has_sound_voter(const struct kv_status *s)
{
	for (size_t i = 0; i < s->node.member_count; i++) {
		if (s->node.members[i].voter &&
		    s->verification.replicas[i].found != KV_REPLICA_DAMAGED) {
			return true;
		}
	}
	return false;
}

const char *verify_report_remedy(const struct kv_status *s)
{
	static const char *const remedies[] = {
		[KV_VERDICT_INCOMPLETE] =
			"see raftfsctl health, and verify again when all "
			"members have caught up",
		[KV_VERDICT_INCONSISTENT] =
			"save a backup, check what raftfsctl verify names, and "
			"report this as a bug of raftfs",
		[KV_VERDICT_DAMAGED] =
			"it cannot be repaired from other voters: copy out "
			"what can be read, and restore a backup",
		[KV_VERDICT_DIFFERENT] =
			"a different member repairs itself; examine its memory "
			"and its disk; the log names the files",
		[KV_VERDICT_UNDECIDED] =
			"start the voters that are down; otherwise compare the "
			"files that raftfsctl verify names, and take the wrong "
			"members out: raftfsctl member remove",
	};

	if (s->verification.verdict == KV_VERDICT_DAMAGED &&
	    has_sound_voter(s)) {
		return "a damaged member repairs itself; examine its disk";
	}
	return remedies[s->verification.verdict];
}

void verify_report_line(const struct kv_status *s, struct buffer *out)
{
	kv_verdict_text(s, out);
	if (s->verification.verdict != KV_VERDICT_NONE) {
		buffer_printf(out, " (");
		format_age(out,
			   kv_status_ms_since(s, s->verification.began_ms) /
				   1000);
		buffer_printf(out, ")");
	}
}

/* --- Health --------------------------------------------------------------- */

static bool has_unrepaired(const struct kv_status *s)
{
	for (size_t i = 0; i < s->node.member_count; i++) {
		const struct kv_replica_status *r =
			&s->verification.replicas[i];

		if ((r->found == KV_REPLICA_DIFFERENT ||
		     r->found == KV_REPLICA_DAMAGED) &&
		    !r->is_replaced) {
			return true;
		}
	}
	return false;
}

static bool is_self_damaged(const struct kv_status *s)
{
	for (size_t i = 0; i < s->node.member_count; i++) {
		if (kv_status_is_self(s, &s->node.members[i])) {
			return s->verification.replicas[i].found ==
			       KV_REPLICA_DAMAGED;
		}
	}
	return false;
}

/* A member that is missing from a round is another check's problem. */
static enum health_severity severity_of(const struct kv_status *s)
{
	switch (s->verification.verdict) {
	case KV_VERDICT_NONE:
	case KV_VERDICT_EQUAL:
	case KV_VERDICT_INCOMPLETE:
		break;
	case KV_VERDICT_INCONSISTENT:
		return HEALTH_WARNING;
	case KV_VERDICT_DAMAGED:
	case KV_VERDICT_DIFFERENT:
		if (s->verification.is_suspect || is_self_damaged(s)) {
			return HEALTH_CRITICAL;
		}
		return has_unrepaired(s) ? HEALTH_WARNING : HEALTH_OK;
	case KV_VERDICT_UNDECIDED:
		return HEALTH_CRITICAL;
	}
	return HEALTH_OK;
}

void verify_report_health(const struct kv_status *s, struct health *h)
{
	const struct kv_verification *v = &s->verification;
	enum health_severity severity = severity_of(s);
	CLEANUP(buffer_deinit) struct buffer what = {};

	h->verdict = verify_report_verdict(v->verdict);
	h->verdict_age_ms = kv_status_ms_since(s, v->began_ms);
	if (severity != HEALTH_OK) {
		verify_report_line(s, &what);
		if (v->obstacle != nullptr) {
			buffer_printf(&what, "; the repair waits until %s",
				      v->obstacle);
		}
		health_add(h, severity, "replica", verify_report_remedy(s),
			   "%s", buffer_text(&what));
	}
	if (v->is_suspect && severity != HEALTH_CRITICAL) {
		health_add(h, HEALTH_CRITICAL, "replica",
			   v->is_running
				   ? "wait for the result of the present round"
				   : "start all voters, and then: raftfsctl "
				     "verify",
			   "an earlier round found that the tree of "
			   "this node differs from another's");
	}
}
