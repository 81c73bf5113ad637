/* SPDX-License-Identifier: Apache-2.0 */
/* Each check_...() examines one thing and adds its problems. A problem that
 * soon resolves itself, such as an election, is reported as well: the next call
 * shows that it is gone. */
#include "fs/status/health/health_check.h"

#include <inttypes.h>
#include <poll.h>
#include <string.h>

#include "base/mem.h"
#include "fs/status/health/link_report.h"
#include "fs/status/health/loss_report.h"
#include "fs/status/health/lost_locks.h"
#include "fs/status/health/owner_report.h"
#include "fs/status/health/progress_report.h"
#include "fs/status/health/reachability.h"
#include "fs/status/health/reload_report.h"
#include "fs/status/health/tree_report.h"
#include "fs/status/health/unfinished_report.h"
#include "fs/status/local/covered_report.h"
#include "fs/status/local/hard_report.h"
#include "fs/status/local/holdings_report.h"
#include "fs/status/local/mount_health.h"
#include "fs/status/node/advice.h"
#include "fs/status/node/status.h"
#include "fs/status/node/verify_report.h"
#include "kv/kv.h"

enum {
	DISK_ENOUGH_BYTES = 1 << 30, /* more free space is always enough */
};

/* --- The cluster ---------------------------------------------------------- */

static void check_quorum(const struct kv_status *s, struct health *h)
{
	CLEANUP(buffer_deinit) struct buffer remedy = {};

	if (!s->quorum) {
		link_report_quorum_remedy(s, &remedy);
		health_add(h, HEALTH_CRITICAL, "quorum", buffer_text(&remedy),
			   "writes %s: %s",
			   hard_report_facts().is_hard ? "wait" : "fail",
			   s->why[0] != '\0' ? s->why
					     : "no quorum is known yet");
	} else if (s->session == 0) {
		health_add(h, HEALTH_WARNING, "session",
			   "wait; if it lasts, see the log of this node and of "
			   "the leader",
			   "writes wait: this node has no session "
			   "with its cluster yet");
	}
}

#define DIVERGED_REMEDY                                                        \
	"get the files out with raftfsctl snapshot save FILE on that node "    \
	"and raftfsctl snapshot extract FILE / DIRECTORY; then stop it, move " \
	"its data directory away, and let it rejoin: raftfsctl member replace"

static void check_member(const struct kv_status *s, const struct node_member *m,
			 struct health *h)
{
	if (m->has_diverged && !kv_status_is_self(s, m)) {
		health_add(h, HEALTH_WARNING, "diverged", DIVERGED_REMEDY,
			   "%s has diverged and takes no part: it may "
			   "have the only copy of acknowledged writes",
			   m->name);
	} else if (link_report_is_broken(s, m)) {
		link_report_member(s, m, h);
	} else if (m->repairing && !kv_status_is_self(s, m)) {
		health_add(h, HEALTH_WARNING, "repair",
			   "wait, and look at its disk",
			   "%s is being repaired from the others, "
			   "and does not vote until it is whole",
			   m->name);
	} else if (s->awaits_repair_turn[m - s->node.members]) {
		health_add(h, HEALTH_WARNING, "repair",
			   "run raftfsctl health there, and look at its disk",
			   "%s is damaged, and only votes until it can be "
			   "repaired",
			   m->name);
	}
}

/* --- This node ------------------------------------------------------------ */

static void check_repair_turn(const struct kv_status *s, struct health *h)
{
	if (s->repair_obstacle != nullptr) {
		health_add(h, HEALTH_CRITICAL, "repair",
			   "keep it running, and start the voters that are "
			   "down; if none is, see DAMAGE in man raftfs",
			   "this node only votes and serves nothing: its "
			   "repair waits until %s (%s)",
			   s->repair_obstacle, s->node.damage);
	}
}

static void check_repair(const struct kv_status *s, struct health *h)
{
	if (s->node.damage[0] != '\0' && s->repair_obstacle == nullptr) {
		health_add(h, HEALTH_WARNING, "repair",
			   "wait, and look at its disk",
			   "this node is being repaired from the "
			   "others, and does not vote until it is "
			   "whole (%s)",
			   s->node.damage);
	}
}

