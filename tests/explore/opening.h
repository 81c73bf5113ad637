/* SPDX-License-Identifier: Apache-2.0 */
/* opening.h - fixed first steps, for situations that are too deep for a search
 * from the initial state.
 *
 * An opening is a list of choices, each named by the beginning of its text in a
 * counterexample. They are ordinary choices of the model: they count against the
 * bounds, the oracle checks them, and their messages can still arrive later. So
 * the search begins in a reachable state, and is exhaustive from there. */
#ifndef TESTS_EXPLORE_OPENING_H
#define TESTS_EXPLORE_OPENING_H

#include "tests/explore/model.h"

/* Return the steps of an opening, which end with nullptr. Opening 0 is empty.
 * nullptr: there is no opening with this number. */
const char *const *opening_steps(uint32_t number);
/* Does the step name this choice of this node? */
bool opening_names(struct model *m, const char *step, raft_id node,
		   uint32_t choice);

#endif
