/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/append/write_place.h"

#include <fcntl.h>
#include <sys/param.h>

#include "fs/mount/kernel/async_caller.h"

/* Programs use Linux AIO with O_DIRECT. Other writes do not pay for a thread. */
const struct caller_write *write_place_caller(struct request *r)
{
	pid_t thread = fuse_req_ctx(r->req)->pid;

	if (!r->write.has_caller) {
		r->write.has_caller = true;
		r->write.caller = r->fi.flags & O_DIRECT
					  ? async_caller_write(thread)
					  : caller_write(thread);
	}
	return &r->write.caller;
}

static bool hides_flags(struct request *r)
{
	return write_place_caller(r)->way != CALLER_WRITES_SYNCHRONOUSLY;
}

/* Only one node at a time writes the files of a database, and never with these flags. */
static bool may_be_at_end(const struct request *r)
{
	return r->handle->kind == DATABASE_NONE &&
	       kernel_inodes_may_end_at(&r->mount->inodes, r->ino, r->offset);
}

/* Count r among the WRITEs at the end, and return the state that it has found. This precedes the
 * slow look at the caller, because the next piece of an asynchronous write may be close behind. */
static struct append_state enter(struct request *r, bool is_at_end)
{
	struct append_state *s = &r->handle->inode->appends;
	struct append_state found;

	pthread_mutex_lock(&r->mount->handles.lock);
	found = *s;
	r->write.follows = s->piece_count > 0 && r->offset > s->first_offset;
	r->write.is_at_end = is_at_end || r->write.follows;
	if (r->write.is_at_end && s->piece_count++ == 0) {
		s->first_offset = r->offset;
	}
	if (!r->write.follows) {
		s->sent_end = MAX(s->sent_end, r->offset + r->size);
	}
	pthread_mutex_unlock(&r->mount->handles.lock);
	return found;
}

/* WP3. A later piece of a call keeps its offset while the kernel learns of a larger size. */
static bool is_below_ends(const struct request *r, const struct append_state *s)
{
	return !s->is_inherited && s->piece_count == 0 &&
	       (s->call.rest == APPEND_REST_NONE || r->offset < s->call.next) &&
	       r->offset < kernel_inodes_least_end(&r->mount->inodes, r->ino);
}

static bool is_off_end(const struct request *r)
{
	struct fs_attr attr;

	return fs_getattr(kv_newest(r->mount->kv), r->ino, &attr) == 0 &&
	       r->offset != attr.size;
}

/* Does it look like the write of `echo v > f`? That is the most frequent one, and mostly carries
 * the truncation. Then an append would go to offset 0, too. So write_place_pass() decides. */
static bool may_replace(const struct request *r)
{
	return r->offset == 0 && r->handle->was_emptied &&
	       (r->fi.flags & O_APPEND) == 0;
}

bool write_place_begin(struct request *r)
{
	bool by_flag = (r->fi.flags & O_APPEND) != 0;
	bool is_inside =
		handle_is_inside(&r->mount->handles, r->handle, r->offset);
	struct append_state found =
		enter(r, by_flag || (!is_inside && may_be_at_end(r)));
	bool appends;

	r->write.was_emptied = r->handle->was_emptied || found.was_cut;
	if (!by_flag) {
		appends = !is_inside && !may_replace(r) &&
			  write_place_caller(r)->has_append;
	} else if (!is_inside && !is_off_end(r)) {
		appends = true;
	} else if (hides_flags(r) && is_below_ends(r, &found)) {
		return false;
	} else {
		appends = !write_place_caller(r)->has_noappend;
	}
	if (appends) {
		r->op.flags |= FS_APPEND;
		r->op.offset = 0;
	}
	return true;
}

void write_place_pass(struct request *r)
{
	if (may_replace(r)) {
		if (!r->order.carries &&
		    !handle_is_inside(&r->mount->handles, r->handle, 0) &&
		    write_place_caller(r)->has_append) {
			r->op.flags |= FS_APPEND;
		}
	} else if (r->write.is_at_end && (r->op.flags & FS_APPEND) == 0 &&
		   r->wal.carried == nullptr && hides_flags(r) &&
		   kv_level(r->mount->kv) >= FS_LEVEL_UNDO) {
		request_keep_data(r);
		r->op.flags |= FS_AT_SIZE;
		r->op.size = r->offset;
	}
}

/* Has this node itself made the file so long? A later piece of an asynchronous write can overtake
 * the first, and its result may not have been seen yet. */
static bool is_own_size(const struct request *r, uint64_t size)
{
	const struct open_inode *inode = r->handle->inode;
	const struct append_state *s = &inode->appends;
	bool is_own;

	pthread_mutex_lock(&r->mount->handles.lock);
	is_own = size == s->own_size ||
		 (inode->writes > 1 && size <= s->sent_end &&
		  s->sent_end > r->offset + r->size);
	pthread_mutex_unlock(&r->mount->handles.lock);
	return is_own;
}

