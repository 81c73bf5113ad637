/* SPDX-License-Identifier: Apache-2.0 */
/* recent_events.h - the last events in the cluster, as sentences for `raftfsctl top`.
 *
 * The list belongs to the process and is only in memory. As with metric.h, any thread may
 * call with any lock held, nothing is recorded before metrics_start(), and no decision
 * depends on it. */
#ifndef BASE_METRICS_RECENT_EVENTS_H
#define BASE_METRICS_RECENT_EVENTS_H

#include <stddef.h>
#include <stdint.h>

#include "base/check.h"

/* The numbers are sent to other nodes, so new kinds are only ever appended. */
enum recent_kind {
	RECENT_ELECTION,
	RECENT_STEP_DOWN,
	RECENT_CATCH_UP,
	RECENT_MEMBER,
	RECENT_LINK,
	RECENT_QUORUM,
	RECENT_KINDS,
};
extern const char *const recent_kind_names[RECENT_KINDS];

enum {
	/* Each kind has its own slots, so that a flapping link evicts no election. */
	RECENT_PER_KIND = 8,
	RECENT_EVENTS_MAX = RECENT_KINDS * RECENT_PER_KIND,
	RECENT_TEXT_BYTES = 200,
};

struct recent_event {
	enum recent_kind kind;
	/* Identifies the event among those of its kind on all nodes, as a term does for
	 * an election. 0: it concerns only this node's view. */
	uint64_t key;
	/* By clock_ms(). Another node's event may precede this machine's boot. */
	int64_t time_ms;
	bool is_own; /* this node did it, so other nodes get this description */
	char text[RECENT_TEXT_BYTES];
};

/* Record what this node has just done. It replaces an event with the same key. */
[[gnu::format(printf, 3, 4)]]
void recent_did(enum recent_kind kind, uint64_t key, const char *format, ...);
/* Record what this node has just observed, unless an event has that key already. */
[[gnu::format(printf, 3, 4)]]
void recent_saw(enum recent_kind kind, uint64_t key, const char *format, ...);
/* Record what another node reports that it did. It replaces an event with the same key,
 * and may be reported any number of times. */
void recent_merge(const struct recent_event *event);

/* Copy the events, in no particular order, and return their number. */
size_t recent_list(struct recent_event events[RECENT_EVENTS_MAX]);

#endif
