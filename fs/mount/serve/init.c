/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/serve/init.h"

#include <limits.h>
#include <linux/fuse.h>
#include <string.h>

#include "fs/mount/kernel/fuse_device.h"
#include "fs/mount/saved/kernel_request.h"

/* Versions of the protocol. Later features than those of 7.31 are negotiated by flags. */
constexpr uint32_t OWN_MINOR = 31;
constexpr uint32_t MINOR_OF_LINUX_6_16 = 44;

/* Why these features are off, or on:
 * - ATOMIC_O_TRUNC: the kernel would consider the file empty from the open on, for every reader on
 *   this node (truncate_order.h).
 * - WRITEBACK_CACHE: the kernel's own sizes and dirty pages are useless when other nodes write.
 * - READDIRPLUS_AUTO: the daemon decides which listings bring attributes (reply_cache.c).
 * - HANDLE_KILLPRIV: the kernel has to clear setuid and setgid bits.
 * - POSIX_ACL and DONT_MASK are on: the kernel enforces ACLs, and leaves the umask to the tree,
 *   which knows the default ACL.
 * - EXPORT_SUPPORT is on: file handles outlive the kernel's inodes.
 * - ASYNC_DIO is on, because without it, an io_uring read of a short file returns the content again
 *   and again until the buffer is full.
 * - PARALLEL_DIROPS is on: look-ups and listings in one directory may overlap. */
constexpr uint32_t FEATURES =
	FUSE_ASYNC_READ | FUSE_POSIX_LOCKS | FUSE_EXPORT_SUPPORT |
	FUSE_BIG_WRITES | FUSE_DONT_MASK | FUSE_FLOCK_LOCKS |
	FUSE_AUTO_INVAL_DATA | FUSE_DO_READDIRPLUS | FUSE_ASYNC_DIO |
	FUSE_PARALLEL_DIROPS | FUSE_POSIX_ACL | FUSE_MAX_PAGES | FUSE_INIT_EXT;

/* FUSE_DIRECT_IO_ALLOW_MMAP in flags2, which older headers lack. It allows shared memory maps of
 * files that are otherwise read without the page cache. Kernels before 6.6 refuse such maps with
 * ENODEV. */
constexpr uint32_t DIRECT_IO_MAPS = 1 << 4;

/* How many pages a writev(2) of LIMIT_WRITE_BYTES may touch. A request cannot have more pages; the
 * rest becomes a second request, and the write is no longer atomic. 256 are enough only if the
 * memory begins at the start of a page. Kernels before 6.13 allow no more, and later ones allow
 * what fs.fuse.max_pages_limit says. */
constexpr uint16_t REQUEST_PAGES_MAX = LIMIT_WRITE_BYTES / 4096 + 2 * IOV_MAX;

/* The kernel numbers its requests from 2 upwards, and never gets this far. */
constexpr uint64_t UNUSED_UNIQUE = UINT64_C(1) << 62;

/* Kernels before 5.17 send fewer fields. */
static struct fuse_init_in offer_of(struct bytes request)
{
	size_t size = request.size - sizeof(struct fuse_in_header);
	struct fuse_init_in offer = {};

	memcpy(&offer, request.data + sizeof(struct fuse_in_header),
	       size < sizeof offer ? size : sizeof offer);
	return offer;
}

/* libfuse refuses all requests until it has answered an INIT. It gets one that offers only what was
 * agreed, so that it turns on nothing else. The kernel ignores its reply, because of the number. */
static void tell_libfuse(struct fuse_session *session, uint32_t kernel_minor,
			 const struct fuse_init_out *agreed)
{
	struct {
		struct fuse_in_header header;
		struct fuse_init_in offer;
	} request = {
		{.len = sizeof request,
		 .opcode = FUSE_INIT,
		 .unique = UNUSED_UNIQUE},
		{.major = agreed->major,
		 .minor = kernel_minor,
		 .max_readahead = agreed->max_readahead,
		 .flags = agreed->flags,
		 .flags2 = agreed->flags2},
	};
	struct fuse_buf buf = {.mem = &request, .size = sizeof request};

	fuse_session_process_buf(session, &buf);
}

/* The reply comes last, because other threads get requests as soon as the kernel has it. */
int init_answer(struct mount *m, struct bytes request)
{
	struct fuse_init_in offer = offer_of(request);
	struct fuse_init_out agreed = {
		.major = FUSE_KERNEL_VERSION,
		.minor = OWN_MINOR,
		.max_readahead = offer.max_readahead,
		.flags = offer.flags & FEATURES,
		.flags2 = offer.flags2 & DIRECT_IO_MAPS,
		.max_background = BACKGROUND_SLOTS,
		.congestion_threshold = BACKGROUND_SLOTS * 3 / 4,
		.max_write = LIMIT_WRITE_BYTES,
		.max_pages = REQUEST_PAGES_MAX,
		.time_gran = 1,
	};

	m->maps_direct_io = (agreed.flags2 & DIRECT_IO_MAPS) != 0;
	m->close_locks_inode = offer.minor < MINOR_OF_LINUX_6_16;
	tell_libfuse(m->common.session, offer.minor, &agreed);
	return fuse_device_reply(m->common.device,
				 kernel_request_header(request).unique,
				 bytes_of(&agreed, sizeof agreed));
}
