/* SPDX-License-Identifier: Apache-2.0 */
/* saver_work() takes the whole queue at once. Consecutive saves become one
 * batch (save_batch.h). A batch ends at a compaction or a reset, or before the
 * save that would make its record too large. While a save waits for space, the
 * compactions queued behind it are carried out first, because they free some.
 *
 * When term or vote change, their copy in the file `promise` (vote_file.h)
 * needs a second sync. Elections are rare, so this costs little.
 *
 * The saver and the preparer share only the log, which has its own lock. */
#include "raft/log/saver.h"

#include <pthread.h>
#include <sys/queue.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/metrics/metric.h"
#include "base/metrics/trace.h"
#include "base/os/disk_priority.h"
#include "base/wait.h"
#include "raft/log/preparer.h"
#include "raft/log/save_batch.h"

enum work_kind { WORK_SAVE, WORK_COMPACT, WORK_RESET, WORK_WIPE, WORK_OTHERS };

struct work {
	STAILQ_ENTRY(work) link;
	enum work_kind kind;
	struct raft_pos pos; /* of a reset; otherwise only the index */
	saver_reset_done reset_done;
	saver_wiped wiped;
	bool others;
	raft_seq seq;
	struct log_record record; /* its array is `entries` below */
	struct entry *entries[];
};
STAILQ_HEAD(work_list, work);

struct saver {
	struct log *log;
	struct vote_file *vote_file;
	struct raft_hard hard; /* to be in that file */
	bool others;	       /* likewise */
	saver_done done;
	saver_compacted compacted;
	saver_full full;
	void *context;
	struct preparer *preparer;
	struct save_batch batch;
	struct work_list taken; /* taken off the queue, not carried out yet */
	bool is_dropping;	/* stopping, without space for what is queued */
	bool is_compaction_late; /* the last one had no space to remove files */

	pthread_mutex_t mutex; /* for all below */
	pthread_cond_t stop_came;
	struct work_list queue;
	bool is_stopping;
};

/* --- Working -------------------------------------------------------------- */

static void take_queue(struct saver *s)
{
	pthread_mutex_lock(&s->mutex);
	STAILQ_CONCAT(&s->taken, &s->queue);
	pthread_mutex_unlock(&s->mutex);
}

/* Wait before the next attempt. False: the saver must stop. */
static bool pause_full(struct saver *s)
{
	struct timespec when = wait_until(SAVER_RETRY_MS);
	bool stopping;

	pthread_mutex_lock(&s->mutex);
	while (!s->is_stopping &&
	       pthread_cond_timedwait(&s->stop_came, &s->mutex, &when) == 0) {
	}
	stopping = s->is_stopping;
	pthread_mutex_unlock(&s->mutex);
	return !stopping;
}

/* Files that cannot be removed now for lack of space are removed by the next
 * compaction. */
static void compact(struct saver *s, raft_index index)
{
	struct log_state state;
	int rc;

	disk_priority_begin(); /* saves wait behind it */
	rc = log_compact(s->log, index);
	disk_priority_end();
	if (rc != 0 && rc != STATUS_NO_SPACE) {
		log_fatal("cannot compact the log: %s", log_problem(s->log));
	}
	if (rc != 0 && !s->is_compaction_late) {
		log_warn("the log is not compacted yet: %s",
			 log_problem(s->log));
	}
	s->is_compaction_late = rc != 0;
	log_state(s->log, &state);
	s->compacted(s->context, state.base);
}

/* Take the first compaction off the list. nullptr: there is none before the first
 * reset. A compaction after a reset is meant for the log that begins there. */
static struct work *take_compaction(struct work_list *list)
{
	struct work *w;

	STAILQ_FOREACH (w, list, link) {
		if (w->kind == WORK_RESET) {
			return nullptr;
		}
		if (w->kind == WORK_COMPACT) {
			STAILQ_REMOVE(list, w, work, link);
			return w;
		}
	}
	return nullptr;
}

/* Carry out the queued compactions. A compaction drops only entries that are
 * saved, applied and flushed, so it may overtake a save that waits. Return
 * whether there was one. */
static bool compact_ahead(struct saver *s)
{
	struct work *w;
	bool has_compacted = false;

	take_queue(s);
	while ((w = take_compaction(&s->taken)) != nullptr) {
		compact(s, w->pos.index);
		mem_free(w);
		has_compacted = true;
	}
	return has_compacted;
}

