/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/refresh.h"

#include <errno.h>
#include <linux/fuse.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/log.h"

static void check(struct mount *m, uint64_t ino, int rc)
{
	if (rc != 0 && rc != -ENOENT && !atomic_load(&m->stopping)) {
		/* ENOENT: the kernel has forgotten it. */
		log_debug("telling the kernel of a change failed ino=%llu "
			  "error=%s",
			  (unsigned long long)ino, strerror(-rc));
	}
}

/* Raise the size that the kernel caches, by a STORE of the last byte.
 *
 * The byte itself must not arrive: it would overwrite what a program has just
 * put there through a shared memory map. So its address is NULL. The kernel
 * raises the size first, and then fails with EFAULT (fuse_notify_store() in
 * Linux; tests/cluster/ways.sh fails otherwise). libfuse would print that
 * error, so the message is written here. The empty page that the kernel has
 * made is dropped at once (handle.h, H4). */
static void grow(struct mount *m, uint64_t ino, uint64_t size)
{
	struct fuse_notify_store_out store = {
		.nodeid = ino, .offset = size - 1, .size = 1};
	struct fuse_out_header header = {.len = sizeof header + sizeof store +
						1,
					 .error = FUSE_NOTIFY_STORE};
	struct iovec parts[] = {
		{&header, sizeof header}, {&store, sizeof store}, {NULL, 1}};
	int fd = fuse_session_fd(m->session);

	if (syscall(SYS_writev, fd, parts, COUNT_OF(parts)) < 0 &&
	    errno != EFAULT) {
		check(m, ino, -errno);
	}
	check(m, ino,
	      fuse_lowlevel_notify_inval_inode(m->session, ino,
					       (off_t)store.offset, 1));
}

void refresh_inode(struct mount *m, uint64_t ino, uint64_t version)
{
	struct fs_attr attr;
	uint64_t fills;

	if (handles_dropping(&m->handles, ino, &fills)) {
		check(m, ino,
		      fuse_lowlevel_notify_inval_inode(m->session, ino, 0, 0));
	}
	if (fs_getattr(kv_newest(m->kv), ino, &attr) == 0 &&
	    S_ISREG(attr.mode) &&
	    handles_must_grow(&m->handles, ino, attr.size)) {
		grow(m, ino, attr.size);
	}
	handles_dropped(&m->handles, ino, version, fills, kv_now_ms());
}
