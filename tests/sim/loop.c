/* SPDX-License-Identifier: Apache-2.0 */
/* loop.c - replaces libuv's event loop and the poller that waits for it. The
 * phases have the order of libuv 1.44: timers, poll, closing. */
#include <string.h>

#include "base/mem.h"
#include "raft/node/poller.h"
#include "tests/sim/stream.h"

enum {
	HANDLES_MAX = 512,
	FLAG_ACTIVE = 1,
	FLAG_CLOSING = 2,
};

struct poller {
	struct sim_wait waiters;
	int node;
	bool is_watching;
	bool is_woken;
	uint64_t alarm_ns; /* by the node's clock; 0: none */
};

struct loop {
	uv_loop_t *uv;
	struct poller poller;
	uv_handle_t *handles[HANDLES_MAX];
	size_t count;
	uv_handle_t *closing[HANDLES_MAX];
	size_t closing_count;
	size_t requests; /* pending requests keep the loop alive */
	uint64_t starts; /* counts the starts of timers */
};

static struct loop *loop_of(const uv_loop_t *uv)
{
	return uv->internal_fields;
}

static struct loop *handle_loop(const void *handle)
{
	return loop_of(((const uv_handle_t *)handle)->loop);
}

void loop_poke(struct loop *loop)
{
	task_wake_one(&loop->poller.waiters);
}

void loop_request(struct loop *loop, bool begins)
{
	loop->requests += begins ? 1 : (size_t)-1;
}

/* --- Handles -------------------------------------------------------------- */

void loop_add(uv_loop_t *uv, void *handle, uv_handle_type type)
{
	struct loop *loop = loop_of(uv);
	uv_handle_t *h = handle;

	h->loop = uv;
	h->type = type;
	h->flags = 0;
	h->close_cb = nullptr;
	CHECK(loop->count < HANDLES_MAX);
	loop->handles[loop->count++] = h;
}

void loop_active(void *handle, bool active)
{
	uv_handle_t *h = handle;

	h->flags = active ? h->flags | FLAG_ACTIVE : h->flags & ~1u;
}

static void on_close_nothing(uv_handle_t *)
{
}

void uv_close(uv_handle_t *h, uv_close_cb close_cb)
{
	struct loop *loop = handle_loop(h);

	CHECK((h->flags & FLAG_CLOSING) == 0);
	h->flags = FLAG_CLOSING;
	h->close_cb = close_cb != nullptr ? close_cb : on_close_nothing;
	if (h->type == UV_TCP) {
		stream_close((uv_tcp_t *)h);
	}
	for (size_t i = 0; i < loop->count; i++) {
		if (loop->handles[i] == h) {
			loop->handles[i] = loop->handles[--loop->count];
			break;
		}
	}
	loop->closing[loop->closing_count++] = h;
}

int uv_is_closing(const uv_handle_t *h)
{
	return (h->flags & FLAG_CLOSING) != 0;
}

int uv_is_active(const uv_handle_t *h)
{
	return (h->flags & FLAG_ACTIVE) != 0;
}

static void run_closing(struct loop *loop)
{
	/* A callback may close more handles. Those wait for the next
	 * iteration. */
	size_t count = loop->closing_count;

	for (size_t i = 0; i < count; i++) {
		uv_handle_t *h = loop->closing[i];

		task_point();
		if (h->type == UV_TCP) {
			stream_closed((uv_tcp_t *)h);
		}
		h->close_cb(h);
	}
	loop->closing_count -= count;
	memmove(loop->closing, loop->closing + count,
		loop->closing_count * sizeof loop->closing[0]);
}

/* --- Timers --------------------------------------------------------------- */

void uv_update_time(uv_loop_t *uv)
{
	uv->time = clock_boot_ns(task_current()->node) / SIM_MS;
}

uint64_t uv_now(const uv_loop_t *uv)
{
	return uv->time;
}

int uv_timer_init(uv_loop_t *uv, uv_timer_t *t)
{
	loop_add(uv, t, UV_TIMER);
	t->timer_cb = nullptr;
	t->timeout = t->repeat = 0;
	return 0;
}

int uv_timer_start(uv_timer_t *t, uv_timer_cb cb, uint64_t timeout,
		   uint64_t repeat)
{
	if (uv_is_closing((uv_handle_t *)t) || cb == nullptr) {
		return UV_EINVAL;
	}
	t->timer_cb = cb;
	t->timeout = t->loop->time + timeout;
	t->repeat = repeat;
	t->start_id = loop_of(t->loop)->starts++;
	loop_active(t, true);
	return 0;
}

int uv_timer_stop(uv_timer_t *t)
{
	loop_active(t, false);
	return 0;
}

static uv_timer_t *next_timer(const struct loop *loop)
{
	uv_timer_t *next = nullptr;

	for (size_t i = 0; i < loop->count; i++) {
		uv_timer_t *t = (uv_timer_t *)(void *)loop->handles[i];

		if (t->type != UV_TIMER || (t->flags & FLAG_ACTIVE) == 0) {
			continue;
		}
		if (next == nullptr || t->timeout < next->timeout ||
		    (t->timeout == next->timeout &&
		     t->start_id < next->start_id)) {
			next = t;
		}
	}
	return next;
}

