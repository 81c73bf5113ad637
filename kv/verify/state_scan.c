/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/verify/state_scan.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/log.h"
#include "kv/verify/round.h"

enum {
	WORK_OF_KEY = 128,
	WORK_OF_LOOK_UP = 1024,
	SLICES_PER_S = 200,
	QUIET_MS = 250,
	OWN_SUBJECT = 0, /* of kv's records */
};

/* --- The rate ------------------------------------------------------------- */

static bool may_hurry(struct state_scan *s, uint64_t now_ms)
{
	if (s->applied == nullptr) {
		return false;
	}
	if (*s->applied > s->seen_index) {
		s->seen_index = *s->applied;
		s->quiet_ms = now_ms + QUIET_MS;
	}
	return now_ms >= s->quiet_ms;
}

/* Count work, and pause after each slice of it. Time that a slice has lost is
 * not made up for later. Return false if the scan has failed or is canceled. */
static bool pace(void *context, size_t work)
{
	struct state_scan *s = context;
	uint64_t slice;
	uint64_t due_ms;
	uint64_t now_ms;

	s->work_done += work;
	slice = s->work_done - s->paused_work;
	if (s->failure != 0 || slice < s->work_per_s / SLICES_PER_S) {
		return s->failure == 0;
	}
	now_ms = clock_ms();
	due_ms = may_hurry(s, now_ms)
			 ? now_ms
			 : s->paused_ms + 1000 * slice / s->work_per_s;
	if (!s->pause(s->context, s->work_done,
		      due_ms > now_ms ? due_ms - now_ms : 0)) {
		s->failure = STATUS_ENDED;
	}
	s->paused_work = s->work_done;
	s->paused_ms = due_ms > now_ms ? due_ms : now_ms;
	return s->failure == 0;
}

static int record(struct state_scan *s, int rc)
{
	if (s->failure == 0 && rc != STATUS_NOT_FOUND) {
		s->failure = rc;
	}
	return s->failure != 0 ? s->failure : rc;
}

static int paced_get(struct kv_reader *r, struct bytes key,
		     struct buffer *value)
{
	struct state_scan *s = CONTAINER_OF(r, struct state_scan, paced);
	int rc = s->failure != 0 ? s->failure : kv_get(s->state, key, value);

	(void)pace(s, WORK_OF_LOOK_UP + (rc == 0 ? value->size : 0));
	return record(s, rc);
}

struct paced_visit {
	struct state_scan *scan;
	kv_visit visit;
	void *context;
};

static bool visit_paced(void *context, struct bytes key, struct bytes value)
{
	struct paced_visit *v = context;

	return pace(v->scan, WORK_OF_KEY + value.size) &&
	       v->visit(v->context, key, value);
}

static int paced_scan(struct kv_reader *r, struct bytes from,
		      struct bytes prefix, kv_visit visit, void *context)
{
	struct state_scan *s = CONTAINER_OF(r, struct state_scan, paced);
	struct paced_visit v = {s, visit, context};

	if (!pace(s, WORK_OF_LOOK_UP)) {
		return s->failure;
	}
	return record(s, kv_scan(s->state, from, prefix, visit_paced, &v));
}

static void begin(struct state_scan *s)
{
	static const struct kv_reader_ops ops = {paced_get, paced_scan};

	s->paced.ops = &ops;
	s->paused_ms = clock_ms();
}

/* --- The scan ------------------------------------------------------------- */

struct hashing {
	const struct kv_machine *machine;
	struct state_hash *hash;
};

static bool hash_key(void *context, struct bytes key, struct bytes value)
{
	const struct hashing *h = context;
	bool is_own =
		key.size > 0 && (key.data[0] == 'm' || key.data[0] == 's');

	state_hash_add(h->hash, key, value,
		       is_own || h->machine->subject_of == nullptr
			       ? OWN_SUBJECT
			       : h->machine->subject_of(key, value));
	return true;
}

/* If the files cannot be examined, nothing is known to be wrong with them. The
 * other steps still verify each block that they read. */
static void scrub(struct state_scan *s)
{
	int rc = s->store->ops->scrub(s->store, pace, s);

	if (rc == STATUS_CORRUPT) {
		(void)record(s, rc);
	} else if (rc != 0 && rc != STATUS_ENDED) {
		log_warn("cannot verify the files of the state database: %s",
			 status_text(rc));
	}
}

static void check(struct state_scan *s, struct scan_result *result)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};

	if (s->machine->check != nullptr) {
		(void)s->machine->check(&s->paced, &problem);
	}
	(void)snprintf(result->inconsistency, sizeof result->inconsistency,
		       "%s", buffer_text(&problem));
}

void state_scan_run(struct state_scan *s, struct state_hash *hash,
		    struct scan_result *result)
{
	struct hashing h = {s->machine, hash};

	begin(s);
	scrub(s);
	if (kv_scan(&s->paced, bytes_of("", 0), bytes_of("", 0), hash_key,
		    &h) == 0) {
		check(s, result);
	}
	if (s->failure != 0 && s->failure != STATUS_ENDED &&
	    s->failure != STATUS_CORRUPT) {
		log_warn("cannot read the state to verify it: %s",
			 status_text(s->failure));
	}
	if (s->failure != 0) {
		*result = (struct scan_result){
			.outcome = s->failure == STATUS_CORRUPT
					   ? SCAN_DAMAGED
					   : SCAN_CANCELED};
		return;
	}
	result->outcome = SCAN_DONE;
	result->digest = hash->digest;
}

void state_scan_name(struct state_scan *s, const uint64_t *subjects,
		     size_t count, struct buffer *names)
{
	uint64_t machines[ROUND_SUBJECTS_MAX];
	size_t machine_count = 0;

	CHECK(count <= ROUND_SUBJECTS_MAX);
	begin(s);
	for (size_t i = 0; i < count; i++) {
		if (subjects[i] != OWN_SUBJECT) {
			machines[machine_count++] = subjects[i];
		}
	}
	if (machine_count > 0 && s->machine->name_subjects != nullptr) {
		s->machine->name_subjects(&s->paced, machines, machine_count,
					  names);
	}
	if (machine_count < count) {
		buffer_printf(&names[machine_count],
			      "the records of sessions and members");
	}
}
