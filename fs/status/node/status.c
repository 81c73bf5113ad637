/* SPDX-License-Identifier: Apache-2.0 */
/* The keys are terms of the Raft paper. Keys are never removed; new ones may be
 * added. */
#include "fs/status/node/status.h"

#include <inttypes.h>
#include <string.h>

#include "base/text/escape.h"
#include "base/text/format.h"
#include "fs/control/json_writer.h"
#include "fs/status/local/hard_report.h"
#include "fs/status/local/mount_health.h"
#include "fs/status/node/advice.h"
#include "fs/status/node/level.h"
#include "fs/status/node/verify_report.h"

enum field_type { FIELD_STRING, FIELD_FLAG, FIELD_NUMBER, FIELD_MEMBERS };

/* One field of the status. print_fields() lists them all. */
struct status_field {
	const char *key; /* as in JSON; the text has '-' for '_' */
	enum field_type type;
	union { /* FIELD_MEMBERS has its value in the kv_status */
		const char *string;
		bool flag;
		uint64_t number;
	};
	/* Appends the field to the status text. nullptr: the field is printed as
	 * the line "key: value". */
	void (*text)(const struct kv_status *status, struct buffer *out);
	const char *remark; /* follows the value in that line; may be nullptr */
	bool is_json_only;  /* the text shows it together with another field */
};

/* --- Text ----------------------------------------------------------------- */

static const char *reads_text(enum kv_reads reads)
{
	switch (reads) {
	case KV_READS_FRESH:
		return "fresh";
	case KV_READS_STRICT:
		return "strict";
	case KV_READS_LOCAL:
		return "local";
	case KV_READS_TRIED:
		break; /* not a mode of a mount */
	}
	return "unknown";
}

static const char *cut_off_text(const struct kv_status *status,
				enum kv_reads reads)
{
	const char *unanswered = hard_report_facts().is_hard
					 ? " (cut off: they wait)"
					 : " (cut off: they fail)";

	switch (reads) {
	case KV_READS_FRESH:
		if (status->node.damage[0] != 0) {
			return unanswered;
		}
		return " (cut off: answered from the applied state)";
	case KV_READS_STRICT:
		return unanswered;
	case KV_READS_LOCAL:
	case KV_READS_TRIED:
		return "";
	}
	return "";
}

static const char *reads_remark(const struct kv_status *status,
				enum kv_reads reads)
{
	if (status->node.raft.has_diverged) {
		return " (diverged: they fail)";
	}
	return status->cut_off ? cut_off_text(status, reads) : "";
}

static const char *keep_mount_remark(void)
{
	return mount_health_has(MOUNT_HEALTH_NO_HOLDER)
		       ? " (but no holder runs)"
		       : "";
}

uint64_t status_lag(const struct kv_status *status)
{
	return status->node.raft.commit > status->applied
		       ? status->node.raft.commit - status->applied
		       : 0;
}

/* Return what the member will become, or "". */
static const char *becomes_text(const struct kv_status *status,
				const struct node_member *member)
{
	return status->node.founded && member->becomes != nullptr
		       ? member->becomes
		       : "";
}

void status_member(const struct kv_status *status,
		   const struct node_member *member, struct buffer *out)
{
	const char *becomes = becomes_text(status, member);

	buffer_printf(out, "%s %s %s%s%s%s", member->name,
		      member->address[0] != 0 ? member->address : "-",
		      kv_status_standing_text(status, member),
		      kv_status_is_leader(status, member) ? " leader" : "",
		      member->repairing ? " repairing" : "",
		      member->has_diverged ? " diverged" : "");
	if (member->avoids_leading) {
		buffer_printf(out, " avoid-leading");
	}
	if (becomes[0] != 0) {
		buffer_printf(out, " becomes=%s", becomes);
	}
	if (member->replaces[0] != 0) {
		buffer_printf(out, " replaces=%s", member->replaces);
	}
	if (kv_status_is_self(status, member)) {
		buffer_printf(out, " self\n");
		return;
	}
	buffer_printf(out, " %s",
		      member->connected ? "connected" : "disconnected");
	if (member->heard == 0) {
		buffer_printf(out, " heard=never");
	} else {
		buffer_printf(out, " heard=%" PRIu64 "ms",
			      kv_status_ms_since(status, member->heard));
	}
	if (member->match > 0) {
		buffer_printf(out, " match=%" PRIu64, member->match);
	}
	buffer_printf(out, "\n");
}

