/* SPDX-License-Identifier: Apache-2.0 */
/* log.h - the messages of the program. They go to stderr, and from a daemon in
 * the background to a file and to the system log.
 *
 * A line is "TIME LEVEL NAME: text". The text is a phrase in the terms of the
 * Raft paper or of POSIX, followed by key=value pairs: "became leader term=3
 * votes=2". Log each fact once, where it is handled. Any thread may log.
 *
 * The text is escaped (base/text/escape.h), so a name in it can neither forge a
 * line nor steer a terminal. Callers need not escape anything.
 *
 * In a daemon no call waits until a line is written. Separate threads write the
 * lines (log_writer.h). If a destination such as the system log blocks for a
 * while, lines are dropped. A later line tells how many. A process that is
 * killed or aborts may lose its last lines. */
#ifndef BASE_LOG_H
#define BASE_LOG_H

#include "base/check.h"

enum log_level {
	LOG_LEVEL_ERROR,
	LOG_LEVEL_WARN,
	LOG_LEVEL_INFO,
	LOG_LEVEL_DEBUG
};

/* Set the name of this node and the least important level that is logged. Call
 * it before any thread starts. name must stay valid until the process exits. */
void log_setup(const char *name, enum log_level least_important);
/* For a daemon in the foreground: a thread writes to stderr from now on. After
 * this or one of the next two functions the process must not fork and continue
 * in the child, because the child would lack the thread. */
void log_start(void);
/* For a daemon that leaves its terminal: all lines go to the system log, and
 * only errors still go to stderr. It is not an error if there is no system log.
 * Call it before other threads start. */
void log_to_syslog(void);
/* Append all lines to the file `name` in a directory, too. Its mode is 0600.
 * When it has LIMIT_LOG_FILE_BYTES, it is renamed to `name`.old and a new file
 * begins. That much disk space is reserved, so the reason can be logged even if
 * the disk is full.
 *
 * The file replaces stderr. So it also gets what others write there, such as a
 * failed CHECK or the report of a sanitizer. It begins with the first lines
 * since log_to_syslog().
 *
 * `directory` is a descriptor, which must stay open until the process exits.
 * Return 0, or STATUS_IO with errno set; nothing has changed then. Call this
 * only once. Other threads may be logging. */
[[nodiscard]] int log_to_file(int directory, const char *name);

/* Wait until all lines so far are written, but at most two seconds. exit()
 * calls this, too. */
void log_flush(void);

[[gnu::format(printf, 1, 2)]]
void log_error(const char *format, ...);
[[gnu::format(printf, 1, 2)]]
void log_warn(const char *format, ...);
[[gnu::format(printf, 1, 2)]]
void log_info(const char *format, ...);
[[gnu::format(printf, 1, 2)]]
void log_debug(const char *format, ...);

/* Log the line as an error and exit with code 1, at once and
 * without cleaning up. It is for a node that cannot go on, for example after a
 * failed sync. */
[[gnu::format(printf, 1, 2)]] [[noreturn]] void log_fatal(const char *format,
							  ...);
/* Have log_fatal() call this between its line and the exit, on its own thread.
 * Set it before other threads can fail. */
typedef void (*log_last_words)(void *context, const char *line);
void log_on_fatal(log_last_words call, void *context);

#endif
