/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/net.h"

#include <string.h>
#include <sys/param.h>

#include "base/frame.h"
#include "base/mem.h"
#include "raft/transport/bulk_queue.h"
#include "raft/transport/connection.h"
#include "raft/transport/wire.h"
#include "tests/sim/machine_image.h"
#include "tests/sim/slow_lines.h"
#include "tests/sim/uplink.h"

struct packet {
	struct packet *next;
	struct end *to;
	uint64_t number; /* identifies it in events */
	bool is_fin;
	bool is_frame;
	bool is_counted; /* as having arrived */
	uint8_t kind;
	uint64_t sealed; /* the sequence number it is sealed with */
	uint64_t rank; /* among the frames that keep their order; 0: not one */
	size_t size;
	uint8_t data[];
};

static struct {
	struct end *ends;
	uint64_t numbers;
	uint64_t connections;
	/* The connections of a link share its bandwidth (N5). */
	uint64_t busy_until[SIM_NODES_MAX][SIM_NODES_MAX];
	uint64_t parts_sent;
} net;

void net_reset(void)
{
	memset(&net, 0, sizeof net);
	uplink_reset();
}

bool sim_reaches(int from, int to)
{
	return !sim.links.cut[from][to] && sim.hosts[from].on &&
	       sim.hosts[to].on;
}

static uint64_t delay(int from, int to)
{
	uint64_t jitter = sim_below(&sim.net, sim.rates.jitter_ns + 1);

	return sim.links.delay_ns[from][to] + jitter + uplink_wait_ns(from);
}

static bool is_alive(const struct end *e)
{
	return e->handle != nullptr && life_is(e->node, e->life);
}

static void poke(const struct end *e)
{
	if (is_alive(e)) {
		loop_poke(e->handle->loop->internal_fields);
	}
}

static struct end *new_end(int node, bool is_dialler)
{
	struct end *e = mem_zalloc(sizeof *e);

	e->node = node;
	e->life = sim.hosts[node].life;
	e->is_dialler = is_dialler;
	e->held.last = &e->held.first;
	e->next = net.ends;
	net.ends = e;
	return e;
}

static void fail_end(struct end *e, int error)
{
	if (e->is_open && e->error == 0) {
		if (e->flow != nullptr) {
			uplink_abort(e->flow);
		}
		e->error = error;
		mark_hit(MARK_BROKEN);
		emit_event(SIM_EV_LINK, e->node, e->other->node, e->number,
			   uv_strerror(error));
		poke(e);
	}
}

/* --- Acknowledgements (N3) ------------------------------------------------ */

static void watch(struct end *e);

static void on_watch(void *context, uint64_t)
{
	struct end *e = context;

	e->is_watched = false;
	if (e->sent == e->acknowledged || !e->is_open || e->error != 0) {
		return;
	}
	if (sim.now - e->silent_since >= CONN_SILENT_MS * SIM_MS) {
		fail_end(e, UV_ETIMEDOUT);
	} else {
		watch(e);
	}
}

static void watch(struct end *e)
{
	if (!e->is_watched) {
		e->is_watched = true;
		task_at(e->silent_since + CONN_SILENT_MS * SIM_MS, on_watch, e,
			0);
	}
}

static void acknowledge(struct end *from)
{
	if (!sim_reaches(from->other->node, from->node) ||
	    from->acknowledged == from->arrived) {
		return;
	}
	from->acknowledged = from->arrived;
	from->silent_since = sim.now;
	poke(from);
}

/* --- Arrivals ------------------------------------------------------------- */

static void on_reset(void *context, uint64_t)
{
	struct end *e = context;

	if (sim_reaches(e->other->node, e->node)) {
		fail_end(e, UV_ECONNRESET);
	}
}

/* It does not overtake what the link is carrying, such as the reason for the close. */
static void reset(struct end *e)
{
	uint64_t carried_ns = net.busy_until[e->other->node][e->node];

	task_at(MAX(carried_ns, sim.now) + delay(e->other->node, e->node),
		on_reset, e, 0);
}

