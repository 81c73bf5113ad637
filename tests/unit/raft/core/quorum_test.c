/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: majorities are computed correctly for every number of voters. */
#include <stddef.h>
#include <stdint.h>

#include "raft/core/quorum.h"
#include "tests/lib/unit.h"

/* For every vector of small values, brute force finds the greatest value that
 * more than half of them reach (tests/PITFALLS.md, 17). */
TEST(value_agrees_with_brute_force)
{
	uint64_t values[6], best, candidate;
	size_t count, i, reach;
	unsigned int vector, rest;

	for (count = 1; count <= 6; count++) {
		for (vector = 0; vector < 1u << (2 * count); vector++) {
			rest = vector;
			for (i = 0; i < count; i++, rest /= 4) {
				values[i] = rest % 4;
			}
			best = 0;
			for (candidate = 0; candidate < 4; candidate++) {
				reach = 0;
				for (i = 0; i < count; i++) {
					reach += values[i] >= candidate;
				}
				if (2 * reach > count) {
					best = candidate;
				}
			}
			assert_int_equal(quorum_value(values, count), best);
		}
	}
}

TEST(nine_voters_need_five)
{
	const uint64_t values[] = {9, 1, 8, 2, 7, 3, 6, 4, 5};

	assert_int_equal(quorum_value(values, 9), 5);
	assert_int_equal(quorum_size(9), 5);
	assert_int_equal(quorum_size(4), 3);
}

/* An election is undecided while the missing votes could change the result. */
TEST(votes_agree_with_brute_force)
{
	size_t voters, yes, no;

	for (voters = 1; voters <= 9; voters++) {
		for (yes = 0; yes <= voters; yes++) {
			for (no = 0; no + yes <= voters; no++) {
				enum quorum_verdict verdict =
					quorum_votes(voters, yes, no);

				assert_int_equal(verdict == QUORUM_WON,
						 2 * yes > voters);
				assert_int_equal(verdict == QUORUM_LOST,
						 2 * (voters - no) <= voters);
			}
		}
	}
}
