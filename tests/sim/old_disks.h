/* SPDX-License-Identifier: Apache-2.0 */
/* old_disks.h - the interface through which fault.c restores old disk
 * images. */
#ifndef TESTS_SIM_OLD_DISKS_H
#define TESTS_SIM_OLD_DISKS_H

#include "raft/core/raft.h"

void old_disks_begin(void); /* call it when the fault phase begins */
/* Is a restored node still catching up? No other fault is injected
 * meanwhile. */
bool old_disks_is_on(void);
/* Does it need one leader to stay? Each new one waits for the erasure of the
 * latest forgotten file before it sends a snapshot. */
bool old_disks_is_late(void);
/* Its core has been greeted. */
void old_disks_linked(int node, const struct raft_event *ev);
void old_disks_booted(int node, const struct raft_boot *boot);

#endif
