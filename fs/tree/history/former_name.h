/* SPDX-License-Identifier: Apache-2.0 */
/* former_name.h - lets `raftfsctl forget` find the versions of a file by a name
 * that no revision shows, from FS_LEVEL_CONDITIONS on.
 *
 * A former name is a third kind of object (history_record.h). Its versions have no
 * body, and expire like any other. Its key is
 *
 *   a dir name 0 ino type     a long name is cut, and so matches too much
 *
 *   FN1  If an inode that is older than the minute loses a name, or gets one in
 *        a new directory, then a version of that name or a former name leads to
 *        it. For a new directory, former names also lead there from an older one.
 *   FN2  If a version of a name is dropped by number, a former name takes its
 *        place and its owner, unless it led to a file without versions.
 *   FN3  What is discarded with a staging directory (staging.h) gets a version at
 *        that time. Old content then gets a former name where it was, because
 *        the version of its name may expire much sooner. A file that never had a
 *        path keeps no versions.
 *   FN4  The record `hm` of a revision has a body if FN1 to FN3 hold from that
 *        interval on.
 *   FN5  For an inode that was made in an earlier interval of this minute, minor versions
 *        (history_minor.h) do what FN1 says, if it has minor versions itself.
 *
 * Functions return 0, -EIO or -EUCLEAN (record.h). Those that change the history
 * do nothing at lower levels. */
#ifndef FS_TREE_HISTORY_FORMER_NAME_H
#define FS_TREE_HISTORY_FORMER_NAME_H

#include "fs/tree/history/history.h"

enum { FORMER_NAME_PREFIX = 'a' };

/* The name with this key is about to get a record or, if that is empty, to be
 * removed. history_keep() has been called for it (FN1). */
[[nodiscard]] int former_name_before_change(struct history *h,
					    struct bytes name_key,
					    struct bytes record);
/* A version of the name, which led to entry and had this owner, was dropped (FN2). */
[[nodiscard]] int former_name_after_trim(struct history *h,
					 struct bytes name_key,
					 const struct dentry *entry,
					 uint32_t owner);
/* The operation has succeeded (FN3). */
[[nodiscard]] int former_name_after_operation(struct history *h);
/* Return the body for the record of a revision that begins now (FN4). */
struct bytes former_name_revision_body(const struct history *h);

/* Do FN1 to FN3 hold for all revisions that can be read? Not while a full history has
 * dropped names for their owner (history_owner.h). */
[[nodiscard]] int former_name_is_complete(struct kv_reader *r,
					  bool *is_complete);
/* Visit what the name in dir, or any name if it is empty, has formerly led to. The
 * entries have no cookie. */
[[nodiscard]] int
former_name_each(struct kv_reader *r, uint64_t dir, struct bytes name,
		 void (*visit)(void *context, const struct dentry *entry),
		 void *context);

#endif
