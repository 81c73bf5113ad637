/* SPDX-License-Identifier: Apache-2.0 */
/* quorum.h - the arithmetic of majorities.
 *
 * Each call computes its result from all values. Nothing is kept between calls
 * that could become outdated. */
#ifndef RAFT_CORE_QUORUM_H
#define RAFT_CORE_QUORUM_H

#include "raft/core/raft.h"

enum quorum_verdict {
	QUORUM_OPEN, /* it depends on voters that have not answered yet */
	QUORUM_WON,
	QUORUM_LOST,
};

/* The smallest number that is more than half of the voters. */
size_t quorum_size(size_t voters);
/* The greatest value that a majority has reached. 1 <= count <= LIMIT_VOTERS.
 */
uint64_t quorum_value(const uint64_t *values, size_t count);
/* The result of an election among so many voters, after `yes` votes for the
 * candidate and `no` votes against it. */
enum quorum_verdict quorum_votes(size_t voters, size_t yes, size_t no);

#endif
