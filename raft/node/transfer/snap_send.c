/* SPDX-License-Identifier: Apache-2.0 */
/* snap_send.c - the leader's half of a snapshot transfer.
 *
 *   BEGUN -a slot is free, a link is up-> COPYING -the copy exists-> DIALING
 *     -> GREETING -HELLO-> OFFERED -HAVE-> STREAMING -all is read-> SENT
 *     -VERDICT-> FOLLOWED -the receiver has the later entries-> removed
 *
 * Any state: lose() -> LOST -after a delay-> removed. snap_send_iterate()
 * checks each transfer, and begins and ends it. Only that function tells the
 * core; everything else only changes the state.
 *
 * Chunks are read one at a time on the snapshot thread. The next one is read
 * only if the link keeps up (snap_window.h), the connection can take it and
 * the rate allows it. Whenever one of these changes, pump() is called. */
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "raft/node/transfer/snap.h"
#include "raft/snapshot/snap_window.h"

enum send_state {
	SEND_BEGUN,
	SEND_COPYING,
	SEND_DIALING,
	SEND_GREETING,
	SEND_OFFERED,
	SEND_STREAMING,
	SEND_SENT, /* the verdict is awaited */
	SEND_FOLLOWED,
	SEND_LOST,
};

struct snap_send {
	LIST_ENTRY(snap_send) link;
	struct snap *snap;
	raft_id to;
	raft_term term; /* in which the core asked for it */
	enum send_state state;
	unsigned pin;	     /* of the log, see retention.h; 0: none */
	raft_index pinned;   /* the index pinned by it */
	raft_index index;    /* of the copy that is sent */
	raft_index withheld; /* when it left BEGUN (snap.h, S5) */
	struct conn *conn;
	struct snap_copy *copy; /* the copy in use; nullptr: none */
	struct snap_reader *reader;
	bool told; /* the core knows the outcome */
	/* LOST: when to tell the core; FOLLOWED: when to give up. */
	raft_ms due;
	raft_ms began, moved; /* moved: when there last was any progress */
	uint64_t trip_ms;     /* how long the dialing took */
	struct snap_window window;

	/* The chunk that is being read. */
	struct snap_job job;
	bool reading;
	size_t chunk_bytes; /* at most */
	int rc;
	enum snap_read what;
	struct snap_chunk chunk;
	uint64_t sum;
};

static void on_frame(struct conn *c, const struct frame *frame);
static void on_closed(struct conn *c, int status, const char *why);
static void pump(struct snap_send *s);

static const struct conn_ops send_ops = {on_frame, on_closed};

static bool is_active(const struct snap_send *s)
{
	return s->state > SEND_BEGUN && s->state < SEND_FOLLOWED;
}

static void move(struct snap_send *s, enum send_state state)
{
	s->state = state;
	s->moved = clock_ms();
	s->snap->node->loop.dirty = true;
}

/* Keep the log from this index on. */
static void pin(struct snap_send *s, raft_index index)
{
	struct node *n = s->snap->node;

	retention_unpin(&n->retention, s->pin);
	s->pin = retention_pin(&n->retention, index, clock_ms());
	s->pinned = index;
}

static void unpin(struct snap_send *s)
{
	retention_unpin(&s->snap->node->retention, s->pin);
	s->pin = 0;
}

/* Give the transfer up. The core is told only after after_ms, so that a refused
 * transfer is not repeated at once. */
static void lose(struct snap_send *s, raft_ms after_ms, const char *why)
{
	struct snap *snap = s->snap;
	struct node *n = snap->node;

	if (s->state >= SEND_FOLLOWED) {
		return;
	}
	move(s, SEND_LOST);
	s->due = s->moved + after_ms;
	unpin(s);
	snap->counts.failed++;
	snap_hang_up(&s->conn);
	log_info("snapshot to %s not sent: %s; bytes=%" PRIu64,
		 peers_name_of(n, s->to), why, s->window.sent);
}

/* --- Reading chunks ------------------------------------------------------- */

static void run_read(struct snap_job *job)
{
	struct snap_send *s = CONTAINER_OF(job, struct snap_send, job);

	s->rc = snap_reader_next(s->reader, s->chunk_bytes, &s->what, &s->chunk,
				 &s->sum);
}