static void append_frame(struct packet *p)
{
	struct end *to = p->to;
	size_t start = to->in.size;

	buffer_append(&to->in, p->data, p->size);
	if (p->is_frame && p->sealed != to->in_number) {
		frame_seal(&to->in, start, p->kind, to->in_number);
	}
	if (p->is_frame) {
		to->in_number++;
		if (sim_chance(&sim.net, sim.rates.corrupt)) {
			size_t at = start + sim_below(&sim.net, p->size);

			to->in.data[at] ^=
				(uint8_t)(1u << sim_below(&sim.net, 8));
			to->has_wrong_size |= at - start < sizeof(uint32_t);
			emit_event(SIM_EV_LOST, p->to->other->node, p->to->node,
				   p->number, "a bit of it is flipped");
		}
	}
}

static void count_arrived(struct end *from, struct packet *p)
{
	if (!p->is_counted) {
		p->is_counted = true;
		from->arrived += p->size;
		acknowledge(from);
	}
}

static void arrive(struct packet *p)
{
	struct end *to = p->to;
	struct end *from = to->other;

	if (!sim.hosts[to->node].on) {
		return;
	}
	if (!to->is_open || !life_is(to->node, to->life)) {
		if (!p->is_fin) {
			reset(from);
		}
		return;
	}
	count_arrived(from, p);
	if (p->is_fin) {
		to->has_fin = true;
	} else {
		append_frame(p);
		mark_hit(MARK_MESSAGES);
		emit_event(SIM_EV_ARRIVED, from->node, to->node, p->number, "");
	}
	poke(to);
}

/* Frames that a cut has held are sent again behind those still in progress. So
 * a frame may be due before its predecessor, and must wait for it (N1). */
static void arrive_in_order(struct packet *p)
{
	struct end *to = p->to;
	struct packet **at = &to->early;

	while (*at != nullptr && (*at)->rank < p->rank) {
		at = &(*at)->next;
	}
	p->next = *at;
	*at = p;
	while (to->early != nullptr &&
	       to->early->rank == to->ranks_arrived + 1) {
		p = to->early;
		to->early = p->next;
		to->ranks_arrived++;
		arrive(p);
		mem_free(p);
	}
}

static void on_due(void *context, uint64_t)
{
	struct packet *p = context;

	if (sim.links.cut[p->to->other->node][p->to->node]) {
		p->next = nullptr;
		*p->to->held.last = p;
		p->to->held.last = &p->next;
	} else if (p->rank != 0) {
		arrive_in_order(p);
	} else {
		arrive(p);
		mem_free(p);
	}
}

/* --- Slow lines (N6) ------------------------------------------------------ */

/* Hand over at most size bytes of the first packet in transit, and return their number. */
static size_t deliver_piece(struct end *from, size_t size)
{
	struct packet *p = from->in_transit.first;

	size = MIN(size, p->size - from->in_transit_start);
	buffer_append(&p->to->in, p->data + from->in_transit_start, size);
	from->in_transit_start += size;
	if (from->in_transit_start == p->size) {
		mark_hit(MARK_MESSAGES);
		emit_event(SIM_EV_ARRIVED, from->node, p->to->node, p->number,
			   "");
		from->in_transit.first = p->next;
		from->in_transit_start = 0;
		mem_free(p);
	}
	return size;
}

static void on_flow_arrived(void *context, size_t size)
{
	struct end *from = context;
	struct end *to = from->other;

	if (!to->is_open || !life_is(to->node, to->life)) {
		uplink_abort(from->flow);
		reset(from);
		return;
	}
	while (size > 0 && from->in_transit.first != nullptr) {
		size -= deliver_piece(from, size);
	}
	to->has_fin = size > 0;
	poke(to);
}

static void on_flow_acknowledged(void *context, size_t size)
{
	struct end *from = context;
	bool was_full =
		from->sent - from->acknowledged >= sim.rates.window_bytes;

	from->acknowledged += size;
	from->silent_since = sim.now;
	if (was_full) {
		poke(from);
	}
}

