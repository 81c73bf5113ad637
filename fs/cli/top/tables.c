/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/top/tables.h"

#include <string.h>

#include "base/text/format.h"
#include "fs/cli/top/metrics_read.h"

enum {
	CHECK_COLUMNS = 9,
	STATE_COLUMNS = 10,
	INDENT = CHECK_COLUMNS + STATE_COLUMNS
};

static enum tone tone_of(const char *severity)
{
	if (strcmp(severity, "ok") == 0) {
		return TONE_GOOD;
	}
	return strcmp(severity, "warning") == 0 ? TONE_WARNING : TONE_BAD;
}

static void add_title(struct page *p, const struct sample *s)
{
	const char *health = sample_text(s->health, "health");

	if (s->status != nullptr) {
		buffer_printf(&p->text, "%s: %s in term %lld, raftfs %s, ",
			      sample_text(s->status, "name"),
			      sample_text(s->status, "role"),
			      sample_number(s->status, "term"),
			      sample_text(s->status, "version"));
	}
	buffer_printf(&p->text, "health ");
	page_cell(p, tone_of(health), 0, health);
	buffer_printf(&p->text, "\n");
}

static void add_bar(struct page *p, struct progress progress)
{
	progress_text(progress, p->columns, &p->text);
	buffer_printf(&p->text, "\n");
}

static void add_bars(struct page *p, const struct sample *s, uint64_t *lag_max)
{
	struct progress backup = {.task = PROGRESS_BACKUP};
	struct progress snapshot = {.task = PROGRESS_SNAPSHOT};
	double value = metrics_value(s->metrics, "lag_entries");
	uint64_t lag =
		value >= (double)PROGRESS_LAG_ENTRIES ? (uint64_t)value : 0;

	if (lag == 0 || lag > *lag_max) {
		*lag_max = lag;
	}
	if (metrics_transfer(s->metrics, &backup)) {
		add_bar(p, backup);
	}
	if (metrics_transfer(s->metrics, &snapshot)) {
		add_bar(p, snapshot);
	} else if (lag > 0) {
		add_bar(p, (struct progress){PROGRESS_ENTRIES, *lag_max - lag,
					     *lag_max});
	}
}

static void add_check(struct page *p, const char *about, const char *severity,
		      const char *text)
{
	buffer_printf(&p->text, "%-*s", CHECK_COLUMNS, about);
	page_cell(p, tone_of(severity), STATE_COLUMNS, severity);
	page_wrap(p, INDENT, text);
}

static void add_heading(struct page *p)
{
	page_cell(p, TONE_HEADING, 0, "\nCHECK    STATE     DETAILS\n");
}

/* Add either the warnings, or the problems that are worse. */
static void add_problems(struct page *p, const struct sample *s,
			 bool of_warnings)
{
	const json_t *problems = json_object_get(s->health, "problems");

	for (size_t i = 0; i < json_array_size(problems); i++) {
		const json_t *problem = json_array_get(problems, i);
		const char *severity = sample_text(problem, "severity");

		if ((tone_of(severity) == TONE_WARNING) == of_warnings) {
			add_check(p, sample_text(problem, "about"), severity,
				  sample_text(problem, "what"));
			buffer_printf(&p->text, "%*s-> ", INDENT, "");
			page_wrap(p, INDENT + 3,
				  sample_text(problem, "action"));
		}
	}
}

static void add_last_round(const struct sample *s, struct buffer *text)
{
	const char *result = sample_text(s->health, "verified");

	if (result[0] != '\0') {
		buffer_printf(text, "; last round: %s (%lld min ago)", result,
			      sample_number(s->health, "verified_ms") / 60000);
	}
}

