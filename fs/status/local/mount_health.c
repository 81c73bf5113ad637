/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/local/mount_health.h"

#include <poll.h>
#include <stdatomic.h>

#include "base/clock.h"
#include "base/log.h"

enum { HIDDEN_NOTE_MS = 3600 * 1000 };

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
		 "no holder keeps the mount, so it could end or hang when "
		 "this daemon exits",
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
	[MOUNT_HEALTH_NO_SENTRY] =
		{HEALTH_WARNING, "mount",
		 "raftfs-sentry does not run, so calls in the mount may hang "
		 "after a crash",
		 "run raftfsctl upgrade, or restart raftfs when convenient"},
	[MOUNT_HEALTH_REQUEST_TIMEOUT] =
		{HEALTH_WARNING, "mount",
		 "the kernel aborts the whole mount if one call waits too "
		 "long, such as for a lock or a quorum",
		 "set fs.fuse.default_request_timeout and "
		 "fs.fuse.max_request_timeout to 0, unmount, and start raftfs "
		 "again"},
	[MOUNT_HEALTH_NO_INJECTOR] =
		{HEALTH_WARNING, "mount",
		 "the process raftfs-inotify cannot run, so watchers hear "
		 "nothing of other nodes, and deleted files may not be freed",
		 "raise the daemon's limits of processes, memory and open "
		 "files, or stop what kills that process"},
};

static const struct {
	const char *who, *remedy;
} hidings[MOUNT_HEALTH_HIDINGS] = {
	[MOUNT_HEALTH_OTHER_NAMESPACE] =
		{"callers in another PID namespace",
		 "run raftfs in the PID namespace of the host (pid: host)"},
	[MOUNT_HEALTH_NO_PTRACE] = {"the system calls of some callers",
				    "give raftfs CAP_SYS_PTRACE"},
};

static _Atomic uint64_t noted_until_ms[MOUNT_HEALTH_HIDINGS];
static atomic_bool present[MOUNT_HEALTH_PROBLEMS];
static atomic_int sockets[MOUNT_HEALTH_PROBLEMS];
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
	struct pollfd closed = {.fd = sockets[problem]};

	return present[problem] || (closed.fd > 0 && poll(&closed, 1, 0) > 0);
}

void mount_health_watch(enum mount_health_problem problem, int socket)
{
	sockets[problem] = socket;
	if (socket <= 0) {
		mount_health_warn(problem);
	}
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

void mount_health_note_hidden(enum mount_health_hiding hiding)
{
	noted_until_ms[hiding] = clock_ms() + HIDDEN_NOTE_MS;
}

const char *mount_health_hiding_remedy(enum mount_health_hiding hiding)
{
	return hidings[hiding].remedy;
}

void mount_health_report(struct health *h)
{
	for (enum mount_health_problem i = 0; i < MOUNT_HEALTH_PROBLEMS; i++) {
		if (mount_health_has(i)) {
			health_add(h, problems[i].severity, problems[i].about,
				   problems[i].action, "%s", problems[i].what);
		}
	}
	for (enum mount_health_hiding i = 0; i < MOUNT_HEALTH_HIDINGS; i++) {
		if (clock_ms() < noted_until_ms[i]) {
			health_note(
				h, "callers",
				"%s are hidden from this daemon, so the limits "
				"in raftfs-calls(7) apply to them: %s",
				hidings[i].who, hidings[i].remedy);
		}
	}
}
