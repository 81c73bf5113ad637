/* SPDX-License-Identifier: Apache-2.0 */
/* revision_reader.h - reads the tree as it was.
 *
 * Changes are grouped into intervals, by default the minutes of the clock. The
 * intervals with a change are numbered from 1. Revision n is the whole tree
 * just before interval n, and users know n as a version. The highest revision
 * is the present, which changes until its interval has ended.
 *
 * A file is lost in a revision if it was too large, was forgotten, or has too
 * many newer versions. The tree of that revision then lacks its names. In a
 * revision with gaps, the files and directories of some owners are lost as well,
 * because the history was full (history_owner.h).
 *
 * `r` must be a view or a batch. Functions return 0 or a negative errno, as the
 * reads of tree.h do. */
#ifndef FS_TREE_HISTORY_REVISION_READER_H
#define FS_TREE_HISTORY_REVISION_READER_H

#include "fs/tree/tree.h"

/* A reader owns nothing and is valid as long as `present` is. */
struct fs_revision_reader {
	/* For fs_getattr(), fs_lookup(), fs_resolve(), fs_read(),
	 * fs_readlink(), fs_seek(), fs_dir_end(), fs_readdir(), fs_parent() and
	 * extended attributes. Ask it only for inodes that were found through
	 * it. */
	struct kv_reader reader;
	struct kv_reader *present;
	uint64_t revision;
	uint64_t until; /* all that was read is the same up to this revision */
	bool has_gaps;
};

/* -ERANGE: the revision has expired or is yet to come. */
[[nodiscard]] int fs_revision_reader_init(struct fs_revision_reader *old_tree,
					  struct kv_reader *r,
					  uint64_t revision);
/* Is the name missing from dir only because its file is lost? */
[[nodiscard]] int fs_revision_is_lost(struct fs_revision_reader *old_tree,
				      uint64_t dir, struct bytes name,
				      bool *is_lost);
/* Put the names of dir whose files are lost into the empty buffer, each with a
 * NUL. A name of which no version is left is not found. */
[[nodiscard]] int fs_revision_lost_names(struct fs_revision_reader *old_tree,
					 uint64_t dir, struct buffer *names);

/* May dir have had further names, of which a full history has left nothing? */
[[nodiscard]] int
fs_revision_has_unknown_names(struct fs_revision_reader *old_tree, uint64_t dir,
			      bool *has);
/* Does the revision have gaps, and dir lack any name? */
[[nodiscard]] int fs_revision_is_incomplete(struct fs_revision_reader *old_tree,
					    uint64_t dir, bool *is_incomplete);

/* The revisions from oldest to present can be read. */
struct fs_revisions {
	uint64_t oldest;
	uint64_t present;
};
[[nodiscard]] int fs_revisions(struct kv_reader *r,
			       struct fs_revisions *revisions);
/* Get how many bytes of removed files one interval is sure to keep. 0: the history is off. */
[[nodiscard]] int fs_revision_room(struct kv_reader *r, uint64_t *bytes);
/* Append the inode number (uint64_t) of each staging directory with replaced content,
 * which has yet to enter the history. */
[[nodiscard]] int fs_revision_pending(struct kv_reader *r, struct buffer *dirs);
struct fs_dated_revision {
	uint64_t revision;
	bool is_in_doubt; /* a leader's clock went back, so another may be meant */
};
/* Find the newest revision whose last change is dated before time_s (seconds since
 * 1970). If a leader's clock went back, several can fit, and the likeliest is chosen.
 * now_s is the caller's wall clock. -ERANGE: the history does not reach back that far. */
[[nodiscard]] int fs_revision_at(struct kv_reader *r, int64_t time_s,
				 int64_t now_s,
				 struct fs_dated_revision *found);
/* Get the first second after the last change that the revision includes.
 * -ERANGE. */
[[nodiscard]] int fs_revision_time(struct kv_reader *r, uint64_t revision,
				   int64_t *time_s);

enum fs_version_state { FS_VERSION_ABSENT, FS_VERSION_KEPT, FS_VERSION_LOST };
struct fs_version {
	enum fs_version_state state;
	struct fs_attr attr; /* if it is kept */
	uint64_t until;	     /* it is the same at least up to this revision */
	/* It counts as lost only because a directory on the way has unknown names. */
	bool may_be_absent;
	/* It is lost, but the history still knows that the name existed. */
	bool has_lost_only_inode;
};
/* Find what an absolute path named in a revision. -ERANGE, -ENAMETOOLONG;
 * -EINVAL: the path has "." or "..". */
[[nodiscard]] int fs_version_at(struct kv_reader *r, const char *path,
				uint64_t revision, struct fs_version *version);

#endif
