/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/copy_call.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "fs/server/answer.h"
#include "fs/server/copy/files_in_use.h"
#include "fs/server/proposal_set.h"
#include "fs/tree/history/revision_reader.h"

enum {
	PLANS_MAX = 100, /* despite CC3 */
	/* After so much work, other calls run. */
	TURN_STEPS = 256,
	TURN_BYTES = 4 << 20,
	PROGRESS_MS = 100,
	/* A mount reports a close a little after close(2) has returned, so a file counts as in use
	 * only if it stays so for this long. */
	IN_USE_MS = 1000,
	IN_USE_POLL_MS = 20,
	/* An edit takes about 0.1 ms to apply, so a long list may outlast --timeout on a busy
	 * machine. */
	PATIENCE_MS_PER_EDIT = 2,
};

static enum call_progress begin_plan(struct command_call *call);
static enum call_progress settle(struct command_call *call);
static enum call_progress make_stagings(struct command_call *call);

static void close_view(struct command_call *call)
{
	struct copy_call *c = call->state;

	if (c->view != nullptr) {
		kv_view_close(call->kv, c->view);
		c->view = nullptr;
	}
}

static struct kv_reader *open_view(struct command_call *call)
{
	struct copy_call *c = call->state;

	close_view(call);
	c->view = kv_view_open(call->kv);
	return &c->view->reader;
}

static const char *path_of(struct copy_call *c)
{
	return c->path.size > 0 ? buffer_text(&c->path) : "/";
}

static enum call_progress fail(struct command_call *call, int rc)
{
	return copy_report_error(call, -rc, "");
}

static enum call_progress fail_feed(struct command_call *call)
{
	struct copy_call *c = call->state;

	return c->feed.status != 0
		       ? step_feed_refuse_status(call, &c->feed)
		       : copy_report_error(call, c->feed.error,
					   buffer_text(&c->feed.blamed));
}

/* --- Progress ------------------------------------------------------------- */

/* Bytes are counted, unless the files are so small that their number decides. */
static enum call_progress send_progress(struct command_call *call,
					call_step next)
{
	struct copy_call *c = call->state;
	const struct step_queue *q = &c->feed.queue;
	struct usage_part total = c->plan->added;
	struct message_progress *p = &call->response.progress;
	uint64_t waiting = MIN(step_queue_count(q), c->queued.inodes);

	if (!c->is_staging) {
		call->response.exit_code = COPY_COMPARES;
		*p = (struct message_progress){true, plan_node_count(c->plan),
					       0};
	} else if (total.bytes / LIMIT_INLINE_BYTES > total.inodes) {
		call->response.exit_code = COPY_STAGES_BYTES;
		*p = (struct message_progress){
			true, c->queued.bytes - q->data_bytes, total.bytes};
	} else {
		call->response.exit_code = COPY_STAGES_FILES;
		*p = (struct message_progress){true, c->queued.inodes - waiting,
					       total.inodes};
	}
	c->progress_ms = clock_ms();
	return answer_part(call, next);
}

static bool is_progress_due(const struct copy_call *c)
{
	return clock_ms() - c->progress_ms >= PROGRESS_MS;
}

static enum call_progress on_progress_sent(struct command_call *call)
{
	const struct copy_call *c = call->state;

	return proposal_set_wait(call, c->after_progress);
}

/* One request may wait for many operations in a row. raftfsctl must not take that for a
 * daemon that hangs. */
static enum call_progress await_answer(struct command_call *call,
				       call_step next)
{
	struct copy_call *c = call->state;

	c->after_progress = next;
	return is_progress_due(c) ? send_progress(call, on_progress_sent)
				  : on_progress_sent(call);
}

/* --- Guards --------------------------------------------------------------- */

/* False: the refusal is filled in. The tree itself refuses an item that is beyond its limits. */
static bool has_room(struct command_call *call, bool is_staged)
{
	struct copy_call *c = call->state;
	struct kv_reader *r = &c->view->reader;
	uint64_t top = 0;
	int rc = is_staged ? 0 : plan_check_tree_room(c->plan, r);

	if (rc == 0) {
		rc = plan_check_quotas(c->plan, r, is_staged, &top);
	}
	if (rc == -ENOSPC && top != 0) {
		copy_report_full_quota(call, r, top);
	} else if (rc != 0) {
		fail(call, rc);
	}
	return rc == 0;
}

static enum call_progress look_for_users(struct command_call *call)
{
	struct copy_call *c = call->state;
	struct kv_reader *r = open_view(call);
	struct interference now;
	int rc = interference_begin(&now, r);

