/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/top/display.h"

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/os/progress_bar.h"
#include "fs/cli/error.h"
#include "fs/cli/top/letters.h"
#include "fs/cli/top/screen.h"
#include "fs/cli/top/tables.h"

enum { FRAME_MS = 1000 };

struct top {
	const struct arguments *arguments;
	const char *socket;
	struct sample before, now;
	uint64_t lag_max;
};

enum health_severity display_health(const struct arguments *a,
				    const char *socket, struct buffer *out)
{
	struct page page = {.columns = progress_columns(STDOUT_FILENO)};
	enum health_severity severity;
	struct sample s;

	letters_enable();
	sample_take(&s, a, socket);
	severity = s.severity;
	tables_health(&page, &s);
	page_render(&page, page_has_colors(), out);
	buffer_deinit(&page.text);
	sample_deinit(&s);
	return severity;
}

static void advance(void *context)
{
	struct top *t = context;

	sample_deinit(&t->before);
	t->before = t->now;
	sample_take(&t->now, t->arguments, t->socket);
	sample_add_activity(&t->now, t->arguments, t->socket);
}

static void lay_out(void *context, struct page *page)
{
	struct top *t = context;

	tables_top(page, &t->before, &t->now, &t->lag_max);
}

static void print_frame(struct top *t)
{
	struct page page = {.columns = progress_columns(STDOUT_FILENO)};
	CLEANUP(buffer_deinit) struct buffer text = {};

	(void)poll(nullptr, 0, FRAME_MS);
	advance(t);
	lay_out(t, &page);
	page_render(&page, false, &text);
	fputs(buffer_text(&text), stdout);
	buffer_deinit(&page.text);
}

bool display_top(const struct arguments *a, const char *socket)
{
	struct top t = {.arguments = a, .socket = socket};
	struct screen_source source = {FRAME_MS, advance, lay_out, &t};
	bool answers;

	if (isatty(STDOUT_FILENO)) {
		letters_enable();
	}
	advance(&t);
	answers = !sample_has_problem(&t.now, "daemon");
	if (!answers) {
		const json_t *problem = json_array_get(
			json_object_get(t.now.health, "problems"), 0);

		error_print("top: %s: %s", sample_text(problem, "what"),
			    sample_text(problem, "action"));
	} else if (!screen_run(&source)) {
		print_frame(&t);
	}
	sample_deinit(&t.before);
	sample_deinit(&t.now);
	return answers;
}
