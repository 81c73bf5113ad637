/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/keepalives.h"

#include "base/mem.h"

static void remove_entry(struct keepalives *k, struct keepalives_entry *e)
{
	HASH_DEL(k->sessions, e);
	report_receiver_deinit(&e->reports);
	mem_free(e);
}

void keepalives_reset(struct keepalives *k)
{
	keepalives_keep(k, nullptr, 0);
}

void keepalives_keep(struct keepalives *k, const uint64_t *live, size_t count)
{
	struct keepalives_entry *at;
	struct keepalives_entry *next;

	HASH_ITER (hh, k->sessions, at, next) {
		bool lives = false;

		for (size_t i = 0; i < count && !lives; i++) {
			lives = live[i] == at->session;
		}
		if (!lives) {
			remove_entry(k, at);
		}
	}
}

struct keepalives_entry *keepalives_find(struct keepalives *k, uint64_t session,
					 uint64_t now_ms)
{
	struct keepalives_entry *found;

	HASH_FIND(hh, k->sessions, &session, sizeof session, found);
	if (found == nullptr && HASH_COUNT(k->sessions) < KEEPALIVES_SESSIONS) {
		found = mem_zalloc(sizeof *found);
		found->session = session;
		found->since_ms = now_ms;
		HASH_ADD(hh, k->sessions, session, sizeof found->session,
			 found);
	}
	return found;
}

const struct keepalives_entry *
keepalives_last_report(const struct keepalives *k, uint64_t node)
{
	const struct keepalives_entry *at = k->sessions;

	while (at != nullptr && at->node != node) {
		at = at->hh.next;
	}
	return at;
}

/* Separate the node from its other sessions. After a restart it has a new one,
 * and what it reported in the old one no longer counts (report.h, UR3). */
static void forget_others(struct keepalives *k, uint64_t node, uint64_t session)
{
	struct keepalives_entry *at;

	for (at = k->sessions; at != nullptr; at = at->hh.next) {
		if (at->node == node && at->session != session) {
			at->node = 0;
			report_receiver_deinit(&at->reports);
		}
	}
}

bool keepalives_hear(struct keepalives *k, const struct alive *a, uint64_t node,
		     uint64_t now_ms)
{
	struct keepalives_entry *e = keepalives_find(k, a->session, now_ms);

	if (e == nullptr) {
		return false;
	}
	forget_others(k, node, a->session);
	e->heard_ms = now_ms;
	e->applied = a->newest != 0 ? a->newest : a->applied;
	e->low = a->low;
	e->has_margin = a->has_margin;
	e->can_lead = a->can_lead;
	e->unready = a->unready;
	e->compared = a->compared;
	e->ahead_ms = a->ahead_ms;
	e->node = node;
	e->sent_ms = a->sent_ms;
	e->received = report_receive(&e->reports, a);
	return true;
}

void keepalives_await(struct keepalives *k, uint64_t node, uint64_t applied,
		      uint64_t now_ms)
{
	struct keepalives_entry *at;

	for (at = k->sessions; at != nullptr; at = at->hh.next) {
		if (at->owner == node && at->session > applied &&
		    at->heard_ms == 0) {
			at->awaited_ms = now_ms;
		}
	}
}

const struct report *keepalives_report(const struct keepalives *k,
				       uint64_t session)
{
	static const struct report none = {.is_known = false};
	const struct keepalives_entry *found;

	HASH_FIND(hh, k->sessions, &session, sizeof session, found);
	return found != nullptr ? &found->reports.complete : &none;
}
