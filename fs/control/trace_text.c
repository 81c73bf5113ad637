/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/trace_text.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/status.h"

enum { DEFAULT_S = 5, BAR_COLUMNS = 20 };

static const struct {
	const char *keyword;
	const char *text;
} states[] = {
	[KV_TRACE_SILENT] = {"silent", "does not answer"},
	[KV_TRACE_UNSUPPORTED] = {"unsupported",
				  "runs a release that cannot trace"},
	[KV_TRACE_STARTED] = {"silent", "has stopped answering"},
	[KV_TRACE_LOST] =
		{"lost",
		 "was restarted, or a later trace has replaced this one"},
	[KV_TRACE_REPORTED] = {"ok", ""},
};

int trace_text_parse(char *const *words, size_t count, uint32_t *seconds,
		     struct buffer *problem)
{
	static const char joined[] = "--seconds=";
	const char *value;
	unsigned long number;

	if (count == 0) {
		*seconds = DEFAULT_S;
		return 0;
	}
	if (count == 2 && strcmp(words[0], "--seconds") == 0) {
		value = words[1];
	} else if (count == 1 &&
		   strncmp(words[0], joined, strlen(joined)) == 0) {
		value = words[0] + strlen(joined);
	} else {
		buffer_printf(problem,
			      "usage: raftfsctl trace [--seconds N] [--json]");
		return STATUS_INVALID;
	}
	number = strtoul(value, NULL, 10);
	if (value[strspn(value, "0123456789")] != '\0' || number < 1 ||
	    number > LIMIT_TRACE_S) {
		buffer_printf(problem,
			      "bad --seconds '%s': expected a whole number "
			      "from 1 to %d",
			      value, LIMIT_TRACE_S);
		return STATUS_INVALID;
	}
	*seconds = (uint32_t)number;
	return 0;
}

void trace_text_heading(const struct kv_trace *trace, bool json,
			struct buffer *out)
{
	buffer_printf(out,
		      json ? "{\"seconds\": %u,\n" : "Observing for %u s.\n",
		      trace->seconds);
}

static uint64_t all_changes(const struct kv_trace *trace)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < trace->node_count; i++) {
		sum += trace->nodes[i].summary.changes;
	}
	return sum;
}

/* --- Text ----------------------------------------------------------------- */

/* Draw the median step so that it ends at the median total. */
static void print_bar(const struct timeline_row *row, uint32_t width_us,
		      struct buffer *out)
{
	uint64_t end = (uint64_t)row->total_p50_us * BAR_COLUMNS / width_us;
	uint64_t size = (uint64_t)row->step_p50_us * BAR_COLUMNS / width_us;

	for (uint64_t i = 0; i < end; i++) {
		buffer_append(out, i + size >= end ? "=" : " ", 1);
	}
	buffer_printf(out, "|\n");
}

static void print_timeline(const char *title, const struct timeline_row *rows,
			   struct buffer *out)
{
	uint32_t width_us = 1;

	if (rows[TRACE_APPLIED].count == 0) {
		return;
	}
	for (unsigned i = 0; i < TRACE_POINTS; i++) {
		if (rows[i].total_p50_us > width_us) {
			width_us = rows[i].total_p50_us;
		}
	}
	buffer_printf(out, "  %-14s %7s %7s %7s %7s %7s\n", title, "count",
		      "total", "p99", "step", "p99");
	for (unsigned i = 0; i < TRACE_POINTS; i++) {
		const struct timeline_row *r = &rows[i];

		if (r->count > 0) {
			buffer_printf(out, "    %-12s %7u %7u %7u %7u %7u  ",
				      timeline_point_name(i), r->count,
				      r->total_p50_us, r->total_p99_us,
				      r->step_p50_us, r->step_p99_us);
			print_bar(r, width_us, out);
		}
	}
}

static void print_node(const struct kv_trace_node *node, struct buffer *out)
{
	const struct trace_summary *s = &node->summary;

	buffer_printf(out, "\n%s%s: ", node->name,
		      node->is_leader ? " (leader)" : "");
	if (node->state != KV_TRACE_REPORTED) {
		buffer_printf(out, "%s\n", states[node->state].text);
		return;
	}
	buffer_printf(out,
		      "changes=%" PRIu64 " entries=%" PRIu64 " syncs=%" PRIu64
		      " batches=%" PRIu64 "\n",
		      s->changes, s->entries, s->syncs, s->batches);
	print_timeline("own changes", s->own, out);
	print_timeline("other entries", s->other, out);
}

void trace_text_lines(const struct kv_trace *trace, struct buffer *out)
{
	uint64_t changes = all_changes(trace);

	buffer_printf(out,
		      "%" PRIu64 " change%s. Times are in "
		      "microseconds: the median, then p99.\n",
		      changes, changes == 1 ? "" : "s");
	for (size_t i = 0; i < trace->node_count; i++) {
		print_node(&trace->nodes[i], out);
	}
}

/* --- JSON ----------------------------------------------------------------- */

static void json_timeline(const char *key, const struct timeline_row *rows,
			  struct buffer *out)
{
	const char *comma = "";

	buffer_printf(out, ",\n   \"%s\": {", key);
	for (unsigned i = 0; i < TRACE_POINTS; i++) {
		const struct timeline_row *r = &rows[i];

		if (r->count == 0) {
			continue;
		}
		buffer_printf(out,
			      "%s\n    \"%s\": {\"count\": %u, "
			      "\"total_p50_us\": %u, \"total_p99_us\": %u, "
			      "\"step_p50_us\": %u, \"step_p99_us\": %u}",
			      comma, timeline_point_name(i), r->count,
			      r->total_p50_us, r->total_p99_us, r->step_p50_us,
			      r->step_p99_us);
		comma = ",";
	}
	buffer_printf(out, "}");
}

/* The name of a node needs no escapes (base/address.h). */
static void json_node(const struct kv_trace_node *node, struct buffer *out)
{
	const struct trace_summary *s = &node->summary;

	buffer_printf(out,
		      "{\"name\": \"%s\", \"leader\": %s, \"state\": \"%s\"",
		      node->name, node->is_leader ? "true" : "false",
		      states[node->state].keyword);
	if (node->state == KV_TRACE_REPORTED) {
		buffer_printf(out,
			      ",\n   \"changes\": %" PRIu64
			      ", \"entries\": %" PRIu64 ", \"syncs\": %" PRIu64
			      ", \"batches\": %" PRIu64,
			      s->changes, s->entries, s->syncs, s->batches);
		json_timeline("own", s->own, out);
		json_timeline("other", s->other, out);
	}
	buffer_printf(out, "}");
}

void trace_text_json(const struct kv_trace *trace, struct buffer *out)
{
	buffer_printf(out, " \"changes\": %" PRIu64 ", \"nodes\": [",
		      all_changes(trace));
	for (size_t i = 0; i < trace->node_count; i++) {
		buffer_printf(out, "%s\n  ", i > 0 ? "," : "");
		json_node(&trace->nodes[i], out);
	}
	buffer_printf(out, "\n]}\n");
}
