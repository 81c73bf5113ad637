/* SPDX-License-Identifier: Apache-2.0 */
/* The log of each member as a bar. All bars show the same range of log indexes. */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "fs/cli/top/metrics_read.h"
#include "fs/cli/top/tables.h"

enum {
	UNKNOWN = -1,
	ROLE_COLUMNS = 10,
	STATE_COLUMNS = 12,
	CELLS_MIN = 4,
	CELLS_MAX = 60,
};

struct log_row {
	const json_t *member; /* of the status */
	bool is_self;
	const char *role;
	long long term, last, commit, applied; /* or UNKNOWN */
	struct progress snapshot; /* its total is 0 if there is none */
};

struct layout {
	int name_columns, term_columns, index_columns, cells;
	long long commit; /* the highest that is known */
	long long base;	  /* the index before the first cell */
	long long cell_entries;
};

/* --- What is known of a member -------------------------------------------- */

/* A new node's own configuration lists it as invited until it has caught up. */
static bool is_self(const struct sample *s, const json_t *m)
{
	return strcmp(sample_text(m, "name"), sample_text(s->status, "name")) ==
	       0;
}

/* Return what the member says about itself, or nullptr. The last report of a member that is
 * down still tells where its log ended. */
static const json_t *report_of(const struct sample *s, const json_t *m)
{
	const json_t *reports = json_object_get(s->overview, "members");

	for (size_t i = 0; i < json_array_size(reports); i++) {
		const json_t *r = json_array_get(reports, i);
		long long age_ms = sample_number(r, "age_ms") -
				   sample_number(m, "heard_ms");

		if (strcmp(sample_text(r, "name"), sample_text(m, "name")) ==
			    0 &&
		    age_ms < 2LL * HEALTH_SILENT_MS) {
			return r;
		}
	}
	return is_self(s, m) ? s->status : nullptr;
}

/* Without a report, only a leader knows something: what the member has acknowledged. */
static struct log_row row_of(const struct sample *s, const json_t *m)
{
	const json_t *report = report_of(s, m);
	long long match = sample_number(m, "match");
	struct log_row r = {
		.member = m,
		.is_self = is_self(s, m),
		.role = member_role(s, m),
		.term = UNKNOWN,
		.last = match > 0 ? match : UNKNOWN,
		.commit = UNKNOWN,
		.applied = UNKNOWN,
		.snapshot.task = PROGRESS_SNAPSHOT,
	};

	if (report == nullptr) {
		return r;
	}
	r.term = sample_number(report, "term");
	r.last =
		MAX(sample_number(report, "last"), member_is_up(m) ? 0 : match);
	r.commit = sample_number(report, "commit");
	r.applied = sample_number(report, "applied");
	if (report == s->status) {
		if (!metrics_transfer(s->metrics, &r.snapshot)) {
			r.snapshot.total = 0;
		}
	} else if (member_is_up(m)) {
		r.snapshot.done =
			(uint64_t)sample_number(report, "snapshot_done_bytes");
		r.snapshot.total =
			(uint64_t)sample_number(report, "snapshot_size_bytes");
		if (strcmp(sample_text(m, "standing"), "voter") == 0) {
			r.role = sample_text(report, "role");
		}
	}
	return r;
}

static long long lag_of(const struct log_row *r, const struct layout *l)
{
	long long reached = r->applied != UNKNOWN ? r->applied : r->last;

	return reached == UNKNOWN ? UNKNOWN : MAX(l->commit - reached, 0);
}

/* --- The layout ----------------------------------------------------------- */

static int digits(long long number)
{
	return snprintf(nullptr, 0, "%lld", number);
}

/* Choose the finest scale at which both indexes are within the bars. The range moves by a
 * third at once, so that the bars visibly grow. */
static void fit_range(struct layout *l, long long low, long long high)
{
	for (l->cell_entries = 1;; l->cell_entries *= 2) {
		long long end =
			roundup(high / l->cell_entries + 1, l->cells / 3);

		l->base = MAX(end - l->cells, 0) * l->cell_entries;
		if (l->base == 0 || l->base + l->cell_entries <= low) {
			return;
		}
	}
}

static struct layout layout_of(const struct page *p, const struct sample *s,
			       const struct log_row *rows, size_t count)
{
	struct layout l = {.name_columns = member_name_columns(s),
			   .term_columns = (int)strlen("TERM")};
	double lag = metrics_value(s->metrics, "lag_entries");
	long long low = LLONG_MAX, high = 0;

	/* A follower that is behind has been told the leader's commit index. */
	l.commit = sample_number(s->status, "commit");
	if (lag >= (double)PROGRESS_LAG_ENTRIES) {
		l.commit = sample_number(s->status, "applied") + (long long)lag;
	}
	for (const struct log_row *r = rows; r < rows + count; r++) {
		l.term_columns = MAX(l.term_columns, digits(r->term));
		l.commit = MAX(l.commit, r->commit);
		high = MAX(high, MAX(r->last, l.commit));
		if (r->last != UNKNOWN) {
			low = MIN(low,
				  r->commit != UNKNOWN ? r->commit : r->last);
		}
	}
	l.index_columns = MAX(digits(high), (int)strlen("COMMIT"));
	l.cells = (int)p->columns - l.name_columns - ROLE_COLUMNS -
		  STATE_COLUMNS - l.term_columns - (int)strlen("  [] ") -
		  2 * (l.index_columns + 1);
	l.cells = MIN(MAX(l.cells, CELLS_MIN), CELLS_MAX);
	fit_range(&l, low, high);
	return l;
}