static void send_chunk(struct snap_send *s)
{
	struct conn *c = s->conn; /* sending may close it and end s */
	size_t start;

	snap_encode_chunk(conn_frame(c, &start), &s->chunk, s->sum);
	snap_window_sent(&s->window, s->chunk.data.size, clock_ms());
	s->snap->counts.bytes_sent += s->chunk.data.size;
	conn_send(c, start, SNAP_CHUNK);
	conn_flush(c);
}

static void send_done(struct snap_send *s)
{
	struct conn *c = s->conn;
	size_t start;

	s->snap->counts.bytes_kept += snap_reader_kept(s->reader);
	move(s, SEND_SENT);
	snap_encode_done(conn_frame(c, &start));
	conn_send(c, start, SNAP_DONE);
	conn_flush(c);
}

static void read_done(struct snap_job *job, bool ran)
{
	struct snap_send *s = CONTAINER_OF(job, struct snap_send, job);

	s->reading = false;
	if (!ran || s->state != SEND_STREAMING) {
		s->snap->node->loop.dirty =
			true; /* it can perhaps be freed now */
		return;
	}
	if (s->rc != 0) {
		s->snap->is_copy_damaged = true;
		lose(s, SNAP_AGAIN_MS, status_text(s->rc));
		return;
	}
	s->moved = clock_ms();
	switch (s->what) {
	case SNAP_READ_CHUNK:
		send_chunk(s);
		break;
	case SNAP_READ_PIECE:
		break;
	case SNAP_READ_END:
		send_done(s);
		return;
	}
	pump(s);
}

/* --- The rate ------------------------------------------------------------- */

static void on_pace(uv_timer_t *timer)
{
	struct snap *snap = timer->data;
	struct snap_send *s;

	snap->is_pacing = false;
	LIST_FOREACH (s, &snap->sends, link) {
		pump(s);
	}
}

/* May another chunk be sent? If not, a timer calls pump() later. */
static bool may_send(struct snap *snap, size_t bytes)
{
	if (snap_pace_take(&snap->pace, clock_ms(), bytes)) {
		return true;
	}
	if (!snap->is_pacing) {
		snap->is_pacing = true;
		uv_update_time(&snap->node->loop.uv);
		CHECK(uv_timer_start(&snap->pacer, on_pace,
				     snap_pace_wait(&snap->pace, bytes),
				     0) == 0);
	}
	return false;
}

static void pump(struct snap_send *s)
{
	if (s->state != SEND_STREAMING || s->reading) {
		return;
	}
	s->chunk_bytes = snap_window_chunk_bytes(&s->window, clock_ms());
	if (s->chunk_bytes == 0 ||
	    conn_queued(s->conn) > SNAP_WINDOW_BYTES / 2 ||
	    !may_send(s->snap, s->chunk_bytes)) {
		return;
	}
	s->reading = true;
	s->job = (struct snap_job){.run = run_read, .done = read_done};
	snap_work_add(s->snap->work, &s->job);
}

/* --- Messages of the receiver --------------------------------------------- */

static void offer(struct snap_send *s)
{
	struct node *n = s->snap->node;
	struct conn *c = s->conn;
	struct snap_offer offer = {
		.term = s->term,
		.pos = s->copy->info.pos,
		.members_index = s->copy->info.members_index,
		.members = buffer_bytes(&s->copy->info.members),
		.count = s->copy->count,
	};
	size_t start;

	c->frame_bytes_max = SNAP_FRAME_BYTES_MAX;
	move(s, SEND_OFFERED);
	log_info("sending a snapshot to %s index=%" PRIu64 " term=%" PRIu64
		 " files=%zu bytes=%" PRIu64,
		 peers_name_of(n, s->to), offer.pos.index, offer.pos.term,
		 offer.count, s->copy->bytes);
	snap_encode_offer(conn_frame(c, &start), &offer, s->copy->files);
	conn_send(c, start, SNAP_OFFER);
	conn_flush(c);
}

static void on_hello(struct snap_send *s, const struct frame *frame)
{
	struct node *n = s->snap->node;
	const struct wire_hello *hello = &n->scratch.message.hello;

	if (frame->kind != WIRE_HELLO ||
	    wire_decode(frame->body, frame->kind, &n->scratch.message) != 0) {
		lose(s, SNAP_AGAIN_MS, "it does not answer a HELLO");
	} else if (!authenticate_hello(n, s->conn, hello) ||
		   hello->id != s->to || !hello->founded ||
		   memcmp(hello->cluster, n->identity.founding.cluster,
			  sizeof hello->cluster) != 0) {
		lose(s, SNAP_AGAIN_MS, "another node answers");
	} else {
		offer(s);
	}
}

