/* SPDX-License-Identifier: Apache-2.0 */
/* history_interval.c - decides where one interval of changes ends and the next begins.
 *
 * The first change in a minute makes a major revision. From FS_LEVEL_UNDO on, the first
 * change in each later second makes a minor one. So does an operation that ends a finished
 * content of the same second, as far as a small budget goes. Without that budget, a loop
 * of `echo` would pay for a version each time. */
#include <sys/param.h>
#include <sys/stat.h>

#include "fs/tree/history/former_name.h"
#include "fs/tree/history/history_minor.h"
#include "fs/tree/history/revision_time.h"

enum {
	CUTS_MAX = 32,	    /* one comes back each second */
	BUSY_CUTS_MAX = 24, /* the rest is left for files that change seldom */
	HOUR_S = 3600,
	DAY_S = 24 * HOUR_S,
};

static int64_t second_of(const struct kv_at *at)
{
	return (int64_t)(at->time_ns / 1000000000);
}

static uint64_t clock_s_of(const struct kv_at *at)
{
	return at->clock_ns != 0
		       ? at->clock_ns / 1000000000 - AGE_CLOCK_START_S + 1
		       : 0;
}

int history_interval_expire(struct history *h, uint64_t revision)
{
	struct history_summary *s = &h->summary;
	struct history_minute minute;

	if (revision < s->oldest) {
		return 0;
	}
	s->oldest = revision + 1;
	return history_is_at_level_undo(h)
		       ? history_minute_get(h->c->r, s, revision, &minute,
					    &s->oldest)
		       : 0;
}

/* --- Beginning an interval ------------------------------------------------ */

/* Return the revision with which the present hour or day has begun. */
static uint64_t first_of_period(const struct history *h, uint64_t known,
				int64_t period_s)
{
	const struct history_summary *s = &h->summary;

	return known != 0 && (s->since_s - 1) / period_s ==
				       second_of(h->c->at) / period_s
		       ? known
		       : s->newest;
}

static void begin_minute(struct history *h)
{
	struct history_summary *s = &h->summary;
	struct history_time time = {s->since_s, s->clock_s, s->stretch};

	if (s->since_s == HISTORY_UNKNOWN_S) {
		time.since_s = second_of(h->c->at);
		time.clock_s = clock_s_of(h->c->at);
	}
	history_time_put(h->b, s->newest, &time, former_name_revision_body(h),
			 &s->minute);
	history_enqueue(h, bytes_of(nullptr, 0), HISTORY_REVISION_COST);
	s->added_bytes = HISTORY_REVISION_COST;
	s->minute_first_ino = s->first_ino;
	s->minute.first = s->newest;
	if (history_is_at_level_undo(h)) {
		s->minute.first_s = second_of(h->c->at) + 1;
		s->minute.hour_first =
			first_of_period(h, s->minute.hour_first, HOUR_S);
		s->minute.day_first =
			first_of_period(h, s->minute.day_first, DAY_S);
	}
}

static int begin_interval(struct history *h, bool is_major)
{
	struct history_summary *s = &h->summary;
	struct counters before;
	int rc = counters_get(h->c->r, &before);

	if (rc == 0 && s->newest + 1 - s->oldest >= LIMIT_HISTORY_REVISIONS) {
		rc = history_interval_expire(h, s->oldest);
	}
	if (rc != 0) {
		return rc;
	}
	s->newest++;
	s->first_ino = before.next;
	/* An EDIT puts files in place without touching them, so any content may be new. */
	s->first_index =
		history_is_at_level_undo(h) && h->c->op->kind != FS_OP_EDIT
			? h->c->at->index
			: 0;
	if (is_major || s->oldest > s->minute.first) {
		begin_minute(h);
	} else {
		history_minor_add_revision(h);
	}
	return 0;
}

/* Minutes begin at round dates, so that a round date selects a major revision. Dates
 * advance with monotonic time, and a step of the wall clock only ends a minute early.
 * A step back begins a stretch, and so does the start of the cluster clock, because
 * nothing is known of the dates before it. */
