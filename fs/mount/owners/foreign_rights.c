/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/owners/foreign_rights.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/mount/kernel/caller.h"
#include "fs/mount/kernel/kernel_format.h"
#include "fs/mount/owners/host_program.h"
#include "fs/mount/saved/kernel_request.h"
#include "fs/tree/records/acl.h"

/* No foreign id is 0. */
constexpr fs_owner_id NO_OWNER = 0;

bool foreign_rights_counts(struct foreign_owners *f, pid_t pid, fs_owner_id id)
{
	return !foreign_owners_exist(f) || !foreign_owners_has(f, id) ||
	       !host_program_is(pid);
}

/* --- The rights of one inode ---------------------------------------------- */

struct judgement {
	const struct foreign_caller *caller;
	struct fs_attr attr;
	struct buffer acl;
	struct buffer
		gids; /* of the caller, as uint32_t; empty: not read yet */
	bool has_hidden_groups;
	fs_owner_id culprit; /* a foreign id of the inode that the caller has */
};

static void read_groups(struct judgement *j)
{
	static const char key[] = "\nGroups:";
	CLEANUP(buffer_deinit) struct buffer status = {};
	const char *at;

	buffer_append(&j->gids, &j->caller->gid, sizeof(uint32_t));
	(void)proc_read_all(j->caller->pid, "status", &status);
	at = strstr(buffer_text(&status), key);
	j->has_hidden_groups = at == nullptr;
	for (at = at != nullptr ? at + strlen(key) : "";;) {
		char *end;
		uint32_t gid = (uint32_t)strtoul(at, &end, 10);

		if (end == at) {
			break;
		}
		buffer_append(&j->gids, &gid, sizeof gid);
		at = end;
	}
}

static struct acl_user user_of(struct judgement *j)
{
	if (j->gids.size == 0) {
		read_groups(j);
	}
	return (struct acl_user){j->caller->uid, (void *)j->gids.data,
				 j->gids.size / sizeof(uint32_t)};
}

static bool may_have(struct judgement *j, fs_owner_id id)
{
	struct acl_user user;

	if ((id & FS_OWNER_GROUP) == 0) {
		return id == j->caller->uid;
	}
	user = user_of(j);
	for (size_t i = 0; i < user.gid_count; i++) {
		if (user.gids[i] == (uint32_t)id) {
			return true;
		}
	}
	return j->has_hidden_groups; /* it may be in any foreign group (FR2) */
}

static void on_id(void *context, fs_owner_id id)
{
	struct judgement *j = context;

	if (j->culprit == NO_OWNER &&
	    foreign_owners_has(j->caller->owners, id) && may_have(j, id)) {
		j->culprit = id;
	}
}

/* Read the inode, and set j->culprit. Return 0 or a negative errno. */
static int examine(struct judgement *j, uint64_t ino)
{
	struct kv_view *view = kv_view_open(j->caller->kv);
	int rc = fs_getattr(&view->reader, ino, &j->attr);

	if (rc == 0) {
		rc = fs_getxattr(&view->reader, ino,
				 bytes_of_text(FS_ACL_ACCESS), &j->acl);
	}
	kv_view_close(j->caller->kv, view);
	if (rc != 0 && rc != -ENODATA) {
		return rc;
	}
	on_id(j, j->attr.uid);
	on_id(j, j->attr.gid | FS_OWNER_GROUP);
	fs_owners_of_acl(buffer_bytes(&j->acl), on_id, j);
	return 0;
}

static bool admits(const struct judgement *j, const struct acl_user *user,
		   uint32_t permissions)
{
	struct acl_rights rights = {j->attr.mode, j->attr.uid, j->attr.gid,
				    buffer_bytes(&j->acl), 0};
	bool is_admitted = true;

	for (uint32_t bit = S_IXOTH; bit <= S_IROTH; bit <<= 1) {
		rights.permissions = bit;
		is_admitted &=
			!(permissions & bit) || acl_admits(&rights, user);
	}
	return is_admitted;
}

/* This overwrites the foreign ones of j->gids. */
static struct acl_user user_without_foreign_ids(struct judgement *j)
{
	struct foreign_owners *f = j->caller->owners;
	struct acl_user user = user_of(j);
	uint32_t *gids = (void *)j->gids.data;

	for (size_t i = 0; i < user.gid_count; i++) {
		if (foreign_owners_has(f, gids[i] | FS_OWNER_GROUP)) {
			gids[i] = FS_UID_UNKNOWN;
		}
	}
	if (foreign_owners_has(f, user.uid)) {
		user.uid = FS_UID_UNKNOWN;
	}
	return user;
}

