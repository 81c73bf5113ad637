/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/top/screen.h"

#include <curses.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "fs/cli/error.h"
#include "fs/cli/top/letters.h"

/* Each tone is the number of its color pair. */
static bool start_colors(void)
{
	if (!page_has_colors() || !has_colors() || start_color() == ERR ||
	    use_default_colors() == ERR) {
		return false;
	}
	init_pair(TONE_GOOD, COLOR_GREEN, -1);
	init_pair(TONE_WARNING, COLOR_YELLOW, -1);
	init_pair(TONE_BAD, COLOR_RED, -1);
	return true;
}

static chtype attribute_of(int tone, bool is_colored)
{
	if (tone == TONE_HEADING) {
		return A_BOLD;
	}
	return is_colored && tone != TONE_PLAIN ? (chtype)COLOR_PAIR(tone)
						: A_NORMAL;
}

/* Return the nearest first row at which the page still fills the window. */
static int limit_scrolling(const struct page *p, int first_row)
{
	int hidden = (int)page_line_count(p) - (LINES - 1);

	first_row = first_row < hidden ? first_row : hidden;
	return first_row > 0 ? first_row : 0;
}

static void draw(const struct page *p, int first_row, bool is_colored)
{
	int row = -first_row, column = 0;

	erase();
	for (size_t i = 0; i < p->text.size && row < LINES - 1;) {
		const char *at = (const char *)p->text.data + i;
		struct letter l = letters_first(bytes_of(at, p->text.size - i));

		if (page_is_tone(*at)) {
			attrset((int)attribute_of(*at, is_colored));
		} else if (*at == '\n') {
			row++;
			column = 0;
		} else {
			if (row >= 0 && column + (int)l.columns <= COLS) {
				mvaddnstr(row, column, at, (int)l.size);
			}
			column += (int)l.columns;
		}
		i += l.size;
	}
	attrset(A_NORMAL);
	mvaddnstr(LINES - 1, 0,
		  "q: quit   up, down: scroll to problems, addresses and rates",
		  COLS);
	/* Others write to the terminal too, as wall(1) does. So forget where the cursor is
	 * and what is shown. clearok() would flicker. */
	mvcur(-1, -1, 0, 0);
	fflush(stdout); /* mvcur() writes there, and refresh() does not */
	redrawwin(stdscr);
	refresh();
}

static int rows_scrolled(int key)
{
	switch (key) {
	case KEY_UP:
		return -1;
	case KEY_DOWN:
		return 1;
	case KEY_PPAGE:
		return 1 - LINES;
	case KEY_NPAGE:
		return LINES - 1;
	default:
		return 0;
	}
}

/* After a hangup getch() no longer waits, and isatty() fails. */
static void show(const struct screen_source *source, bool is_colored)
{
	uint64_t due_ms = clock_ms() + source->frame_ms;
	int first_row = 0;

	for (int key = ERR; key != 'q' && isatty(STDIN_FILENO); key = getch()) {
		struct page page = {.columns = (size_t)COLS,
				    .rows = (size_t)LINES - 1};
		uint64_t now_ms = clock_ms();

		if (now_ms >= due_ms) {
			source->advance(source->context);
			now_ms = clock_ms();
			due_ms = now_ms + source->frame_ms;
		}
		source->lay_out(source->context, &page);
		first_row =
			limit_scrolling(&page, first_row + rows_scrolled(key));
		draw(&page, first_row, is_colored);
		buffer_deinit(&page.text);
		timeout((int)(due_ms - now_ms));
	}
}

/* A terminal that terminfo lacks is most likely a new one, and those emulate xterm. The
 * type "unknown" is different: like "dumb", it says that there may be no screen. */
static bool open_terminal(const char *type)
{
	return type != nullptr && page_has_terminal() &&
	       strcmp(type, "unknown") != 0 &&
	       (newterm(type, stdout, stdin) != nullptr ||
		newterm("xterm", stdout, stdin) != nullptr);
}

bool screen_run(const struct screen_source *source)
{
	const char *type = getenv("TERM");

	if (!isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO)) {
		return false;
	}
	if (!open_terminal(type)) {
		error_print("top: cannot draw on a terminal of type '%s', so "
			    "only one frame follows; set TERM to a type that "
			    "this machine's terminfo has",
			    type != nullptr ? type : "");
		return false;
	}
	cbreak();
	noecho();
	keypad(stdscr, TRUE);
	curs_set(0);
	show(source, start_colors());
	endwin();
	return true;
}
