/* SPDX-License-Identifier: Apache-2.0 */
/* scope.h - what a command that has come through a tunnel may see and do (fs/control/tunnel.h).
 *
 * A command of the control socket has no scope. All functions take nullptr for that, and then
 * allow everything. So each command is written once, for paths in the tree.
 *
 *   SC1  The kernel judges the file that a path names. The command uses it only with a proof.
 *   SC2  What is below that file is judged here, by the modes and ACLs in the tree.
 *   SC3  A mount on a name below that file hides what the tree has there. The caller's table of
 *        mounts tells of such covers. If that is hidden, directories are not copied or replaced,
 *        and no name inside a subdirectory is shown.
 *   SC4  No answer has a name that the caller could not list. If the top is not the root, the
 *        caller's own paths take the place of those in the tree.
 *
 * Readers must be views. Functions return 0 or a negative errno, and one that returns bool
 * refuses if a read fails. One thread at a time. */
#ifndef FS_SERVER_SCOPE_SCOPE_H
#define FS_SERVER_SCOPE_SCOPE_H

#include "fs/control/message.h"
#include "fs/control/visitor.h"
#include "fs/tree/records/acl.h"
#include "fs/tree/tree.h"

#define SCOPE_COVERED "another mount hides a part of it"
#define SCOPE_COVERS_HIDDEN                                                    \
	"the daemon cannot see your mounts; let it share your PID namespace, " \
	"or use its socket"

/* Its paths are those of the tree. They have no spare slashes, and the root is "". */
struct scope {
	struct visitor *visitor;
	struct buffer top;
	struct buffer place; /* the caller's path of the top */
	struct buffer base;  /* at which the path of the request begins */
	struct buffer rest;  /* of that path, without a version */
	/* SC3: paths, each with a NUL. They are read when they are first needed. */
	enum { COVERS_UNREAD, COVERS_KNOWN, COVERS_HIDDEN } covers_state;
	struct buffer covers;
};

/* The visitor is given. */
struct scope *scope_new(struct visitor *visitor);
void scope_free(struct scope *s);

/* --- The path of the request ---------------------------------------------- */

/* Replace the path of the first request by one in the tree. has_version: it ends with "@...".
 * Errors as for scope_check(). */
[[nodiscard]] int scope_enter(struct scope *s, struct kv_reader *r,
			      struct message_request *request,
			      bool has_version);
/* Does that path still lead where the proofs say? -ERESTART: it does not; -EACCES: the caller
 * may not look it up. */
[[nodiscard]] int scope_check(struct scope *s, struct kv_reader *r);
/* -EACCES: no proof gives this right to the inode. */
[[nodiscard]] int scope_require(const struct scope *s, uint64_t ino,
				enum visitor_right right);
/* Find the path of the top again. -ENOENT: it has been removed. */
[[nodiscard]] int scope_find_top(struct scope *s, struct kv_reader *r);
/* Append the path in the tree for one that begins at the top. False: it has dots. */
[[nodiscard]] bool scope_join(struct scope *s, const char *path,
			      struct buffer *out);

/* --- Paths in answers (SC4) ----------------------------------------------- */

/* Append a path of the tree as the caller is shown it. One outside the top becomes "...". */
void scope_show(struct scope *s, const char *path, struct buffer *out);
/* Append it as a word of a command that the caller can type. */
void scope_quote(struct scope *s, const char *path, struct buffer *out);
/* Append a path of the file that is at or below `under`, and that the caller sees. -ENOENT: it has
 * none. Without bounds, this is fs_display_path(). */
[[nodiscard]] int scope_find_path(struct scope *s, struct kv_reader *r,
				  uint64_t ino, const char *under,
				  struct buffer *out);

/* Is the path inside the top and no cover, and may the caller search each directory that exists
 * above it? Set *dir to the one that has its last name, or to all zeros. */
bool scope_reaches(struct scope *s, struct kv_reader *r, const char *path,
		   struct fs_attr *dir);
/* The same, and may it list that directory? */
bool scope_sees(struct scope *s, struct kv_reader *r, const char *path);
/* SC3. -EBUSY: there is a cover below the path; -ESRCH: that is not known. */
[[nodiscard]] int scope_require_uncovered(struct scope *s, const char *path);

/* --- The rights of the caller (scope_rights.c) ---------------------------- */

/* Could the caller use the control socket? */
bool scope_is_admin(const struct scope *s);
/* Is it such a caller, with the whole tree? */
bool scope_is_boundless(const struct scope *s);
/* May it read every file, whoever owns that? */
bool scope_reads_all(const struct scope *s);
struct acl_user scope_user(const struct scope *s); /* s must not be nullptr */
bool scope_is_user(const struct scope *s, uint32_t uid);
bool scope_has_group(const struct scope *s, uint32_t gid);
/* Has it this capability of capabilities(7) over a file of that owner and group? */
bool scope_is_capable(const struct scope *s, int capability, uint32_t uid,
		      uint32_t gid);
bool scope_owns(const struct scope *s, const struct fs_attr *attr);
/* As access(2), for R_OK, W_OK and X_OK. The last one is only for directories. */
bool scope_permits(const struct scope *s, struct kv_reader *r,
		   const struct fs_attr *attr, unsigned permissions);
/* Does the sticky bit of dir let it remove the file? */
bool scope_passes_sticky(const struct scope *s, const struct fs_attr *dir,
			 const struct fs_attr *file);
/* An operation creates a file. Let the caller's umask decide who may write that, and add the
 * claims. -EPERM: the caller's numbers are foreign. */
[[nodiscard]] int scope_prepare_creation(const struct scope *s,
					 struct fs_op *op);

#endif