/* The reason may begin with "no quorum: ", which the line already says. */
static void quorum_line(const struct kv_status *status, struct buffer *out)
{
	static const char no_quorum[] = "no quorum: ";
	const char *why = status->why;

	if (strncmp(why, no_quorum, strlen(no_quorum)) == 0) {
		why += strlen(no_quorum);
	}
	if (status->quorum) {
		buffer_printf(out, "quorum: yes\n");
	} else {
		buffer_printf(out, "quorum: no (%s)\n",
			      why[0] ? why : "none is known yet");
	}
}

static const char *disk_text(const struct kv_status *status)
{
	if (status->disk_low) {
		return "nearly full (writes are refused)";
	}
	return status->full ? "ok (others' are nearly full: writes are refused)"
			    : "ok";
}

const char *status_unserved_address(const struct kv_status *status)
{
	for (size_t i = 0; i < status->node.member_count; i++) {
		if (kv_status_is_self(status, &status->node.members[i]) &&
		    status->node.listens[0] == 0) {
			return status->node.members[i].address;
		}
	}
	return status->node.advertised_address;
}

static void listen_line(const struct kv_status *status, struct buffer *out)
{
	const char *at = status_unserved_address(status);

	if (status->node.listens[0] == 0 &&
	    status->node.advertised_address[0] != 0) {
		buffer_printf(out,
			      "listen: none (not yet on %s: no such name or "
			      "address here so far; trying again)\n",
			      status->node.advertised_address);
		return;
	}
	buffer_printf(out, "listen: %s",
		      status->node.listens[0] != 0 ? status->node.listens
						   : "none");
	if (at[0] != 0) {
		buffer_printf(out, " (but the cluster has this node at %s)",
			      at);
	}
	buffer_printf(out, "\n");
}

static const char *refusal(const struct kv_status *status)
{
	return raft_refusal_text(status->node.raft.read_lease_refusal);
}

static void lease_line(const struct kv_status *status, struct buffer *out)
{
	static const char *const reasons[RAFT_REFUSALS] = {
		[RAFT_REFUSAL_DELAY] =
			"this node has delayed other nodes' writes",
		[RAFT_REFUSAL_BEHIND] =
			"changes come faster than this node confirms them",
		[RAFT_REFUSAL_LEADER] =
			"the leader cannot grant one at present",
	};
	enum raft_refusal why = status->node.raft.read_lease_refusal;

	if (why != RAFT_REFUSAL_NONE) {
		buffer_printf(out, "read-lease-refused: %s (%s)\n",
			      refusal(status), reasons[why]);
	}
}

static void repair_line(const struct kv_status *status, struct buffer *out)
{
	if (status->node.damage[0] == 0) {
		buffer_printf(out, "repair: none\n");
		return;
	}
	if (status->repair_obstacle != nullptr) {
		buffer_printf(out, "repair: still votes, waits until %s (",
			      status->repair_obstacle);
	} else if (status->node.raft.repair_target == 0) {
		buffer_printf(out,
			      "repair: does not vote, waits for a leader (");
	} else {
		buffer_printf(
			out,
			"repair: does not vote until it has index %" PRIu64
			" (",
			status->node.raft.repair_target);
	}
	/* It may have the path of the data directory. */
	escape_append(out, bytes_of_text(status->node.damage),
		      ESCAPE_KEEP_BACKSLASHES);
	buffer_printf(out, ")\n");
}

static void verified_line(const struct kv_status *status, struct buffer *out)
{
	buffer_printf(out, "verified: ");
	verify_report_line(status, out);
	buffer_printf(out, "%s\n",
		      status->verification.is_running
			      ? "; a round is in progress"
			      : "");
}

