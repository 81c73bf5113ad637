/* SPDX-License-Identifier: Apache-2.0 */
/* random_calls.c - makes the system calls of a step. Like them, the static
 * functions return -1 and set errno if they fail. */
#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <xxhash.h>

#include "tests/posix/random_container.h"
#include "tests/posix/random_maps.h"
#include "tests/posix/random_watches.h"

static unsigned features;
static int roots[MOUNTS];
static struct container containers[MOUNTS];
static int slots[SLOTS] = {-1, -1, -1, -1, -1, -1};
static uint8_t data[SIZE_BYTES_MAX];

/* A close frees flock and OFD locks only a moment after it has returned. They
 * are unlocked first, so that the next step has only one right outcome. */
static int close_slot(int slot)
{
	struct flock all = {.l_type = F_UNLCK};
	int fd = slots[slot];

	slots[slot] = -1;
	if (maps_close(slot) != 0 || flock(fd, LOCK_UN) != 0 ||
	    fcntl(fd, F_OFD_SETLK, &all) != 0) {
		return -1;
	}
	return close(fd);
}

uint64_t calls_start(char paths[MOUNTS][PATH_MAX], unsigned wanted)
{
	struct stat st;

	features = wanted;
	for (int i = 0; i < MOUNTS; i++) {
		roots[i] = open(paths[i], O_DIRECTORY);
		if (roots[i] < 0 || fstat(roots[i], &st) != 0) {
			err(2, "%s", paths[i]);
		}
		container_start(&containers[i], paths[i]);
	}
	if (features & FEATURE_WATCHES) {
		watches_start(roots);
	}
	return st.st_ino;
}

void calls_stop(void)
{
	for (int i = 0; i < SLOTS; i++) {
		(void)close_slot(i);
	}
	if (features & FEATURE_WATCHES) {
		watches_stop();
	}
	for (int i = 0; i < MOUNTS; i++) {
		container_stop(&containers[i]);
		close(roots[i]);
	}
}

/* The new file replaces that of the slot. The fsync makes the truncation of
 * O_TRUNC visible, which would wait for the first write (fs/mount/truncate/truncate_order.h). */
static int open_slot(int root, const char *path, const struct step *s)
{
	int fd = openat(root, path, O_RDWR | O_NOFOLLOW | s->flags, 0644);

	if (fd < 0 || (slots[s->slot] >= 0 && close_slot(s->slot) != 0)) {
		return -1;
	}
	slots[s->slot] = fd;
	return s->flags & O_TRUNC ? fsync(fd) : 0;
}

static int get_status(int fd, const char *path, struct outcome *o)
{
	struct stat st;

	if (fstatat(fd, path, &st, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) != 0) {
		return -1;
	}
	o->mode = st.st_mode;
	o->links = (long)st.st_nlink;
	o->size = S_ISREG(st.st_mode) ? st.st_size : 0;
	o->inode = S_ISDIR(st.st_mode) ? st.st_ino : 0;
	return 0;
}

static int make_directory(int root, const char *path, struct outcome *o)
{
	if (mkdirat(root, path, 0755) != 0 || get_status(root, path, o) != 0) {
		return -1;
	}
	return features & FEATURE_WATCHES ? watches_add(roots, path) : 0;
}

static long bit_of(const char *name)
{
	bool is_known = name[0] >= 'a' && name[0] < 'a' + NAMES && name[1] == 0;

	return 1L << (is_known ? name[0] - 'a' : NAMES);
}

static long list_directory(int root, const char *path)
{
	int fd = openat(root, path, O_DIRECTORY | O_NOFOLLOW);
	DIR *directory = fd >= 0 ? fdopendir(fd) : nullptr;
	long bits = 0;
	int error;

	if (directory == nullptr) {
		return -1;
	}
	errno = 0;
	for (const struct dirent *e; (e = readdir(directory)) != nullptr;) {
		bits += e->d_name[0] != '.' ? bit_of(e->d_name) : 0;
	}
	error = errno;
	closedir(directory);
	errno = error;
	return error == 0 ? bits : -1;
}

static long list_attributes(int fd)
{
	char names[256];
	long size = flistxattr(fd, names, sizeof names);
	long bits = 0;

	for (long i = 0; i < size; i += (long)strlen(names + i) + 1) {
		if (strncmp(names + i, "user.", 5) == 0) {
			bits += bit_of(names + i + 5);
		}
	}
	return size < 0 ? -1 : bits;
}

/* The kernel ends a copy at the size that it has cached for the source, without
 * asking the daemon. Like cp(1), this calls fstat first, which renews that. */
static long copy(int fd, const struct step *s)
{
	off_t from = s->offset, to = s->to_offset;
	struct stat st;

	if (fstat(fd, &st) != 0) {
		return -1;
	}
	return copy_file_range(fd, &from, slots[s->to_slot], &to,
			       (size_t)s->size, 0);
}

