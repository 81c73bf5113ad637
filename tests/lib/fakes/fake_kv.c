/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/fakes/fake_kv.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/wait.h"
#include "kv/backup/backup.h"
#include "kv/backup/last_backup.h"
#include "kv/erasure/erasure.h"
#include "kv/members.h"
#include "kv/status/status.h"
#include "kv/status/trace.h"
#include "raft/configuration/level.h"
#include "tests/lib/deadline.h"
#include "tests/lib/fakes/fake_kv_faults.h"
#include "tests/lib/fakes/memstore.h"

enum { POLL_MS = 1 };

/* A proposal, or a barrier that another thread answers. */
struct waiting {
	uint64_t number;
	bool interrupted;
	struct buffer operation;
	uint64_t deadline_ms;
	enum kv_reads reads;
	kv_done done;
	kv_ready ready;
	void *context;
	TAILQ_ENTRY(waiting) link;
};
TAILQ_HEAD(waiting_queue, waiting);

struct kv {
	kv_notified notified; /* the latest watcher */
	void *notified_context;
	struct kv_machine machine;
	struct store *store;
	struct fake_kv_view newest;
	char name[LIMIT_NODE_NAME_BYTES + 1];
	uint32_t timeout_ms;
	uint64_t applied; /* by the apply thread */
	pthread_t apply_thread;
	pthread_t barrier_thread;

	pthread_mutex_t lock; /* guards everything below */
	pthread_cond_t changed;
	struct waiting_queue proposals;
	size_t proposal_count;
	struct waiting_queue barriers;
	uint64_t last_number;
	bool closing;
	char why[128];	       /* of fake_kv_lose_quorum(); "": not called */
	uint64_t cut_since_ms; /* 0: there is a quorum */
	int barrier_status;    /* 0: barriers are not refused */
	int proposal_status;   /* 0: proposals are not refused */
	bool holds_proposals;
	long refs;  /* kv_ref() without its kv_unref() */
	long views; /* open ones */
	long opened_views;
};

static bool exists(const char *variable)
{
	const char *path = getenv(variable);

	return path != nullptr && access(path, F_OK) == 0;
}

/* The lock is held. */
static bool is_cut(struct kv *kv)
{
	if (kv->why[0] == '\0' && !exists("FAKE_KV_CUT")) {
		kv->cut_since_ms = 0;
	} else if (kv->cut_since_ms == 0) {
		kv->cut_since_ms = clock_ms();
	}
	return kv->cut_since_ms != 0;
}

/* Return the new count. */
static long add(struct kv *kv, long *count, long change)
{
	long result;

	pthread_mutex_lock(&kv->lock);
	result = *count += change;
	pthread_mutex_unlock(&kv->lock);
	return result;
}

/* --- Applying ------------------------------------------------------------- */

static void drop_notification(void *, struct bytes)
{
}

static void apply(struct kv *kv, struct bytes operation, struct buffer *result)
{
	struct kv_batch *b =
		kv->store->ops->begin(kv->store, drop_notification, nullptr);
	struct kv_at at = {.index = ++kv->applied,
			   .time_ns = clock_wall_ns(),
			   .level = kv_level(kv),
			   .session = kv_session(kv)};

	CHECK(kv->machine.apply(kv->machine.context, b, &at, operation,
				result) == 0);
	CHECK(kv->store->ops->commit(kv->store, b) == 0);
}

/* Return the status for a proposal that cannot be committed now, or 0 if it
 * keeps waiting. The lock is held. */
static int failure_of(const struct kv *kv, const struct waiting *w, bool holds)
{
	uint64_t now = clock_ms();

	if (kv->closing) {
		return STATUS_ENDED;
	}
	if (w->interrupted) {
		return STATUS_INTERRUPTED;
	}
	if (!holds && (now >= w->deadline_ms ||
		       now - kv->cut_since_ms >= kv->timeout_ms)) {
		return STATUS_TIMED_OUT;
	}
	return 0;
}

/* Return the first proposal that can be answered now, or nullptr. status: 0 if it
 * can be applied. The lock is held. */
static struct waiting *next(struct kv *kv, int *status)
{
	bool holds = kv->holds_proposals || fake_kv_faults()->holds_proposals;
	bool cut = is_cut(kv);
	struct waiting *w;

