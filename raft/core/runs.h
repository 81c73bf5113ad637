/* SPDX-License-Identifier: Apache-2.0 */
/* runs.h - the terms of the log's entries, as runs of equal terms.
 *
 * The core needs only the index and the term of an entry; the driver has the
 * content. The runs cover the entries (base, last]. After every change:
 *   RU1  The last indexes of the runs rise strictly and are above the base.
 *   RU2  The terms of the runs rise strictly. None is below that of the base.
 * The table is plain memory inside struct raft. Nothing is allocated. */
#ifndef RAFT_CORE_RUNS_H
#define RAFT_CORE_RUNS_H

#include "raft/core/raft.h"

/* The most terms that the log can have. A node without space for another one
 * does not stand for election. The number is high enough for a log that is kept
 * long because a member is away. */
enum { RUNS_MAX = 65536 };

struct runs {
	struct raft_pos base; /* the entry before the log's first one */
	uint32_t count;
	struct raft_run run[RUNS_MAX];
};

/* An empty log that begins after base. */
void runs_init(struct runs *t, struct raft_pos base);

raft_index runs_last(const struct runs *t);
struct raft_pos runs_last_pos(const struct runs *t);
/* The term of the entry at index or of the base. 0: index is neither. */
raft_term runs_term(const struct runs *t, raft_index index);
/* The greatest index <= `index` whose term is <= `term`, or the base if there
 * is none above it. Another log with `term` at `index` can agree with this one
 * only up to there, so a probe skips whole terms (Raft paper, section 5.3). */
raft_index runs_agree(const struct runs *t, raft_index index, raft_term term);

/* Is there space for entries of this term? */
bool runs_has_space(const struct runs *t, raft_term term);
/* Add entries of one term, up to and including last. Return false and change
 * nothing if there is no space for the term. */
[[nodiscard]] bool runs_append(struct runs *t, raft_term term, raft_index last);
/* Drop the entries above keep. keep must not be below the base. */
void runs_truncate(struct runs *t, raft_index keep);
/* Drop the entries up to index. That entry becomes the base. */
void runs_compact(struct runs *t, raft_index index);

void runs_check(const struct runs *t);

#endif
