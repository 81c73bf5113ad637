/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/leader_tasks.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/log.h"
#include "base/mem.h"
#include "kv/apply/command.h"
#include "kv/cluster_time.h"
#include "kv/kv_internal.h"
#include "kv/state/damaged_state.h"

enum {
	INTERVAL_MS = 1000,
	AGAIN_MS = 5000, /* an entry may have been lost: propose it again */
};

/* --- When the tasks are due ----------------------------------------------- */

void leader_tasks_on_elected(struct kv *kv, uint64_t last_index)
{
	kv->tasks.elected_index = last_index;
	kv->tasks.last_ms = 0;
	kv->tasks.expiry_ms = 0;
}

/* Until the root exists, the tasks are due at each tick. `now` is no time for the
 * sample, because entries may have been applied since. */
void leader_tasks_tick(struct kv *kv, uint64_t now)
{
	struct leader_tasks *t = &kv->tasks;
	uint64_t gap = kv->has_root ? INTERVAL_MS : 0;
	uint64_t applied = atomic_load(&kv->applied);

	applied_times_add(&t->applied_times, applied, clock_ms());
	if (kv->leading && (now - t->last_ms >= gap || now >= t->expiry_ms)) {
		t->are_due = true;
		t->last_ms = now;
		pthread_cond_signal(&kv->maintenance_wake);
	}
}

/* --- The root and the sessions -------------------------------------------- */

struct live {
	uint64_t ids[KEEPALIVES_SESSIONS];
	raft_id nodes[KEEPALIVES_SESSIONS];
	size_t count;
	bool too_many;
};

static bool add_live(void *context, const struct session *s)
{
	struct live *live = context;

	if (live->count == KEEPALIVES_SESSIONS) {
		live->too_many = true;
		return false;
	}
	live->nodes[live->count] = s->owner.incarnation;
	live->ids[live->count++] = s->id;
	return true;
}

/* Propose the root if it is missing. Return whether it exists. */
static bool propose_root(struct kv *kv, uint64_t now)
{
	CLEANUP(buffer_deinit) struct buffer operation = {};
	bool has_root;
	bool due;

	pthread_mutex_lock(&kv->lock);
	has_root = kv->has_root;
	due = !has_root && (kv->tasks.root_proposed_ms == 0 ||
			    now - kv->tasks.root_proposed_ms >= AGAIN_MS);
	kv->tasks.root_proposed_ms = due ? now : kv->tasks.root_proposed_ms;
	pthread_mutex_unlock(&kv->lock);
	if (due) {
		kv->machine.init_root(kv->machine.context, &operation);
		pthread_mutex_lock(&kv->lock);
		kv_route_push(kv, command_init_root(buffer_bytes(&operation)));
		pthread_mutex_unlock(&kv->lock);
		node_wake(kv->node);
	}
	return has_root;
}

/* Return after how much silence a session is ended. Its node has given it up
 * after 80 % of the session time (client_session_is_renewed()). The last 15 %
 * are left for an election, so that the locks of a dead leader are free in time
 * as well. */
static uint64_t silence_ms_max(const struct kv *kv)
{
	return (uint64_t)kv->session_ms * 85 / 100;
}

/* Propose the end of each session that has been silent for too long. Lock
 * held. */
static void expire_sessions(struct kv *kv, const struct live *live,
			    uint64_t now, bool *wake)
{
	kv->tasks.expiry_ms = UINT64_MAX;
	keepalives_keep(&kv->keepalives, live->ids, live->count);
	for (size_t i = 0; i < live->count; i++) {
		struct keepalives_entry *e =
			keepalives_find(&kv->keepalives, live->ids[i], now);
		uint64_t expiry_ms;

		if (live->ids[i] == kv->proposals.session) {
			continue; /* this node's own session is alive */
		}
		CHECK(e != nullptr); /* there are at most KEEPALIVES_SESSIONS */
		e->owner = live->nodes[i];
		expiry_ms = silence_ms_max(kv) +
			    MAX(MAX(e->heard_ms, e->awaited_ms), e->since_ms);
		if (now < expiry_ms && expiry_ms < kv->tasks.expiry_ms) {
			kv->tasks.expiry_ms = expiry_ms;
		}
		if (now >= expiry_ms &&
		    (e->ended_ms == 0 || now - e->ended_ms >= AGAIN_MS)) {
			e->ended_ms = now;
			kv_route_push(kv, command_end(e->session));
			*wake = true;
			log_info("a session timed out: ending it "
				 "session=%" PRIu64,
				 e->session);
		}
	}
}

