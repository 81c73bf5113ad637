/* SPDX-License-Identifier: Apache-2.0 */
/* ioctl.h - the ioctls of the mount, which raftfs-ioctl(2) describes.
 *
 * They are all that `raftfsctl run`, `register` and `update` need of the daemon,
 * so these commands work without the control socket. Other programs may use them
 * too. The numbers and the layouts therefore never change after a release, and
 * this file includes nothing of the project.
 *
 * An ioctl that changes something fails as write(2) does: EROFS means that it has
 * not happened for want of a quorum, and ETIMEDOUT that it may still happen.
 * Unused flags must be 0. */
#ifndef FS_CONTROL_IOCTL_H
#define FS_CONTROL_IOCTL_H

#include <stdint.h>
#include <sys/ioctl.h>

#define RAFTFS_IOCTL_TYPE 0xd7

/* Up to release 1.0.0, all but RAFTFS_INFO fail with EOPNOTSUPP below this level. */
enum { RAFTFS_IOCTL_LEVEL = 5 };

/* --- Any open file or directory ------------------------------------------- */

struct raftfs_info {
	uint32_t level;	     /* in force */
	uint32_t session_ms; /* --session-timeout of this node */
	uint32_t timeout_ms; /* --timeout of this node */
	uint32_t reserved;
};

/* It needs no quorum. */
#define RAFTFS_INFO _IOR(RAFTFS_IOCTL_TYPE, 0, struct raftfs_info)

/* --- Runs: an open lock file ---------------------------------------------- */

enum { RAFTFS_COMMAND_BYTES = 256, RAFTFS_DELAY_MS_MAX = 2 * 3600 * 1000 };

enum raftfs_run_flags {
	/* RUN_CHECK: a lock that was granted to somebody else in the last few
	 * seconds counts as a run, because its owner is about to begin one. */
	RAFTFS_RUN_OR_GRANT = 1 << 0,
};

struct raftfs_run {
	uint64_t cooldown_ms; /* 0: none */
	uint64_t fence;	      /* set by RUN_BEGIN */
	uint32_t delay_ms;
	uint32_t flags;
	char command
		[RAFTFS_COMMAND_BYTES]; /* only displayed; ends with a NUL */
};

/* EALREADY: a run began less than cooldown_ms ago, by the leader's clock. */
#define RAFTFS_RUN_CHECK _IOW(RAFTFS_IOCTL_TYPE, 16, struct raftfs_run)
/* Begin a run under the exclusive flock(2) lock of this open file. Unless RUN_END
 * frees the lock, nobody gets it within delay_ms of the call. EALREADY: as above;
 * ENOLCK: the lock is not held; EIO: it was lost; ESTALE: the file is deleted. A
 * second call continues the run, with the same fence. */
#define RAFTFS_RUN_BEGIN _IOWR(RAFTFS_IOCTL_TYPE, 17, struct raftfs_run)
/* The same promise once more, from the time of this call. ETIMEDOUT: no leader has
 * confirmed it; EIO: the lock is not held any more; ENOLCK: it is, but no run has
 * begun; ESTALE: the file has no name any more. */
#define RAFTFS_RUN_CONFIRM _IO(RAFTFS_IOCTL_TYPE, 18)
/* Free the lock without a delay, even if it was lost. */
#define RAFTFS_RUN_END _IO(RAFTFS_IOCTL_TYPE, 19)

/* --- The fence of a run: an open lock file -------------------------------- */

/* The changes of the caller's descendants fail with EIO once the exclusive flock(2)
 * lock of this open file is lost, until RUN_END or the last close. ENOLCK, EIO,
 * ESTALE: as above; ESRCH: the daemon cannot recognize these processes; ELOOP: runs
 * are nested too deeply; EDQUOT: the user has too many enrollments. */
#define RAFTFS_RUN_ENROLL _IO(RAFTFS_IOCTL_TYPE, 20)

/* --- Whole files in one step ---------------------------------------------- */

