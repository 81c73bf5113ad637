/* SPDX-License-Identifier: Apache-2.0 */
/* history_directory.h - `.raftfs/history`, in which each version and each time
 * names the tree of that revision (fs/tree/history/revision_reader.h), and `.raftfs/tags`,
 * which has the tags (fs/tree/tags/tag.h).
 *
 * The number of a node contains its inode, and its revision if it has one. So nothing
 * is remembered for lookups or open files, and a takeover needs no record of them.
 * A node whose version or tag is dropped answers ESTALE, and so does every node
 * if the mount hides the history.
 *
 * A lost file answers ENODATA. Its directory lists one more name, which cannot be
 * looked up. So a program that copies or compares it reports an error, and still
 * gets all that is left.
 *
 * The kernel checks the modes and ACLs of that revision, and these handlers enforce
 * fs/tree/undo/old_rights.h. An old version grants no privileges: a
 * program may have been replaced because of a flaw.
 *
 * These nodes are among those of status_files.h, so changes are refused. */
#ifndef FS_MOUNT_VIRTUAL_HISTORY_DIRECTORY_H
#define FS_MOUNT_VIRTUAL_HISTORY_DIRECTORY_H

#include "fs/mount/virtual/status_files.h"

constexpr uint64_t HISTORY_DIRECTORY = VIRTUAL_DIRECTORY | 1ULL << 62;
#define HISTORY_DIRECTORY_NAME "history"
constexpr uint64_t TAGS_DIRECTORY = VIRTUAL_DIRECTORY | 1ULL << 61;
#define TAGS_DIRECTORY_NAME "tags"

bool history_directory_owns(uint64_t node);
/* Is this the name of either directory, or one below them? */
bool history_directory_claims(uint64_t dir, const char *name);

/* Each of these answers the request. */
void history_directory_lookup(fuse_req_t req, uint64_t dir, const char *name);
void history_directory_getattr(fuse_req_t req, uint64_t node);
void history_directory_readlink(fuse_req_t req, uint64_t node);
/* Also for directories. Nothing needs to be released. */
void history_directory_open(fuse_req_t req, uint64_t node,
			    struct fuse_file_info *fi);
void history_directory_read(fuse_req_t req, uint64_t node, size_t size,
			    off_t offset);
void history_directory_seek(fuse_req_t req, uint64_t node, enum fs_seek what,
			    uint64_t offset);
void history_directory_readdir(fuse_req_t req, uint64_t node, size_t size,
			       off_t offset, bool is_plus);

/* As fs_getxattr(), or as fs_listxattr() if name is nullptr. */
[[nodiscard]] int history_directory_xattr(fuse_req_t req, uint64_t node,
					  const char *name, struct buffer *out);

#endif
