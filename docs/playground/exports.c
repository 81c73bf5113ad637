/* SPDX-License-Identifier: Apache-2.0 */
/* exports.c - what the page can do to the cluster. */
#include "docs/playground/page.h"

enum { ENTRY_BYTES = 10 };

static struct core_cluster *cluster;

static uint32_t list_nodes(uint32_t set, raft_id *list)
{
	uint32_t count = 0;

	for (raft_id id = 1; id <= cluster->node_count; id++) {
		if (set >> id & 1) {
			list[count++] = id;
		}
	}
	return count;
}

void create(uint32_t node_count, uint32_t voters, uint32_t message_entries,
	    uint32_t seed)
{
	const struct raft_config config = {
		.heartbeat_ms = LIMIT_HEARTBEAT_MS,
		.election_ms = LIMIT_ELECTION_MS,
		.lease_ms = LIMIT_ELECTION_MS - LIMIT_HEARTBEAT_MS,
		.disk_stall_ms = LIMIT_DISK_STALL_MS,
		.message_entries = message_entries,
		.message_bytes = 1 << 20,
		.inflight_messages = 8,
		.inflight_bytes = 1 << 22,
		.uncommitted_bytes = 1 << 22,
	};
	struct raft_members members = {};

	CHECK(cluster == nullptr && node_count <= LIMIT_VOTERS);
	cluster = core_cluster_new(node_count, &config, seed);
	cluster->watch.action = records_action;
	cluster->is_forked = true; /* the page compares the nodes itself */
	members.voter_count = list_nodes(voters, members.voters);
	core_cluster_found(cluster, &members);
	for (raft_id id = 1; id <= node_count; id++) {
		records_mark_changed(id);
	}
}

void set_clock(uint32_t node, uint32_t now_ms)
{
	cluster->node[node].now = now_ms;
}

void tick(uint32_t node)
{
	core_cluster_step(cluster, node,
			  (struct raft_event){.kind = RAFT_EV_CLOCK});
}

void sync_disk(uint32_t node)
{
	if (!core_cluster_save(cluster, node)) {
		core_cluster_load(cluster, node, false);
	}
}

void crash(uint32_t node)
{
	core_cluster_crash(cluster, node);
	records_mark_changed(node);
}

void restart(uint32_t node)
{
	core_cluster_start(cluster, node, false);
	tick(node); /* applies the entries that are known to be committed */
}

void compact(uint32_t node)
{
	core_cluster_apply_report(cluster, node);
	core_cluster_compact(cluster, node, cluster->node[node].applied);
}

int propose(uint32_t node, uint32_t count)
{
	return core_cluster_propose(cluster, node, count, ENTRY_BYTES);
}

/* Reads use no lease, because the page lets clocks jump. */
int read_index(uint32_t node)
{
	uint64_t ticket;

	return core_cluster_read(cluster, node, false, &ticket);
}

int change(uint32_t node, uint32_t voters, uint32_t outgoing, uint32_t learners)
{
	struct raft_members members = {};

	members.voter_count = list_nodes(voters, members.voters);
	members.outgoing_count = list_nodes(outgoing, members.outgoing);
	members.learner_count = list_nodes(learners, members.learners);
	return core_cluster_change(cluster, node, &members);
}

void end_message(struct core_cluster_message *message, bool arrives)
{
	if (arrives) {
		core_cluster_deliver(cluster, message);
	} else {
		core_cluster_message_free(message);
	}
}

void end_snapshot(struct core_cluster_snapshot *snapshot, bool arrives)
{
	if (arrives) {
		core_cluster_snap_deliver(cluster, &snapshot);
	} else {
		core_cluster_snap_drop(cluster, &snapshot);
	}
}

void duplicate(const struct core_cluster_message *message)
{
	core_cluster_copy(cluster, message);
}

void report(void)
{
	records_flush(cluster);
}
