/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "fs/control/client/draft.h"
#include "fs/control/ioctl.h"
#include "fs/volumes/handle_store.h"
#include "fs/volumes/listing.h"

/* The tree keeps no birth time. The value is in seconds since the epoch. */
#define CREATED "user.raftfs.created"

enum {
	TIME_BYTES = 12,
	DEFAULT_MODE = 0755,
	HOST_BYTES = 47, /* what a file name has room for */
	/* An attempt fails if somebody has removed its directory from the trash. */
	ATTEMPTS_MAX = 10,
};

static uint64_t random_number(void)
{
	uint64_t number;

	CHECK(getrandom(&number, sizeof number, 0) == sizeof number);
	return number;
}

/* Return what follows "NAME@" in the file name, or NULL. */
static const char *after_name(const char *file, const char *name)
{
	size_t size = strlen(name);

	return strncmp(file, name, size) == 0 && file[size] == '@'
		       ? file + size + 1
		       : NULL;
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

/* Anybody may remove an empty directory from the trash, also on another node. */
static int again_if_gone(int rc)
{
	return rc == -ENOENT || rc == -ESTALE ? -EAGAIN : rc;
}

/* Return a descriptor or a negative errno. */
static int make_in_trash(const struct layout *l, const char *file)
{
	if (mkdirat(l->trash, file, 0700) != 0) {
		return -errno;
	}
	return again_if_gone(layout_descend(l, l->trash, file));
}

/* --- Creation ------------------------------------------------------------- */

static bool agrees(const struct stat *st, const struct volume_options *o)
{
	return (o->uid < 0 || o->uid == st->st_uid) &&
	       (o->gid < 0 || o->gid == st->st_gid) &&
	       (o->mode < 0 || o->mode == (st->st_mode & 07777));
}

/* The volume works without it. */
static void record_creation_time(int fd)
{
	char text[32];

	snprintf(text, sizeof text, "%lld", (long long)time(NULL));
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
	created = strtoll(text, NULL, 10);
	return created > 0 ? created : st->st_ctime;
}

static int try_create(const struct layout *l, const char *name,
		      const struct volume_options *o)
{
	char file[NAME_MAX + 1];
	int fd;
	int rc = 0;

	snprintf(file, sizeof file, ".%016" PRIx64, random_number());
	fd = make_in_trash(l, file);
	if (fd < 0) {
		return fd;
	}
	record_creation_time(fd);
	if (fchown(fd, (uid_t)o->uid, (gid_t)o->gid) != 0 ||
	    fchmod(fd, o->mode < 0 ? DEFAULT_MODE : (mode_t)o->mode) != 0 ||
	    renameat2(l->trash, file, l->volumes, name, RENAME_NOREPLACE) !=
		    0) {
		rc = errno == EEXIST ? -EAGAIN : again_if_gone(-errno);
		(void)unlinkat(l->trash, file, AT_REMOVEDIR);
	}
	close(fd);
	return rc;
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
		} else if (rc == 0 && !agrees(&st, options)) {
			rc = -EEXIST;
		}
	}
	return rc;
}

/* --- Removal -------------------------------------------------------------- */

/* The listing follows this node's own mkdir, so it is at least as new. */
static int require_unused(const struct layout *l, const char *name,
			  struct buffer *host)
{
	struct listing uses;
	int rc = listing_read(&uses, l->uses, LISTING_ALL);

	for (size_t i = 0; i < uses.count && rc == 0; i++) {
		const char *rest = after_name(uses.names[i], name);

		if (rest != NULL) {
			buffer_append(host, rest, strcspn(rest, "@"));
			rc = -EBUSY;
		}
	}
	listing_deinit(&uses);
	return rc;
}

static int try_remove(const struct layout *l, const char *name,
		      struct buffer *host)
{
	char file[NAME_MAX + 1];
	int fd;
	int rc;

	snprintf(file, sizeof file, "%s@%016" PRIx64, name, random_number());
	fd = make_in_trash(l, file);
	if (fd < 0) {
		return fd;
	}
	rc = require_unused(l, name, host);
	if (rc == 0 && renameat(l->volumes, name, fd, "volume") != 0) {
		rc = again_if_gone(-errno);
	}
	close(fd);
	if (rc != 0) {
		(void)unlinkat(l->trash, file, AT_REMOVEDIR);
	}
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
		 VOLUME_NAME_BYTES, name, HOST_BYTES, host, random_number());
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

/* ENOTEMPTY: that removal has happened, so its directory is not used again. */
static int cancel_removals(const struct layout *l, const char *name)
{
	struct listing trash;
	int rc = listing_read(&trash, l->trash, LISTING_ALL);

	for (size_t i = 0; i < trash.count && rc == 0; i++) {
		if (after_name(trash.names[i], name) != NULL &&
		    unlinkat(l->trash, trash.names[i], AT_REMOVEDIR) != 0 &&
		    errno != ENOENT && errno != ENOTEMPTY) {
			rc = -errno;
		}
	}
	listing_deinit(&trash);
	return rc;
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
