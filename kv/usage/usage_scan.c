/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/usage/usage_scan.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/wait.h"
#include "kv/kv_internal.h"

void usage_scan_init(struct usage_scan *u)
{
	wait_init(&u->wake);
	pthread_mutex_init(&u->user_lock, nullptr);
	pthread_mutex_init(&u->refs_lock, nullptr);
}

void usage_scan_deinit(struct usage_scan *u)
{
	report_deinit(&u->sender.report);
	report_deinit(&u->report);
	open_refs_deinit(&u->refs);
	pthread_mutex_destroy(&u->refs_lock);
	pthread_mutex_destroy(&u->user_lock);
	pthread_cond_destroy(&u->wake);
}

/* --- References ----------------------------------------------------------- */

void kv_ref(struct kv *kv, uint64_t id)
{
	pthread_mutex_lock(&kv->usage.refs_lock);
	open_refs_add(&kv->usage.refs, id);
	pthread_mutex_unlock(&kv->usage.refs_lock);
}

void kv_unref(struct kv *kv, uint64_t id)
{
	pthread_mutex_lock(&kv->usage.refs_lock);
	open_refs_remove(&kv->usage.refs, id);
	pthread_mutex_unlock(&kv->usage.refs_lock);
}

bool usage_scan_is_held(struct usage_scan *u, uint64_t id)
{
	bool is_held;

	pthread_mutex_lock(&u->refs_lock);
	is_held = open_refs_has(&u->refs, id);
	pthread_mutex_unlock(&u->refs_lock);
	return is_held;
}

void kv_set_user(struct kv *kv, const struct kv_user *user)
{
	pthread_mutex_lock(&kv->usage.user_lock);
	kv->usage.user = user;
	kv->usage.has_asked_user = false;
	pthread_mutex_unlock(&kv->usage.user_lock);
}

/* --- One scan; all with `user_lock` held ---------------------------------- */

struct scan {
	struct kv_usage_scan calls;
	struct kv *kv;
	uint64_t index;
	uint64_t state_index;
	struct report report;
	bool has_objects;
	/* The last report did not cover some deleted object, and this does. */
	bool covers_more;
};

/* An object that the user did not use when it was settled stays unused. */
static bool is_used(const struct usage_scan *u, uint64_t id, uint64_t index)
{
	if (u->user == nullptr ||
	    (u->has_asked_user && index <= u->report.index &&
	     !report_has(&u->report, id))) {
		return false;
	}
	return u->user->uses(u->user->context, id);
}

/* The user is also asked about an object that the report cannot cover yet,
 * because the question makes it give up what it has only cached. */
static bool on_deleted(struct kv_usage_scan *calls, uint64_t id, uint64_t index)
{
	struct scan *run = CONTAINER_OF(calls, struct scan, calls);
	struct usage_scan *u = &run->kv->usage;
	bool is_in_use = is_used(u, id, index);

	run->has_objects = true;
	if (index <= run->index) {
		run->covers_more = run->covers_more || index > u->report.index;
		if (is_in_use || usage_scan_is_held(u, id)) {
			report_add(&run->report, id);
		}
	}
	return !atomic_load(&run->kv->ending);
}

static void on_staged(struct kv_usage_scan *calls, uint64_t id)
{
	struct scan *run = CONTAINER_OF(calls, struct scan, calls);

	run->has_objects = true;
	if (usage_scan_is_held(&run->kv->usage, id)) {
		report_add(&run->report, id);
	}
}

/* The state is read after the references. Otherwise a program could move an
 * open directory into a staging directory and close that, and neither would be
 * reported. */
