/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/progress_bar.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/text/format.h"

enum { REDRAW_MS = 100, CELLS = 24, DEFAULT_COLUMNS = 80 };

static const char *const labels[] = {
	[PROGRESS_BACKUP] = "saving",
	[PROGRESS_RESTORE] = "restoring",
	[PROGRESS_READ] = "reading",
	[PROGRESS_CHECK] = "checking",
	[PROGRESS_CHECK_TREE] = "checking the tree",
	[PROGRESS_EXTRACT] = "extracting",
	[PROGRESS_SNAPSHOT] = "receiving snapshot",
	[PROGRESS_COPY] = "copying",
	[PROGRESS_COPY_FILES] = "copying",
	[PROGRESS_COMPARE] = "comparing",
	[PROGRESS_WAIT] = "waiting for the daemon:",
	[PROGRESS_FREE] = "waiting until deleted files are freed",
	[PROGRESS_ERASE] = "erasing",
	[PROGRESS_VERIFY] = "verifying",
	[PROGRESS_ENTRIES] = "catching up",
};

size_t progress_columns(int fd)
{
	struct winsize size = {};

	return ioctl(fd, TIOCGWINSZ, &size) == 0 && size.ws_col > 0
		       ? size.ws_col
		       : DEFAULT_COLUMNS;
}

static void add_percentage(struct progress p, struct buffer *out)
{
	uint64_t done = p.done < p.total ? p.done : p.total;

	buffer_printf(out, "%3" PRIu64 "%% [", done * 100 / p.total);
	for (uint64_t i = 0; i < CELLS; i++) {
		buffer_append(out, i < done * CELLS / p.total ? "#" : ".", 1);
	}
	buffer_printf(out, "] ");
	if (p.task == PROGRESS_ENTRIES) {
		buffer_printf(out, "%" PRIu64 " entries left", p.total - done);
	} else if (p.task == PROGRESS_COPY_FILES) {
		buffer_printf(out, "%" PRIu64 " of %" PRIu64 " files", done,
			      p.total);
	} else if (p.task != PROGRESS_VERIFY) {
		format_size(out, done, FORMAT_SIZE_FIXED);
		buffer_printf(out, " of ");
		format_size(out, p.total, FORMAT_SIZE_FIXED);
	}
}

void progress_text(struct progress p, size_t columns, struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer line = {};

	buffer_printf(&line, "%s ", labels[p.task]);
	if (p.total > 0) {
		add_percentage(p, &line);
	} else if (p.task == PROGRESS_COPY_FILES ||
		   p.task == PROGRESS_COMPARE || p.task == PROGRESS_WAIT) {
		buffer_printf(&line, "%" PRIu64 " %s", p.done,
			      p.task == PROGRESS_WAIT ? "s" : "files");
	} else if (p.task != PROGRESS_FREE) {
		format_size(&line, p.done, FORMAT_SIZE_FIXED);
	}
	buffer_printf(out, "%.*s", (int)columns - 1, buffer_text(&line));
}

void progress_bar_draw(struct progress_bar *bar, struct progress p)
{
	bool is_complete = p.total > 0 && p.done >= p.total;
	uint64_t now_ms = clock_ms();
	CLEANUP(buffer_deinit) struct buffer line = {};

	if ((now_ms < bar->drawn_ms + REDRAW_MS &&
	     is_complete == bar->is_complete) ||
	    !isatty(STDERR_FILENO)) {
		return;
	}
	progress_text(p, progress_columns(STDERR_FILENO), &line);
	fprintf(stderr, "\r%-*s", (int)bar->drawn_columns, buffer_text(&line));
	*bar = (struct progress_bar){line.size, now_ms, is_complete};
}

void progress_bar_end(struct progress_bar *bar)
{
	if (bar->is_complete) {
		fputc('\n', stderr);
	} else if (bar->drawn_columns > 0) {
		fprintf(stderr, "\r%*s\r", (int)bar->drawn_columns, "");
	}
	*bar = (struct progress_bar){};
}
