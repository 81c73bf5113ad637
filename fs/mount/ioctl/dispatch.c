/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/ioctl/dispatch.h"

#include <errno.h>

#include "fs/mount/ioctl/directory_limits.h"
#include "fs/mount/ioctl/registered_file.h"
#include "fs/mount/ioctl/run.h"
#include "fs/mount/ioctl/whole_file.h"
#include "fs/mount/tunnel/tunnels.h"
#include "fs/mount/tunnel/visitors.h"
#include "fs/mount/virtual/status_files.h"

struct ioctl_row {
	unsigned command;
	ioctl_handler handler;
};

static const struct ioctl_row rows[] = {
	{RAFTFS_RUN_CHECK, ioctl_run_check},
	{RAFTFS_RUN_BEGIN, ioctl_run_begin},
	{RAFTFS_RUN_CONFIRM, ioctl_run_confirm},
	{RAFTFS_RUN_END, ioctl_run_end},
	{RAFTFS_FILE_VERSION, whole_file_version},
	{RAFTFS_DRAFT, whole_file_draft},
	{RAFTFS_REPLACE, whole_file_replace},
	{RAFTFS_CREATE, whole_file_create},
	{RAFTFS_REGISTER_WAIT, registered_file_wait},
	{RAFTFS_REGISTER_END, registered_file_end},
	{RAFTFS_RUN_ENROLL, ioctl_run_enroll},
	{RAFTFS_LIMITS_GET, directory_limits_get},
	{RAFTFS_LIMITS_SET, directory_limits_set},
	{TUNNEL_OPEN, visitors_open},
	{TUNNEL_PROVE, visitors_prove_handle},
	{TUNNEL_SEND, tunnels_send},
	{TUNNEL_RECEIVE, tunnels_receive},
	{TUNNEL_WAIT, tunnels_wait},
};

static ioctl_handler find_handler(unsigned command)
{
	for (size_t i = 0; i < COUNT_OF(rows); i++) {
		if (rows[i].command == command) {
			return rows[i].handler;
		}
	}
	return nullptr;
}

static void reply_info(fuse_req_t req)
{
	struct mount *m = mount_of(req);
	struct raftfs_info info = {.level = kv_level(m->kv),
				   .session_ms = m->config.session_ms,
				   .timeout_ms = m->config.timeout_ms};

	fuse_reply_ioctl(req, 0, &info, sizeof info);
}

/* As on NFS, there are no other ioctls, and so no flags for chattr(1). */
void ioctl_dispatch(fuse_req_t req, fuse_ino_t ino, unsigned command, void *,
		    struct fuse_file_info *fi, unsigned, const void *in,
		    size_t in_size, size_t)
{
	ioctl_handler handler = find_handler(command);
	struct request *r;

	if (command == RAFTFS_INFO) {
		reply_info(req);
	} else if (handler == nullptr) {
		fuse_reply_err(req, ENOTTY);
	} else if (status_files_owns(ino)) {
		fuse_reply_err(req, EPERM);
	} else if ((_IOC_DIR(command) & _IOC_WRITE) != 0 &&
		   in_size != _IOC_SIZE(command)) {
		fuse_reply_err(req, EINVAL);
	} else {
		r = request_new(req);
		r->ino = ino;
		r->fi = *fi;
		request_use_handle(r, fi);
		handler(r, in);
	}
}
