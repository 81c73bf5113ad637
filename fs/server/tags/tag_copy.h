/* SPDX-License-Identifier: Apache-2.0 */
/* tag_copy.h - fills the top of a tag (fs/tree/tags/tag.h) with the steps of a tree_walk.
 * Further names of a file become hard links to its copy. */
#ifndef FS_SERVER_TAGS_TAG_COPY_H
#define FS_SERVER_TAGS_TAG_COPY_H

#include "fs/server/copy/step_feed.h"
#include "fs/server/copy/tree_walk.h"

/* It begins as all zeros. The caller stages the feed, and makes the walk. */
struct tag_copy {
	struct step_feed feed;
	struct tree_walk *walk;
	uint64_t copied_bytes;
	struct usage_part limits; /* of the source, if it has any */

	struct copy_step step; /* is yet to be queued, unless its kind is 0 */
	/* The depth of the last name if that is a further one, or else 0. */
	uint32_t link_depth;
	void *shared; /* tsearch(3): the files with several names */
	/* By the number of a step in the queue: the shared file that it makes, or nullptr. */
	struct shared_file *makers[STEP_QUEUE_COUNT_MAX];
};

enum tag_copy_progress {
	TAG_COPY_GOES_ON, /* yield, and call again */
	TAG_COPY_WAITS,	  /* call again after proposal_set_wait() */
	TAG_COPY_ENDS,	  /* all steps are applied */
	TAG_COPY_FAILS,	  /* the feed says why */
};
/* Do a bounded part of the work. */
enum tag_copy_progress tag_copy_advance(struct command_call *call,
					struct tag_copy *c);
void tag_copy_deinit(struct command_call *call, struct tag_copy *c);

#endif
