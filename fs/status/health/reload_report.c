/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/health/reload_report.h"

#include <string.h>

#include "base/clock.h"
#include "fs/control/reload_protocol.h"
#include "fs/status/local/reloaders.h"

enum {
	SHOWN_MAX = 4 /* `raftfsctl reloads` lists them all */,
	STUCK_MINUTES = 5
};

#define REMEDY "see raftfsctl reloads, and the log of that watch"

struct survey {
	const struct kv_status *status;
	struct health *h;
	size_t shown_count, own_count;
};

bool reload_report_is_of_member(const struct kv_status *status,
				const struct fs_reload *report)
{
	for (size_t i = 0; i < status->node.member_count; i++) {
		if (strcmp(status->node.members[i].name, report->node) == 0) {
			return true;
		}
	}
	return false;
}

static void examine(void *context, const struct fs_reload *report)
{
	CLEANUP(buffer_deinit) struct buffer cause = {};
	struct survey *s = context;
	bool is_stuck =
		report->phase == FS_RELOAD_RUNNING &&
		clock_wall_ns() >
			report->time_ns + STUCK_MINUTES * 60'000'000'000ULL;

	if ((report->status == 0 && !is_stuck) ||
	    !reload_report_is_of_member(s->status, report)) {
		return;
	}
	s->own_count += strcmp(report->node, s->status->name) == 0;
	if (s->h == nullptr || s->shown_count++ >= SHOWN_MAX) {
		return;
	}
	if (is_stuck) {
		health_add(s->h, HEALTH_WARNING, "reload", REMEDY,
			   "the command of the watch %s has run on %s for over "
			   "%d minutes, and the other nodes wait for it",
			   report->name, report->node, STUCK_MINUTES);
	} else {
		reload_status_text(report->status, &cause);
		health_add(s->h, HEALTH_WARNING, "reload", REMEDY,
			   "the command of the watch %s has failed on %s with "
			   "%s, so its service may use old files",
			   report->name, report->node, buffer_text(&cause));
	}
}

size_t reload_report_health(struct kv *kv, const struct kv_status *status,
			    struct health *h)
{
	struct survey s = {status, h, 0, reloaders_count_unnamed()};
	struct kv_view *view = kv_view_open(kv);

	if (h != nullptr && s.own_count > 0) {
		health_add(h, HEALTH_WARNING, "reload",
			   "see the logs of raftfsctl watch --exec on this "
			   "node; --name tells them apart",
			   "the command of %zu %s without a name has failed, "
			   "and is repeated",
			   s.own_count, s.own_count == 1 ? "watch" : "watches");
	}
	(void)fs_reload_each(&view->reader, "", examine, &s);
	kv_view_close(kv, view);
	return s.own_count;
}