typedef int (*disk_action)(struct saver *s, struct raft_pos pos);

static int save_batch(struct saver *s, struct raft_pos)
{
	uint64_t began_ns = metric_begin();
	int rc;

	disk_priority_begin();
	rc = log_save(s->log, &s->batch.record);
	disk_priority_end();
	if (rc == 0) {
		metric_end(&process_metrics.log_sync, began_ns);
	}
	return rc;
}

static int reset_to(struct saver *s, struct raft_pos pos)
{
	return log_reset(s->log, pos);
}

static int save_vote_file(struct saver *s, struct raft_pos)
{
	return vote_file_save(s->vote_file, s->hard, s->others);
}

/* Try once, and once more if s->full() has freed space. Another program that
 * fills the disk takes any space that is freed, until a write of its own fails.
 * So only one piece is freed at a time, with a pause before the next. */
static int attempt(struct saver *s, disk_action action, struct raft_pos pos)
{
	int rc = action(s, pos);

	if (rc == STATUS_NO_SPACE && s->full(s->context)) {
		rc = action(s, pos);
	}
	return rc;
}

/* Repeat the action until it succeeds, however long the disk is full. False: it
 * was dropped. `what` is the verb in "cannot save the log". */
static bool insist(struct saver *s, const char *what, disk_action action,
		   struct raft_pos pos)
{
	bool waited = false;
	int rc;

	while (!s->is_dropping) {
		rc = attempt(s, action, pos);
		if (rc == 0) {
			if (waited) {
				log_info("the disk has free space again: "
					 "saving the "
					 "log resumes");
			}
			return true;
		}
		CHECK(rc != STATUS_INVALID);
		if (rc != STATUS_NO_SPACE) {
			log_fatal("cannot %s the log: %s", what,
				  log_problem(s->log));
		}
		if (!waited) {
			log_warn("the log waits for free disk space: %s",
				 log_problem(s->log));
		}
		waited = true;
		/* Compactions queued behind a reset are meant for the log that
		 * begins there, so they must wait for it. */
		if (action != save_batch || !compact_ahead(s)) {
			s->is_dropping = !pause_full(s);
		}
	}
	return false;
}

/* Save the file `promise`. It is written in place, but a file system that
 * copies on write needs space even for that. */
static bool follow(struct saver *s, struct raft_hard hard)
{
	int rc;

	s->hard = hard;
	while (s->vote_file != nullptr && !s->is_dropping) {
		rc = attempt(s, save_vote_file, (struct raft_pos){});
		if (rc == 0) {
			break;
		}
		if (rc != STATUS_NO_SPACE) {
			log_fatal("cannot save the file 'promise': %s",
				  disk_status_text(rc));
		}
		s->is_dropping = !pause_full(s);
	}
	return !s->is_dropping;
}

static void flush(struct saver *s)
{
	struct save_batch *b = &s->batch;
	bool is_logged;

	trace_entries(TRACE_SAVE_BEGUN, b->record.keep + b->record.count);
	is_logged = insist(s, "save", save_batch, (struct raft_pos){});
	if (!is_logged) {
		log_disown(s->log, b->record.keep);
	} else if (follow(s, b->record.hard)) {
		trace_entries(TRACE_DURABLE, b->record.keep + b->record.count);
		s->done(s->context, b->seq);
	}
	save_batch_reset(b);
	if (log_wants_spare(s->log)) {
		preparer_wake(s->preparer);
	}
}

static void reset(struct saver *s, const struct work *w)
{
	if (insist(s, "reset", reset_to, w->pos)) {
		w->reset_done(s->context, w->pos);
	}
}

static void wipe(struct saver *s, const struct work *w)
{
	int rc = log_wipe(s->log, w->pos.index);

	if (rc != 0 && rc != STATUS_PENDING && rc != STATUS_NO_SPACE) {
		log_fatal("cannot compact the log: %s", log_problem(s->log));
	}
	if (log_wants_spare(s->log)) {
		preparer_wake(s->preparer);
	}
	w->wiped(s->context, rc == 0 ? w->pos.index : 0);
}

static bool fits(const struct saver *s, const struct work *w)
{
	return s->batch.seq == 0 ||
	       s->batch.bytes + save_batch_cost(&w->record) <=
		       log_record_bytes_max(s->log);
}

