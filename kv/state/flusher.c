/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/state/flusher.h"

#include "base/log.h"
#include "kv/kv_internal.h"
#include "kv/state/damaged_state.h"
#include "kv/state/members_check.h"

/* --- What is not durable yet ---------------------------------------------- */

void flusher_on_opened(struct kv *kv)
{
	struct flusher *f = &kv->flusher;

	f->dirty = kv->applier.applied;
	if (f->dirty.index > kv->state_file.index) {
		f->dirty_entries = f->dirty.index - kv->state_file.index;
		f->dirty_ms = clock_ms();
	}
}

static bool has_too_much(const struct flusher *f)
{
	return f->dirty_bytes >= FLUSHER_BYTES ||
	       f->dirty_entries >= f->entries_max;
}

void flusher_on_applied(struct kv *kv, uint64_t bytes, size_t count)
{
	struct flusher *f = &kv->flusher;

	if (f->dirty_entries == 0) {
		f->dirty_ms = clock_ms();
	}
	f->dirty = kv->applier.applied;
	f->dirty_bytes += bytes;
	f->dirty_entries += count;
	f->dirty_removed += kv->applier.removed;
	if (has_too_much(f)) {
		pthread_cond_signal(&kv->maintenance_wake);
	}
}

void flusher_on_installed(struct kv *kv)
{
	struct flusher *f = &kv->flusher;

	f->dirty = kv->applier.applied;
	f->dirty_bytes = 0;
	f->dirty_entries = 0;
}

void flusher_request(struct kv *kv)
{
	pthread_mutex_lock(&kv->lock);
	kv->flusher.is_requested = true;
	pthread_cond_signal(&kv->maintenance_wake);
	pthread_mutex_unlock(&kv->lock);
}

/* Return how long applied entries may wait for a flush. That is shorter on a
 * disk that is nearly full, because the log can be cut only after a flush. It
 * is also shorter after many removals, because only a flush frees their space.
 * Lock held. */
static uint64_t delay_ms_max(const struct kv *kv)
{
	uint64_t delay_ms = kv->flusher.delay_ms;

	if (kv->flusher.dirty_removed >= FLUSHER_REMOVED &&
	    delay_ms > FLUSHER_REMOVED_MS) {
		delay_ms = FLUSHER_REMOVED_MS;
	}
	if (kv->space.is_low && delay_ms > FLUSHER_LOW_MS) {
		delay_ms = FLUSHER_LOW_MS;
	}
	return delay_ms;
}

bool flusher_is_due(const struct kv *kv)
{
	const struct flusher *f = &kv->flusher;

	return f->has_failed || f->is_requested || has_too_much(f) ||
	       (f->dirty_entries > 0 &&
		clock_ms() - f->dirty_ms >= delay_ms_max(kv));
}

/* --- Flushing ------------------------------------------------------------- */

/* The configuration and its index are two keys, so this needs a view. */
static int read_members(struct kv *kv, struct state_file *file)
{
	struct kv_view *view = kv_view_open(kv);
	int rc = members_check_record(&view->reader, file);

	kv_view_close(kv, view);
	return rc;
}

/* state_file_lock held. */
static int flush(struct kv *kv, struct buffer *problem)
{
	struct state_file next = kv->state_file;
	int rc;

	pthread_mutex_lock(&kv->lock);
	next.index = kv->flusher.dirty.index;
	next.term = kv->flusher.dirty.term;
	kv->flusher.dirty_bytes = 0;
	kv->flusher.dirty_entries = 0;
	kv->flusher.dirty_removed = 0;
	pthread_mutex_unlock(&kv->lock);
	if (next.index <= kv->state_file.index) {
		return 0;
	}
	/* Entries were applied after the snapshot, so the log has been
	 * reset. */
	next.installed = false;
	rc = read_members(kv, &next);
	if (rc == 0) {
		rc = kv->store->ops->flush(kv->store);
	}
	if (rc != 0) {
		buffer_printf(problem,
			      "the state database cannot be made durable: %s",
			      status_text(rc));
		return rc;
	}
	rc = state_file_save(kv->directory, kv->data, &next, problem);
	if (rc == 0) {
		kv->state_file = next;
	}
	return rc;
}

int flusher_flush(struct kv *kv, struct buffer *problem)
{
	raft_index flushed;
	int rc;

	pthread_mutex_lock(&kv->state_file_lock);
	rc = flush(kv, problem);
	flushed = kv->state_file.index;
	pthread_mutex_unlock(&kv->state_file_lock);
	if (rc == 0) {
		node_flushed(kv->node, flushed);
	}
	return rc;
}

