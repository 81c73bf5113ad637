/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/watch_set.h"

#include <string.h>

#include "base/mem.h"
#include "fs/status/history/event_text.h"
#include "fs/tree/journal/reloads.h"

enum {
	/* With this beside its paths, an event counts against both limits of the
	 * journal. */
	EVENT_BYTES = LIMIT_JOURNAL_BYTES / LIMIT_JOURNAL_EVENTS,
	PASSED_BYTES_MAX = LIMIT_JOURNAL_BYTES /
			   8, /* then a watch is woken anyway (WS2) */
};

/* --- The sorted array ----------------------------------------------------- */

/* Return the index of the first watch whose path does not sort before `path`. */
static size_t lower_bound(const struct watch_set *s, struct bytes path)
{
	size_t low = 0, high = s->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (strncmp(s->watches[middle]->path, (const char *)path.data,
			    path.size) < 0) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

void watch_set_deinit(struct watch_set *s)
{
	mem_free(s->watches);
}

void watch_set_add(struct watch_set *s, struct waiting_watch *watch)
{
	size_t i = lower_bound(s, bytes_of_text(watch->path));
	size_t size = sizeof(struct waiting_watch *);

	watch->passed_bytes = 0;
	watch->is_due = false;
	s->watches = mem_grow(s->watches, &s->capacity, s->count + 1, size);
	memmove(s->watches + i + 1, s->watches + i, (s->count++ - i) * size);
	s->watches[i] = watch;
}

void watch_set_remove(struct watch_set *s, const struct waiting_watch *watch)
{
	size_t i = lower_bound(s, bytes_of_text(watch->path));

	while (i < s->count && s->watches[i] != watch) {
		i++;
	}
	CHECK(i < s->count);
	memmove(s->watches + i, s->watches + i + 1,
		(--s->count - i) * sizeof(struct waiting_watch *));
}

/* --- Matching ------------------------------------------------------------- */

/* Offer the event to the watches of exactly this path or, if is_prefix, to all
 * whose paths begin with it. */
static void offer(struct watch_set *s, const struct fs_event *e,
		  struct bytes path, bool is_prefix)
{
	for (size_t i = lower_bound(s, path); i < s->count; i++) {
		struct waiting_watch *w = s->watches[i];

		if (strncmp(w->path, (const char *)path.data, path.size) != 0 ||
		    (!is_prefix && w->path[path.size] != '\0')) {
			break;
		}
		if (!w->is_due && w->next_event <= e->number &&
		    event_text_concerns(e, w->path)) {
			w->is_due = true;
			w->next_event = e->number;
		}
	}
}

/* Offer it to the watches above the path, at it, and below it. An unknown path is
 * empty, and so reaches all. */
static void offer_along(struct watch_set *s, const struct fs_event *e,
			struct bytes path)
{
	for (size_t size = 0; size < path.size; size++) {
		if (path.data[size] == '/') {
			offer(s, e, bytes_of(path.data, size), false);
		}
	}
	offer(s, e, path, path.size == 0 || event_text_moves_subtree(e));
}

/* --- Scanning ------------------------------------------------------------- */

struct scan {
	struct fs_journal_span span;
	uint64_t next; /* the events before this one were offered */
	uint64_t bytes;
	uint64_t last_question;
	bool has_failed;
};

/* Return the first event that a watch waits for. A watch that has lost events
 * becomes due. */
static uint64_t first_awaited(struct watch_set *s, struct fs_journal_span span)
{
	uint64_t first = span.next;

	for (size_t i = 0; i < s->count; i++) {
		struct waiting_watch *w = s->watches[i];

		w->is_due = w->next_event < span.first;
		if (!w->is_due && w->next_event < first) {
			first = w->next_event;
		}
	}
	return first;
}

static void offer_events(struct watch_set *s, struct kv_reader *r,
			 struct scan *scan)
{
	uint64_t end = scan->next + WATCH_SET_SCAN_EVENTS;
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct fs_event e;

	for (; scan->next < end && scan->next < scan->span.next; scan->next++) {
		if (fs_journal_get(r, scan->next, &memory, &e) != 0) {
			scan->has_failed = true;
			break;
		}
		offer_along(s, &e, e.path);
		if (e.old_dir != 0) {
			offer_along(s, &e, e.old_path);
		}
		scan->bytes += EVENT_BYTES + e.path.size + e.old_path.size;
	}
}

/* Move the watches on, and take out those that are due. */
static void settle(struct watch_set *s, const struct scan *scan,
		   void (*wake)(struct waiting_watch *watch))
{
	size_t kept_count = 0;

	for (size_t i = 0; i < s->count; i++) {
		struct waiting_watch *w = s->watches[i];

		if (!w->is_due && w->next_event < scan->next) {
			w->next_event = scan->next;
			w->passed_bytes += scan->bytes;
		}
		if (w->is_due || scan->has_failed ||
		    (w->is_named && w->last_question != scan->last_question) ||
		    w->passed_bytes >= PASSED_BYTES_MAX) {
			wake(w);
		} else {
			s->watches[kept_count++] = w;
		}
	}
	s->count = kept_count;
}

static bool has_named_watch(const struct watch_set *s)
{
	for (size_t i = 0; i < s->count; i++) {
		if (s->watches[i]->is_named) {
			return true;
		}
	}
	return false;
}

bool watch_set_scan(struct watch_set *s, struct kv_reader *r,
		    void (*wake)(struct waiting_watch *watch))
{
	struct scan scan = {};

	scan.has_failed =
		fs_journal_span(r, &scan.span) != 0 ||
		(has_named_watch(s) &&
		 fs_reload_last_question(r, &scan.last_question) != 0);
	if (!scan.has_failed) {
		scan.next = first_awaited(s, scan.span);
		offer_events(s, r, &scan);
	}
	settle(s, &scan, wake);
	return s->count > 0 && scan.next < scan.span.next;
}
