/* SPDX-License-Identifier: Apache-2.0 */
/* judge.c - runs all checks on a history and prints the violations.
 *
 *   judge [--calm=MS] HISTORY MINIMUM TREE...
 *
 * HISTORY: a directory with the writers' files w1 w2 ..., and perhaps a file
 * `stale` with lines "NODE FROM UNTIL" (ns), see judge.h. At least MINIMUM
 * changes must have been acknowledged. With --calm, no change may have failed
 * or taken longer than MS, except while its node was restarting. A file `away`
 * lists those times in the same format. The exit code is 0 only if there is no
 * violation. */
#include "tests/tools/judge.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_BYTES_MAX = 512, SHOWN_MAX = 30 };

void violation(struct judge *j, const char *format, ...)
{
	va_list args;

	if (++j->violations > SHOWN_MAX) {
		return;
	}
	fputs("violation: ", stdout);
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	putchar('\n');
}

static void die(const char *what)
{
	perror(what);
	exit(2);
}

char *content(const struct judge *j, size_t tree, const char *file,
	      size_t *size)
{
	char path[4096], *data = nullptr;
	size_t space = 0, got;
	FILE *in;

	snprintf(path, sizeof path, "%s/%s", j->trees[tree], file);
	in = fopen(path, "r");
	if (in == nullptr) {
		return nullptr;
	}
	*size = 0;
	do {
		space += 65536;
		data = realloc(data, space);
		if (data == nullptr) {
			die("memory");
		}
		got = fread(data + *size, 1, space - *size, in);
		*size += got;
	} while (*size == space);
	if (ferror(in)) {
		die(path);
	}
	fclose(in);
	return data;
}

static bool overlaps(const struct window *windows, size_t count,
		     const struct event *e)
{
	for (size_t i = 0; i < count; i++) {
		if (e->node == windows[i].node &&
		    e->return_ns >= windows[i].from_ns &&
		    e->call_ns <= windows[i].until_ns) {
			return true;
		}
	}
	return false;
}

bool may_be_stale(const struct judge *j, const struct event *e)
{
	return overlaps(j->windows, j->window_count, e);
}

void each_file(struct judge *j, enum action first, enum action second,
	       void (*each)(struct judge *j, const char *file))
{
	const char *seen[256];
	size_t count = 0, k;

	for (size_t i = 0; i < j->count; i++) {
		const struct event *e = &j->events[i];

		if (e->action != first && e->action != second) {
			continue;
		}
		for (k = 0; k < count && strcmp(seen[k], e->file) != 0; k++)
			;
		if (k < count || count == sizeof seen / sizeof *seen) {
			continue;
		}
		seen[count++] = e->file;
		each(j, e->file);
	}
}

static void load_writer(struct judge *j, const char *path)
{
	char line[LINE_BYTES_MAX];
	FILE *in = fopen(path, "r");

	if (in == nullptr) {
		return;
	}
	while (fgets(line, sizeof line, in) != nullptr) {
		if ((j->count & (j->count - 1)) == 0) { /* full: double it */
			j->events = realloc(j->events, (2 * j->count +
							1) * sizeof *j->events);
		}
		if (j->events == nullptr) {
			die("memory");
		}
		if (!event_parse(line, &j->events[j->count])) {
			printf("not a history: %s: %s", path, line);
			exit(2);
		}
		j->count++;
	}
	fclose(in);
}

/* Read a file of the history, if it exists. Return the number of its lines. */
static size_t load_windows(const char *history, const char *name,
			   struct window *windows)
{
	char path[4096];
	long long from, until;
	unsigned node;
	size_t count = 0;
	FILE *in;

	snprintf(path, sizeof path, "%s/%s", history, name);
	in = fopen(path, "r");
	if (in == nullptr) {
		return 0;
	}
	while (count < WINDOWS_MAX &&
	       fscanf(in, "%u %lld %lld", &node, &from, &until) == 3) {
		windows[count++] = (struct window){
			.node = node, .from_ns = from, .until_ns = until};
	}
	fclose(in);
	return count;
}

static bool is_change(enum action action)
{
	return action != ACTION_READ && action != ACTION_TAIL;
}

static size_t summary(const struct judge *j)
{
	size_t changes = 0, refused = 0, unknown = 0, reads = 0, stale = 0;

	for (size_t i = 0; i < j->count; i++) {
		const struct event *e = &j->events[i];

		if (!is_change(e->action)) {
			reads++;
			stale += may_be_stale(j, e);
		} else if (e->outcome == OUTCOME_OK) {
			changes++;
		} else if (e->outcome == OUTCOME_UNKNOWN) {
			unknown++;
		} else if (e->outcome == OUTCOME_NO) {
			refused++;
		}
	}
	printf("judged %zu operations: %zu changes acknowledged, %zu refused, "
	       "%zu unknown; %zu reads, of which %zu may be stale; "
	       "%zu violations\n",
	       j->count, changes, refused, unknown, reads, stale,
	       j->violations);
	return changes;
}

static bool has_failed(const struct event *e)
{
	return e->outcome == OUTCOME_NO || e->outcome == OUTCOME_UNKNOWN;
}

/* Check that no writer noticed what happened in the cluster. */
static void judge_calm(struct judge *j, long long most_ms)
{
	long long longest = 0;

	for (size_t i = 0; i < j->count; i++) {
		const struct event *e = &j->events[i];
		long long ms = (e->return_ns - e->call_ns) / 1000000;

		if (!is_change(e->action) ||
		    overlaps(j->away, j->away_count, e)) {
			continue;
		}
		if (has_failed(e) || ms > most_ms) {
			violation(j,
				  "a change of writer %u at node %u %s after "
				  "%lld ms",
				  e->writer, e->node,
				  has_failed(e) ? "failed" : "was done only",
				  ms);
		}
		longest = ms > longest ? ms : longest;
	}
	printf("the longest change took %lld ms; ", longest);
}

int main(int argc, char **argv)
{
	struct judge j = {.end_ns = now_ns()};
	char path[4096];
	long long calm_ms = -1;

	if (argc > 1 && strncmp(argv[1], "--calm=", 7) == 0) {
		calm_ms = strtoll(argv[1] + 7, nullptr, 10);
		argc--;
		argv++;
	}

	if (argc < 4 || argc - 3 > TREES_MAX) {
		fputs("usage: judge [--calm=MS] HISTORY MINIMUM TREE...\n",
		      stderr);
		return 2;
	}
	for (int i = 3; i < argc; i++) {
		j.trees[j.tree_count++] = argv[i];
	}
	for (int w = 1; w < WRITERS_MAX; w++) {
		snprintf(path, sizeof path, "%s/w%d", argv[1], w);
		load_writer(&j, path);
	}
	j.window_count = load_windows(argv[1], "stale", j.windows);
	j.away_count = load_windows(argv[1], "away", j.away);

	judge_registers(&j);
	judge_logs(&j);
	judge_names(&j);
	if (calm_ms >= 0) {
		judge_calm(&j, calm_ms);
	}

	if (summary(&j) < strtoul(argv[2], nullptr, 10)) {
		printf("violation: fewer than %s changes were acknowledged\n",
		       argv[2]);
		return 1;
	}
	free(j.events);
	return j.violations != 0;
}
