/* SPDX-License-Identifier: Apache-2.0 */
/* node.h - one Raft node: the driver of the core, with its log, connections and
 * event loop.
 *
 * The node owns Raft's part of the data directory: `lock`, `identity` (name,
 * incarnation, number of starts, cluster id, founding members), `reserve` and
 * `log/`. Its event loop steps the core, on one thread at a time
 * (event_loop.h). The node does not know what a payload means.
 *
 * The client (kv) is called back on the loop and must return at once.
 * Functions marked (any) may be called on any thread. */
#ifndef RAFT_NODE_NODE_H
#define RAFT_NODE_NODE_H

#include "raft/configuration/level.h"
#include "raft/configuration/member_change.h"
#include "raft/core/raft.h"
#include "raft/log/entry.h"
#include "raft/membership/configuration_entry.h"
#include "raft/node/node_status.h"
#include "raft/snapshot/snap_info.h"

struct node;

struct node_peer {
	const char *name;
	const char *address; /* HOST:PORT or [IPv6]:PORT */
};

/* The callbacks. They run on the loop, except for commit(), snapshot() and
 * load(). */
struct node_client {
	/* Return proposals, because the leader can accept more. The client
	 * gives at most count_max entries with at most bytes_max of payload in
	 * all; the first one may exceed that. Their references are given. The
	 * node fills in index, term and time. Return how many there are; 0:
	 * none wait. */
	size_t (*take)(void *context, struct entry **entries, size_t count_max,
		       size_t bytes_max);
	/* Entries that are committed and durable on this node, in log order,
	 * each exactly once. The references are given, the array is borrowed.
	 * This runs beside the loop, one call at a time, and may block on the
	 * disk. */
	void (*commit)(void *context, struct entry **entries, size_t count);
	/* These entries now end the log, and the client begins to revoke them
	 * (raft/core/extensions/read_lease.h). They are borrowed, and may be truncated later.
	 * Both callbacks may be nullptr if the client never wants a read lease. */
	void (*appended)(void *context, struct entry *const *entries,
			 size_t count);
	/* Are all entries of the log revoked? If not, the node asks again in a
	 * millisecond. */
	bool (*has_revoked)(void *context);
	/* The route for proposals has changed; `open` says whether a leader can
	 * be reached. Entries taken before this call and not committed yet may
	 * be lost, so take() should offer them again. */
	void (*route)(void *context, bool open);
	/* Answers node_read_index(); see raft_action.read. */
	void (*read_done)(void *context, uint64_t ticket, raft_index index,
			  int status);
	/* A member has called node_send() with this message, which is
	 * borrowed. */
	void (*message)(void *context, raft_id from, struct bytes message);
	/* The role, the term or the leader has changed. */
	void (*role)(void *context, const struct raft_status *status);
	/* This node had acknowledged the entries up to `lost`, and lacks them
	 * (raft/core/extensions/acked_index.h). It is called before they are delivered, and again
	 * if a peer knows of later ones. The process may exit right after it. nullptr: not
	 * wanted. */
	void (*went_back)(void *context, raft_index lost);
	/* Answers node_change(). text is a line for the user. If a node has been invited,
	 * `invited` is not nullptr, and text is only a remark or empty. */
	void (*changed)(void *context, uint64_t ticket, int status,
			const char *text, const struct member_invited *invited);
	/* A timer: return when it should be called next. It is also called at
	 * least once a second. */
	raft_ms (*tick)(void *context, raft_ms now);
	/* The node cannot continue, for example because its cluster has refused
	 * it. line is for the user. Called once. */
	void (*failed)(void *context, const char *line);

