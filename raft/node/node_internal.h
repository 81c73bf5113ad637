/* SPDX-License-Identifier: Apache-2.0 */
/* node_internal.h - struct node and what its files share. For raft/node/ only.
 *
 *   any thread --inbox--> loop --saver--> disk
 *   sockets    --frame--> loop --client-> kv
 *
 *   N1  Only the loop thread steps the core, and never while it is being
 *       stepped. Changes of links during a step are reported to the core at the
 *       end of the turn.
 *   N2  The commit index and the lease are published before the acts of a step
 *       are carried out.
 *   N3  Acts that must wait for a save wait in order. The entries that a
 *       waiting SEND needs are fetched when it is queued, because the log may
 *       change until it is sent.
 *   N4  Every entry is delivered to the client once, in order, and never more
 *       than LIMIT_UNAPPLIED_BYTES ahead of what the client has applied.
 *
 * A turn is what happens between two waits of the loop. Events step the core at
 * once. Proposals, deliveries and writes are collected until the end of the
 * turn. */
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
#include "raft/node/damage.h"
#include "raft/node/data_folder.h"
#include "raft/node/node.h"
#include "raft/node/restored_machine.h"
#include "raft/snapshot/snap_work.h"
#include "raft/transport/connection.h"
#include "raft/transport/wire.h"

enum {
	TAIL_BYTES = LIMIT_UNAPPLIED_BYTES,
	TAIL_ENTRIES = 1 << 16,
	/* Members, other nodes of the cluster, and --join. */
	PEERS_MAX = LIMIT_PEERS + 16,
	CHANGES_MAX = 64,		     /* configurations in one append */
	ACCEPTED_MAX = 2 * LIMIT_PEERS + 16, /* accepted connections */
	ADDRESSES_MAX = 4,		     /* of one host name */
	/* To connect, and then to get an answer to the HELLO. */
	LINK_LIMIT_MS = 2000,
	BACKOFF_MIN_MS = 50,
	BACKOFF_MAX_MS = 1000,
	/* A link that has been up for so long works. A peer may accept a HELLO
	 * and refuse right after it. */
	LINK_PROVEN_MS = 1000,
	/* How often pings are sent and silence is counted. */
	SWEEP_MS = 500,
	/* A caller must send its HELLO within so many sweeps. */
	SWEEPS_GREETING = 4,
	SWEEPS_SILENT = 7, /* later it may be silent for so many sweeps */
	HEARD_MS = 3 * SWEEP_MS,
	SAY_AGAIN_MS = 10000,
	/* Bytes forwarded to the leader and not delivered here yet. */
	FORWARD_BYTES_MAX = 8 << 20,
	REQUESTS_MAX = 16,
	CHANGES_ASKED_MAX = 32,
	/* A request without an answer is given up after this. */
	CHANGE_MS = 10000,
	/* The leader gives up sooner, because it knows the reason. */
	ASKED_MS = 9000,
	CHANGE_REST_MS = 100, /* before asking again after STATUS_NOT_LEADER */
	/* How long a leader that stops tries to hand over. */
	HAND_OVER_MS = 1000,
	/* A voter may lack so many entries for a hand-over because of a full
	 * disk. */
	HAND_OVER_ENTRIES = 64,
	REOPEN_FULL_MS = 20,
	REOPEN_REFUSED_MS = 500,
};

/* --- Links ---------------------------------------------------------------- */

/* Each node dials every other one. It sends only on the connection that it
 * dialled and receives only on the one that it accepted, so no rule is needed
 * for which of two connections survives.
 *
 *   WAITING -timer-> RESOLVING -> CONNECTING -> GREETING -HELLO-> UP
 *      ^                 |            |            |              |
 *      '-----------------'------------'------------'--------------' */
enum peer_state {
	PEER_WAITING, /* until the back-off time has passed */
	PEER_RESOLVING,
	PEER_CONNECTING,
	PEER_GREETING,
	PEER_UP,
};

