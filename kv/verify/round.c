/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/verify/round.h"

#include "base/mem.h"

/* --- Members -------------------------------------------------------------- */

static struct round_member *add_member(struct round *r, raft_id id)
{
	r->members = mem_grow(r->members, &r->capacity, r->count + 1,
			      sizeof r->members[0]);
	r->members[r->count] = (struct round_member){.id = id};
	return &r->members[r->count++];
}

void round_init(struct round *r)
{
	(void)add_member(r, 0);
}

void round_deinit(struct round *r)
{
	for (size_t i = 0; i < r->count; i++) {
		buffer_deinit(&r->members[i].sketch);
	}
	mem_free(r->members);
}

struct round_member *round_find(const struct round *r, raft_id id)
{
	for (size_t i = 0; i < r->count && id != 0; i++) {
		if (r->members[i].id == id) {
			return &r->members[i];
		}
	}
	return nullptr;
}

static bool is_listed(const struct node_status *status, raft_id id)
{
	for (size_t i = 0; i < status->member_count; i++) {
		if (status->members[i].id == id) {
			return true;
		}
	}
	return false;
}

void round_set_members(struct round *r, const struct node_status *status)
{
	r->members[0].id = status->raft.self;
	r->members[0].is_voter = false;
	r->is_member = is_listed(status, status->raft.self);
	r->is_joint = status->raft.joint;
	for (size_t i = r->count - 1; i > 0; i--) {
		if (!is_listed(status, r->members[i].id)) {
			buffer_deinit(&r->members[i].sketch);
			r->members[i] = r->members[--r->count];
		}
	}
	for (size_t i = 0; i < status->member_count; i++) {
		const struct node_member *from = &status->members[i];
		struct round_member *m = round_find(r, from->id);

		if (from->id != 0) { /* an invited node has no state yet */
			m = m != nullptr ? m : add_member(r, from->id);
			m->is_voter = from->voter;
			m->avoids_leading = from->avoids_leading;
			m->is_connected = from->connected;
			m->is_repairing = from->repairing;
		}
	}
}

/* --- Results -------------------------------------------------------------- */

void round_begin(struct round *r, uint64_t index, uint64_t now_ms)
{
	r->index = index;
	r->began_ms = now_ms;
	r->ended_ms = 0;
	r->subject_count = 0;
	for (size_t i = 0; i < r->count; i++) {
		r->members[i].result =
			(struct scan_result){.outcome = SCAN_NONE};
		r->members[i].asked_ms = 0;
		buffer_deinit(&r->members[i].sketch);
	}
}

static void add_subject(void *context, uint64_t subject)
{
	struct round *r = context;
	size_t i = 0;

	while (i < r->subject_count && r->subjects[i] != subject) {
		i++;
	}
	if (i == r->subject_count && i < ROUND_SUBJECTS_MAX) {
		r->subjects[r->subject_count++] = subject;
	}
}

/* Once both results are there, find where the member differs from this node. */
static void compare(struct round *r, struct round_member *m)
{
	const struct round_member *own = &r->members[0];
	struct sketch *pair;

	if (own->result.outcome == SCAN_NONE) {
		return;
	}
	if (own->result.outcome == SCAN_DONE &&
	    m->result.outcome == SCAN_DONE &&
	    !digest_equal(own->result.digest, m->result.digest)) {
		pair = mem_alloc(2 * sizeof *pair);
		if (sketch_decode(buffer_bytes(&own->sketch), &pair[0]) == 0 &&
		    sketch_decode(buffer_bytes(&m->sketch), &pair[1]) == 0) {
			sketch_compare(&pair[0], &pair[1], add_subject, r);
		}
		mem_free(pair);
	}
	buffer_deinit(&m->sketch);
}

void round_set_own(struct round *r, const struct scan_result *result,
		   const struct sketch *sketch)
{
	r->members[0].result = *result;
	if (sketch != nullptr) {
		sketch_encode(sketch, &r->members[0].sketch);
	}
	for (size_t i = 1; i < r->count; i++) {
		compare(r, &r->members[i]);
		r->members[i].must_be_told = true;
	}
}

/* A digest counts only together with its sketch. The sketch is left out if the
 * sender knows that this node has it. */
