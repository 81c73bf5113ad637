/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/commands/trace_text.h"

#include <inttypes.h>

enum { BAR_COLUMNS = 20 };

static const struct {
	const char *keyword;
	const char *text;
} states[] = {
	[KV_TRACE_SILENT] = {"silent", "does not answer"},
	[KV_TRACE_STARTED] = {"silent", "has stopped answering"},
	[KV_TRACE_LOST] =
		{"lost",
		 "was restarted, or a later trace has replaced this one"},
	[KV_TRACE_REPORTED] = {"ok", ""},
};

static uint64_t all_changes(const struct kv_trace *trace)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < trace->node_count; i++) {
		sum += trace->nodes[i].summary.changes;
	}
	return sum;
}

/* --- Text ----------------------------------------------------------------- */

void trace_text_heading(const struct kv_trace *trace, struct buffer *out)
{
	buffer_printf(out, "Observing for %u s.\n", trace->seconds);
}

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

void trace_text_begin_json(const struct kv_trace *trace, struct json_writer *w)
{
	json_begin_object(w, nullptr, JSON_ONE_LINE);
	json_put_uint(w, "seconds", trace->seconds);
	json_break_line(w, 1);
}

static void put_timeline(struct json_writer *w, const char *key,
			 const struct timeline_row *rows)
{
	json_break_line(w, 3);
	json_begin_object(w, key, JSON_ONE_LINE);
	for (unsigned i = 0; i < TRACE_POINTS; i++) {
		const struct timeline_row *r = &rows[i];

		if (r->count == 0) {
			continue;
		}
		json_break_line(w, 4);
		json_begin_object(w, timeline_point_name(i), JSON_ONE_LINE);
		json_put_uint(w, "count", r->count);
		json_put_uint(w, "total_p50_us", r->total_p50_us);
		json_put_uint(w, "total_p99_us", r->total_p99_us);
		json_put_uint(w, "step_p50_us", r->step_p50_us);
		json_put_uint(w, "step_p99_us", r->step_p99_us);
		json_end(w);
	}
	json_end(w);
}

static void put_node(struct json_writer *w, const struct kv_trace_node *node)
{
	const struct trace_summary *s = &node->summary;

	json_begin_object(w, nullptr, JSON_ONE_LINE);
	json_put_text(w, "name", node->name);
	json_put_bool(w, "leader", node->is_leader);
	json_put_text(w, "state", states[node->state].keyword);
	if (node->state == KV_TRACE_REPORTED) {
		json_break_line(w, 3);
		json_put_uint(w, "changes", s->changes);
		json_put_uint(w, "entries", s->entries);
		json_put_uint(w, "syncs", s->syncs);
		json_put_uint(w, "batches", s->batches);
		put_timeline(w, "own", s->own);
		put_timeline(w, "other", s->other);
	}
	json_end(w);
}

void trace_text_json(const struct kv_trace *trace, struct json_writer *w)
{
	json_put_uint(w, "changes", all_changes(trace));
	json_begin_array(w, "nodes", JSON_INDENTED);
	for (size_t i = 0; i < trace->node_count; i++) {
		put_node(w, &trace->nodes[i]);
	}
	json_end(w);
	json_end(w);
}
