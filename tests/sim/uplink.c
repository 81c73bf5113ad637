/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/uplink.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "base/mem.h"

enum {
	SEGMENT_BYTES = 1368, /* within the MTU of WireGuard */
	HEADER_BYTES = 66,
	ACK_BYTES = HEADER_BYTES / 2, /* TCP sends one for two segments */
	WINDOW_FIRST = 10,
	WINDOW_MIN = 2,
	TIMEOUT_MS = 200, /* beyond the round trip, as in Linux */
	BACKOFFS_MAX = 6,
	RANDOM_LOSSES_MAX = 2,
};

struct segment {
	TAILQ_ENTRY(segment) link, lost_link;
	struct flow *flow;
	size_t size;
	uint64_t serial; /* of its latest transmission, within the flow */
	uint64_t sent_ns;
	unsigned losses, timeouts;
	bool is_lost; /* and the sender has not noticed yet */
	bool has_arrived;
};

struct flow {
	struct flow_config config;
	TAILQ_HEAD(, segment) undelivered;
	TAILQ_HEAD(, segment) lost; /* by serial */
	TAILQ_HEAD(, segment)
	missed; /* known losses that wait for the window */
	size_t unsent_bytes;
	unsigned in_flight, window, threshold; /* segments */
	unsigned acks;			       /* since the window has grown */
	uint64_t serial;
	uint64_t cut_serial; /* the last one before the window was cut */
	uint64_t trip_ns;
	bool is_aborted;
};

static uint64_t busy_until[SIM_NODES_MAX];

/* --- The queue (UL1) ------------------------------------------------------ */

void uplink_reset(void)
{
	memset(busy_until, 0, sizeof busy_until);
}

uint64_t uplink_wait_ns(int node)
{
	return MAX(busy_until[node], sim.now) - sim.now;
}

/* Queue a packet, and return when it arrives. */
static uint64_t enqueue(int from, int to, size_t size)
{
	busy_until[from] = MAX(busy_until[from], sim.now) +
			   size * SIM_S / sim.links.uplink_rate[from];
	return busy_until[from] + sim.links.delay_ns[from][to];
}

/* --- The sender ----------------------------------------------------------- */

static void on_arrival(void *context, uint64_t number);
static void on_timeout(void *context, uint64_t serial);

static void lose(struct segment *s)
{
	struct flow *f = s->flow;
	uint64_t timeout_ns = f->trip_ns + TIMEOUT_MS * SIM_MS;

	mark_hit(MARK_LOST);
	s->losses++;
	report(SIM_EV_CUT, f->config.from,
	       "a segment to %s is lost (%u times), with a queue of %" PRIu64
	       " ms",
	       sim_name(f->config.to), s->losses,
	       uplink_wait_ns(f->config.from) / SIM_MS);
	s->is_lost = true;
	TAILQ_INSERT_TAIL(&f->lost, s, lost_link);
	task_after(timeout_ns << MIN(s->timeouts, BACKOFFS_MAX), on_timeout, s,
		   s->serial);
}

static void transmit(struct segment *s)
{
	const struct flow_config *c = &s->flow->config;
	uint64_t due;

	s->serial = ++s->flow->serial;
	s->sent_ns = sim.now;
	if (uplink_wait_ns(c->from) > sim.links.buffer_ns) {
		lose(s);
		return;
	}
	due = enqueue(c->from, c->to, HEADER_BYTES + s->size);
	if (s->losses < RANDOM_LOSSES_MAX &&
	    sim_chance(&sim.net, sim.links.segment_loss)) {
		lose(s);
	} else {
		task_at(due, on_arrival, s, 0);
	}
}

static void fill_window(struct flow *f)
{
	while (!TAILQ_EMPTY(&f->missed) && f->in_flight < f->window) {
		struct segment *s = TAILQ_FIRST(&f->missed);

		TAILQ_REMOVE(&f->missed, s, lost_link);
		f->in_flight++;
		transmit(s);
	}
	while (!f->is_aborted && f->unsent_bytes > 0 &&
	       f->in_flight < f->window) {
		struct segment *s = mem_zalloc(sizeof *s);

		s->flow = f;
		s->size = MIN(f->unsent_bytes, SEGMENT_BYTES);
		f->unsent_bytes -= s->size;
		f->in_flight++;
		TAILQ_INSERT_TAIL(&f->undelivered, s, link);
		transmit(s);
	}
}

/* All losses of one round trip cut the window once. Only the first is repeated regardless of
 * the window (RFC 6675). */
static void retransmit(struct segment *s)
{
	struct flow *f = s->flow;

	s->is_lost = false;
	TAILQ_REMOVE(&f->lost, s, lost_link);
	if (s->serial > f->cut_serial) {
		f->window = f->threshold = MAX(f->window * 7 / 10, WINDOW_MIN);
		f->cut_serial = f->serial;
		transmit(s);
	} else {
		f->in_flight--;
		TAILQ_INSERT_TAIL(&f->missed, s, lost_link);
	}
}

static void on_timeout(void *context, uint64_t serial)
{
	struct segment *s = context;

	if (s->is_lost && s->serial == serial && !s->flow->is_aborted) {
		s->timeouts++;
		retransmit(s);
		fill_window(s->flow);
	}
}

/* A window that the sender does not use does not grow. */
static void grow_window(struct flow *f)
{
	if (2 * f->in_flight > f->window &&
	    (f->window < f->threshold || ++f->acks >= f->window)) {
		f->window++;
		f->acks = 0;
	}
}

static void on_ack(void *context, uint64_t delivered_bytes)
{
	const struct segment *s = context;
	struct flow *f = s->flow;

	if (f->is_aborted) {
		return;
	}
	f->trip_ns = (7 * f->trip_ns + sim.now - s->sent_ns) / 8;
	if (s->serial > f->cut_serial) {
		grow_window(f);
	}
	f->in_flight--;
	while (!TAILQ_EMPTY(&f->lost) &&
	       TAILQ_FIRST(&f->lost)->serial < s->serial) {
		retransmit(TAILQ_FIRST(&f->lost));
	}
	if (delivered_bytes > 0) {
		f->config.acknowledged(f->config.context, delivered_bytes);
	}
	fill_window(f);
}

/* --- The receiver --------------------------------------------------------- */

static void on_arrival(void *context, uint64_t)
{
	struct segment *s = context;
	struct flow *f = s->flow;
	struct segment *first;
	size_t size = 0;

	if (f->is_aborted) {
		return;
	}
	s->has_arrived = true;
	while ((first = TAILQ_FIRST(&f->undelivered)) != nullptr &&
	       first->has_arrived) {
		size += first->size;
		TAILQ_REMOVE(&f->undelivered, first, link);
	}
	task_at(enqueue(f->config.to, f->config.from, ACK_BYTES), on_ack, s,
		size);
	if (size > 0) {
		f->config.arrived(f->config.context, size);
	}
}

/* --- Flows ---------------------------------------------------------------- */

struct flow *uplink_open(struct flow_config config)
{
	struct flow *f = mem_zalloc(sizeof *f);

	f->config = config;
	TAILQ_INIT(&f->undelivered);
	TAILQ_INIT(&f->lost);
	TAILQ_INIT(&f->missed);
	f->window = WINDOW_FIRST;
	f->threshold = UINT32_MAX;
	f->trip_ns = 2 * sim.links.delay_ns[config.from][config.to];
	return f;
}

void uplink_send(struct flow *f, size_t size)
{
	f->unsent_bytes += size;
	fill_window(f);
}

void uplink_abort(struct flow *f)
{
	f->is_aborted = true;
}