/* Return the age of the last round of verification; 0: there was none. */
static uint64_t verified_ms(const struct kv_status *s)
{
	return s->verification.began_ms != 0
		       ? kv_status_ms_since(s, s->verification.began_ms)
		       : 0;
}

static void backup_line(const struct kv_status *s, struct buffer *out)
{
	char text[FORMAT_TIME_BYTES];

	if (s->last_backup_s == 0) {
		buffer_printf(out, "last-backup: none\n");
		return;
	}
	buffer_printf(out, "last-backup: %s (",
		      format_time(text, (int64_t)s->last_backup_s));
	format_age(out, s->last_backup_age_s);
	buffer_printf(out, ")\n");
}

static void clock_line(const struct kv_status *status, struct buffer *out)
{
	size_t before;

	buffer_printf(out, "clock: ");
	before = out->size;
	kv_clocks_text(status, out);
	buffer_printf(out, out->size > before ? "\n" : "ok\n");
}

/* The line is left out if there is no advice. */
static void advice_line(const struct kv_status *status, struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer advice = {};

	advice_give(status, &advice);
	if (advice.size > 0) {
		buffer_printf(out, "advice: %s\n", buffer_text(&advice));
	}
}

static void advice_and_clock_lines(const struct kv_status *status,
				   struct buffer *out)
{
	advice_line(status, out);
	clock_line(status, out);
}

static void disk_line(const struct kv_status *status, struct buffer *out)
{
	buffer_printf(out, "disk: %s\n", disk_text(status));
}

static void member_lines(const struct kv_status *status, struct buffer *out)
{
	buffer_printf(out, "members: %zu\n", status->node.member_count);
	for (size_t i = 0; i < status->node.member_count; i++) {
		buffer_printf(out, "member: ");
		status_member(status, &status->node.members[i], out);
	}
}

static void level_line(const struct kv_status *status, struct buffer *out)
{
	buffer_printf(out, "level: ");
	level_text(status, out);
	buffer_printf(out, "\n");
}

static void transfer_line(const struct kv_status *status, struct buffer *out)
{
	buffer_printf(out, "transfer: %s\n",
		      status->node.transfer[0] != 0 ? status->node.transfer
						    : "none");
}

static void encrypted_line(const struct kv_status *status, struct buffer *out)
{
	buffer_printf(out, "encrypted: %s%s%s\n",
		      status->node.is_encrypted ? "yes" : "no",
		      status->node.encryption_missing[0] != 0 ? ", waiting for "
							      : "",
		      status->node.encryption_missing);
}

static void pin_line(const struct kv_status *status, struct buffer *out)
{
	if (status->node.pin[0] != 0) {
		buffer_printf(out, "pin: %s\n", status->node.pin);
	}
}

static void plain_line(const struct status_field *field, struct buffer *out)
{
	for (const char *c = field->key; *c != 0; c++) {
		buffer_append(out, *c == '_' ? "-" : c, 1);
	}
	if (field->type == FIELD_NUMBER) {
		buffer_printf(out, ": %" PRIu64, field->number);
	} else if (field->type == FIELD_FLAG) {
		buffer_printf(out, ": %s", field->flag ? "yes" : "no");
	} else {
		CHECK(field->type == FIELD_STRING);
		buffer_printf(out, ": %s", field->string);
	}
	buffer_printf(out, "%s\n",
		      field->remark != nullptr ? field->remark : "");
}

static void fields_text(const struct kv_status *status,
			const struct status_field *fields, size_t count,
			struct buffer *out)
{
	for (size_t i = 0; i < count; i++) {
		if (fields[i].text != nullptr) {
			fields[i].text(status, out);
		} else if (!fields[i].is_json_only) {
			plain_line(&fields[i], out);
		}
	}
}

/* --- JSON ----------------------------------------------------------------- */

static const char *null_if_empty(const char *text)
{
	return text[0] != 0 ? text : nullptr;
}

/* Names and reasons come from options and from other nodes. One that is not
 * valid UTF-8 becomes null. */