static void run_timers(struct loop *loop)
{
	uv_timer_t *t;

	while ((t = next_timer(loop)) != nullptr &&
	       t->timeout <= loop->uv->time) {
		uv_timer_stop(t);
		if (t->repeat > 0) {
			CHECK(uv_timer_start(t, t->timer_cb, t->repeat,
					     t->repeat) == 0);
		}
		task_point();
		t->timer_cb(t);
	}
}

/* --- The poll ------------------------------------------------------------- */

static bool has_work(const uv_handle_t *h)
{
	return h->type == UV_TCP && stream_has_work((const uv_tcp_t *)h);
}

static bool any_work(const struct loop *loop)
{
	for (size_t i = 0; i < loop->count; i++) {
		if (has_work(loop->handles[i])) {
			return true;
		}
	}
	return false;
}

/* Serve each ready handle once, starting at a drawn one. */
static void run_poll(struct loop *loop)
{
	uv_handle_t *todo[HANDLES_MAX];
	size_t count = 0;
	size_t first;

	for (size_t i = 0; i < loop->count; i++) {
		if (has_work(loop->handles[i])) {
			todo[count++] = loop->handles[i];
		}
	}
	first = (size_t)sim_below(&sim.schedule, count);
	for (size_t i = 0; i < count; i++) {
		uv_handle_t *h = todo[(first + i) % count];

		/* A closing handle stays valid until the end of the
		 * iteration. */
		if (!uv_is_closing(h) && has_work(h)) {
			task_point();
			stream_work((uv_tcp_t *)h);
		}
	}
}

int uv_backend_timeout(const uv_loop_t *uv)
{
	const uv_timer_t *t = next_timer(loop_of(uv));

	if (loop_of(uv)->closing_count > 0 || !uv_loop_alive(uv)) {
		return 0;
	}
	if (t == nullptr) {
		return -1;
	}
	return t->timeout > uv->time ? (int)(t->timeout - uv->time) : 0;
}

int uv_loop_alive(const uv_loop_t *uv)
{
	const struct loop *loop = loop_of(uv);

	if (loop->closing_count > 0 || loop->requests > 0) {
		return true;
	}
	for (size_t i = 0; i < loop->count; i++) {
		if ((loop->handles[i]->flags & FLAG_ACTIVE) != 0) {
			return true;
		}
	}
	return false;
}

int uv_run(uv_loop_t *uv, uv_run_mode mode)
{
	struct loop *loop = loop_of(uv);

	CHECK(mode == UV_RUN_NOWAIT);
	uv_update_time(uv);
	run_timers(loop);
	run_poll(loop);
	run_closing(loop);
	return uv_loop_alive(uv);
}

int uv_loop_init(uv_loop_t *uv)
{
	struct loop *loop = mem_zalloc(sizeof *loop);

	loop->uv = uv;
	uv->internal_fields = loop;
	uv_update_time(uv);
	return 0;
}

int uv_loop_close(uv_loop_t *uv)
{
	struct loop *loop = loop_of(uv);

	if (loop->count > 0 || loop->closing_count > 0) {
		return UV_EBUSY;
	}
	mem_free(loop);
	return 0;
}

/* --- The poller ----------------------------------------------------------- */

struct poller *poller_open(uv_loop_t *uv)
{
	struct poller *p = &loop_of(uv)->poller;

	p->node = task_current()->node;
	p->is_watching = true;
	return p;
}

void poller_close(struct poller *p)
{
	CHECK(p->waiters.first == nullptr);
}

static unsigned take_reasons(struct poller *p)
{
	unsigned reasons = p->is_woken ? POLLER_WOKEN : 0;

	p->is_woken = false;
	if (p->is_watching && any_work(CONTAINER_OF(p, struct loop, poller))) {
		p->is_watching = false;
		reasons |= POLLER_INPUT;
	}
	if (p->alarm_ns != 0 && clock_boot_ns(p->node) >= p->alarm_ns) {
		p->alarm_ns = 0;
		reasons |= POLLER_ALARM;
	}
	return reasons;
}

static uint64_t until_alarm_ns(const struct poller *p)
{
	return p->alarm_ns == 0
		       ? UINT64_MAX
		       : 1 + clock_world_ns(p->node,
					    p->alarm_ns -
						    clock_boot_ns(p->node));
}

unsigned poller_wait(struct poller *p)
{
	unsigned reasons;

	while ((reasons = take_reasons(p)) == 0) {
		(void)task_wait(&p->waiters, until_alarm_ns(p));
	}
	return reasons;
}

void poller_watch(struct poller *p)
{
	p->is_watching = true;
	if (any_work(CONTAINER_OF(p, struct loop, poller))) {
		task_wake_one(&p->waiters);
	}
}

void poller_alarm(struct poller *p, uint64_t delay_ms)
{
	p->alarm_ns = clock_boot_ns(p->node) + delay_ms * SIM_MS;
	sim_wake(&p->waiters);
}

void poller_wake(struct poller *p)
{
	p->is_woken = true;
	task_wake_one(&p->waiters);
	task_point();
}
