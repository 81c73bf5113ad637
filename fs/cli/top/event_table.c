/* SPDX-License-Identifier: Apache-2.0 */
/* The events of the cluster and the changes of files, in one list by time. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "base/mem.h"
#include "fs/cli/top/letters.h"
#include "fs/cli/top/tables.h"

enum {
	ROWS_MIN = 4,
	ROWS_MAX =
		20, /* in a window; a taller one also shows the tables that follow */
	FILES_MIN = 3, /* these rank above the events of the cluster */
	FILES_MAX = 10,
	NAME_COLUMNS_MIN = 16,
	DATED_AFTER_S = 12 * 3600,
};

/* If the rows do not suffice, events are chosen in this order, and then newest first. So no
 * stream of writes hides why the leader has changed. */
enum rank {
	RANK_LAST_ELECTION,
	RANK_LAST_FILES,
	RANK_CLUSTER,
	RANK_FILES,
	RANKS
};

struct event {
	long long time_ms; /* since 1970 */
	size_t sequence;   /* orders events of the same time */
	enum rank rank;
	bool is_election, is_shown;
	struct page lines;
};

struct event_list {
	struct event *at;
	size_t count, columns;
};

/* Add an event whose line has only its time so far. */
static struct event *begin_event(struct event_list *list, long long time_ms,
				 enum rank rank)
{
	struct event *e = &list->at[list->count];
	time_t time_s = (time_t)(time_ms / 1000);
	struct tm local = {};
	char text[32] = "";

	*e = (struct event){.time_ms = time_ms,
			    .sequence = list->count++,
			    .rank = rank,
			    .lines.columns = list->columns};
	(void)localtime_r(&time_s, &local);
	(void)strftime(text, sizeof text,
		       time(nullptr) - time_s > DATED_AFTER_S ? "%b %d %T"
							      : "%T",
		       &local);
	buffer_printf(&e->lines.text, "%s  ", text);
	return e;
}

static void add_cluster_event(struct event_list *list, const json_t *event)
{
	struct event *e = begin_event(list, sample_number(event, "time_ms"),
				      RANK_CLUSTER);
	size_t indent = e->lines.text.size;

	e->is_election = strcmp(sample_text(event, "kind"), "election") == 0;
	buffer_printf(&e->lines.text, "%c",
		      e->is_election ? TONE_HEADING : TONE_WARNING);
	page_wrap(&e->lines, indent, sample_text(event, "text"));
	buffer_printf(&e->lines.text, "%c", TONE_PLAIN);
}

/* --- Changes of files ----------------------------------------------------- */

static long long time_of_change(const json_t *change)
{
	struct tm utc = {};
	const char *ms =
		strptime(sample_text(change, "time"), "%Y-%m-%dT%T.", &utc);

	return ms != nullptr ? timegm(&utc) * 1000LL + strtol(ms, nullptr, 10)
			     : 0;
}

static const char *verb_of(const json_t *change)
{
	static const char *const verbs[][2] = {
		{"create", "created"},
		{"write", "wrote"},
		{"attrib", "changed attributes of"},
		{"delete", "deleted"},
		{"rename", "renamed"},
		{"exchange", "exchanged"},
		{"replace", "replaced"},
	};

	for (size_t i = 0; i < COUNT_OF(verbs); i++) {
		if (strcmp(sample_text(change, "kind"), verbs[i][0]) == 0) {
			return verbs[i][1];
		}
	}
	return "changed";
}

/* Any user can choose a name, so it is escaped, and a long one loses its beginning rather
 * than fill further lines that could pass for events. */
static void add_name(struct buffer *out, const char *name, long columns)
{
	size_t width_max = (size_t)MAX(columns, NAME_COLUMNS_MIN), width;
	CLEANUP(buffer_deinit) struct buffer text = {};
	struct bytes rest;

	letters_escape(&text, bytes_of_text(name[0] != '\0' ? name : "?"));
	rest = buffer_bytes(&text);
	width = letters_columns(rest);
	if (width > width_max) {
		buffer_printf(out, "...");
		width += strlen("...");
	}
	while (width > width_max) {
		struct letter l = letters_first(rest);

		width -= l.columns;
		rest = bytes_of(rest.data + l.size, rest.size - l.size);
	}
	buffer_append_bytes(out, rest);
}

static void add_change(struct event_list *list, const json_t *change,
		       enum rank rank)
{
	struct buffer *out =
		&begin_event(list, time_of_change(change), rank)->lines.text;
	const char *old_path = sample_text(change, "old_path");
	CLEANUP(buffer_deinit) struct buffer index = {};
	long end;

