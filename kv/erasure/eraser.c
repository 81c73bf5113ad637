/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/erasure/eraser.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics/metric.h"
#include "base/thread.h"
#include "base/wait.h"
#include "kv/kv_internal.h"
#include "kv/store/swappable_store.h"

/* --- What the state asks for ---------------------------------------------- */

static void take_forgotten(struct kv *kv)
{
	const struct kv_forgotten *next = &kv->applier.forgotten;
	struct eraser *e = &kv->eraser;
	bool is_due;

	pthread_mutex_lock(&kv->lock);
	if (e->forgotten.freed == e->forgotten.requested ||
	    e->forgotten.freed < next->freed) {
		e->freeing_ms = clock_ms();
	}
	e->forgotten = *next;
	is_due = next->freed > e->erased;
	if (is_due) {
		pthread_cond_signal(&kv->maintenance_wake);
		pthread_cond_broadcast(&e->wake);
	}
	pthread_mutex_unlock(&kv->lock);
	node_withhold(kv->node, next->requested);
	if (is_due) {
		node_erase(kv->node, next->freed);
	}
}

void eraser_on_opened(struct kv *kv)
{
	struct eraser *e = &kv->eraser;

	e->erased = kv->state_file.erased;
	e->tables.requested = e->erased;
	e->tables.freed = e->erased;
	e->has_damaged = e->erased > 0 && directory_has(kv->data, "damaged");
	eraser_on_applied(kv);
}

void eraser_on_applied(struct kv *kv)
{
	if (memcmp(&kv->applier.forgotten, &kv->eraser.forgotten,
		   sizeof kv->eraser.forgotten) != 0) {
		take_forgotten(kv);
	}
}

/* Nothing is known about the tables of a snapshot, so they are rewritten if anything was ever
 * forgotten (EZ4). */
void eraser_on_installed(struct kv *kv)
{
	pthread_mutex_lock(&kv->lock);
	kv->eraser.installs++;
	kv->eraser.tables = (struct kv_forgotten){};
	kv->eraser.erased = 0;
	pthread_mutex_unlock(&kv->lock);
	take_forgotten(kv);
}

struct kv_forgotten kv_forgotten(struct kv *kv)
{
	struct kv_forgotten forgotten;

	pthread_mutex_lock(&kv->lock);
	forgotten = kv->eraser.forgotten;
	pthread_mutex_unlock(&kv->lock);
	return forgotten;
}

/* --- A pass over the tables ----------------------------------------------- */

struct pass {
	struct kv *kv;
	uint64_t installs;
	uint64_t step_ms; /* when the last step began */
};

/* Lock held. */
static bool needs_pass(const struct eraser *e)
{
	return e->tables.freed < e->forgotten.freed ||
	       e->tables.requested < e->demanded;
}

/* Lock held. */
static bool has_failed(const struct eraser *e)
{
	return e->pass.phase == KV_ERASURE_NO_SPACE ||
	       e->pass.phase == KV_ERASURE_FAILED;
}

/* The disk is left to the log for as long as the last step took, unless a copy
 * waits. Lock held. */
static uint64_t rest_ms(const struct pass *p, const struct store_erasure *step)
{
	uint64_t now = clock_ms();

	if (step->phase != STORE_ERASE_TABLES) {
		return ERASER_LOOK_MS;
	}
	return kv_elapsed(p->kv->eraser.asked_ms, now) < ERASER_REST_MS
		       ? 0
		       : MIN(now - p->step_ms, ERASER_REST_MS);
}

static bool pace(void *context, const struct store_erasure *step)
{
	struct pass *p = context;
	struct kv *kv = p->kv;
	struct eraser *e = &kv->eraser;
	bool is_working = step->phase == STORE_ERASE_TABLES;
	bool goes_on;

	if (step->phase == STORE_ERASE_VIEWS) {
		kv_verify_cancel(kv); /* its view may stay for minutes */
	}
	pthread_mutex_lock(&kv->lock);
	e->pass.phase = is_working ? KV_ERASURE_TABLES : KV_ERASURE_VIEWS;
	e->pass.done_bytes = step->done_bytes;
	e->pass.total_bytes = step->total_bytes;
	e->pass.activity += is_working ? 1 : 0;
	if (!kv->stopping) {
		wait_at_most(&e->wake, &kv->lock, rest_ms(p, step));
	}
	goes_on = !kv->stopping && e->installs == p->installs;
	pthread_mutex_unlock(&kv->lock);
	p->step_ms = clock_ms();
	return goes_on;
}