/* --- Drawing -------------------------------------------------------------- */

static void add_number(struct page *p, int columns, long long number)
{
	if (number == UNKNOWN) {
		buffer_printf(&p->text, "%*s", columns, "-");
	} else {
		buffer_printf(&p->text, "%*lld", columns, number);
	}
}

/* A cell of several entries shows the worst of them, so that no lag is hidden. */
static void add_cell(struct page *p, const struct log_row *r,
		     const struct layout *l, long long first)
{
	long long end =
		MIN(first + l->cell_entries - 1, MAX(r->last, l->commit));

	if (end < first) {
		buffer_printf(&p->text, " ");
	} else if (end > r->last) {
		page_cell(p, TONE_BAD, 0, ".");
	} else if (end > (r->commit != UNKNOWN ? r->commit : l->commit)) {
		page_cell(p, TONE_WARNING, 0, "+");
	} else {
		page_cell(p, member_is_up(r->member) ? TONE_GOOD : TONE_PLAIN,
			  0, "#");
	}
}

static void add_bar(struct page *p, const struct log_row *r,
		    const struct layout *l)
{
	if (r->last == UNKNOWN) {
		buffer_printf(&p->text, "  [%-*s]", l->cells,
			      l->cells >= (int)strlen(" unknown") ? " unknown"
								  : " ?");
		return;
	}
	buffer_printf(&p->text, "  [");
	for (int i = 0; i < l->cells; i++) {
		add_cell(p, r, l, l->base + i * l->cell_entries + 1);
	}
	buffer_printf(&p->text, "]");
}

static void add_row(struct page *p, const struct log_row *r,
		    const struct layout *l)
{
	const char *activity =
		lag_of(r, l) >= PROGRESS_LAG_ENTRIES ? "catching up" : nullptr;

	buffer_printf(&p->text, "%-*s", l->name_columns,
		      sample_text(r->member, "name"));
	page_cell(p, strcmp(r->role, "leader") == 0 ? TONE_HEADING : TONE_PLAIN,
		  ROLE_COLUMNS,
		  strcmp(r->role, "pre-candidate") == 0 ? "pre-vote" : r->role);
	member_add_state(p, r->member, STATE_COLUMNS,
			 r->snapshot.total > 0 ? "snapshot" : activity);
	add_number(p, l->term_columns, r->term);
	add_bar(p, r, l);
	add_number(p, l->index_columns + 1, r->commit);
	add_number(p, l->index_columns + 1, lag_of(r, l));
	buffer_printf(&p->text, "\n");
	/* The progress of this node itself is at the top of the page. */
	if (r->snapshot.total > 0 && !r->is_self) {
		buffer_printf(&p->text, "  ");
		progress_text(r->snapshot, MAX(p->columns, 3) - 2, &p->text);
		buffer_printf(&p->text, "\n");
	}
}

static void add_heading(struct page *p, const struct layout *l)
{
	char range[64];

	if (snprintf(range, sizeof range, "LOG %lld to %lld", l->base + 1,
		     l->base + l->cells * l->cell_entries) > l->cells + 2) {
		(void)snprintf(range, sizeof range, "LOG");
	}
	buffer_printf(&p->text, "\n%c%-*s%-*s%-*s%*s  %-*s %*s %*s%c\n",
		      TONE_HEADING, l->name_columns, "MEMBER", ROLE_COLUMNS,
		      "ROLE", STATE_COLUMNS, "STATE", l->term_columns, "TERM",
		      l->cells + 2, range, l->index_columns, "COMMIT",
		      l->index_columns, "LAG", TONE_PLAIN);
}

static void add_legend(struct page *p, const struct layout *l)
{
	static const char legend[] = "# committed  + uncommitted  . missing";
	int end = l->name_columns + ROLE_COLUMNS + STATE_COLUMNS +
		  l->term_columns + 2 + (int)strlen(legend);

	buffer_printf(&p->text, "%*s\n", MIN(end, (int)p->columns - 1), legend);
}

void log_table(struct page *p, const struct sample *s)
{
	const json_t *members = json_object_get(s->status, "members");
	size_t count = MIN(json_array_size(members), LIMIT_PEERS);
	struct log_row rows[LIMIT_PEERS] = {};
	struct layout l;

	for (size_t i = 0; i < count; i++) {
		rows[i] = row_of(s, json_array_get(members, i));
	}
	l = layout_of(p, s, rows, count);
	add_heading(p, &l);
	for (size_t i = 0; i < count; i++) {
		add_row(p, &rows[i], &l);
	}
	add_legend(p, &l);
}