/* Report that the disk refused a write although it had reported free space, as
 * it does with a quota. node_space_has() then tries to write instead of
 * trusting the disk. Each report costs a part of the reserve, and a store
 * repeats an old refusal for seconds. Hence the pause between two reports. */
static void report_refusal(struct kv *kv, uint64_t bytes)
{
	uint64_t now = clock_ms();

	if (!kv->flusher.was_refused ||
	    kv_elapsed(kv->flusher.refused_ms, now) >= FLUSHER_REFUSED_MS) {
		kv->flusher.refused_ms = now;
		node_space_refused(kv->node, bytes);
	}
	kv->flusher.was_refused = true;
}

/* On a full disk the flush is repeated about once a second, with the reserve.
 * Until it succeeds the log is not cut, so nothing is lost. */
void flusher_run(struct kv *kv)
{
	struct buffer problem = {0};
	uint64_t need = kv->store->ops->need(kv->store);
	int rc = STATUS_NO_SPACE;

	if (node_space_has(kv->node, need)) {
		rc = flusher_flush(kv, &problem);
		if (rc == STATUS_NO_SPACE) {
			report_refusal(kv, need);
		}
	} else {
		buffer_printf(&problem,
			      "the state database cannot be flushed "
			      "until there is free space on the disk");
	}
	if (rc == STATUS_NO_SPACE) {
		if (!kv->flusher.has_failed) {
			log_warn("%s", buffer_text(&problem));
		}
	} else if (rc != 0) {
		kv_exit_if_damaged(kv, rc, buffer_text(&problem));
		log_fatal("%s", buffer_text(&problem));
	}
	kv->flusher.has_failed = rc != 0;
	kv->flusher.was_refused = kv->flusher.was_refused && rc != 0;
	buffer_deinit(&problem);
	if (rc == 0 && node_space_low(kv->node)) {
		kv->store->ops->shrink(kv->store);
	}
}

/* --- Watching the disk and the store -------------------------------------- */

/* When the disk becomes nearly full, flush at once, while the reserve can still
 * provide the space for it. */
static void watch_space(struct kv *kv)
{
	bool was_low = node_space_low(kv->node);

	node_space_look(kv->node);
	if (!was_low && node_space_low(kv->node)) {
		flusher_run(kv);
	}
}

/* After its threads have failed for lack of space, a store may stay in that
 * state: it no longer compacts or frees space, and in the end accepts no
 * changes. If it keeps failing although there is free space, with the reserve
 * if necessary, it is reopened. This is done less and less often, because the
 * failure may be real. */
static void watch_store(struct kv *kv)
{
	const struct store_ops *ops = kv->store->ops;
	uint64_t failures = ops->failures(kv->store);
	struct flusher_reopening *m = &kv->flusher.reopening;
	uint64_t now = clock_ms();
	int rc;

	if (failures != m->failures) {
		m->since_ms = m->since_ms == 0 ? now : m->since_ms;
		m->last_ms = now;
		m->failures = failures;
	} else if (kv_elapsed(m->last_ms, now) >= FLUSHER_REOPEN_GAP_MS) {
		m->since_ms = 0;
		if (kv_elapsed(m->last_ms, now) >= FLUSHER_REOPEN_QUIET_MS) {
			m->count = 0;
		}
	}
	if (m->since_ms == 0 ||
	    kv_elapsed(m->since_ms, now) <
		    ((uint64_t)FLUSHER_REOPEN_MS << m->count) ||
	    !node_space_has(kv->node,
			    ops->need(kv->store) + FLUSHER_REOPEN_BYTES)) {
		return;
	}
	rc = ops->reopen(kv->store);
	if (rc == STATUS_BUSY || rc == STATUS_NO_SPACE) {
		return; /* tried again soon */
	}
	kv_exit_if_damaged(
		kv, rc, "the state database is damaged: it cannot be reopened");
	if (rc != 0) {
		log_fatal("the state database cannot be reopened: %s",
			  status_text(rc));
	}
	log_info("the state database ran out of disk space and was reopened");
	m->failures = ops->failures(kv->store);
	m->since_ms = 0;
	m->last_ms = now;
	m->count += m->count < FLUSHER_REOPEN_COUNT ? 1 : 0;
}

void flusher_watch(struct kv *kv)
{
	watch_space(kv);
	watch_store(kv);
}
