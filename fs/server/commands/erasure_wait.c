/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/commands/erasure_wait.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "fs/server/answer.h"
#include "fs/tree/history/erasure.h"

/* --- What is awaited ------------------------------------------------------ */

static uint64_t count_kept(const struct erasure_wait *w, struct kv_reader *r)
{
	uint64_t count = 0;
	uint64_t ino;

	for (size_t pos = 0; pos < w->inos.size; pos += sizeof ino) {
		memcpy(&ino, w->inos.data + pos, sizeof ino);
		count += erasure_is_kept(r, ino) ? 1 : 0;
	}
	return count;
}

/* Count the files that are still in the state. If one has been purged, that may
 * have made a new request (erasure.h, ER2), so wait for the newest. */
static int follow_purges(struct erasure_wait *w, struct kv *kv)
{
	struct kv_view *view = kv_view_open(kv);
	uint64_t count = count_kept(w, &view->reader);
	struct kv_forgotten forgotten;
	int rc = erasure_get(&view->reader, &forgotten);

	kv_view_close(kv, view);
	if (rc == 0 && count != w->kept_count &&
	    forgotten.requested != w->erasure.index) {
		w->erasure = (struct kv_erasure){.index = forgotten.requested};
	}
	w->kept_count = count;
	return rc;
}

int erasure_wait_init(struct erasure_wait *w, struct kv *kv, struct bytes inos)
{
	*w = (struct erasure_wait){
		.inos = inos, .kept_count = UINT64_MAX, .began_ms = clock_ms()};
	return follow_purges(w, kv);
}

static bool is_worth_waiting(const struct kv_erasure *e)
{
	bool is_worth = e->member_count == 0; /* before the first poll */

	for (size_t i = 0; i < e->member_count; i++) {
		is_worth = is_worth ||
			   kv_erasure_is_working(&e->members[i], e->due_ms);
	}
	return is_worth;
}

static bool may_be_closed(const struct erasure_wait *w)
{
	return w->kept_count > 0 &&
	       clock_ms() < w->began_ms + ERASURE_WAIT_CLOSE_MS;
}

/* --- Answers -------------------------------------------------------------- */

static enum call_progress send_progress(struct command_call *call,
					const struct kv_erasure *e,
					call_step next)
{
	struct message_progress *p = &call->response.progress;

	p->is_present = true;
	for (size_t i = 0; i < e->member_count; i++) {
		const struct kv_erasure_report *r = &e->members[i].report;

		if (r->phase >= KV_ERASURE_VIEWS) {
			p->done += r->done_bytes;
			p->total += r->total_bytes;
		}
	}
	return answer_part(call, next);
}

/* Return why the wait for the member was given up. */
static const char *problem_of(const struct kv_erasure_member *m,
			      uint64_t now_ms)
{
	static const char *const problems[KV_ERASURE_DONE] = {
		[KV_ERASURE_BEHIND] = "does not catch up with the cluster",
		[KV_ERASURE_OVERDUE] =
			"waits for a leader to free the deleted files",
		[KV_ERASURE_VIEWS] = "still serves an earlier reader",
		[KV_ERASURE_NO_SPACE] =
			"lacks free space to rewrite its database",
		[KV_ERASURE_FAILED] = "cannot rewrite its database",
		[KV_ERASURE_LOG] = "cannot cut its log yet",
		[KV_ERASURE_BACKUP] = "still writes an earlier backup",
	};
	const char *problem = problems[m->report.phase];

	if (kv_erasure_is_silent(m, now_ms)) {
		return "does not answer";
	}
	return problem != nullptr ? problem : "makes no progress";
}

static void add_name(struct buffer *names, const struct kv_erasure_member *m)
{
	buffer_printf(names, "%s%s", names->size > 0 ? ", " : "", m->name);
}

/* Print a line for each member, and list those that are not done. */
static void print_members(const struct kv_erasure *e, struct buffer *out,
			  struct buffer *missing)
{
	for (size_t i = 0; i < e->member_count; i++) {
		const struct kv_erasure_member *m = &e->members[i];

		if (m->report.phase != KV_ERASURE_DONE) {
			add_name(missing, m);
			buffer_printf(out, "%s: not erased: it %s\n", m->name,
				      problem_of(m, e->due_ms));
		} else if (m->report.has_damaged) {
			add_name(missing, m);
			buffer_printf(
				out,
				"%s: erased, but not in \"damaged\" in its "
				"data directory: remove that\n",
				m->name);
		} else {
			buffer_printf(out, "%s: erased\n", m->name);
		}
	}
}

/* Before the request is freed, a file that is kept need not be open. */
static bool has_open_files(const struct erasure_wait *w, struct kv *kv)
{
	return w->kept_count > 0 && kv_forgotten(kv).freed >= w->erasure.index;
}

static enum call_progress send_result(struct command_call *call,
				      const struct erasure_wait *w)
{
	CLEANUP(buffer_deinit) struct buffer missing = {};
	bool is_one = w->kept_count == 1;

	if (has_open_files(w, call->kv)) {
		return answer_refuse(
			call, EBUSY,
			"%" PRIu64 " deleted file%s still open or mounted on "
			"some node, and will be erased after the last close; "
			"`lsof -a +L1 MOUNTPOINT` finds who has %s; then run "
			"this again",
			w->kept_count, is_one ? " is" : "s are",
			is_one ? "it" : "them");
	}
	print_members(&w->erasure, &call->out, &missing);
	if (missing.size > 0) {
		answer_warn(call,
			    "not yet erased on %s; a member erases its log and "
			    "its database by itself as soon as it can",
			    buffer_text(&missing));
		call->response.exit_code = ERASURE_WAIT_EXIT_INCOMPLETE;
	}
	return answer_done(call);
}

enum call_progress erasure_wait_answer(struct command_call *call,
				       struct erasure_wait *w, call_step next)
{
	int rc = is_worth_waiting(&w->erasure) ? 0 : follow_purges(w, call->kv);

	if (rc != 0) {
		return answer_errno(call, -rc);
	}
	return is_worth_waiting(&w->erasure) || may_be_closed(w)
		       ? send_progress(call, &w->erasure, next)
		       : send_result(call, w);
}
