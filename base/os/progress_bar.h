/* SPDX-License-Identifier: Apache-2.0 */
/* progress_bar.h - shows the progress of a long task.
 *
 * A bar is drawn on stderr, and only if that is a terminal. It uses no escape
 * sequences. Not thread-safe. */
#ifndef BASE_OS_PROGRESS_BAR_H
#define BASE_OS_PROGRESS_BAR_H

#include "base/bytes.h"

/* A node that lags by fewer entries is only busy, and gets no bar. */
enum { PROGRESS_LAG_ENTRIES = 1000 };

enum progress_task {
	PROGRESS_BACKUP,
	PROGRESS_RESTORE,
	PROGRESS_READ,
	PROGRESS_CHECK,
	PROGRESS_CHECK_TREE,
	PROGRESS_EXTRACT,
	PROGRESS_SNAPSHOT,
	PROGRESS_COPY,
	PROGRESS_COPY_FILES, /* counts files */
	PROGRESS_COMPARE,    /* counts files */
	PROGRESS_WAIT,	     /* counts seconds */
	PROGRESS_FREE,	     /* counts nothing */
	PROGRESS_ERASE,
	PROGRESS_VERIFY,  /* has no unit */
	PROGRESS_ENTRIES, /* all others count bytes */
};

struct progress {
	enum progress_task task;
	uint64_t done;
	uint64_t total; /* 0: not known */
};

/* It begins as all zeros. */
struct progress_bar {
	size_t drawn_columns;
	uint64_t drawn_ms;
	bool is_complete;
};

/* Draw over the last state, at most ten times a second. */
void progress_bar_draw(struct progress_bar *bar, struct progress p);
/* Free the line for other output. A complete bar stays; any other is erased. */
void progress_bar_end(struct progress_bar *bar);

/* Append a bar that is narrower than `columns`, without a newline. */
void progress_text(struct progress p, size_t columns, struct buffer *out);
/* Return the width of the terminal at fd, or 80. */
size_t progress_columns(int fd);

#endif
