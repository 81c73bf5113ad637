/* SPDX-License-Identifier: Apache-2.0 */
/* step.h - executes one choice at one node, with the real raft_step() and a
 * minimal correct driver. */
#ifndef TESTS_EXPLORE_STEP_H
#define TESTS_EXPLORE_STEP_H

#include "tests/explore/model.h"

/* Return the outcome of the choice as a number for step_outcome(). Return 0 if
 * nothing changes or the node does not have this choice. Results are cached. */
uint32_t step_choice(struct model *m, uint32_t node, uint32_t choice);
const struct outcome *step_outcome(const struct model *m, uint32_t number);

/* Print to m->say what the choice does. */
void step_print(struct model *m, uint32_t node, uint32_t choice);

/* Execute the choice on the current node, without settling the node afterwards.
 * Its messages are left in m->sent. If m->has_crashed is set, the caller must
 * boot the node from its disk. Return false if the node does not have this
 * choice. A violation ends the process. */
bool step_run(struct model *m, uint32_t choice);

#endif