	fake_kv_faults()->held_count = holds ? (int)kv->proposal_count : 0;
	*status = kv->proposal_status;
	if (*status != 0 || !(cut || kv->closing || holds)) {
		return TAILQ_FIRST(&kv->proposals);
	}
	TAILQ_FOREACH (w, &kv->proposals, link) {
		*status = failure_of(kv, w, holds);
		if (*status != 0) {
			return w;
		}
	}
	return nullptr;
}

static void answer_proposal(struct kv *kv, struct waiting *w, int status)
{
	const char *delay_ms = getenv("FAKE_KV_DELAY_MS");
	struct buffer result = {};

	if (status == 0 && fake_kv_fault_hits(&fake_kv_faults()->proposals)) {
		status = STATUS_NO_SPACE;
	}
	if (status == 0) {
		if (delay_ms != nullptr) {
			usleep(1000 * (useconds_t)atoi(delay_ms));
		}
		apply(kv, buffer_bytes(&w->operation), &result);
	}
	if (w->done != nullptr) {
		w->done(w->context, status, buffer_bytes(&result));
	}
	buffer_deinit(&result);
	buffer_deinit(&w->operation);
	mem_free(w);
}

static void *apply_run(void *context)
{
	struct kv *kv = context;

	pthread_mutex_lock(&kv->lock);
	while (!kv->closing || !TAILQ_EMPTY(&kv->proposals)) {
		int status;
		struct waiting *w = next(kv, &status);

		if (w == nullptr) { /* FAKE_KV_CUT and deadlines need polling */
			wait_at_most(&kv->changed, &kv->lock, POLL_MS);
			continue;
		}
		TAILQ_REMOVE(&kv->proposals, w, link);
		kv->proposal_count--;
		pthread_cond_broadcast(&kv->changed);
		pthread_mutex_unlock(&kv->lock);
		answer_proposal(kv, w, status);
		pthread_mutex_lock(&kv->lock);
	}
	pthread_mutex_unlock(&kv->lock);
	return nullptr;
}

/* --- Barriers ------------------------------------------------------------- */

static void answer_barrier(struct kv *kv, const struct waiting *w)
{
	bool fell_back = false;
	int status;

	pthread_mutex_lock(&kv->lock);
	status = kv->barrier_status;
	if (w->reads != KV_READS_LOCAL &&
	    fake_kv_fault_hits(&fake_kv_faults()->barriers)) {
		status = STATUS_FULL;
	}
	if (status == 0 && w->reads != KV_READS_LOCAL && is_cut(kv)) {
		fell_back = w->reads != KV_READS_STRICT;
		status = fell_back ? 0 : STATUS_NO_QUORUM;
	}
	pthread_mutex_unlock(&kv->lock);
	w->ready(w->context, status, fell_back);
}

static void *barrier_run(void *context)
{
	struct kv *kv = context;

	pthread_mutex_lock(&kv->lock);
	while (!kv->closing || !TAILQ_EMPTY(&kv->barriers)) {
		struct waiting *w = TAILQ_FIRST(&kv->barriers);

		if (w == nullptr) {
			pthread_cond_wait(&kv->changed, &kv->lock);
			continue;
		}
		TAILQ_REMOVE(&kv->barriers, w, link);
		pthread_mutex_unlock(&kv->lock);
		answer_barrier(kv, w);
		mem_free(w);
		pthread_mutex_lock(&kv->lock);
	}
	pthread_mutex_unlock(&kv->lock);
	return nullptr;
}

/* --- What tests control --------------------------------------------------- */

void fake_kv_lose_quorum(struct kv *kv, const char *why)
{
	pthread_mutex_lock(&kv->lock);
	snprintf(kv->why, sizeof kv->why, "%s", why);
	pthread_mutex_unlock(&kv->lock);
}

void fake_kv_refuse_barriers(struct kv *kv, int status)
{
	pthread_mutex_lock(&kv->lock);
	kv->barrier_status = status;
	pthread_mutex_unlock(&kv->lock);
}

void fake_kv_refuse_proposals(struct kv *kv, int status)
{
	pthread_mutex_lock(&kv->lock);
	kv->proposal_status = status;
	pthread_mutex_unlock(&kv->lock);
}

