/* SPDX-License-Identifier: Apache-2.0 */
/* peer.c - one other node: its link, and what is known about it. */
#include <stdio.h>
#include <string.h>

#include "base/address.h"
#include "base/clock.h"
#include "base/log.h"
#include "raft/node/node_internal.h"

struct conn *peer_send_conn(const struct peer *p)
{
	return p->state == PEER_UP && !p->empty ? p->out : nullptr;
}

uint64_t peer_link(const struct peer *p)
{
	return peer_send_conn(p) != nullptr && p->in != nullptr ? p->links : 0;
}

void peer_disconnect(struct peer *p, const char *why)
{
	if (p->in != nullptr) {
		conn_close(p->in, STATUS_ENDED, why);
	}
	if (p->out != nullptr) {
		conn_close(p->out, STATUS_ENDED, why);
	}
}

/* A new reason is not logged every time,
 * because two reasons may alternate. */
void peer_set_problem(struct peer *p, const char *problem)
{
	raft_ms now = clock_ms();

	if (strcmp(p->problem, problem) == 0) {
		return;
	}
	(void)snprintf(p->problem, sizeof p->problem, "%s", problem);
	if (p->problem_logged_at == 0 ||
	    now - p->problem_logged_at >= LOG_AGAIN_MS) {
		p->problem_logged_at = now;
		log_info("no link to %s: %s",
			 p->seed ? p->member.address : p->member.name,
			 p->problem);
	}
}

void peer_set_foreign(struct peer *p, const char *problem)
{
	struct node *n = p->node;
	const char *address = hello_address(n);
	size_t others = 0, foreign = 0;
	char own[33], line[512];

	p->foreign = true;
	peer_set_problem(p, problem);
	for (size_t i = 0; i < n->links.peer_count; i++) {
		others += n->links.peers[i]->is_nonmember ? 0 : 1;
		foreign += n->links.peers[i]->foreign ? 1 : 0;
	}
	/* The members are the others and this node. If the core knows when it
	 * last heard a leader, this node has had one. */
	if (others + 1 - foreign > (others + 1) / 2 ||
	    n->raft.leader_heard != 0 || n->raft.role == RAFT_LEADER) {
		return;
	}
	founding_cluster_text(n->identity.founding.cluster, own);
	(void)snprintf(
		line, sizeof line,
		"the data directory %s belongs to cluster %s, but %s; if "
		"raftfsctl recover made that cluster from this one, "
		"empty the directory and run on a member: "
		"raftfsctl member add %s %s",
		n->files.path, own, problem, n->identity.name,
		address[0] != 0 ? address : "HOST:PORT");
	fail_node(n, line);
}

void peer_store_hello(struct peer *p, const struct wire_hello *hello)
{
	restored_greeted(p, hello);
	p->has_diverged = hello->has_diverged;
	p->asks_for_mark = hello->asks_for_mark;
	p->levels = hello->levels;
	name_copy(p->release, sizeof p->release, hello->release);
}

/* The core needs to know that only while the peer's replies are late. */
static void report_arrival(struct node *n, const struct peer *p, raft_ms when)
{
	struct raft_event ev = {.kind = RAFT_EV_DATA_ARRIVED,
				.data_arrived = {p->member.id, when}};
	struct raft_peer_status peer;

	if (n->core != nullptr && !n->ending.stopped && node_leads(n) &&
	    raft_peer(n->core, p->member.id, &peer) == 0 &&
	    when > peer.heard + n->options.core.heartbeat_ms) {
		(void)driver_step(n, &ev);
	}
}

/* The link can take more data, so proposals can be sent again. */
static void on_drained(struct conn *c)
{
	struct node *n = c->owner;

	n->loop.dirty = true;
	report_arrival(n, c->peer, c->part_moved);
}

void peer_enable_bulk_queue(struct node *n, struct conn *c)
{
	struct peer *p = c->peer;
	bool sends = p->out == c; /* the accepted connection only receives */

	c->drained = on_drained;
	conn_enable_bulk_queue(c, sends ? n->options.core.election_ms / 4 : 0);
}
