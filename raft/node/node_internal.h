/* SPDX-License-Identifier: Apache-2.0 */
/* node_internal.h - struct node and its parts. For raft/node/ only.
 *
 *   any thread --inbox--> loop --saver--> disk
 *   sockets    --frame--> loop --client-> kv
 *
 *   N1  The core is stepped only on the loop, and never while it is being
 *       stepped. Changes of links during a step are reported to the core at the
 *       end of the iteration.
 *   N2  The commit index and the leases are published before the actions of a
 *       step are carried out.
 *   N3  Actions that must wait for a save wait in order. None of them sends
 *       entries, because the log may change while they wait.
 *   N4  Every entry is delivered to the client once, in order, and never more
 *       than LIMIT_UNAPPLIED_BYTES ahead of what the client has applied.
 *
 * A loop iteration is what happens between two waits of the loop
 * (event_loop.h). Events step the core at once. Proposals and writes are
 * collected at least until the end of the iteration. */
#ifndef RAFT_NODE_NODE_INTERNAL_H
#define RAFT_NODE_NODE_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

#include "raft/log/committed_file.h"
#include "raft/log/log.h"
#include "raft/log/reserve.h"
#include "raft/log/retention.h"
#include "raft/log/saver.h"
#include "raft/log/tail.h"
#include "raft/membership/active_configuration.h"
#include "raft/membership/founding.h"
#include "raft/membership/identity.h"
#include "raft/node/datadir/copied_data.h"
#include "raft/node/datadir/damage.h"
#include "raft/node/datadir/data_directory.h"
#include "raft/node/datadir/diverged.h"
#include "raft/node/datadir/restored_machine.h"
#include "raft/node/erasure.h"
#include "raft/node/event_loop.h"
#include "raft/node/inbox.h"
#include "raft/node/members/election_events.h"
#include "raft/node/members/reconfiguration.h"
#include "raft/node/node.h"
#include "raft/node/peers/encryption.h"
#include "raft/node/peers/links.h"
#include "raft/node/peers/listener.h"
#include "raft/node/pipeline.h"
#include "raft/snapshot/snap_work.h"
#include "raft/transport/connection.h"
#include "raft/transport/references.h"
#include "raft/transport/wire.h"

enum {
	/* How long a leader that stops tries to hand over, once the read leases
	 * have ended. */
	HAND_OVER_MS = 1000,
	/* node_hand_over() accepts a voter that lacks at most this many
	 * committed entries. */
	HAND_OVER_ENTRIES = 64,
};

/* What node_open() was asked for (options.c). */
struct node_options {
	/* The members in --peers, by name. */
	struct wire_member founders[LIMIT_VOTERS];
	size_t founder_count;
	char join[LIMIT_ADDRESS_BYTES + 1]; /* --join; or "" */
	bool only_loopback;
	bool avoids_leading;
	struct raft_config core;
	uint32_t segment_bytes;
	/* So many entries remain when the oldest part of the log is dropped. */
	raft_index retained_entries;
	uint64_t log_bytes;
	uint64_t snapshot_rate;
	struct levels levels; /* that this node knows */
	raft_ms level_rest_ms;
	bool logs_steps; /* RAFTFS_TRACE is set (step_log.h) */
};

/* The data directory and the small files in it (open_data.c). */
struct node_files {
	char *path;
	struct data_directory data_directory;
	bool clear_on_close; /* node_close() empties the data directory */
	int lock_fd;
	struct disk *disk, *log_disk;
	struct committed_file committed_file;
	struct vote_file vote_file;
	struct reserve reserve;
};

/* The repair of a damaged node (damage.h). */
struct node_repair {
	bool enabled;
	atomic_bool has_other_voters; /* as far as this node knows */
	pthread_mutex_t mutex;	      /* protects `damage` while threads run */
	struct damage damage;
	/* The core has not found the node whole yet; for the loop. */
	bool is_in_progress;
	/* The job that records the end of the repair, and its result. */
	struct {
		struct snap_job job;
		int rc;
	} end;
};

/* Whether the node stops or has failed, and why. */
struct node_ending {
	/* Until when a stopping node tries to hand over; 0: it is not
	 * trying. */
	raft_ms hand_over_until;
	bool stopped; /* everything is being closed */
	bool failed;
	bool denied; /* a cluster has refused this node */
	char failure[1024];
};

/* When this node was last in contact with a leader (node_status.c). */
struct node_contact {
	_Atomic raft_ms led; /* for node_led() */
	raft_ms reached;     /* when this node could last send to its leader */
	raft_ms grace_given; /* when slow_link.h last gave a peer more time */
	/* Since when no leader with a majority is known; 0: there is one. */
	raft_ms unled;
};

/* The read lease (read_lease.c). */
struct node_read_lease {
	bool wanted;	   /* as the core was last told */
	raft_ms retry_due; /* ask has_revoked() again then; 0: no need */
};

