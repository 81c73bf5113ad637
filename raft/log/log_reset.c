/* SPDX-License-Identifier: Apache-2.0 */
/* A reset takes effect with one rename: the next segment gets its name, and its
 * header says that the log begins with it. Before the rename nothing has
 * changed. After it, the earlier segments are garbage; if this process exits
 * before it removes them, recovery (log_open.c) does. Readers see the new state
 * before the first file is removed. */
#include "base/mem.h"
#include "raft/log/log_internal.h"

static const char *objection(struct log *log, struct raft_pos pos)
{
	const char *text = nullptr;

	pthread_mutex_lock(&log->mutex);
	if (pos.index < log->commit) {
		text = "it would discard committed entries";
	} else if (pos.term > log->hard.term) {
		text = "its term is above the node's";
	}
	pthread_mutex_unlock(&log->mutex);
	return text;
}

/* Set the new base. Return the list of old segments; the caller retires the
 * first *count of them. */
static struct segment **forget_all(struct log *log, struct raft_pos pos,
				   size_t *count)
{
	struct segment **old = log->segments;

	pthread_mutex_lock(&log->mutex);
	*count = log->segment_count - 1;
	log->segments = mem_copy(&old[*count], sizeof(struct segment *));
	log->segment_count = 1;
	log->base = pos;
	log->count = 0;
	log->commit = pos.index;
	pthread_mutex_unlock(&log->mutex);
	return old;
}

/* The segment no longer counts. If the file system has no space to remove its
 * file, the next start removes it. */
static int retire(struct log *log, struct segment *s)
{
	uint64_t number = s->number;
	struct segment *unused;
	int rc;

	pthread_mutex_lock(&log->mutex);
	unused = log_segment_unref(s);
	pthread_mutex_unlock(&log->mutex);
	log_segment_close(log, unused);
	rc = log_retire(log, number);
	return rc == STATUS_NO_SPACE ? 0 : rc;
}

int log_reset(struct log *log, struct raft_pos pos)
{
	struct segment **old;
	const char *text;
	size_t count;
	int rc;

	if (log->is_poisoned) {
		return STATUS_IO;
	}
	text = objection(log, pos);
	if (text != nullptr) {
		return log_trouble(log, STATUS_INVALID, "a reset", text);
	}
	rc = log_begin_empty(log, pos);
	if (rc == STATUS_NO_SPACE) {
		return rc; /* nothing has changed */
	}
	if (rc == 0) {
		log->retiring = 0;
		old = forget_all(log, pos, &count);
		for (size_t i = 0; i < count; i++) {
			int failed = retire(log, old[i]);

			rc = rc == 0 ? failed : rc;
		}
		mem_free(old);
	}
	log->is_poisoned = rc != 0;
	return rc;
}
