/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"
#include "base/os/descriptors.h"
#include "base/text/format.h"
#include "fs/control/client/draft.h"
#include "fs/control/client/limits_call.h"
#include "fs/volumes/handle_store.h"
#include "fs/volumes/listing.h"
#include "fs/volumes/removed.h"

/* The tree keeps no birth time. The value is in seconds since the epoch. */
#define CREATED "user.raftfs.created"

enum {
	TIME_BYTES = 12,
	DEFAULT_MODE = 0755,
	HOST_BYTES = 47, /* what a file name has room for */
	/* An attempt fails if somebody has removed its directory while it was empty. */
	ATTEMPTS_MAX = 10,
	INODES_PERCENT_MIN = 1, /* of the tree, for a volume with a size */
	INODES_MIN = 16,
};

/* Return what follows "NAME@" in the file name, or nullptr. */
static const char *after_name(const char *file, const char *name)
{
	size_t size = strlen(name);

	return strncmp(file, name, size) == 0 && file[size] == '@'
		       ? file + size + 1
		       : nullptr;
}

static int look_up(const struct layout *l, const char *name, struct stat *st)
{
	if (fstatat(l->volumes, name, st, AT_SYMLINK_NOFOLLOW) != 0) {
		return -errno;
	}
	if (!S_ISDIR(st->st_mode)) {
		return -ENOTDIR;
	}
	return st->st_dev == l->device ? 0 : -EXDEV;
}

int volume_find(const struct layout *l, const char *name, struct stat *st)
{
	int rc = look_up(l, name, st);

	if (rc == -ENOENT && (rc = layout_barrier(l)) == 0) {
		rc = look_up(l, name, st);
	}
	return rc;
}

/* Anybody may remove an empty directory of the plugin, also on another node. */
static int again_if_gone(int rc)
{
	return rc == -ENOENT || rc == -ESTALE ? -EAGAIN : rc;
}

/* Return a descriptor or a negative errno. */
static int make_directory(const struct layout *l, int parent, const char *file)
{
	return again_if_gone(mkdirat(parent, file, 0700) != 0
				     ? -errno
				     : layout_descend(l, parent, file));
}

/* --- Sizes ---------------------------------------------------------------- */

int volume_limits(const struct layout *l, const char *name,
		  struct raftfs_limits *limits)
{
	int fd = layout_descend(l, l->volumes, name);
	int rc;

	if (fd < 0) {
		return fd;
	}
	rc = ioctl(fd, RAFTFS_LIMITS_GET, limits) == 0 ? 0 : -errno;
	close(fd);
	return rc;
}

/* Empty files cost no bytes. So a volume gets the same share of the tree's inodes as of
 * its bytes. */
static uint64_t inodes_for(uint64_t size, const struct statvfs *tree)
{
	uint64_t bytes = tree->f_blocks * tree->f_frsize;
	double share = size < bytes ? (double)size / (double)bytes : 1;
	uint64_t inodes = (uint64_t)(share * (double)tree->f_files);
	uint64_t least = tree->f_files * INODES_PERCENT_MIN / 100;

	least = least > INODES_MIN ? least : INODES_MIN;
	return inodes > least ? inodes : least;
}

static int set_size(const struct layout *l, int fd, uint64_t size)
{
	struct raftfs_limits limits = {.bytes_max = size};
	struct statvfs tree;
	int rc;

	if (fstatvfs(l->volumes, &tree) != 0) {
		return -errno;
	}
	limits.inodes_max = inodes_for(size, &tree);
	rc = limits_call_set(fd, &limits);
	return rc == -EXDEV ? VOLUME_SIZE_IS_NESTED : rc;
}

/* --- Creation ------------------------------------------------------------- */

static int require_agreement(const struct layout *l, const char *name,
			     const struct stat *st,
			     const struct volume_options *o)
{
	struct raftfs_limits limits = {};
	int rc = o->size < 0 ? 0 : volume_limits(l, name, &limits);

	if (rc != 0 && rc != -ENODATA) {
		return again_if_gone(rc);
	}
	return (o->uid < 0 || o->uid == st->st_uid) &&
			       (o->gid < 0 || o->gid == st->st_gid) &&
			       (o->mode < 0 ||
				o->mode == (st->st_mode & 07777)) &&
			       (o->size < 0 ||
				(uint64_t)o->size == limits.bytes_max)
		       ? 0
		       : -EEXIST;
}