static void add_ok(struct page *p, const struct sample *s,
		   const struct health_check *c)
{
	CLEANUP(buffer_deinit) struct buffer text = {};

	buffer_printf(&text, "%s", c->passed);
	if (strcmp(c->about, "replica") == 0) {
		add_last_round(s, &text);
	} else if (strcmp(c->about, "repair") == 0 &&
		   metrics_value(s->metrics, "repair_time_seconds") > 0) {
		buffer_printf(&text, "; " HEALTH_REPAIRED_TEXT);
	}
	add_check(p, c->about, "ok", buffer_text(&text));
}

static void add_passed(struct page *p, const struct sample *s)
{
	bool has_quorum = !sample_has_problem(s, "quorum");

	for (const struct health_check *c = health_checks; c->about; c++) {
		if (c->passed != nullptr && (has_quorum || !c->needs_quorum) &&
		    !sample_has_problem(s, c->about)) {
			add_ok(p, s, c);
		}
	}
}

static void add_notes(struct page *p, const struct sample *s)
{
	const json_t *notes = json_object_get(s->health, "notes");

	for (size_t i = 0; i < json_array_size(notes); i++) {
		buffer_printf(&p->text, "%snote: ", i == 0 ? "\n" : "");
		page_wrap(p, strlen("note: "),
			  sample_text(json_array_get(notes, i), "what"));
	}
}

void tables_health(struct page *p, const struct sample *s)
{
	uint64_t lag_max = 0;

	add_title(p, s);
	add_bars(p, s, &lag_max);
	if (s->status != nullptr) {
		add_heading(p);
		add_passed(p, s);
		add_notes(p, s);
		member_table(p, s);
	}
	/* The end of the page stays on the screen, so the worst comes last. */
	if (s->severity != HEALTH_OK) {
		add_heading(p);
		add_problems(p, s, true);
		add_problems(p, s, false);
	}
}

/* A value that is missing is NAN, which no integer can hold. */
static void add_size(struct page *p, double bytes)
{
	format_size(&p->text, bytes > 0 ? (uint64_t)bytes : 0,
		    FORMAT_SIZE_FIXED);
}

static void add_sizes(struct page *p, const struct sample *s)
{
	double limit = metrics_value(s->metrics, "tree_limit_bytes");

	buffer_printf(&p->text, "commit %lld, applied %lld, ",
		      sample_number(s->status, "commit"),
		      sample_number(s->status, "applied"));
	if (limit > 0) {
		buffer_printf(&p->text, "tree ");
		add_size(p, metrics_value(s->metrics, "tree_bytes"));
		buffer_printf(&p->text, " of ");
		add_size(p, limit);
		buffer_printf(&p->text, ", ");
	}
	buffer_printf(&p->text, "disk ");
	add_size(p, (double)sample_number(s->status, "disk_free"));
	buffer_printf(&p->text, " free\n");
}

/* The list of all problems may be below the window. */
static void add_worst_problem(struct page *p, const struct sample *s)
{
	const json_t *problems = json_object_get(s->health, "problems");
	const char *worst = sample_text(s->health, "health");

	for (size_t i = 0; p->rows > 0 && i < json_array_size(problems); i++) {
		const json_t *problem = json_array_get(problems, i);

		if (strcmp(sample_text(problem, "severity"), worst) == 0) {
			page_cell(p, tone_of(worst), STATE_COLUMNS, worst);
			page_wrap(p, STATE_COLUMNS,
				  sample_text(problem, "what"));
			break;
		}
	}
	buffer_printf(&p->text, "\n");
}

void tables_top(struct page *p, const struct sample *before,
		const struct sample *s, uint64_t *lag_max)
{
	add_title(p, s);
	if (s->status != nullptr) {
		add_sizes(p, s);
	}
	add_bars(p, s, lag_max);
	if (s->status != nullptr) {
		log_table(p, s);
		add_worst_problem(p, s);
		event_table(p, s);
	}
	if (s->severity != HEALTH_OK) {
		add_heading(p);
		add_problems(p, s, false);
		add_problems(p, s, true);
	}
	if (s->status != nullptr) {
		address_table(p, s);
		rate_table(p, before, s);
	}
}
