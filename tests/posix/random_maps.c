/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/posix/random_maps.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

enum { RANGES_MAX = 8 };

struct range {
	long first, end;
};

static struct map {
	bool is_open;
	int fd;
	uint64_t inode;
	uint8_t *bytes; /* nullptr: not mapped at the moment */
	int locked_count;
	struct range locked[RANGES_MAX];
} maps[SLOTS];

static sigjmp_buf after_sigbus;

/* This sends no request, which would renew what the kernel has cached. */
static uint64_t inode_of(int fd)
{
	struct statx st;
	int rc = statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO,
		       &st);

	return rc == 0 ? st.stx_ino : 0;
}

/* --- Locks ---------------------------------------------------------------- */

static int unlock(struct map *m)
{
	if (m->locked_count == 0) {
		return 0;
	}
	m->locked_count = 0;
	return fcntl(m->fd, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK});
}

static int lock(struct map *m, const struct step *s)
{
	struct flock range = {.l_type =
				      s->call == CALL_LOAD ? F_RDLCK : F_WRLCK,
			      .l_start = s->offset,
			      .l_len = s->size};

	if ((m->locked_count == RANGES_MAX && unlock(m) != 0) ||
	    fcntl(m->fd, F_OFD_SETLK, &range) != 0) {
		return -1;
	}
	m->locked[m->locked_count++] =
		(struct range){s->offset, s->offset + s->size};
	return 0;
}

static bool has_locked(const struct map *m, struct range r)
{
	for (int i = 0; i < m->locked_count; i++) {
		if (m->locked[i].first < r.end && r.first < m->locked[i].end) {
			return true;
		}
	}
	return false;
}

/* Unlock the maps that have locked a part of the range. fd -1: of any file. */
static int free_range(int fd, struct range r, const struct map *spared)
{
	for (struct map *m = maps; m < maps + SLOTS; m++) {
		if (m != spared && has_locked(m, r) &&
		    (fd < 0 || inode_of(fd) == m->inode) && unlock(m) != 0) {
			return -1;
		}
	}
	return 0;
}

int maps_make_way(const int slots[SLOTS], const struct step *s)
{
	struct range r = {s->offset, s->offset + s->size};
	struct range to = {s->to_offset, s->to_offset + s->size};
	int fd = slots[s->slot];

	if (s->call == CALL_OPEN && (s->flags & O_TRUNC)) {
		return free_range(-1, (struct range){0, LONG_MAX}, nullptr);
	}
	switch (fd < 0 ? CALL_COUNT : s->call) {
	case CALL_TRUNCATE:
		return free_range(fd, (struct range){s->size, LONG_MAX},
				  nullptr);
	case CALL_LOCK:
	case CALL_GETLK:
		r.end = s->size == 0 ? LONG_MAX : r.end;
		return s->kind == KIND_FLOCK ? 0 : free_range(fd, r, nullptr);
	case CALL_COPY:
		return free_range(fd, r, nullptr) != 0
			       ? -1
			       : free_range(slots[s->to_slot], to, nullptr);
	case CALL_READ:
	case CALL_WRITE:
	case CALL_FALLOCATE:
		return free_range(fd, r, nullptr);
	case CALL_STORE:
	case CALL_LOAD:
	case CALL_LOCKED_WRITE:
		return free_range(fd, r, &maps[s->slot]);
	default:
		return 0;
	}
}

/* --- Maps ----------------------------------------------------------------- */

static int open_map(struct map *m, int fd)
{
	char path[sizeof "/proc/self/fd/-2147483648"];

	if (!m->is_open) {
		snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
		m->fd = open(path, O_RDWR);
		m->is_open = m->fd >= 0;
		m->inode = inode_of(fd);
	}
	if (m->is_open && m->bytes == nullptr) {
		void *bytes =
			mmap(nullptr, SIZE_BYTES_MAX, PROT_READ | PROT_WRITE,
			     MAP_SHARED, m->fd, 0);

		m->bytes = bytes == MAP_FAILED ? nullptr : bytes;
	}
	return m->bytes != nullptr ? 0 : -1;
}

static int unmap(struct map *m)
{
	uint8_t *bytes = m->bytes;

	m->bytes = nullptr;
	return bytes != nullptr ? munmap(bytes, SIZE_BYTES_MAX) : 0;
}

int maps_close(int slot)
{
	struct map *m = &maps[slot];

	if (!m->is_open) {
		return 0;
	}
	m->is_open = false;
	return unmap(m) != 0 || unlock(m) != 0 ? -1 : close(m->fd);
}

static void on_sigbus(int)
{
	siglongjmp(after_sigbus, 1);
}

static long copy_bytes(uint8_t *to, const uint8_t *from, long size)
{
	sigaction(SIGBUS, &(struct sigaction){.sa_handler = on_sigbus},
		  nullptr);
	if (sigsetjmp(after_sigbus, 1) != 0) {
		errno = EFAULT;
		return -1;
	}
	memcpy(to, from, (size_t)size);
	return size;
}

static int check_size(int fd, long size)
{
	struct stat st;

	if (fstat(fd, &st) != 0) {
		return -1;
	}
	errno = ENXIO;
	return st.st_size >= size ? 0 : -1;
}

static long use_bytes(struct map *m, const struct step *s, struct outcome *o)
{
	static uint8_t data[SIZE_BYTES_MAX];

	if ((s->call != CALL_LOCKED_WRITE &&
	     check_size(m->fd, s->offset + s->size) != 0) ||
	    lock(m, s) != 0) {
		return -1;
	}
	if (s->call == CALL_LOAD) {
		long size = copy_bytes(data, m->bytes + s->offset, s->size);

		o->hash = size > 0 ? XXH3_64bits(data, (size_t)size) : 0;
		return size;
	}
	step_data(s, data);
	return s->call == CALL_STORE
		       ? copy_bytes(m->bytes + s->offset, data, s->size)
		       : pwrite(m->fd, data, (size_t)s->size, s->offset);
}

long maps_call(int fd, const struct step *s, struct outcome *o)
{
	struct map *m = &maps[s->slot];

	if (fd < 0) {
		errno = EBADF;
		return -1;
	}
	if (open_map(m, fd) != 0) {
		return -1;
	}
	switch (s->call) {
	case CALL_MSYNC:
		return msync(m->bytes, SIZE_BYTES_MAX, MS_SYNC);
	case CALL_MUNMAP:
		return unmap(m);
	case CALL_UNLOCK_MAP:
		return unlock(m);
	default:
		return use_bytes(m, s, o);
	}
}