struct peer {
	struct node *node;
	struct wire_member member;	     /* id 0: not known yet */
	char other[LIMIT_ADDRESS_BYTES + 1]; /* second address; may be "" */
	/* `called` is the address that the peer gave for itself with a
	 * configuration that this node does not have yet, at index called_at.
	 * `found_at` is where --join reached it. Both may be "". */
	char called[LIMIT_ADDRESS_BYTES + 1];
	char found_at[LIMIT_ADDRESS_BYTES + 1];
	raft_index called_at;
	char dialled[LIMIT_ADDRESS_BYTES + 1]; /* the address dialled last */
	enum peer_state state;
	struct conn *out; /* the dialled connection, from CONNECTING on */
	struct conn *in;  /* the accepted connection after its HELLO, or NULL */
	/* The peer is in this cluster, but not a member as far as this node
	 * knows. The peer may have a newer configuration. */
	bool guest;
	/* An address at which this node asks to join, whoever answers there. */
	bool seed;
	raft_id answered; /* for a seed: the member that answered */
	/* It has not connected again since it became a guest. */
	bool stale;
	unsigned idle;	/* sweeps as a guest without an accepted connection */
	bool empty;	/* UP, but it still needs the founding record */
	uint64_t links; /* number of connections so far, in both directions */
	uint64_t told;	/* the link that the core considers up; 0: none */
	bool foreign;	/* it belongs to another cluster, as it last said */
	uint64_t boot;	/* newest start of member.id that has connected */
	raft_ms heard;
	uint32_t backoff_ms;
	uint32_t attempts;
	uv_timer_t timer;
	uv_getaddrinfo_t resolve;
	bool resolving;
	struct sockaddr_storage addresses[ADDRESSES_MAX];
	size_t address_count;
	char problem[160]; /* why the link is not up; "" */
	raft_ms up;	   /* since when it is */
	/* The present or last connection has been up for LINK_PROVEN_MS. */
	bool proven;
	bool up_said; /* that this connection is up has been logged */
	/* When a problem was last logged since the link was proven; 0: none. */
	raft_ms said;
	bool batched;	/* the current batch has entries of this peer */
	bool repairing; /* as it last reported */
	struct greeted greeted;
	struct levels levels; /* that its release knows; 0: not reported yet */
	char release[LEVEL_RELEASE_BYTES + 1];
	/* The refusal below is not sent yet, because there is no connection. */
	bool owed;
	struct wire_refused refused;
	/* Freed once all its handles are closed. */
	bool closing;
	bool closed;
};

/* --- The route for proposals ---------------------------------------------- */

struct route {
	bool open;
	raft_term term; /* The route is identified by term, leader and link. */
	raft_id leader; /* 0: there is none */
	uint64_t link;	/* to the leader; 0: none */
	raft_ms reopen; /* closed by a refusal until then; 0: it is not */
	/* Bytes that were forwarded on it and not delivered here yet. */
	uint64_t ahead;
};

struct save_batch {
	size_t count;
	size_t bytes;
	size_t own; /* entries that this node's client proposed */
	struct entry *entries[LIMIT_MESSAGE_ENTRIES];
	uint32_t sizes[LIMIT_MESSAGE_ENTRIES];
};

/* --- Acts that wait, entries that are delivered --------------------------- */

struct held {
	struct raft_act act;
	struct entry **entries; /* of a SEND */
	size_t count;
};

struct held_queue {
	struct held *at;
	size_t head, count, capacity;
};

enum { PIECES_MAX = 128, PIECE_BYTES = LIMIT_UNAPPLIED_BYTES / 64 };

/* How much of what was delivered is not applied yet, counted in pieces. */
struct delivery {
	raft_index committed; /* entries up to here may be delivered */
	raft_index delivered;
	raft_index applied;
	uint64_t bytes; /* delivered and not applied */
	struct {
		raft_index last;
		uint64_t bytes;
	} pieces[PIECES_MAX];
	size_t head, count;
};

/* --- Membership changes --------------------------------------------------- */

/* A change that this node's client has asked for (member_request.c). */
struct request {
	struct wire_change change;
	raft_ms until;
	bool accepted; /* a leader has begun it */
	/* Once accepted: configurations before this index do not show the
	 * result. */
	raft_index at;
	bool sent; /* sent on the link below and not answered yet */
	/* An earlier attempt was not answered and will not be. */
	bool open;
	raft_ms rest; /* it is not sent again before this */
	raft_term term;
	uint64_t link;
	raft_id leader; /* the leader when it was first sent */
};