/* Lock held, but released meanwhile. */
static void run_pass(struct kv *kv)
{
	struct eraser *e = &kv->eraser;
	struct pass p = {kv, e->installs, clock_ms()};
	struct kv_forgotten covered = e->forgotten;
	bool has_failed_before = has_failed(e);
	int rc;

	pthread_mutex_unlock(&kv->lock);
	rc = kv->store->ops->erase(kv->store, pace, &p);
	if (rc != 0 && rc != STATUS_ENDED && !has_failed_before) {
		log_warn("forgotten content is not erased from the state "
			 "database yet, so backups fail and snapshots wait: %s",
			 status_text(rc));
	}
	pthread_mutex_lock(&kv->lock);
	e->pass.phase = KV_ERASURE_UNKNOWN;
	if (rc == 0 && e->installs == p.installs) {
		e->tables = covered;
	} else if (rc != 0 && rc != STATUS_ENDED) {
		e->pass.phase = rc == STATUS_NO_SPACE ? KV_ERASURE_NO_SPACE
						      : KV_ERASURE_FAILED;
		e->retry_ms = clock_ms() + ERASER_RETRY_MS;
	}
	pthread_cond_broadcast(&e->wake);
}

/* --- The result ----------------------------------------------------------- */

/* Return up to which index no file of this node has forgotten content. The
 * checkpoint of a backup has the tables of the time when it began. */
static uint64_t find_erased(struct kv *kv)
{
	const struct eraser *e = &kv->eraser;
	uint64_t index = node_erased(kv->node);

	pthread_mutex_lock(&kv->lock);
	index = MIN(index, e->tables.freed);
	index = kv->backup.is_running ? MIN(index, e->backup_erased) : index;
	pthread_mutex_unlock(&kv->lock);
	return swappable_has_replaced(kv->store) ? 0 : index;
}

static void announce(struct kv *kv, uint64_t index)
{
	bool has = directory_has(kv->data, "damaged");

	log_info("forgotten content is erased index=%" PRIu64, index);
	if (has) {
		log_warn("%s/damaged may still have forgotten content: remove "
			 "it unless you need it",
			 kv->data);
	}
	pthread_mutex_lock(&kv->lock);
	kv->eraser.has_damaged = has;
	kv->eraser.erased = index;
	pthread_mutex_unlock(&kv->lock);
}

/* state_file_lock keeps a snapshot from being installed meanwhile. If the file
 * cannot be saved now, the next flush saves it. Until then a restart would only
 * repeat the work. */
static void record_erased(struct kv *kv)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	uint64_t index;

	pthread_mutex_lock(&kv->state_file_lock);
	index = find_erased(kv);
	if (index > kv->state_file.erased) {
		kv->state_file.erased = index;
		if (state_file_save(kv->directory, kv->data, &kv->state_file,
				    &problem) != 0) {
			log_warn("%s", buffer_text(&problem));
		}
		announce(kv, index);
	}
	pthread_mutex_unlock(&kv->state_file_lock);
}

/* --- The thread ----------------------------------------------------------- */

/* Lock held. */
static bool has_work(const struct eraser *e)
{
	return needs_pass(e) || e->erased < e->tables.freed;
}

static void *run(void *context)
{
	struct kv *kv = context;
	struct eraser *e = &kv->eraser;

	pthread_mutex_lock(&kv->lock);
	while (!kv->stopping) {
		if (needs_pass(e) && clock_ms() >= e->retry_ms) {
			run_pass(kv);
		} else if (has_work(e)) {
			wait_at_most(&e->wake, &kv->lock, ERASER_LOOK_MS);
		} else {
			pthread_cond_wait(&e->wake, &kv->lock);
		}
		if (e->erased < e->tables.freed) {
			pthread_mutex_unlock(&kv->lock);
			record_erased(kv);
			pthread_mutex_lock(&kv->lock);
		}
	}
	pthread_mutex_unlock(&kv->lock);
	return nullptr;
}

void eraser_watch(struct kv *kv)
{
	struct eraser *e = &kv->eraser;
	bool is_due;

	pthread_mutex_lock(&kv->lock);
	is_due = !e->has_thread && has_work(e);
	pthread_mutex_unlock(&kv->lock);
	if (is_due) { /* a failure is tried again at the next call */
		e->has_thread = thread_try_start(&e->thread, "raftfs-erase",
						 run, kv) == 0;
	}
}

void eraser_join(struct kv *kv)
{
	if (kv->eraser.has_thread) {
		pthread_join(kv->eraser.thread, nullptr);
	}
}

void eraser_on_flush(void *context)
{
	flusher_request(context);
}

/* --- Snapshots and backups ------------------------------------------------ */

/* EZ3. Lock held. */
static bool is_overdue(const struct kv *kv, uint64_t now)
{
	uint64_t since_ms = kv->eraser.freeing_ms;

	return kv_elapsed(since_ms, now) >=
		       kv->session_ms + LIMIT_ORPHAN_MS + ERASER_FREEING_MS ||
	       kv_elapsed(MAX(since_ms, kv->barriers.heard_ms), now) >=
		       ERASER_NO_LEADER_MS;
}

/* Lock held. */
static bool may_copy(struct kv *kv, uint64_t index)
{
	struct eraser *e = &kv->eraser;

	if (e->tables.freed >= index) {
		return true;
	}
	e->asked_ms = clock_ms();
	if (e->forgotten.freed >= index || !is_overdue(kv, e->asked_ms)) {
		return false;
	}
	if (e->demanded < index) {
		e->demanded = index;
		pthread_cond_broadcast(&e->wake);
	}
	return e->tables.requested >= index;
}

