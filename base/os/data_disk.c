/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/data_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/mount_table.h"
#include "base/os/proc.h"

/* Is the path at or below the directory? The root does not count, and neither does a
 * name like "none" for swap. */
static bool is_below(const char *path, const char *directory)
{
	size_t size = strlen(directory);

	while (size > 0 && directory[size - 1] == '/') {
		size--;
	}
	return size > 0 && strncmp(path, directory, size) == 0 &&
	       (path[size] == '\0' || path[size] == '/');
}

/* Resolve the symbolic links in the part of the path that exists. What is missing at
 * the end is left out. */
static void resolve_existing(const char *path, char real[PATH_MAX])
{
	CLEANUP(mem_release) char *part = mem_strdup(path);
	char *slash;

	while (realpath(part, real) == nullptr) {
		slash = strrchr(part, '/');
		if (slash == nullptr) {
			real[0] = '\0';
			break;
		}
		*slash = '\0';
	}
}

/* Without a table of mounts, nothing is known to be missing. */
static bool is_mounted(const char *place)
{
	struct mount_table_mount mount;
	char real[PATH_MAX];

	return access(proc_path(PROC_SELF, "mountinfo").text, R_OK) != 0 ||
	       (realpath(place, real) != nullptr &&
		mount_table_at(real, &mount));
}

/* Other entries are not looked up, because their filesystems may hang. */
static bool find_in_fstab(const char *data, char place[PATH_MAX])
{
	FILE *fstab = setmntent("/etc/fstab", "re");
	const struct mntent *entry;
	char real[PATH_MAX];
	bool is_found = false;

	if (fstab == nullptr) {
		return false;
	}
	resolve_existing(data, real);
	while (!is_found && (entry = getmntent(fstab)) != nullptr) {
		is_found = (is_below(data, entry->mnt_dir) ||
			    is_below(real, entry->mnt_dir)) &&
			   hasmntopt(entry, MNTOPT_NOAUTO) == nullptr &&
			   !is_mounted(entry->mnt_dir);
		(void)snprintf(place, PATH_MAX, "%s", entry->mnt_dir);
	}
	(void)endmntent(fstab);
	return is_found;
}

/* The record of /srv/a-b is named srv-a%-b. mem_free() the path. */
static char *record_of(const char *data)
{
	CLEANUP(buffer_deinit) struct buffer path = {};
	char *copy;

	buffer_printf(&path, DATA_DISK_RECORDS "/");
	for (const char *at = data + strspn(data, "/"); *at != '\0'; at++) {
		if (*at != '/') {
			buffer_printf(&path, "%s%c",
				      strchr("-%", *at) != nullptr ? "%" : "",
				      *at);
		} else if (at[1] != '/' && at[1] != '\0') {
			buffer_printf(&path, "-");
		}
	}
	copy = mem_strdup(buffer_text(&path));
	return copy;
}

/* place is "" if there is no record. */
static void read_record(const char *record, char place[PATH_MAX])
{
	ssize_t size = readlink(record, place, PATH_MAX - 1);

	place[size > 0 ? size : 0] = '\0';
}

static bool find_missing(const char *data, char place[PATH_MAX],
			 struct buffer *what)
{
	char *record = record_of(data);
	bool is_in_fstab = find_in_fstab(data, place);
	bool is_missing = is_in_fstab;

	if (!is_in_fstab) {
		read_record(record, place);
		is_missing = place[0] != '\0' && !is_mounted(place);
	}
	if (is_missing && what != nullptr) {
		buffer_printf(what,
			      "the disk of the data directory %s is not "
			      "mounted at %s, where %s expects it",
			      data, place, is_in_fstab ? "/etc/fstab" : record);
	}
	mem_free(record);
	return is_missing;
}

bool data_disk_is_missing(const char *data, struct buffer *what)
{
	char place[PATH_MAX];

	return find_missing(data, place, what);
}

bool data_disk_will_hide(const char *data, const char *path)
{
	char place[PATH_MAX];

	return find_missing(data, place, nullptr) && is_below(path, place);
}

static bool write_record(const char *record, const char *place)
{
	int directory =
		open(DATA_DISK_RECORDS, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool is_written;

	if (directory < 0) {
		return false;
	}
	is_written = (unlink(record) == 0 || errno == ENOENT) &&
		     (place[0] == '\0' || symlink(place, record) == 0) &&
		     fsync(directory) == 0;
	close(directory);
	return is_written;
}

void data_disk_record(const char *data)
{
	char real[PATH_MAX], recorded[PATH_MAX];
	char *record = record_of(data);
	CLEANUP(buffer_deinit) struct buffer place =
		{}; /* empty for the root filesystem */

	resolve_existing(data, real);
	(void)mount_table_above(bytes_of_text(real), &place);
	read_record(record, recorded);
	if (strcmp(buffer_text(&place), recorded) != 0 &&
	    access(DATA_DISK_RECORDS, W_OK) == 0 &&
	    !write_record(record, buffer_text(&place))) {
		log_warn("cannot write %s: %s; unless /etc/fstab has the data "
			 "disk, a start will not wait for it",
			 record, strerror(errno));
	}
	mem_free(record);
}
