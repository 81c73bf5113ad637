/* SPDX-License-Identifier: Apache-2.0 */
/* save.c - the ordered sequence of saves, and what is durable.
 *
 * The driver reports that a save is durable by its number and not by a log
 * index. The entry at an index may have been truncated and replaced meanwhile
 * (tests/PITFALLS.md, 22). If more than SAVES_MAX saves are unfinished, the
 * newest two count as one. Then an entry can count as durable too late, but
 * never too early. */
#include "raft/core/raft_internal.h"

enum { PROGRESS_BYTES = 512 << 10 };

void save_init(struct raft *r)
{
	r->saves.index = runs_last(&r->runs);
}

static raft_seq stage(struct raft *r)
{
	if (!r->stage.used) {
		r->stage.used = true;
		r->stage.keep = runs_last(&r->runs);
		r->stage.source = RAFT_FROM_NOTHING;
		r->stage.action = r->out->count;
		action_add(r, RAFT_DO_SAVE, 0);
	}
	return r->saves.newest + 1;
}

raft_seq save_hard(struct raft *r)
{
	raft_seq seq = stage(r);

	r->saves.hard = seq;
	return seq;
}

raft_seq save_entries(struct raft *r, raft_index keep, enum raft_source source)
{
	raft_seq seq = stage(r);

	CHECK(r->stage.source == RAFT_FROM_NOTHING); /* one source a step */
	r->stage.keep = keep;
	r->stage.source = source;
	return seq;
}

void save_truncate(struct raft *r, raft_index keep)
{
	struct saves *s = &r->saves;
	uint32_t i;

	CHECK(keep >= r->commit);
	if (s->index > keep) {
		s->index = keep;
	}
	for (i = 0; i < s->count; i++) {
		struct save *save = &s->ring[(s->head + i) % SAVES_MAX];

		if (save->last > keep) {
			save->last = keep;
		}
	}
}

void save_seal(struct raft *r)
{
	struct saves *s = &r->saves;
	struct raft_action *action;
	struct save *save;

	if (!r->stage.used) {
		return;
	}
	r->stage.used = false;
	s->newest++;

	action = &r->out->actions[r->stage.action];
	action->save.seq = s->newest;
	action->save.hard = r->hard;
	action->save.keep = r->stage.keep;
	action->save.last = runs_last(&r->runs);
	action->save.commit = r->commit;
	action->save.source = r->stage.source;

	if (s->count == SAVES_MAX) {
		save = &s->ring[(s->head + s->count - 1) % SAVES_MAX];
	} else {
		save = &s->ring[(s->head + s->count++) % SAVES_MAX];
		save->since = r->now;
	}
	save->seq = s->newest;
	save->last = runs_last(&r->runs);
}

/* A disk that works through a queue of large saves has not stalled, however long the
 * last of them waits. Small saves prove nothing: a disk that takes seconds for those
 * should not be the leader's. */
static void credit_progress(struct raft *r, raft_index saved_before)
{
	struct saves *s = &r->saves;

	if (s->count == 0 ||
	    sizes_sum(&r->sizes, saved_before, s->index) < PROGRESS_BYTES) {
		return;
	}
	for (uint32_t i = 0; i < s->count; i++) {
		s->ring[(s->head + i) % SAVES_MAX].since = r->now;
	}
}

void save_done(struct raft *r, raft_seq seq)
{
	struct saves *s = &r->saves;
	raft_index saved_before = s->index;

	CHECK(seq <= s->newest);
	if (seq <= s->durable) {
		return;
	}
	s->durable = seq;
	while (s->count > 0 && s->ring[s->head].seq <= seq) {
		commit_notice_on_saved(r, s->ring[s->head].since);
		s->index = s->ring[s->head].last;
		s->head = (s->head + 1) % SAVES_MAX;
		s->count--;
	}
	credit_progress(r, saved_before);
}

raft_seq save_covering(const struct raft *r, raft_index index)
{
	const struct saves *s = &r->saves;
	uint32_t i;

	if (index <= s->index) {
		return 0;
	}
	for (i = 0; i < s->count; i++) {
		const struct save *save = &s->ring[(s->head + i) % SAVES_MAX];

		if (save->last >= index) {
			return save->seq;
		}
	}
	CHECK(r->stage.used && index <= runs_last(&r->runs));
	return s->newest + 1;
}

raft_seq save_of_hard(const struct raft *r)
{
	return r->saves.hard > r->saves.durable ? r->saves.hard : 0;
}

raft_seq save_of_all(const struct raft *r)
{
	const struct saves *s = &r->saves;

	if (r->stage.used) {
		return s->newest + 1;
	}
	return s->newest > s->durable ? s->newest : 0;
}

void save_reset(struct raft *r)
{
	CHECK(save_of_all(r) == 0); /* LOAD_SNAP waited for all saves */
	r->saves.index = runs_last(&r->runs);
}

struct raft_pos save_durable_end(const struct raft *r)
{
	return (struct raft_pos){runs_term(&r->runs, r->saves.index),
				 r->saves.index};
}

raft_ms save_overdue_at(const struct raft *r)
{
	const struct saves *s = &r->saves;

	return s->count ? s->ring[s->head].since + r->config.disk_stall_ms
			: RAFT_NEVER;
}

bool save_stalled(const struct raft *r)
{
	return r->now >= save_overdue_at(r);
}
