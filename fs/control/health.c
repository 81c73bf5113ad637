/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/health.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text/escape.h"
#include "fs/control/json_writer.h"

const struct health_check health_checks[] = {
	{"quorum", "a leader with a majority answers", false},
	{"writes", nullptr, true}, /* only if nothing else is critical */
	{"member", "all members answer", true},
	{"progress", "no member is known to be stalled", true},
	{"session", "this node has a session for its writes", true},
	{"lag", "no lag of 5 s or more is known", true},
	{"disk", "the data disk has free space", false},
	{"tree", "the tree is well within its limits", false},
	{"locks", "the locks are well within their limits", false},
	{"repair", "no member reports a repair", false},
	{"replica", "no replica is known to differ", false},
	{"diverged", "no member is known to have diverged", false},
	{"clock", "no wall clock is known to be wrong", true},
	{"level", "no upgrade is held up", true},
	{"address", "this node listens where it is called", true},
	{"data", nullptr, false}, /* only root's daemon checks it */
	{"resource", "no resource of this daemon is nearly used up", false},
	{"waiting", nullptr, false}, /* only in a hard mount */
	{"guard", nullptr, false},   /* not every daemon has one */
	{"loss", nullptr, false},
	{"owners", nullptr, false},
	{"reload", nullptr, false},
	{"holder", nullptr, false},
	{"mount", nullptr, false},
	{"encrypt", nullptr, false}, /* these three are seldom in progress */
	{"joining", nullptr, false},
	{"erasure", nullptr, false},
	{nullptr, nullptr, false},
};

bool health_has(const struct health *h, const char *about)
{
	for (size_t i = 0; i < h->count; i++) {
		if (strcmp(h->problems[i].about, about) == 0) {
			return true;
		}
	}
	return false;
}

struct health_problem *health_add(struct health *h,
				  enum health_severity severity,
				  const char *about, const char *action,
				  const char *format, ...)
{
	va_list args;

	if (h->count == HEALTH_PROBLEMS) {
		return nullptr;
	}
	va_start(args, format);
	h->problems[h->count] = (struct health_problem){
		.severity = severity,
		.about = about,
		.what = mem_vprintf(format, args),
		.action = mem_strdup(action),
	};
	va_end(args);
	return &h->problems[h->count++];
}

void health_note(struct health *h, const char *about, const char *format, ...)
{
	va_list args;

	if (h->note_count < HEALTH_NOTES) {
		va_start(args, format);
		h->notes[h->note_count++] =
			(struct health_note){about, mem_vprintf(format, args)};
		va_end(args);
	}
}

void health_deinit(struct health *h)
{
	for (size_t i = 0; i < h->note_count; i++) {
		mem_free(h->notes[i].what);
	}
	for (size_t i = 0; i < h->count; i++) {
		mem_free(h->problems[i].what);
		mem_free(h->problems[i].action);
	}
	mem_free(h->summary);
	*h = (struct health){};
}

enum health_severity health_severity(const struct health *h)
{
	enum health_severity worst = HEALTH_OK;

	for (size_t i = 0; i < h->count; i++) {
		if (h->problems[i].severity > worst) {
			worst = h->problems[i].severity;
		}
	}
	return worst;
}

/* --- Printing ------------------------------------------------------------- */

static const char *const upper[] = {"OK", "WARNING", "CRITICAL", "UNKNOWN"};
static const char *const lower[] = {"ok", "warning", "critical", "unknown"};

/* Call the function for each problem. The worst comes first, because monitoring
 * systems show only the first line. */
static void for_each_problem(const struct health *h,
			     void (*call)(void *context,
					  const struct health_problem *p),
			     void *context)
{
	for (int severity = HEALTH_UNKNOWN; severity > HEALTH_OK; severity--) {
		for (size_t i = 0; i < h->count; i++) {
			if ((int)h->problems[i].severity == severity) {
				call(context, &h->problems[i]);
			}
		}
	}
}

static void add_line(void *context, const struct health_problem *p)
{
	buffer_printf(context, "%s: ", upper[p->severity]);
	escape_append(context, bytes_of_text(p->what), ESCAPE_KEEP_BACKSLASHES);
	buffer_printf(context, ": %s\n", p->action);
}

static void add_ok_line(const struct health *h, struct buffer *out)
{
	buffer_printf(out, "%s: %s", upper[HEALTH_OK], h->summary);
	for (size_t i = 0; i < h->note_count; i++) {
		buffer_printf(out, "; %s", h->notes[i].what);
	}
	buffer_printf(out, "\n");
}

enum health_severity health_severity_of_text(const char *text)
{
	enum health_severity severity = HEALTH_OK;

	while (severity < HEALTH_UNKNOWN &&
	       strncmp(text, upper[severity], strlen(upper[severity])) != 0) {
		severity++;
	}
	return severity;
}

void health_text(const struct health *h, struct buffer *out)
{
	if (h->count == 0) {
		add_ok_line(h, out);
	}
	for_each_problem(h, add_line, out);
}

struct json_report {
	struct json_writer writer;
	bool keeps_letters;
};

/* All texts are ASCII, except for local paths. Their other bytes normally become
 * question marks, which scripts rely on. */
static void put_text(struct json_report *r, const char *key, const char *text)
{
	CLEANUP(buffer_deinit) struct buffer safe = {};

	escape_append(&safe, bytes_of_text(text),
		      (r->keeps_letters ? 0 : ESCAPE_NON_ASCII) |
			      ESCAPE_KEEP_BACKSLASHES | ESCAPE_QUESTION_MARKS);
	json_put_text(&r->writer, key, buffer_text(&safe));
}

static void put_problem(void *context, const struct health_problem *p)
{
	enum { INDENT = 5 }; /* aligns the keys with the first one */
	struct json_report *r = context;
	struct json_writer *w = &r->writer;

	json_begin_object(w, nullptr, JSON_ONE_LINE);
	json_put_text(w, "severity", lower[p->severity]);
	json_put_text(w, "about", p->about);
	json_break_line(w, INDENT);
	put_text(r, "what", p->what);
	json_break_line(w, INDENT);
	put_text(r, "action", p->action);
	json_end(w);
}

static void put_notes(const struct health *h, struct json_report *r)
{
	struct json_writer *w = &r->writer;

	json_begin_array(w, "notes", JSON_INDENTED);
	for (size_t i = 0; i < h->note_count; i++) {
		json_begin_object(w, nullptr, JSON_ONE_LINE);
		json_put_text(w, "about", h->notes[i].about);
		put_text(r, "what", h->notes[i].what);
		json_end(w);
	}
	json_end(w);
}

static void put_health(const struct health *h, struct json_report *r)
{
	enum health_severity severity = health_severity(h);
	struct json_writer *w = &r->writer;

	json_begin_object(w, nullptr, JSON_INDENTED);
	json_put_text(w, "health", lower[severity]);
	json_put_int(w, "exit_code", severity);
	json_begin_array(w, "problems", JSON_INDENTED);
	for_each_problem(h, put_problem, r);
	json_end(w);
	put_notes(h, r);
	if (h->verdict != nullptr && h->verdict_age_ms != UINT64_MAX) {
		json_put_text(w, "verified", h->verdict);
		json_put_uint(w, "verified_ms", h->verdict_age_ms);
	}
	json_end(w);
}

void health_json(const struct health *h, struct buffer *out)
{
	put_health(h, &(struct json_report){.writer.out = out});
}

void health_json_with_letters(const struct health *h, struct buffer *out)
{
	put_health(h, &(struct json_report){.writer.out = out,
					    .keeps_letters = true});
}