	buffer_deinit(&c->in_use.text);
	c->in_use = (struct path_list){};
	if (rc == 0) {
		rc = files_in_use(call->scope, r,
				  buffer_bytes(&c->plan->victims), &c->in_use,
				  PLAN_LIST_BYTES);
	}
	close_view(call);
	if (rc != 0) {
		return fail(call, rc);
	}
	if (c->in_use.count > 0 && clock_ms() < c->guard_until_ms) {
		call->watch = (struct waiting_watch){
			.path = path_of(c), .next_event = now.next_event};
		call->sleep_ms = IN_USE_POLL_MS;
		call->next = look_for_users;
		return CALL_SLEEPS;
	}
	return copy_report_danger(call) ? CALL_ANSWERS : c->after_guard(call);
}

/* Continue with `next` unless the user must confirm the plan. */
static enum call_progress guard(struct command_call *call, call_step next)
{
	struct copy_call *c = call->state;

	c->after_guard = next;
	c->guard_until_ms = clock_ms() + IN_USE_MS;
	return look_for_users(call);
}

/* --- The EDIT ------------------------------------------------------------- */

static uint64_t first_staging(const struct copy_call *c)
{
	return *(const uint64_t *)(const void *)c->feed.stagings.data;
}

/* A history that is too small may have dropped the revision at once. */
static enum call_progress on_edited(struct command_call *call)
{
	struct copy_call *c = call->state;
	int error = call->result.error;
	struct fs_revisions now;
	uint64_t rival_index;

	if (call->status != 0) {
		return answer_result(call);
	}
	if (error == EAGAIN &&
	    fs_edits_rival_index(kv_newest(call->kv), first_staging(c),
				 &rival_index) == 0 &&
	    rival_index > c->rival_index) {
		return settle(call);
	}
	if (error == EAGAIN || error == ENOENT || error == ESTALE ||
	    error == EXDEV) {
		return begin_plan(
			call); /* a directory has moved or got limits */
	}
	if (error != 0) {
		return fail(call, -error);
	}
	c->feed.is_used = true;
	if (fs_revisions(kv_newest(call->kv), &now) == 0 &&
	    call->result.revision >= now.oldest) {
		c->undo_revision = call->result.revision;
	}
	return copy_report_success(call);
}

static enum call_progress propose_edit(struct command_call *call);

static enum call_progress on_claimed(struct command_call *call)
{
	return call->status == 0 && call->result.error == 0
		       ? propose_edit(call)
		       : answer_result(call);
}

/* They get an entry of their own, because the list of edits may fill one. */
static enum call_progress propose_claims(struct command_call *call)
{
	struct copy_call *c = call->state;
	struct fs_op op = {.kind = FS_OP_CLOSE};

	fs_owners_encode(&c->claims, &call->out);
	fs_owners_deinit(&c->claims);
	op.owners = buffer_bytes(&call->out);
	call_renew_deadline(call);
	return call_propose(call, &op, on_claimed);
}

static enum call_progress propose_edit(struct command_call *call)
{
	struct copy_call *c = call->state;
	struct fs_op op = {.kind = FS_OP_EDIT,
			   .dir = c->plan->anchor,
			   .staging_dir = first_staging(c),
			   .version = c->rival_index};
	CLEANUP(buffer_deinit) struct buffer list = {};

	close_view(call);
	if (c->claims.count > 0) {
		return propose_claims(call);
	}
	plan_encode(c->plan, &list);
	op.data = buffer_bytes(&list);
	call_renew_deadline(call);
	call->deadline_ms += plan_edit_count(c->plan) * PATIENCE_MS_PER_EDIT;
	return call_propose(call, &op, on_edited);
}

/* An EDIT that came before the first staging directory has not set its rival_index. */
static bool must_plan_again(const struct copy_call *c)
{
	const struct interference *i = &c->interference;
	bool may_have_rival = c->rival_index > c->planned_index ||
			      c->staged_index > c->planned_index;

	/* The directory may have to keep its rights (PL6). */
	return (i->has_change && c->plan_count < COPY_CALL_PLANS) ||
	       (i->has_command && may_have_rival) ||
	       (i->has_directory_rights && c->plan->staying.size > 0);
}

