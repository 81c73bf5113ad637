/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/fs/tree/tree_random.h"

/* From FS_LEVEL_HARD_MOUNTS on, the three sessions are replaced regularly. */
static uint64_t next_session(struct tree_fixture *k)
{
	enum { ENTRIES = 120 };
	uint64_t first = 1 + k->index / ENTRIES * 3;
	uint64_t had = k->session - (k->session - 1) % 3;

	if (k->level < FS_LEVEL_HARD_MOUNTS) {
		return 1 + k->index % 3;
	}
	for (uint64_t i = 0; i < 3 && k->session != 0 && had != first; i++) {
		fixture_end_session(k, had + i);
		fixture_open_session(k, first + i, 0);
	}
	return first + k->index % 3;
}

void tree_random_apply(struct tree_fixture *k, struct replay_ops *g,
		       unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		struct fs_op op;

		k->session = next_session(k);
		k->time_ns += UINT64_C(6000000000);
		op = replay_ops_next(g, fixture_reader(k), k->level,
				     k->session);
		(void)fixture_apply(k, &op);
		replay_ops_learn(g, &op, &k->result);
	}
}