/* A capability in another user namespace is worth no more than the ids that it maps, which may
 * be the foreign ones. */
static bool is_capable(const struct foreign_caller *c, int capability)
{
	return caller_is_capable(c->pid, capability, 0, 0);
}

static bool is_privileged(const struct judgement *j, uint32_t permissions)
{
	return is_capable(j->caller, CAP_DAC_OVERRIDE) ||
	       ((permissions & S_IWOTH) == 0 &&
		is_capable(j->caller, CAP_DAC_READ_SEARCH));
}

static int refuse(const struct foreign_caller *c, uint64_t ino, fs_owner_id id,
		  int error)
{
	if (!host_program_is(c->pid)) {
		return 0;
	}
	foreign_owners_log(c->owners, c->pid, ino, id);
	return error;
}

/* If the kernel has not judged yet, it refuses by itself what no number allows. If the inode is
 * not in the tree, the handler of the request deals with that. */
static int judge(const struct foreign_caller *c, uint64_t ino,
		 uint32_t permissions, bool has_kernel_judged)
{
	struct judgement j = {.caller = c};
	int rc = examine(&j, ino);
	bool is_refused = false;

	if (rc == 0 && j.culprit != NO_OWNER) {
		struct acl_user user = user_of(&j);

		is_refused = has_kernel_judged || j.has_hidden_groups ||
			     admits(&j, &user, permissions);
		user = user_without_foreign_ids(&j);
		is_refused = is_refused && !admits(&j, &user, permissions) &&
			     !is_privileged(&j, permissions);
	}
	buffer_deinit(&j.acl);
	buffer_deinit(&j.gids);
	if (rc != 0) {
		return rc == -ESTALE ? 0 : EIO;
	}
	return is_refused ? refuse(c, ino, j.culprit, EACCES) : 0;
}

static int require(const struct foreign_caller *c, uint64_t ino,
		   uint32_t permissions)
{
	return judge(c, ino, permissions, true);
}

/* Anybody else needs CAP_FOWNER, which the kernel has checked. */
static int require_ownership(const struct foreign_caller *c, uint64_t ino)
{
	struct fs_attr attr;
	int rc = fs_getattr(kv_newest(c->kv), ino, &attr);

	if (rc != 0) {
		return rc == -ESTALE ? 0 : EIO;
	}
	return attr.uid == c->uid && foreign_owners_has(c->owners, c->uid) &&
			       !is_capable(c, CAP_FOWNER)
		       ? refuse(c, ino, c->uid, EPERM)
		       : 0;
}

bool foreign_rights_may_cache(struct foreign_owners *f,
			      const struct fs_attr *attr)
{
	return !S_ISDIR(attr->mode) || (attr->mode & S_IXOTH) != 0 ||
	       !foreign_owners_exist(f);
}

int foreign_rights_judge_search(const struct foreign_caller *c,
				const struct fs_attr *attr)
{
	return c->uid == 0 || foreign_rights_may_cache(c->owners, attr)
		       ? 0
		       : judge(c, attr->ino, S_IXOTH, false);
}

/* --- What each request needs ---------------------------------------------- */

/* Return the name that begins at this position of the arguments; "": there is none. */
static const char *name_at(struct bytes request, size_t pos)
{
	pos += sizeof(struct fuse_in_header);
	return pos < request.size && memchr(request.data + pos, 0,
					    request.size - pos) != nullptr
		       ? (const char *)request.data + pos
		       : "";
}

/* The name is removed or replaced. A directory that changes its parent is written, too. */
static int judge_removal(const struct foreign_caller *c, uint64_t dir,
			 const char *name, bool changes_parent)
{
	struct kv_reader *r = kv_newest(c->kv);
	struct fs_attr parent, victim;
	int error = require(c, dir, S_IWOTH);

	if (error != 0 || fs_getattr(r, dir, &parent) != 0 ||
	    fs_lookup(r, dir, bytes_of_text(name), &victim) != 0) {
		return error;
	}
	if (parent.mode & S_ISVTX) {
		error = require_ownership(c, parent.uid == c->uid ? dir
								  : victim.ino);
	}
	return error == 0 && changes_parent && S_ISDIR(victim.mode)
		       ? require(c, victim.ino, S_IWOTH)
		       : error;
}

