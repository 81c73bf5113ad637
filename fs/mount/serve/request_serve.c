/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/serve/request_serve.h"

#include <errno.h>
#include <linux/fuse.h>

#include "fs/mount/inotify/inotify.h"
#include "fs/mount/kernel/copy_process.h"
#include "fs/mount/kernel/statx_request.h"
#include "fs/mount/maps/mapped_files.h"
#include "fs/mount/owners/foreign_rights.h"
#include "fs/mount/request/shares.h"
#include "fs/mount/saved/kernel_request.h"
#include "fs/mount/serve/directory_wait.h"
#include "fs/mount/serve/init.h"
#include "fs/mount/serve/refusal.h"
#include "fs/mount/serve/repair_wait.h"
#include "fs/status/local/mount_health.h"

/* Some other requests have no process ID because the kernel makes them by itself. */
static bool is_from_other_namespace(const struct fuse_in_header *in)
{
	return in->pid == 0 &&
	       (in->opcode == FUSE_LOOKUP || in->opcode == FUSE_OPEN);
}

static void admit(struct mount *m, const struct fuse_buf *buf,
		  struct pending pending)
{
	struct bytes request = bytes_of(buf->mem, buf->size);
	int error =
		shares_admit_open(request, &pending)
			? foreign_rights_judge(m->common.owners, m->kv, request)
			: EMFILE;

	if (error != 0) {
		request_refuse(m, pending, request, error);
	} else {
		mapped_files_on_request(m, request);
		request_run_handler(m, buf, pending);
	}
}

void request_serve(struct mount *m, const struct fuse_buf *buf,
		   struct pending pending)
{
	struct bytes request = bytes_of(buf->mem, buf->size);
	struct fuse_in_header *in = buf->mem;

	/* A page fault in a caller's memory has the fences and the patience of that caller. */
	in->pid = (uint32_t)copy_process_client((pid_t)in->pid);
	statx_request_convert(in);
	if (m->config.has_foreign_pids) {
		in->pid = 0;
	} else if (is_from_other_namespace(buf->mem)) {
		mount_health_note_hidden(MOUNT_HEALTH_OTHER_NAMESPACE);
	}
	if (kernel_request_header(request).opcode == FUSE_INIT) {
		(void)init_answer(m, request);
		pending_end(m->config.takeover_state, &pending);
	} else if (inotify_serve(m->inotify, request) ||
		   repair_wait_takes(m->repair_wait, request, &pending)) {
		pending_end(m->config.takeover_state, &pending);
	} else {
		directory_wait_serve(m, buf, pending, admit);
	}
}