/* An EDIT names inodes. After `mv app app.old` it would change app.old. */
static bool has_moved(const struct copy_call *c, struct kv_reader *r)
{
	CLEANUP(buffer_deinit) struct buffer path = {};
	struct fs_attr attr;
	bool is_in_place;

	buffer_printf(&path, "%s/", c->plan->request.path);
	if (c->plan->anchor == c->plan->parent.ino) {
		do {
			path.size--;
		} while (path.data[path.size - 1] != '/');
	}
	is_in_place = fs_resolve(r, buffer_text(&path), &attr) == 0 &&
		      attr.ino == c->plan->anchor;
	return !is_in_place;
}

/* If the barrier has failed, so will the EDIT, or else ED4 holds all the same. */
static enum call_progress look_for_interference(struct command_call *call)
{
	struct copy_call *c = call->state;
	struct kv_reader *r = open_view(call);
	int rc = fs_edits_rival_index(r, first_staging(c), &c->rival_index);

	if (rc == 0) {
		rc = interference_update(&c->interference, r, path_of(c));
	}
	if (rc != 0) {
		return fail(call, rc);
	}
	if (must_plan_again(c) || has_moved(c, r)) {
		return begin_plan(call);
	}
	return has_room(call, true) ? propose_edit(call) : CALL_ANSWERS;
}

/* The guard may sleep, so it comes first. */
static enum call_progress guard_edit(struct command_call *call)
{
	return guard(call, look_for_interference);
}

/* The barrier brings the changes and the locks of other nodes. */
static enum call_progress settle(struct command_call *call)
{
	call_renew_deadline(call);
	return call_barrier(call, KV_READS_FRESH, guard_edit);
}

/* --- Staging -------------------------------------------------------------- */

static enum call_progress drain(struct command_call *call)
{
	struct copy_call *c = call->state;

	if (!step_feed_advance(call, &c->feed)) {
		return fail_feed(call);
	}
	if (step_queue_count(&c->feed.queue) > 0) {
		return await_answer(call, drain);
	}
	c->queued = c->plan->added;
	return send_progress(call, settle);
}

static uint64_t find_staging(const struct copy_call *c, uint64_t quota)
{
	const uint64_t *quotas = (const void *)c->stagings.data;
	const uint64_t *inos = (const void *)c->feed.stagings.data;

	for (size_t i = 0; i < c->stagings.size / sizeof quota; i++) {
		if (quotas[i] == quota) {
			return inos[i];
		}
	}
	return 0;
}

static enum call_progress on_staging_made(struct command_call *call)
{
	struct copy_call *c = call->state;
	uint64_t quota = c->next_quota < plan_quota_count(c->plan)
				 ? plan_quota_at(c->plan, c->next_quota)->number
				 : 0;

	if (step_feed_staged(call, &c->feed) == 0) {
		return fail_feed(call);
	}
	if (c->stagings.size == 0) {
		c->staged_index = call->result.attr.version;
	}
	buffer_append(&c->stagings, &quota, sizeof quota);
	return make_stagings(call);
}

/* Even a plan that only changes rights needs one directory, for ED4. plan_check_quotas() takes
 * the place of an allowance. */
static enum call_progress make_stagings(struct command_call *call)
{
	struct copy_call *c = call->state;

	c->feed.queue.allowance = FS_ALLOWANCE_ANY;
	for (; c->next_quota < plan_quota_count(c->plan); c->next_quota++) {
		struct plan_quota *q = plan_quota_at(c->plan, c->next_quota);

		q->staging = find_staging(c, q->number);
		if (q->dir != 0 && q->staging == 0) {
			return step_feed_stage(call, &c->feed,
					       q->number != 0 ? q->dir : 0,
					       on_staging_made);
		}
	}
	if (c->stagings.size == 0) {
		return step_feed_stage(call, &c->feed, 0, on_staging_made);
	}
	c->is_staging = true;
	c->queued = (struct usage_part){};
	return c->wants_items ? send_progress(call, c->source->rewind)
			      : settle(call);
}

static enum call_progress begin_staging(struct command_call *call)
{
	struct copy_call *c = call->state;
	bool is_stale;

	c->wants_items = plan_want_items(c->plan, &c->items, &is_stale);
	if (is_stale) {
		step_feed_deinit(call, &c->feed);
		buffer_reset(&c->stagings);
	}
	c->next_quota = 0;
	return make_stagings(call);
}

/* --- The end of the comparison -------------------------------------------- */

static enum call_progress judge(struct command_call *call)
{
	struct copy_call *c = call->state;
	struct bytes listing = buffer_bytes(&c->plan->listing);
	size_t size = MIN(listing.size - c->listed_bytes, MESSAGE_CHUNK_BYTES);

