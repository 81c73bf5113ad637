/* SPDX-License-Identifier: Apache-2.0 */
/* restart.h - what the driver keeps for the next start of the current node,
 * besides its log and its vote.
 *
 * This stands for two files of the data directory: `repair`
 * (raft/node/datadir/damage.h), and `notes` with the acked indexes and the time
 * stamp that shows an old disk (raft/node/datadir/restored_machine.h). */
#ifndef TESTS_EXPLORE_RESTART_H
#define TESTS_EXPLORE_RESTART_H

#include "tests/explore/model.h"

/* Update the files after an event. */
void restart_on_event(struct model *m);
/* The node stops because of this choice: a crash or damage. Prepare its disk and
 * m->notes for the next start. Return false if the choice is not possible. */
bool restart_prepare(struct model *m, uint32_t choice);

#endif
