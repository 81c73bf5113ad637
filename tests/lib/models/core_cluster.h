/* SPDX-License-Identifier: Apache-2.0 */
/* core_cluster.h - a few cores, their disks and the network between them, in
 * memory.
 *
 * A node is a core with the smallest right driver: entries are (term, value,
 * size, configuration), saves wait until the test completes them, actions wait
 * for their save, messages and snapshots wait until the test delivers, drops or
 * copies them. A crash loses what is not saved, and the state machine above
 * the log's base.
 *
 * After every step the cluster calls raft_check(), and checks the properties of
 * raft_properties.h, except for those that are about votes. A node that has
 * lost its disk, or has got an older copy of it, counts as having every entry
 * until it is whole again. The cluster also checks:
 *
 *   W1  Each node applies every index once and in order, when the entry is
 *       durable there.
 *   W2  Every accepted read is answered once, as long as its node lives.
 *   W3  The configuration in force is the newest one of the log or, if the log
 *       has none, that of the state.
 *   W4  A snapshot is requested only if the log has been cut. It is loaded when
 *       all saves are durable, and none is made meanwhile.
 *
 * A cluster belongs to one thread. What does not hold ends the process. */
#ifndef TESTS_LIB_MODELS_CORE_CLUSTER_H
#define TESTS_LIB_MODELS_CORE_CLUSTER_H

#include "tests/lib/models/raft_properties.h"

enum {
	CORE_CLUSTER_NODES = LIMIT_PEERS,
	CORE_CLUSTER_LOG = 8192,
	CORE_CLUSTER_SAVES = 512,
	CORE_CLUSTER_HELD = 4096,
	CORE_CLUSTER_TICKETS = 65536,
	CORE_CLUSTER_CHANGES = 4096,
};

struct core_cluster_entry {
	raft_term term;
	uint64_t value; /* 0: a no-op */
	uint32_t size;
	uint32_t change; /* its place in cluster.changes; 0: no configuration */
};

struct core_cluster_log {
	struct raft_hard hard;
	raft_index commit;
	struct raft_pos base; /* the core does not get the entries up to here */
	struct raft_change base_change; /* the configuration at the base */
	raft_index last;
	struct core_cluster_entry entry[CORE_CLUSTER_LOG]; /* by index */
};

struct core_cluster_save {
	raft_seq seq;
	struct raft_hard hard;
	raft_index keep, last, commit;
	struct core_cluster_entry *entries; /* keep + 1 ... last */
};

struct core_cluster_message {
	struct raft_msg msg;
	struct core_cluster_entry *entries;
	struct core_cluster_message *next;
};

struct core_cluster_held {
	struct raft_action action;
	struct core_cluster_message *message; /* of a SEND */
};

/* A snapshot of a node's state, in transit to another node or staged there. */
struct core_cluster_snapshot {
	raft_id from;
	raft_id to;
	raft_term term; /* of the leader that sent it */
	uint32_t start; /* the run of the sender that awaits the answer */
	bool answered;	/* the sender does not wait any more */
	struct raft_pos pos;
	struct raft_change change;
	struct core_cluster_snapshot *next;
};

/* The read lease of one start of a node. */
struct core_cluster_lease {
	raft_ms until; /* the latest end that the core has reported */
	struct raft_pos revoked;
};

struct core_cluster_node {
	raft_id id;
	bool up;
	struct raft *core;
	struct raft_config config;
	raft_ms now;
	struct core_cluster_log disk; /* what a crash leaves */
	struct core_cluster_log log;  /* as the core sees it */
	size_t save_count;
	struct core_cluster_save save[CORE_CLUSTER_SAVES];
	raft_seq durable;
	size_t held_count;
	struct core_cluster_held held[CORE_CLUSTER_HELD];
	enum raft_role role;
	raft_index applied;
	raft_index commit;
	raft_index settled;
	raft_index change; /* entry of the configuration in force (W3) */
	struct core_cluster_snapshot *loading;
	bool load_due; /* the core has asked for it */
	bool sending[CORE_CLUSTER_NODES +
		     1]; /* requested in this run, unanswered */
	uint32_t restarts;
	uint64_t lost; /* number of its repair after a disk loss; 0: none */
	struct core_cluster_log
		*image; /* of its disk; nullptr: none was taken */
	/* The end of the log before the disk was restored from the image. The
	 * index is 0 if there was no restore or the node has caught up
	 * again. */
	struct raft_pos restored_end;
	bool is_old; /* raft_boot.old, for its next start */
	struct core_cluster_lease lease;
	struct core_cluster_lease former_lease; /* of an earlier start */
};

struct core_cluster_ticket {
	raft_id node;	  /* 0: answered, or its node died */
	raft_index least; /* the lowest valid read index */
};

struct core_cluster;

/* Callbacks that observe everything, to print a trace. Each may be nullptr. */
struct core_cluster_watch {
	void *context;
	void (*event)(void *context, struct core_cluster *w, raft_id node,
		      const struct raft_event *ev,
		      const struct core_cluster_message *message);
	void (*action)(void *context, struct core_cluster *w, raft_id node,
		       const struct raft_action *action,
		       const struct core_cluster_message *message);
};

