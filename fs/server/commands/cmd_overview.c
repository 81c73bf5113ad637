/* SPDX-License-Identifier: Apache-2.0 */
/* The command overview, which only `raftfsctl top` sends. It needs no quorum.
 *
 * The answer is JSON: in `members`, what each has last reported (kv/status/overview.h), and
 * in `events`, the recent events. With the argument "ask", the members are asked anew. The
 * command does not wait for them, so the client repeats it without the argument while
 * `awaited` is true. */
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/metrics/recent_events.h"
#include "fs/control/json_writer.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "kv/status/overview.h"
#include "kv/status/status.h"

static void put_member(struct json_writer *w, const char *name,
		       const struct kv_overview *o)
{
	json_begin_object(w, nullptr, JSON_ONE_LINE);
	json_put_text(w, "name", name);
	json_put_uint(w, "age_ms", clock_ms() - o->received_ms);
	json_put_text(w, "role", o->role);
	json_put_uint(w, "term", o->term);
	json_put_uint(w, "last", o->last);
	json_put_uint(w, "commit", o->commit);
	json_put_uint(w, "applied", o->applied);
	json_put_uint(w, "snapshot_done_bytes", o->snapshot_done_bytes);
	json_put_uint(w, "snapshot_size_bytes", o->snapshot_size_bytes);
	json_end(w);
}

static void put_members(struct json_writer *w, struct command_call *call)
{
	CLEANUP(mem_release) struct kv_status *status = call_node_status(call);
	bool is_awaited = false;

	json_begin_array(w, "members", JSON_ONE_LINE);
	for (size_t i = 0; i < status->node.member_count; i++) {
		const struct node_member *m = &status->node.members[i];
		struct kv_overview o = kv_overview_of(call->kv, m->id);

		is_awaited |= o.is_awaited;
		if (o.received_ms != 0) {
			put_member(w, m->name, &o);
		}
	}
	json_end(w);
	json_put_bool(w, "awaited", is_awaited);
}

/* Times are given since 1970. */
static void put_events(struct json_writer *w)
{
	struct recent_event events[RECENT_EVENTS_MAX];
	size_t count = recent_list(events);
	int64_t boot_ms = (int64_t)(clock_wall_ns() - clock_ns()) / 1000000;

	json_begin_array(w, "events", JSON_ONE_LINE);
	for (size_t i = 0; i < count; i++) {
		json_begin_object(w, nullptr, JSON_ONE_LINE);
		json_put_int(w, "time_ms", boot_ms + events[i].time_ms);
		json_put_text(w, "kind", recent_kind_names[events[i].kind]);
		json_put_name(w, "text", bytes_of_text(events[i].text), 0);
		json_end(w);
	}
	json_end(w);
}

static enum call_progress start_overview(struct command_call *call)
{
	struct json_writer w = {.out = &call->out};

	if (call->request.arg_count > 0 &&
	    strcmp(call->request.args[0], "ask") == 0) {
		kv_overview_ask(call->kv);
	}
	json_begin_object(&w, nullptr, JSON_ONE_LINE);
	put_members(&w, call);
	put_events(&w);
	json_end(&w);
	return answer_done(call);
}

const struct server_command server_overview = {
	.name = "overview",
	.lane = CALL_AT_ONCE,
	.start = start_overview,
};
