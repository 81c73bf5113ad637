/* SPDX-License-Identifier: Apache-2.0 */
/* extract_attributes.c - gives a copy the attributes of its original.
 *
 * The order matters. A change of the owner clears capabilities and the set-ID bits.
 * Only a writable file takes attributes of the namespace `user`, and an access ACL
 * sets the mode. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/proc.h"
#include "fs/daemon/offline/extract_internal.h"

enum { NS_PER_S = 1000000000 };

/* EINVAL: the ID has no mapping in this user namespace. */
static bool is_refusal(int error)
{
	return error == EPERM || error == EINVAL || error == EOPNOTSUPP ||
	       error == EACCES || error == ENOSYS || error == EOVERFLOW;
}

/* A program must not run as the user who extracted it, so it loses the set-ID bit
 * of an ID that is refused. */
static int set_owner(struct extract *x, const struct tree_walk_entry *entry,
		     mode_t *mode)
{
	const struct fs_attr *attr = &entry->attr;
	const char *name = extract_name(entry);
	struct stat now;

	if (fchownat(x->directory, name, attr->uid, attr->gid,
		     AT_SYMLINK_NOFOLLOW) != 0) {
		if (!is_refusal(errno)) {
			return extract_fail(x, entry);
		}
		(void)!fchownat(x->directory, name, (uid_t)-1, attr->gid,
				AT_SYMLINK_NOFOLLOW);
	}
	if (fstatat(x->directory, name, &now, AT_SYMLINK_NOFOLLOW) != 0) {
		return extract_fail(x, entry);
	}
	x->disowned_count += now.st_uid != attr->uid || now.st_gid != attr->gid;
	if (!S_ISDIR(attr->mode)) {
		*mode &= ~(mode_t)((now.st_uid != attr->uid ? S_ISUID : 0) |
				   (now.st_gid != attr->gid ? S_ISGID : 0));
	}
	return 0;
}

/* Without its access ACL, the mode alone might let in users whom the ACL keeps out.
 * So only the owner keeps access then. */
static int set_xattr(struct extract *x, const struct tree_walk_entry *entry,
		     const char *key, mode_t *mode)
{
	char *path;
	int rc = fs_getxattr(x->r, entry->attr.ino, bytes_of_text(key),
			     &x->data);

	if (rc != 0) {
		return tree_walk_explain(-EUCLEAN, entry->path, x->problem);
	}
	path = mem_printf(PROC_OWN_FDS "%d/%s", x->directory,
			  extract_name(entry));
	if (lsetxattr(path, key, x->data.data, x->data.size, 0) != 0) {
		extract_omit(x, entry, key);
		if (strcmp(key, FS_ACL_ACCESS) == 0) {
			*mode &= ~(mode_t)(S_IRWXG | S_IRWXO);
		}
	}
	mem_free(path);
	return 0;
}

static int set_xattrs(struct extract *x, const struct tree_walk_entry *entry,
		      mode_t *mode)
{
	CLEANUP(buffer_deinit) struct buffer keys = {};
	bool has_acl = false;
	int rc = fs_listxattr(x->r, entry->attr.ino, &keys) == 0
			 ? 0
			 : tree_walk_explain(-EUCLEAN, entry->path, x->problem);

	for (size_t at = 0; rc == 0 && at < keys.size;) {
		const char *key = (const char *)keys.data + at;

		if (strcmp(key, FS_ACL_ACCESS) == 0) {
			has_acl = true;
		} else {
			rc = set_xattr(x, entry, key, mode);
		}
		at += strlen(key) + 1;
	}
	return rc == 0 && has_acl ? set_xattr(x, entry, FS_ACL_ACCESS, mode)
				  : rc;
}

static struct timespec timespec_of(int64_t time_ns)
{
	int64_t rest = time_ns % NS_PER_S;

	return (struct timespec){time_ns / NS_PER_S - (rest < 0),
				 rest < 0 ? rest + NS_PER_S : rest};
}

int extract_attributes(struct extract *x, const struct tree_walk_entry *entry)
{
	const struct timespec times[] = {timespec_of(entry->attr.atime_ns),
					 timespec_of(entry->attr.mtime_ns)};
	const char *name = extract_name(entry);
	mode_t mode = entry->attr.mode & ALLPERMS;
	int rc = set_owner(x, entry, &mode);

	if (rc == 0) {
		rc = set_xattrs(x, entry, &mode);
	}
	if (rc == 0 && !S_ISLNK(entry->attr.mode) &&
	    fchmodat(x->directory, name, mode, 0) != 0) {
		rc = extract_omit_or_fail(x, entry, "the mode");
	}
	if (rc == 0 &&
	    utimensat(x->directory, name, times, AT_SYMLINK_NOFOLLOW) != 0) {
		rc = extract_omit_or_fail(x, entry, "the time");
	}
	return rc;
}
