/* SPDX-License-Identifier: Apache-2.0 */
/* takeover_records.h - replaces fs/mount/saved/takeover_state.c, as far as the
 * locker uses it. The records are memory of the world, so they outlive a life, and a
 * life can end between any two of them. */
#ifndef TESTS_SIM_TAKEOVER_RECORDS_H
#define TESTS_SIM_TAKEOVER_RECORDS_H

#include "fs/mount/saved/takeover_state.h"

struct takeover_state *takeover_records_of(int node);
void takeover_records_clear(int node); /* the mount has ended */
void takeover_records_thaw(int node);  /* undo takeover_state_freeze() */

#endif
