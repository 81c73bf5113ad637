/* SPDX-License-Identifier: Apache-2.0 */
#include "base/log.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/log_writer.h"
#include "base/status.h"
#include "base/text/escape.h"
#include "base/text/format.h"

enum { FLUSH_MS = 1000 };

static const char *node_name = "raftfs";
static enum log_level level_max = LOG_LEVEL_INFO;
static enum log_level stderr_level_max = LOG_LEVEL_DEBUG;
static bool use_syslog;
static log_last_words on_fatal;
static void *on_fatal_context;

/* The file that replaces stderr. */
static struct {
	pthread_mutex_t mutex;
	bool is_open;
	int directory;
	char early[4 * LOG_LINE_BYTES_MAX]; /* lines from before it was open */
	size_t early_size;
	char name[LIMIT_NAME_BYTES - 3];
} file = {.mutex = PTHREAD_MUTEX_INITIALIZER};

void log_setup(const char *name, enum log_level least_important)
{
	node_name = name;
	level_max = least_important;
}

static void write_all(const char *text, size_t size)
{
	if (write(STDERR_FILENO, text, size) < 0) {
		/* There is no other place to report this. */
	}
}

/* --- The file ------------------------------------------------------------- */

static int open_file(void)
{
	int fd = openat(file.directory, file.name,
			O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	bool is_redirected;

	if (fd < 0) {
		return STATUS_IO;
	}
	/* Not every file system can reserve space; that is not an error. */
	(void)fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, LIMIT_LOG_FILE_BYTES);
	is_redirected = dup2(fd, STDERR_FILENO) == STDERR_FILENO;
	(void)close(fd);
	return is_redirected ? 0 : STATUS_IO;
}

/* Begin a new file if the present one is full. If that fails, the present one
 * grows beyond its limit, so that no line is lost. The mutex is held. */
static void rotate_if_full(size_t size)
{
	char old[sizeof file.name + 4];
	struct stat st;

	if (fstat(STDERR_FILENO, &st) != 0 ||
	    st.st_size + (off_t)size <= LIMIT_LOG_FILE_BYTES) {
		return;
	}
	snprintf(old, sizeof old, "%s.old", file.name);
	if (renameat(file.directory, file.name, file.directory, old) == 0) {
		(void)open_file();
	}
}

static bool is_stderr(int directory, const char *name)
{
	struct stat named;
	struct stat own;

	return fstatat(directory, name, &named, 0) == 0 &&
	       fstat(STDERR_FILENO, &own) == 0 && named.st_dev == own.st_dev &&
	       named.st_ino == own.st_ino;
}

/* A program that has inherited the file as its stderr has written the errors to
 * it already. */
static void write_early(bool has_errors)
{
	static const char error[] = " error ";
	const char *end = file.early + file.early_size;
	const char *next;

	for (const char *at = file.early; at < end; at = next) {
		const char *level = memchr(at, ' ', (size_t)(end - at));

		next = (const char *)memchr(at, '\n', (size_t)(end - at)) + 1;
		if (!has_errors || memcmp(level, error, strlen(error)) != 0) {
			write_all(at, (size_t)(next - at));
		}
	}
}

int log_to_file(int directory, const char *name)
{
	bool is_inherited = is_stderr(directory, name);
	int rc;

	pthread_mutex_lock(&file.mutex);
	file.directory = directory;
	snprintf(file.name, sizeof file.name, "%s", name);
	rc = open_file();
	file.is_open = rc == 0;
	if (rc == 0) {
		stderr_level_max = LOG_LEVEL_DEBUG;
		write_early(is_inherited);
	}
	pthread_mutex_unlock(&file.mutex);
	if (rc == 0) {
		log_start();
	}
	return rc;
}

/* Each line is one write(), so that lines of several threads never mix. */
static void write_stderr(const struct log_line *line)
{
	pthread_mutex_lock(&file.mutex);
	if (file.is_open) {
		rotate_if_full(line->size);
	} else if (use_syslog &&
		   line->size <= sizeof file.early - file.early_size) {
		memcpy(file.early + file.early_size, line->text, line->size);
		file.early_size += line->size;
	}
	if (line->level <= stderr_level_max) {
		write_all(line->text, line->size);
	}
	pthread_mutex_unlock(&file.mutex);
}

/* --- Lines ---------------------------------------------------------------- */

