/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/mount_health.h"

#include <stdatomic.h>

#include "base/log.h"
#include "base/mem.h"

static const struct {
	enum health_severity severity;
	const char *about, *what, *action;
} problems[MOUNT_HEALTH_PROBLEMS] = {
	[MOUNT_HEALTH_NOT_SERVED] =
		{HEALTH_CRITICAL, "mount",
		 "calls in the mount fail until this node has caught up with "
		 "its cluster, or wait if the mount is hard",
		 "let it reach the other members"},
	[MOUNT_HEALTH_NO_HOLDER] =
		{HEALTH_WARNING, "holder",
		 "no holder keeps the mount, so it would end with this daemon",
		 "start the holder again before you stop this node; see the "
		 "log"},
	[MOUNT_HEALTH_OTHER_OPTIONS] =
		{HEALTH_WARNING, "mount",
		 "the mount was made with other mount options than this daemon "
		 "has, and keeps them",
		 "unmount it, and start raftfs again"},
	[MOUNT_HEALTH_OTHER_PIDS] =
		{HEALTH_WARNING, "mount",
		 "the mount was made in another PID namespace, so callers are "
		 "unknown: changes of other nodes raise no inotify events, and "
		 "raftfsctl run cannot fence its commands",
		 "run the holder and the node in the PID namespace of the "
		 "host, "
		 "and mount again"},
};

static atomic_bool present[MOUNT_HEALTH_PROBLEMS];
static atomic_bool kept;

void mount_health_set_kept(bool is_kept)
{
	kept = is_kept;
}

bool mount_health_is_kept(void)
{
	return kept;
}

bool mount_health_has(enum mount_health_problem problem)
{
	return present[problem];
}

void mount_health_set(enum mount_health_problem problem, bool is_present)
{
	present[problem] = is_present;
}

void mount_health_warn(enum mount_health_problem problem)
{
	present[problem] = true;
	log_warn("%s; %s", problems[problem].what, problems[problem].action);
}

void mount_health_report(struct health *h)
{
	for (size_t i = 0; i < MOUNT_HEALTH_PROBLEMS; i++) {
		if (present[i]) {
			health_add(h, problems[i].severity, problems[i].about,
				   problems[i].action,
				   mem_strdup(problems[i].what));
		}
	}
}