	buffer_printf(&index, " (index %.0f)\n",
		      json_number_value(json_object_get(change, "index")));
	end = (long)list->columns - (long)index.size;
	add_name(out, sample_text(change, "node"), LIMIT_NODE_NAME_BYTES);
	buffer_printf(out, " %s ", verb_of(change));
	if (old_path[0] != '\0') {
		add_name(out, old_path, (end - (long)out->size) / 2 - 2);
		buffer_printf(out, " -> ");
	}
	add_name(out, sample_text(change, "path"),
		 end - (long)letters_columns(buffer_bytes(out)));
	buffer_append_bytes(out, buffer_bytes(&index));
}

static bool has_same(const json_t *a, const json_t *b, const char *key)
{
	return strcmp(sample_text(a, key), sample_text(b, key)) == 0;
}

/* Creating a file and writing it piece by piece is shown as its last write. */
static bool is_continued(const json_t *change, const json_t *next)
{
	return strcmp(sample_text(next, "kind"), "write") == 0 &&
	       (has_same(change, next, "kind") ||
		strcmp(sample_text(change, "kind"), "create") == 0) &&
	       has_same(change, next, "path") &&
	       has_same(change, next, "node") &&
	       time_of_change(next) - time_of_change(change) < 1000;
}

static void add_changes(struct event_list *list, const json_t *changes)
{
	const json_t *newest[FILES_MAX];
	size_t count = 0;

	for (size_t i = json_array_size(changes); i > 0 && count < FILES_MAX;
	     i--) {
		const json_t *change = json_array_get(changes, i - 1);

		if (!is_continued(change, json_array_get(changes, i))) {
			newest[count++] = change;
		}
	}
	for (; count > 0; count--) {
		add_change(list, newest[count - 1],
			   count <= FILES_MIN ? RANK_LAST_FILES : RANK_FILES);
	}
}

/* --- Choosing what fits --------------------------------------------------- */

static int newest_first(const void *left, const void *right)
{
	const struct event *a = left, *b = right;

	if (a->time_ms != b->time_ms) {
		return a->time_ms > b->time_ms ? -1 : 1;
	}
	return (a->sequence < b->sequence) - (a->sequence > b->sequence);
}

static void choose(struct event_list *list, size_t rows)
{
	struct event *end = list->at + list->count;
	size_t used = 0;

	qsort(list->at, list->count, sizeof *list->at, newest_first);
	for (struct event *e = list->at; e < end; e++) {
		if (e->is_election) {
			e->rank = RANK_LAST_ELECTION;
			break;
		}
	}
	for (enum rank rank = 0; rank < RANKS; rank++) {
		for (struct event *e = list->at; e < end; e++) {
			if (e->rank == rank) {
				used += page_line_count(&e->lines);
				e->is_shown = used <= rows;
			}
		}
	}
}

static size_t rows_left(const struct page *p)
{
	size_t used = page_line_count(p);

	if (p->rows == 0) {
		return SIZE_MAX;
	}
	return p->rows < used + ROWS_MIN ? ROWS_MIN
					 : MIN(p->rows - used, ROWS_MAX);
}

void event_table(struct page *p, const struct sample *s)
{
	const json_t *events = json_object_get(s->overview, "events");
	struct event_list list = {
		.at = mem_alloc((json_array_size(events) + FILES_MAX) *
				sizeof *list.at),
		.columns = p->columns,
	};
	size_t rows, end_row;

	page_cell(p, TONE_HEADING, 0, "TIME      EVENT\n");
	if (s->overview == nullptr) {
		buffer_printf(
			&p->text,
			"This daemon reports no elections; see its log.\n");
	}
	for (size_t i = 0; i < json_array_size(events); i++) {
		add_cluster_event(&list, json_array_get(events, i));
	}
	add_changes(&list, s->changes);
	rows = rows_left(p);
	end_row = p->rows > 0 ? page_line_count(p) + rows : 0;
	choose(&list, rows);
	for (size_t i = list.count; i > 0; i--) {
		struct event *e = &list.at[i - 1];

		if (e->is_shown) {
			buffer_append_bytes(&p->text,
					    buffer_bytes(&e->lines.text));
		}
		buffer_deinit(&e->lines.text);
	}
	/* The tables below stay in place as events arrive. */
	while (page_line_count(p) < end_row) {
		buffer_printf(&p->text, "\n");
	}
	mem_free(list.at);
}
