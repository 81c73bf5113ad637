/* SPDX-License-Identifier: Apache-2.0 */
/* Dropping the oldest entries, one segment at a time. Readers see the new base
 * before a file is removed. */
#include <string.h>

#include "base/mem.h"
#include "raft/log/log_internal.h"

/* The number of entries in the segments up to s. The mutex is held. */
static size_t count_up_to(const struct log *log, const struct segment *s)
{
	size_t low = 0;
	size_t high = log->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (log->places[middle].segment <= s->number) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

/* Drop the oldest segment from the state if it has no entry above index. Return
 * its number, or 0. */
static uint64_t forget_oldest(struct log *log, raft_index index)
{
	struct segment *unused = nullptr;
	uint64_t number = 0;
	size_t gone;

	pthread_mutex_lock(&log->mutex);
	gone = count_up_to(log, log->segments[0]);
	if (log->segment_count > 1 && log->base.index + gone <= index) {
		number = log->segments[0]->number;
		if (gone > 0) {
			log->base.term = log->places[gone - 1].term;
			log->base.index += gone;
			log->count -= gone;
			memmove(log->places, log->places + gone,
				log->count * sizeof *log->places);
		}
		if (log->commit < log->base.index) {
			log->commit = log->base.index;
		}
		unused = log_segment_unref(log->segments[0]);
		log->segment_count--;
		memmove(log->segments, log->segments + 1,
			log->segment_count * sizeof(log->segments[0]));
	}
	pthread_mutex_unlock(&log->mutex);
	log_segment_close(log, unused);
	return number;
}

int log_compact(struct log *log, raft_index index)
{
	if (log->is_poisoned) {
		return STATUS_IO;
	}
	for (;;) {
		int rc;

		if (log->retiring == 0) {
			log->retiring = forget_oldest(log, index);
		}
		if (log->retiring == 0) {
			return 0;
		}
		/* If this file stayed while younger ones were removed, the
		 * numbers would have a gap, which recovery takes for damage. */
		rc = log_retire(log, log->retiring);
		if (rc != 0) {
			log->is_poisoned = rc != STATUS_NO_SPACE;
			return rc;
		}
		log->retiring = 0;
	}
}

raft_index log_excess(const struct log *log, uint64_t bytes)
{
	pthread_mutex_t *mutex = (pthread_mutex_t *)&log->mutex;
	raft_index index = 0;
	uint64_t size = 0;
	size_t first;

	pthread_mutex_lock(mutex);
	first = log->segment_count - 1;
	size = log->segments[first]->bytes;
	while (first > 0 && size + log->segments[first - 1]->bytes <= bytes) {
		first--;
		size += log->segments[first]->bytes;
	}
	if (first > 0) {
		index = log->base.index +
			count_up_to(log, log->segments[first - 1]);
	}
	pthread_mutex_unlock(mutex);
	return index;
}

raft_index log_segment_end(const struct log *log, raft_index index)
{
	pthread_mutex_t *mutex = (pthread_mutex_t *)&log->mutex;
	raft_index end = 0;

	pthread_mutex_lock(mutex);
	if (index > log->base.index && index <= log_last(log)) {
		size_t i = log_place(log, index)->segment -
			   log->segments[0]->number;

		if (i < log->segment_count - 1) {
			end = log->base.index +
			      count_up_to(log, log->segments[i]);
		}
	}
	pthread_mutex_unlock(mutex);
	return end;
}

/* Remains of a failed save must be erased first, which the next save does. */
static int end_segment(struct log *log)
{
	int rc = log->remains == 0 && log_has_spare(log) ? log_advance(log) : 0;

	return rc == 0 ? STATUS_PENDING : rc;
}

int log_wipe(struct log *log, raft_index index)
{
	struct log_state state;
	int rc = STATUS_PENDING;

	if (log->is_poisoned) {
		return STATUS_IO;
	}
	log_state(log, &state);
	if (index <= state.base.index) {
		rc = log->retiring != 0 ? log_compact(log, 0) : 0;
		rc = rc == 0 ? log_remove_retired(log) : rc;
	} else if (index <= state.last && log_segment_end(log, index) == 0) {
		rc = end_segment(log);
	}
	log->is_poisoned =
		rc != 0 && rc != STATUS_PENDING && rc != STATUS_NO_SPACE;
	return rc;
}
