/* SPDX-License-Identifier: Apache-2.0 */
/* mimic.c - follows the journal, and decides which changes are watched.
 *
 * A scan for watches is too expensive for each change. So a change of what the
 * last scan found is mimicked at once. Any other is looked at again after the
 * next scan, which finds every watch that was there before the change. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/wait.h"
#include "fs/mount/mimic_internal.h"
#include "fs/mount/thread.h"
#include "fs/mount/watches.h"

enum {
	/* Scans use one part in so many of a processor, but time in which there
	 * were none is credited, up to a limit. */
	SCAN_SHARE = 250,
	SCAN_CREDIT_MS = 2000,
	/* A new watch needs a permission check. So it follows a request, at the
	 * latest when the promised attributes run out. */
	WATCH_AFTER_MS = 2000,
	FORGET_MS = 5000, /* watches that have ended are noticed after this */
	/* Between two rounds, with and without watches. */
	BUSY_MS = 2,
	QUIET_MS = 100,
	LOG_MS = 60000,
};

/* --- Changes -------------------------------------------------------------- */

static bool is_in(const struct buffer *watched, const struct fs_event *e)
{
	return watches_has(watched, e->ino) || watches_has(watched, e->dir) ||
	       watches_has(watched, e->old_dir) ||
	       watches_has(watched, e->replaced);
}

static bool mimics_all(const struct mimic *c)
{
	return c->mount->config.inotify == MOUNT_INOTIFY_ALL;
}

static bool is_wanted(const struct mimic *c, const struct fs_event *e)
{
	if (e->origin.is_mount &&
	    strcmp(e->origin.node, c->mount->node_name) == 0) {
		return false; /* the kernel has raised its events */
	}
	return mimics_all(c) || is_in(&c->watched, e);
}

static void drop(struct mimic *c, uint64_t count, int error)
{
	c->dropped += count;
	c->error = error;
}

static void log_dropped(struct mimic *c)
{
	if (c->dropped == 0 || c->is_stopping ||
	    (c->logged_ms != 0 && kv_now_ms() < c->logged_ms + LOG_MS)) {
		return;
	}
	log_warn("inotify has missed changes of other nodes: %s; changes=%llu",
		 c->error == EOVERFLOW ? "the journal no longer has them"
				       : strerror(c->error),
		 (unsigned long long)c->dropped);
	c->dropped = 0;
	c->logged_ms = kv_now_ms();
}

static void save_position(const struct mimic *c, uint64_t number)
{
	if (c->mount->config.ledger != NULL) {
		ledger_head(c->mount->config.ledger)->mimicked = number;
	}
}

/* Mimic the wanted changes in [number, end), except those of what is in `done`. */
static void mimic_range(struct mimic *c, uint64_t number, uint64_t end,
			const struct buffer *done)
{
	struct buffer memory = {0};
	struct fs_event e;

	if (c->watched.size == 0 && !mimics_all(c)) {
		return;
	}
	for (; number < end && !c->is_stopping; number++) {
		int error = 0;

		if (fs_journal_get(kv_newest(c->mount->kv), number, &memory,
				   &e) != 0) {
			error = EOVERFLOW;
		} else if (is_wanted(c, &e) && !is_in(done, &e)) {
			error = mimic_call(c, &e);
			save_position(c, number + 1);
		}
		if (error != 0) {
			drop(c, 1, error);
			log_dropped(c);
		}
	}
	buffer_deinit(&memory);
}

/* --- Scans ---------------------------------------------------------------- */