static void check_copy(const struct kv_status *s, struct health *h)
{
	if (s->node.copy_reason != nullptr) {
		health_add(h, HEALTH_WARNING, "data", s->node.copy_remedy,
			   "the data directory %s" NODE_COPY_TEXT,
			   s->node.copy_reason);
	}
}

static void check_disk(const struct kv_status *s, struct health *h)
{
	if (s->disk_low) {
		health_add(h, HEALTH_CRITICAL, "disk",
			   "free up space on the disk of its data directory",
			   "writes are refused here: the data disk "
			   "of this node is nearly full");
	} else if (s->full) {
		health_add(h, HEALTH_CRITICAL, "disk",
			   "free up space on the disks of the others' data "
			   "directories",
			   "writes are refused: the data disks of other "
			   "members are nearly full");
	} else if (s->disk_free < s->disk_bytes / 10 &&
		   s->disk_free < DISK_ENOUGH_BYTES) {
		health_add(h, HEALTH_WARNING, "disk",
			   "free up space there before writes are refused",
			   "the data disk of this node has %" PRIu64
			   " MiB left of %" PRIu64,
			   s->disk_free >> 20, s->disk_bytes >> 20);
	}
}

/* This covers the causes that no other check finds, or that are only warnings by themselves. */
static void check_writes(const struct kv_status *s, struct health *h)
{
	if (s->is_stalled && health_severity(h) != HEALTH_CRITICAL) {
		health_add(h, HEALTH_CRITICAL, "writes",
			   "resolve the warnings, and run raftfsctl health on "
			   "the other voters",
			   "writes %s: a leader answers, but the changes of "
			   "this node make no progress",
			   hard_report_facts().is_hard ? "wait" : "time out");
	}
}

static void check_lag(const struct kv_status *s, struct health *h)
{
	if (s->quorum && s->behind_ms >= HEALTH_SLOW_MS) {
		health_add(h, HEALTH_WARNING, "lag",
			   "wait; if it lasts, look at the network, the load "
			   "and the disk of this node",
			   "this node lags %" PRIu64 " s behind its leader",
			   s->behind_ms / 1000);
	}
}

static void check_clocks(const struct kv_status *s, struct health *h)
{
	CLEANUP(buffer_deinit) struct buffer text = {};

	kv_clocks_text(s, &text);
	if (text.size > 0) {
		health_add(h, HEALTH_WARNING, "clock",
			   "set the wrong one right, and keep it so: "
			   "timedatectl set-ntp true",
			   "wall clocks differ, and the leader's "
			   "stamps all files: %s",
			   buffer_text(&text));
	}
}

/* The cluster has an address for this node, but the node was started without a
 * listener. */
static void check_listener(const struct kv_status *s, struct health *h)
{
	const char *address = status_unserved_address(s);

	if (address[0] != '\0' && s->node.advertised_address[0] == '\0') {
		health_add(h, HEALTH_WARNING, "address",
			   s->node.is_encrypted
				   ? "start it again"
				   : "start it again, with --secret FILE "
				     "unless that is a loopback address",
			   "this node listens nowhere, but the cluster calls "
			   "it at %s",
			   address);
	}
}

static void check_address(const struct kv_status *s, struct health *h)
{
	if (health_awaits_address(s)) {
		health_add(h, HEALTH_WARNING, "address",
			   "bring up its network or VPN, or make the name "
			   "resolve; if the machine has moved, give it "
			   "--listen and run raftfsctl member address",
			   "this node waits for its address %s, "
			   "which this machine does not have yet",
			   s->node.advertised_address);
	} else if (s->node.advertised_address[0] != '\0') {
		health_add(h, HEALTH_WARNING, "address",
			   "start it again, or tell the cluster: raftfsctl "
			   "member address",
			   "this node listens on %s, but the "
			   "cluster calls it at %s",
			   s->node.listens, s->node.advertised_address);
	}
}

/* A leader that hands over refuses leases only for a moment. */
static void note_read_lease(const struct kv_status *s, struct health *h)
{
	enum raft_refusal refusal = s->node.raft.read_lease_refusal;

	if (refusal == RAFT_REFUSAL_DELAY || refusal == RAFT_REFUSAL_BEHIND) {
		health_note(h, "lease",
			    "calls are slow here, because this node "
			    "gets no read lease: %s",
			    refusal == RAFT_REFUSAL_DELAY
				    ? "it has delayed the writes of others"
				    : "changes come faster than it "
				      "confirms them");
	}
}