/* --- Garbage collection --------------------------------------------------- */

/* A node that needs a snapshot opens sessions but does not learn of them, so it
 * sends no usage report. To wait for one would stop gc() until the snapshot has
 * arrived, which may itself wait for gc() (eraser.h, EZ2). This leader knows how
 * far a node has got only with the entries of its own term. Lock held. */
static bool is_unknown_to_node(const struct kv *kv,
			       const struct node_status *status,
			       uint64_t session, raft_id node)
{
	for (size_t i = 0; i < status->member_count; i++) {
		const struct node_member *m = &status->members[i];

		if (m->id == node) {
			return session > kv->tasks.elected_index &&
			       m->match < session &&
			       m->match + 1 < status->raft.first;
		}
	}
	return false;
}

/* A node that does not reach its opening holds gc() up only as long as a silent one. */
static bool is_long_awaited(const struct kv *kv,
			    const struct keepalives_entry *e)
{
	return e->awaited_ms >= e->since_ms + silence_ms_max(kv);
}

/* Drop the sessions that do not count. Return whether all others have sent a
 * keep-alive. Lock held. */
static bool keep_heard(struct kv *kv, const struct node_status *status,
		       struct live *live, uint64_t now)
{
	size_t count = 0;

	for (size_t i = 0; i < live->count; i++) {
		uint64_t id = live->ids[i];
		const struct keepalives_entry *e =
			keepalives_find(&kv->keepalives, id, now);

		if (id == kv->proposals.session || e->heard_ms > 0) {
			live->nodes[count] = live->nodes[i];
			live->ids[count++] = id;
		} else if (!is_long_awaited(kv, e) &&
			   !is_unknown_to_node(kv, status, id,
					       live->nodes[i])) {
			return false;
		}
	}
	live->count = count;
	return true;
}

/* Return the last complete report of a live session. Lock held. */
static const struct report *report_of(const struct kv *kv, uint64_t session)
{
	return session == kv->proposals.session
		       ? &kv->usage.report
		       : keepalives_report(&kv->keepalives, session);
}

/* Return the index that all reports have reached. Lock held. */
static uint64_t lowest_report(const struct kv *kv, const struct live *live)
{
	uint64_t lowest = kv->usage.report.index;

	for (size_t i = 0; i < live->count; i++) {
		uint64_t index = report_of(kv, live->ids[i])->index;

		lowest = index < lowest ? index : lowest;
	}
	return lowest;
}

struct gc_run {
	struct kv_gc gc;
	struct kv *kv;
	const struct live *live;
};

/* Reports are replaced while gc() runs, and an index can fall: a message may be
 * late, or the keep-alives may have been reset. Such a report says nothing
 * about the objects that were deleted after its index. */
static bool on_held(const struct kv_gc *t, uint64_t id)
{
	const struct gc_run *run = CONTAINER_OF(t, const struct gc_run, gc);
	struct kv *kv = run->kv;
	bool held = usage_scan_is_held(&kv->usage, id);

	pthread_mutex_lock(&kv->lock);
	held = held || report_has(&kv->usage.report, id) ||
	       lowest_report(kv, run->live) < t->applied_everywhere;
	for (size_t i = 0; i < run->live->count && !held; i++) {
		held = report_has(report_of(kv, run->live->ids[i]), id);
	}
	pthread_mutex_unlock(&kv->lock);
	return held;
}

static void propose(struct kv *kv, struct bytes operation)
{
	(void)kv_propose(kv, operation, clock_ms() + kv->timeout_ms, nullptr,
			 nullptr);
}

static void on_propose(const struct kv_gc *t, struct bytes operation)
{
	propose(CONTAINER_OF(t, const struct gc_run, gc)->kv, operation);
}