/* A request that a leader has received and not begun. */
struct asked {
	raft_id from;
	struct wire_change change;
	raft_ms began, until;
};

/* The transfer that this leader has begun on request. */
struct handing {
	raft_id from;
	struct wire_change change;
	raft_id target; /* 0: there is none */
	raft_term term;
};

/* A round in which a learner catches up: it ends when the learner has the log
 * up to target. */
struct catching {
	raft_id id;
	raft_term term;
	raft_index target; /* 0: no round is under way */
	raft_ms began;
};

/* The level that all members knew at the last sweep (level_raise.c). */
struct raise {
	uint32_t known; /* 0: no configuration is known yet */
	raft_ms since;
};

/* --- Requests of other threads -------------------------------------------- */

struct inbox_read {
	uint64_t ticket;
	bool lease;
};

struct inbox_send {
	struct inbox_send *next;
	raft_id to;
	size_t size;
	uint8_t data[];
};

struct inbox_change {
	struct inbox_change *next;
	struct wire_change change;
};

struct inbox {
	/* Protects alive, reads, sends, changes and base. */
	pthread_mutex_t mutex;
	bool alive;	   /* the async handle may be used */
	atomic_bool poked; /* it was used since the loop last looked */
	atomic_bool stop;
	atomic_bool proposals;
	atomic_bool stalled; /* the delivery waits for node_applied() */
	_Atomic raft_index applied;
	_Atomic raft_index flushed;
	_Atomic raft_seq saved;
	_Atomic raft_id hand_over; /* 0: there is no request */
	struct raft_pos base;
	struct inbox_read *reads;
	size_t read_count, read_capacity;
	struct inbox_send *sends, **sends_end;
	struct inbox_change *changes; /* newest first */
	size_t send_bytes;
};

/* --- The node ------------------------------------------------------------- */

struct snap; /* snap.h */

struct node {
	/* Valid from node_open() on. */
	struct identity identity;
	/* The members in --peers, by name. */
	struct wire_member configured[LIMIT_VOTERS];
	size_t configured_count;
	/* The address asked for, or "". */
	char listen[LIMIT_ADDRESS_BYTES + 1];
	/* It comes from --listen, not from --peers. */
	bool listen_given;
	/* Where the node does listen, or "". */
	char listens[LIMIT_ADDRESS_BYTES + 1];
	/* The address that the cluster has for this node, if it does not listen
	 * there and that was logged; or "". */
	char elsewhere[LIMIT_ADDRESS_BYTES + 1];
	struct raft_config config;
	uint32_t segment_bytes;
	raft_index cut_tail; /* entries that remain after a cut */
	uint64_t log_bytes;
	const struct node_client *client;
	void *context;
	char *folder;
	int lock_fd, listen_fd;
	struct data_folder home;
	bool denied;  /* a cluster has refused this node; for the loop */
	bool forgets; /* node_close() empties the data folder */
	char join[LIMIT_ADDRESS_BYTES + 1]; /* --join; or "" */
	struct disk *disk, *log_disk;
	struct committed_file mark;
	struct vote_file promise;
	struct reserve reserve;
	struct restored restored;
	struct log *log;

	/* Repair (damage.h). */
	bool mends; /* repairs are enabled */
	/* As far as this node knows, there are other voters. */
	atomic_bool others;
	pthread_mutex_t mend_mutex; /* protects `mend` while threads run */
	struct damage mend;
	/* The core does not know yet whether the node is whole; for the
	 * loop. */
	bool mending;
	struct {
		struct snap_job job;
		int rc;
	} mend_job;

	/* For the loop thread only. */
	uv_loop_t loop;
	uv_async_t wake;
	uv_timer_t timer, sweep;
	uv_check_t check;
	uv_prepare_t prepare;
	uv_tcp_t listener;
	pthread_t thread;
	bool dirty; /* something has happened since the last turn ended */
	bool stepping;
	bool traced;
	bool stopped; /* everything is being closed */
	/* The node stops, but tries until then to hand over; 0: it does not. */
	raft_ms leaving;
	bool failed;
	bool listening;
	bool seeded; /* it is known who answers at --join */
	raft_ms denied_said;
	char failure[512];
	raft_ms now;
	raft_ms due; /* the time for which the timer is set */
	raft_ms tick_due;
	struct founding found;
	struct peer *peers[PEERS_MAX];
	size_t peer_count;
	struct conn *accepted[ACCEPTED_MAX];
	size_t accepted_count;
	uint64_t bad_frames, bad_frames_logged;
	raft_ms bad_frames_said;

