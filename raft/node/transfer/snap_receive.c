/* SPDX-License-Identifier: Apache-2.0 */
/* snap_receive.c - the follower's half of a snapshot transfer.
 *
 *   GREETED -OFFER-> SCANNING -present files-> TAKING -DONE-> FINISHING
 *     -all is durable and verified-> STAGED -the core wants it-> LOADING -> OVER
 *
 * Any state: refuse() -> OVER. The verdict is sent and the connection ends, but
 * the received files remain for the next attempt. The transfer is freed when
 * none of its jobs is in progress.
 *
 * If the connection breaks during LOADING, the loading continues. The sender
 * learns the result when it asks again.
 *
 * No record says to which snapshot received files belong; the sender compares hashes. So
 * a first attempt hashes nothing beforehand, files that two snapshots share are sent once,
 * and no record can contradict what a crash has left. */
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics/metric.h"
#include "raft/configuration/configuration.h"
#include "raft/node/transfer/snap.h"
#include "raft/snapshot/snap_intake.h"

enum receive_state {
	RECEIVE_GREETED,
	RECEIVE_SCANNING,
	RECEIVE_TAKING,
	RECEIVE_FINISHING,
	RECEIVE_STAGED,
	RECEIVE_LOADING,
	RECEIVE_OVER,
};

struct snap_receive {
	LIST_ENTRY(snap_receive) link;
	struct snap *snap;
	raft_id from;
	enum receive_state state;
	struct conn *conn; /* nullptr: closed */
	raft_ms began;

	/* The offer. */
	raft_term term;
	struct raft_pos pos;
	struct buffer members;
	struct raft_change change;
	uint64_t bytes;
	struct snap_intake *intake; /* nullptr: no offer was accepted */
	uint64_t written;	    /* bytes of chunks */
	uint64_t steps;		    /* of disk work, at the last ping */

	struct snap_job verify;
	bool is_verifying;
	int verify_rc;
};

static void on_frame(struct conn *c, const struct frame *frame);
static void on_closed(struct conn *c, int status, const char *why);

static void on_scanned(void *context, int rc);
static void on_written(void *context, int rc, size_t bytes);
static void on_finished(void *context, int rc);

static const struct conn_ops receive_ops = {on_frame, on_closed};
static const struct snap_intake_answers intake_answers = {
	on_scanned,
	on_written,
	on_finished,
};

static void move(struct snap_receive *r, enum receive_state state)
{
	r->state = state;
	r->snap->node->loop.dirty = true;
	r->snap->staging_used = clock_ms();
}

static void over(struct snap_receive *r)
{
	if (r->snap->receiving == r) {
		r->snap->receiving = nullptr;
		process_metrics.snapshot.is_running = false;
	}
	move(r, RECEIVE_OVER);
}

/* Send the verdict, after which the sender closes the connection. */
static void send_verdict(struct snap_receive *r, int status, raft_index index)
{
	struct snap_verdict verdict = {status, index};
	struct conn *c = r->conn;
	size_t start;

	over(r);
	if (c != nullptr) {
		snap_encode_verdict(conn_frame(c, &start), &verdict);
		conn_send(c, start, SNAP_VERDICT);
		conn_flush(c);
	}
}

static void refuse(struct snap_receive *r, int status)
{
	if (r->state == RECEIVE_OVER) {
		return;
	}
	log_info("snapshot of %s not taken: %s; bytes=%" PRIu64,
		 peers_name_of(r->snap->node, r->from), status_text(status),
		 r->written);
	r->snap->counts.refused++;
	if (status == STATUS_NO_SPACE) {
		snap_clean(r->snap); /* free space for the log */
	}
	send_verdict(r, status, 0);
}

/* --- Files that are present ----------------------------------------------- */

static void on_scanned(void *context, int rc)
{
	struct snap_receive *r = context;
	const struct snap_piece *pieces;
	struct conn *c = r->conn;
	size_t start, count;

	r->snap->node->loop.dirty = true; /* it can perhaps be freed now */
	if (r->state != RECEIVE_SCANNING) {
		return;
	}
	if (rc != 0) {
		refuse(r, rc);
		return;
	}
	pieces = snap_intake_pieces(r->intake, &count);
	move(r, RECEIVE_TAKING);
	metric_begin_transfer(&process_metrics.snapshot,
			      r->bytes - snap_intake_missing(r->intake),
			      r->bytes);
	log_info("receiving a snapshot of %s index=%" PRIu64 " bytes=%" PRIu64
		 " missing=%" PRIu64,
		 peers_name_of(r->snap->node, r->from), r->pos.index, r->bytes,
		 snap_intake_missing(r->intake));
	snap_encode_have(conn_frame(c, &start), pieces, count);
	conn_send(c, start, SNAP_HAVE);
	conn_flush(c);
}

