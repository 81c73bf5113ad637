/* SPDX-License-Identifier: Apache-2.0 */
/* slow_lines.h - copies large files over home lines (uplink.h), and checks that a slow cluster
 * is not a broken one.
 *
 * These runs have default timeouts and no faults. Soft and hard writers make writes of up to
 * 1020 KiB, beside the small calls of workload.h. In some runs a follower is stopped until the
 * log has moved on, and gets its snapshot during further copies.
 *
 * A node is in good standing from when it has a session and has caught up with the leader,
 * until it is stopped. It stays so however far it lags. A node that returns is in good standing
 * as soon as it has loaded its snapshot.
 *
 *   SL1  A call that begins on a node in good standing neither fails nor falls back to old
 *        content. The node keeps its session.
 *   SL2  The leader under which all nodes first were in good standing keeps its office.
 *   SL3  A link carries its payload at most 1.2 times. That is all large writes from the leader
 *        to a follower, the follower's own on the way back, and none between followers.
 *        A follower's own writes return to it only while another member
 *        lags (raft/transport/references.h, RF5).
 *   SL4  The copies and the snapshot end within a few times what the lines need.
 *
 * Everything runs as the world. */
#ifndef TESTS_SIM_SLOW_LINES_H
#define TESTS_SIM_SLOW_LINES_H

#include "tests/sim/history.h"

/* Draw the lines, the disks and the copies. This replaces the rest of the plan. */
void slow_lines_draw(void);
/* Direct the run in place of the faults. Return when all nodes have all copies. */
void slow_lines_run(void);

/* A call of a client has been answered. In other runs, this does nothing. */
void slow_lines_answered(const struct operation *d, bool fell_back);
/* A frame has been written to a connection. */
void slow_lines_sent(int from, int to, uint8_t kind, size_t size);

#endif
