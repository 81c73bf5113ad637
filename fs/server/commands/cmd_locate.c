/* SPDX-License-Identifier: Apache-2.0 */
/* The command locate, by which raftfsctl learns what a path would mean in the tree. The answer is
 * "INODE HAS_FIRST_NAME DEVICE". INODE is 0 if the tree lacks the path, and DEVICE is that of the
 * daemon's mount, or "-". */
#include <inttypes.h>
#include <string.h>

#include "fs/server/answer.h"
#include "fs/server/commands/table.h"

static enum call_progress start_locate(struct command_call *call)
{
	const char *mountpoint = call->env->config.mountpoint;
	const char *name = call->request.path + strspn(call->request.path, "/");
	struct kv_reader *r = call_open_view(call);
	struct mount_table_mount mount;
	struct fs_attr attr, first;
	bool exists = fs_resolve(r, call->request.path, &attr) == 0;
	bool has_first = exists || fs_lookup(r, FS_ROOT,
					     bytes_of(name, strcspn(name, "/")),
					     &first) == 0;
	bool is_mounted = mountpoint != nullptr &&
			  mount_table_at(mountpoint, &mount) && mount.is_own;

	buffer_printf(&call->out, "%" PRIu64 " %d %s", exists ? attr.ino : 0,
		      has_first, is_mounted ? mount.device : "-");
	return answer_done(call);
}

const struct server_command server_locate = {
	.name = "locate",
	.needs_path = true,
	.start = start_locate,
};