static uint64_t processor_us(void)
{
	struct timespec t;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
	return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static bool needs_scan(const struct mimic *c)
{
	return !mimics_all(c) &&
	       (c->used_ms + WATCH_AFTER_MS >= c->scanned_ms ||
		(c->watched.size > 0 &&
		 kv_now_ms() >= c->scanned_ms + FORGET_MS));
}

static void scan(struct mimic *c)
{
	const char *minor = c->mount->watch.mount.device + strlen("0:");
	struct buffer before = c->watched;
	uint64_t began_us = processor_us();

	c->scanned_ms = kv_now_ms();
	c->watched = (struct buffer){0};
	watches_scan((uint32_t)atoi(minor), &c->watched);
	if (c->scan_due_ms + SCAN_CREDIT_MS < c->scanned_ms) {
		c->scan_due_ms = c->scanned_ms - SCAN_CREDIT_MS;
	}
	c->scan_due_ms += (processor_us() - began_us) * SCAN_SHARE / 1000;
	if (!bytes_equal(buffer_bytes(&before), buffer_bytes(&c->watched))) {
		mimic_range(c, c->decided, c->seen, &before);
	}
	buffer_deinit(&before);
}

/* --- The thread ----------------------------------------------------------- */

static void catch_up(struct mimic *c)
{
	struct fs_journal_span span;
	bool is_sure;

	if (fs_journal_span(kv_newest(c->mount->kv), &span) != 0 ||
	    span.next <= c->decided) {
		return;
	}
	is_sure = !needs_scan(c);
	if (!is_sure && kv_now_ms() >= c->scan_due_ms) {
		scan(c);
		is_sure = true;
	}
	if (c->seen < span.first) {
		if (c->watched.size > 0 || mimics_all(c)) {
			drop(c, span.first - c->seen, EOVERFLOW);
		}
		c->seen = c->decided = span.first;
	}
	mimic_range(c, c->seen, span.next, &(struct buffer){0});
	c->seen = span.next;
	if (is_sure) {
		c->decided = span.next;
		save_position(c, span.next);
	}
}

/* The thread is not idle during the pause, so a stream of changes wakes nobody. */
static void await_news(struct mimic *c)
{
	pthread_mutex_lock(&c->lock);
	wait_at_most(&c->wake, &c->lock,
		     c->watched.size > 0 || mimics_all(c) ? BUSY_MS : QUIET_MS);
	c->is_idle = true;
	while (!c->has_news && !c->is_stopping && c->decided == c->seen &&
	       c->dropped == 0) {
		pthread_cond_wait(&c->wake, &c->lock);
	}
	if (!c->has_news && !c->is_stopping) {
		wait_at_most(&c->wake, &c->lock, QUIET_MS);
	}
	c->is_idle = false;
	c->has_news = false;
	pthread_mutex_unlock(&c->lock);
}

static void *follow(void *context)
{
	struct mimic *c = context;

	while (!c->is_stopping) {
		catch_up(c);
		log_dropped(c);
		await_news(c);
	}
	return NULL;
}

static void on_note(void *context, uint64_t index, struct bytes note)
{
	struct mimic *c = context;

	(void)index;
	(void)note;
	if (!atomic_exchange(&c->has_news, true) && c->is_idle) {
		pthread_mutex_lock(&c->lock);
		pthread_cond_signal(&c->wake);
		pthread_mutex_unlock(&c->lock);
	}
}

/* --- Life ----------------------------------------------------------------- */

struct mimic *mimic_new(struct mount *m)
{
	struct mimic *c = mem_zalloc(sizeof *c);
	struct fs_journal_span span;

	c->mount = m;
	c->used_ms = kv_now_ms();
	pthread_mutex_init(&c->lock, NULL);
	wait_init(&c->wake);
	if (m->config.inherited_device != 0) {
		c->seen = ledger_head(m->config.ledger)->mimicked;
	}
	if (c->seen == 0 && fs_journal_span(kv_newest(m->kv), &span) == 0) {
		c->seen = span.next;
	}
	c->decided = c->seen;
	return c;
}

void mimic_start(struct mimic *mimic)
{
	struct ledger *l = mimic->mount->config.ledger;

	save_position(mimic, mimic_process_id() != 0 ? mimic->seen : 0);
	if (mimic_process_id() == 0) {
		return;
	}
	if (l != NULL) { /* mimic.h, MI1 */
		struct ledger_head *head = ledger_head(l);

		head->mimics[head->mimic_count++ % COUNT_OF(head->mimics)] =
			mimic_process_id();
	}
	kv_watch(mimic->mount->kv, on_note, mimic);
	thread_start(&mimic->thread, "raftfs-mimic", follow, mimic);
}

void mimic_stop(struct mimic *mimic)
{
	if (mimic_process_id() == 0) {
		return;
	}
	kv_unwatch(mimic->mount->kv, on_note, mimic);
	pthread_mutex_lock(&mimic->lock);
	mimic->is_stopping = true;
	pthread_cond_signal(&mimic->wake);
	pthread_mutex_unlock(&mimic->lock);
	mimic_process_dismiss();
	pthread_join(mimic->thread, NULL);
}

void mimic_free(struct mimic *mimic)
{
	buffer_deinit(&mimic->watched);
	pthread_cond_destroy(&mimic->wake);
	pthread_mutex_destroy(&mimic->lock);
	mem_free(mimic);
}

bool mimic_is_renaming(const struct mimic *mimic)
{
	return mimic->is_renaming;
}