/* The volume works without it. */
static void record_creation_time(int fd)
{
	char text[32];

	snprintf(text, sizeof text, "%lld", (long long)time(nullptr));
	(void)fsetxattr(fd, CREATED, text, strlen(text), 0);
}

time_t volume_creation_time(const struct layout *l, const char *name,
			    const struct stat *st)
{
	int fd = layout_descend(l, l->volumes, name);
	char text[TIME_BYTES] = "";
	time_t created;

	if (fd >= 0) {
		(void)fgetxattr(fd, CREATED, text, sizeof text - 1);
		close(fd);
	}
	created = strtoll(text, nullptr, 10);
	return created > 0 ? created : st->st_ctime;
}

static int prepare(const struct layout *l, int fd,
		   const struct volume_options *o)
{
	int rc = o->size < 0 ? 0 : set_size(l, fd, (uint64_t)o->size);

	if (rc != 0) {
		return rc;
	}
	record_creation_time(fd);
	if (fchown(fd, (uid_t)o->uid, (gid_t)o->gid) != 0 ||
	    fchmod(fd, o->mode < 0 ? DEFAULT_MODE : (mode_t)o->mode) != 0) {
		return -errno;
	}
	return 0;
}

static int try_create(const struct layout *l, const char *name,
		      const struct volume_options *o)
{
	char file[NAME_MAX + 1];
	int fd;
	int rc;

	snprintf(file, sizeof file, ".%016" PRIx64, layout_random());
	fd = make_directory(l, l->trash, file);
	if (fd < 0) {
		return fd;
	}
	rc = prepare(l, fd, o);
	if (rc == 0 && renameat2(l->trash, file, l->volumes, name,
				 RENAME_NOREPLACE) != 0) {
		rc = errno == EEXIST ? -EAGAIN : -errno;
	}
	if (rc != 0) {
		(void)unlinkat(l->trash, file, AT_REMOVEDIR);
	}
	close(fd);
	return again_if_gone(rc);
}

int volume_create(const struct layout *l, const char *name,
		  const struct volume_options *options)
{
	int rc = -EAGAIN;

	for (int i = 0; i < ATTEMPTS_MAX && rc == -EAGAIN; i++) {
		struct stat st;

		rc = volume_find(l, name, &st);
		if (rc == -ENOENT) {
			rc = try_create(l, name, options);
		} else if (rc == 0) {
			rc = require_agreement(l, name, &st, options);
		}
	}
	return rc;
}

/* --- Removal -------------------------------------------------------------- */

/* The listing follows this node's own change, so it is at least as new. */
static int require_unused(const struct layout *l, const char *name,
			  struct buffer *host)
{
	struct listing uses;
	int rc = listing_read(&uses, l->uses, LISTING_ALL);

	for (size_t i = 0; i < uses.count && rc == 0; i++) {
		const char *rest = after_name(uses.names[i], name);

		if (rest != nullptr) {
			buffer_append(host, rest, strcspn(rest, "@"));
			rc = -EBUSY;
		}
	}
	listing_deinit(&uses);
	return rc;
}

static int move_unused(const struct layout *l, const char *name, int entry,
		       struct buffer *host)
{
	int rc = require_unused(l, name, host);

	if (rc != 0) {
		return rc;
	}
	if (renameat(l->volumes, name, entry, REMOVED_VOLUME) != 0) {
		return again_if_gone(-errno);
	}
	return 0;
}

static int try_remove(const struct layout *l, const char *name,
		      struct buffer *host)
{
	int removed = layout_open_removed(l, true);
	char now[FORMAT_TIME_BYTES];
	char file[NAME_MAX + 1];
	int rc;
	int fd;

	if (removed < 0) {
		return again_if_gone(removed);
	}
	snprintf(file, sizeof file, "%s@%s@%016" PRIx64, name,
		 format_time(now, time(nullptr)), layout_random());
	fd = make_directory(l, removed, file);
	rc = fd < 0 ? fd : move_unused(l, name, fd, host);
	if (fd >= 0 && rc != 0) {
		(void)unlinkat(removed, file, AT_REMOVEDIR);
	}
	descriptors_close_one(&fd);
	close(removed);
	return rc;
}