	/* Return the time of the cluster clock (base/age.h), by which invitations
	 * expire. 0 or nullptr: there is none. */
	uint64_t (*cluster_time_ns)(void *context);
	/* May the state be wrong? No snapshot is offered then. nullptr: never. */
	bool (*is_suspect)(void *context);
	/* Is this member known to have a log, but no usable state? nullptr: none is. */
	bool (*lacks_state)(void *context, raft_id id);
	/* These two are called only after node_erase() or node_withhold(). */
	/* The log waits for node_flushed() to reach the applied index. */
	void (*flush)(void *context);
	/* May snapshot() be called now for a member that must not get what was
	 * withheld up to index? If so, *erased is the index up to which that
	 * snapshot has nothing to be erased. Otherwise the node asks again. */
	bool (*may_snapshot)(void *context, raft_index index,
			     raft_index *erased);
	/* node_exit_for_repair() is about to end the process. Any thread. nullptr:
	 * not wanted. */
	void (*repair_wanted)(void *context, const char *what);

	/* The rest runs on a thread of the node's, one call at a
	 * time, and may block on the disk. commit() is not called while load()
	 * runs, nor after it until the core has been told.
	 *
	 * Copy the applied state to `directory`, which is on the disk of the
	 * data directory and must not exist. The copy is durable on return.
	 * info->members is given empty and is filled; the caller deinits it.
	 * STATUS_NOT_READY: nothing is applied yet. STATUS_ENDED: closing.
	 * STATUS_NO_SPACE, STATUS_IO: it failed, and nothing is left in
	 * directory. */
	int (*snapshot)(void *context, const char *directory,
			struct snap_info *info);
	/* Verify the checksums of the received state in `directory`.
	 * Call goes_on(caller, bytes) for each piece, and return STATUS_ENDED if that
	 * is false. Any error refuses the snapshot; STATUS_CORRUPT: it is damaged.
	 * nullptr: the state has no checksums. */
	int (*verify)(void *context, const char *directory,
		      bool (*goes_on)(void *caller, size_t bytes),
		      void *caller);
	/* Replace the whole state by the one in `directory`, which is moved
	 * away. It was made by snapshot() on another node, and is received,
	 * verified and durable on the disk of the data directory. It must end
	 * at pos, which is beyond everything ever applied here. Entries up to
	 * pos that commit() has delivered are dropped. The new state is durable
	 * on return. The log must then be reset to pos; after a crash in
	 * between, the next start does that.
	 * STATUS_CORRUPT: directory has no such state. It remains, and so does
	 * the old state. Other errors: the node cannot continue. */
	int (*load)(void *context, const char *directory, struct raft_pos pos);
};

/* Why only_loopback allows no other members, and what the user can do. */
#define NODE_NEEDS_INSECURE                                                    \
	"an unencrypted cluster of several nodes needs --insecure on "         \
	"loopback too, because every user of the machine can change it; if "   \
	"you trust them, start each node with that option, or put "            \
	"'insecure = yes' into its configuration file"

struct node_config {
	const char *name;
	const char *data; /* directory, made 0700 if missing */
	const char
		*listen; /* nullptr: the address is determined by listener.c */
	/* Never listen beyond loopback, whatever address is configured. Neither start with
	 * other members, nor add one while listening. */
	bool only_loopback;
	/* Despite a secret, join a cluster that is not encrypted yet. */
	bool joins_unencrypted;
	/* Have this node marked as one that should not lead, and keep it so
	 * while it runs (raft/node/members/marks.c). */
	bool avoids_leading;
	const struct node_peer *peers; /* founding nodes, including this one */
	size_t peer_count;
	/* HOST:PORT of a member of the cluster to join, instead of peers. It
	 * has no effect once the node has joined. nullptr: do not join. */
	const char *join;
	/* The secret of --secret, and that of an invitation. They are copied
	 * and may be empty (encryption.h). */
	struct bytes secret, invitation;
	/* 0: as in limits.h. */
	uint32_t heartbeat_ms, election_ms, disk_stall_ms;
	/* For simulations, which use small values: size of a segment file,
	 * payload of a message, entries that remain after a cut. 0: as in
	 * limits.h. */
	uint32_t segment_bytes, message_bytes, cut_tail_entries;
	/* For simulations and tests: the newest level that this node knows, and
	 * how long all members must have known a level before it comes into
	 * force. 0: as in level.h and limits.h. */
	uint32_t level_newest, level_rest_ms;
	/* The smallest payload that becomes a reference. 0: REFERENCE_BYTES_MIN. */
	uint32_t reference_bytes_min;
	/* Size of the log that is kept for absent members. */
	uint32_t log_bytes;
	/* Bytes a second that are sent of snapshots; 0: as in limits.h. */
	uint64_t snapshot_rate;
	/* If the log or the state is damaged, move it aside and repair the node
	 * from its peers (damage.h). Otherwise, or without peers, the node does
	 * not open. */
	bool repair;
	/* The node is opened only to be read or changed and will not be
	 * started. So it does not listen and needs no usable address. */
	bool idle;
	const struct node_client *client;
	void *context;
};