static struct flow *flow_of(struct end *from)
{
	if (from->flow == nullptr) {
		from->flow = uplink_open((struct flow_config){
			.from = from->node,
			.to = from->other->node,
			.arrived = on_flow_arrived,
			.acknowledged = on_flow_acknowledged,
			.context = from,
		});
	}
	return from->flow;
}

static void put_in_transit(struct end *from, struct packet *p)
{
	if (from->in_transit.first == nullptr) {
		from->in_transit.last = &from->in_transit.first;
	}
	*from->in_transit.last = p;
	from->in_transit.last = &p->next;
	slow_lines_sent(from->node, p->to->node, p->kind, p->size);
}

/* --- The middlebox -------------------------------------------------------- */

static struct packet *new_packet(struct end *from, struct bytes bytes)
{
	struct packet *p = mem_alloc(sizeof *p + bytes.size);

	memset(p, 0, sizeof *p);
	p->to = from->other;
	p->number = ++net.numbers;
	p->size = bytes.size;
	if (bytes.size > 0) {
		memcpy(p->data, bytes.data, bytes.size);
	}
	return p;
}

/* Queue size bytes on the link. Return when they will have been carried
 * (N5). */
static uint64_t carried(int from, int to, size_t size)
{
	uint64_t rate = sim.links.rate[from][to];
	uint64_t *busy = &net.busy_until[from][to];

	if (rate == 0) {
		return sim.now;
	}
	*busy = (*busy > sim.now ? *busy : sim.now) + size * SIM_S / rate;
	return *busy;
}

/* Frames may still be on their way for a while, but a machine that is gone cannot go on
 * sending. Its successor would be taken for a copy. */
void net_drop_backlog(int node)
{
	const uint64_t latest = sim.now + 5 * SIM_S;

	for (struct end *e = net.ends; e != nullptr; e = e->next) {
		if (e->node == node && e->fifo_due > latest) {
			fail_end(e->other, UV_ECONNRESET);
		}
	}
	for (int i = 0; i < SIM_NODES_MAX; i++) {
		net.busy_until[node][i] = net.busy_until[i][node] = 0;
	}
}

static void send_in_order(struct end *from, struct packet *p)
{
	uint64_t due = carried(from->node, from->other->node, p->size) +
		       delay(from->node, from->other->node);

	if (due < from->fifo_due) {
		due = from->fifo_due;
	}
	from->fifo_due = due;
	task_at(due, on_due, p, 0);
}

static void send_late(struct end *from, struct packet *p)
{
	uint64_t due = carried(from->node, from->other->node, p->size) +
		       delay(from->node, from->other->node) +
		       sim_below(&sim.net, sim.rates.late_ns + 1);

	task_at(due > from->floor_due ? due : from->floor_due, on_due, p, 0);
}

static bool may_be_lost(uint8_t kind)
{
	return kind == WIRE_CORE || kind == WIRE_PROPOSE ||
	       kind == WIRE_REFUSED || kind == WIRE_OPAQUE || kind == WIRE_PING;
}

static void report_sent(const struct end *from, const struct packet *p)
{
	char text[160] = "";

	if (sim.options.has_texts) {
		describe_frame(bytes_of(p->data, p->size), text, sizeof text);
	}
	emit_event(SIM_EV_SENT, from->node, from->other->node, p->number, text);
}

void __real_bulk_queue_fill(struct bulk_queue *q, struct bulk_queue_stream to,
			    raft_ms now);
void __wrap_bulk_queue_fill(struct bulk_queue *q, struct bulk_queue_stream to,
			    raft_ms now);

/* On the wire, a small frame does not show that it had to wait for its link. */
void __wrap_bulk_queue_fill(struct bulk_queue *q, struct bulk_queue_stream to,
			    raft_ms now)
{
	uint64_t before = q->sent;

	__real_bulk_queue_fill(q, to, now);
	net.parts_sent += q->sent != before;
}

uint64_t sim_parts_sent(void)
{
	return net.parts_sent;
}

