/* SPDX-License-Identifier: Apache-2.0 */
/* connection.h - one TCP connection that carries frames.
 *
 *   C1  At most CONN_OUT_BYTES_MAX wait to be sent. One frame more closes the
 *       connection; the core then probes again over the next one.
 *   C2  The connection never waits for a frame larger than frame_bytes_max, and
 *       the receive buffer grows only as bytes arrive.
 *   C3  closed() is called exactly once, and no callback follows it.
 *   C4  Frames of conn_send() arrive in the order of the calls, and so do those
 *       of conn_send_data(). On a shared connection (bulk_queue.h), frames of
 *       conn_send() may overtake those of conn_send_data().
 *   C5  A connection is encrypted from its first byte, or never. With TLS, the
 *       first frame must arrive within LIMIT_HANDSHAKE_BYTES.
 *
 * Frames are sent at conn_flush(), many in one write. The owner learns of
 * events through struct conn_ops. After closed(), struct conn frees itself.
 * Event loop only. */
#ifndef RAFT_TRANSPORT_CONNECTION_H
#define RAFT_TRANSPORT_CONNECTION_H

#include <uv.h>

#include "base/frame.h"
#include "raft/core/raft.h"
#include "raft/transport/bulk_queue.h"
#include "raft/transport/tls.h"

enum {
	CONN_OUT_BYTES_MAX = 32 << 20,
	/* A connection whose data is unacknowledged for this long is broken. */
	CONN_SILENT_MS = 3000,
	/* This many bytes of an unfinished frame are a sign of life, like a
	 * whole frame. */
	CONN_ALIVE_BYTES = 4096,
};

struct conn;

struct conn_ops {
	/* A frame has arrived, in order. frame is borrowed. May call
	 * conn_close(). */
	void (*frame)(struct conn *c, const struct frame *frame);
	/* The connection is closed. status is STATUS_IO if it broke or the
	 * other side closed it, otherwise the error of a frame, or what was
	 * passed to conn_close(). */
	void (*closed)(struct conn *c, int status, const char *why);
};

/* What the owner has found out about the other side. */
struct conn_trust {
	raft_id id;	   /* of its accepted HELLO; 0: there was none */
	uint64_t serial;   /* of the pins that this HELLO was checked with */
	bool knows_secret; /* it has proved that it has the same --secret */
};

struct conn {
	uv_tcp_t tcp;
	uv_connect_t connect; /* used by the owner if it dials */
	uv_write_t write;
	const struct conn_ops *ops;
	/* May be nullptr. Called when waiting data may have been sent: see
	 * conn_is_full(). */
	void (*drained)(struct conn *c);
	/* May be nullptr. Called when a caller begins a handshake. It returns the
	 * context for that, or nullptr to close the connection. */
	struct tls_context *(*handshake)(struct conn *c);
	void (*ready)(struct conn *c); /* see conn_call() */
	struct tls *tls;	       /* nullptr: not encrypted */
	size_t handshake_bytes; /* received before the first frame (C5) */
	/* For the owner alone, like the next five fields. */
	void *owner;
	void *peer;
	unsigned purpose; /* of the HELLO that it sends */
	struct conn_trust trust;
	unsigned host_group; /* of the caller's address */
	uint64_t arrival;    /* its number among the accepted connections */
	/* The owner counts its sweeps here. The count returns to 0 when a whole
	 * frame, or CONN_ALIVE_BYTES of one, have arrived. */
	unsigned silent;
	size_t in_part; /* bytes of a frame since then */
	struct buffer in;
	size_t in_start;		/* of the bytes not yet parsed */
	struct buffer filling;		/* complete frames to be written next */
	struct buffer writing;		/* being written */
	size_t written;			/* bytes of `writing` already sent */
	uint64_t in_number, out_number; /* of the next frame */
	uint32_t frame_bytes_max;
	bool has_bulk_queue;
	struct bulk_queue bulk_queue;
	struct buffer whole; /* a frame that arrives in parts */
	raft_ms whole_begun; /* when its first part did */
	raft_ms part_moved; /* when a part last arrived, here or at the other side */
	raft_ms slow_part_moved; /* the same, of a frame that was long on its way */
	bool write_pending;
	bool closing;
};

/* Return a connection that belongs to this loop and is not open yet.
 * conn_close() ends and frees it. */
struct conn *conn_new(uv_loop_t *loop, const struct conn_ops *ops, void *owner,
		      uint32_t frame_bytes_max);
/* The TCP connection is established: set its options and begin to read. Closes
 * the connection on failure. */
void conn_begin(struct conn *c);
/* The same for the side that has dialed. ready() is called once frames may be
 * sent: after the handshake, or at once if tls is nullptr. */
void conn_call(struct conn *c, struct tls_context *tls,
	       void (*ready)(struct conn *c));

/* Begin a frame and return the buffer to which the caller appends the body.
 * Pass *start to conn_send() or conn_send_data(). On a closing connection the
 * frame is dropped. */
struct buffer *conn_frame(struct conn *c, size_t *start);
void conn_send(struct conn *c, size_t start, uint8_t kind);
/* The same for a frame with much data. Other frames may overtake it. */
void conn_send_data(struct conn *c, size_t start, uint8_t kind);
void conn_flush(struct conn *c);
/* Bytes that the kernel has not accepted yet. */
size_t conn_queued(const struct conn *c);
/* Does data wait because the link cannot carry more now? drained() is called
 * when that may have changed. */
bool conn_is_full(const struct conn *c);

/* The other side knows the frames of bulk_queue.h, as its HELLO says. slack_ms
 * is how long data should delay other frames, which can double (flight.h, FL4).
 * 0: this side sends no data. */
void conn_enable_bulk_queue(struct conn *c, uint32_t slack_ms);

/* Calls closed() before it returns. Does nothing if the connection is closing
 * already. */
void conn_close(struct conn *c, int status, const char *why);

#endif