/* --- The offer ------------------------------------------------------------ */

/* Accept only the offer of the leader with the newest term. */
static int check_offer(const struct snap_receive *r,
		       const struct snap_offer *offer)
{
	const struct snap *snap = r->snap;
	const struct raft_status *raft = &snap->node->raft;
	const struct snap_receive *other = snap->receiving;

	if (offer->term < raft->term || raft->role == RAFT_LEADER ||
	    (offer->term == raft->term && raft->leader != 0 &&
	     raft->leader != r->from)) {
		return STATUS_NOT_LEADER;
	}
	/* A complete snapshot is not given up for another one. An incomplete
	 * one is, because its sender has lost the connection or the
	 * leadership. */
	if (snap->staged.from != 0 ||
	    (other != nullptr && (other->state >= RECEIVE_FINISHING ||
				  other->term > offer->term))) {
		return STATUS_PENDING;
	}
	return 0;
}

static int read_members(struct snap_receive *r, const struct snap_offer *offer)
{
	struct wire_config config;
	int rc = wire_decode_config(offer->members, &config);

	if (rc == 0 && !level_raise_admits(r->snap->node, config.level)) {
		rc = STATUS_VERSION;
	}
	if (rc == 0) {
		buffer_append_bytes(&r->members, offer->members);
		r->change.index = offer->members_index;
		config_members(&config, &r->change.members);
	}
	return rc;
}

static void on_offer(struct snap_receive *r)
{
	struct snap *snap = r->snap;
	const struct snap_offer *offer = &snap->message.offer;
	int rc = check_offer(r, offer);

	r->began = clock_ms();
	r->term = offer->term;
	r->pos = offer->pos;
	if (rc == 0 && offer->pos.index <= snap->node->raft.commit) {
		/* This node has all of it already. */
		send_verdict(r, 0, offer->pos.index);
		return;
	}
	if (rc == 0) {
		rc = read_members(r, offer);
	}
	if (rc != 0) {
		refuse(r, rc);
		return;
	}
	if (snap->receiving != nullptr) {
		refuse(snap->receiving, STATUS_INTERRUPTED);
	}
	snap->receiving = r;
	r->bytes = offer->bytes;
	r->intake =
		snap_intake_new(snap->work, snap->incoming, snap->message.files,
				offer->count, &intake_answers, r);
	move(r, RECEIVE_SCANNING);
	snap_intake_scan(r->intake);
}

/* --- Chunks --------------------------------------------------------------- */

static void on_written(void *context, int rc, size_t bytes)
{
	struct snap_receive *r = context;
	struct conn *c = r->conn;
	size_t start;

	r->snap->node->loop.dirty = true;
	if (c == nullptr || r->state < RECEIVE_TAKING ||
	    r->state > RECEIVE_FINISHING) {
		return;
	}
	if (rc == STATUS_INVALID) {
		conn_close(c, STATUS_MALFORMED, "a chunk out of place");
		return;
	}
	if (rc != 0) {
		refuse(r, rc);
		return;
	}
	r->written += bytes;
	r->snap->counts.bytes_taken += bytes;
	process_metrics.snapshot.done_bytes += bytes;
	r->snap->staging_used = clock_ms();
	if (r->written > 0) {
		snap_encode_ack(conn_frame(c, &start), r->written);
		conn_send(c, start, SNAP_ACK);
		conn_flush(c);
	}
}

static void on_chunk(struct snap_receive *r)
{
	if (!snap_intake_write(r->intake, &r->snap->message.chunk)) {
		conn_close(r->conn, STATUS_MALFORMED,
			   "more chunks than were asked for");
	}
}

/* --- The end -------------------------------------------------------------- */

