/* SPDX-License-Identifier: Apache-2.0 */
/* change.h - what the implementations of the operations share.
 *
 * Every operation first reads and checks everything in memory, and only then
 * stages its changes. A batch holds many entries and cannot take one of them
 * back, so an operation must not stage anything while it can still be refused
 * (T4). The counters and the quota stay in memory until machine.c sees that the
 * operation succeeded.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_CHANGE_H
#define FS_TREE_CHANGE_H

#include "fs/tree/records/counters.h"
#include "fs/tree/records/dentry.h"
#include "fs/tree/records/inode.h"
#include "fs/tree/records/quota.h"
#include "fs/tree/records/record.h"

/* The permission bits of a mode. */
enum { MODE_BITS = 07777 };

struct change {
	struct kv_batch *b;
	struct kv_reader *r; /* reads through b */
	const struct kv_at *at;
	const struct fs_op *op;
	struct fs_result *result;
	struct counters counters; /* valid after change_counters() */
	bool counters_read;
	bool counters_changed;
	bool quota_changed;
	struct fs_quota quota;	 /* the last one that was needed (quota.h) */
	struct history *history; /* nullptr below FS_LEVEL_HISTORY */
	bool has_changed;	 /* set by notification.c */
	bool has_backfilled;	 /* journal_events.c */
	unsigned path_depth_max; /* of events, as for fs_shallow_path() */
	int failure;		 /* change_keep_failure() */
};

/* --- change.c ------------------------------------------------------------- */

int64_t change_now(const struct change *c);
/* If rc is a failure of the store, applying the entry fails with it, whatever
 * the operation returns. Use this for reads after the first staged change. */
void change_keep_failure(struct change *c, int rc);

[[nodiscard]] int change_counters(struct change *c);
/* Return a number that was never used before. Call change_counters() first. */
uint64_t change_draw(struct change *c);
/* Stage the counters and the quota, if they have changed. */
void change_stage_sums(struct change *c);
/* -ENOSPC: so much more for inode would exceed a limit of the tree or of its quota. */
[[nodiscard]] int change_require_room(struct change *c,
				      const struct inode *inode,
				      struct usage_part more);
/* A part of inode that was charged `before` bytes now takes `after`. -ENOSPC: it
 * grows, and would exceed a limit. */
[[nodiscard]] int change_usage(struct change *c, const struct inode *inode,
			       uint64_t before, uint64_t after);
/* Record that inode holds `stored` bytes, and charge it for them (inode.h, T2
 * and T3). -ENOSPC: it would exceed a limit. A smaller charge is never
 * refused. */
[[nodiscard]] int change_charge(struct change *c, struct inode *inode,
				uint64_t stored);
/* The same if the operation goes on to change the padding of inode by so much
 * (overhead.h). The quota judges the sum of both. */
[[nodiscard]] int change_charge_padded(struct change *c, struct inode *inode,
				       uint64_t stored, int64_t padding_bytes);

/* Read the directory in which name is to be looked up, made or removed. -EPERM:
 * name is .raftfs in the root; -ESTALE; -ENOTDIR; -ENOENT: the directory was
 * removed. */
[[nodiscard]] int change_dir(struct change *c, uint64_t ino, struct bytes name,
			     struct inode *dir);
bool name_is_dots(struct bytes name);			/* "." or ".." */
bool name_is_reserved(uint64_t dir, struct bytes name); /* .raftfs */

/* inode is new: give it its times and its version. */
void change_touch_new(struct change *c, struct inode *inode);
/* Something of inode was changed: update its ctime, and so the version that
 * scripts see (condition.h). */
void change_touch(struct change *c, struct inode *inode);
/* The content of a file has changed, or an entry of a directory was added, removed or
 * changed: update its times and version. For a file this counts as a rewrite
 * (lineage.h). */
void change_touch_content(struct change *c, struct inode *inode);
/* All content of a file is about to be removed (lineage.h, LI1). */
void change_note_emptying(struct change *c, struct inode *file);
/* Check the condition of fs_op.version. -ECANCELED: it does not hold. */
[[nodiscard]] int change_require_version(const struct change *c,
					 const struct inode *inode);
/* Check the condition of FS_IF_OWNER. -EPERM: it does not hold. */
[[nodiscard]] int change_require_owner(const struct change *c,
				       const struct inode *inode);
/* Return the attributes of inode as the result of the operation. */
void change_result(struct change *c, const struct inode *inode);

/* --- change_names.c ------------------------------------------------------- */

/* Fill in a new inode for a name in dir: number it and count it, but do not
 * link it yet. Its mode, uid and gid are those of the operation, and a
 * set-group-ID bit, a default ACL and the quota of dir are honored. -ENOSPC: too many
 * inodes, or no space for the ACL. */