struct core_cluster {
	uint32_t node_count;
	struct core_cluster_node node[CORE_CLUSTER_NODES + 1];	  /* by id */
	bool cut[CORE_CLUSTER_NODES + 1][CORE_CLUSTER_NODES + 1]; /* from, to */
	struct core_cluster_message *messages; /* in order of sending */
	struct core_cluster_message **tail;
	size_t message_count;
	struct core_cluster_snapshot *snapshots; /* in order of sending */
	uint64_t loads, changed, losses, repairs;
	uint64_t early_commits; /* steps in which a follower committed first */
	struct raft_action *actions;
	uint64_t value; /* of the last proposal */
	/* The founding configuration is in no entry here. Every state holds it,
	 * regardless of the log. */
	struct raft_members founding;
	uint32_t change_count;
	struct raft_members changes[CORE_CLUSTER_CHANGES];
	struct cluster_record record;
	/* The test makes two histories on purpose. The checks that compare a
	 * node with the committed entries of all are off. */
	bool is_forked;
	bool has_leases; /* a node has wanted a read lease */
	struct core_cluster_entry
		entry[CORE_CLUSTER_LOG]; /* the committed ones */
	uint64_t tickets;
	struct core_cluster_ticket ticket[CORE_CLUSTER_TICKETS];
	uint64_t reads_done, reads_failed;
	struct core_cluster_watch watch;
};

/* Create a founded cluster of the running nodes 1 ... count. The seeds of their
 * cores derive from seed. The first LIMIT_VOTERS nodes are voters, and the
 * others are learners. */
struct core_cluster *core_cluster_new(uint32_t count,
				      const struct raft_config *config,
				      uint64_t seed);
void core_cluster_free(struct core_cluster *w);
/* Found the cluster again with these members. The other nodes know no
 * members. */
void core_cluster_found(struct core_cluster *w,
			const struct raft_members *members);

int core_cluster_step(struct core_cluster *w, raft_id node,
		      struct raft_event ev);
/* Complete the oldest save. Return false if none is pending. */
bool core_cluster_save(struct core_cluster *w, raft_id node);
void core_cluster_apply_report(struct core_cluster *w, raft_id node);
void core_cluster_crash(struct core_cluster *w, raft_id node);
/* Crash the node and erase its disk, except for term and vote. Each later start
 * begins a repair, until one is complete. */
void core_cluster_lose(struct core_cluster *w, raft_id node);
/* core_cluster_take_image() copies the node's disk.
 * core_cluster_restore_image() crashes the node and replaces its disk with that
 * copy. */
void core_cluster_take_image(struct core_cluster *w, raft_id node);
void core_cluster_restore_image(struct core_cluster *w, raft_id node);
/* Start from what is on disk. fresh as in raft_boot. */
void core_cluster_start(struct core_cluster *w, raft_id node, bool fresh);
int core_cluster_propose(struct core_cluster *w, raft_id node, size_t count,
			 uint32_t size);
/* The same for entries that the member `origin` has forwarded; 0: none has. */
int core_cluster_forward(struct core_cluster *w, raft_id node, raft_id origin,
			 size_t count, uint32_t size);
/* The node wants a read lease or not, and may have revoked its whole log. */
void core_cluster_lease(struct core_cluster *w, raft_id node, bool wanted,
			bool revoked);
/* Return 0, or the status of the refusal. *ticket identifies the read in the
 * action that answers it. */
int core_cluster_read(struct core_cluster *w, raft_id node, bool lease,
		      uint64_t *ticket);
int core_cluster_change(struct core_cluster *w, raft_id node,
			const struct raft_members *members);
int core_cluster_transfer(struct core_cluster *w, raft_id node, raft_id target);
/* Cut the log in memory and on disk after index, which is applied. */
void core_cluster_compact(struct core_cluster *w, raft_id node,
			  raft_index index);

/* Take a message out of the network; then deliver or free it. */
void core_cluster_take(struct core_cluster *w,
		       struct core_cluster_message **at);
void core_cluster_deliver(struct core_cluster *w,
			  struct core_cluster_message *message);
void core_cluster_copy(struct core_cluster *w,
		       const struct core_cluster_message *message);
void core_cluster_message_free(struct core_cluster_message *message);

/* Deliver a snapshot to its receiver. The sender learns the outcome now, or
 * when the snapshot is loaded. */
void core_cluster_snap_deliver(struct core_cluster *w,
			       struct core_cluster_snapshot **at);
/* Drop a snapshot. The sender learns that the transfer failed. */
void core_cluster_snap_drop(struct core_cluster *w,
			    struct core_cluster_snapshot **at);
/* Duplicate a snapshot. The sender does not wait for the duplicate. */
void core_cluster_snap_copy(struct core_cluster *w,
			    const struct core_cluster_snapshot *snapshot);
/* Complete the node's load of a snapshot on its disk. Then crash the node if
 * `crash` is set, or else tell its core. */
void core_cluster_load(struct core_cluster *w, raft_id node, bool crash);

/* Compare all logs with each other (RP3). */
void core_cluster_check_logs(struct core_cluster *w);
/* An entry is committed by a node in this term. Only for tests that set up a
 * cluster with committed entries. */
void core_cluster_record_committed(struct core_cluster *w, raft_index index,
				   const struct core_cluster_entry *entry,
				   raft_term committed_in);

#endif