static void on_have(struct snap_send *s)
{
	const struct snap_message *m = &s->snap->message;
	/* Less than that of appends, for which callers wait. */
	uint32_t slack_ms = s->snap->node->options.core.election_ms / 6;

	snap_window_init(&s->window, slack_ms, s->trip_ms, clock_ms());
	s->reader = snap_reader_new(s->copy, m->piece, m->pieces);
	move(s, SEND_STREAMING);
	pump(s);
}

static void on_ack(struct snap_send *s)
{
	if (!snap_window_ack(&s->window, s->snap->message.ack, clock_ms())) {
		lose(s, SNAP_AGAIN_MS,
		     "the receiver acknowledged data that was not sent");
		return;
	}
	s->moved = clock_ms();
	pump(s);
}

static void on_verdict(struct snap_send *s)
{
	struct snap *snap = s->snap;
	const struct snap_verdict *verdict = &snap->message.verdict;

	if (verdict->status != 0) {
		snap->is_copy_damaged |= verdict->status == STATUS_CORRUPT;
		lose(s, SNAP_AGAIN_MS, status_text(verdict->status));
		return;
	}
	if (verdict->index != s->index) {
		lose(s, SNAP_AGAIN_MS,
		     "the receiver has installed another snapshot");
		return;
	}
	move(s, SEND_FOLLOWED);
	s->due = s->moved + SNAP_FOLLOW_MS;
	snap->counts.sent++;
	log_info("snapshot to %s sent index=%" PRIu64 " bytes=%" PRIu64
		 " ms=%" PRIu64,
		 peers_name_of(snap->node, s->to), s->index, s->window.sent,
		 s->moved - s->began);
	snap_hang_up(&s->conn);
}

/* The receiver's disk is working. That counts as progress, however long the
 * answer takes. */
static void on_ping(struct snap_send *s, struct bytes body)
{
	if (body.size == 1 && body.data[0] == SNAP_WORKS) {
		s->moved = clock_ms();
	}
}

static void on_answer(struct snap_send *s, const struct frame *frame)
{
	struct snap_message *m = &s->snap->message;
	int rc = frame->kind == WIRE_PING
			 ? 0
			 : snap_decode(frame->body, frame->kind, m);

	if (rc != 0) {
		conn_close(s->conn, rc, "an invalid answer");
	} else if (frame->kind == WIRE_PING) {
		on_ping(s, frame->body);
	} else if (frame->kind == SNAP_VERDICT) {
		on_verdict(s);
	} else if (frame->kind == SNAP_HAVE && s->state == SEND_OFFERED) {
		on_have(s);
	} else if (frame->kind == SNAP_ACK && s->state >= SEND_STREAMING) {
		on_ack(s);
	} else {
		lose(s, SNAP_AGAIN_MS, "an unexpected answer");
	}
}

static void on_frame(struct conn *c, const struct frame *frame)
{
	struct snap_send *s = c->peer;

	if (s == nullptr || !authenticate_again(c->owner, c)) {
		return;
	}
	c->silent = 0;
	if (s->state == SEND_GREETING) {
		on_hello(s, frame);
	} else {
		on_answer(s, frame);
	}
}

static void on_closed(struct conn *c, int status, const char *why)
{
	struct snap_send *s = c->peer;

	if (s == nullptr) {
		return;
	}
	s->conn = nullptr;
	if (status == STATUS_MALFORMED || status == STATUS_CORRUPT ||
	    status == STATUS_VERSION) {
		refuse_bad_frame(s->snap->node,
				 peers_name_of(s->snap->node, s->to), why);
	}
	lose(s, 0, why);
}

/* --- Dialing -------------------------------------------------------------- */

static void on_ready(struct conn *c)
{
	struct node *n = c->owner;
	const struct snap_send *s = c->peer;

	hello_send(n, c, peers_name_of(n, s->to), s->to);
}

