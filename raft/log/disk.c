/* SPDX-License-Identifier: Apache-2.0 */
/* The real disk: a descriptor for the directory, and one for each open file.
 *
 * A failed sync is never tried again. The kernel may have dropped the pages
 * that it could not write, and a second sync would then report success. */
#include "raft/log/disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/descriptors.h"
#include "base/status.h"

struct directory {
	struct disk disk;
	int fd;
};

struct disk_file {
	int fd;
};

int disk_replace(struct disk *d, const char *name, const char *beside,
		 struct bytes data)
{
	struct disk_file *file;
	int rc = d->ops->remove(d, beside); /* left by an earlier crash */

	if (rc != 0 && rc != STATUS_NOT_FOUND) {
		return rc;
	}
	rc = d->ops->open(d, beside, true, &file);
	if (rc != 0) {
		return rc;
	}
	rc = d->ops->write(file, 0, data.data, data.size);
	if (rc == 0) {
		rc = d->ops->sync(file);
	}
	d->ops->close(file);
	if (rc == 0) {
		rc = d->ops->rename(d, beside, name);
	}
	return rc != 0 ? rc : d->ops->sync_directory(d);
}

int disk_read_file(struct disk *d, const char *name, uint8_t *data,
		   size_t capacity, size_t *size)
{
	struct disk_file *file;
	uint64_t whole;
	int rc = d->ops->open(d, name, false, &file);

	if (rc != 0) {
		return rc;
	}
	rc = d->ops->size(file, &whole);
	if (rc == 0 && whole > capacity) {
		rc = STATUS_CORRUPT;
	}
	if (rc == 0) {
		*size = (size_t)whole;
		rc = d->ops->read(file, 0, data, *size);
	}
	d->ops->close(file);
	return rc;
}

const char *disk_status_text(int rc)
{
	const char *text = rc == STATUS_IO ? strerrordesc_np(errno) : nullptr;

	return text != nullptr ? text : status_text(rc);
}

static int status_of(int result)
{
	return result < 0 ? status_of_errno(errno) : 0;
}

static int directory_fd(struct disk *d)
{
	return CONTAINER_OF(d, struct directory, disk)->fd;
}

static int open_with(struct disk *d, const char *name, int flags,
		     struct disk_file **file)
{
	int fd = openat(directory_fd(d), name, flags | O_CLOEXEC, 0600);

	if (fd < 0) {
		return status_of_errno(errno);
	}
	*file = mem_alloc(sizeof **file);
	(*file)->fd = fd;
	return 0;
}

static int file_open(struct disk *d, const char *name, bool create,
		     struct disk_file **file)
{
	return open_with(d, name, O_RDWR | (create ? O_CREAT | O_EXCL : 0),
			 file);
}

/* Many file systems accept O_DIRECT and then gain nothing by it, or do not keep
 * it coherent with reads through the page cache. So it is used only on those
 * that state its alignment, as ext4 and XFS do. */
static bool supports_direct(struct disk *d, const char *name)
{
	struct statx st;

	return statx(directory_fd(d), name, 0, STATX_DIOALIGN, &st) == 0 &&
	       (st.stx_mask & STATX_DIOALIGN) != 0 &&
	       st.stx_dio_offset_align != 0 &&
	       st.stx_dio_offset_align <= DISK_BLOCK_BYTES &&
	       st.stx_dio_mem_align <= DISK_BLOCK_BYTES;
}

static int file_open_direct(struct disk *d, const char *name,
			    struct disk_file **file)
{
	if (!supports_direct(d, name)) {
		errno = EINVAL;
		return STATUS_IO;
	}
	return open_with(d, name, O_WRONLY | O_DIRECT, file);
}

static void file_close(struct disk_file *file)
{
	if (file != nullptr) {
		(void)close(file->fd);
		mem_free(file);
	}
}

static int file_size(struct disk_file *file, uint64_t *size)
{
	struct stat st;

	if (fstat(file->fd, &st) < 0) {
		return status_of_errno(errno);
	}
	*size = (uint64_t)st.st_size;
	return 0;
}

