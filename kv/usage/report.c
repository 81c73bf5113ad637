/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/usage/report.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { ID_BYTES = sizeof(uint64_t) };

static size_t id_count(const struct report *r)
{
	return r->ids.size / ID_BYTES;
}

static int compare_ids(const void *a, const void *b)
{
	return memcmp(a, b, ID_BYTES);
}

void report_deinit(struct report *r)
{
	buffer_deinit(&r->ids);
	*r = (struct report){};
}

void report_add(struct report *r, uint64_t id)
{
	if (id_count(r) <= COMMAND_LIST_IDS) {
		put_be64(buffer_reserve(&r->ids, ID_BYTES), id);
		buffer_grow(&r->ids, ID_BYTES);
	}
}

void report_finish(struct report *r, uint64_t index)
{
	if (id_count(r) > COMMAND_LIST_IDS) {
		report_deinit(r);
		return;
	}
	if (id_count(r) > 0) {
		qsort(r->ids.data, id_count(r), ID_BYTES, compare_ids);
		r->digest = XXH3_64bits(r->ids.data, r->ids.size);
	}
	r->index = index;
	r->is_known = true;
}

bool report_is_same_list(const struct report *a, const struct report *b)
{
	return a->is_known == b->is_known && a->ids.size == b->ids.size &&
	       a->digest == b->digest;
}

bool report_has(const struct report *r, uint64_t id)
{
	uint8_t key[ID_BYTES];

	put_be64(key, id);
	return !r->is_known ||
	       (id_count(r) > 0 && bsearch(key, r->ids.data, id_count(r),
					   ID_BYTES, compare_ids) != nullptr);
}

static bool is_list_of(const struct report *r, const struct list_position *p)
{
	return p->count > 0 && p->count == id_count(r) &&
	       p->digest == r->digest;
}

/* --- On a follower -------------------------------------------------------- */

static void choose_report(struct report_sender *s, const struct report *newest)
{
	bool is_in_flight =
		s->received > 0 && s->received < id_count(&s->report);
	struct report *r = &s->report;

	if (report_is_same_list(r, newest)) {
		r->index = newest->index;
	} else if (!is_in_flight || id_count(newest) <= COMMAND_HELD) {
		report_deinit(r);
		r->is_known = newest->is_known;
		r->index = newest->index;
		r->digest = newest->digest;
		buffer_append_bytes(&r->ids, buffer_bytes(&newest->ids));
		s->received = 0;
	}
}

void report_send(struct report_sender *s, const struct report *newest,
		 struct alive *a)
{
	const struct report *r = &s->report;
	size_t rest;

	choose_report(s, newest);
	a->applied = r->index;
	if (id_count(r) <= COMMAND_HELD) {
		a->many = !r->is_known;
		a->held = buffer_bytes(&r->ids);
		return;
	}
	rest = id_count(r) - s->received;
	a->many = true; /* some ids are still missing (UR2) */
	a->part = (struct list_position){r->digest, (uint32_t)id_count(r),
					 s->received};
	a->held = bytes_of(r->ids.data + (size_t)s->received * ID_BYTES,
			   (rest < COMMAND_HELD ? rest : COMMAND_HELD) *
				   ID_BYTES);
}

/* The position falls if the leader has lost the parts. A repeated answer causes
 * no part, so only one chain of parts and answers runs. */
bool report_acknowledge(struct report_sender *s,
			const struct list_position *received)
{
	uint32_t before = s->received;

	if (!is_list_of(&s->report, received)) {
		return false;
	}
	s->received = received->position;
	return s->received > before && s->received < received->count;
}

/* --- On the leader -------------------------------------------------------- */

void report_receiver_deinit(struct report_receiver *r)
{
	report_deinit(&r->complete);
	report_deinit(&r->partial);
}

static void receive_whole(struct report_receiver *r, const struct alive *a)
{
	report_receiver_deinit(r);
	r->complete.is_known = !a->many;
	r->complete.index = a->applied;
	buffer_append_bytes(&r->complete.ids, a->held);
}

/* Return how many ids of the list have arrived. */
static uint32_t receive_part(struct report_receiver *r, const struct alive *a)
{
	if (r->partial.digest != a->part.digest) {
		report_deinit(&r->partial);
		r->partial.digest = a->part.digest;
	}
	if (a->part.position == id_count(&r->partial)) {
		buffer_append_bytes(&r->partial.ids, a->held);
	}
	if (!is_list_of(&r->partial, &a->part)) {
		return (uint32_t)id_count(&r->partial);
	}
	report_deinit(&r->complete);
	r->complete = r->partial;
	r->complete.is_known = true;
	r->complete.index = a->applied;
	r->partial = (struct report){};
	return a->part.count;
}

struct list_position report_receive(struct report_receiver *r,
				    const struct alive *a)
{
	struct list_position received = a->part;

	if (a->part.count == 0) {
		receive_whole(r, a);
	} else if (is_list_of(&r->complete, &a->part)) {
		r->complete.index = a->applied;
		received.position = a->part.count;
	} else {
		received.position = receive_part(r, a);
	}
	return received;
}
