/* SPDX-License-Identifier: Apache-2.0 */
/* status_files.h - the status files in `.raftfs`, a directory in the root.
 *
 * They are not in the tree and need no consensus, so they can be read before
 * the cluster is founded and without a quorum. The text of a file is made when
 * its name is looked up (generated_file.h). Listings of the root omit the
 * directory, so that `cp -a`, `find` and `rm -r` do not meet it. Its name
 * cannot be used for anything else. */
#ifndef FS_MOUNT_VIRTUAL_STATUS_FILES_H
#define FS_MOUNT_VIRTUAL_STATUS_FILES_H

#include "fs/mount/request/mount_internal.h"

bool status_files_owns(uint64_t ino);
/* Is this name `.raftfs`, or in it? Then it cannot be changed. */
bool status_files_claims(uint64_t dir, const char *name);
/* Answer a GETXATTR if it is fs/control/hard_question.h. False: it is not. */
bool status_files_answer_question(fuse_req_t req, const char *name);
struct fs_attr status_files_directory_attr(const struct mount *m);

/* Each of these answers the request. dir and name must be claimed (see
 * above). */
void status_files_lookup(fuse_req_t req, fuse_ino_t dir, const char *name);
void status_files_getattr(fuse_req_t req, fuse_ino_t ino);
void status_files_readlink(fuse_req_t req, fuse_ino_t ino);
void status_files_open(fuse_req_t req, fuse_ino_t ino,
		       struct fuse_file_info *fi);
void status_files_read(fuse_req_t req, size_t size, off_t offset,
		       struct fuse_file_info *fi);
void status_files_seek(fuse_req_t req, enum fs_seek what, uint64_t offset,
		       struct fuse_file_info *fi);
void status_files_release(fuse_req_t req, struct fuse_file_info *fi);
void status_files_opendir(fuse_req_t req, fuse_ino_t ino,
			  struct fuse_file_info *fi);
void status_files_readdir(fuse_req_t req, size_t size, off_t offset,
			  bool is_plus);

#endif
