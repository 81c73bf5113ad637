/* SPDX-License-Identifier: Apache-2.0 */
/* drafts.h - content that waits in the daemon to become a whole file.
 *
 * An ioctl carries less than 16 KiB, so the content of one entry arrives in
 * parts. Each open file has at most one draft.
 *
 * The kernel checks no permission for an ioctl. To create a file, a program
 * therefore calls mknod(2) in the directory, with the draft's token as the name.
 * That request arrives only if the kernel would let the caller create a file
 * there. It creates nothing, but gives the draft a permit.
 *
 *   DR1  Only the user who began a draft can give it a permit, and only that
 *        user can use the permit.
 *   DR2  A permit is used once, and within LIMIT_PERMIT_MS. So it does not
 *        outlast the rights that the kernel has checked.
 *   DR3  Drafts count as HOLDING_DRAFT_BYTES (fs/status/local/holdings.h).
 *
 * Drafts are not in the takeover state. Functions return 0 or a positive errno.
 * ENODATA: there is no such draft. Any thread. */
#ifndef FS_MOUNT_HANDLE_DRAFTS_H
#define FS_MOUNT_HANDLE_DRAFTS_H

#include "base/bytes.h"
#include "base/check.h"
#include "fs/control/ioctl.h"

/* What the kernel has checked, and how the new file is to be made. */
struct draft_permit {
	uint64_t dir;
	uint32_t uid;
	uint32_t gid;
	uint32_t mode;
	uint32_t umask;
	uint64_t given_ms;
};

/* The open file and the user from which an ioctl comes. */
struct draft_caller {
	uint64_t handle;
	uint32_t uid;
};

struct drafts *drafts_new(void);
void drafts_free(struct drafts *d);

/* Append a part, and get the token. At offset 0 a new draft replaces the old one.
 * After an error there is no draft. ENODATA: it does not end at offset; EFBIG: it
 * would exceed LIMIT_WRITE_BYTES; ENOBUFS: DR3. */
[[nodiscard]] int drafts_add(struct drafts *d, struct draft_caller caller,
			     size_t offset, struct bytes part,
			     char token[RAFTFS_TOKEN_BYTES]);
void drafts_discard(struct drafts *d, uint64_t handle);

/* Does the name have the form of a token? */
bool drafts_is_token(const char *name);
[[nodiscard]] int drafts_permit(struct drafts *d, const char *token,
				const struct draft_permit *permit);

/* These two end the draft, whatever they return. If it has `size` bytes, they are
 * given to `content`, which must be empty. */
[[nodiscard]] int drafts_take(struct drafts *d, uint64_t handle, size_t size,
			      struct buffer *content);
/* EACCES: the caller has no permit. ENODATA: also if it has expired. */
[[nodiscard]] int drafts_take_permitted(struct drafts *d,
					struct draft_caller caller, size_t size,
					uint64_t now_ms, struct buffer *content,
					struct draft_permit *permit);

#endif
