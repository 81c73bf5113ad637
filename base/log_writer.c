/* SPDX-License-Identifier: Apache-2.0 */
#include "base/log_writer.h"

#include <string.h>
#include <sys/param.h>

#include "base/thread.h"
#include "base/wait.h"

/* In the queue, this precedes the text of each line. */
struct line_header {
	enum log_level level;
	size_t size;
};

/* --- The queue; the mutex is held ----------------------------------------- */

static void append(struct log_writer *w, const void *data, size_t size)
{
	size_t end = (w->first + w->used) % LOG_QUEUE_BYTES;
	size_t before_wrap = MIN(size, LOG_QUEUE_BYTES - end);

	memcpy(w->queue + end, data, before_wrap);
	memcpy(w->queue, (const char *)data + before_wrap, size - before_wrap);
	w->used += size;
}

static void take(struct log_writer *w, void *data, size_t size)
{
	unsigned char *to = data;

	for (size_t i = 0; i < size; i++) {
		to[i] = w->queue[w->first];
		w->first = (w->first + 1) % LOG_QUEUE_BYTES;
	}
	w->used -= size;
}

static bool fits_in_queue(const struct log_writer *w,
			  const struct log_line *line)
{
	return w->used + sizeof(struct line_header) + line->size <=
	       LOG_QUEUE_BYTES;
}

/* --- The thread ----------------------------------------------------------- */

/* The mutex is held by the caller, but released while the line is written. */
static void write_next(struct log_writer *w)
{
	struct log_line line;
	struct line_header header;
	unsigned lost;

	w->is_writing = true;
	if (w->used > 0) {
		take(w, &header, sizeof header);
		take(w, line.text, header.size);
		line.level = header.level;
		line.size = header.size;
		pthread_mutex_unlock(&w->mutex);
		w->write(&line);
	} else {
		lost = w->lost_lines;
		w->lost_lines = 0;
		pthread_mutex_unlock(&w->mutex);
		w->lost(lost);
	}
	pthread_mutex_lock(&w->mutex);
	w->is_writing = false;
	pthread_cond_broadcast(&w->changed);
}

static void *run(void *context)
{
	struct log_writer *w = context;

	pthread_mutex_lock(&w->mutex);
	for (;;) {
		while (w->used == 0 && w->lost_lines == 0) {
			pthread_cond_wait(&w->changed, &w->mutex);
		}
		write_next(w);
	}
	return nullptr;
}

void log_writer_start(struct log_writer *w)
{
	pthread_t thread;

	pthread_mutex_lock(&w->mutex);
	if (!w->is_running) {
		wait_init(&w->changed);
		if (thread_try_start(&thread, "raftfs-log", run, w) == 0) {
			pthread_detach(thread);
			w->is_running = true;
		}
	}
	pthread_mutex_unlock(&w->mutex);
}

void log_writer_put(struct log_writer *w, const struct log_line *line)
{
	const struct line_header header = {.level = line->level,
					   .size = line->size};
	bool is_running;

	pthread_mutex_lock(&w->mutex);
	is_running = w->is_running;
	if (is_running && (w->lost_lines > 0 || !fits_in_queue(w, line))) {
		w->lost_lines++;
	} else if (is_running) {
		append(w, &header, sizeof header);
		append(w, line->text, line->size);
		pthread_cond_broadcast(&w->changed);
	}
	pthread_mutex_unlock(&w->mutex);
	if (!is_running) {
		w->write(line);
	}
}

void log_writer_flush(struct log_writer *w, unsigned ms)
{
	struct timespec until = wait_until(ms);
	int rc = 0;

	pthread_mutex_lock(&w->mutex);
	while (rc == 0 && w->is_running &&
	       (w->is_writing || w->used > 0 || w->lost_lines > 0)) {
		rc = pthread_cond_timedwait(&w->changed, &w->mutex, &until);
	}
	pthread_mutex_unlock(&w->mutex);
}
