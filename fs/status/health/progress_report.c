/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/health/progress_report.h"

#include "fs/status/health/reachability.h"

static const struct {
	const char *what;
	const char *cause, *remedy; /* only of a stall */
} texts[NODE_PROGRESS_COUNT] = {
	[NODE_SLOW_LINE] = {.what = "slow line"},
	[NODE_SLOW_DISK] = {.what = "busy disk"},
	[NODE_SLOW_SNAPSHOT] = {.what = "receives a snapshot"},
	[NODE_STALLED_MTU] = {"large packets do not reach it, probably because "
			      "of a wrong MTU",
			      "mtu", PROGRESS_REPORT_MTU_REMEDY},
	[NODE_STALLED_DISK] = {"its disk is stalled or full", "disk",
			       "look at its data disk, and at dmesg there"},
	[NODE_STALLED_UNKNOWN] = {"it does not get the entries or the snapshot "
				  "that it needs",
				  "unknown",
				  "see its log and the leader's, and check the "
				  "network between them"},
};

const char *progress_report_cause(enum node_progress progress)
{
	return texts[progress].cause;
}

/* Such a member applies nothing, but health names the true cause. */
static bool awaits_repair_turn(const struct kv_status *s,
			       const struct node_member *m)
{
	return kv_status_is_self(s, m)
		       ? s->repair_obstacle != nullptr
		       : s->awaits_repair_turn[m - s->node.members];
}

/* A wrong MTU breaks the link again and again, so such a member often seems down. */
enum node_progress progress_report_of(const struct kv_status *s,
				      const struct node_member *m)
{
	if (awaits_repair_turn(s, m)) {
		return NODE_KEEPS_UP;
	}
	return health_is_down(s, m) && m->progress != NODE_STALLED_MTU
		       ? NODE_KEEPS_UP
		       : m->progress;
}

/* A leader that misses the large packets of one follower still serves the others. */
static void add_stalled(const struct kv_status *s, const struct node_member *m,
			struct health *h)
{
	health_add(h, HEALTH_WARNING, "progress", texts[m->progress].remedy,
		   "%s%s %s %s", m->name,
		   kv_status_is_self(s, m) ? " (this node)" : "",
		   kv_status_is_leader(s, m)
			   ? "leads, but"
			   : "answers, but makes no progress:",
		   texts[m->progress].what);
}

void progress_report_stalled(const struct kv_status *s, struct health *h)
{
	for (size_t i = 0; i < s->node.member_count; i++) {
		const struct node_member *m = &s->node.members[i];

		if (progress_report_cause(progress_report_of(s, m)) !=
		    nullptr) {
			add_stalled(s, m, h);
		}
	}
}

void progress_report_slow(const struct kv_status *s, struct health *h)
{
	CLEANUP(buffer_deinit) struct buffer slow = {};

	for (size_t i = 0; i < s->node.member_count; i++) {
		const struct node_member *m = &s->node.members[i];
		enum node_progress progress = progress_report_of(s, m);

		if (progress != NODE_KEEPS_UP &&
		    progress_report_cause(progress) == nullptr) {
			buffer_printf(&slow, "%s%s (%s)",
				      slow.size > 0 ? ", " : "", m->name,
				      texts[progress].what);
		}
	}
	if (slow.size > 0) {
		health_note(h, "slow", "behind, but advancing: %s",
			    buffer_text(&slow));
	}
}
