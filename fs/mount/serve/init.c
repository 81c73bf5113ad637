/* SPDX-License-Identifier: Apache-2.0 */
/* Completes the reply to INIT, because libfuse 3.14 does not set these fields:
 *
 * PARALLEL_DIROPS allows lookups and listings in one directory at the same
 * time. libfuse asks for it, but omits it from the reply.
 *
 * DIRECT_IO_ALLOW_MMAP allows shared memory maps of files that are otherwise
 * read without the page cache. libfuse does not know it. Kernels before 6.6 do
 * not know it either, and refuse such maps with ENODEV.
 *
 * MAX_PAGES is how many pages a writev(2) of LIMIT_WRITE_BYTES may touch. A
 * request cannot have more pages; the rest becomes a second request, and the
 * write is no longer atomic. libfuse asks for 256, which is enough only if the
 * memory begins at the start of a page. Kernels before 6.13 allow no more, and
 * later ones allow what fs.fuse.max_pages_limit says.
 *
 * The reply is the first thing that is written to the device. It has a header
 * and a body, `struct fuse_init_out` of linux/fuse.h, where the flags are
 * added. */
#include "fs/mount/serve/init.h"
#include "fs/mount/request/request.h"

#include <errno.h>
#include <limits.h>
#include <linux/fuse.h>
#include <poll.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum {
	INIT_BODY_BYTES = 64,	/* since protocol 7.23 */
	INIT_FLAGS_OFFSET = 12, /* u32, in the byte order of the host */
	INIT_PARALLEL_DIROPS = 1 << 18,
	INIT_EXT = 1 << 30,	    /* flags2 is valid */
	INIT_MAX_PAGES_OFFSET = 28, /* u16; valid with the flag MAX_PAGES */
	INIT_MAX_PAGES = LIMIT_WRITE_BYTES / 4096 + 2 * IOV_MAX,
	INIT_FLAGS2_OFFSET = 32,
	INIT_DIRECT_IO_ALLOW_MMAP = 1 << 4, /* bit 36 of all */
	MINOR_OF_LINUX_6_16 = 44,	    /* of the protocol */
};

/* libfuse does not pass flags2 on. It is valid if INIT_EXT is set. */
static bool offers_direct_io_maps(void)
{
	const uint32_t *request = request_arguments();

	return (request[INIT_FLAGS_OFFSET / sizeof *request] & INIT_EXT) &&
	       (request[INIT_FLAGS_OFFSET / sizeof *request + 1] &
		INIT_DIRECT_IO_ALLOW_MMAP);
}

void init_negotiate(void *context, struct fuse_conn_info *conn)
{
	struct mount *m = context;

	/* Why these capabilities are off, or on:
	 * - ATOMIC_O_TRUNC: the kernel would consider the file empty from the
	 *   open on, for every reader on this node (truncate_order.h).
	 * - WRITEBACK_CACHE: the kernel's own sizes and dirty pages are useless
	 *   when other nodes write.
	 * - READDIRPLUS_AUTO: the daemon decides which listings bring
	 *   attributes (reply_cache.c).
	 * - HANDLE_KILLPRIV: the kernel has to clear setuid and setgid bits.
	 * - POSIX_ACL and DONT_MASK are on: the kernel enforces ACLs, and
	 *   leaves the umask to the tree, which knows the default ACL.
	 * - EXPORT_SUPPORT is on: file handles outlive the kernel's inodes.
	 * - ASYNC_DIO is on, because without it, an io_uring read of a short
	 *   file returns the content again and again until the buffer is
	 *   full. */
	conn->want &=
		~(unsigned)(FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_WRITEBACK_CACHE |
			    FUSE_CAP_READDIRPLUS_AUTO |
			    FUSE_CAP_HANDLE_KILLPRIV | FUSE_CAP_SPLICE_READ |
			    FUSE_CAP_SPLICE_WRITE | FUSE_CAP_SPLICE_MOVE);
	conn->want |= conn->capable &
		      (FUSE_CAP_AUTO_INVAL_DATA | FUSE_CAP_ASYNC_DIO |
		       FUSE_CAP_PARALLEL_DIROPS | FUSE_CAP_POSIX_ACL |
		       FUSE_CAP_DONT_MASK | FUSE_CAP_POSIX_LOCKS |
		       FUSE_CAP_FLOCK_LOCKS | FUSE_CAP_EXPORT_SUPPORT);
	conn->max_write = LIMIT_WRITE_BYTES;
	conn->max_background = BACKGROUND_SLOTS;
	m->maps_direct_io = offers_direct_io_maps();
	m->close_locks_inode = conn->proto_minor < MINOR_OF_LINUX_6_16;
	m->wants_parallel_dirops =
		(conn->capable & FUSE_CAP_PARALLEL_DIROPS) != 0;
}

static ssize_t device_read(int fd, void *block, size_t size, void *context)
{
	struct mount *m = context;
	ssize_t count = read(fd, block,
			     size < TAKEOVER_STATE_INBOX_BYTES
				     ? size
				     : TAKEOVER_STATE_INBOX_BYTES);

	atomic_load_explicit(&m->answers, memory_order_acquire);
	return count;
}

static void add_flags(uint8_t *body, size_t offset, uint32_t more)
{
	uint32_t flags;

	memcpy(&flags, body + offset, sizeof flags);
	flags |= more;
	memcpy(body + offset, &flags, sizeof flags);
}

static void set_max_pages(uint8_t *body)
{
	const uint16_t max_pages = INIT_MAX_PAGES;

	memcpy(body + INIT_MAX_PAGES_OFFSET, &max_pages, sizeof max_pages);
}

/* The header of a notification has no number of a request. */
static bool is_reply(const struct iovec *parts)
{
	return ((const struct fuse_out_header *)parts[0].iov_base)->unique != 0;
}

/* When the mount has ended, a write fails with ENOENT, which libfuse expects.
 * Recent kernels refuse a notification with EINVAL instead.
 *
 * The thread that is answered may free the parts before the call returns, and a
 * sanitizer would look at them after writev(). So the system call is made
 * directly. */
static ssize_t write_parts(int fd, struct iovec *parts, int count)
{
	struct pollfd device = {.fd = fd};
	ssize_t size = syscall(SYS_writev, fd, parts, count);

	if (size < 0 && errno == EINVAL) {
		errno = poll(&device, 1, 0) > 0 ? ENOENT : EINVAL;
	}
	return size;
}

static ssize_t device_writev(int fd, struct iovec *parts, int count,
			     void *context)
{
	struct mount *m = context;

	if (mount_has_left(&m->common) && is_reply(parts)) {
		return 0;
	}
	if (!atomic_load_explicit(&m->init_answered, memory_order_relaxed) &&
	    is_reply(parts)) {
		atomic_store(&m->init_answered, true);
		if (count == 2 && parts[1].iov_len == INIT_BODY_BYTES) {
			uint8_t *body = parts[1].iov_base;

			add_flags(body, INIT_FLAGS_OFFSET,
				  (m->wants_parallel_dirops
					   ? (uint32_t)INIT_PARALLEL_DIROPS
					   : 0) |
					  INIT_EXT);
			add_flags(body, INIT_FLAGS2_OFFSET,
				  INIT_DIRECT_IO_ALLOW_MMAP);
			set_max_pages(body);
		}
	}
	atomic_fetch_add_explicit(&m->answers, 1, memory_order_release);
	return write_parts(fd, parts, count);
}

int init_attach_device(struct mount *m, int device)
{
	static const struct fuse_custom_io io = {.read = device_read,
						 .writev = device_writev};

	return fuse_session_custom_io(m->common.session, &io, device);
}