void fake_kv_hold_proposals(struct kv *kv, bool hold)
{
	pthread_mutex_lock(&kv->lock);
	kv->holds_proposals = hold;
	pthread_mutex_unlock(&kv->lock);
}

bool fake_kv_wait_held(struct kv *kv, size_t count)
{
	struct timespec until = wait_until((unsigned)deadline_ms());
	bool held;

	pthread_mutex_lock(&kv->lock);
	while (kv->proposal_count != count &&
	       pthread_cond_timedwait(&kv->changed, &kv->lock, &until) == 0) {
	}
	held = kv->proposal_count == count;
	pthread_mutex_unlock(&kv->lock);
	return held;
}

size_t fake_kv_held_count(struct kv *kv)
{
	size_t count;

	pthread_mutex_lock(&kv->lock);
	count = kv->proposal_count;
	pthread_mutex_unlock(&kv->lock);
	return count;
}

void fake_kv_answer_held(struct kv *kv, bool is_newest, int status)
{
	struct waiting *w;

	pthread_mutex_lock(&kv->lock);
	w = is_newest ? TAILQ_LAST(&kv->proposals, waiting_queue)
		      : TAILQ_FIRST(&kv->proposals);
	CHECK(kv->holds_proposals && w != nullptr);
	TAILQ_REMOVE(&kv->proposals, w, link);
	kv->proposal_count--;
	pthread_mutex_unlock(&kv->lock);
	answer_proposal(kv, w, status);
}

long fake_kv_views(struct kv *kv)
{
	return add(kv, &kv->views, 0);
}

long fake_kv_opened_views(struct kv *kv)
{
	return add(kv, &kv->opened_views, 0);
}

/* --- kv.h: opening and closing -------------------------------------------- */

static void make_first_state(struct kv *kv)
{
	struct buffer init_root = {};
	struct buffer result = {};

	kv->machine.init_root(kv->machine.context, &init_root);
	apply(kv, buffer_bytes(&init_root), &result);
	buffer_deinit(&init_root);
	buffer_deinit(&result);
}

int kv_open(const struct kv_config *config, struct kv **out, struct buffer *)
{
	struct kv *kv = mem_zalloc(sizeof *kv);

	(void)mkdir(config->data, 0700); /* for the control socket */
	kv->machine = *config->machine;
	kv->store = memstore_open(nullptr);
	kv->newest = fake_kv_view_of(&kv->store->reader);
	kv->timeout_ms = config->timeout_ms;
	snprintf(kv->name, sizeof kv->name, "%s", config->name);
	pthread_mutex_init(&kv->lock, nullptr);
	wait_init(&kv->changed);
	TAILQ_INIT(&kv->proposals);
	TAILQ_INIT(&kv->barriers);
	if (getenv("FAKE_KV_UNBORN") == nullptr) {
		make_first_state(kv);
	}
	CHECK(pthread_create(&kv->apply_thread, nullptr, apply_run, kv) == 0);
	CHECK(pthread_create(&kv->barrier_thread, nullptr, barrier_run, kv) ==
	      0);
	*out = kv;
	return 0;
}

void kv_close(struct kv *kv)
{
	pthread_mutex_lock(&kv->lock);
	kv->closing = true;
	pthread_cond_broadcast(&kv->changed);
	CHECK(kv->refs == 0 && kv->views == 0); /* all were given back */
	pthread_mutex_unlock(&kv->lock);
	pthread_join(kv->apply_thread, nullptr);
	pthread_join(kv->barrier_thread, nullptr);
	kv->store->ops->close(kv->store);
	pthread_mutex_destroy(&kv->lock);
	pthread_cond_destroy(&kv->changed);
	mem_free(kv);
}

int kv_restore(const struct kv_config *, const char *file,
	       struct kv_backup_info *, struct buffer *problem)
{
	buffer_printf(problem, "no %s here", file);
	return STATUS_NOT_FOUND;
}

int kv_recover(const struct kv_config *config, struct kv_survivor *, bool,
	       struct buffer *problem)
{
	buffer_printf(problem, "nothing in %s to recover", config->data);
	return STATUS_NOT_FOUND;
}

/* --- kv.h: changing and reading ------------------------------------------- */

