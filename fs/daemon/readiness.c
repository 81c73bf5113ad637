/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/readiness.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/metrics/metric.h"
#include "base/text/shell_quote.h"
#include "base/thread.h"
#include "fs/control/config_file.h"
#include "fs/control/default_data.h"
#include "fs/daemon/guard/watchdog.h"
#include "fs/daemon/shutdown.h"
#include "fs/status/health/reachability.h"
#include "fs/status/node/advice.h"
#include "fs/tree/tree.h"
#include "kv/status/status.h"
#include "raft/transport/local_address.h"

enum {
	POLL_MS = 20,
	STATUS_MS = 1000,
	BOOT_MS = 20000,
	/* If the node or the network is late, a quorum still gets this long. */
	QUORUM_MS = 5000,
};

#define AWAITS_ADDRESS                                                         \
	"waiting for the address %s, which this machine does not have; if "    \
	"the machine has moved, set listen to its new HOST:PORT (--listen), "  \
	"start it again, and run raftfsctl member address"

/* mount.raftfs sets the second variable. */
void readiness_init(struct readiness *r, bool is_first)
{
	if (getenv("NOTIFY_SOCKET") != nullptr ||
	    getenv("RAFTFS_MOUNT_HELPER") != nullptr) {
		r->limit_ms = clock_ms() + BOOT_MS;
		r->awaits_network = is_first;
	}
}

void readiness_set_due(struct readiness *r)
{
	uint64_t now_ms = clock_ms();

	r->due_ms = now_ms + r->options->timeout_ms;
	if (r->limit_ms != 0) {
		r->due_ms =
			MIN(r->due_ms, MAX(r->limit_ms, now_ms + QUORUM_MS));
	}
}

/* The watchdog asks whether the event loop runs, not whether there is a quorum.
 * Otherwise a cut network would restart healthy daemons. */
static void feed_watchdog(const struct readiness *r)
{
	if (kv_has_run(r->kv, STATUS_MS)) {
		watchdog_feed();
	}
}

static bool has_root(struct readiness *r)
{
	struct fs_attr root;

	return fs_getattr(kv_newest(r->kv), FS_ROOT, &root) == 0;
}

/* Return whether the node is catching up. In the foreground no bar is shown,
 * because the log uses the terminal. */
static bool show_catching_up(struct readiness *r)
{
	const struct metric_transfer *t = &process_metrics.snapshot;
	struct progress p = {PROGRESS_SNAPSHOT, t->done_bytes, t->size_bytes};
	uint64_t commit = process_metrics.leader_commit,
		 applied = kv_applied(r->kv);
	uint64_t lag = commit > applied ? commit - applied : 0;

	if (kv_has_diverged(r->kv)) {
		return false;
	}
	if (!t->is_running) {
		if (lag < PROGRESS_LAG_ENTRIES) {
			return false;
		}
		r->lag_max = lag > r->lag_max ? lag : r->lag_max;
		p = (struct progress){PROGRESS_ENTRIES, r->lag_max - lag,
				      r->lag_max};
	}
	if (r->daemonize->in_background) {
		daemonize_progress(r->daemonize, p);
	}
	return true;
}

/* Wait until the tree has its root, because the mount is empty before. A single
 * node founds its cluster at once; others have to find each other first. The
 * wait ends when the report is due, or when the shutdown begins. */
static void wait_for_root(struct readiness *r)
{
	while (!has_root(r) && clock_ms() < r->due_ms &&
	       !shutdown_wait(POLL_MS)) {
		if (!r->has_thread) {
			(void)show_catching_up(r);
			feed_watchdog(r);
		}
	}
}

/* Does the node serve? Having a tree is not enough: the cluster may have
 * removed or replaced this node, and says so only when the node connects. A
 * leader is not enough either: writes wait for this node's session. */
static bool is_serving(struct readiness *r, struct kv_status *status)
{
	kv_status(r->kv, status);
	return status->quorum && status->session != 0 && !status->node.asking &&
	       has_root(r);
}

/* Was the line of an invitation pasted where the service would run the same node? */
static bool bypasses_service(const struct readiness *r)
{
	const struct options *o = r->options;

	return o->invitation.size > 0 && o->config == nullptr && !o->no_mount &&
	       r->limit_ms == 0 &&
	       strcmp(o->data_as_given, DEFAULT_DATA_OF_ROOT) == 0 &&
	       access("/run/systemd/system", F_OK) == 0 &&
	       access(CONFIG_FILE_DEFAULT, F_OK) == 0;
}