void round_hear(struct round *r, struct round_member *from,
		const struct round_report *report, struct bytes sketch,
		uint64_t now_ms)
{
	const struct scan_result *result = &report->result;

	if (report->round != from->latest.round ||
	    report->work_done != from->latest.work_done) {
		from->progress_ms = now_ms;
	}
	from->latest = *report;
	from->heard_ms = now_ms;
	if (!report->wants_answer) {
		from->answered_ms = now_ms;
	}
	if (r->index != 0 && report->round == r->index &&
	    from->result.outcome == SCAN_NONE && result->outcome != SCAN_NONE &&
	    (result->outcome != SCAN_DONE || sketch.size > 0)) {
		from->result = *result;
		buffer_append_bytes(&from->sketch, sketch);
		compare(r, from);
	}
}

/* --- Waiting -------------------------------------------------------------- */

static bool is_within(uint64_t then_ms, uint64_t span_ms, uint64_t now_ms)
{
	return then_ms != 0 && now_ms < then_ms + span_ms;
}

bool round_hears(const struct round_member *m, uint64_t now_ms)
{
	return is_within(m->heard_ms, ROUND_SILENT_MS, now_ms);
}

bool round_is_scanning(const struct round_member *m, uint64_t now_ms)
{
	return m->latest.round != 0 && m->latest.result.outcome == SCAN_NONE &&
	       round_hears(m, now_ms) &&
	       is_within(m->progress_ms, ROUND_STALLED_MS, now_ms);
}

/* A member that has passed the entry without beginning the round has replayed
 * it at its start, or has skipped it with a snapshot. */
bool round_lacks(const struct round *r, const struct round_member *m)
{
	return r->index != 0 && m->result.outcome == SCAN_NONE &&
	       (m->latest.round == r->index || m->latest.applied < r->index);
}

static bool is_awaited(const struct round *r, const struct round_member *m,
		       uint64_t now_ms)
{
	if (m == &r->members[0]) {
		return m->result.outcome == SCAN_NONE;
	}
	if (!round_lacks(r, m) ||
	    (!m->is_connected &&
	     !is_within(r->began_ms, ROUND_CONNECT_MS, now_ms))) {
		return false;
	}
	if (m->latest.round == r->index && round_is_scanning(m, now_ms)) {
		return true;
	}
	return is_within(r->began_ms,
			 round_hears(m, now_ms) ? ROUND_BEHIND_MS
						: ROUND_SILENT_MS,
			 now_ms);
}

void round_look(struct round *r, uint64_t now_ms)
{
	if (r->index == 0 || r->ended_ms != 0) {
		return;
	}
	for (size_t i = 0; i < r->count; i++) {
		if (is_awaited(r, &r->members[i], now_ms)) {
			return;
		}
	}
	r->ended_ms = now_ms;
}

/* The expected work is an estimate, so a scan may exceed it. */
static unsigned permille_of(const struct round *r,
			    const struct round_report *report)
{
	uint64_t permille =
		report->work_done / (report->work_expected / 1000 + 1);

	if (report->round != r->index) {
		return 0;
	}
	return permille < 990 ? (unsigned)permille : 990;
}

unsigned round_permille(const struct round *r, uint64_t now_ms)
{
	unsigned least = 990;

	for (size_t i = 0; i < r->count; i++) {
		unsigned permille = permille_of(r, &r->members[i].latest);

		if (permille < least && is_awaited(r, &r->members[i], now_ms)) {
			least = permille;
		}
	}
	return least;
}

/* --- Reporting ------------------------------------------------------------ */

void round_tell(const struct round *r, const struct round_member *to,
		bool wants_answer, struct buffer *out)
{
	const struct round_member *own = &r->members[0];
	struct round_report report = own->latest;
	bool has_sketch =
		to->latest.round == r->index && to->latest.has_receivers_result;

	report.round = r->index;
	report.result = own->result;
	report.has_receivers_result = to->result.outcome != SCAN_NONE;
	report.wants_answer = wants_answer;
	round_report_encode(
		&report,
		has_sketch ? bytes_of("", 0) : buffer_bytes(&own->sketch), out);
}