/* For TCP, a frame that the middlebox drops or delays counts as arrived. */
static void send_frame(struct end *from, struct bytes bytes)
{
	struct packet *p = new_packet(from, bytes);
	struct packet *copy;

	p->is_frame = true;
	p->kind = bytes.data[5];
	p->sealed = from->out_number++;
	report_sent(from, p);
	if (from->sent == from->acknowledged) {
		from->silent_since = sim.now;
	}
	from->sent += p->size;
	watch(from);
	if (sim_has_feature(FEATURE_SLOW_LINES)) {
		put_in_transit(from, p);
		return;
	}
	if (!may_be_lost(p->kind)) {
		p->rank = ++from->ranks_sent;
		send_in_order(from, p);
		from->floor_due = from->fifo_due;
		return;
	}
	if (sim_chance(&sim.net, p->kind == WIRE_CORE ? sim.rates.lose
						      : sim.rates.lose_other)) {
		mark_hit(MARK_LOST);
		emit_event(SIM_EV_LOST, from->node, from->other->node,
			   p->number, "");
		count_arrived(from, p);
		mem_free(p);
		return;
	}
	if (sim_chance(&sim.net, sim.rates.duplicate)) {
		copy = mem_copy(p, sizeof *p + p->size);
		copy->is_counted = true;
		mark_hit(MARK_DUPLICATED);
		emit_event(SIM_EV_DUPLICATED, from->node, from->other->node,
			   p->number, "");
		send_late(from, copy);
	}
	if (sim_chance(&sim.net, sim.rates.reorder)) {
		mark_hit(MARK_REORDERED);
		count_arrived(from, p);
		send_late(from, p);
	} else {
		send_in_order(from, p);
	}
}

/* Forward all complete frames. A malformed header is not detected here. */
static void send_frames(struct end *from)
{
	size_t start = 0;

	while (from->out.size - start >= FRAME_HEADER_BYTES) {
		const uint8_t *at = from->out.data + start;
		size_t size = FRAME_HEADER_BYTES + (size_t)get_le32(at);

		if (from->out.size - start < size) {
			break;
		}
		send_frame(from, bytes_of(at, size));
		start += size;
	}
	if (sim_has_feature(FEATURE_SLOW_LINES)) {
		uplink_send(flow_of(from), start);
	}
	from->out.size -= start;
	memmove(from->out.data, from->out.data + start, from->out.size);
}

size_t net_send(struct end *e, const void *data, size_t size)
{
	uint64_t waiting = e->sent - e->acknowledged;
	uint64_t window = sim.rates.window_bytes;
	uint64_t space = window > waiting ? window - waiting : 0;

	if (size > space) {
		size = (size_t)space;
	}
	if (size > 1 && sim_chance(&sim.net, sim.rates.short_write)) {
		size = 1 + (size_t)sim_below(&sim.net, size);
	}
	if (size == 0) {
		return 0;
	}
	buffer_append(&e->out, data, size);
	sim_trace(e->number << 32 ^ size);
	send_frames(e);
	return size;
}

void net_read(struct end *e, size_t size)
{
	e->in_start += size;
	if (e->in_start == e->in.size) {
		buffer_reset(&e->in);
		e->in_start = 0;
	}
}

/* --- Opening and closing -------------------------------------------------- */

static void answer(struct end *e, int error)
{
	if (e->has_answer || !is_alive(e)) {
		return;
	}
	e->has_answer = true;
	e->error = error;
	e->is_open = error == 0;
	emit_event(SIM_EV_LINK, e->node, e->other->node, e->number,
		   error == 0 ? "open" : uv_strerror(error));
	poke(e);
}

static void on_accepted(void *context, uint64_t)
{
	struct end *e = context;

	if (sim_reaches(e->other->node, e->node)) {
		answer(e, 0);
	}
}

static void on_refused(void *context, uint64_t)
{
	struct end *e = context;

	if (sim_reaches(e->other->node, e->node)) {
		answer(e, UV_ECONNREFUSED);
	}
}