static long hashed(long size, struct outcome *o)
{
	o->hash = size > 0 ? XXH3_64bits(data, (size_t)size) : 0;
	return size;
}

static int lock(int fd, const struct step *s, struct outcome *o)
{
	static const int flock_types[] = {LOCK_UN, LOCK_SH, LOCK_EX};
	static const short types[] = {F_UNLCK, F_RDLCK, F_WRLCK};
	struct flock range = {.l_type = types[s->type],
			      .l_start = s->offset,
			      .l_len = s->size};
	bool is_ofd = s->kind == KIND_OFD;

	if (s->kind == KIND_FLOCK) {
		return flock(fd, flock_types[s->type] | LOCK_NB);
	}
	if (s->call == CALL_LOCK) {
		return fcntl(fd, is_ofd ? F_OFD_SETLK : F_SETLK, &range);
	}
	if (fcntl(fd, is_ofd ? F_OFD_GETLK : F_GETLK, &range) != 0) {
		return -1;
	}
	if (range.l_type != F_UNLCK) {
		o->mode =
			range.l_type == F_RDLCK ? TYPE_SHARED : TYPE_EXCLUSIVE;
		o->offset = range.l_start;
		o->size = range.l_len;
	}
	return 0;
}

static void path_of(const struct step *s, char path[PATH_MAX])
{
	if (s->origin == ORIGIN_ROOT) {
		strcpy(path, s->path);
	} else {
		container_path(&containers[s->slot % MOUNTS], s, path);
	}
	if (s->call == CALL_PARENT) {
		strcat(path, "/..");
	}
}

static long call_with_path(const struct step *s, struct outcome *o)
{
	int root = roots[s->slot % MOUNTS];
	char path[PATH_MAX];

	path_of(s, path);
	switch (s->call) {
	case CALL_OPEN:
		return open_slot(root, path, s);
	case CALL_MKDIR:
		return make_directory(root, path, o);
	case CALL_SYMLINK:
		return symlinkat("nowhere", root, path);
	case CALL_LINK:
		return linkat(root, path, root, s->to_path, 0);
	case CALL_UNLINK:
		return unlinkat(root, path, 0);
	case CALL_RMDIR:
		return unlinkat(root, path, AT_REMOVEDIR);
	case CALL_RENAME:
		return renameat2(root, s->path, root, s->to_path,
				 (unsigned)s->flags);
	case CALL_LSTAT:
	case CALL_PARENT:
		return get_status(root, path, o);
	default:
		return list_directory(root, path);
	}
}

static long call_with_descriptor(int fd, const struct step *s,
				 struct outcome *o)
{
	static const char *const names[NAMES] = {"user.a", "user.b", "user.c"};
	off_t from = s->offset;
	size_t size = (size_t)s->size;

	step_data(s, data);
	switch (s->call) {
	case CALL_CLOSE:
		return close_slot(s->slot);
	case CALL_FSTAT:
		return get_status(fd, "", o);
	case CALL_CHMOD:
		return fchmod(fd, (mode_t)s->flags);
	case CALL_READ:
		return hashed(pread(fd, data, size, from), o);
	case CALL_WRITE:
		return pwrite(fd, data, size, from);
	case CALL_APPEND:
		return pwritev2(fd, &(struct iovec){data, size}, 1, from,
				RWF_APPEND);
	case CALL_TRUNCATE:
		return ftruncate(fd, s->size);
	case CALL_FALLOCATE:
		return fallocate(fd, s->flags, from, s->size);
	case CALL_COPY:
		return copy(fd, s);
	case CALL_SETXATTR:
		return fsetxattr(fd, names[s->name], data, size, s->flags);
	case CALL_GETXATTR:
		return hashed(fgetxattr(fd, names[s->name], data,
					VALUE_BYTES_MAX),
			      o);
	case CALL_LISTXATTR:
		return list_attributes(fd);
	case CALL_REMOVEXATTR:
		return fremovexattr(fd, names[s->name]);
	default:
		return lock(fd, s, o);
	}
}

static long call(const struct step *s, struct outcome *o)
{
	if (maps_make_way(slots, s) != 0) {
		return -1;
	}
	if (s->call < CALL_CHDIR) {
		return call_with_path(s, o);
	}
	if (s->call < CALL_CLOSE) {
		return container_call(&containers[s->slot % MOUNTS], s, o);
	}
	if (s->call < CALL_STORE) {
		return call_with_descriptor(slots[s->slot], s, o);
	}
	return s->call == CALL_PAUSE ? 0 : maps_call(slots[s->slot], s, o);
}

struct outcome calls_apply(const struct step *s)
{
	struct outcome o = {};
	long rc = call(s, &o);

	o.result = rc < 0 ? -errno : rc;
	if (features & FEATURE_WATCHES) {
		watches_drain();
	}
	return o;
}
