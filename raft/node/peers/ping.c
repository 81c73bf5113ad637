/* SPDX-License-Identifier: Apache-2.0 */
/* ping.c - the sign of life that each node sends to all others, and what it reports.
 *
 * A ping is one byte. So it needs neither a leader nor a session, and it passes where
 * large packets do not. Only their sender can see that those are lost (black_hole.h).
 * It tells the receiver, which reports that to all as its own progress. */
#include "raft/node/node_internal.h"
#include "raft/node/transfer/snap.h"

enum {
	PING_REPAIR_MASK = 0x03, /* enum wire_ping */
	PING_BLACK_HOLE = 0x04,	 /* on the way to the receiver of this ping */
	PING_PROGRESS_SHIFT = 3, /* the other bits are an enum node_progress */
	/* A report must outlast the time in which a stuck connection is replaced. */
	REPORT_MS = BLACK_HOLE_FORGET_SWEEPS * SWEEP_MS,
};

/* --- Observing ------------------------------------------------------------ */

void ping_watch(const struct peer *p, const struct conn *c,
		struct black_hole *path)
{
	uv_os_fd_t fd;

	if (uv_fileno((const uv_handle_t *)&c->tcp, &fd) == 0) {
		black_hole_look(path, black_hole_sample(fd),
				p->node->now < p->heard + SWEEP_MS);
	}
}

bool ping_sees_black_hole(const struct peer *p)
{
	return black_hole_is_found(&p->path) ||
	       black_hole_is_found(&p->snapshot_path);
}

/* An append may carry an older commit index than the one before it (commit_notice.c). */
void ping_hear_leader(const struct peer *p, const struct raft_msg *msg)
{
	struct links *links = &p->node->links;

	if (msg->kind != RAFT_APPEND || msg->from != p->node->raft.leader) {
		return;
	}
	if (msg->term != links->leader_term ||
	    msg->commit > links->leader_commit) {
		links->leader_term = msg->term;
		links->leader_commit = msg->commit;
	}
	links->leader_heard = p->heard;
}

static struct own_progress_sample own_sample(struct node *n)
{
	const struct peer *leader = peers_by_id(n, n->raft.leader);
	const struct snap *snap = n->snap;
	struct own_progress_sample sample = {
		.last = n->raft.last,
		.saved = n->raft.saved,
		.commit = n->raft.commit,
		.applied = n->raft.applied,
		.is_save_overdue = n->raft.disk_stalled,
		.is_loading = snap_is_loading(n),
	};

	if (n->now < n->links.leader_heard + REPORT_MS) {
		sample.leader_commit = n->links.leader_commit;
	}
	if (leader != nullptr && leader->in != nullptr) {
		sample.part_bytes = leader->in->whole.size;
	}
	if (snap != nullptr && snap->receiving != nullptr) {
		sample.transfer = snap->counts.refused + 1;
		sample.transfer_work =
			snap->counts.bytes_taken + snap_work_steps(snap->work);
	}
	return sample;
}

void ping_observe(struct node *n)
{
	struct own_progress_sample sample = own_sample(n);

	n->links.progress = own_progress_sweep(&n->links.own_progress, &sample);
	for (size_t i = 0; i < n->links.peer_count; i++) {
		struct peer *p = n->links.peers[i];

		black_hole_sweep(&p->path);
		black_hole_sweep(&p->snapshot_path);
		if (p->state == PEER_UP) {
			ping_watch(p, p->out, &p->path);
		}
		if (n->now >= p->heard + REPORT_MS) {
			p->progress = NODE_KEEPS_UP;
			p->reports_black_hole = false;
		}
		if (p->reports_black_hole) {
			n->links.progress = NODE_STALLED_MTU;
		}
	}
}

/* --- The message ---------------------------------------------------------- */

void ping_send(struct peer *p)
{
	const struct node *n = p->node;
	uint8_t ping = n->raft.repairing ? WIRE_PING_PLAIN : WIRE_PING_WHOLE;
	size_t start;

	ping |= (uint8_t)(n->links.progress << PING_PROGRESS_SHIFT);
	if (ping_sees_black_hole(p)) {
		ping |= PING_BLACK_HOLE;
	}
	buffer_append(conn_frame(p->out, &start), &ping, sizeof ping);
	conn_send(p->out, start, WIRE_PING);
}

void ping_receive(struct peer *p, uint8_t ping)
{
	unsigned progress = ping >> PING_PROGRESS_SHIFT;

	if ((ping & PING_REPAIR_MASK) == WIRE_PING_WHOLE) {
		p->repairing = false;
	}
	p->reports_black_hole = (ping & PING_BLACK_HOLE) != 0;
	p->progress = progress < NODE_PROGRESS_COUNT ? progress : NODE_KEEPS_UP;
}