	struct saver *saver;
	struct raft *core; /* NULL: not founded */
	struct raft_out out;
	struct raft_status raft; /* after the last step */
	raft_seq saved;
	struct tail tail;
	struct held_queue held;
	size_t held_applies;
	struct delivery delivery;
	struct route route;
	struct save_batch batch;
	raft_index base;
	struct retention cut;
	struct raft_status role_said; /* as last logged */
	raft_index start_applied;
	struct request requests[REQUESTS_MAX];
	size_t request_count;
	raft_ms led;	 /* when a leader with a majority was last heard */
	raft_ms reached; /* when this node could last send to its leader */
	/* Since when no leader with a majority is known; 0: there is one. */
	raft_ms unled;
	struct asked asked[CHANGES_ASKED_MAX];
	size_t asked_count;
	struct handing handing;
	struct catching catching[LIMIT_PEERS];
	struct levels levels; /* that this node knows */
	raft_ms level_rest_ms;
	struct raise raise;
	struct configs configs;
	bool follow;	   /* the links must follow a new configuration */
	struct snap *snap; /* NULL: there is no core yet */
	uint64_t snapshot_rate;
	bool only_loopback;

	/* Scratch space for one event. */
	struct wire_message message;
	struct raft_run runs[LIMIT_MESSAGE_ENTRIES];
	uint32_t sizes[LIMIT_MESSAGE_ENTRIES];
	struct entry *gathered[LIMIT_MESSAGE_ENTRIES];
	struct raft_change changes[CHANGES_MAX];
	struct wire_config parsed;
	struct wire_config draft; /* of the next configuration */
	/* The entry of a RAFT_EV_CHANGE during the step. */
	struct entry *change;

	struct inbox inbox;

	/* For node_lease(). lease_commit is stored before lease_until. */
	_Atomic raft_index lease_commit;
	_Atomic raft_ms lease_until;

	pthread_mutex_t status_mutex; /* protects `published` */
	struct node_status published;
};

/* drive.c: step the core with *ev, set ev->now, and carry out the resulting
 * acts. Return the result of raft_step(). */
int drive_step(struct node *n, struct raft_event *ev);
void drive_saved(struct node *n, raft_seq seq);
void drive_receive(struct node *n, struct conn *c, struct peer *p);
void drive_turn(struct node *n);
void drive_deinit(struct node *n);
/* Fetch the entries (after, last] into n->gathered, with one reference each.
 * Return false if the log no longer has all of them. */
MUST_USE bool drive_gather(struct node *n, raft_index after, raft_index last);
/* Return the entry from memory or disk, with one reference. NULL: it was cut
 * off the log. If the log cannot be read, the process ends. */
struct entry *drive_entry(struct node *n, raft_index index);

/* log_configurations.c */

/* Before the start: read the newest configurations from the log.
 * STATUS_CORRUPT, STATUS_IO: the log cannot be read. */
MUST_USE int members_open(struct node *n, struct buffer *problem);
/* Then take from the state what the log lacks. STATUS_CORRUPT: the state's
 * configuration does not decode. */
MUST_USE int members_start(struct node *n, const struct node_state *state);
void members_boot(const struct node *n, struct raft_boot *boot);
/* Add the configurations among the entries of n->message to ev. Return false if
 * one of them does not decode. */
MUST_USE bool members_receive(struct node *n, struct raft_event *ev);
/* The log now ends with these entries, which follow `keep`, or they are about
 * to be saved. */
void members_saved(struct node *n, raft_index keep,
		   struct entry *const *entries, size_t count);
/* A snapshot was loaded, so the log has no configuration. That of the snapshot
 * is in force. */
void members_loaded(struct node *n, raft_index index, struct bytes record);
/* Set n->others: are there other voters? */
void members_count(struct node *n);
/* Return the index of the newest configuration that is known to be
 * committed. */