static void put_member(struct json_writer *w, const struct kv_status *status,
		       size_t i)
{
	const struct node_member *member = &status->node.members[i];
	bool is_self = kv_status_is_self(status, member);

	json_begin_object(w, nullptr, JSON_INDENTED);
	json_put_text(w, "name", member->name);
	json_put_text(w, "address", member->address);
	json_put_text(w, "standing", kv_status_standing_text(status, member));
	json_put_text(w, "becomes",
		      null_if_empty(becomes_text(status, member)));
	json_put_text(w, "replaces", null_if_empty(member->replaces));
	json_put_bool(w, "voter", member->voter);
	json_put_bool(w, "leader", kv_status_is_leader(status, member));
	json_put_bool(w, "self", is_self);
	json_put_bool(w, "connected", is_self || member->connected);
	if (is_self) {
		json_put_uint(w, "heard_ms", 0);
	} else if (member->heard == 0) {
		json_put_null(w, "heard_ms");
	} else {
		json_put_uint(w, "heard_ms",
			      kv_status_ms_since(status, member->heard));
	}
	json_put_uint(w, "match", member->match);
	json_put_int(w, "clock_ahead_ms", status->clock_ahead_ms[i]);
	json_put_bool(w, "repairing", member->repairing);
	json_put_bool(w, "diverged", member->has_diverged);
	json_put_bool(w, "avoid_leading", member->avoids_leading);
	json_end(w);
}

static void put_field(struct json_writer *w, const struct kv_status *status,
		      const struct status_field *field)
{
	switch (field->type) {
	case FIELD_STRING:
		json_put_text(w, field->key, field->string);
		break;
	case FIELD_FLAG:
		json_put_bool(w, field->key, field->flag);
		break;
	case FIELD_NUMBER:
		/* Signed, because raftfsctl parses this with jansson, which
		 * refuses a document that has a number from 2^63 on. */
		json_put_int(w, field->key, (int64_t)field->number);
		break;
	case FIELD_MEMBERS:
		json_begin_array(w, field->key, JSON_INDENTED);
		for (size_t i = 0; i < status->node.member_count; i++) {
			put_member(w, status, i);
		}
		json_end(w);
		break;
	}
}

/* The numbers come after all other fields. */
static void fields_json(const struct kv_status *status,
			const struct status_field *fields, size_t count,
			struct buffer *out)
{
	struct json_writer w = {.out = out};

	json_begin_object(&w, nullptr, JSON_INDENTED);
	for (size_t i = 0; i < count; i++) {
		if (fields[i].type != FIELD_NUMBER) {
			put_field(&w, status, &fields[i]);
		}
	}
	for (size_t i = 0; i < count; i++) {
		if (fields[i].type == FIELD_NUMBER) {
			put_field(&w, status, &fields[i]);
		}
	}
	json_end(&w);
}

/* --- The fields ----------------------------------------------------------- */

#define STRING(value) FIELD_STRING, .string = (value)
#define FLAG(value) FIELD_FLAG, .flag = (value)
#define NUMBER(value) FIELD_NUMBER, .number = (value)
#define JSON_ONLY .is_json_only = true

typedef void (*status_format)(const struct kv_status *status,
			      const struct status_field *fields, size_t count,
			      struct buffer *out);

