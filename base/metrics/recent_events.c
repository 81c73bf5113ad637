/* SPDX-License-Identifier: Apache-2.0 */
#include "base/metrics/recent_events.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/metrics/metric.h"

const char *const recent_kind_names[RECENT_KINDS] = {
	[RECENT_ELECTION] = "election", [RECENT_STEP_DOWN] = "step_down",
	[RECENT_CATCH_UP] = "catch_up", [RECENT_MEMBER] = "member",
	[RECENT_LINK] = "link",		[RECENT_QUORUM] = "quorum",
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct slots {
	size_t count;
	struct recent_event at[RECENT_PER_KIND];
} of_kind[RECENT_KINDS];

/* Return the slot for the event, or nullptr if it is not to be stored. */
static struct recent_event *slot_for(const struct recent_event *e,
				     bool replaces)
{
	struct slots *s = &of_kind[e->kind];
	struct recent_event *oldest = s->at;

	for (struct recent_event *old = s->at; old < s->at + s->count; old++) {
		if (e->key != 0 && old->key == e->key) {
			/* The delay of each report would move the time to and fro. */
			bool is_news = e->time_ms < old->time_ms ||
				       strcmp(old->text, e->text) != 0;

			return replaces && is_news ? old : nullptr;
		}
		oldest = old->time_ms < oldest->time_ms ? old : oldest;
	}
	if (s->count < RECENT_PER_KIND) {
		return &s->at[s->count++];
	}
	return oldest->time_ms <= e->time_ms ? oldest : nullptr;
}

static void store(const struct recent_event *e, bool replaces)
{
	struct recent_event *slot;

	CHECK(e->kind < RECENT_KINDS);
	pthread_mutex_lock(&mutex);
	slot = slot_for(e, replaces);
	if (slot != nullptr) {
		*slot = *e;
	}
	pthread_mutex_unlock(&mutex);
}

[[gnu::format(printf, 2, 0)]]
static void store_now(struct recent_event *e, const char *format, va_list args)
{
	if (process_metrics.started_ns != 0) {
		e->time_ms = (int64_t)clock_ms();
		(void)vsnprintf(e->text, sizeof e->text, format, args);
		store(e, e->is_own);
	}
}

void recent_did(enum recent_kind kind, uint64_t key, const char *format, ...)
{
	struct recent_event e = {.kind = kind, .key = key, .is_own = true};
	va_list args;

	va_start(args, format);
	store_now(&e, format, args);
	va_end(args);
}

void recent_saw(enum recent_kind kind, uint64_t key, const char *format, ...)
{
	struct recent_event e = {.kind = kind, .key = key};
	va_list args;

	va_start(args, format);
	store_now(&e, format, args);
	va_end(args);
}

void recent_merge(const struct recent_event *event)
{
	store(event, true);
}

size_t recent_list(struct recent_event events[RECENT_EVENTS_MAX])
{
	size_t count = 0;

	pthread_mutex_lock(&mutex);
	for (const struct slots *s = of_kind; s < of_kind + RECENT_KINDS; s++) {
		memcpy(events + count, s->at, s->count * sizeof *events);
		count += s->count;
	}
	pthread_mutex_unlock(&mutex);
	return count;
}
