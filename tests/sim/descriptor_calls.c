/* SPDX-License-Identifier: Apache-2.0 */
/* descriptor_calls.c - the system calls that read, write and sync the open
 * files of a simulated node, or use its listening socket. A call on a real
 * descriptor goes to the system. */
#include <errno.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "raft/node/options.h"
#include "tests/sim/files.h"
#include "tests/sim/system_call.h"

WRAP(int, close, int fd)
{
	struct descriptor *d = descriptor_of(fd);

	if (d == nullptr) {
		return __real_close(fd);
	}
	CHECK(d->node == task_current()->node);
	d->is_open = false;
	return 0;
}

WRAP(int, flock, int fd, int operation)
{
	struct descriptor *d = descriptor_of(fd);

	if (d == nullptr) {
		return __real_flock(fd, operation);
	}
	if (descriptor_is_locked(d)) {
		errno = EWOULDBLOCK;
		return -1;
	}
	d->has_lock = true;
	return 0;
}

WRAP(ssize_t, pread, int fd, void *data, size_t size, off_t offset)
{
	struct descriptor *d = descriptor_of(fd);
	const struct content *now;
	uint64_t at = (uint64_t)offset;
	uint64_t end;

	if (d == nullptr) {
		return __real_pread(fd, data, size, offset);
	}
	task_point();
	now = &d->vnode->inode->now;
	end = files_size(d->vnode);
	if (at >= end) {
		return 0;
	}
	size = MIN(size, end - at);
	memset(data, 0, size); /* where the file is only allocated */
	if (at < now->size) {
		memcpy(data, now->data + at, MIN(size, now->size - at));
	}
	return (ssize_t)size;
}

WRAP(ssize_t, read, int fd, void *data, size_t size)
{
	struct descriptor *d = descriptor_of(fd);
	ssize_t got;

	if (d == nullptr) {
		return __real_read(fd, data, size);
	}
	got = __wrap_pread(fd, data, size, (off_t)d->at);
	d->at += got > 0 ? (uint64_t)got : 0;
	return got;
}

static bool has_space(int node, const struct vnode *v, uint64_t end)
{
	uint64_t size = files_size(v);

	return end <= size || end - size <= disk_free(node);
}

WRAP(ssize_t, pwrite, int fd, const void *data, size_t size, off_t offset)
{
	struct descriptor *d = descriptor_of(fd);
	uint64_t at = (uint64_t)offset;
	struct call c;
	int error = 0;

	if (d == nullptr) {
		return __real_pwrite(fd, data, size, offset);
	}
	c = call_begin();
	if (sim.rates.write_ns > 0) {
		call_take_time(&c, sim.rates.write_ns);
	}
	if (d->is_direct &&
	    (at | size | (uintptr_t)data) % DIRECT_ALIGNMENT != 0) {
		error = EINVAL;
	} else if (!has_space(c.node, d->vnode, at + size)) {
		error = ENOSPC;
	} else {
		writes_add(d->vnode->inode, at, data, size);
		disk_queue(c.node, size);
		sim_trace(at ^ size << 32);
	}
	return call_end(c, error, (int)size);
}

WRAP(ssize_t, write, int fd, const void *data, size_t size)
{
	struct descriptor *d = descriptor_of(fd);
	ssize_t put;

	if (d == nullptr) {
		return __real_write(fd, data, size);
	}
	put = __wrap_pwrite(fd, data, size, (off_t)d->at);
	d->at += put > 0 ? (uint64_t)put : 0;
	return put;
}

static int sync_one(int fd)
{
	struct descriptor *d = descriptor_of(fd);
	struct call c = call_begin();
	int error = 0;

	call_take_time(&c, sim.rates.sync_ns);
	if (c.host->sync_fails > 0) {
		c.host->sync_fails--;
		c.host->lost_pages = true;
		c.host->may_end = true;
		mark_hit(MARK_SYNC_FAILS);
		report(SIM_EV_DISK, c.node, "a sync fails");
		if (d->vnode->inode != nullptr) {
			files_sync_failed(d->vnode, sim_draw(&sim.disk));
		}
		error = EIO;
	} else if (d->vnode->inode == nullptr) {
		files_sync_directory(c.host->files, d->vnode);
	} else {
		files_sync(d->vnode);
	}
	sim_trace(0x5359 + (uint64_t)error);
	return call_end(c, error, 0);
}

/* Allocates the whole range or nothing. */
WRAP(int, posix_fallocate, int fd, off_t offset, off_t bytes)
{
	struct descriptor *d = descriptor_of(fd);
	uint64_t end = (uint64_t)(offset + bytes);
	struct call c;
	int error = 0;

	CHECK(d != nullptr);
	c = call_begin();
	if (!has_space(c.node, d->vnode, end)) {
		error = ENOSPC;
	} else if (end > d->vnode->reserved) {
		d->vnode->reserved = end;
	}
	(void)call_end(c, 0, 0);
	return error;
}

static int space(struct statvfs *st)
{
	struct call c = call_begin();

	memset(st, 0, sizeof *st);
	st->f_frsize = 512;
	st->f_blocks = SIM_DISK_BYTES / 512;
	st->f_bavail = st->f_bfree = disk_free(c.node) / 512;
	return call_end(c, 0, 0);
}

WRAP(int, fstatvfs, int fd, struct statvfs *st)
{
	return descriptor_of(fd) != nullptr ? space(st)
					    : __real_fstatvfs(fd, st);
}

WRAP(int, statvfs, const char *path, struct statvfs *st)
{
	return path_is_simulated(path) ? space(st) : __real_statvfs(path, st);
}

/* This syncs only the directory, which is all that the callers need. */
WRAP(int, syncfs, int fd)
{
	return descriptor_of(fd) != nullptr ? sync_one(fd) : __real_syncfs(fd);
}

WRAP(int, fsync, int fd)
{
	return descriptor_of(fd) != nullptr ? sync_one(fd) : __real_fsync(fd);
}

WRAP(int, fdatasync, int fd)
{
	return descriptor_of(fd) != nullptr ? sync_one(fd)
					    : __real_fdatasync(fd);
}

struct addrinfo;
int __wrap_options_listen(const char *text, int *fd, struct buffer *problem,
			  const struct addrinfo *list);

/* The descriptor has no socket behind it, because stream.c needs none. */
int __wrap_options_listen(const char *, int *fd, struct buffer *,
			  const struct addrinfo *)
{
	struct call c = call_begin();

	*fd = descriptor_new(c.node, nullptr);
	return call_end(c, 0, 0);
}

WRAP(int, setsockopt, int fd, int level, int name, const void *value,
     socklen_t size)
{
	return fd >= FD_FIRST ? 0
			      : __real_setsockopt(fd, level, name, value, size);
}
