/* SPDX-License-Identifier: Apache-2.0 */
/* replay_ops.h - generates random operations of all levels for replay.c.
 *
 * To those of treegen.h it adds locks, ranges, extended attributes, limits,
 * staging directories, the expiry of the history, patches, closes, conditions,
 * runs, registered files, claims of dormant locks, quotas, edits and tags. */
#ifndef TESTS_TOOLS_REPLAY_OPS_H
#define TESTS_TOOLS_REPLAY_OPS_H

#include "tests/lib/models/treegen.h"

struct replay_ops {
	struct treegen tree;
	struct kv_reader *state; /* during replay_ops_next() */
	uint64_t files[4];	 /* the regular files that were used last */
	uint64_t staging;	 /* the newest staging directory */
	uint64_t tag_top;	 /* the newest one of a tag */
	uint64_t limited;	 /* a directory that has or had limits */
	uint64_t deleted; /* a file of such a directory, not counted yet */
	uint64_t tickets;
	uint64_t succeeded; /* a bit for each kind */
	struct buffer data;
};

void replay_ops_init(struct replay_ops *g, uint64_t seed);
void replay_ops_deinit(struct replay_ops *g);
/* Return an operation that a node may propose in this session at this level. It
 * is lent until the next call. */
struct fs_op replay_ops_next(struct replay_ops *g, struct kv_reader *state,
			     uint32_t level, uint64_t session);
void replay_ops_learn(struct replay_ops *g, const struct fs_op *op,
		      const struct fs_result *result);
/* Would these bytes end a node that applies them at this level? */
bool replay_ops_is_fatal(struct bytes operation, uint32_t level);
/* Return a kind of this level that has never succeeded, or 0. */
int replay_ops_missed(const struct replay_ops *g, uint32_t level);

#endif
