/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/explore/restart.h"

/* The driver takes up to a second for either change. The model makes them at
 * once, because each ends a protection. */
void restart_on_event(struct model *m)
{
	struct disk *d = &m->rest.disk;

	d->is_repairing = repair_is_on(m->core);
	if (voter_wait_is_disk_current(m->core)) {
		d->is_old = 0;
	}
}

static bool is_own_loss(const struct model *m,
			const struct raft_acked_index *acked)
{
	const struct disk *d = &m->rest.disk;
	raft_term term = log_term(d->log, d->last);

	return acked->id == m->core->config.self &&
	       (term < acked->pos.term ||
		(term == acked->pos.term && d->last < acked->pos.index));
}

/* A power cut may lose all acked indexes but one: the driver syncs the file if
 * the node knows of its own loss. */
static void save_notes(struct model *m)
{
	struct raft_acked_index all[LIMIT_PEERS];
	size_t count = raft_acked_indexes(m->core, all);

	for (size_t i = 0; i < count; i++) {
		if (m->bounds.notes || is_own_loss(m, &all[i])) {
			m->notes[all[i].id - 1] = all[i];
		}
	}
}

bool restart_prepare(struct model *m, uint32_t choice)
{
	struct disk *d = &m->rest.disk;

	if (choice_kind(choice) == CHOICE_DAMAGE) {
		if (m->bounds.repairs == 0) {
			return false;
		}
		d->log = d->last = d->commit = 0;
		d->is_repairing = 1;
	}
	if (choice_kind(choice) == CHOICE_RELAPSE) {
		if (d->repair == 0 || d->is_repairing != 0) {
			return false;
		}
		d->is_repairing = 1;
	}
	d->repair += d->is_repairing;
	if (m->bounds.acked_indexes || m->bounds.rewinds > 0) {
		save_notes(m);
	}
	return true;
}