enum {
	RAFTFS_DRAFT_PART_BYTES = 12288,
	RAFTFS_TOKEN_BYTES = 64,
	RAFTFS_NAME_BYTES = 256,
};

/* A part of the draft: content that waits in the daemon, for one open file. */
struct raftfs_draft {
	uint32_t offset; /* 0 begins a new draft */
	uint32_t size;
	/* Set: the name that mknod(2) must be given, to permit RAFTFS_CREATE in a
	 * directory. It ends with a NUL. */
	char token[RAFTFS_TOKEN_BYTES];
	uint8_t data[RAFTFS_DRAFT_PART_BYTES];
};

struct raftfs_replace {
	uint64_t version;
	uint32_t size; /* of the draft */
	uint32_t flags;
};

enum raftfs_create_flags {
	/* The file is removed when this open directory is closed, or when the
	 * node's session ends. */
	RAFTFS_CREATE_REGISTER = 1 << 0,
};

struct raftfs_create {
	uint32_t size; /* of the draft */
	uint32_t flags;
	char name[RAFTFS_NAME_BYTES]; /* ends with a NUL */
};

/* Get the version of a regular file, as a quorum confirms it. A directory
 * gives 0; look-ups that follow are current in both cases. */
#define RAFTFS_FILE_VERSION _IOR(RAFTFS_IOCTL_TYPE, 32, uint64_t)
/* ENODATA, from this and the next two: the daemon does not have the earlier parts
 * of the draft. Nothing has changed; send it again. */
#define RAFTFS_DRAFT _IOWR(RAFTFS_IOCTL_TYPE, 33, struct raftfs_draft)
/* Make the draft the content of this file, which is open for writing. ECANCELED:
 * it has another version, or no name; EAGAIN: it is about to be truncated. */
#define RAFTFS_REPLACE _IOW(RAFTFS_IOCTL_TYPE, 34, struct raftfs_replace)
/* Make a file of the draft, in the directory that was permitted. EEXIST: the name
 * exists. With RAFTFS_CREATE_REGISTER also EBUSY: it is a registered file;
 * EALREADY: this open directory has a registration; EDQUOT: there are too many. */
#define RAFTFS_CREATE _IOW(RAFTFS_IOCTL_TYPE, 35, struct raftfs_create)

/* --- Registered files: the open directory of RAFTFS_CREATE ---------------- */

/* Wait until the registered file no longer has its path. EINTR: a signal. */
#define RAFTFS_REGISTER_WAIT _IO(RAFTFS_IOCTL_TYPE, 48)
/* End the registration and remove its file, and return when that is committed. */
#define RAFTFS_REGISTER_END _IO(RAFTFS_IOCTL_TYPE, 49)

/* --- Limits on a directory: an open directory ----------------------------- */

/* Up to release 1.0.0, both fail with EOPNOTSUPP below this level. */
enum { RAFTFS_LIMITS_LEVEL = 6 };

/* All that is below the directory counts, but not the directory itself. */
struct raftfs_limits {
	uint64_t bytes_max;  /* 0: none; else from 4 KiB to 1 PiB */
	uint64_t inodes_max; /* 0: none; else up to 2^50 */
	uint64_t bytes_used;
	uint64_t inodes_used;
};

/* ENODATA: this directory has never had limits of its own. */
#define RAFTFS_LIMITS_GET _IOR(RAFTFS_IOCTL_TYPE, 64, struct raftfs_limits)
/* Set both limits; the other fields are ignored. ENOTEMPTY: they are the first ones
 * of a directory that is not empty; EXDEV: it is inside a limited directory; EINVAL:
 * it is the root, or a limit is out of range; EPERM: the caller is neither root nor
 * the user of the daemon, or lacks CAP_SYS_ADMIN and the directory has other limits
 * already. So root in a container cannot lift the limits of its volume. */
#define RAFTFS_LIMITS_SET _IOW(RAFTFS_IOCTL_TYPE, 65, struct raftfs_limits)

#endif