/* Say why a copy that may_copy() has allowed has forgotten content; nullptr: it has
 * none. Lock held. */
static const char *warning_of(const struct eraser *e, uint64_t index)
{
	if (e->tables.freed < index) {
		return "may have the content of a forgotten file, because no "
		       "leader has freed that in time";
	}
	if (e->tables.kept_count > 0 || e->forgotten.kept_count > 0) {
		return "may have the content of a forgotten file that is still "
		       "open";
	}
	return nullptr;
}

bool eraser_may_snapshot(void *context, uint64_t index, uint64_t *erased)
{
	struct kv *kv = context;
	const char *warning;
	bool is_first;
	bool may;

	pthread_mutex_lock(&kv->lock);
	is_first =
		kv_elapsed(kv->eraser.asked_ms, clock_ms()) >= ERASER_REST_MS;
	may = may_copy(kv, index);
	warning = warning_of(&kv->eraser, index);
	*erased = kv->eraser.tables.freed;
	pthread_mutex_unlock(&kv->lock);
	if (!may && is_first) {
		log_info("a snapshot waits until forgotten content is erased");
	}
	if (may && warning != nullptr) {
		log_warn("the next snapshot %s; its receiver erases it later",
			 warning);
	}
	return may;
}

int eraser_await_backup(struct kv *kv, const atomic_bool *is_canceled,
			struct buffer *text)
{
	struct eraser *e = &kv->eraser;
	uint64_t index;
	int rc = 0;

	pthread_mutex_lock(&kv->lock);
	index = e->forgotten.requested;
	while (rc == 0 && !may_copy(kv, index)) {
		if (atomic_load(is_canceled)) {
			rc = STATUS_INTERRUPTED;
		} else if (has_failed(e)) {
			rc = e->pass.phase == KV_ERASURE_NO_SPACE
				     ? STATUS_NO_SPACE
				     : STATUS_IO;
		} else {
			wait_at_most(&e->wake, &kv->lock, ERASER_LOOK_MS);
		}
	}
	e->backup_erased = e->tables.freed;
	e->backup_warning = warning_of(e, index);
	pthread_mutex_unlock(&kv->lock);
	if (rc != 0) {
		buffer_printf(text,
			      "nothing was saved, because this node has not "
			      "erased forgotten content yet: %s",
			      status_text(rc));
	}
	return rc;
}

const char *kv_erasure_backup_warning(struct kv *kv)
{
	const char *warning;

	pthread_mutex_lock(&kv->lock);
	warning = kv->eraser.backup_warning;
	pthread_mutex_unlock(&kv->lock);
	return warning;
}

/* --- Reports -------------------------------------------------------------- */

/* Lock held. */
static enum kv_erasure_phase phase_of(const struct kv *kv, uint64_t index)
{
	const struct eraser *e = &kv->eraser;

	if (e->erased >= index) {
		return KV_ERASURE_DONE;
	}
	if (e->forgotten.requested < index) {
		return KV_ERASURE_BEHIND;
	}
	if (e->forgotten.freed < index) {
		return is_overdue(kv, clock_ms()) ? KV_ERASURE_OVERDUE
						  : KV_ERASURE_FREEING;
	}
	if (e->tables.freed < index) {
		return e->pass.phase != KV_ERASURE_UNKNOWN ? e->pass.phase
							   : KV_ERASURE_TABLES;
	}
	return kv->backup.is_running && e->backup_erased < index
		       ? KV_ERASURE_BACKUP
		       : KV_ERASURE_LOG;
}

struct kv_erasure_report eraser_report(struct kv *kv, uint64_t index)
{
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);
	struct kv_erasure_report r;

	node_status(kv->node, status);
	pthread_mutex_lock(&kv->lock);
	r = kv->eraser.pass;
	r.phase = phase_of(kv, index);
	r.has_damaged = kv->eraser.has_damaged;
	pthread_mutex_unlock(&kv->lock);
	r.done_bytes = r.phase >= KV_ERASURE_LOG     ? r.total_bytes
		       : r.phase >= KV_ERASURE_VIEWS ? r.done_bytes
						     : 0;
	r.activity += status->snapshots.bytes_sent;
	r.activity += status->snapshots.bytes_taken;
	r.activity += process_metrics.backup.done_bytes;
	r.activity += r.phase == KV_ERASURE_BEHIND ? kv_applied(kv) : 0;
	return r;
}

/* Until the request is freed, an object that is kept need not be in use. */
void eraser_status(const struct eraser *e, struct kv_status *status)
{
	const struct kv_forgotten *f = &e->forgotten;

	status->erasure = (struct kv_erasure_status){
		.is_due = e->erased < f->requested,
		.has_failed = has_failed(e),
		.has_damaged = e->has_damaged && status->repaired_s != 0,
		.in_use_count = f->freed == f->requested ? f->kept_count : 0,
	};
}
