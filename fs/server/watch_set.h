/* SPDX-License-Identifier: Apache-2.0 */
/* watch_set.h - the watches that wait for an event of the journal.
 *
 * One scan reads each event for all of them, and finds those that it concerns by
 * their paths. So a change costs nothing for the watches of other paths.
 *
 *   WS1  No event between the number with which a watch was added and its
 *        next_event concerns it.
 *   WS2  A watch is also woken when an eighth of the journal has passed it. Its
 *        client then learns the new position, and can still continue from there
 *        if the daemon is restarted.
 *   WS3  A named watch is also woken by any question (fs/tree/journal/reloads.h).
 *
 * One thread. */
#ifndef FS_SERVER_WATCH_SET_H
#define FS_SERVER_WATCH_SET_H

#include "fs/tree/journal/journal.h"

enum { WATCH_SET_SCAN_EVENTS = 512 };

struct waiting_watch {
	const char *path;    /* as for event_text_concerns() */
	uint64_t next_event; /* no earlier event concerns it (WS1) */
	bool is_named;
	uint64_t last_question; /* a newer one wakes a named watch (WS3) */
	/* Private to the set. */
	uint64_t passed_bytes;
	bool is_due;
};

/* It begins as all zeros. */
struct watch_set {
	struct waiting_watch **watches; /* sorted by path */
	size_t count;
	size_t capacity;
};

void watch_set_deinit(struct watch_set *s);

/* The watch and its path are lent until it is woken or removed. */
void watch_set_add(struct watch_set *s, struct waiting_watch *watch);
void watch_set_remove(struct watch_set *s, const struct waiting_watch *watch);

/* Read at most WATCH_SET_SCAN_EVENTS events from the view r. Remove each watch that
 * one concerns, or whose next event cannot be read, and pass it to wake(), which
 * must not use the set. Return whether events are left for another scan. */
[[nodiscard]] bool watch_set_scan(struct watch_set *s, struct kv_reader *r,
				  void (*wake)(struct waiting_watch *watch));

#endif