raft_index members_committed(const struct node *n);
/* The core reports that the configuration at index is in force. */
void members_enforced(struct node *n, raft_index index);

/* member_request.c */
void change_request(struct node *n, const struct wire_change *change);
void change_answered(struct node *n, const struct wire_changed *changed);
void change_turn(struct node *n);	  /* calls lead_turn() as well */
raft_ms change_due(const struct node *n); /* when the next turn is needed */
/* A leader reports that this node was removed. That answers the requests to
 * remove it. */
void change_removed(struct node *n);
void change_stop(struct node *n);

/* leader_members.c */
bool node_leads(const struct node *n);
/* A request from this node or another one has arrived. It is answered with a
 * CHANGED. */
void lead_asked(struct node *n, raft_id from, const struct wire_change *change);
/* That node has started again, so it no longer waits for its requests. */
void lead_forget(struct node *n, raft_id from);
void lead_turn(struct node *n);
raft_ms lead_due(const struct node *n);

/* level_raise.c */

/* May an entry or a snapshot of that level be accepted? False: not yet, or the
 * node does not know the level and fails. */
MUST_USE bool raise_admits(struct node *n, uint32_t level);
void raise_sweep(struct node *n);
/* On the leader: is the next level due? If so, *draft is its configuration. */
bool raise_due(struct node *n, struct wire_config *draft);
/* Make the configuration that a MEMBER_LEVEL_* asks for. STATUS_INVALID:
 * problem says why it cannot be. */
MUST_USE int raise_change(struct node *n, const struct wire_change *change,
			  struct wire_config *draft, struct buffer *problem);
void raise_publish(struct node *n, struct node_status *s);

/* deliver.c */
void deliver_init(struct delivery *d, raft_index applied);
void deliver_turn(struct node *n);

/* propose.c */
void propose_receive(struct node *n, struct peer *p);
void propose_refused(struct node *n, struct peer *p);
/* So many bytes were committed, whoever proposed them. UINT64_MAX: a snapshot
 * replaced everything. */
void propose_delivered(struct node *n, uint64_t bytes);
void propose_turn(struct node *n);
void propose_deinit(struct node *n);

/* peers.c */
void peers_init(struct node *n);
/* Adapt the links to a new configuration. */
void peers_follow(struct node *n);
/* Return the configuration in force, or else the one in the data folder. NULL:
 * only --peers is known. */
const struct wire_config *peers_config(const struct node *n);
/* Return what this node compares a HELLO with. */
struct founding_self peers_self(const struct node *n);
/* Return this node's entry in the configuration, or the one it had when it
 * joined. NULL: there is none. */
const struct wire_member *peers_own(const struct node *n);
/* Return the peer that sent the HELLO. Before founding, its name alone decides.
 * NULL: it is unknown. */
struct peer *peer_for(struct node *n, const struct wire_hello *hello);
/* Return the address to dial next; "": none is known. */
const char *peer_address(const struct peer *p);
/* A peer has connected and named its own address, which may be new. */
void peer_says_where(struct peer *p, const struct wire_hello *hello);
/* Ask the leader at address whether this node, which has no cluster and no
 * --join, may join. The leader alone decides that, and --peers may not name
 * it. */
void peers_ask_leader(struct node *n, const char *address);
/* That member answered at the address of --join, so it is dialled there as
 * well. */
void peers_found_at(struct node *n, raft_id id, const char *address);
/* Add a node of this cluster that is not a member here. NULL: there are too
 * many of them. */
struct peer *peer_guest(struct node *n, const struct wire_hello *hello);
void peers_settle(struct node *n); /* tell the core which links are up */
void peers_flush(struct node *n);
void peers_ping(struct node *n);
void peers_sweep(struct node *n); /* remove guests that have left */
void peers_stop(struct node *n);
struct peer *peer_of(struct node *n, raft_id id);     /* NULL: unknown */
const char *node_name_of(struct node *n, raft_id id); /* "none", "n1" */

/* peer.c */
void peer_start(struct peer *p);
/* Close both connections. The peer is freed later and must not be used any
 * more. */
void peer_stop(struct peer *p);
/* Return the connection for messages to the peer; NULL: there is none now. */
struct conn *peer_way(const struct peer *p);
/* Return the number of the link while both connections are up, else 0. A new
 * number means a new connection: messages on the old one, in either direction,
 * may be lost. */
