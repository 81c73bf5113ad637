/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/configuration/level.h"

static const char *const releases[] = {
	[1] = "0.1.0", [2] = "0.2.0", [3] = "0.2.0", [4] = "0.2.0",
	[5] = "0.3.0", [6] = "0.4.0", [7] = "0.5.0", [8] = "2.0.0",
};
static_assert(sizeof releases / sizeof releases[0] == LEVEL_NEWEST + 1,
	      "each level names its release");

bool levels_has(struct levels levels, uint32_t level)
{
	return level >= levels.first && level <= levels.newest;
}

const char *level_release(uint32_t level)
{
	return level >= LEVEL_FIRST && level <= LEVEL_NEWEST ? releases[level]
							     : nullptr;
}

void level_needs(uint32_t level, struct buffer *out)
{
	const char *release = level_release(level);

	if (release != nullptr) {
		buffer_printf(out, "raftfs %s or later", release);
	} else {
		buffer_printf(out, "a newer raftfs, which knows level %u",
			      (unsigned)level);
	}
}

void level_needs_unless_first(uint32_t level, struct buffer *out)
{
	if (level > LEVEL_FIRST) {
		level_needs(level, out);
	}
}
