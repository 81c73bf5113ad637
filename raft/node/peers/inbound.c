/* SPDX-License-Identifier: Apache-2.0 */
/* inbound.c - the accepted half of a link: connections from other nodes, and
 * their messages.
 *
 * A caller has a short time and a few KiB for its HELLO. It gets an answer even
 * if it is refused afterwards, so that a node without a cluster learns the
 * reason. Every frame is checked here before anything else uses it. One that
 * can only come from a mistake or malice ends the connection and is counted. */
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "raft/membership/admission.h"
#include "raft/node/node_internal.h"
#include "raft/node/transfer/snap.h"

/* Remove c from the list of accepted connections. */
static void give_up(struct node *n, const struct conn *c)
{
	for (size_t i = 0; i < n->links.accepted_count; i++) {
		if (n->links.accepted[i] == c) {
			n->links.accepted[i] =
				n->links.accepted[--n->links.accepted_count];
			break;
		}
	}
}

static void on_closed(struct conn *c, int status, const char *why)
{
	struct node *n = c->owner;
	struct peer *p = c->peer;
	char who[128];

	give_up(n, c);
	if (p != nullptr && p->in == c) {
		p->in = nullptr;
	}
	n->loop.dirty = true;
	if (status == STATUS_MALFORMED || status == STATUS_CORRUPT ||
	    status == STATUS_VERSION || status == STATUS_INVALID) {
		refuse_caller_text(c, who, sizeof who);
		refuse_bad_frame(n, who, why);
	}
}

/* --- HELLO ---------------------------------------------------------------- */

static void welcome(struct node *n, struct conn *c,
		    const struct wire_hello *hello)
{
	struct peer *p = peers_by_hello(n, hello);

	if (hello->purpose == WIRE_FOR_SNAPSHOT) {
		give_up(n, c);
		snap_receive_welcome(n, c, hello->id);
		return;
	}
	CHECK(p != nullptr); /* founding_check() has refused unknown nodes */
	if (p->in != nullptr) {
		conn_close(p->in, STATUS_ENDED, "replaced by a newer one");
	}
	n->listener.is_hidden = false; /* a tunnel may lead there */
	p->in = c;
	p->stale = false;
	p->links++;
	p->owed = false; /* the peer offers all its proposals again */
	if (p->boot != hello->boot) {
		leader_members_forget(n, hello->id);
	}
	p->boot = hello->boot;
	p->greeted.process_nonce = hello->process_nonce;
	p->repairing = hello->repairing;
	peer_store_hello(p, hello);
	p->heard = clock_ms();
	c->peer = p;
	c->frame_bytes_max = LIMIT_FRAME_BYTES;
	peer_enable_bulk_queue(n, c);
	peers_learn_address(p, hello);
	outbound_dial_soon(p);
}

/* Does the HELLO come from an earlier run of an incarnation that is connected
 * with a newer one? Then it is a replay or very late. If no newer run is
 * connected, the disk of that node was restored from an image. */
static bool outlived(struct node *n, const struct wire_hello *hello)
{
	struct peer *p = peers_by_hello(n, hello);

	return p != nullptr && p->in != nullptr && p->member.id == hello->id &&
	       hello->boot < p->boot;
}

static bool is_copy(struct node *n, const struct wire_hello *hello)
{
	struct peer *p = peers_by_hello(n, hello);

	return n->identity.founded && p != nullptr &&
	       restored_is_copy(p, hello);
}

/* The caller takes its first pins from this configuration, so these must be
 * committed. It is not told the invitations of others. */
static void hand_config(struct node *n, struct conn *c, const char *name)
{
	struct wire_config *config = &n->scratch.draft;
	size_t start;

	if (n->configs.now.serial != n->identity.pinned.serial) {
		conn_close(c, STATUS_ENDED, "it is to call again");
		return;
	}
	*config = n->configs.now;
	for (size_t i = 0; i < config->count; i++) {
		if (strcmp(config->members[i].name, name) != 0) {
			config->members[i].invitation =
				(struct wire_invitation){};
		}
	}
	wire_encode_config(conn_frame(c, &start), config);
	conn_send(c, start, WIRE_JOIN);
	conn_flush(c);
}

/* This node has a cluster and has answered the HELLO. Decide what to do with
 * the caller. */