static void on_connected(uv_connect_t *connect, int status)
{
	struct conn *c = connect->data;
	struct node *n = c->owner;
	struct snap_send *s = c->peer;

	if (c->closing || s == nullptr) {
		return;
	}
	if (status != 0) {
		conn_close(c, STATUS_IO, uv_strerror(status));
		return;
	}
	s->trip_ms = clock_ms() - s->moved;
	move(s, SEND_GREETING);
	conn_call(c,
		  encryption_mode(n) == WIRE_TLS_REQUIRED ? n->encryption.tls
							  : nullptr,
		  on_ready);
}

/* Connect to p, at the address that its link uses. The copy must exist. */
static void dial(struct snap_send *s, struct peer *p)
{
	struct node *n = s->snap->node;
	struct sockaddr_storage to;
	int size = sizeof to;
	struct conn *c;
	int rc =
		uv_tcp_getpeername(&p->out->tcp, (struct sockaddr *)&to, &size);

	if (rc != 0) {
		lose(s, 0, uv_strerror(rc));
		return;
	}
	c = conn_new(&n->loop.uv, &send_ops, n, WIRE_HELLO_BYTES_MAX);
	c->peer = s;
	c->purpose = WIRE_FOR_SNAPSHOT;
	s->conn = c;
	move(s, SEND_DIALING);
	c->connect.data = c;
	rc = uv_tcp_connect(&c->connect, &c->tcp, (struct sockaddr *)&to,
			    on_connected);
	if (rc != 0) {
		conn_close(c, STATUS_IO, uv_strerror(rc));
	}
}

/* --- Beginning and ending ------------------------------------------------- */

/* The core asks for a transfer. An earlier one to the same member is given
 * up. */
void snap_send(struct node *n, raft_id to)
{
	struct snap *snap = n->snap;
	struct snap_send *s;

	LIST_FOREACH (s, &snap->sends, link) {
		if (s->to == to && !s->told) {
			s->told = true;
			lose(s, 0, "a new one was requested");
		} else if (s->to == to && s->state == SEND_FOLLOWED) {
			s->due = 0;
		}
	}
	s = mem_zalloc(sizeof *s);
	s->snap = snap;
	s->to = to;
	s->term = n->raft.term;
	s->began = clock_ms();
	move(s, SEND_BEGUN);
	LIST_INSERT_HEAD(&snap->sends, s, link);
}

static size_t active(const struct snap *snap)
{
	const struct snap_send *s;
	size_t count = 0;

	LIST_FOREACH (s, &snap->sends, link) {
		count += is_active(s);
	}
	return count;
}

static void go_on(struct snap_send *s)
{
	struct snap *snap = s->snap;
	struct peer *p = peers_by_id(snap->node, s->to);
	bool is_linked = p != nullptr && peer_send_conn(p) != nullptr;
	int rc;

	if (s->state == SEND_BEGUN) {
		if (!is_linked || active(snap) == SNAP_SENDS_MAX) {
			return; /* it waits for a link or a free slot */
		}
		pin(s, snap->node->base);
		if (s->pin == 0) {
			return; /* the number of pins is limited as well */
		}
		s->withheld = atomic_load(&snap->node->erasure.withheld);
		move(s, SEND_COPYING);
	}
	if (!is_linked) {
		lose(s, 0, "the link to it broke");
		return;
	}
	s->copy = snap_copy_get(snap, s->withheld, &rc);
	if (s->copy != nullptr) {
		s->index = s->copy->info.pos.index;
		pin(s, s->index);
		dial(s, p);
	} else if (rc != 0) {
		lose(s, SNAP_AGAIN_MS,
		     rc == STATUS_CORRUPT ? "the state of this node may be "
					    "wrong; see raftfsctl health"
					  : status_text(rc));
	}
}

/* The receiver has the snapshot. The entries after it are kept until it has
 * them too, as long as it makes progress. */
static void follow(struct snap_send *s)
{
	const struct node *n = s->snap->node;
	struct raft_peer_status peer;

	if (raft_peer(n->core, s->to, &peer) != 0 ||
	    !retention_pinned(&n->retention, s->pin) ||
	    peer.match + n->options.retained_entries / 2 >= n->raft.last) {
		s->due = 0;
	} else if (peer.match > s->pinned) {
		pin(s, peer.match);
		s->due = n->now + SNAP_FOLLOW_MS;
	}
}

/* Has the transfer stopped? Making the copy does not count, because it takes as
 * long as reading the whole state from this disk. If the disk hangs, saves of
 * the log hang as well, and that ends this node's leadership. */