static int file_read(struct disk_file *file, uint64_t at, void *data,
		     size_t size)
{
	uint8_t *to = data;

	while (size > 0) {
		ssize_t got = pread(file->fd, to, size, (off_t)at);

		if (got < 0 && errno == EINTR) {
			continue;
		}
		if (got < 0) {
			return status_of_errno(errno);
		}
		if (got == 0) {
			return STATUS_SHORT;
		}
		to += got;
		at += (uint64_t)got;
		size -= (size_t)got;
	}
	return 0;
}

static int file_write(struct disk_file *file, uint64_t at, const void *data,
		      size_t size)
{
	return descriptors_write(file->fd, bytes_of(data, size), (off_t)at)
		       ? 0
		       : status_of_errno(errno);
}

static void file_reread(struct disk_file *file)
{
	(void)posix_fadvise(file->fd, 0, 0, POSIX_FADV_DONTNEED);
}

/* After a failure, the cached pages may also be wrong about which of their
 * blocks have ever been written. The next write must not rely on them. */
static int file_sync(struct disk_file *file)
{
	int rc = status_of(fdatasync(file->fd));

	if (rc != 0) {
		file_reread(file); /* leaves errno as it is */
	}
	return rc;
}

static int file_rename(struct disk *d, const char *from, const char *to)
{
	return status_of(renameat(directory_fd(d), from, directory_fd(d), to));
}

static int file_remove(struct disk *d, const char *name)
{
	return status_of(unlinkat(directory_fd(d), name, 0));
}

static int directory_sync(struct disk *d)
{
	return status_of(fsync(directory_fd(d)));
}

static int directory_list(struct disk *d,
			  void (*visit)(void *context, const char *name),
			  void *context)
{
	int fd = openat(directory_fd(d), ".",
			O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const struct dirent *item;
	DIR *dir;
	int rc;

	if (fd < 0) {
		return status_of_errno(errno);
	}
	dir = fdopendir(fd);
	if (dir == nullptr) {
		rc = status_of_errno(errno);
		(void)close(fd);
		return rc;
	}
	for (errno = 0; (item = readdir(dir)) != nullptr; errno = 0) {
		if (item->d_name[0] != '.') {
			visit(context, item->d_name);
		}
	}
	rc = errno != 0 ? status_of_errno(errno) : 0;
	(void)closedir(dir);
	return rc;
}

static int file_allocate(struct disk *d, const char *name, uint64_t bytes)
{
	int fd = openat(directory_fd(d), name,
			O_RDWR | O_CLOEXEC | O_CREAT | O_EXCL, 0600);
	int rc;

	if (fd < 0) {
		return status_of_errno(errno);
	}
	errno = posix_fallocate(fd, 0, (off_t)bytes);
	rc = errno != 0 ? status_of_errno(errno) : 0;
	(void)close(fd);
	if (rc != 0) {
		(void)unlinkat(directory_fd(d), name, 0);
	}
	return rc;
}

static int directory_space(struct disk *d, uint64_t *free, uint64_t *total)
{
	struct statvfs st;

	if (fstatvfs(directory_fd(d), &st) < 0) {
		return status_of_errno(errno);
	}
	*free = (uint64_t)st.f_bavail * st.f_frsize;
	*total = (uint64_t)st.f_blocks * st.f_frsize;
	return 0;
}

static void directory_free(struct disk *d)
{
	struct directory *directory;

	if (d != nullptr) {
		directory = CONTAINER_OF(d, struct directory, disk);
		(void)close(directory->fd);
		mem_free(directory);
	}
}

int disk_system(const char *path, struct disk **disk)
{
	static const struct disk_ops ops = {
		.open = file_open,
		.open_direct = file_open_direct,
		.close = file_close,
		.size = file_size,
		.read = file_read,
		.write = file_write,
		.sync = file_sync,
		.reread = file_reread,
		.rename = file_rename,
		.remove = file_remove,
		.sync_directory = directory_sync,
		.list = directory_list,
		.allocate = file_allocate,
		.space = directory_space,
		.free = directory_free,
	};
	struct directory *directory;
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0) {
		return status_of_errno(errno);
	}
	directory = mem_alloc(sizeof *directory);
	*directory = (struct directory){.disk = {.ops = &ops}, .fd = fd};
	*disk = &directory->disk;
	return 0;
}