/* Who the node is, as read from or created in the data directory. */
struct node_identity {
	raft_id self; /* incarnation: random, never 0 */
	/* Number of this start, from 1; saved before it is used. */
	uint64_t boot;
	uint64_t process_nonce; /* random number of this process */
	uint8_t cluster[16];	/* all zero before founding */
};

/* Does this node know the level? If not, problem names the releases that do. */
bool node_knows_level(const struct node *node, uint32_t level,
		      struct buffer *problem);
/* Any thread. While this is set, this node does not raise the level by itself. */
void node_defer_level(struct node *node, bool is_deferred);

/* Read the name of the node that owns the data directory. Nothing is changed.
 * On failure problem receives one line.
 * STATUS_NOT_FOUND: the directory is not that of a node.
 * STATUS_NOT_READY: the node has never been a member of a cluster. name is set.
 * STATUS_CORRUPT, STATUS_VERSION, STATUS_DENIED, STATUS_IO: it cannot be
 * read. */
[[nodiscard]] int node_name_in(const char *data,
			       char name[LIMIT_NODE_NAME_BYTES + 1],
			       struct buffer *problem);
/* Has the node of this data directory founded its cluster alone, and is it still the
 * only voter? That is what a start without --peers and --join leaves. Nothing is
 * changed. False also if the directory cannot be read. */
bool node_is_lone(const char *data);
/* Append that such a directory keeps its node from the others, and what to type. */
void node_describe_lone(const char *data, struct buffer *out);
/* Would a node that opens this data directory require TLS of every caller?
 * has_secret: it would be given a secret or an invitation. */
bool node_will_encrypt(const char *data, bool has_secret);
/* Check the options, lock the data directory, read or create it, recover the
 * log and bind the listener. No thread runs yet. On failure nothing has
 * changed, and problem receives one line for the user.
 * STATUS_BUSY: the directory is locked, or the port is taken.
 * STATUS_FOREIGN: the directory belongs to another node.
 * STATUS_INVALID: the options make no sense.
 * STATUS_CORRUPT, STATUS_DENIED, STATUS_IO, STATUS_NO_SPACE: the directory
 * cannot be used. */
[[nodiscard]] int node_open(const struct node_config *config,
			    struct node **node, struct buffer *problem);
void node_identity(const struct node *node, struct node_identity *identity);

/* Between open and start: does a repair begin? If so, return the directory to
 * which the client must move its whole state; mem_free() the path. If a name
 * already exists in that directory, the client removes its own file instead of
 * moving it. The client then confirms that durably with node_cleared() and
 * begins with an empty state. The log is empty already. Until node_cleared()
 * succeeds, each open begins with this again. nullptr: nothing is to be done. */
char *node_aside(const struct node *node);
[[nodiscard]] int node_cleared(struct node *node, struct buffer *problem);
/* Was a repair in progress when the node was opened? If so, it may lack entries
 * whose effect it has already shown. */
bool node_repairs(const struct node *node);
/* (any) Can this node be repaired from its peers (damage.h, DM1, DM2 and DM4)? */
bool node_may_repair(const struct node *node);
/* (any) Request a repair at the next open, because the client's state is
 * damaged as `what` describes it for the user.
 * 0: the request is durable, and the node is of no more use.
 * STATUS_CORRUPT: this node cannot be repaired, and nothing is changed. problem
 * gets the reason, unless the node is alone.
 * Other errors come from the disk. */