/* The connection request has arrived. */
static void on_dialled(void *context, uint64_t)
{
	struct end *e = context;
	struct end *other = e->other;
	struct host *h = &sim.hosts[other->node];
	struct listener *l = h->listener;
	uint64_t back = delay(other->node, e->node);

	if (!sim_reaches(e->node, other->node)) {
		return; /* no answer */
	}
	if (l == nullptr || !life_is(l->node, l->life) ||
	    l->handle == nullptr || l->count == COUNT_OF(l->waiting) ||
	    sim_chance(&sim.net, sim.rates.refuse)) {
		task_after(back, on_refused, e, 0);
		return;
	}
	other->life = h->life;
	other->is_open = true;
	l->waiting[l->count++] = other;
	loop_poke(l->handle->loop->internal_fields);
	task_after(back, on_accepted, e, 0);
}

struct end *net_dial(int node, int to, uv_tcp_t *handle)
{
	struct end *e = new_end(node, true);

	e->handle = handle;
	e->other = new_end(to, false);
	e->other->other = e;
	e->number = e->other->number = ++net.connections;
	task_after(delay(node, to), on_dialled, e, 0);
	return e;
}

void net_close(struct end *e, bool silent)
{
	struct packet *p;

	if (e->is_open && !silent && e->error == 0) {
		if (e->in.size > e->in_start) {
			reset(e->other);
		} else if (sim_has_feature(FEATURE_SLOW_LINES)) {
			uplink_send(flow_of(e), 1); /* FIN counts as a byte */
		} else {
			p = new_packet(e, bytes_of("", 0));
			p->is_fin = true;
			send_in_order(e, p);
		}
	}
	e->is_open = false;
	e->handle = nullptr;
	e->has_answer = true;
}

void net_life_over(int node, bool silent)
{
	for (struct end *e = net.ends; e != nullptr; e = e->next) {
		if (e->node == node && (e->is_open || e->handle != nullptr)) {
			net_close(e, silent);
		}
	}
	sim.hosts[node].listener = nullptr;
}

void net_save(int node, struct machine_image *image)
{
	struct listener *l = sim.hosts[node].listener;

	machine_image_add(image, &l->handle, sizeof(uv_tcp_t *));
	for (struct end *e = net.ends; e != nullptr; e = e->next) {
		if (e->node == node && e->handle != nullptr) {
			machine_image_add(image, &e->handle,
					  sizeof(uv_tcp_t *));
		}
	}
}

/* The sequence numbers of TCP have moved on, so no connection survives. */
void net_restored(int node)
{
	sim.hosts[node].listener->count = 0;
	for (struct end *e = net.ends; e != nullptr; e = e->next) {
		if (e->node == node && e->handle != nullptr) {
			net_read(e, e->in.size - e->in_start);
			e->error = UV_ECONNRESET;
			poke(e);
		}
	}
}

/* --- Cuts ----------------------------------------------------------------- */

static void release(struct end *to)
{
	struct packet *p = to->held.first;

	to->held = (struct packets){.last = &to->held.first};
	while (p != nullptr) {
		struct packet *next = p->next;

		send_in_order(to->other, p);
		p = next;
	}
}

void net_cut(int from, int to, bool cut)
{
	if (sim.links.cut[from][to] == cut) {
		return;
	}
	sim.links.cut[from][to] = cut;
	for (struct end *e = net.ends; !cut && e != nullptr; e = e->next) {
		if (e->node == to && e->other->node == from) {
			release(e);
		} else if (e->node == from && e->other->node == to) {
			/* What had arrived here can be acknowledged now. */
			acknowledge(e->other);
		}
	}
}

void net_break(int from, int to)
{
	for (struct end *e = net.ends; e != nullptr; e = e->next) {
		if (e->node == from && e->other->node == to && e->is_open &&
		    e->is_dialler) {
			fail_end(e, UV_ECONNRESET);
			fail_end(e->other, UV_ECONNRESET);
		}
	}
}

void net_break_wrong_sizes(void)
{
	for (struct end *e = net.ends; e != nullptr; e = e->next) {
		if (e->has_wrong_size) {
			fail_end(e, UV_ECONNRESET);
			fail_end(e->other, UV_ECONNRESET);
		}
	}
}
