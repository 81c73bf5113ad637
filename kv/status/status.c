/* SPDX-License-Identifier: Apache-2.0 */
/* status.c - fills in the status of the node for users. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/log.h"
#include "base/mem.h"
#include "kv/backup/last_backup.h"
#include "kv/kv_internal.h"
#include "kv/status/status.h"

/* A leader that has been silent for so long may be gone. */
enum { LEADER_MS = 2 * LIMIT_ELECTION_MS };

void kv_cluster_text(const uint8_t cluster[16], char text[33])
{
	static const char digits[] = "0123456789abcdef";

	for (size_t i = 0; i < 16; i++) {
		text[2 * i] = digits[cluster[i] >> 4];
		text[2 * i + 1] = digits[cluster[i] & 15];
	}
	text[32] = '\0';
}

/* A node that is cut off has no quorum, even if the silence is still short. */
static bool has_quorum(const struct node_status *n, bool cut_off, uint64_t now)
{
	const struct raft_status *r = &n->raft;

	if (!n->founded || r->leader == 0 || cut_off) {
		return false;
	}
	if (r->role == RAFT_LEADER) {
		return r->voters_heard > r->voters / 2;
	}
	return r->leader_heard + LEADER_MS > now;
}

static void set_why(struct kv_status *s, const struct node_status *n)
{
	const char *why = n->waiting;

	if (why[0] == '\0') {
		why = n->raft.role == RAFT_LEADER
			      ? "no majority of the voters answers this leader"
			      : "no leader with a majority answers";
	}
	snprintf(s->why, sizeof s->why, "%s%.240s",
		 strncmp(why, "no quorum", 9) != 0 ? "no quorum: " : "", why);
}

static void derive_from_node(struct kv_status *s)
{
	const struct node_status *n = &s->node;

	if (n->founded) {
		kv_cluster_text(n->cluster, s->cluster);
	}
	for (size_t i = 0; i < n->member_count; i++) {
		if (kv_status_is_leader(s, &n->members[i])) {
			memcpy(s->leader, n->members[i].name, sizeof s->leader);
		}
	}
	s->quorum = has_quorum(n, s->cut_off, s->taken_ms);
	if (!s->quorum) {
		set_why(s, n);
	}
}

/* A verdict is valid for as long as a session without keep-alives. Lock
 * held. */
static void set_clocks(struct kv_status *s, const struct kv *kv)
{
	const struct node_status *n = &s->node;
	const struct clocks_off *off = &kv->clocks.off;

	if (kv_elapsed(kv->clocks.verdict_ms, s->taken_ms) > kv->session_ms) {
		return;
	}
	s->clocks_undecided = off->verdict == CLOCKS_UNDECIDED;
	for (size_t i = 0; i < off->count; i++) {
		for (size_t m = 0; m < n->member_count; m++) {
			if (n->members[m].id == off->nodes[i]) {
				s->clock_ahead_ms[m] = off->ahead_ms[i];
			}
		}
	}
}

/* The leader's list is valid for as long as its verdict on clocks. Lock held. */
static struct unready_voters unready_voters(const struct kv_status *s,
					    const struct kv *kv)
{
	const struct ready_voters *r = &kv->ready_voters;
	struct unready_voters unready = {};

	if (s->node.raft.role == RAFT_LEADER) {
		ready_voters_judge(r, &s->node, &kv->keepalives, s->disk_low,
				   s->taken_ms, &unready);
	} else if (kv_elapsed(r->told_ms, s->taken_ms) <= kv->session_ms) {
		unready = r->told;
	}
	return unready;
}

static void set_disk(struct kv_status *s, const struct kv *kv)
{
	struct statvfs disk;
	struct stat damaged;

	if (fstatat(kv->directory, "damaged", &damaged, 0) == 0) {
		s->repaired_s = (uint64_t)damaged.st_mtime;
	}
	if (fstatvfs(kv->directory, &disk) == 0) {
		s->disk_free = (uint64_t)disk.f_bavail * disk.f_frsize;
		s->disk_bytes = (uint64_t)disk.f_blocks * disk.f_frsize;
	}
}

static void set_last_backup(struct kv_status *s, const struct kv *kv)
{
	uint64_t now_s = clock_wall_ns() / 1'000'000'000;

	s->last_backup_s = kv_last_backup_s(kv);
	s->last_backup_age_s =
		now_s > s->last_backup_s ? now_s - s->last_backup_s : 0;
}

/* Lock held. */
static void set_repair_turns(struct kv_status *s, const struct kv *kv)
{
	if (kv->repair_turn.is_awaited) {
		s->repair_obstacle = kv->repair_turn.obstacle;
		snprintf(s->node.damage, sizeof s->node.damage, "%s",
			 kv->repair_turn.what);
	}
	for (size_t i = 0; i < s->node.member_count; i++) {
		const struct round_member *m =
			round_find(&kv->verifier.round, s->node.members[i].id);

		s->awaits_repair_turn[i] = m != nullptr &&
					   m->latest.awaits_turn &&
					   round_hears(m, s->taken_ms);
	}
}

void kv_log_clocks(struct kv *kv)
{
	CLEANUP(mem_release) struct kv_status *status =
		mem_alloc(sizeof *status);
	CLEANUP(buffer_deinit) struct buffer text = {};

	kv_status(kv, status);
	kv_clocks_text(status, &text);
	if (text.size > 0) {
		log_warn("wall clocks differ: %s; file times come from the "
			 "leader's clock: correct the wrong clock",
			 buffer_text(&text));
	} else {
		log_info("wall clocks agree again");
	}
}

void kv_status(struct kv *kv, struct kv_status *status)
{
	uint64_t lease_until = node_read_lease(kv->node);
	uint64_t now = clock_ms();
	struct unready_voters unready;

	*status = (struct kv_status){.taken_ms = now};
	node_status(kv->node, &status->node);
	snprintf(status->name, sizeof status->name, "%s", kv->name);
	status->state_bytes = kv->store->ops->bytes(kv->store);
	set_disk(status, kv);
	set_last_backup(status, kv);
	status->read_lease_ms = kv_elapsed(now, lease_until);
	status->applied = atomic_load(&kv->applied);
	pthread_mutex_lock(&kv->lock);
	status->cut_off = kv->barriers.cut_off;
	/* Operations are refused until the next tick has seen the free space. */
	status->disk_low = kv->space.is_low || node_space_low(kv->node);
	status->full = kv->space.is_full;
	status->session = kv->proposals.usable ? kv->proposals.session : 0;
	status->proposals = kv->proposals.count;
	status->is_stalled = kv_progress_is_stalled(kv);
	set_clocks(status, kv);
	set_repair_turns(status, kv);
	eraser_status(&kv->eraser, status);
	unready = unready_voters(status, kv);
	verifier_status(&kv->verifier, &status->node, now,
			&status->verification);
	if (kv->lag.index > status->applied && !kv->leading) {
		status->behind_ms = kv_elapsed(kv->lag.since_ms, now);
	}
	pthread_mutex_unlock(&kv->lock);
	derive_from_node(status);
	ready_voters_count(&unready, status);
}