[[nodiscard]] int change_make(struct change *c, struct inode *dir,
			      uint32_t type, struct inode *made);
/* Stage a name in dir for inode, together with dir and inode themselves. */
void change_link(struct change *c, struct inode *dir, struct bytes name,
		 struct inode *inode);
/* Remove one name from inode and stage it. A directory has only one name. An
 * inode without names becomes an orphan. Call change_counters() first. */
void change_unlink(struct change *c, struct inode *inode);

/* --- notification.c ------------------------------------------------------- */

/* Tell the watchers what has changed (enum fs_notification_kind). */
void notification_add_content(struct change *c, uint64_t ino);
void notification_add_attr(struct change *c, uint64_t ino);
void notification_add_close(struct change *c, uint64_t ino);
void notification_add_locks(struct change *c, uint64_t ino);
void notification_add_turn(struct change *c, uint64_t ino);
void notification_add_reload(struct change *c);
void notification_add_store(struct change *c, uint64_t ino);
void notification_add_registration(struct change *c); /* that of c->op */
void notification_add_owners(struct change *c);	      /* the same */
void notification_add_entry(struct change *c, uint64_t dir, struct bytes name,
			    uint64_t ino);

/* --- The operations (op_table.c) ------------------------------------------ */

[[nodiscard]] int op_init_root(struct change *c);
[[nodiscard]] int op_create(struct change *c);
[[nodiscard]] int op_mkdir(struct change *c);
[[nodiscard]] int op_symlink(struct change *c);
[[nodiscard]] int op_mknod(struct change *c);
[[nodiscard]] int op_link(struct change *c);
[[nodiscard]] int op_unlink(struct change *c);
[[nodiscard]] int op_rmdir(struct change *c);
[[nodiscard]] int op_rename(struct change *c);
[[nodiscard]] int op_write(struct change *c);
[[nodiscard]] int op_set(struct change *c);
[[nodiscard]] int op_setattr(struct change *c);
[[nodiscard]] int op_empty(struct change *c);
[[nodiscard]] int op_xattr(struct change *c); /* SETXATTR and REMOVEXATTR */
[[nodiscard]] int op_purge(struct change *c);
[[nodiscard]] int op_limits(struct change *c);
[[nodiscard]] int op_lock(struct change *c); /* all four kinds of lock.h */
[[nodiscard]] int op_reclaim(struct change *c);
[[nodiscard]] int op_range(struct change *c); /* ALLOCATE, PUNCH and ZERO */
[[nodiscard]] int op_copy(struct change *c);
[[nodiscard]] int op_patch(struct change *c);
[[nodiscard]] int op_stage(struct change *c);
[[nodiscard]] int op_replace(struct change *c);
[[nodiscard]] int op_edit(struct change *c);
[[nodiscard]] int op_discard(struct change *c);
[[nodiscard]] int op_quota(struct change *c);

/* Put op->limits into dir->quota_max. -EINVAL: one is out of range. */
[[nodiscard]] int op_quota_take(const struct fs_op *op, struct inode *dir);
/* Do what op_write() does, with this data instead of that of the operation. */
[[nodiscard]] int op_write_data(struct change *c, struct bytes data);
/* The content of inode was written to: clear its privileges, update its times,
 * stage it and tell the watchers. This is never refused. */
[[nodiscard]] int op_write_finish(struct change *c, struct inode *inode);
/* The same after a change that is no rewrite and leaves the file with this lineage. */
[[nodiscard]] int op_write_finish_with(struct change *c, struct inode *inode,
				       const struct lineage *lineage);
/* Would this PATCH store no more bytes than r has? False if that is not known. */
bool op_patch_fills_no_hole(struct kv_reader *r, const struct fs_op *op);
/* Return how many bytes a COPY writes if its source is long enough. */
size_t op_copy_bytes_max(const struct fs_op *op);

/* Give a new inode the default ACL of dir, or else apply the umask. -ENOSPC. */
[[nodiscard]] int op_xattr_inherit(struct change *c, struct inode *dir,
				   struct inode *made);
/* The content or the owner of inode changes: remove its file capabilities. With
 * FS_KILLPRIV also clear setuid, and setgid if the group may execute or with
 * FS_KILL_SETGID or FS_CHECK_GROUP. This is never refused, so it may follow staging. The caller
 * puts the inode. */
[[nodiscard]] int op_xattr_drop_privileges(struct change *c,
					   struct inode *inode);

/* Remove the locks and requests of c->at->session. There is no c->op. */
[[nodiscard]] int op_lock_end_session(struct change *c);
/* Propose FS_OP_GRANT for each file where it would grant something. */
void op_lock_gc(const struct kv_gc *t);

#endif