/* Give `now` a number and put a copy of it into a queue, with the buffer that
 * it owns. The lock is held. */
static uint64_t enqueue(struct kv *kv, struct waiting_queue *queue,
			const struct waiting *now)
{
	struct waiting *w = mem_copy(now, sizeof *now);

	w->number = ++kv->last_number;
	TAILQ_INSERT_TAIL(queue, w, link);
	pthread_cond_broadcast(&kv->changed);
	return w->number;
}

uint64_t kv_propose(struct kv *kv, struct bytes operation, uint64_t deadline_ms,
		    kv_done done, void *context)
{
	struct waiting now = {
		.deadline_ms = deadline_ms, .done = done, .context = context};
	uint64_t number;

	buffer_append_bytes(&now.operation, operation);
	pthread_mutex_lock(&kv->lock);
	kv->proposal_count++;
	number = enqueue(kv, &kv->proposals, &now);
	pthread_mutex_unlock(&kv->lock);
	return number;
}

void kv_interrupt(struct kv *kv, uint64_t number)
{
	struct waiting *w;

	pthread_mutex_lock(&kv->lock);
	TAILQ_FOREACH (w, &kv->proposals, link) {
		w->interrupted = w->interrupted || w->number == number;
	}
	pthread_mutex_unlock(&kv->lock);
}

uint64_t kv_barrier(struct kv *kv, enum kv_reads reads, kv_ready ready,
		    void *context)
{
	struct waiting now = {
		.reads = reads, .ready = ready, .context = context};
	uint64_t number;

	if (getenv("FAKE_KV_ASYNC") == nullptr || reads == KV_READS_LOCAL) {
		answer_barrier(kv, &now);
		return 0;
	}
	pthread_mutex_lock(&kv->lock);
	number = enqueue(kv, &kv->barriers, &now);
	pthread_mutex_unlock(&kv->lock);
	return number;
}

/* This node never lags. */
uint64_t kv_barrier_for_keys(struct kv *kv, enum kv_reads reads, kv_ready ready,
			     void *context)
{
	return kv_barrier(kv, reads, ready, context);
}

bool kv_is_unchanged(struct kv *kv, const struct kv_cache_keys *cache_keys,
		     uint64_t since)
{
	return kv_is_fresh(kv, cache_keys, since);
}

void kv_barrier_interrupt(struct kv *kv, uint64_t)
{
	(void)kv; /* every barrier is answered soon */
}

bool kv_has_diverged(struct kv *)
{
	return false;
}

uint32_t kv_level(struct kv *)
{
	return LEVEL_NEWEST;
}

bool kv_serves_level(struct kv *)
{
	return true;
}

uint64_t kv_session(struct kv *)
{
	return 1;
}

bool kv_session_is_confirmed(struct kv *kv, uint64_t session)
{
	return session == kv_session(kv);
}

bool kv_session_has_ended(struct kv *, uint64_t)
{
	return false;
}

struct kv_reader *kv_newest(struct kv *kv)
{
	return &kv->newest.view.reader;
}

struct kv_view *kv_view_open(struct kv *kv)
{
	struct fake_kv_view *outer = mem_alloc(sizeof *outer);

	add(kv, &kv->views, 1);
	add(kv, &kv->opened_views, 1);
	*outer = fake_kv_view_of(&kv->store->ops->view(kv->store)->reader);
	return &outer->view;
}

void kv_view_close(struct kv *kv, struct kv_view *view)
{
	struct fake_kv_view *outer =
		CONTAINER_OF(view, struct fake_kv_view, view);

	kv->store->ops->view_close(
		kv->store, CONTAINER_OF(outer->inner, struct kv_view, reader));
	mem_free(outer);
	add(kv, &kv->views, -1);
}

/* --- kv.h: there is never a read lease ------------------------------------ */

uint64_t kv_applied(struct kv *)
{
	return 0;
}

uint64_t kv_newest_index(struct kv *kv)
{
	return kv_applied(kv);
}

uint64_t kv_read_lease(struct kv *, const struct kv_cache_keys *, uint64_t)
{
	return 0;
}

bool kv_is_fresh(struct kv *kv, const struct kv_cache_keys *cache_keys,
		 uint64_t since)
{
	return kv_read_lease(kv, cache_keys, since) != 0;
}