/* Pass the snapshot to the core. */
static void stage(struct snap_receive *r)
{
	struct snap *snap = r->snap;
	struct node *n = snap->node;
	struct snap_staged *staged = &snap->staged;
	struct raft_event ev = {
		.kind = RAFT_EV_SNAP_RECEIVED,
		.snap_received = {.from = r->from,
				  .term = r->term,
				  .pos = r->pos,
				  .change = &staged->change,
				  .is_other_history =
					  n->restored.has_own_history},
	};
	int rc;

	CHECK(staged->from == 0);
	move(r, RECEIVE_STAGED);
	staged->from = r->from;
	staged->term = r->term;
	staged->pos = r->pos;
	staged->change = r->change;
	buffer_reset(&staged->members);
	buffer_append_bytes(&staged->members, buffer_bytes(&r->members));
	log_info("received the snapshot of %s index=%" PRIu64 " bytes=%" PRIu64
		 " ms=%" PRIu64,
		 peers_name_of(n, r->from), r->pos.index, r->written,
		 clock_ms() - r->began);
	rc = driver_step(n, &ev);
	if (rc == 0 && n->raft.loading) {
		move(r, RECEIVE_LOADING);
		return;
	}
	staged->from = 0;
	if (rc == 0) {
		send_verdict(r, 0, r->pos.index);
	} else {
		refuse(r, rc);
	}
}

/* Each call also shows the sender that this disk makes progress. */
static bool goes_on(void *work, size_t)
{
	return !snap_work_stopping(work);
}

static void run_verify(struct snap_job *job)
{
	struct snap_receive *r = CONTAINER_OF(job, struct snap_receive, verify);
	const struct node *n = r->snap->node;

	r->verify_rc = n->client->verify(n->context, r->snap->incoming, goes_on,
					 r->snap->work);
}

/* The files of a damaged snapshot stay. The next sender replaces those whose hashes
 * differ from its own. */
static void verify_done(struct snap_job *job, bool ran)
{
	struct snap_receive *r = CONTAINER_OF(job, struct snap_receive, verify);

	r->is_verifying = false;
	r->snap->node->loop.dirty = true;
	if (!ran || r->state != RECEIVE_FINISHING) {
		return;
	}
	if (r->verify_rc != 0) {
		refuse(r, r->verify_rc);
	} else {
		stage(r);
	}
}

static void on_finished(void *context, int rc)
{
	struct snap_receive *r = context;

	r->snap->node->loop.dirty = true;
	if (r->state != RECEIVE_FINISHING) {
		return;
	}
	if (rc == STATUS_SHORT) {
		conn_close(r->conn, STATUS_MALFORMED,
			   "the sender finished before all data was sent");
	} else if (rc != 0) {
		refuse(r, rc);
	} else if (r->snap->node->client->verify != nullptr) {
		r->is_verifying =
			true; /* the core learns of it afterwards (snap.h, S6) */
		r->verify = (struct snap_job){.run = run_verify,
					      .done = verify_done};
		snap_work_add(r->snap->work, &r->verify);
	} else {
		stage(r);
	}
}

static void on_done(struct snap_receive *r)
{
	move(r, RECEIVE_FINISHING);
	snap_intake_finish(r->intake);
}

void snap_receive_loaded(struct snap *snap)
{
	struct snap_receive *r = snap->receiving;

	if (r != nullptr && r->state == RECEIVE_LOADING) {
		send_verdict(r, 0, r->pos.index);
	}
}

/* --- The connection ------------------------------------------------------- */

static void on_frame(struct conn *c, const struct frame *frame)
{
	struct snap_receive *r = c->peer;
	struct snap_message *m;
	int rc;

	if (r == nullptr || !authenticate_again(c->owner, c)) {
		return;
	}
	if (r->state == RECEIVE_OVER) {
		return; /* the sender should close the connection */
	}
	if (frame->kind == WIRE_PING) {
		/* Pings do not extend the time in which a sender must make its
		 * offer. */
		c->silent = r->state > RECEIVE_GREETED ? 0 : c->silent;
		return;
	}
	c->silent = 0;
	m = &r->snap->message;
	rc = snap_decode(frame->body, frame->kind, m);
	if (rc != 0) {
		conn_close(c, rc, "an invalid snapshot message");
	} else if (m->kind == SNAP_OFFER && r->state == RECEIVE_GREETED) {
		on_offer(r);
	} else if (m->kind == SNAP_CHUNK && r->state == RECEIVE_TAKING) {
		on_chunk(r);
	} else if (m->kind == SNAP_DONE && r->state == RECEIVE_TAKING) {
		on_done(r);
	} else {
		conn_close(c, STATUS_MALFORMED,
			   "an unexpected snapshot message");
	}
}