uint64_t peer_link(const struct peer *p);
void peer_moved(struct peer *p);		 /* its address has changed */
void peer_part(struct peer *p, const char *why); /* close both connections */
/* It has connected, so it is reachable: dial now. */
void peer_soon(struct peer *p);
void peer_sweep(struct peer *p); /* has the link been up for long enough? */
/* Keep bulk data from delaying other messages on c, if the other side supports
 * that (conn_share). */
void peer_share(struct node *n, struct conn *c, const struct wire_hello *hello);
void peer_hello(struct node *n, struct conn *c, const char *target,
		raft_id target_id);
/* Store what the HELLO says about the peer's release and log. */
void peer_greets(struct peer *p, const struct wire_hello *hello);
void peer_note(struct peer *p, const char *problem);
/* The peer belongs to another cluster, as problem explains. If so many do that
 * this node can never have a quorum, it was given the wrong data folder or
 * --peers. It then fails, unless it has ever had a leader. */
void peer_is_foreign(struct peer *p, const char *problem);
void peer_hand_on(struct peer *p); /* send the founding record if it needs it */

/* listener.c */

/* Listen on address. STATUS_BUSY, STATUS_INVALID, ...: problem says why not. */
MUST_USE int listen_bind(struct node *n, const char *address,
			 struct buffer *problem);
/* If the node does not listen yet, listen on the address that the cluster or
 * --peers has for it. */
MUST_USE int listen_as_known(struct node *n, struct buffer *problem);
/* Log once if the other nodes use another address; on the loop. */
void listen_compare(struct node *n);

/* accept.c */
void accept_init(struct node *n);
void accept_listen(struct node *n); /* on listen_fd, if it is set */
/* Does this node know for certain who is a member? */
bool accept_decides(const struct node *n);
/* Tell the sender of the HELLO that it is refused. The caller closes the
 * connection. */
void accept_deny(struct node *n, struct conn *c, const struct wire_hello *hello,
		 enum wire_denial reason);
void accept_sweep(struct node *n);
void accept_flush(struct node *n);
void accept_stop(struct node *n);
/* Count and log data that a peer can only have sent by mistake or malice. */
void accept_bad(struct node *n, const char *who, const char *why);

/* open_data.c */

/* Open the data folder as `name`. On failure problem receives one line, and
 * open_data_close() closes what was opened. */
MUST_USE int open_data(struct node *n, const char *name,
		       struct buffer *problem);
void open_data_close(struct node *n); /* the log and its threads */

/* start.c */
void begin_check(struct node *n);
/* The peer p has sent a FOUND over c. */
void begin_found(struct node *n, struct conn *c, struct peer *p,
		 struct bytes record);
/* The peer p has sent a JOIN over c. */
void begin_join(struct node *n, struct conn *c, struct peer *p,
		struct bytes record);
/* A DENIED has arrived over c. p is the peer that was dialled, or NULL if the
 * other side had dialled. */
void begin_denied(struct node *n, struct conn *c, struct peer *p);
/* Write entry 1 to an empty log, once. */
MUST_USE int begin_log(struct node *n, struct buffer *problem);
void begin_core(struct node *n);
/* Return the highest index known to be committed, from the log or from the file
 * `committed`. */
raft_index begin_commit(const struct node *n, const struct log_state *log);
void begin_fail(struct node *n, const char *line);

/* inbox.c */
void inbox_init(struct inbox *inbox);
void inbox_deinit(struct inbox *inbox);
void inbox_poke(struct node *n);
void inbox_turn(struct node *n);
void inbox_saved(void *context, raft_seq seq);
void inbox_cut(void *context, struct raft_pos base);
bool inbox_full(void *context);

/* node.c: stop the node once another one leads. */
void node_leave_turn(struct node *n);

/* node_status.c */
void publish_lease(struct node *n);
/* Update n->led. This is done after each step, because a later one in the same
 * turn may end the leader's term. */
void publish_led(struct node *n);
void publish_status(struct node *n);
/* Has this incarnation been heard lately? This node itself always counts as
 * heard. */
bool publish_hears(struct node *n, const struct wire_member *member);

#endif