static bool is_stalled(const struct snap_send *s)
{
	return s->state > SEND_COPYING &&
	       s->snap->node->now > s->moved + atomic_load(&s->snap->stall_ms);
}

static void check(struct snap_send *s)
{
	struct node *n = s->snap->node;
	struct raft_peer_status peer;

	if (s->state < SEND_FOLLOWED) {
		retention_renew(&n->retention, s->pin,
				n->now); /* is_stalled() checks for progress */
	}
	if (n->raft.role != RAFT_LEADER || n->raft.term != s->term) {
		s->told = true; /* the core does not wait for it */
		s->due = 0;
		lose(s, 0, "it was requested in an earlier term");
	} else if (s->state == SEND_FOLLOWED) {
		follow(s);
	} else if (s->state == SEND_LOST) {
		return;
	} else if (raft_peer(n->core, s->to, &peer) != 0) {
		lose(s, 0, "the receiver is no longer a member");
	} else if (s->state > SEND_BEGUN &&
		   !retention_pinned(&n->retention, s->pin)) {
		lose(s, SNAP_AGAIN_MS, "the log grew too long meanwhile");
	} else if (is_stalled(s)) {
		lose(s, SNAP_AGAIN_MS, "no progress");
	} else if (s->state <= SEND_COPYING) {
		go_on(s);
	}
}

/* Tell the core how the transfer ended. Return whether it can be freed. */
static bool end(struct snap_send *s)
{
	struct node *n = s->snap->node;
	struct raft_event ev = {
		.kind = RAFT_EV_SNAP_SENT,
		.snap_sent = {.peer = s->to,
			      .index = s->index,
			      .ok = s->state == SEND_FOLLOWED},
	};

	if (s->state < SEND_FOLLOWED) {
		return false;
	}
	if (!s->told && (s->state == SEND_FOLLOWED || n->now >= s->due)) {
		s->told = true;
		(void)driver_step(n, &ev);
	}
	return s->told && n->now >= s->due && !s->reading;
}

static void forget(struct snap_send *s)
{
	LIST_REMOVE(s, link);
	unpin(s);
	snap_hang_up(&s->conn);
	snap_reader_free(s->reader);
	if (s->copy != nullptr) {
		snap_copy_put(s->snap);
	}
	mem_free(s);
}

void snap_send_iterate(struct snap *snap)
{
	struct snap_send *s, *next;

	/* A step may add a transfer at the head. The next iteration handles
	 * it. */
	for (s = LIST_FIRST(&snap->sends); s != nullptr; s = next) {
		next = LIST_NEXT(s, link);
		check(s);
		if (s->state >= SEND_FOLLOWED && s->copy != nullptr &&
		    !s->reading) {
			snap_reader_free(s->reader);
			s->reader = nullptr;
			s->copy = nullptr;
			snap_copy_put(snap);
		}
		if (end(s)) {
			forget(s);
		}
	}
}

static void watch_path(const struct snap_send *s)
{
	struct peer *p = peers_by_id(s->snap->node, s->to);

	if (p != nullptr) {
		ping_watch(p, s->conn, &p->snapshot_path);
	}
}

void snap_send_sweep(struct snap *snap)
{
	static const uint8_t here = SNAP_IS_HERE;
	struct snap_send *s;
	size_t start;

	LIST_FOREACH (s, &snap->sends, link) {
		if (s->conn == nullptr) {
			continue;
		}
		if (++s->conn->silent > SNAP_SILENT_SWEEPS) {
			conn_close(s->conn, STATUS_TIMED_OUT, "silent");
		} else if (s->state > SEND_GREETING) {
			watch_path(s);
			buffer_append(conn_frame(s->conn, &start), &here,
				      sizeof here);
			conn_send(s->conn, start, WIRE_PING);
			conn_flush(s->conn);
		}
	}
}

void snap_send_stop(struct snap *snap)
{
	struct snap_send *s;

	LIST_FOREACH (s, &snap->sends, link) {
		s->state = SEND_LOST;
		snap_hang_up(&s->conn);
	}
}

void snap_send_deinit(struct snap *snap)
{
	struct snap_send *s;

	while ((s = LIST_FIRST(&snap->sends)) != nullptr) {
		CHECK(!s->reading);
		forget(s);
	}
}