	if (size > 0) {
		buffer_append(&call->out, listing.data + c->listed_bytes, size);
		c->listed_bytes += size;
		call->response.exit_code = COPY_LISTS;
		return answer_part(call, judge);
	}
	if (plan_edit_count(c->plan) == 0) {
		return copy_report_success(call);
	}
	if (!answer_unless_level(call, FS_LEVEL_UNDO) ||
	    (c->stagings.size == 0 && !has_room(call, false))) {
		return CALL_ANSWERS;
	}
	return guard(call, c->is_dry_run ? copy_report_success : begin_staging);
}

/* --- Passes --------------------------------------------------------------- */

static int take(struct copy_call *c, struct copy_step *step)
{
	int rc;

	if (!c->is_staging) {
		rc = plan_take(c->plan, step);
		return rc == 0 && step->kind == COPY_COMMIT
			       ? plan_finish(c->plan)
			       : rc;
	}
	if (step->kind != COPY_COMMIT && plan_route(c->plan, step)) {
		c->queued.inodes += step->kind == COPY_MAKE;
		c->queued.bytes += step->data.size;
		step_queue_add(&c->feed.queue, step);
	}
	return 0;
}

enum call_progress copy_call_continue(struct command_call *call)
{
	struct copy_call *c = call->state;
	struct copy_step step;
	size_t bytes = 0;
	int rc;

	for (int i = 0; i < TURN_STEPS && bytes < TURN_BYTES; i++) {
		if (!step_feed_advance(call, &c->feed)) {
			return fail_feed(call);
		}
		if (!step_feed_has_room(&c->feed)) {
			return await_answer(call, copy_call_continue);
		}
		if (is_progress_due(c)) {
			return send_progress(call, copy_call_continue);
		}
		if (!c->source->next(call, &step)) {
			return CALL_ANSWERS;
		}
		bytes += step.data.size;
		rc = take(c, &step);
		if (rc != 0) {
			return copy_report_error(call, -rc,
						 buffer_text(&c->plan->path) +
							 c->path.size);
		}
		if (step.kind == COPY_COMMIT) {
			return c->is_staging ? drain(call) : judge(call);
		}
	}
	return call_yield(call, copy_call_continue);
}

static enum call_progress begin_plan(struct command_call *call)
{
	struct copy_call *c = call->state;
	struct plan_request request = {.path = buffer_text(&c->path),
				       .excepted = c->excepted,
				       .sets_top_rights = c->title != nullptr,
				       .lists = c->is_dry_run,
				       .scope = call->scope};
	struct kv_reader *r;
	int rc;

	if (++c->plan_count > PLANS_MAX) {
		return fail(call, -EAGAIN);
	}
	c->planned_index = kv_applied(call->kv);
	r = open_view(call);
	plan_free(c->plan);
	c->plan = plan_new(r, &request);
	c->is_staging = false;
	c->progress_ms = clock_ms();
	rc = interference_begin(&c->interference, r);
	return rc != 0 ? fail(call, rc) : c->source->rewind(call);
}

/* --- Beginning and end ---------------------------------------------------- */

bool copy_call_add_path(const char *path, struct buffer *out)
{
	for (path += strspn(path, "/"); *path != '\0';
	     path += strspn(path, "/")) {
		struct bytes name = bytes_of(path, strcspn(path, "/"));

		if (fs_edits_check_name(0, name) == -EINVAL) {
			return false;
		}
		buffer_append(out, "/", 1);
		buffer_append_bytes(out, name);
		path += name.size;
	}
	return true;
}

enum call_progress copy_call_start(struct command_call *call)
{
	struct copy_call *c = call->state;

	for (size_t i = 0; i < call->request.arg_count; i++) {
		const char *option = call->request.args[i];

		if (strcmp(option, COPY_DRY_RUN) == 0) {
			c->is_dry_run = true;
		} else if (strcmp(option, COPY_YES) == 0) {
			c->is_confirmed = true;
		} else if (strcmp(option, COPY_MAY_ASK) == 0) {
			c->may_ask = true;
		} else {
			return answer_refuse(call, EINVAL, "unknown option %s",
					     option);
		}
	}
	proposal_set_open(call);
	return begin_plan(call);
}

void copy_call_deinit(struct command_call *call)
{
	struct copy_call *c = call->state;

	step_feed_deinit(call, &c->feed);
	close_view(call);
	plan_free(c->plan);
	buffer_deinit(&c->path);
	fs_owners_deinit(&c->claims);
	buffer_deinit(&c->stagings);
	buffer_deinit(&c->items);
	buffer_deinit(&c->in_use.text);
}