/* A node without a quorum knows too little of the others. */
static void note_tolerance(const struct kv_status *s, struct health *h)
{
	CLEANUP(buffer_deinit) struct buffer names = {};

	if (!s->quorum) {
		return;
	}
	for (size_t i = 0; i < s->node.member_count; i++) {
		if (s->is_unready[i]) {
			buffer_printf(&names, "%s%s",
				      names.size == 0 ? " (not ready: " : ", ",
				      s->node.members[i].name);
		}
	}
	health_note(h, "tolerance", "tolerates %u failure%s%s%s",
		    s->tolerated_failures,
		    s->tolerated_failures == 1 ? "" : "s", buffer_text(&names),
		    names.size > 0 ? ")" : "");
}

/* Describe a cluster without problems. A node that was invited and has not
 * joined is not a problem, but it does not count as a member. */
static void summarize(const struct kv_status *s, struct health *h)
{
	bool leads = strcmp(s->leader, s->name) == 0;
	CLEANUP(buffer_deinit) struct buffer rest = {};
	size_t count = 0;

	for (size_t i = 0; i < s->node.member_count; i++) {
		count += s->node.members[i].standing != WIRE_INVITED;
	}
	if (s->repaired_s != 0) {
		buffer_printf(&rest, "; " HEALTH_REPAIRED_TEXT);
	}
	if (s->verification.verdict != KV_VERDICT_NONE) {
		buffer_printf(&rest, "; verified: ");
		verify_report_line(s, &rest);
	}
	h->summary =
		mem_printf("%s %s%s; members: %zu, all there%s", s->name,
			   leads ? "leads" : "follows ", leads ? "" : s->leader,
			   count, buffer_text(&rest));
}

void health_check_status(const struct kv_status *status, struct health *h)
{
	if (status->node.raft.has_diverged) {
		/* It has no links, so it knows nothing of the others. */
		health_add(h, HEALTH_CRITICAL, "diverged", DIVERGED_REMEDY,
			   NODE_DIVERGED_TEXT);
		check_disk(status, h);
		return;
	}
	check_repair_turn(status, h);
	progress_report_stalled(status, h); /* it may explain what follows */
	check_quorum(status, h);
	check_disk(status, h);
	check_repair(status, h);
	check_copy(status, h);
	verify_report_health(status, h);
	check_writes(status, h);
	check_lag(status, h);
	check_address(status, h);
	check_listener(status, h);
	link_report_listener(status, h);
	check_clocks(status, h);
	unfinished_report_health(status, h);
	advice_health(status, h);
	for (size_t i = 0; i < status->node.member_count; i++) {
		check_member(status, &status->node.members[i], h);
	}
	note_tolerance(status, h);
	progress_report_slow(status, h);
	note_read_lease(status, h);
	summarize(status, h);
}

/* --- The daemon ----------------------------------------------------------- */

static int guard_socket = -1;
static const char *data_danger;

void health_set_data_danger(const char *what)
{
	data_danger = what;
}

void health_set_guard(int socket)
{
	guard_socket = socket;
}

void health_of_daemon(struct kv *kv, const struct kv_status *status,
		      struct kv_reader *names, struct health *h)
{
	struct pollfd guard = {.fd = guard_socket};
	struct fs_resources resources;

	health_check_status(status, h);
	covered_report_health(h);
	if (fs_resources(kv_newest(kv), &resources) == 0) {
		tree_report_health(&resources, h);
	}
	if (data_danger != nullptr) {
		health_add(h, HEALTH_WARNING, "data",
			   "stop raftfs, and copy the data as root to a place "
			   "that only root can write to, such as /var/lib",
			   "%s", data_danger);
	}
	owner_report_health(kv, h);
	(void)reload_report_health(kv, status, h);
	holdings_report_health(h);
	mount_health_report(h);
	loss_report_health(names, h);
	lost_locks_report_health(names, h);
	hard_report_health(h);
	if (poll(&guard, 1, 0) > 0 && (guard.revents & POLLHUP) != 0) {
		health_add(h, HEALTH_WARNING, "guard",
			   "stop raftfs and start it again when convenient",
			   "the guard has ended, so nothing "
			   "restarts this daemon after a crash");
	}
}
