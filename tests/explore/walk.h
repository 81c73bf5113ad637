/* SPDX-License-Identifier: Apache-2.0 */
/* walk.h - checks that the model behaves like real cores. */
#ifndef TESTS_EXPLORE_WALK_H
#define TESTS_EXPLORE_WALK_H

#include "tests/explore/model.h"

/* Make `starts` random walks through the model, each of `choices` choices. Real
 * cores take the same choices. They are never settled, so their clocks,
 * counters and save numbers keep running. Two things are checked after each
 * choice:
 *
 *   - A settled copy of the real core equals the model's node, and both have
 *     sent the same messages. So image_settle() hides nothing that a core can
 *     observe.
 *   - Every permutation of the nodes gives the same outcome, permuted. So the
 *     nodes are symmetric (image_reorder()).
 *
 * At the first difference, describe it to `out` and return false. */
bool walk(struct model *m, uint32_t starts, uint32_t choices, uint64_t seed,
	  FILE *out);

#endif
