/* SPDX-License-Identifier: Apache-2.0 */
/* ops.h - the handlers of requests, with the signatures of libfuse.
 *
 * A handler describes its request, and runs it through a list of stages (request/stages.h). That
 * list stands above the handler. Each request is answered exactly once, possibly later. */
#ifndef FS_MOUNT_OPS_OPS_H
#define FS_MOUNT_OPS_OPS_H

#include "fs/mount/request/stages.h"

/* Return 0, or a positive errno if this name in this directory cannot be
 * changed. */
int ops_refuse_name(uint64_t dir, const char *name);
/* Load a piece for read_ahead.h. context: the mount. */
int ops_load_piece(void *context, uint64_t ino, uint64_t offset,
		   struct buffer *out, struct fs_attr *attr);

/* Is the attribute certainly absent in the newest applied state? */
bool ops_lacks_xattr(struct mount *m, uint64_t ino, const char *name);
/* Give an operation that makes an inode the caller's ids and umask. */
void ops_set_creator(fuse_req_t req, struct fs_op *op);

/* r opens the handle with O_TRUNC, and r->attr is of its file. */
void ops_describe_truncation(const struct request *r, struct handle *handle);

/* Return fs_op.fence for a change through r->handle, which may be nullptr. */
uint64_t ops_fence(const struct request *r);
/* Has r->handle lost a lock? A request that changes nothing asks this after its
 * barrier, and then fails. */
bool ops_is_fenced(const struct request *r);
/* r is fenced. Return as stages_pause() if its lock may still come back, or else EIO. */
int ops_await_lock(struct request *r);

/* --- Stages that several handlers have ------------------------------------ */

/* ops_await_lock() if ops_is_fenced(), after the barrier of a request that changes nothing. */
int ops_refuse_fenced(struct request *r);
/* path_check.h for a write or a copy. */
int ops_check_written_path(struct request *r);
/* Wait while map_fence_delays_mapper() says so. */
int ops_await_lost_mappers(struct request *r);
/* Pass r->call to the locker, which leaves its answer in r->call.error. */
int ops_call_locker(struct request *r);

/* --- Handlers ------------------------------------------------------------- */

extern const struct fuse_lowlevel_ops ops_table;

void ops_lookup(fuse_req_t req, fuse_ino_t dir, const char *name);
void ops_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void ops_readlink(fuse_req_t req, fuse_ino_t ino);
void ops_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset,
	      struct fuse_file_info *fi);
void ops_statfs(fuse_req_t req, fuse_ino_t ino);

void ops_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void ops_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset,
		 struct fuse_file_info *fi);
void ops_readdirplus(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset,
		     struct fuse_file_info *fi);
void ops_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void ops_fsyncdir(fuse_req_t req, fuse_ino_t ino, int datasync,
		  struct fuse_file_info *fi);

void ops_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *st, int to_set,
		 struct fuse_file_info *fi);
void ops_mknod(fuse_req_t req, fuse_ino_t dir, const char *name, mode_t mode,
	       dev_t rdev);
void ops_mkdir(fuse_req_t req, fuse_ino_t dir, const char *name, mode_t mode);
void ops_symlink(fuse_req_t req, const char *target, fuse_ino_t dir,
		 const char *name);
void ops_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t dir, const char *name);
void ops_unlink(fuse_req_t req, fuse_ino_t dir, const char *name);
void ops_rmdir(fuse_req_t req, fuse_ino_t dir, const char *name);
void ops_rename(fuse_req_t req, fuse_ino_t dir, const char *name,
		fuse_ino_t new_dir, const char *new_name, unsigned flags);

void ops_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void ops_create(fuse_req_t req, fuse_ino_t dir, const char *name, mode_t mode,
		struct fuse_file_info *fi);
void ops_write(fuse_req_t req, fuse_ino_t ino, const char *data, size_t size,
	       off_t offset, struct fuse_file_info *fi);
void ops_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void ops_fsync(fuse_req_t req, fuse_ino_t ino, int datasync,
	       struct fuse_file_info *fi);
void ops_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);

void ops_fallocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t offset,
		   off_t size, struct fuse_file_info *fi);
void ops_copy_file_range(fuse_req_t req, fuse_ino_t source, off_t source_offset,
			 struct fuse_file_info *source_fi, fuse_ino_t ino,
			 off_t offset, struct fuse_file_info *fi, size_t size,
			 int flags);
void ops_lseek(fuse_req_t req, fuse_ino_t ino, off_t offset, int whence,
	       struct fuse_file_info *fi);

void ops_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name,
		  size_t size);
void ops_listxattr(fuse_req_t req, fuse_ino_t ino, size_t size);
void ops_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name,
		  const char *value, size_t size, int flags);
void ops_removexattr(fuse_req_t req, fuse_ino_t ino, const char *name);

void ops_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi,
	       struct flock *range);
void ops_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi,
	       struct flock *range, int may_wait);
void ops_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi,
	       int op);

#endif
