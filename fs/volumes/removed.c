/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/removed.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"

bool removed_has_volume(int removed, const char *entry)
{
	char path[NAME_MAX + sizeof "/" REMOVED_VOLUME];
	struct stat st;

	snprintf(path, sizeof path, "%s/" REMOVED_VOLUME, entry);
	return fstatat(removed, path, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Return 1, 0 if somebody else has taken the volume, or a negative errno. */
static int discard(const struct layout *l, int removed, const char *entry)
{
	int fd = layout_descend(l, removed, entry);
	char file[24];
	int rc = fd;

	if (fd >= 0) {
		snprintf(file, sizeof file, "%016" PRIx64, layout_random());
		rc = renameat(fd, REMOVED_VOLUME, l->trash, file) == 0 ? 1
								       : -errno;
		close(fd);
		(void)unlinkat(removed, entry, AT_REMOVEDIR);
	}
	return rc == -ENOENT || rc == -ESTALE ? 0 : rc;
}

static int expire(const struct layout *l, int removed, const char *entry)
{
	int rc = discard(l, removed, entry);

	if (rc > 0) {
		log_info(
			"deleting a volume that was removed a day ago entry=%s",
			entry);
	}
	return rc < 0 ? rc : 0;
}

/* An empty entry may belong to a removal in progress, which then makes another one. What
 * cannot be moved does not keep the rest. */
int removed_expire(const struct layout *l, int removed, struct ages *ages)
{
	struct listing entries;
	int rc = listing_read(&entries, removed, LISTING_DIRECTORIES);

	if (rc == 0) {
		ages_count(ages, &entries, clock_ms());
	}
	for (size_t i = 0; i < entries.count; i++) {
		if (!removed_has_volume(removed, entries.names[i])) {
			(void)unlinkat(removed, entries.names[i], AT_REMOVEDIR);
		} else if (ages_is_a_day_old(ages, entries.names[i])) {
			int failure = expire(l, removed, entries.names[i]);

			rc = rc != 0 ? rc : failure;
		}
	}
	listing_deinit(&entries);
	return rc;
}

/* f_bavail would also count a full disk. */
bool removed_needs_room(const struct layout *l)
{
	struct statvfs tree;

	return fstatvfs(l->volumes, &tree) == 0 &&
	       (tree.f_bfree * 10 < tree.f_blocks ||
		tree.f_ffree * 10 < tree.f_files);
}

/* The tree counts its inode numbers up, so they order the entries without a clock. */
bool removed_find_oldest(int removed, char entry[NAME_MAX + 1])
{
	struct listing entries;
	int rc = listing_read(&entries, removed, LISTING_DIRECTORIES);
	ino_t oldest = 0;

	for (size_t i = 0; i < entries.count && rc == 0; i++) {
		struct stat st;

		if (fstatat(removed, entries.names[i], &st,
			    AT_SYMLINK_NOFOLLOW) == 0 &&
		    (oldest == 0 || st.st_ino < oldest) &&
		    removed_has_volume(removed, entries.names[i])) {
			oldest = st.st_ino;
			snprintf(entry, NAME_MAX + 1, "%s", entries.names[i]);
		}
	}
	listing_deinit(&entries);
	return oldest != 0;
}

int removed_evict(const struct layout *l, int removed, const char *entry)
{
	int rc = discard(l, removed, entry);

	if (rc > 0) {
		log_warn("deleting the removed volume %s before its day is "
			 "over, because "
			 "more than 90 %% of the bytes or inodes are in use; "
			 "see df and df -i "
			 "in the directory of the volumes",
			 entry);
	}
	return rc;
}