/* Is a disk nearly full, by what the members have last reported? */
static bool is_any_disk_low(struct kv *kv)
{
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);
	bool is_low;

	node_status(kv->node, status);
	pthread_mutex_lock(&kv->lock);
	is_low = kv->space.is_low;
	for (size_t i = 0; i < status->member_count; i++) {
		raft_id id = status->members[i].id;
		const struct keepalives_entry *report =
			keepalives_last_report(&kv->keepalives, id);

		is_low = is_low || (id != status->raft.self &&
				    report != nullptr && report->low);
	}
	pthread_mutex_unlock(&kv->lock);
	return is_low;
}

/* --- The machine's timers ------------------------------------------------- */

static_assert((int)KV_TIMERS_WAIT_MS_MAX <= (int)APPLIED_TIMES_SPAN_MS,
	      "the samples reach back far enough");

struct timers_run {
	struct kv_timers timers;
	struct kv *kv;
};

static bool on_has_passed(struct kv_timers *t, uint64_t index, uint64_t wait_ms)
{
	struct kv *kv = CONTAINER_OF(t, struct timers_run, timers)->kv;
	struct leader_tasks *tasks = &kv->tasks;
	uint64_t due_ms;
	bool has_passed;

	pthread_mutex_lock(&kv->lock);
	due_ms = applied_times_find(&tasks->applied_times, index);
	if (due_ms == UINT64_MAX) {
		due_ms = clock_ms(); /* the next tick takes the sample */
	}
	due_ms += wait_ms;
	has_passed = clock_ms() >= due_ms;
	if (!has_passed && due_ms < tasks->expiry_ms) {
		tasks->expiry_ms = due_ms;
	}
	pthread_mutex_unlock(&kv->lock);
	return has_passed;
}

static void on_timer_propose(struct kv_timers *t, struct bytes operation)
{
	propose(CONTAINER_OF(t, struct timers_run, timers)->kv, operation);
}

static void run_timers(struct kv *kv)
{
	struct timers_run run = {
		.timers = {.reader = &kv->store->reader,
			   .has_passed = on_has_passed,
			   .propose = on_timer_propose},
		.kv = kv,
	};

	if (kv->machine.timers != nullptr) {
		kv->machine.timers(kv->machine.context, &run.timers);
	}
}

/* --- One round ------------------------------------------------------------ */

/* Is this node a leader that a majority follows, with the newest state? A
 * leader lease is too strict a test: after an attempted leadership transfer a
 * leader has none for the rest of its term. It does no harm if the answer is
 * outdated, because all tasks go through the log, and a former leader cannot
 * append to it. */
static bool leads_newest(struct kv *kv)
{
	struct node_status *status;
	bool newest;

	if (!kv_leads_quorum(kv)) {
		return false;
	}
	status = mem_alloc(sizeof *status);
	node_status(kv->node, status);
	newest = atomic_load(&kv->applied) >= status->raft.commit;
	mem_free(status);
	return newest;
}

void leader_tasks_run(struct kv *kv)
{
	struct live live = {.count = 0};
	uint64_t now = clock_ms();
	struct gc_run run = {
		.gc = {.reader = &kv->store->reader,
		       .held = on_held,
		       .propose = on_propose},
		.kv = kv,
		.live = &live,
	};
	struct node_status *status;
	bool wake = false;
	bool all = false;
	int rc;

	if (!leads_newest(kv)) {
		return;
	}
	if (!kv_serves_level(kv) || !propose_root(kv, now)) {
		return;
	}
	rc = session_each(&kv->store->reader, add_live, &live);
	if (rc != 0) {
		kv_damaged(kv, rc,
			   "the state database is damaged: its sessions do not "
			   "read");
		log_error("the sessions cannot be read: %s", status_text(rc));
		return;
	}
	status = mem_alloc(sizeof *status);
	node_status(kv->node, status);
	pthread_mutex_lock(&kv->lock);
	if (kv->leading && kv->proposals.usable) {
		expire_sessions(kv, &live, now, &wake);
		all = !live.too_many && keep_heard(kv, status, &live, now);
	}
	run.gc.applied_everywhere = lowest_report(kv, &live);
	pthread_mutex_unlock(&kv->lock);
	mem_free(status);
	if (wake) {
		node_wake(kv->node);
	}
	run_timers(kv);
	if (all) {
		run.gc.now_ns = kv_cluster_time_ns(kv);
		run.gc.is_disk_low = is_any_disk_low(kv);
		run.gc.is_disk_tight = node_space_tight(kv->node);
		kv->machine.gc(kv->machine.context, &run.gc);
	}
}