void kv_set_cache(struct kv *, const struct kv_cache *)
{
}

/* --- kv.h: everything else ------------------------------------------------ */

/* No other node changes anything, so only fake_kv_notify() calls a watcher. */
void kv_watch(struct kv *kv, kv_notified notified, void *context)
{
	kv->notified = notified;
	kv->notified_context = context;
}

void kv_unwatch(struct kv *kv, kv_notified, void *)
{
	kv->notified = nullptr;
}

void fake_kv_notify(struct kv *kv)
{
	kv->notified(kv->notified_context, 0, bytes_of("", 0));
}

void kv_ref(struct kv *kv, uint64_t)
{
	add(kv, &kv->refs, 1);
}

void kv_unref(struct kv *kv, uint64_t)
{
	add(kv, &kv->refs, -1);
}

/* Below /x there is no space. */
void kv_backup(struct kv *, const char *path, kv_saved saved, void *context)
{
	saved(context, path[1] == 'x' ? STATUS_NO_SPACE : 0, path);
}

void kv_backup_stream(struct kv *, kv_backup_take take, kv_saved saved,
		      void *context)
{
	saved(context,
	      take(context, bytes_of_text("backup")) ? 0 : STATUS_INTERRUPTED,
	      "saved");
}

/* Nothing is ever forgotten, and no member answers a poll. */
const char *kv_erasure_backup_warning(struct kv *)
{
	return nullptr;
}

struct kv_forgotten kv_forgotten(struct kv *)
{
	return (struct kv_forgotten){};
}

void kv_erasure_poll(struct kv *, struct kv_erasure *,
		     void (*done)(void *context), void *context)
{
	done(context);
}

void kv_erasure_interrupt(struct kv *, struct kv_erasure *)
{
}

bool kv_erasure_is_silent(const struct kv_erasure_member *, uint64_t)
{
	return true;
}

bool kv_erasure_is_working(const struct kv_erasure_member *, uint64_t)
{
	return false;
}

void kv_last_backup_record(struct kv *)
{
}

void kv_backup_damaged(struct kv *)
{
}

void kv_backup_interrupt(struct kv *, const void *)
{
}

/* A removal is refused, and so is any change while proposals are. */
uint64_t kv_change(struct kv *kv, const struct member_change *change,
		   kv_changed changed, void *context)
{
	int status;

	pthread_mutex_lock(&kv->lock);
	status = kv->proposal_status;
	pthread_mutex_unlock(&kv->lock);
	if (status != 0) {
		changed(context, status, "", nullptr);
	} else if (change->kind == MEMBER_REMOVE) {
		changed(context, STATUS_INVALID, "n1 is the only voter",
			nullptr);
	} else {
		changed(context, 0, change->name ? change->name : "", nullptr);
	}
	return 1;
}

int kv_confirm_move(struct kv *)
{
	return STATUS_NOT_FOUND;
}

void kv_change_interrupt(struct kv *, uint64_t)
{
}

void kv_defer_level(struct kv *, bool)
{
}

/* There are no members to trace. */
void kv_trace_start(struct kv *, struct kv_trace *, kv_traced done,
		    void *context)
{
	done(context);
}

void kv_trace_collect(struct kv *kv, struct kv_trace *trace, kv_traced done,
		      void *context)
{
	kv_trace_start(kv, trace, done, context);
}

void kv_trace_interrupt(struct kv *, const struct kv_trace *)
{
}

void kv_status(struct kv *kv, struct kv_status *status)
{
	*status = (struct kv_status){.node.founded = true,
				     .cluster = "fake",
				     .node.led = 1,
				     .node.raft.role = RAFT_LEADER};
	pthread_mutex_lock(&kv->lock);
	status->quorum = !is_cut(kv);
	if (!status->quorum) {
		snprintf(status->why, sizeof status->why, "%s",
			 kv->why[0] ? kv->why : "no quorum: the test cut it");
	}
	pthread_mutex_unlock(&kv->lock);
	status->session = exists("FAKE_KV_NO_SESSION") ? 0 : 1;
	snprintf(status->name, sizeof status->name, "%s", kv->name);
	snprintf(status->leader, sizeof status->leader, "%s",
		 status->quorum ? kv->name : "");
}
