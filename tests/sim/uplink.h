/* SPDX-License-Identifier: Apache-2.0 */
/* uplink.h - a model of TCP over home lines. It decides when bytes arrive, and never sees them.
 *
 *   UL1  A node has one uplink. The segments and acknowledgements of all its connections wait
 *        there in one queue. A segment that would wait longer than the buffer allows is lost.
 *        Downlinks have no limit.
 *   UL2  A sender has a congestion window, with slow start and additive increase. A loss cuts
 *        it to 70 %, as in CUBIC. So a sender with enough data fills any buffer.
 *   UL3  A lost segment is sent again when a later one is acknowledged (RFC 8985), or after a
 *        timeout. The bytes behind it wait at the receiver.
 *   UL4  Chance hits a segment at most twice, and never an acknowledgement. A longer series of
 *        losses is an outage for any protocol.
 *
 * Cuts are not modelled. Everything runs as the world. */
#ifndef TESTS_SIM_UPLINK_H
#define TESTS_SIM_UPLINK_H

#include "tests/sim/sim_internal.h"

struct flow; /* one direction of a connection */

struct flow_config {
	int from, to;
	/* Both report the next bytes of the stream. */
	void (*arrived)(void *context, size_t size);
	void (*acknowledged)(void *context, size_t size);
	void *context;
};

void uplink_reset(void);
/* How long would a packet wait in the node's queue now? */
uint64_t uplink_wait_ns(int node);

struct flow *uplink_open(struct flow_config config);
void uplink_send(struct flow *f, size_t size);
/* Send and report nothing more. A callback may call this. */
void uplink_abort(struct flow *f);

#endif