static void on_closed(struct conn *c, int status, const char *why)
{
	struct snap_receive *r = c->peer;
	struct node *n;

	if (r == nullptr) {
		return;
	}
	n = r->snap->node;
	r->conn = nullptr;
	n->loop.dirty = true;
	if (status == STATUS_MALFORMED || status == STATUS_CORRUPT ||
	    status == STATUS_VERSION) {
		refuse_bad_frame(n, peers_name_of(n, r->from), why);
	}
	/* A complete snapshot is loaded even without its sender. */
	if (r->state == RECEIVE_LOADING || r->state == RECEIVE_OVER ||
	    n->ending.stopped) {
		return;
	}
	if (r->state > RECEIVE_GREETED) {
		n->snap->counts.refused++;
		log_info("snapshot of %s cut off: %s; bytes=%" PRIu64,
			 peers_name_of(n, r->from), why, r->written);
	}
	over(r);
}

void snap_receive_welcome(struct node *n, struct conn *c, raft_id from)
{
	struct snap *snap = n->snap;
	struct snap_receive *r;
	size_t count = 0;

	if (snap != nullptr) {
		LIST_FOREACH (r, &snap->receives, link) {
			count++;
		}
	}
	c->peer = nullptr;
	c->ops = &receive_ops;
	if (n->core == nullptr || count >= SNAP_CALLERS_MAX) {
		conn_close(c, STATUS_BUSY, "no snapshot is taken now");
		return;
	}
	r = mem_zalloc(sizeof *r);
	r->snap = snap;
	r->from = from;
	r->conn = c;
	c->peer = r;
	c->silent = 0;
	c->frame_bytes_max = SNAP_FRAME_BYTES_MAX;
	LIST_INSERT_HEAD(&snap->receives, r, link);
	move(r, RECEIVE_GREETED);
}

/* --- Loop iterations ------------------------------------------------------ */

static void forget(struct snap_receive *r)
{
	LIST_REMOVE(r, link);
	snap_hang_up(&r->conn);
	snap_intake_free(r->intake);
	buffer_deinit(&r->members);
	mem_free(r);
}

void snap_receive_iterate(struct snap *snap)
{
	struct snap_receive *r, *next;

	for (r = LIST_FIRST(&snap->receives); r != nullptr; r = next) {
		next = LIST_NEXT(r, link);
		if (r->state > RECEIVE_GREETED && r->state < RECEIVE_STAGED &&
		    snap->node->raft.term > r->term) {
			refuse(r, STATUS_NOT_LEADER);
		}
		/* The sender closes the connection. If it does not, the sweep
		 * does. */
		if (r->state == RECEIVE_OVER && r->conn == nullptr &&
		    !r->is_verifying &&
		    (r->intake == nullptr || snap_intake_idle(r->intake))) {
			forget(r);
		}
	}
}

static void send_ping(struct snap_receive *r)
{
	uint64_t steps = snap_work_steps(r->snap->work);
	uint8_t ping = steps != r->steps ? SNAP_WORKS : SNAP_IS_HERE;
	size_t start;

	r->steps = steps;
	buffer_append(conn_frame(r->conn, &start), &ping, sizeof ping);
	conn_send(r->conn, start, WIRE_PING);
	conn_flush(r->conn);
}

void snap_receive_sweep(struct snap *snap)
{
	struct snap_receive *r;

	LIST_FOREACH (r, &snap->receives, link) {
		struct conn *c = r->conn;

		if (c == nullptr) {
			continue;
		}
		if (++c->silent > SNAP_SILENT_SWEEPS) {
			conn_close(c, STATUS_TIMED_OUT, "silent");
		} else if (r->state > RECEIVE_GREETED) {
			send_ping(r);
		}
	}
}

void snap_receive_stop(struct snap *snap)
{
	struct snap_receive *r;

	LIST_FOREACH (r, &snap->receives, link) {
		r->state = RECEIVE_OVER;
		snap_hang_up(&r->conn);
	}
}

void snap_receive_deinit(struct snap *snap)
{
	while (!LIST_EMPTY(&snap->receives)) {
		forget(LIST_FIRST(&snap->receives));
	}
}