[[nodiscard]] int node_want_repair(struct node *node, const char *what,
				   struct buffer *problem);
/* (any) End the process after that request has succeeded. */
[[noreturn]] void node_exit_for_repair(struct node *node, const char *what);

/* (any) Has this node diverged from its cluster (diverged.h)? It then has no
 * leader for good, and the client must not serve its state. */
bool node_has_diverged(const struct node *node);

/* Between open and start: return the bounds of the log. It has the entries
 * (*base, *last], of which those up to *commit are committed. */
void node_log(const struct node *node, raft_index *base, raft_index *commit,
	      raft_index *last);
/* Between open and start: read an entry; the caller gets one reference. Errors
 * as for log_read(). */
[[nodiscard]] int node_read(struct node *node, raft_index index,
			    struct entry **entry);

/* Between open and start: return the term of the entry at index, which may be
 * the base. 0: the log does not have it. */
raft_term node_term(const struct node *node, raft_index index);
/* Between open and start: make the log empty and let it begin after pos,
 * durably. This is needed if a snapshot that ends at pos has replaced the
 * state, but the log was not reset. STATUS_CORRUPT: the log cannot continue at
 * pos. Other errors as for log_save(). */
[[nodiscard]] int node_reset(struct node *node, struct raft_pos pos,
			     struct buffer *problem);

/* Between open and start: begin a new cluster of this node alone with an
 * existing state, from a backup or from what is left of a cluster. This draws a
 * new cluster id and a new incarnation, and saves nothing. record receives the
 * new configuration, which must be stored in the state as that of its last
 * entry. level is the one in force in that state. address is where others will
 * find this node; it may be "", and nullptr keeps the old one. */
void node_alone(struct node *node, uint32_t level, const char *address,
		struct buffer *record);
/* After node_alone(): make the log empty after pos, and then save the new
 * identity. The node must be closed and opened again. STATUS_CORRUPT: the log
 * cannot continue at pos. */
[[nodiscard]] int node_begin_alone(struct node *node, struct raft_pos pos,
				   struct buffer *problem);

/* What the client's state contains. */
struct node_state {
	raft_index applied;	  /* 0: the state is empty */
	struct bytes members;	  /* payload of the newest ENTRY_MEMBERS */
	raft_index members_index; /* of that entry; 0: none was applied yet */
};

/* Between open and start: is this node the only voter in the newest
 * configuration, according to the log or else the state? */
bool node_is_alone(const struct node *node, const struct node_state *state);

/* Start the threads. commit() begins after state->applied. That index counts as
 * committed and must not be above the last entry. It may be above the log's
 * commit index, which is sometimes saved later than the state. state is
 * borrowed. STATUS_CORRUPT: the state does not fit the log. */
[[nodiscard]] int node_start(struct node *node, const struct node_state *state);
/* Stop the threads. Read leases run out first, and a leader then tries for up
 * to a second to hand over. On return no callback runs or will run. Blocks. */
void node_stop(struct node *node);
/* Free the node, after node_stop() or instead of node_start(). If a cluster has
 * refused the node before it became a member, a data directory that was new is
 * emptied again (data_directory.h). */
void node_close(struct node *node);
/* Call this before node_close() if the node was not started: a data directory
 * that was new is then emptied again. */
void node_forget(struct node *node);

/* (any) Proposals are waiting: take() will be called as soon as there is a
 * route to a leader. */
void node_wake(struct node *node);
/* The same, but the caller's thread takes and sends the proposals itself if the
 * loop is idle. Callbacks of the loop may run on it, so it must hold no lock
 * and must block SIGPIPE. Only between node_start() and node_stop(). */
void node_drive(struct node *node);
/* (any) The state has applied everything up to index. This is cheap and may be
 * called often. */
void node_applied(struct node *node, raft_index index);
/* (any) The state is durable up to index. The log may be cut up to there, as
 * far as no member needs it. */
void node_flushed(struct node *node, raft_index index);
/* (any) The entries up to index, which are applied, have content that is to be
 * erased (erasure.h). After node_withhold(), no new node gets them, and no
 * transfer begins with an older snapshot. After node_erase(), they are removed
 * from the log, and older snapshots are removed too. node_erased() returns how
 * far that is done. No index may fall, and none survives a restart. */
