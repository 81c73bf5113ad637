/* SPDX-License-Identifier: Apache-2.0 */
/* verifier_result.c - keeps the result of the last round, for the status and
 * the log. It stays while the next round runs. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "kv/kv_internal.h"
#include "kv/status/status.h"

/* --- Keeping it ----------------------------------------------------------- */

static bool is_alarm(enum kv_verdict verdict)
{
	return verdict >= KV_VERDICT_DIFFERENT;
}

static void take_replicas(struct round_result *result, const struct round *r,
			  const struct verdict *verdict)
{
	result->count = r->count;
	result->inconsistency[0] = '\0';
	for (size_t i = 0; i < r->count; i++) {
		const struct scan_result *scan = &r->members[i].result;

		result->ids[i] = r->members[i].id;
		result->replicas[i] = (struct kv_replica_status){
			.found = verdict->replicas[i],
			.is_inconsistent = scan->inconsistency[0] != '\0',
			.is_copy = scan->is_copy,
			.digest = (uint32_t)scan->digest.low,
		};
		if (result->inconsistency[0] == '\0') {
			memcpy(result->inconsistency, scan->inconsistency,
			       sizeof result->inconsistency);
		}
	}
}

/* The members that differed may have left the cluster. */
static void take_names(struct verifier *v)
{
	struct round_result *result = &v->result;

	result->name_count = is_alarm(result->verdict) ? v->name_count : 0;
	for (size_t i = 0; i < result->name_count; i++) {
		buffer_reset(&result->names[i]);
		buffer_append_bytes(&result->names[i],
				    buffer_bytes(&v->names[i]));
	}
}

bool verifier_publish(struct verifier *v, const struct verdict *verdict,
		      uint64_t now_ms)
{
	struct round_result *result = &v->result;
	const struct round *r = &v->round;
	bool is_new = result->index != r->index;
	bool has_changed = is_new || result->verdict != verdict->verdict;

	if (is_new) {
		v->rounds++;
		schedule_on_ended(&v->schedule, verdict->verdict, now_ms);
	}
	if (is_alarm(verdict->verdict) &&
	    (is_new || !is_alarm(result->verdict))) {
		v->alarms++;
	}
	if (verdict->verdict == KV_VERDICT_EQUAL) {
		v->equal_ms = r->began_ms;
	}
	result->verdict = verdict->verdict;
	result->index = r->index;
	result->began_ms = r->began_ms;
	result->obstacle = verdict_obstacle(r, verdict);
	take_replicas(result, r, verdict);
	take_names(v);
	return has_changed;
}

/* A member that was found wrong is suspect until it has another state. If it is
 * repaired from the log, it takes part in the same round again. */
static bool has_other_state(const struct round_report *latest, uint64_t index,
			    uint32_t digest)
{
	return !latest->is_suspect &&
	       (latest->round != index ||
		(uint32_t)latest->result.digest.low != digest);
}

void verifier_see_replaced(struct verifier *v)
{
	struct round_result *result = &v->result;

	for (size_t i = 0; i < result->count; i++) {
		enum kv_replica found = result->replicas[i].found;
		const struct round_member *m =
			round_find(&v->round, result->ids[i]);

		result->replicas[i].is_replaced =
			(found == KV_REPLICA_DIFFERENT ||
			 found == KV_REPLICA_DAMAGED) &&
			m != nullptr &&
			has_other_state(&m->latest, result->index,
					result->replicas[i].digest);
	}
}

/* --- Showing it ----------------------------------------------------------- */

void verifier_status(const struct verifier *v, const struct node_status *node,
		     uint64_t now_ms, struct kv_verification *status)
{
	const struct round_result *result = &v->result;

	*status = (struct kv_verification){
		.verdict = result->verdict,
		.index = result->index,
		.began_ms = result->began_ms,
		.equal_ms = v->equal_ms,
		.is_suspect = v->marks.is_suspect,
		.obstacle = result->obstacle,
		.is_running = v->round.index > result->index,
		.done_permille = round_permille(&v->round, now_ms),
		.rounds = v->rounds,
		.alarms = v->alarms,
	};
	memcpy(status->inconsistency, result->inconsistency,
	       sizeof status->inconsistency);
	for (size_t i = 0; i < result->count; i++) {
		for (size_t m = 0; m < node->member_count; m++) {
			if (node->members[m].id == result->ids[i]) {
				status->replicas[m] = result->replicas[i];
			}
		}
	}
}