static int judge_rename(const struct foreign_caller *c, uint64_t dir,
			struct bytes request, size_t arguments_size)
{
	const char *name = name_at(request, arguments_size);
	const char *new_name =
		name_at(request, arguments_size + strlen(name) + 1);
	struct fuse_rename_in in = {};
	int error;

	(void)!kernel_request_arguments(request, &in, sizeof in);
	error = judge_removal(c, dir, name, in.newdir != dir);
	return error != 0 ? error
			  : judge_removal(c, in.newdir, new_name,
					  in.newdir != dir);
}

/* As with fs.protected_hardlinks, a link needs the right to read and write the file. */
static int judge_link(const struct foreign_caller *c, uint64_t dir,
		      struct bytes request)
{
	struct fuse_link_in in = {};
	int error = require(c, dir, S_IWOTH);

	(void)!kernel_request_arguments(request, &in, sizeof in);
	return error != 0 ? error : require(c, in.oldnodeid, S_IROTH | S_IWOTH);
}

static int judge_open(const struct foreign_caller *c, uint64_t ino,
		      struct bytes request)
{
	struct fuse_open_in in = {};
	uint32_t access;

	(void)!kernel_request_arguments(request, &in, sizeof in);
	access = in.flags & O_ACCMODE;
	return require(c, ino,
		       in.flags & KERNEL_OPEN_FOR_EXEC
			       ? S_IXOTH
			       : (access != O_WRONLY ? S_IROTH : 0U) |
					 (access != O_RDONLY ? S_IWOTH : 0U));
}

static int judge_setattr(const struct foreign_caller *c, uint64_t ino,
			 struct bytes request)
{
	constexpr uint32_t NOW = FATTR_ATIME_NOW | FATTR_MTIME_NOW;
	struct fuse_setattr_in in = {};

	(void)!kernel_request_arguments(request, &in, sizeof in);
	if (in.valid & FATTR_SIZE) {
		return in.valid & FATTR_FH ? 0 : require(c, ino, S_IWOTH);
	}
	if ((in.valid & NOW) == NOW) {
		return require(c, ino, S_IWOTH);
	}
	return in.valid & (FATTR_MODE | FATTR_UID | FATTR_GID | FATTR_ATIME |
			   FATTR_MTIME)
		       ? require_ownership(c, ino)
		       : 0;
}

/* The other namespaces are public, or need a capability. */
static int judge_xattr(const struct foreign_caller *c, uint64_t ino,
		       const char *name, uint32_t permission)
{
	if (strncmp(name, "user.", strlen("user.")) == 0) {
		return require(c, ino, permission);
	}
	return permission == S_IWOTH && (strcmp(name, FS_ACL_ACCESS) == 0 ||
					 strcmp(name, FS_ACL_DEFAULT) == 0)
		       ? require_ownership(c, ino)
		       : 0;
}

int foreign_rights_judge(struct foreign_owners *f, struct kv *kv,
			 struct bytes request)
{
	struct fuse_in_header in = kernel_request_header(request);
	struct foreign_caller c = {f, kv, (pid_t)in.pid, in.uid, in.gid};
	uint64_t ino = in.nodeid;

	if (in.uid == 0 || !foreign_owners_exist(f)) {
		return 0;
	}
	switch (in.opcode) {
	case FUSE_OPEN:
	case FUSE_OPENDIR:
		return judge_open(&c, ino, request);
	case FUSE_CREATE:
	case FUSE_MKNOD:
	case FUSE_MKDIR:
	case FUSE_SYMLINK:
		return require(&c, ino, S_IWOTH);
	case FUSE_LINK:
		return judge_link(&c, ino, request);
	case FUSE_UNLINK:
	case FUSE_RMDIR:
		return judge_removal(&c, ino, name_at(request, 0), false);
	case FUSE_RENAME:
		return judge_rename(&c, ino, request,
				    sizeof(struct fuse_rename_in));
	case FUSE_RENAME2:
		return judge_rename(&c, ino, request,
				    sizeof(struct fuse_rename2_in));
	case FUSE_SETATTR:
		return judge_setattr(&c, ino, request);
	case FUSE_GETXATTR:
		return judge_xattr(&c, ino,
				   name_at(request,
					   sizeof(struct fuse_getxattr_in)),
				   S_IROTH);
	case FUSE_SETXATTR:
		return judge_xattr(
			&c, ino, name_at(request, FUSE_COMPAT_SETXATTR_IN_SIZE),
			S_IWOTH);
	case FUSE_REMOVEXATTR:
		return judge_xattr(&c, ino, name_at(request, 0), S_IWOTH);
	default:
		return 0;
	}
}
