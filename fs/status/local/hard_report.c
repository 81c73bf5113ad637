/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/local/hard_report.h"

#include <inttypes.h>

#include "base/os/proc.h"
#include "fs/tree/tree.h"

enum { LONG_WAIT_MS = 1000 }; /* shorter waits are part of normal work */

static struct hard_report_facts (*source)(void);

void hard_report_set_source(struct hard_report_facts (*get)(void))
{
	source = get;
}

struct hard_report_facts hard_report_facts(void)
{
	return source != nullptr ? source() : (struct hard_report_facts){};
}

const char *hard_report_obstacle(const struct kv_status *s)
{
	struct hard_report_facts facts = hard_report_facts();

	if (!facts.is_wanted) {
		return "";
	}
	if (facts.has_old_holder) {
		return "its holder is of raftfs 0.3.0: while this node runs, "
		       "restart raftfs-holder or send it SIGTERM";
	}
	return s->node.level < FS_LEVEL_HARD_MOUNTS
		       ? "it needs level 6, and so raftfs 0.4.0 on all nodes"
		       : "";
}

bool hard_report_is_in_effect(const struct kv_status *s)
{
	return hard_report_facts().is_wanted &&
	       hard_report_obstacle(s)[0] == '\0';
}

/* The kernel counts a call that waits for the lock of a file or a directory as a hung
 * task. The settings can change at any time. */
static bool panics_over_hung_tasks(void)
{
	return proc_sysctl_is_set("kernel/hung_task_panic") &&
	       proc_sysctl_is_set("kernel/hung_task_timeout_secs");
}

void hard_report_health(const struct kv_status *s, struct health *h)
{
	struct hard_report_facts facts = hard_report_facts();
	const char *obstacle = hard_report_obstacle(s);

	if (obstacle[0] != '\0') {
		health_note(h, "hard", "the mount is not hard yet, because %s",
			    obstacle);
	}
	if (facts.is_wanted && panics_over_hung_tasks()) {
		health_note(h, "panic",
			    "calls that wait in a long outage can make the "
			    "kernel panic: set kernel.hung_task_panic to 0, "
			    "or hard = no");
	}
	if (facts.waiting_ms >= LONG_WAIT_MS) {
		health_add(h, HEALTH_WARNING, "waiting",
			   "restore the quorum; to make them fail and lose "
			   "their locks, set hard = no and run raftfsctl "
			   "upgrade",
			   "calls wait in the hard mount: %zu, the "
			   "oldest for %" PRIu64 " s",
			   facts.waiting_count, facts.waiting_ms / 1000);
	}
}
