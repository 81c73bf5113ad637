/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/client/draft.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/control/ioctl.h"

enum { ATTEMPTS_MAX = 100, PAUSE_MS = 50 };

/* The steps before the last one change nothing. So their errors are turned into
 * those that leave no doubt. */
static int without_doubt(int error)
{
	switch (error) {
	case ETIMEDOUT:
		return -EROFS;
	case EINTR:
		return -ENODATA;
	case ENOTCONN:
	case ECONNABORTED:
		return -ESHUTDOWN;
	default:
		return -error;
	}
}

/* Afterwards part->token is set. */
static int send_content(int fd, struct bytes content, struct raftfs_draft *part)
{
	size_t offset = 0;

	do {
		size_t size = MIN(content.size - offset, sizeof part->data);

		part->offset = (uint32_t)offset;
		part->size = (uint32_t)size;
		if (size > 0) {
			memcpy(part->data, content.data + offset, size);
		}
		if (ioctl(fd, RAFTFS_DRAFT, part) != 0) {
			return without_doubt(errno);
		}
		offset += size;
	} while (offset < content.size);
	return 0;
}

static bool may_repeat(int rc, unsigned attempts)
{
	if ((rc != -ENODATA && rc != -ENOBUFS) || attempts == ATTEMPTS_MAX) {
		return false;
	}
	(void)poll(nullptr, 0, PAUSE_MS);
	return true;
}

/* mknod(2) succeeds only if the directory is on another filesystem than the
 * handle. */
static int get_permit(const struct draft_target *t, const char *token)
{
	if (mknodat(t->directory, token, S_IFREG | t->mode, 0) == 0) {
		(void)unlinkat(t->directory, token, 0);
		return -EXDEV;
	}
	return errno == EINPROGRESS ? 0 : without_doubt(errno);
}

static int try_create(const struct draft_target *t, struct bytes content)
{
	struct raftfs_create create = {.size = (uint32_t)content.size,
				       .flags = t->flags};
	struct raftfs_draft part = {};
	int rc;

	if (strlen(t->name) >= sizeof create.name) {
		return -ENAMETOOLONG;
	}
	memcpy(create.name, t->name, strlen(t->name));
	rc = send_content(t->handle, content, &part);
	if (rc == 0) {
		rc = get_permit(t, part.token);
	}
	if (rc == 0 && ioctl(t->handle, RAFTFS_CREATE, &create) != 0) {
		rc = -errno;
	}
	return rc;
}

int draft_create(const struct draft_target *t, struct bytes content)
{
	unsigned attempts = 0;
	int rc;

	do {
		rc = try_create(t, content);
	} while (may_repeat(rc, ++attempts));
	return rc;
}

int draft_replace(int fd, uint64_t version, struct bytes content)
{
	struct raftfs_replace replace = {.version = version,
					 .size = (uint32_t)content.size};
	struct raftfs_draft part = {};
	unsigned attempts = 0;
	int rc;

	do {
		rc = send_content(fd, content, &part);
		if (rc == 0 && ioctl(fd, RAFTFS_REPLACE, &replace) != 0) {
			rc = -errno;
		}
	} while (may_repeat(rc, ++attempts));
	return rc;
}

bool draft_is_in_doubt(int rc)
{
	return rc == -ETIMEDOUT || rc == -EINTR || rc == -ENOTCONN ||
	       rc == -ECONNABORTED;
}
