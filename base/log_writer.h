/* SPDX-License-Identifier: Apache-2.0 */
/* log_writer.h - a thread that writes log lines, so that a thread which logs
 * never waits.
 *
 * Otherwise a system log that hangs, a pipe that nobody reads or a disk that
 * stalls would stop every thread that logs, even the event loop. The lines wait
 * in a queue of fixed size. When the queue is full, all further lines are lost
 * until it has been written. So a single line can tell how many are missing, at
 * the place where they are missing.
 *
 * log.c has one writer for the system log and one for stderr. If one of them
 * hangs, the other one goes on. */
#ifndef BASE_LOG_WRITER_H
#define BASE_LOG_WRITER_H

#include <pthread.h>
#include <stddef.h>

#include "base/log.h"

enum { LOG_LINE_BYTES_MAX = 1024, LOG_QUEUE_BYTES = 1 << 19 };

struct log_line {
	enum log_level level;
	size_t size;
	char text[LOG_LINE_BYTES_MAX];
};

/* Static memory. The owner initializes the two functions and the mutex. */
struct log_writer {
	/* The writer's thread calls these. They may block without limit. */
	void (*write)(const struct log_line *line);
	void (*lost)(unsigned lines); /* reports dropped lines */

	pthread_mutex_t mutex; /* protects all fields below */
	bool is_running;
	pthread_cond_t changed; /* initialized once is_running */
	bool is_writing;
	unsigned lost_lines; /* not yet reported by lost() */
	size_t first, used;  /* bytes of the queue, which is a ring */
	unsigned char queue[LOG_QUEUE_BYTES];
};

/* Start the thread. After that the process must not fork and continue in the
 * child. If no thread can be created, each line is written by the thread that
 * logs it, as before the start. */
void log_writer_start(struct log_writer *w);
/* Any thread. The call never blocks once the writer runs. */
void log_writer_put(struct log_writer *w, const struct log_line *line);
/* Wait until all lines are written, but at most `ms` milliseconds. */
void log_writer_flush(struct log_writer *w, unsigned ms);

#endif
