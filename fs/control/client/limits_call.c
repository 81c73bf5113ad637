/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/client/limits_call.h"

#include <errno.h>
#include <stdio.h>
#include <sys/xattr.h>

#include "fs/control/tunnel.h"

/* A daemon of 1.0.0 has no tunnels, and asks for no proof. */
static void prove_writable_mount(int fd)
{
	char name[sizeof TUNNEL_XATTR + TUNNEL_TOKEN_BYTES];
	struct tunnel_token token;

	if (ioctl(fd, TUNNEL_OPEN, &token) == 0) {
		snprintf(name, sizeof name, TUNNEL_XATTR "%s", token.text);
		(void)fsetxattr(fd, name, "", 0, 0);
	}
}

int limits_call_set(int directory, const struct raftfs_limits *limits)
{
	prove_writable_mount(directory);
	return ioctl(directory, RAFTFS_LIMITS_SET, limits) == 0 ? 0 : -errno;
}