static void admit(struct node *n, struct conn *c,
		  const struct wire_hello *hello)
{
	struct admission_self self;
	enum wire_denial denial = WIRE_DENIED_LATER;
	enum admit verdict;

	if (n->links.outdated) {
		/* The caller may be new in this configuration. */
		peers_follow(n);
	}
	restored_hear(n, hello); /* first, because this node may fail */
	copied_data_hear(n, hello);
	if (n->ending.failed) {
		conn_close(c, STATUS_ENDED, "this node exits");
		return;
	}
	self = (struct admission_self){
		.configs = &n->configs,
		.committed = n->raft.members_committed,
		.decides = refuse_may_be_final(n),
		.founding =
			n->identity.joined ? nullptr : &n->identity.founding,
	};
	verdict = admission_check(&self, hello, &denial);
	if (verdict == ADMIT_NONMEMBER && peers_by_hello(n, hello) == nullptr &&
	    peers_add_nonmember(n, hello) == nullptr) {
		verdict = ADMIT_DENIED;
	}
	switch (verdict) {
	case ADMIT_MEMBER:
	case ADMIT_NONMEMBER:
		welcome(n, c, hello);
		return;
	case ADMIT_JOIN:
		/* The caller closes the connection, or it expires. */
		hand_config(n, c, hello->name);
		return;
	case ADMIT_DENIED:
		refuse_send_denial(n, c, hello, denial);
		conn_close(c, STATUS_ENDED, "denied");
		return;
	}
}

static void refuse(struct node *n, struct conn *c, int rc, const char *problem)
{
	const struct wire_hello *hello = &n->scratch.message.hello;
	struct peer *p = peers_by_hello(n, hello);

	/* The caller may have dialed a wrong address. Only nodes that this node
	 * dials itself count as peers in another cluster. */
	if (rc == STATUS_FOREIGN && p != nullptr) {
		peer_set_problem(p, problem);
	} else if (rc == STATUS_FOREIGN) {
		refuse_bad_frame(n, hello->name, problem);
	}
	conn_close(c, rc, problem);
}

static void on_hello(struct node *n, struct conn *c, const struct frame *frame)
{
	struct founding_self self = peers_self(n);
	struct wire_hello *hello = &n->scratch.message.hello;
	CLEANUP(buffer_deinit) struct buffer problem = {};
	bool copy;
	int rc;

	if (frame->kind != WIRE_HELLO ||
	    wire_decode(frame->body, frame->kind, &n->scratch.message) != 0) {
		conn_close(c, STATUS_MALFORMED, "not a HELLO");
		return;
	}
	if (!authenticate_caller(n, c, hello)) {
		return;
	}
	rc = founding_check(&self, hello, nullptr, &problem);
	copy = rc == 0 && is_copy(n, hello);
	if (rc == 0 && !copy && outlived(n, hello)) {
		rc = STATUS_INVALID;
		buffer_printf(&problem, "an earlier start of %s", hello->name);
	}
	if (rc == 0 && !copy) {
		copied_data_record(n, hello);
	}
	if (rc != STATUS_INVALID) {
		hello_send(n, c, hello->name, hello->id);
		conn_flush(c);
	}
	if (rc != 0) {
		refuse(n, c, rc, buffer_text(&problem));
	} else if (node_has_diverged(n)) {
		/* It says so, and hangs up (diverged.h, DG3). */
		conn_close(c, STATUS_ENDED, "this node has diverged");
	} else if (copy) {
		refuse_send_denial(n, c, hello, WIRE_DENIED_COPY);
		conn_close(c, STATUS_ENDED, "a copy");
	} else if (!c->closing && n->identity.founded) {
		admit(n, c, hello);
	} else if (!c->closing) {
		welcome(n, c, hello);
	}
}

/* --- Frames of a peer ----------------------------------------------------- */

static void on_core(struct node *n, struct conn *c, struct peer *p)
{
	const struct raft_msg *msg = &n->scratch.message.core;

	if (n->core == nullptr || msg->from != p->member.id ||
	    msg->to != n->identity.self) {
		conn_close(c, STATUS_MALFORMED, "a message of someone else");
		return;
	}
	references_resolve(&n->references, &n->scratch.message);
	ping_hear_leader(p, msg);
	driver_receive(n, c, p);
}

static void on_peer(struct node *n, struct conn *c, const struct frame *frame)
{
	struct peer *p = c->peer;

	if (wire_decode(frame->body, frame->kind, &n->scratch.message) != 0) {
		conn_close(c, STATUS_MALFORMED, "a message out of bounds");
		return;
	}
	p->heard = clock_ms();
	switch (n->scratch.message.kind) {
	case WIRE_FOUND:
		start_on_found(n, c, p, frame->body);
		return;
	case WIRE_CORE:
		on_core(n, c, p);
		return;
	case WIRE_PROPOSE:
		propose_receive(n, p);
		return;
	case WIRE_REFUSED:
		propose_refused(n, p);
		return;
	case WIRE_OPAQUE:
		if (n->core != nullptr) {
			n->client->message(n->context, p->member.id,
					   n->scratch.message.opaque);
		}
		return;
	case WIRE_PING:
		ping_receive(p, n->scratch.message.body.data[0]);
		return;
	case WIRE_DENIED:
		start_on_denied(n, c, nullptr);
		return;
	case WIRE_CHANGE:
		leader_members_asked(n, p->member.id,
				     &n->scratch.message.change);
		return;
	case WIRE_CHANGED:
		member_request_answered(n, &n->scratch.message.changed);
		return;
	case WIRE_JOIN:
		conn_close(c, STATUS_MALFORMED, "not asked for");
		return;
	case WIRE_HELLO:
		conn_close(c, STATUS_MALFORMED, "a second HELLO");
		return;
	}
}