void node_withhold(struct node *node, raft_index index);
void node_erase(struct node *node, raft_index index);
raft_index node_erased(const struct node *node);
/* (any) Ask for a read index. read_done() answers each ticket exactly once,
 * also if it is refused. lease: the leader may answer by its leader lease. */
void node_read_index(struct node *node, uint64_t ticket, bool lease);
/* (any) Is this node the leader, with a valid leader lease now, and can no
 * follower have committed more (raft/core/extensions/early_commit.c)? Then *index is set: a read
 * is linearizable once that entry is applied. Otherwise *index is not changed.
 * This needs no message and no lock. */
bool node_leader_lease(const struct node *node, raft_index *index);
/* (any) Return when this node last heard a leader with a majority, or was one; 0: never.
 * Unlike `led` in the status, this is current after each step of the core. */
raft_ms node_led(const struct node *node);
/* (any) Begin or cease to ask for a read lease. */
void node_want_read_lease(struct node *node, bool wanted);
/* (any) Return when this node's read lease ends; 0: it has none now. Until then
 * no entry is committed that has_revoked() has not covered. */
raft_ms node_read_lease(const struct node *node);
/* (any) Send at most 64 KiB to the member with the id `to`. The message may be
 * lost. */
void node_send(struct node *node, raft_id to, struct bytes message);

/* (any) Space on the data disk (reserve.h). node_space_look() measures it, and
 * creates the reserve if there is plenty; it blocks on the disk.
 * node_space_low() says whether the disk was nearly full then, so that nothing
 * should be added without need. */
void node_space_look(struct node *node);
bool node_space_low(const struct node *node);
bool node_space_tight(const struct node *node);
/* (any) Was half of the reserve left at the last measurement? */
bool node_space_has_margin(const struct node *node);
/* (any) Is there space for so many bytes? This measures it and releases a part
 * of the reserve if necessary. */
bool node_space_has(struct node *node, uint64_t bytes);
/* (any) Report that a write of at most so many bytes was refused although the
 * disk reports space for it. A part of the reserve is released. From then on
 * node_space_has() tries to write instead of trusting the disk. */
void node_space_refused(struct node *node, uint64_t bytes);
/* (any) Return how many bytes may be written before the next
 * node_space_look(). */
uint64_t node_space_pace(const struct node *node);

/* (any) The user says that the data directory was only moved, so the node need not wait
 * for all voters (datadir/copied_data.h). This blocks, and is durable on return. Only
 * between node_start() and node_stop(). STATUS_NOT_FOUND: the directory is no copy. Other
 * errors are the disk's. */
[[nodiscard]] int node_confirm_move(struct node *node);

/* (any) If this node leads, ask that voter to take over. Nothing happens if the
 * voter has not answered lately or is far behind. */
void node_hand_over(struct node *node, raft_id to);

/* (any) Ask the leader, on whatever node it is, to change the members or to
 * hand over. change is copied. ticket is not 0 and not in use. STATUS_INVALID
 * is returned for an impossible name or address, and changed() is not called
 * then. Otherwise changed() is called exactly once, within about ten seconds.
 * Without a leader it is called LIMIT_TIMEOUT_MS after the last one was lost,
 * as for writes. Its status is:
 * 0: the change is committed. If PROMOTE names a node that has not connected
 * yet, it will become a voter.
 * STATUS_UNKNOWN: it is in progress, or a leader was asked and has not
 * answered. It may still take effect.
 * STATUS_BUSY: a node that runs cannot be replaced under its own name.
 * STATUS_TIMED_OUT: there is no leader.
 * STATUS_NOT_FOUND, STATUS_EXISTS, STATUS_INVALID, STATUS_FULL, STATUS_PENDING,
 * STATUS_ENDED: refused. Nothing was changed. */
[[nodiscard]] int node_change(struct node *node, uint64_t ticket,
			      const struct member_change *change);

#endif
