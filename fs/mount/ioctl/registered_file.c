/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/ioctl/registered_file.h"

#include <errno.h>

#include "fs/mount/ioctl/dispatch.h"
#include "fs/mount/request/caller_fence.h"
#include "fs/status/local/holdings.h"
#include "fs/tree/ops/registration.h"

/* How long a refused registration expects that the registrant of the name has just
 * closed its handle. The kernel sends RELEASEDIR after the process has exited. */
enum { UNREGISTER_MS = 200 };

static void reply(struct request *r, int error)
{
	if (error == 0) {
		request_reply_ioctl(r, nullptr, 0);
	} else {
		request_reply_error(r, error);
	}
}

static bool has_time(const struct request *r)
{
	return clock_ms() < r->arrived_ms + r->mount->config.timeout_ms;
}

/* --- The registrar -------------------------------------------------------- */

static void tick_run(struct work *work)
{
	struct mount *m = CONTAINER_OF(work, struct mount, registrar_work);

	registrar_tick(m->registrar);
	mount_done(&m->common);
}

static void on_wake(void *context)
{
	struct mount *m = context;

	mount_busy(&m->common);
	workers_submit_later(&m->common.workers, &m->registrar_work);
}

static bool is_open(void *context, uint64_t handle)
{
	return handles_get(&((struct mount *)context)->handles, handle) !=
	       nullptr;
}

void registered_file_start(struct mount *m)
{
	struct registrar_config config = {.kv = m->kv,
					  .timeout_ms = m->config.timeout_ms,
					  .node = m->common.node_name,
					  .wake = on_wake,
					  .is_open = is_open,
					  .context = m};

	m->registrar_work.run = tick_run;
	m->registrar = registrar_new(&config);
	registrar_start(m->registrar);
}

/* --- RAFTFS_CREATE -------------------------------------------------------- */

static void create_applied(struct request *r, int error);

/* A service that is restarted at once must not meet its own old file. If this node
 * is removing that, the name is not busy, however long it takes. */
static void linger_run(struct work *work)
{
	struct request *r = CONTAINER_OF(work, struct request, work);
	struct mount *m = r->mount;
	struct fs_attr attr;
	int rc = fs_lookup(kv_newest(m->kv), r->op.dir, r->op.name, &attr);
	bool is_gone = rc != 0 || !attr.is_registered;
	bool is_going =
		is_gone || registrar_is_removing(m->registrar, attr.ino);

	if (atomic_load(&m->common.stopping)) {
		reply(r, ENOTCONN);
	} else if (!has_time(r)) {
		reply(r, is_going ? EROFS : EBUSY);
	} else if (is_gone) {
		request_propose(r, &r->op, create_applied);
	} else if (is_going || clock_ms() < r->refused_ms + UNREGISTER_MS) {
		workers_submit_later(&m->common.workers, work);
	} else {
		reply(r, EBUSY);
	}
}

static void create_applied(struct request *r, int error)
{
	if (error != EBUSY) {
		reply(r, error);
		return;
	}
	r->refused_ms = clock_ms();
	r->work.run = linger_run;
	workers_submit(&r->mount->common.workers, &r->work);
}

void registered_file_create(struct request *r)
{
	if (!r->handle->is_dir) {
		reply(r, ENOTDIR);
		return;
	}
	r->op.kind = FS_OP_REGISTER;
	r->op.flags = 0;
	r->op.holder = r->handle->id;
	request_propose(r, &r->op, create_applied);
}

/* --- RAFTFS_REGISTER_WAIT ------------------------------------------------- */

static void on_interrupt(fuse_req_t req, void *context)
{
	registrar_interrupt(mount_of(req)->registrar, context);
}

static void wait_done(struct registrar_wait *wait)
{
	struct request *r = CONTAINER_OF(wait, struct request, registration);

	fuse_req_interrupt_func(r->req, nullptr, nullptr);
	holding_release(HOLDING_LOCK_WAITS, fuse_req_ctx(r->req)->uid, 1);
	reply(r, wait->error);
}

/* A wait takes a place in the takeover state, as one for a lock does. */
void registered_file_wait(struct request *r, const void *)
{
	if (!holding_take(HOLDING_LOCK_WAITS, fuse_req_ctx(r->req)->uid, 1)) {
		reply(r, ENOLCK);
		return;
	}
	r->began_ns = 0; /* its wait does not count as latency */
	pending_forget_replays(&r->pending);
	r->registration.handle = r->handle->id;
	r->registration.done = wait_done;
	fuse_req_interrupt_func(r->req, on_interrupt, &r->registration);
	registrar_wait(r->mount->registrar, &r->registration);
}

/* --- RAFTFS_REGISTER_END -------------------------------------------------- */

/* EAGAIN: the state had changed since the operation was made from it. */
static void end_applied(struct request *r, int error)
{
	if (error == EAGAIN && has_time(r)) {
		registered_file_end(r, nullptr);
	} else {
		reply(r, error);
	}
}

/* It is proposed even if this node knows of no registration, because a RAFTFS_CREATE
 * with an unknown outcome may have made one. */
void registered_file_end(struct request *r, const void *)
{
	struct kv *kv = r->mount->kv;
	struct fs_registration found;
	int rc = fs_registration_get(kv_newest(kv), kv_session(kv),
				     r->handle->id, &found);
	struct fs_op op = fs_registration_end(&found);

	if (rc != 0 && rc != -ENOENT) {
		reply(r, -rc);
		return;
	}
	r->proposal.bypasses_kernel = true;
	caller_fence_waive(r);
	request_propose(r, &op, end_applied);
}