static void on_frame(struct conn *c, const struct frame *frame)
{
	struct node *n = c->owner;

	c->silent = 0;
	if (c->peer == nullptr) {
		on_hello(n, c, frame);
	} else {
		on_peer(n, c, frame);
	}
}

/* --- The listener --------------------------------------------------------- */

static struct tls_context *on_handshake(struct conn *c)
{
	struct node *n = c->owner;

	return unauthenticated_take_handshake(&n->links.unauthenticated, c)
		       ? n->encryption.tls
		       : nullptr;
}

/* If new callers were refused instead, idle ones could keep members out. */
static void make_space(struct links *links)
{
	struct conn *victim =
		unauthenticated_victim(links->accepted, links->accepted_count);

	if (victim != nullptr) {
		conn_close(victim, STATUS_FULL, "too many connections");
	}
}

static void on_connection(uv_stream_t *listener, int status)
{
	static const struct conn_ops ops = {on_frame, on_closed};
	struct node *n = listener->data;
	struct conn *c;

	if (status != 0) {
		log_warn("cannot accept a connection: %s", uv_strerror(status));
		return;
	}
	c = conn_new(&n->loop.uv, &ops, n, WIRE_HELLO_BYTES_MAX);
	if (uv_accept(listener, (uv_stream_t *)&c->tcp) != 0) {
		conn_close(c, STATUS_IO, "cannot accept");
		return;
	}
	if (n->links.accepted_count == ACCEPTED_MAX) {
		make_space(&n->links);
	}
	if (n->links.accepted_count == ACCEPTED_MAX || n->ending.failed) {
		conn_close(c, STATUS_FULL, "too many connections");
		return;
	}
	n->links.accepted[n->links.accepted_count++] = c;
	unauthenticated_arrive(&n->links.unauthenticated, c);
	c->handshake = on_handshake;
	conn_begin(c);
}

void inbound_init(struct node *n)
{
	CHECK(uv_tcp_init(&n->loop.uv, &n->listener.tcp) == 0);
	n->listener.tcp.data = n;
	inbound_listen(n);
}

static void on_listener_closed(uv_handle_t *tcp)
{
	struct node *n = tcp->data;

	n->listener.is_moving = n->listener.listening = false;
	if (!n->ending.stopped) {
		inbound_init(n);
	}
}

void inbound_listen(struct node *n)
{
	if (n->listener.fd < 0 || n->listener.is_moving) {
		return;
	}
	if (n->listener.listening) {
		n->listener.is_moving = true;
		uv_close((uv_handle_t *)&n->listener.tcp, on_listener_closed);
		return;
	}
	CHECK(uv_tcp_open(&n->listener.tcp, n->listener.fd) == 0);
	n->listener.fd = -1; /* it belongs to the handle now */
	n->listener.listening = true;
	CHECK(uv_listen((uv_stream_t *)&n->listener.tcp, SOMAXCONN,
			on_connection) == 0);
}

/* Silence is counted in sweeps, not in time. A process that was stopped for a
 * while could not receive anything, which is not its peers' fault. */
void inbound_sweep(struct node *n)
{
	size_t i = 0;

	unauthenticated_sweep(&n->links.unauthenticated);
	while (i < n->links.accepted_count) {
		struct conn *c = n->links.accepted[i];
		unsigned most =
			c->peer == nullptr ? SWEEPS_GREETING : SWEEPS_SILENT;

		if (++c->silent > most) {
			conn_close(c, STATUS_TIMED_OUT, "silent");
		} else {
			i++;
		}
	}
}

void inbound_flush(struct node *n)
{
	for (size_t i = 0; i < n->links.accepted_count; i++) {
		conn_flush(n->links.accepted[i]);
	}
}

void inbound_stop(struct node *n)
{
	while (n->links.accepted_count > 0) {
		conn_close(n->links.accepted[n->links.accepted_count - 1],
			   STATUS_ENDED, "stopping");
	}
	if (!n->listener.is_moving) {
		uv_close((uv_handle_t *)&n->listener.tcp, nullptr);
	}
}
