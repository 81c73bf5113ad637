/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/log/retention.h"

#include <sys/param.h>

static raft_index less(raft_index index, raft_index count)
{
	return index > count ? index - count : 0;
}

unsigned retention_pin(struct retention *r, raft_index index, raft_ms now)
{
	for (size_t i = 0; i < RETENTION_PINS; i++) {
		if (r->pins[i].number == 0) {
			r->last_pin += r->last_pin == UINT32_MAX ? 2 : 1;
			r->pins[i].index = index;
			r->pins[i].since = now;
			r->pins[i].number = r->last_pin;
			return r->last_pin;
		}
	}
	return 0;
}

bool retention_pinned(const struct retention *r, unsigned pin)
{
	for (size_t i = 0; i < RETENTION_PINS; i++) {
		if (pin != 0 && r->pins[i].number == pin) {
			return true;
		}
	}
	return false;
}

void retention_renew(struct retention *r, unsigned pin, raft_ms now)
{
	for (size_t i = 0; i < RETENTION_PINS; i++) {
		if (pin != 0 && r->pins[i].number == pin) {
			r->pins[i].since = now;
		}
	}
}

void retention_unpin(struct retention *r, unsigned pin)
{
	for (size_t i = 0; i < RETENTION_PINS; i++) {
		if (pin != 0 && r->pins[i].number == pin) {
			r->pins[i].number = 0;
		}
	}
}

void retention_release(struct retention *r, raft_index index)
{
	r->released = MAX(r->released, index);
	r->looked_ms = 0;
}

bool retention_due(const struct retention *r, raft_index applied, raft_ms now)
{
	return applied >= r->looked_at + RETENTION_LOOK_ENTRIES ||
	       now >= r->looked_ms + RETENTION_LOOK_MS;
}

/* Keep the entries after each pin, unless the pin has expired or costs too much (RT4). */
static raft_index below_pins(struct retention *r,
			     const struct retention_view *v, raft_index to)
{
	for (size_t i = 0; i < RETENTION_PINS; i++) {
		if (r->pins[i].number == 0) {
			continue;
		}
		if (v->now >= r->pins[i].since + RETENTION_PIN_MS ||
		    r->pins[i].index < v->excess.pinned) {
			r->pins[i].number = 0;
			continue;
		}
		to = MIN(to, r->pins[i].index);
	}
	return to;
}

raft_index retention_look(struct retention *r, const struct retention_view *v)
{
	raft_index safe =
		MIN(v->flushed,
		    v->applied); /* the state holds these durably (RT1) */
	raft_index tail = MAX(less(safe, v->tail), v->excess.tail);
	raft_index settled =
		MIN(v->settled, tail); /* a tail stays for slow members (RT2) */
	/* Entries that a member lacks stay until the log is too large (RT3). */
	raft_index limit =
		MAX(v->excess.limit, less(v->last, LIMIT_LOG_ENTRIES));

	limit = MAX(limit,
		    r->released); /* released entries must be erased (RT5) */
	r->looked_at = v->applied;
	r->looked_ms = v->now;
	return below_pins(r, v, MIN(MAX(settled, limit), safe));
}
