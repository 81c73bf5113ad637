/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/kernel/descriptors.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/mount/kernel/proc_status.h"

enum { EXAMINED_MAX = 1024, PROC_PATH_BYTES = 64 };

enum phase { HIDDEN, EXITING, RUNNING };

/* execve(2) closes descriptors while it holds a lock that recent kernels also take
 * to follow a link in /proc/PID/fd. The new program has no code yet at that point.
 * /proc/PID/statm shows that without a lock: its fourth number is the size of the
 * code. A thread that exits has no memory at all. */
static enum phase phase_of(pid_t thread)
{
	char text[128] = "", path[PROC_PATH_BYTES];
	unsigned long pages[4];
	char *at = text;
	ssize_t size;
	int fd;

	snprintf(path, sizeof path, "/proc/%d/statm", (int)thread);
	fd = thread > 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (fd < 0) {
		return HIDDEN;
	}
	size = read(fd, text, sizeof text - 1);
	close(fd);
	for (int i = 0; i < 4; i++) {
		pages[i] = strtoul(at, &at, 10);
	}
	if (size > 0 && pages[0] == 0) {
		return EXITING;
	}
	return pages[3] != 0 ? RUNNING : HIDDEN;
}

/* Return 1 if the link is a writable descriptor of the file, 0 if it is not, and
 * DESCRIPTORS_HIDDEN if it may not be followed. The mode of the link itself shows
 * how the file was opened. */
static int examine(int dir, const char *link, uint32_t connection, uint64_t ino)
{
	struct statx file;
	struct stat own;

	if (statx(dir, link, AT_STATX_DONT_SYNC, STATX_INO, &file) != 0) {
		return errno == ENOENT ? 0 : DESCRIPTORS_HIDDEN;
	}
	return file.stx_ino == ino && file.stx_dev_major == 0 &&
	       file.stx_dev_minor == connection &&
	       fstatat(dir, link, &own, AT_SYMLINK_NOFOLLOW) == 0 &&
	       (own.st_mode & S_IWUSR) != 0;
}

/* Another filesystem may refuse single descriptors, so only a refusal of all means
 * that the thread is hidden. */
static int count_in(DIR *dir, uint32_t connection, uint64_t ino, int count_max)
{
	int count = 0, examined = 0, refused = 0;
	const struct dirent *entry;

	while (count < count_max && examined < EXAMINED_MAX &&
	       (entry = readdir(dir)) != nullptr) {
		if (entry->d_name[0] != '.') {
			int found = examine(dirfd(dir), entry->d_name,
					    connection, ino);

			examined++;
			refused += found == DESCRIPTORS_HIDDEN;
			count += found == 1;
		}
	}
	return refused > 0 && refused == examined ? DESCRIPTORS_HIDDEN : count;
}

int descriptors_count_writable(pid_t thread, uint32_t connection, uint64_t ino,
			       int count_max)
{
	enum phase phase = phase_of(thread);
	char path[PROC_PATH_BYTES];
	DIR *dir;
	int count;

	if (phase != RUNNING) {
		return phase == EXITING ? 0 : DESCRIPTORS_HIDDEN;
	}
	/* For `echo v >file`, standard output answers the question. */
	snprintf(path, sizeof path, "/proc/%d/fd/1", (int)thread);
	if (count_max == 1 && examine(AT_FDCWD, path, connection, ino) == 1) {
		return 1;
	}
	snprintf(path, sizeof path, "/proc/%d/fd", (int)thread);
	dir = opendir(path);
	if (dir == nullptr) {
		return DESCRIPTORS_HIDDEN;
	}
	count = count_in(dir, connection, ino, count_max);
	closedir(dir);
	return count;
}

/* --- All descriptors of some files ---------------------------------------- */

/* fdinfo lacks the device, and before Linux 5.14 the inode number too. If the link cannot
 * tell, the number alone counts. */
static bool is_on_mount(pid_t thread, int fd, uint32_t connection,
			uint64_t *ino)
{
	char path[PROC_PATH_BYTES];
	struct statx file;

	snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)thread, fd);
	if (phase_of(thread) == HIDDEN) {
		return true;
	}
	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO, &file) != 0) {
		return errno != ENOENT;
	}
	*ino = file.stx_ino;
	return file.stx_dev_major == 0 && file.stx_dev_minor == connection;
}

/* Few processes have many descriptors of one file. Not every kernel has kcmp(2). */
static void add_unless_duplicate(pid_t thread, struct descriptor_search *s,
				 struct descriptor d)
{
	enum { COMPARED_MAX = 4 };

	for (size_t back = 1; back <= s->count && back <= COMPARED_MAX;
	     back++) {
		const struct descriptor *earlier = &s->found[s->count - back];

		if (earlier->ino == d.ino && phase_of(thread) == RUNNING &&
		    syscall(SYS_kcmp, thread, thread, KCMP_FILE,
			    (long)earlier->fd, (long)d.fd) == 0) {
			return;
		}
	}
	s->found = mem_grow(s->found, &s->capacity, s->count + 1, sizeof d);
	s->found[s->count++] = d;
}

/* Return false if the descriptor is hidden. */
static bool add_if_wanted(pid_t thread, int dir, const char *name,
			  struct descriptor_search *s)
{
	int number = (int)strtol(name, nullptr, 10);
	int fd = openat(dir, name, O_RDONLY | O_CLOEXEC);
	char info[128] = "";
	ssize_t size = fd >= 0 ? read(fd, info, sizeof info - 1) : -1;
	bool is_hidden = size < 0 && errno != ENOENT;
	uint64_t ino = proc_status_number(info, "\nino:", 10);
	int flags = (int)proc_status_number(info, "\nflags:", 8);
	int access =
		(flags & O_ACCMODE) == O_ACCMODE ? O_RDONLY : flags & O_ACCMODE;

	if (fd >= 0) {
		close(fd);
	}
	if (size > 0 && !(flags & O_PATH) &&
	    (ino == 0 || s->is_wanted(s->context, ino)) &&
	    is_on_mount(thread, number, s->connection, &ino)) {
		add_unless_duplicate(thread, s,
				     (struct descriptor){ino, access, number});
	}
	return !is_hidden;
}

bool descriptors_find(pid_t thread, struct descriptor_search *s)
{
	char path[PROC_PATH_BYTES];
	const struct dirent *entry;
	bool is_visible = true;
	DIR *dir;

	snprintf(path, sizeof path, "/proc/%d/fdinfo", (int)thread);
	dir = opendir(path);
	if (dir == nullptr) {
		return false;
	}
	while (is_visible && (entry = readdir(dir)) != nullptr) {
		is_visible =
			entry->d_name[0] == '.' ||
			add_if_wanted(thread, dirfd(dir), entry->d_name, s);
	}
	closedir(dir);
	return is_visible;
}

void descriptor_search_deinit(struct descriptor_search *s)
{
	mem_free(s->found);
}