/* Append what the user who started the daemon should know. */
static void describe_state(const struct readiness *r,
			   const struct kv_status *status,
			   struct buffer *remark)
{
	if (health_awaits_address(status)) {
		buffer_printf(remark, AWAITS_ADDRESS,
			      status->node.advertised_address);
	} else if (!status->quorum) {
		buffer_printf(remark, "%s",
			      status->why[0] != '\0'
				      ? status->why
				      : "no quorum yet: waiting for peers");
	} else if (status->session == 0) {
		buffer_printf(remark,
			      "writes wait: the cluster has not opened a "
			      "session for this node yet");
	}
	if (status->node.raft.has_diverged) {
		buffer_printf(remark, "; ");
		advice_give(status, remark);
	} else if (status->node.member_count == 1) {
		advice_give(status, remark);
	}
	if (bypasses_service(r)) {
		buffer_printf(
			remark,
			"%sthis node runs outside systemd, so no reboot brings "
			"it back (raftfsctl join sets up the service); ",
			remark->size > 0 ? "; " : "");
		shell_quote_into(
			remark,
			"to hand it over: umount {} && systemctl enable "
			"--now raftfs",
			r->options->mountpoint);
	}
	if (r->covered.size > 0) {
		buffer_printf(remark,
			      "%s%s was not empty: the mount covers %.*s; ",
			      remark->size > 0 ? "; " : "",
			      r->options->mountpoint, (int)r->covered.size,
			      (const char *)r->covered.data);
		shell_quote_into(remark,
				 "umount {} to get the old content back",
				 r->options->mountpoint);
	}
}

static void notify_status(const struct kv_status *status)
{
	if (health_awaits_address(status)) {
		watchdog_set_status(AWAITS_ADDRESS,
				    status->node.advertised_address);
	} else if (status->quorum) {
		watchdog_set_status("%s is a %s; the leader is %s",
				    status->name, kv_status_role_text(status),
				    status->leader);
	} else {
		watchdog_set_status("%s", status->why[0] != '\0' ? status->why
								 : "no quorum");
	}
}

static void serve_systemd(struct readiness *r, struct kv_status *status)
{
	notify_status(status);
	watchdog_report_ready();
	while (!shutdown_wait(watchdog_gap_ms())) {
		kv_status(r->kv, status);
		notify_status(status);
		feed_watchdog(r);
	}
}

/* The unit does not wait for the network, which may take minutes. But if that comes
 * soon, the services after this one should find a node that can write. */
static bool is_due(struct readiness *r, const struct kv_status *status)
{
	uint64_t now_ms = clock_ms();

	if (r->awaits_network && now_ms < r->limit_ms &&
	    (health_awaits_address(status) || !local_address_has_network())) {
		r->network_due_ms =
			now_ms + MIN(r->options->timeout_ms, QUORUM_MS);
	}
	return now_ms >= MAX(r->due_ms, r->network_due_ms);
}

/* False: the daemon is still taking over, and the report can wait no longer. */
static bool await_start(const struct readiness *r)
{
	uint64_t now_ms = clock_ms();
	uint64_t until_ms = MAX(r->limit_ms, now_ms + QUORUM_MS);

	while (r->is_early && clock_ms() < until_ms &&
	       !shutdown_wait(POLL_MS)) {
		feed_watchdog(r);
	}
	return !r->is_early;
}

/* Report that the daemon runs, or why it does not serve yet. There is no report
 * if the shutdown begins in the meantime: the main thread reports a failure,
 * and a daemon that was told to exit has never served. */
static void *report(void *context)
{
	struct readiness *r = context;
	CLEANUP(mem_release) struct kv_status *status =
		mem_zalloc(sizeof *status);
	CLEANUP(buffer_deinit) struct buffer remark = {};
	bool has_started = await_start(r);
	bool is_shutting_down = false;

	while (!is_serving(r, status) && has_started &&
	       !status->node.raft.has_diverged && !is_due(r, status) &&
	       !is_shutting_down) {
		(void)show_catching_up(r);
		feed_watchdog(r);
		is_shutting_down = shutdown_wait(POLL_MS);
	}
	if (!is_shutting_down && !shutdown_wait(0)) {
		describe_state(r, status, &remark);
		if (remark.size > 0 && show_catching_up(r)) {
			buffer_printf(&remark,
				      "; it is catching up: see raftfsctl top");
		}
		daemonize_ready(r->daemonize, remark.size > 0
						      ? buffer_text(&remark)
						      : nullptr);
		atomic_store(&r->has_reported, true);
		if (getenv("NOTIFY_SOCKET") != nullptr) {
			serve_systemd(r, status);
		}
	}
	watchdog_disarm(); /* the shutdown may be slow */
	return nullptr;
}

static void start_thread(struct readiness *r)
{
	if (!r->has_thread) {
		r->has_thread = true;
		thread_start(&r->thread, "raftfs-announce", report, r);
	}
}

void readiness_start_early(struct readiness *r)
{
	if (r->limit_ms != 0) {
		r->is_early = true;
		start_thread(r);
	}
}

void readiness_start(struct readiness *r)
{
	if (r->has_thread && !r->is_early) {
		return;
	}
	if (r->due_ms == 0) {
		readiness_set_due(r);
	}
	wait_for_root(r);
	r->is_early = false;
	start_thread(r);
}

void readiness_stop(struct readiness *r)
{
	shutdown_wake_waiters();
	if (r->has_thread) {
		pthread_join(r->thread, nullptr);
	}
	r->has_thread = false;
}

bool readiness_await(const struct readiness *r)
{
	while (!atomic_load(&r->has_reported) && !shutdown_wait(POLL_MS)) {
	}
	return !shutdown_wait(0);
}