static void process_saves(struct saver *s)
{
	struct work *w;

	while ((w = STAILQ_FIRST(&s->taken)) != nullptr &&
	       w->kind == WORK_SAVE && fits(s, w)) {
		STAILQ_REMOVE_HEAD(&s->taken, link);
		save_batch_add(&s->batch, w->seq, &w->record);
		mem_free(w);
	}
	flush(s);
}

static void process_other(struct saver *s, const struct work *w)
{
	if (s->is_dropping) {
		return;
	}
	if (w->kind == WORK_COMPACT) {
		compact(s, w->pos.index);
	} else if (w->kind == WORK_RESET) {
		reset(s, w);
	} else if (w->kind == WORK_WIPE) {
		wipe(s, w);
	} else {
		s->others = w->others;
		(void)follow(s, s->vote_file->hard);
	}
}

bool saver_has_work(struct saver *s)
{
	take_queue(s);
	return !STAILQ_EMPTY(&s->taken);
}

void saver_work(struct saver *s)
{
	struct work *w;

	take_queue(s);
	w = STAILQ_FIRST(&s->taken);
	if (w->kind == WORK_SAVE) {
		process_saves(s);
		return;
	}
	STAILQ_REMOVE_HEAD(&s->taken, link);
	process_other(s, w);
	mem_free(w);
}

/* --- Starting and stopping ------------------------------------------------ */

struct saver *saver_start(struct log *log, struct vote_file *vote_file,
			  saver_done done, saver_compacted compacted,
			  saver_full full, void *context)
{
	struct saver *s = mem_zalloc(sizeof *s);

	s->log = log;
	s->vote_file = vote_file;
	s->others = vote_file != nullptr && vote_file->others;
	s->done = done;
	s->compacted = compacted;
	s->full = full;
	s->context = context;
	STAILQ_INIT(&s->queue);
	STAILQ_INIT(&s->taken);
	CHECK(pthread_mutex_init(&s->mutex, nullptr) == 0);
	wait_init(&s->stop_came);
	log_leave_space(log);
	s->preparer = preparer_start(log);
	return s;
}

void saver_stop_waiting(struct saver *s)
{
	pthread_mutex_lock(&s->mutex);
	s->is_stopping = true;
	pthread_cond_signal(&s->stop_came);
	pthread_mutex_unlock(&s->mutex);
}

void saver_stop(struct saver *s)
{
	saver_stop_waiting(s);
	while (saver_has_work(s)) {
		saver_work(s);
	}
	preparer_stop(s->preparer);
	save_batch_deinit(&s->batch);
	pthread_mutex_destroy(&s->mutex);
	pthread_cond_destroy(&s->stop_came);
	mem_free(s);
}

static void enqueue(struct saver *s, struct work *w)
{
	pthread_mutex_lock(&s->mutex);
	CHECK(!s->is_stopping);
	STAILQ_INSERT_TAIL(&s->queue, w, link);
	pthread_mutex_unlock(&s->mutex);
}

void saver_save(struct saver *s, raft_seq seq, const struct log_record *record)
{
	size_t array = record->count * sizeof(record->entries[0]);
	struct work *w = mem_alloc(sizeof *w + array);

	*w = (struct work){.seq = seq, .record = *record};
	w->record.entries = w->entries;
	for (size_t i = 0; i < record->count; i++) {
		w->entries[i] = record->entries[i];
	}
	enqueue(s, w);
}

void saver_compact(struct saver *s, raft_index index)
{
	struct work *w = mem_alloc(sizeof *w);

	*w = (struct work){.kind = WORK_COMPACT, .pos.index = index};
	enqueue(s, w);
}

void saver_reset(struct saver *s, struct raft_pos pos, saver_reset_done done)
{
	struct work *w = mem_alloc(sizeof *w);

	*w = (struct work){.kind = WORK_RESET, .pos = pos, .reset_done = done};
	enqueue(s, w);
}

void saver_wipe(struct saver *s, raft_index index, saver_wiped wiped)
{
	struct work *w = mem_alloc(sizeof *w);

	*w = (struct work){
		.kind = WORK_WIPE, .pos.index = index, .wiped = wiped};
	enqueue(s, w);
}

void saver_others(struct saver *s, bool others)
{
	struct work *w = mem_alloc(sizeof *w);

	CHECK(s->vote_file != nullptr);
	*w = (struct work){.kind = WORK_OTHERS, .others = others};
	enqueue(s, w);
}
