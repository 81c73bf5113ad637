/* SPDX-License-Identifier: Apache-2.0 */
/* The members as one node sees them. Only the leader knows the lag of others. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "fs/cli/top/metrics_read.h"
#include "fs/cli/top/tables.h"

enum { STATE_COLUMNS = 10 };

bool member_is_up(const json_t *m)
{
	return sample_flag(m, "connected") &&
	       json_is_integer(json_object_get(m, "heard_ms")) &&
	       sample_number(m, "heard_ms") < HEALTH_SILENT_MS;
}

/* A voter counts as a follower if it answers while there is a leader. */
const char *member_role(const struct sample *s, const json_t *m)
{
	const char *standing = sample_text(m, "standing");

	if (sample_flag(m, "leader")) {
		return "leader";
	}
	if (strcmp(standing, "voter") != 0) {
		return standing;
	}
	if (sample_flag(m, "self")) {
		return sample_text(s->status, "role");
	}
	return member_is_up(m) && sample_flag(s->status, "quorum") ? "follower"
								   : standing;
}

void member_add_state(struct page *p, const json_t *m, int columns,
		      const char *activity)
{
	if (strcmp(sample_text(m, "standing"), "invited") == 0) {
		page_cell(p, TONE_PLAIN, columns,
			  activity != nullptr ? activity : "-");
	} else if (sample_flag(m, "diverged")) {
		page_cell(p, TONE_BAD, columns, "diverged");
	} else if (!member_is_up(m)) {
		page_cell(p, TONE_BAD, columns, "no link");
	} else if (sample_flag(m, "repairing")) {
		page_cell(p, TONE_WARNING, columns, "repairing");
	} else if (activity != nullptr) {
		page_cell(p, TONE_WARNING, columns, activity);
	} else {
		page_cell(p, TONE_GOOD, columns, "up");
	}
}

int member_name_columns(const struct sample *s)
{
	const json_t *members = json_object_get(s->status, "members");
	size_t columns = strlen("MEMBER ");

	for (size_t i = 0; i < json_array_size(members); i++) {
		size_t size =
			strlen(sample_text(json_array_get(members, i), "name"));

		columns = size > columns ? size : columns;
	}
	return (int)columns + 2;
}

static void add_contact(struct page *p, const json_t *m)
{
	const char *address = sample_text(m, "address");
	char heard[32] = "never";

	if (sample_flag(m, "self")) {
		(void)snprintf(heard, sizeof heard, "self");
	} else if (json_is_integer(json_object_get(m, "heard_ms"))) {
		(void)snprintf(heard, sizeof heard, "%.1f s",
			       (double)sample_number(m, "heard_ms") / 1000);
	}
	buffer_printf(&p->text, "%9s  %s%s\n", heard,
		      address[0] != '\0' ? address : "-",
		      sample_flag(m, "avoid_leading") ? "  avoid-leading" : "");
}

static void add_member(struct page *p, const struct sample *s, const json_t *m,
		       int name_columns)
{
	const char *name = sample_text(m, "name");
	double lag = metrics_value(s->metrics,
				   "member_lag_entries{member=\"%s\"}", name);
	char lag_text[32] = "-";

	if (sample_flag(m, "self")) {
		lag = metrics_value(s->metrics, "lag_entries");
	}
	if (!isnan(lag)) {
		(void)snprintf(lag_text, sizeof lag_text, "%.0f", lag);
	}
	buffer_printf(&p->text, "%-*s%-14s", name_columns, name,
		      member_role(s, m));
	member_add_state(p, m, STATE_COLUMNS, nullptr);
	buffer_printf(&p->text, "%7s ", lag_text);
	add_contact(p, m);
}

void member_table(struct page *p, const struct sample *s)
{
	const json_t *members = json_object_get(s->status, "members");
	int columns = member_name_columns(s);

	buffer_printf(&p->text, "\n");
	page_cell(p, TONE_HEADING, columns, "MEMBER");
	page_cell(p, TONE_HEADING, 0,
		  "ROLE          STATE         LAG     HEARD  ADDRESS\n");
	for (size_t i = 0; i < json_array_size(members); i++) {
		add_member(p, s, json_array_get(members, i), columns);
	}
}

void address_table(struct page *p, const struct sample *s)
{
	const json_t *members = json_object_get(s->status, "members");
	int columns = member_name_columns(s);

	buffer_printf(&p->text, "\n");
	page_cell(p, TONE_HEADING, columns, "MEMBER");
	page_cell(p, TONE_HEADING, 0, "    HEARD  ADDRESS\n");
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *m = json_array_get(members, i);

		buffer_printf(&p->text, "%-*s", columns,
			      sample_text(m, "name"));
		add_contact(p, m);
	}
}
