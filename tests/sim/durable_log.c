/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/durable_log.h"

#include <string.h>

#include "base/mem.h"

void durable_log_reset(struct durable_log *t)
{
	for (size_t i = 0; i < t->save_count; i++) {
		mem_free(t->saves[i].terms);
	}
	mem_free(t->saves);
	mem_free(t->terms);
	*t = (struct durable_log){};
}

static raft_term term_at(const struct durable_log *t, raft_index index)
{
	return index <= t->last && index < t->capacity ? t->terms[index] : 0;
}

bool durable_log_has(const struct durable_log *t, raft_index index,
		     raft_term term)
{
	return index <= t->base || term_at(t, index) == term;
}

static void make_space(struct durable_log *t, raft_index last)
{
	size_t capacity = t->capacity;

	if (last < capacity) {
		return;
	}
	while (capacity <= last) {
		capacity = 2 * capacity + 256;
	}
	t->terms = mem_realloc(t->terms, capacity * sizeof *t->terms);
	memset(t->terms + t->capacity, 0,
	       (capacity - t->capacity) * sizeof *t->terms);
	t->capacity = capacity;
}

void durable_log_save(struct durable_log *t, const struct raft *core,
		      const struct raft_action *action)
{
	struct durable_log_save *s;
	size_t count = action->save.last - action->save.keep;

	if (t->save_count == t->save_capacity) {
		t->save_capacity = 2 * t->save_capacity + 16;
		t->saves = mem_realloc(t->saves,
				       t->save_capacity * sizeof *t->saves);
	}
	s = &t->saves[t->save_count++];
	*s = (struct durable_log_save){
		.seq = action->save.seq,
		.hard = action->save.hard,
		.keep = action->save.keep,
		.last = action->save.last,
		.commit = action->save.commit,
		.terms = mem_alloc((count + 1) * sizeof *s->terms)};
	for (size_t i = 0; i < count; i++) {
		s->terms[i] = raft_term_at(core, s->keep + 1 + i);
	}
}

/* Record that the oldest pending save is on disk. */
static void settle(struct durable_log *t)
{
	struct durable_log_save s = t->saves[0];

	make_space(t, s.last);
	for (raft_index i = s.keep + 1; i <= s.last; i++) {
		t->terms[i] = s.terms[i - s.keep - 1];
	}
	t->last = s.last;
	t->hard = s.hard;
	t->commit = s.commit > t->commit ? s.commit : t->commit;
	mem_free(s.terms);
	memmove(t->saves, t->saves + 1, --t->save_count * sizeof *t->saves);
}

void durable_log_saved(struct durable_log *t, raft_seq seq)
{
	while (t->save_count > 0 && t->saves[0].seq <= seq) {
		settle(t);
	}
}

/* --- Snapshots ------------------------------------------------------------ */

void durable_log_load(struct durable_log *t, const struct raft_action *action)
{
	t->loading = action->load_snap.pos;
}

/* The log is empty after the snapshot. */
static void replace(struct durable_log *t)
{
	make_space(t, t->loading.index);
	t->terms[t->loading.index] = t->loading.term;
	t->base = t->last = t->loading.index;
	if (t->commit < t->base) {
		t->commit = t->base;
	}
	t->loading = (struct raft_pos){};
}

void durable_log_loaded(struct durable_log *t)
{
	while (t->save_count > 0) {
		settle(t);
	}
	replace(t);
}

/* --- Boot ----------------------------------------------------------------- */

static raft_index boot_last(const struct raft_boot *boot)
{
	return boot->run_count > 0 ? boot->runs[boot->run_count - 1].last
				   : boot->base.index;
}

static bool is_found(const struct durable_log *t, const struct raft_boot *boot)
{
	raft_index i = boot->base.index;

	if (t->hard.term != boot->hard.term ||
	    t->hard.vote != boot->hard.vote || t->last != boot_last(boot) ||
	    t->commit > boot->commit ||
	    (i > 0 && term_at(t, i) != boot->base.term)) {
		return false;
	}
	for (size_t r = 0; r < boot->run_count; r++) {
		while (i < boot->runs[r].last) {
			if (term_at(t, ++i) != boot->runs[r].term) {
				return false;
			}
		}
	}
	return true;
}

static void take_over(struct durable_log *t, const struct raft_boot *boot)
{
	raft_index i = boot->base.index;

	make_space(t, boot_last(boot));
	t->terms[i] = boot->base.term;
	for (size_t r = 0; r < boot->run_count; r++) {
		while (i < boot->runs[r].last) {
			t->terms[++i] = boot->runs[r].term;
		}
	}
	t->hard = boot->hard;
	t->base = boot->base.index;
	t->last = boot_last(boot);
	if (t->commit > boot->commit) {
		t->commit = boot->commit;
	}
}

const char *durable_log_boot(struct durable_log *t, raft_id id,
			     const struct raft_boot *boot, bool trust)
{
	bool found = true;

	if (t->id != id) {
		durable_log_reset(t);
		t->id = id;
	} else if (!trust) {
		found = is_found(t, boot);
		while (!found && t->save_count > 0) {
			settle(t);
			found = is_found(t, boot);
		}
		if (!found && t->loading.index != 0) {
			replace(t);
			found = is_found(t, boot);
		}
	}
	t->loading = (struct raft_pos){};
	while (t->save_count > 0) {
		mem_free(t->saves[--t->save_count].terms);
	}
	take_over(t, boot);
	return found ? nullptr : "what was durable is not what the boot found";
}