static void on_staged_if(struct kv_usage_scan *calls,
			 enum kv_staging (*classify)(struct kv_reader *r,
						     uint64_t id))
{
	struct scan *run = CONTAINER_OF(calls, struct scan, calls);
	struct usage_scan *u = &run->kv->usage;
	CLEANUP(buffer_deinit) struct buffer list = {};
	struct kv_view *view;
	const uint64_t *ids;

	pthread_mutex_lock(&u->refs_lock);
	open_refs_list_maybe_staged(&u->refs, &list);
	pthread_mutex_unlock(&u->refs_lock);
	view = kv_view_open(run->kv);
	ids = (const void *)list.data;
	for (size_t i = 0;
	     i < list.size / sizeof *ids && !atomic_load(&run->kv->ending);
	     i++) {
		enum kv_staging found = classify(&view->reader, ids[i]);

		if (found == KV_STAGED) {
			report_add(&run->report, ids[i]);
		} else if (found == KV_NEVER_STAGED) {
			pthread_mutex_lock(&u->refs_lock);
			open_refs_set_never_staged(&u->refs, ids[i]);
			pthread_mutex_unlock(&u->refs_lock);
		}
	}
	kv_view_close(run->kv, view);
}

/* Return whether all objects were visited. */
static bool visit_objects(struct scan *run)
{
	struct kv *kv = run->kv;
	struct kv_view *view;
	bool is_complete;

	if (kv->machine.usage_scan == nullptr ||
	    run->state_index == kv->usage.clean_index) {
		return true;
	}
	view = kv_view_open(kv);
	run->calls.reader = &view->reader;
	is_complete = kv->machine.usage_scan(kv->machine.context, &run->calls);
	kv_view_close(kv, view);
	return is_complete && !atomic_load(&kv->ending);
}

/* Exchange the scan's report for the last one. The leader is told early only
 * if that can change what it removes. */
static void publish(struct scan *run)
{
	struct kv *kv = run->kv;
	struct usage_scan *u = &kv->usage;
	struct report last = u->report;

	if (!run->report.is_known && last.is_known) {
		log_warn("more than %d deleted files are in use on this node: "
			 "no deleted file is freed until some are closed",
			 COMMAND_LIST_IDS);
	}
	u->has_asked_user = true;
	u->clean_index = run->has_objects ? 0 : run->state_index;
	pthread_mutex_lock(&kv->lock);
	if (run->covers_more || !report_is_same_list(&last, &run->report) ||
	    u->state_index < kv->proposals.session) {
		kv->session.is_alive_urgent = true;
	}
	u->report = run->report;
	u->state_index = run->state_index;
	pthread_mutex_unlock(&kv->lock);
	run->report = last;
}

void usage_scan_run(struct kv *kv)
{
	struct usage_scan *u = &kv->usage;
	struct scan run = {
		.calls = {.deleted = on_deleted,
			  .staged = on_staged,
			  .staged_if = on_staged_if},
		.kv = kv,
	};
	bool is_resuming;

	pthread_mutex_lock(&u->user_lock);
	pthread_mutex_lock(&kv->lock);
	is_resuming = kv->session.is_resuming;
	pthread_mutex_unlock(&kv->lock);
	if (!is_resuming) { /* an earlier scan makes no report (US2) */
		run.index = u->user != nullptr
				    ? u->user->settled(u->user->context)
				    : kv_applied(kv);
		run.state_index = kv_applied(kv);
		CHECK(run.index <=
		      run.state_index); /* the state was read after the index (US1) */
		if (visit_objects(&run)) {
			report_finish(&run.report, run.index);
			publish(&run);
		}
	}
	pthread_mutex_unlock(&u->user_lock);
	report_deinit(&run.report);
}

void *usage_scan_main(void *context)
{
	struct kv *kv = context;
	uint64_t pause_ms = kv->backend.usage_scan_ms != 0
				    ? kv->backend.usage_scan_ms
				    : USAGE_SCAN_MS;

	pthread_mutex_lock(&kv->lock);
	while (!kv->stopping) {
		wait_at_most(&kv->usage.wake, &kv->lock, pause_ms);
		if (!kv->stopping) {
			pthread_mutex_unlock(&kv->lock);
			usage_scan_run(kv);
			pthread_mutex_lock(&kv->lock);
		}
	}
	pthread_mutex_unlock(&kv->lock);
	return nullptr;
}

/* --- Reporting ------------------------------------------------------------ */

/* While this node had no session, the leader may have staged objects without
 * waiting for it. So a report must be newer than its session, whose id is a log
 * index. */
void usage_scan_send(struct usage_scan *u, struct alive *a)
{
	static const struct report unknown = {.is_known = false};

	report_send(&u->sender,
		    u->state_index >= a->session ? &u->report : &unknown, a);
}