/* Working space for one event. */
struct node_scratch {
	struct wire_message message;
	struct raft_run runs[LIMIT_MESSAGE_ENTRIES];
	uint32_t sizes[LIMIT_MESSAGE_ENTRIES];
	struct entry *gathered[LIMIT_MESSAGE_ENTRIES];
	const uint8_t *digests[LIMIT_MESSAGE_ENTRIES]; /* to be sent */
	struct raft_change changes[CHANGES_MAX];
	struct wire_config parsed;
	struct wire_config draft; /* of the next configuration */
	/* The entry of a RAFT_EV_CHANGE during the step. */
	struct entry *change;
};

/* What the loop writes and any thread reads (node_status.c). */
struct node_published {
	/* For node_leader_lease(). leader_lease_commit is stored before
	 * leader_lease_until. */
	_Atomic raft_index leader_lease_commit;
	_Atomic raft_ms leader_lease_until;
	_Atomic raft_ms read_lease_until;
	pthread_mutex_t mutex; /* protects `status` */
	struct node_status status;
};

struct snap; /* snap.h */

struct node {
	/* Valid from node_open() on. */
	struct identity identity;
	struct node_options options;
	const struct node_client *client;
	void *context;
	struct node_files files;
	struct log *log;
	struct node_listener listener;
	struct node_repair repair;
	struct restored restored;
	struct copied_data copied;
	struct diverged diverged;

	/* Shared with other threads. */
	struct inbox inbox;
	struct node_published published;

	/* Everything from here on is for the loop only. */
	struct event_loop loop;
	raft_ms now;
	struct node_ending ending;
	struct links links;
	struct encryption encryption;
	struct node_contact contact;
	struct node_scratch scratch;

	/* The core. */
	struct raft *core; /* nullptr: not founded */
	bool stepping;	   /* the core is being stepped (N1) */
	struct raft_out out;
	struct raft_size_ring size_ring; /* lent to the core */
	struct raft_status raft;	 /* after the last step */
	struct raft_status role_logged;
	struct election_events election_events;
	struct node_read_lease read_lease;

	/* The path of an entry, from its proposal until it is dropped. */
	struct route route;
	struct proposal_batch batch;
	struct references references;
	struct stamper stamper;
	struct tail tail;
	struct saver *saver;
	raft_seq saved; /* the last save that is durable */
	struct held_queue held;
	struct delivery delivery;
	raft_index start_applied; /* the client's applied index at the start */
	struct retention retention;
	struct erasure erasure;
	raft_index base;   /* the log begins after this index */
	struct snap *snap; /* nullptr: there is no core yet */

	/* The members. */
	struct founding founding;
	struct configs configs;
	struct member_requests requests;
	struct leader_members leader;
	struct level_raise raise;
};

static inline bool node_leads(const struct node *n)
{
	return n->core != nullptr && n->raft.role == RAFT_LEADER;
}

/* open_data.c */

/* Open the data directory as `name`. On failure problem receives one line, and
 * open_data_close() closes what was opened. */
[[nodiscard]] int open_data(struct node *n, const char *name,
			    struct buffer *problem);
void open_data_close(struct node *n); /* the log and its threads */

/* start.c */
void start_try_founding(struct node *n);
/* The peer p has sent a FOUND over c. */
void start_on_found(struct node *n, struct conn *c, struct peer *p,
		    struct bytes record);
/* The peer p has sent a JOIN over c. */
void start_on_join(struct node *n, struct conn *c, struct peer *p);
/* A DENIED has arrived over c. p is the peer that was dialed, or nullptr if the
 * other side had dialed. */
void start_on_denied(struct node *n, struct conn *c, struct peer *p);
/* Write entry 1 to an empty log, once. */
[[nodiscard]] int start_log(struct node *n, struct buffer *problem);
void start_core(struct node *n);
/* Return the highest index known to be committed, from the log or from the file
 * `committed`. */
raft_index start_commit_index(const struct node *n,
			      const struct log_state *log);

/* fail.c */
/* Pass line to the client's failed(), unless the node has failed before. */
void fail_node(struct node *n, const char *line);
/* Fail because the address of --join belongs to that other cluster. */
void fail_foreign_cluster(struct node *n, const char *address,
			  const uint8_t *cluster);

/* node.c */
void node_look_at_inbox(struct node *n);
/* If the node is to stop, do so once another one leads or the time is over. */
void node_stop_if_due(struct node *n);

/* iteration.c */
/* Step the core with RAFT_EV_CLOCK if its deadline has passed. */
void iteration_check_deadline(struct node *n);
/* Do the work that is due, send what is queued, and publish the status. */
void iteration_finish(struct node *n);

/* read_lease.c */
void read_lease_iterate(struct node *n);
/* May the leader still wait for this node to revoke entries? */
bool read_lease_binds(const struct node *n);

/* node_status.c */
void node_status_publish_leases(struct node *n);
/* Update n->contact.led. This is done after each step, because a later one in
 * the same iteration may end the leader's term. */
void node_status_update_contact(struct node *n);
void node_status_publish(struct node *n);
/* Has this incarnation been heard lately? This node itself always counts as
 * heard. */
bool node_status_hears(struct node *n, const struct wire_member *member);

#endif