int volume_remove(const struct layout *l, const char *name, struct buffer *host)
{
	int rc = -EAGAIN;

	for (int i = 0; i < ATTEMPTS_MAX && rc == -EAGAIN; i++) {
		struct stat st;

		rc = volume_find(l, name, &st);
		if (rc == 0) {
			rc = try_remove(l, name, host);
		}
	}
	return rc;
}

/* --- Uses ----------------------------------------------------------------- */

/* The random part keeps a new file from meeting one that has yet to be removed. */
static void name_use(const char *name, struct volume_use *use)
{
	char host[HOST_NAME_MAX + 1] = "";

	(void)gethostname(host, HOST_NAME_MAX);
	host[strcspn(host, "/@")] = '\0';
	snprintf(use->file, sizeof use->file, "%.*s@%.*s@%016" PRIx64,
		 VOLUME_NAME_BYTES, name, HOST_BYTES, host, layout_random());
}

static int register_use(const struct layout *l, struct volume_use *use)
{
	struct draft_target target = {.directory = l->uses,
				      .name = use->file,
				      .mode = 0600,
				      .flags = RAFTFS_CREATE_REGISTER};

	use->handle = openat(l->uses, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (use->handle < 0) {
		return -errno;
	}
	target.handle = use->handle;
	return draft_create(&target, bytes_of_text(""));
}

/* An entry that has a volume belongs to a finished removal. It is skipped, because even a
 * failing rmdir costs a commit. */
static int cancel_removals_in(int directory, const char *name)
{
	struct listing entries;
	int rc = listing_read(&entries, directory, LISTING_ALL);

	for (size_t i = 0; i < entries.count && rc == 0; i++) {
		const char *entry = entries.names[i];

		if (after_name(entry, name) != nullptr &&
		    !removed_has_volume(directory, entry) &&
		    unlinkat(directory, entry, AT_REMOVEDIR) != 0 &&
		    errno != ENOENT && errno != ENOTEMPTY && errno != ENOTDIR) {
			rc = -errno;
		}
	}
	listing_deinit(&entries);
	return rc;
}

static int cancel_removals(const struct layout *l, const char *name)
{
	int removed = layout_open_removed(l, false);
	int rc = removed;

	if (removed >= 0) {
		rc = cancel_removals_in(removed, name);
		close(removed);
	}
	return rc == -ENOENT ? 0 : rc;
}

int volume_use(const struct layout *l, const char *name, struct volume_use *use)
{
	struct stat st;
	int rc;

	name_use(name, use);
	rc = register_use(l, use);
	if (rc == 0) {
		rc = cancel_removals(l, name);
	}
	if (rc == 0) {
		rc = layout_barrier(l);
	}
	if (rc == 0) {
		rc = look_up(l, name, &st);
	}
	if (rc == 0) {
		use->inode = st.st_ino;
		handle_store_put(use->file, use->handle);
	} else {
		volume_drop_use(use);
	}
	return rc;
}

static bool may_lack_quorum(int rc)
{
	return rc == -EROFS || rc == -ETIMEDOUT;
}

static int find_without_quorum(const struct layout *l, const char *name,
			       struct volume_use *use)
{
	struct stat st;
	int rc = look_up(l, name, &st);

	*use = (struct volume_use){.handle = -1,
				   .inode = rc == 0 ? st.st_ino : 0};
	return rc == -ENOENT ? -ETIMEDOUT : rc;
}

/* A read-only mount gives EROFS too, so the barrier decides. If it passes, the quorum
 * may just have returned. */
int volume_use_or_find(const struct layout *l, const char *name,
		       struct volume_use *use)
{
	int rc = -EROFS;

	for (int i = 0; i < 2 && may_lack_quorum(rc); i++) {
		rc = volume_use(l, name, use);
		if (may_lack_quorum(rc) && may_lack_quorum(layout_barrier(l))) {
			return find_without_quorum(l, name, use);
		}
	}
	return rc;
}

void volume_drop_use(struct volume_use *use)
{
	if (use->handle >= 0) {
		handle_store_remove(use->file);
		close(use->handle);
		use->handle = -1;
	}
}

/* A close alone would remove the file a moment later, and `docker volume rm` may
 * follow at once. */
void volume_end_use(struct volume_use *use)
{
	if (use->handle >= 0) {
		(void)ioctl(use->handle, RAFTFS_REGISTER_END);
	}
	volume_drop_use(use);
}
