/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/database/berkeley.h"

#include <fcntl.h>
#include <inttypes.h>
#include <linux/fuse.h>

#include "base/log_limit.h"
#include "fs/mount/handle/handle_invariants.h"
#include "fs/mount/kernel/caller.h"

enum { FAILURE_SLOTS = 64, FAILURE_MS = 60000 };

/* It makes a look at the users of a file one step with joining or leaving them. It also protects
 * the failed joins. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct failure {
	pid_t caller;
	uint64_t until_ms;
} failures[FAILURE_SLOTS];

struct users {
	size_t count;
	bool is_leaving; /* the last one is clearing the bit */
	bool has_lost_stores;
};

static struct users users_of(struct handles *h, uint64_t ino)
{
	const struct open_inode *inode;
	const struct handle *handle;
	struct users users = {};

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != nullptr) {
		users.has_lost_stores = inode->has_lost_stores;
		LIST_FOREACH (handle, &inode->handles, inode_link) {
			if (handle->is_fence_source && handle->may_map) {
				users.count += !handle->is_leaving;
				users.is_leaving |= handle->is_leaving;
			}
		}
	}
	handles_unlock(h);
	return users;
}

/* An empty file is still on its way to its creator. */
static bool is_outdated(const struct fs_attr *attr, struct users users)
{
	return (attr->mode & S_ISVTX) && attr->size > 0 && users.count == 0 &&
	       !users.is_leaving;
}

static void propose_mode(struct request *r, uint32_t mode, request_next applied)
{
	r->proposal.bypasses_kernel = true;
	request_propose(r,
			&(struct fs_op){.kind = FS_OP_SETATTR,
					.ino = r->ino,
					.valid = FS_SET_MODE,
					.mode = mode},
			applied);
}

/* --- Joining and leaving -------------------------------------------------- */

void berkeley_mark_new(struct request *r)
{
	if ((r->fi.flags & O_ACCMODE) == O_RDWR &&
	    request_database_file(r) == DATABASE_BERKELEY_MEMORY) {
		r->op.mode |= S_ISVTX;
	}
}

static struct failure *failure_of(const struct request *r)
{
	return &failures[(uint32_t)request_caller(r->req) % FAILURE_SLOTS];
}

static void joined(struct request *r, int error)
{
	static struct log_limit limit;
	struct failure *failure = failure_of(r);
	pid_t caller = request_caller(r->req);

	pthread_mutex_lock(&lock);
	if (error != 0) {
		*failure = (struct failure){caller, clock_ms() + FAILURE_MS};
	} else if (failure->caller == caller) {
		*failure = (struct failure){};
	}
	pthread_mutex_unlock(&lock);
	if (error == EUCLEAN) {
		log_limit_warn(
			&limit, clock_ms(),
			"the shared memory of Berkeley DB is outdated, "
			"so it is refused; run db_recover: inode=%" PRIu64,
			r->ino);
	}
	if (error != 0 && r->call.error == 0) {
		locker_release(r->mount->locker, r->ino, r->pending.unique);
	}
	stages_resume(r, error);
}

/* The bit may be that of the last daemon for this very OPEN. A CREATE has used up its saved
 * result, so the kernel has to continue with an OPEN instead. */
void berkeley_join(struct request *r, int error)
{
	struct handles *h = &r->mount->handles;
	bool is_repeated =
		r->opcode == FUSE_OPEN &&
		pending_outcome(r->pending.record, 0) != KV_NOT_APPLIED;
	bool may_map = r->handle->may_map;
	struct fs_attr attr = {};
	struct users users;

	pthread_mutex_lock(&lock);
	users = users_of(h, r->ino);
	if (error == 0) {
		error = -fs_getattr(kv_newest(r->mount->kv), r->ino, &attr);
	}
	if (error == 0 && may_map && !is_repeated &&
	    is_outdated(&attr, users)) {
		error = EUCLEAN;
	}
	if (error == 0 && !users.is_leaving) {
		handle_make_fence_source(h, r->handle);
	}
	pthread_mutex_unlock(&lock);
	if (error == 0 && users.is_leaving) {
		request_pause(r, berkeley_join);
	} else if (error != 0 || !may_map || (attr.mode & S_ISVTX)) {
		joined(r, error);
	} else if (r->opcode == FUSE_CREATE) {
		joined(r, ESTALE);
	} else {
		propose_mode(r, attr.mode | S_ISVTX, joined);
	}
}

/* Each write-back holds a handle, so all have ended before the last RELEASE. That has no caller,
 * so its change is judged like one more write-back: it fails if the lock of the handle is lost. */
bool berkeley_leave(fuse_req_t req, struct handle *handle, request_next cleared)
{
	struct mount *m = mount_of(req);
	struct fs_attr attr;
	struct users users;
	struct request *r;

	if (handle->kind != DATABASE_BERKELEY_MEMORY || !handle->may_map) {
		return false;
	}
	pthread_mutex_lock(&lock);
	handle->is_leaving = true;
	users = users_of(&m->handles, handle->inode->ino);
	pthread_mutex_unlock(&lock);
	if (users.count > 0 || users.has_lost_stores ||
	    fs_getattr(kv_newest(m->kv), handle->inode->ino, &attr) != 0 ||
	    attr.nlink == 0 || (attr.mode & S_ISVTX) == 0) {
		return false;
	}
	r = request_new(req);
	r->ino = attr.ino;
	r->handle = handle;
	r->fi.writepage = true;
	r->write_back.doubts = page_copies_doubts(m->copies, r->ino);
	propose_mode(r, attr.mode & ~(uint32_t)S_ISVTX, cleared);
	return true;
}

/* --- Databases ------------------------------------------------------------ */

static bool is_database(const struct request *r)
{
	struct kv_view *view = kv_view_open(r->mount->kv);
	CLEANUP(buffer_deinit) struct buffer head = {};
	bool is = fs_read(&view->reader, r->ino, 0, DATABASE_HEAD_BYTES, &head,
			  nullptr) == 0 &&
		  database_file_is_berkeley_data(buffer_bytes(&head));

	kv_view_close(r->mount->kv, view);
	return is;
}

bool berkeley_refuses(const struct request *r, uint64_t dir)
{
	struct mount *m = r->mount;
	const struct failure *failure = failure_of(r);
	char name[sizeof BERKELEY_FIRST_MEMORY];
	struct fs_attr attr;
	bool refuses;

	pthread_mutex_lock(&lock);
	refuses = failure->caller == request_caller(r->req) &&
		  clock_ms() < failure->until_ms;
	for (unsigned i = 1; !refuses && i < 1000; i++) {
		struct users users;

		snprintf(name, sizeof name, "__db.%03u", i);
		if (fs_lookup(kv_newest(m->kv), dir, bytes_of_text(name),
			      &attr) != 0) {
			break;
		}
		users = users_of(&m->handles, attr.ino);
		refuses = users.has_lost_stores || is_outdated(&attr, users);
	}
	pthread_mutex_unlock(&lock);
	return refuses && is_database(r);
}

/* The cheap conditions come first. A database consists of pages of at least 512 bytes. */
bool berkeley_needs_cache(const struct request *r)
{
	return r->mount->handles.fence_source_count > 0 && r->attr.size > 0 &&
	       r->attr.size % 512 == 0 && is_database(r) &&
	       caller_system_call(fuse_req_ctx(r->req)->pid).number ==
		       CALLER_HIDDEN;
}