int history_interval_note_change(struct history *h)
{
	struct history_summary *s = &h->summary;
	int64_t now_s = second_of(h->c->at);
	int64_t start_s = now_s - now_s % (int64_t)s->interval_s;
	uint64_t clock_s = clock_s_of(h->c->at);
	bool has_minors = history_is_at_level_undo(h);
	bool begins_stretch = clock_s != 0 && s->since_s != HISTORY_UNKNOWN_S &&
			      (s->clock_s == 0 || now_s + 1 < s->since_s);
	bool is_major = start_s != s->start_s || h->wants_cut ||
			begins_stretch ||
			(has_minors && s->minute.first_s == 0);
	uint64_t passed_s = has_minors && now_s >= s->since_s
				    ? (uint64_t)(now_s + 1 - s->since_s)
				    : 0;
	int rc = 0;

	if (is_major || passed_s > 0 || h->wants_minor_cut) {
		rc = begin_interval(h, is_major);
	}
	s->spent_cuts = s->spent_cuts - MIN(s->spent_cuts, passed_s) +
			h->wants_minor_cut;
	history_minor_refill(s, passed_s);
	h->wants_cut = h->wants_minor_cut = false;
	s->start_s = start_s;
	s->since_s = now_s + 1;
	s->clock_s = clock_s;
	s->stretch = begins_stretch ? s->newest + 1 : s->stretch;
	return rc;
}

/* --- Operations that end a content ---------------------------------------- */

/* Get the name that the operation removes or gives another content. It may be empty. */
static struct bytes ended_name(const struct fs_op *op, struct key *key)
{
	if (op->kind == FS_OP_RENAME) {
		return key_entry(key, op->new_dir, op->new_name);
	}
	return op->kind == FS_OP_UNLINK || op->kind == FS_OP_SET ||
			       (op->kind == FS_OP_CREATE &&
				(op->flags & FS_TRUNCATE))
		       ? key_entry(key, op->dir, op->name)
		       : bytes_of(nullptr, 0);
}

/* A descriptor sets FS_UNCLOSED only in its first change, so the content that this change
 * meets is finished. */
static bool ends_content_of_ino(const struct fs_op *op)
{
	return op->ino != 0 &&
	       (op->kind == FS_OP_EMPTY || (op->flags & FS_TRUNCATE) ||
		((op->flags & (FS_UNCLOSED | FS_IF_VERSION)) &&
		 !(op->flags & FS_APPEND)));
}

/* Cut if no revision has the present content of ino. A rename into place counts as a
 * change, too. */
static int consider_cut(struct history *h, uint64_t ino)
{
	CLEANUP(inode_deinit) struct inode file = {};
	int rc = inode_get(h->c->r, ino, &file);

	h->wants_minor_cut = rc == 0 && !inode_is_dir(&file) &&
			     file.attr.size > 0 && file.attr.nlink > 0 &&
			     !file.attr.is_registered &&
			     MAX(file.change_index, file.attr.version) >=
				     h->summary.first_index;
	return rc;
}

/* The object is the name or the inode whose content the operation ends. */
static int prepare(struct history *h, struct bytes object, uint64_t ino)
{
	const struct history_summary *s = &h->summary;
	bool is_new = key_first(object) >= s->minute_first_ino;
	struct chain chain = {};
	int rc = is_new ? 0 : history_chain_get(h->c->r, object, &chain);
	bool is_busy = history_minor_is_busy(s, &chain);

	if (object.data[0] == KEY_ENTRY && !(h->c->op->flags & FS_EXCHANGE) &&
	    is_busy && history_minor_is_over_budget(s)) {
		h->skipped_ino = ino;
	}
	return rc != 0 || second_of(h->c->at) >= s->since_s ||
			       s->spent_cuts >= (is_new || is_busy
							 ? BUSY_CUTS_MAX
							 : CUTS_MAX)
		       ? rc
		       : consider_cut(h, ino);
}

int history_interval_prepare(struct history *h)
{
	const struct fs_op *op = h->c->op;
	struct dentry entry = {.ino = op->ino};
	CLEANUP(buffer_deinit) struct buffer record = {};
	struct key key;
	struct bytes object = ended_name(op, &key);
	int rc;

	if (!history_is_at_level_undo(h) || (op->flags & FS_DISCARDED) ||
	    (object.size == 0 && !ends_content_of_ino(op))) {
		return 0;
	}
	rc = history_load(h);
	if (rc == 0 && object.size > 0) {
		rc = history_get_name(h, object, &record);
		rc = rc != 0 ? rc
			     : dentry_of_name(buffer_bytes(&record), &entry);
	}
	if (op->kind != FS_OP_RENAME && op->kind != FS_OP_UNLINK) {
		object = key_number(&key, KEY_INODE, entry.ino);
	}
	if (rc == 0 && history_summary_is_on(&h->summary)) {
		rc = prepare(h, object, entry.ino);
	}
	return record_failed(rc) ? rc : 0;
}