bool write_place_insists(struct request *r)
{
	struct fs_tail tail;

	if (r->order.carries ||
	    fs_tail(kv_newest(r->mount->kv), r->ino, &tail) != 0) {
		return false;
	}
	r->op.flags &= ~(uint32_t)FS_AT_SIZE;
	r->op.size = 0;
	if (tail.size > r->offset && is_own_size(r, tail.size)) {
		kernel_inodes_settle(&r->mount->inodes, r->ino);
		return true;
	}
	/* A writer at its own position may write beyond the true end (WP4). */
	if (tail.size < r->offset && !tail.is_appended &&
	    r->write.caller.way != CALLER_WRITES_ASYNCHRONOUSLY) {
		return true;
	}
	/* Whoever has emptied or locked the file writes at its own position (WP2). */
	return (r->write.was_emptied || r->op.fence != 0) &&
	       (r->offset == 0 || r->offset >= tail.size || !tail.is_appended);
}

/* A write at the end of the local copy is proposed without a look at its caller. That matters only
 * if another node has come first, which costs a much slower drop of pages anyway. */
bool write_place_has_missed(struct request *r)
{
	return r->result.offset != r->offset &&
	       (r->op.flags & FS_APPEND) != 0 &&
	       write_place_caller(r)->has_noappend;
}

static void save_locked(const struct request *r, uint64_t least_end)
{
	r->handle->inode->appends.least_end = least_end;
	append_state_save(&r->mount->handles, r->handle->inode);
}

/* The kernel places the next write only after this one has ended, unless this one is asynchronous
 * or has another piece. */
void write_place_end(struct request *r, bool was_applied)
{
	struct append_state *s = &r->handle->inode->appends;
	struct mount *m = r->mount;
	uint64_t least_end;

	if (was_applied && !r->write.is_at_end && !(r->fi.flags & O_DIRECT)) {
		kernel_inodes_settle(&m->inodes, r->ino);
	}
	least_end = kernel_inodes_least_end(&m->inodes, r->ino);
	pthread_mutex_lock(&m->handles.lock);
	s->piece_count -= r->write.is_at_end;
	if (was_applied) {
		s->is_inherited = false;
		s->was_cut = false;
		s->was_at_end = r->write.is_at_end;
		if (r->result.attr.size == r->offset + r->size) {
			s->own_size = r->result.attr.size;
		}
		save_locked(r, least_end);
	}
	pthread_mutex_unlock(&m->handles.lock);
}

/* No WRITE is on its way, unless another handle can send one. */
static void settle(const struct request *r)
{
	struct mount *m = r->mount;
	uint64_t least_end;

	if (!handle_has_other_writer(&m->handles, r->handle)) {
		kernel_inodes_settle(&m->inodes, r->ino);
	}
	least_end = kernel_inodes_least_end(&m->inodes, r->ino);
	pthread_mutex_lock(&m->handles.lock);
	save_locked(r, least_end);
	pthread_mutex_unlock(&m->handles.lock);
}

void write_place_on_open(const struct request *r)
{
	if (r->handle->is_writable) {
		kernel_inodes_add_ends(&r->mount->inodes, r->ino, r->attr.size,
				       r->attr.size);
		settle(r);
	}
}

/* A program may read the record that another node has added, and then rewrite it. But if it
 * appends without a lock, another thread of it may be doing so right now. */
void write_place_on_read(const struct request *r)
{
	struct mount *m = r->mount;
	bool was_at_end;

	if (!r->handle->is_writable || (r->fi.flags & (O_APPEND | O_DIRECT))) {
		return;
	}
	pthread_mutex_lock(&m->handles.lock);
	was_at_end = r->handle->inode->appends.was_at_end;
	pthread_mutex_unlock(&m->handles.lock);
	if (!was_at_end ||
	    locker_fence(m->locker, r->ino, r->handle->id) != 0) {
		settle(r);
	}
}

void write_place_on_truncation(const struct request *r)
{
	struct handles *h = &r->mount->handles;
	struct open_inode *inode;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, r->ino);
	if (inode != nullptr) {
		inode->appends.was_cut = r->result.attr.size == 0;
		inode->appends.own_size = r->result.attr.size;
		inode->appends.sent_end = 0;
		inode->appends.least_end = r->result.attr.size;
		append_state_save(h, inode);
	}
	pthread_mutex_unlock(&h->lock);
}

/* The kernel takes the size only if the whole call succeeds, so its old one stays a candidate. */
void write_place_on_growth(const struct request *r, uint64_t size)
{
	pthread_mutex_lock(&r->mount->handles.lock);
	if (r->result.attr.size == size) {
		r->handle->inode->appends.own_size = size;
	}
	pthread_mutex_unlock(&r->mount->handles.lock);
}

/* The kernel holds the lock of the inode, so no WRITE has an earlier end. */
void write_place_on_size_taken(const struct request *r, uint64_t size)
{
	kernel_inodes_raise_size(&r->mount->inodes, r->ino, size);
	settle(r);
}

/* The last daemon may have told the kernel any size between the recorded and the present one. */
void write_place_resume(struct mount *m)
{
	for (struct open_inode *inode = m->handles.inodes; inode != nullptr;
	     inode = inode->hh.next) {
		struct append_state *s = &inode->appends;
		struct fs_attr attr;

		s->is_inherited = true;
		if (fs_getattr(kv_newest(m->kv), inode->ino, &attr) == 0) {
			kernel_inodes_add_ends(&m->inodes, inode->ino,
					       s->slot != 0 ? s->least_end
							    : attr.size,
					       attr.size);
		}
	}
}
