/* SPDX-License-Identifier: Apache-2.0 */
/* revision_walk.h - describes an old version of a file or directory as the
 * steps of copy_step.h, for `raftfsctl restore`.
 *
 * If the history has lost a file (fs/tree/history/revision_reader.h) and its path names a file now,
 * that one is linked into the copy. So a restore does not delete what it cannot
 * bring back. A large file that has not changed is linked, too. The directories
 * above a lost file may keep their present rights (kept_rights.h).
 *
 * A limited directory below the path comes back with a new quota. No link can cross
 * its boundary, so a large file is copied there. A lost one is not, because what is
 * written to it afterwards would be gone for good. */
#ifndef FS_SERVER_COPY_REVISION_WALK_H
#define FS_SERVER_COPY_REVISION_WALK_H

#include "fs/control/copy_step.h"
#include "fs/tree/history/revision_reader.h"

struct revision_walk;

/* old is copied. Its view and the path are lent until revision_walk_free(). */
struct revision_walk *revision_walk_new(const struct fs_revision_reader *old,
					const char *path);
void revision_walk_free(struct revision_walk *w);
/* Get the next step, which is lent until the next call; the last is COMMIT. 0, or
 * a negative errno. -ENODATA: a lost name is that of a directory now, which
 * cannot be linked. -ENAMETOOLONG: a name lies too deep, and to leave it out would
 * delete what has its path now. -ENOLINK: a lost file is across such a boundary.
 * -ENOTRECOVERABLE: the files of a database would get two states (database_state.h). */
[[nodiscard]] int revision_walk_next(struct revision_walk *w,
				     struct copy_step *step);
/* Append the path of the step that has failed, below that of the walk. */
void revision_walk_blame(const struct revision_walk *w,
			 const struct copy_step *step, struct buffer *out);
/* Call this just before the commit. -EAGAIN: a linked file or a directory above it
 * has changed in such a way that the commit would let more users read the file. */
[[nodiscard]] int revision_walk_check(const struct revision_walk *w,
				      struct kv_reader *newest);
/* The commit has moved the old content into `retired`, and r has the state after
 * it. Find the large files that have changed or left since they were linked. */
void revision_walk_review(struct revision_walk *w, struct kv_reader *r,
			  uint64_t retired);
/* Continue a warning with those, and with the lost files that were left out or
 * left unchanged, if there are any. It counts all and names the first few.
 * It also says if a single file's database stays as it is. */
void revision_walk_describe_lost(struct revision_walk *w, struct buffer *out);
/* The same for the directories that keep their present rights. */
void revision_walk_describe_closed(struct revision_walk *w, struct buffer *out);
/* The same for the number of existing directories that get other limits. */
void revision_walk_describe_limits(const struct revision_walk *w,
				   struct buffer *out);
/* The same for the names that lie too deep and were left out. False: there are none. */
bool revision_walk_describe_deep(struct revision_walk *w, struct buffer *out);

#endif