/* A row that is added here appears in the text and in JSON. */
static void print_fields(const struct kv_status *s, enum kv_reads reads,
			 const char *clock, const char *advice,
			 status_format format, struct buffer *out)
{
	const struct status_field fields[] = {
		{"version", STRING(RAFTFS_VERSION)},
		{"name", STRING(s->name)},
		{"cluster", STRING(s->cluster)},
		{"role", STRING(kv_status_role_text(s))},
		{"term", NUMBER(s->node.raft.term)},
		{"leader", STRING(s->leader)},
		{"quorum", FLAG(s->quorum), .text = quorum_line},
		{"why", STRING(s->quorum ? "" : s->why), JSON_ONLY},
		{"reads", STRING(reads_text(reads)),
		 .remark = reads_remark(s, reads)},
		{"cut_off", FLAG(s->cut_off), JSON_ONLY},
		{"disk_low", FLAG(s->disk_low), .text = disk_line},
		{"full", FLAG(s->full), JSON_ONLY},
		{"listen", STRING(s->node.listens), .text = listen_line},
		{"called_at", STRING(s->node.advertised_address), JSON_ONLY},
		{"repair", STRING(s->node.damage), .text = repair_line},
		{"diverged", FLAG(s->node.raft.has_diverged)},
		{"verified",
		 STRING(verify_report_verdict(s->verification.verdict)),
		 .text = verified_line},
		{"verified_index", NUMBER(s->verification.index), JSON_ONLY},
		{"verified_ms", NUMBER(verified_ms(s)), JSON_ONLY},
		{"last_backup", NUMBER(s->last_backup_s), .text = backup_line},
		{"clock", STRING(clock), JSON_ONLY},
		{"advice", STRING(advice), .text = advice_and_clock_lines},
		{"members", FIELD_MEMBERS, .text = member_lines},
		{"level", NUMBER(s->node.level), .text = level_line},
		{"level_known", NUMBER(level_known(s)), JSON_ONLY},
		{"level_rest_ms", NUMBER(s->node.level_rest_ms), JSON_ONLY},
		{"level_held", FLAG(s->node.level_held), JSON_ONLY},
		{"level_missing", STRING(s->node.level_missing), JSON_ONLY},
		{"joint", FLAG(s->node.raft.joint)},
		{"transfer", STRING(s->node.transfer), .text = transfer_line},
		{"commit", NUMBER(s->node.raft.commit)},
		{"applied", NUMBER(s->applied)},
		{"lag", NUMBER(status_lag(s))},
		{"behind_ms", NUMBER(s->behind_ms)},
		{"read_lease_ms", NUMBER(s->read_lease_ms)},
		{"read_lease_refused", STRING(refusal(s)), .text = lease_line},
		{"last", NUMBER(s->node.raft.last)},
		{"repair_until", NUMBER(s->node.raft.repair_target), JSON_ONLY},
		{"disk_free", NUMBER(s->disk_free)},
		{"disk_bytes", NUMBER(s->disk_bytes)},
		{"log_bytes", NUMBER(s->node.log_bytes)},
		{"state_bytes", NUMBER(s->state_bytes)},
		{"session", NUMBER(s->session)},
		{"proposals", NUMBER(s->proposals)},
		{"bad_frames", NUMBER(s->node.bad_frames)},
		{"keep_mount", FLAG(mount_health_is_kept()),
		 .remark = keep_mount_remark()},
		{"hard", FLAG(hard_report_facts().is_hard)},
		/* A released key. Nothing keeps a mount from being hard. */
		{"hard_missing", STRING(""), JSON_ONLY},
		{"encrypted", FLAG(s->node.is_encrypted),
		 .text = encrypted_line},
		{"encryption_missing", STRING(s->node.encryption_missing),
		 JSON_ONLY},
		{"pin", STRING(s->node.pin), .text = pin_line},
		{"untrusted_callers", NUMBER(s->node.untrusted_callers)},
		{"snapshots_sent", NUMBER(s->node.snapshots.sent)},
		{"snapshots_failed", NUMBER(s->node.snapshots.failed)},
		{"snapshots_installed", NUMBER(s->node.snapshots.installed)},
		{"snapshot_bytes_sent", NUMBER(s->node.snapshots.bytes_sent)},
		{"snapshot_bytes_taken", NUMBER(s->node.snapshots.bytes_taken)},
		{"snapshot_bytes_kept", NUMBER(s->node.snapshots.bytes_kept)},
	};

	format(s, fields, COUNT_OF(fields), out);
}

static void print_status(const struct kv_status *status, enum kv_reads reads,
			 status_format format, struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer clock = {};
	CLEANUP(buffer_deinit) struct buffer advice = {};

	kv_clocks_text(status, &clock);
	advice_give(status, &advice);
	print_fields(status, reads, buffer_text(&clock), buffer_text(&advice),
		     format, out);
}

void status_text_lines(const struct kv_status *status, enum kv_reads reads,
		       struct buffer *out)
{
	print_status(status, reads, fields_text, out);
}

void status_json(const struct kv_status *status, enum kv_reads reads,
		 struct buffer *out)
{
	print_status(status, reads, fields_json, out);
}