static void stamp(struct log_line *line, enum log_level level)
{
	static const char *const names[] = {"error", "warn", "info", "debug"};
	char time[FORMAT_TIME_BYTES];
	struct timespec now;

	/* Not base/clock.h, which some unit tests replace. */
	clock_gettime(CLOCK_REALTIME, &now);
	format_time_ns(time, (uint64_t)now.tv_sec * 1000000000 +
				     (uint64_t)now.tv_nsec);
	line->level = level;
	line->size =
		(size_t)snprintf(line->text, sizeof line->text,
				 "%s %s %s: ", time, names[level], node_name);
}

/* Append the escaped text. If it is too long, it is cut off so that a newline
 * still fits. */
[[gnu::format(printf, 2, 0)]]
static void add_args(struct log_line *line, const char *format, va_list args)
{
	char text[LOG_LINE_BYTES_MAX] = "";

	(void)vsnprintf(text, sizeof text, format, args);
	line->size += escape_copy(line->text + line->size,
				  sizeof line->text - 1 - line->size,
				  bytes_of(text, strnlen(text, sizeof text)),
				  ESCAPE_KEEP_BACKSLASHES);
}

[[gnu::format(printf, 2, 3)]]
static void add(struct log_line *line, const char *format, ...);
static void add(struct log_line *line, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	add_args(line, format, args);
	va_end(args);
}

static void write_syslog(const struct log_line *line)
{
	static const int priorities[] = {LOG_ERR, LOG_WARNING, LOG_INFO,
					 LOG_DEBUG};

	syslog(priorities[line->level], "%.*s", (int)line->size, line->text);
}

static void syslog_lost(unsigned lines)
{
	syslog(LOG_WARNING,
	       "%s: %u lines are missing here: the system log did not accept "
	       "them",
	       node_name, lines);
}

static void stderr_lost(unsigned lines)
{
	struct log_line line;

	stamp(&line, LOG_LEVEL_WARN);
	add(&line, "%u lines are missing here: they could not be written",
	    lines);
	line.text[line.size++] = '\n';
	write_stderr(&line);
}

static struct log_writer to_syslog = {
	.write = write_syslog,
	.lost = syslog_lost,
	.mutex = PTHREAD_MUTEX_INITIALIZER,
};
static struct log_writer to_stderr = {
	.write = write_stderr,
	.lost = stderr_lost,
	.mutex = PTHREAD_MUTEX_INITIALIZER,
};

[[gnu::format(printf, 2, 0)]]
static void emit(enum log_level level, const char *format, va_list args)
{
	struct log_line line;
	size_t head;

	if (level > level_max) {
		return;
	}
	stamp(&line, level);
	head = line.size;
	add_args(&line, format, args);
	if (use_syslog) {
		struct log_line short_line = {.level = level};

		add(&short_line, "%s: %.*s", node_name, (int)(line.size - head),
		    line.text + head);
		log_writer_put(&to_syslog, &short_line);
	}
	line.text[line.size++] = '\n';
	log_writer_put(&to_stderr, &line);
}

#define EMIT(level)                                                            \
	do {                                                                   \
		va_list args;                                                  \
		va_start(args, format);                                        \
		emit(level, format, args);                                     \
		va_end(args);                                                  \
	} while (0)

void log_error(const char *format, ...)
{
	EMIT(LOG_LEVEL_ERROR);
}

void log_warn(const char *format, ...)
{
	EMIT(LOG_LEVEL_WARN);
}

void log_info(const char *format, ...)
{
	EMIT(LOG_LEVEL_INFO);
}

void log_debug(const char *format, ...)
{
	EMIT(LOG_LEVEL_DEBUG);
}

void log_on_fatal(log_last_words call, void *context)
{
	on_fatal = call;
	on_fatal_context = context;
}

/* Earlier lines are written first. Otherwise the queue could be full, and this
 * line would be lost. */
void log_fatal(const char *format, ...)
{
	char text[LOG_LINE_BYTES_MAX] = "";
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof text, format, args);
	va_end(args);
	log_flush();
	log_error("%s", text);
	log_flush();
	if (on_fatal != nullptr) {
		on_fatal(on_fatal_context, text);
	}
	_exit(1);
}

/* --- Starting and flushing ------------------------------------------------ */

void log_flush(void)
{
	log_writer_flush(&to_stderr, FLUSH_MS);
	log_writer_flush(&to_syslog, FLUSH_MS);
}

static void start(struct log_writer *w)
{
	static bool flushes_at_exit;

	log_writer_start(w);
	flushes_at_exit = flushes_at_exit || atexit(log_flush) == 0;
}

void log_start(void)
{
	start(&to_stderr);
}

void log_to_syslog(void)
{
	openlog("raftfs", LOG_PID, LOG_DAEMON);
	use_syslog = true;
	stderr_level_max = LOG_LEVEL_ERROR;
	start(&to_syslog);
}
