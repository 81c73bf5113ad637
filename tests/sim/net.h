/* SPDX-License-Identifier: Apache-2.0 */
/* net.h - the connections between nodes. Each passes through a middlebox that
 * knows the frame boundaries.
 *
 *   N1  The bytes of a connection arrive complete and in order, except for
 *       frames whose loss the protocol tolerates. The middlebox may drop,
 *       duplicate or reorder those. It then reseals the frames with the
 *       sequence numbers that the receiver expects.
 *   N2  No frame overtakes a HELLO or a FOUND.
 *   N3  A cut link reports no error, and the data sent over it waits.
 *       Acknowledgements need the reverse link. A sender that gets none for
 *       CONN_SILENT_MS times out.
 *   N4  A machine without power does not respond. A machine with power answers
 *       data for an unknown connection with a reset.
 *   N5  If a link has a limited bandwidth, its connections share that in the
 *       order of sending. A frame arrives when its last byte does.
 *   N6  In runs with slow lines, uplink.h replaces the middlebox. A frame then
 *       arrives in pieces.
 *
 * Each end of a connection belongs to one life of a node and to a libuv handle,
 * until either is gone. The world owns all memory. */
#ifndef TESTS_SIM_NET_H
#define TESTS_SIM_NET_H

#include <uv.h>

#include "tests/sim/sim_internal.h"

struct flow;
struct loop;
struct packet;

struct packets {
	struct packet *first, **last;
};

struct end {
	struct end *next; /* in the list of all ends */
	struct end *other;
	int node;
	unsigned life;
	uint64_t number;  /* of the connection */
	uv_tcp_t *handle; /* nullptr: closed, or not accepted yet */
	bool is_dialler;
	bool is_open;	 /* established, and not closed here */
	bool has_answer; /* the connect has ended; see error */
	bool has_fin;
	bool has_wrong_size; /* a bit in the size of a frame was flipped */
	int error;	     /* of libuv; 0: none */
	struct buffer in;
	size_t in_start;
	uint64_t in_number; /* of the next frame to arrive */
	/* Sending. */
	struct buffer out; /* the start of an incomplete frame */
	uint64_t out_number;
	uint64_t sent, arrived, acknowledged; /* bytes */
	uint64_t silent_since; /* ns; unacknowledged since then */
	bool is_watched;       /* a timer checks silent_since */
	uint64_t fifo_due, floor_due;
	struct packets held; /* incoming packets that wait behind a cut */
	uint64_t ranks_sent, ranks_arrived; /* frames that keep their order */
	struct packet *early;		    /* these wait for an earlier one */
	/* With slow lines, a frame arrives in pieces (N6). */
	struct flow *flow;
	struct packets in_transit;
	size_t in_transit_start; /* bytes of the first that have arrived */
};

struct listener {
	int node;
	unsigned life;
	uv_tcp_t *handle;
	struct end *waiting[64];
	size_t count;
};

/* --- For stream.c --------------------------------------------------------- */

/* Start to connect node to the host `to`. The result is stored later in the
 * returned end. */
struct end *net_dial(int node, int to, uv_tcp_t *handle);
/* Send as many bytes as the window allows, and return their number. */
size_t net_send(struct end *e, const void *data, size_t size);
/* Close the end because its life or its handle has ended. */
void net_close(struct end *e, bool silent);
/* Discard bytes that have been read. */
void net_read(struct end *e, size_t size);

/* Wake the loop (loop.c), so that it polls its handles. */
void loop_poke(struct loop *loop);

#endif