void kv_verify_differences(struct kv *kv,
			   void (*visit)(void *context, struct bytes name),
			   void *context)
{
	const struct round_result *result = &kv->verifier.result;

	pthread_mutex_lock(&kv->lock);
	for (size_t i = 0; i < result->name_count && i < KV_DIFFERENCES_MAX;
	     i++) {
		visit(context, buffer_bytes(&result->names[i]));
	}
	pthread_mutex_unlock(&kv->lock);
}

/* Append the names of the members with this finding. */
static void add_members(const struct kv_status *s, enum kv_replica found,
			struct buffer *out)
{
	const char *separator = "";

	for (size_t i = 0; i < s->node.member_count; i++) {
		if (s->verification.replicas[i].found == found) {
			buffer_printf(out, "%s%s", separator,
				      s->node.members[i].name);
			separator = ", ";
		}
	}
}

static void add_missing(const struct kv_status *s, struct buffer *out)
{
	size_t start = out->size;

	for (size_t i = 0; i < s->node.member_count; i++) {
		enum kv_replica found = s->verification.replicas[i].found;

		if (found == KV_REPLICA_ABSENT || found == KV_REPLICA_MISSED) {
			buffer_printf(out, "%s%s",
				      out->size > start ? ", " : "",
				      s->node.members[i].name);
		}
	}
}

static size_t count_equal(const struct kv_status *s)
{
	size_t count = 0;

	for (size_t i = 0; i < s->node.member_count; i++) {
		count += s->verification.replicas[i].found == KV_REPLICA_EQUAL;
	}
	return count;
}

void kv_verdict_text(const struct kv_status *s, struct buffer *out)
{
	const struct kv_verification *v = &s->verification;

	switch (v->verdict) {
	case KV_VERDICT_NONE:
		buffer_printf(out, "no round has ended yet");
		break;
	case KV_VERDICT_EQUAL:
		buffer_printf(out, "%s",
			      count_equal(s) == 1
				      ? "the only replica passes its checks"
				      : "all replicas are equal");
		break;
	case KV_VERDICT_INCOMPLETE:
		add_missing(s, out);
		buffer_printf(out, " could not be compared");
		break;
	case KV_VERDICT_INCONSISTENT:
		buffer_printf(out, "the tree is inconsistent in itself");
		break;
	case KV_VERDICT_DAMAGED:
		buffer_printf(out, "the database of ");
		add_members(s, KV_REPLICA_DAMAGED, out);
		buffer_printf(out, " is damaged");
		break;
	case KV_VERDICT_DIFFERENT:
		buffer_printf(out, "the majority contradicts ");
		add_members(s, KV_REPLICA_DIFFERENT, out);
		break;
	case KV_VERDICT_UNDECIDED:
		buffer_printf(out, "no majority decides between ");
		add_members(s, KV_REPLICA_DISPUTED, out);
		break;
	}
}

static void add_name(void *context, struct bytes name)
{
	struct buffer *names = context;

	buffer_printf(names, "; %.*s", (int)name.size, (const char *)name.data);
}

void verifier_log(struct kv *kv)
{
	CLEANUP(mem_release) struct kv_status *s = mem_alloc(sizeof *s);
	const struct kv_verification *v = &s->verification;
	CLEANUP(buffer_deinit) struct buffer text = {};

	kv_status(kv, s);
	kv_verdict_text(s, &text);
	kv_verify_differences(kv, add_name, &text);
	if (v->inconsistency[0] != '\0') {
		add_name(&text, bytes_of_text(v->inconsistency));
	}
	if (v->verdict <= KV_VERDICT_INCOMPLETE) {
		log_info("verified: %s index=%" PRIu64 " ms=%" PRIu64,
			 buffer_text(&text), v->index,
			 kv_status_ms_since(s, v->began_ms));
	} else {
		log_error("verification failed at index %" PRIu64 ": %s",
			  v->index, buffer_text(&text));
	}
}
