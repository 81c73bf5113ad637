/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/read_check.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/mount/paths/old_reads.h"
#include "fs/mount/request/call_start.h"
#include "fs/tree/records/backlink.h"

static struct old_reads *reads_of(const struct request *r)
{
	return r->mount->config.old_reads;
}

static struct old_reader reader_of(const struct request *r)
{
	const struct fuse_ctx *caller = fuse_req_ctx(r->req);

	return (struct old_reader){caller->pid, caller->uid, r->pending.unique};
}

/* A change has a deadline while there is no leader. */
static bool is_cut_off(const struct request *r)
{
	return kv_deadline(r->mount->kv, UINT64_MAX) != UINT64_MAX;
}

/* Is this a companion of a database? SQLite and LMDB look for those and remove them, under locks
 * of their own. A name such as "work-journal" counts only beside a file "work". */
static bool is_of_database(const struct request *r, uint64_t dir,
			   struct bytes name)
{
	const uint8_t *dash = memrchr(name.data, '-', name.size);
	struct fs_attr attr;

	return database_file_of(name) != DATABASE_NONE &&
	       (dash == nullptr ||
		(fs_lookup(kv_newest(r->mount->kv), dir,
			   bytes_of(name.data, (size_t)(dash - name.data)),
			   &attr) == 0 &&
		 S_ISREG(attr.mode)));
}

static bool has_database_handle(const struct request *r)
{
	struct fs_name name;

	return r->handle->kind != DATABASE_NONE &&
	       (fs_names(kv_newest(r->mount->kv), r->ino, fs_name_take,
			 &name) != 0 ||
		is_of_database(r, name.dir, fs_name_text(&name)));
}

/* --- Answers -------------------------------------------------------------- */

void read_check_look_up(const struct request *r, bool is_found,
			enum caller_walk walk)
{
	bool is_unseen = walk == WALK_CHANGES ||
			 (walk == WALK_OPENS_FOR_WRITING && is_found);
	struct bytes name = buffer_bytes(&r->text);
	uint64_t ino = is_found ? r->attr.ino : 0;
	uint64_t cached = kernel_inodes_at(&r->mount->inodes, r->ino, name).ino;

	if (is_unseen || is_of_database(r, r->ino, name)) {
		return;
	}
	old_reads_look_up(reads_of(r), reader_of(r), r->ino, name,
			  is_found ? &r->attr : nullptr);
	if (cached != 0 && cached != ino) {
		/* The kernel drops its entry, and asks again. */
		old_reads_take_back(reads_of(r), reader_of(r), r->ino, name);
	}
}

void read_check_open(const struct request *r)
{
	if (request_reads_old_copy(r) &&
	    (r->fi.flags & O_ACCMODE) == O_RDONLY && !has_database_handle(r)) {
		old_reads_open(reads_of(r), reader_of(r), &r->attr);
	}
}

void read_check_read(const struct request *r)
{
	bool is_old = request_reads_old_copy(r);
	struct fs_attr attr;

	if ((is_old || !old_reads_is_empty(reads_of(r))) &&
	    !has_database_handle(r) &&
	    fs_getattr(kv_newest(r->mount->kv), r->ino, &attr) == 0) {
		old_reads_read(reads_of(r), reader_of(r), &attr, r->offset,
			       is_old);
	}
}

void read_check_copy(const struct request *r)
{
	struct fs_attr attr;

	if (!old_reads_is_empty(reads_of(r)) &&
	    fs_getattr(kv_newest(r->mount->kv), r->op.source, &attr) == 0) {
		old_reads_copy(reads_of(r), reader_of(r), &attr,
			       r->op.source_offset);
	}
}

void read_check_list(const struct request *r)
{
	if (request_reads_old_copy(r)) {
		old_reads_list(reads_of(r), reader_of(r), r->ino,
			       r->handle->listing.end);
	}
}

/* --- Changes -------------------------------------------------------------- */

/* The truncation of an open has a handle, and its OPEN has taken the look-up back. */
static bool has_path(const struct request *r)
{
	if (r->opcode == FUSE_OPEN) {
		return (r->fi.flags & O_ACCMODE) != O_RDONLY;
	}
	return r->handle == nullptr &&
	       ((r->op.valid & FS_SET_SIZE) != 0 ||
		caller_target(reader_of(r).thread) == TARGET_PATH);
}

/* If the node has a leader again, the look-up may have been a fresh one. */
void read_check_arrived(const struct request *r)
{
	struct old_reads *o = reads_of(r);

	if (old_reads_is_empty(o) || pending_is_replayed(&r->pending) ||
	    !is_cut_off(r) || caller_walk(reader_of(r).thread) != WALK_OTHER) {
		return;
	}
	if (r->dir != 0) {
		old_reads_take_back(o, reader_of(r), r->dir, r->op.name);
	} else if (has_path(r)) {
		old_reads_take_back(o, reader_of(r), r->ino, (struct bytes){});
	}
	if (r->op.kind == FS_OP_RENAME) {
		old_reads_take_back(o, reader_of(r), r->op.new_dir,
				    r->op.new_name);
	} else if (r->op.kind == FS_OP_LINK) {
		old_reads_take_back(o, reader_of(r), r->op.ino,
				    (struct bytes){});
	}
}

/* Return the offset from which r destroys the content of r->ino, or UINT64_MAX. The truncation
 * of an open has no operation yet. */
static uint64_t first_destroyed(const struct request *r)
{
	const struct fs_op *op = &r->op;

	if (r->opcode == FUSE_SETATTR) {
		return op->kind == 0 || (op->valid & FS_SET_SIZE) != 0
			       ? op->size
			       : UINT64_MAX;
	}
	return r->kind == METRIC_WRITE && op->kind != FS_OP_ALLOCATE &&
			       (op->flags & FS_APPEND) == 0
		       ? op->offset
		       : UINT64_MAX;
}

static bool may_destroy(const struct request *r)
{
	return !old_reads_is_empty(reads_of(r)) &&
	       (r->dir != 0 || first_destroyed(r) != UINT64_MAX);
}

/* In an outage, a descriptor has the inode that was noted. One that is opened afterwards may
 * have its successor. */
bool read_check_waits(const struct request *r)
{
	bool has_descriptor = r->handle != nullptr && r->op.kind != 0;

	return may_destroy(r) &&
	       old_reads_is_unjudged(reads_of(r), reader_of(r),
				     has_descriptor && is_cut_off(r) ? r->ino
								     : 0);
}

/* A write at the end is an append. But one into an empty file, or beyond the end, may undo a
 * truncation. */
static bool destroys_content(const struct request *r)
{
	struct fs_attr attr;

	return first_destroyed(r) == 0 ||
	       (fs_getattr(kv_newest(r->mount->kv), r->ino, &attr) == 0 &&
		first_destroyed(r) != attr.size);
}

static enum harm harm_to_name(const struct request *r)
{
	switch (r->op.kind) {
	case FS_OP_UNLINK:
		return HARM_REMOVE;
	case FS_OP_RENAME:
		return HARM_RENAME;
	case FS_OP_CREATE:
		return (r->fi.flags & (O_TRUNC | O_EXCL)) == O_TRUNC
			       ? HARM_OVERWRITE
			       : HARM_NONE;
	default:
		return HARM_NONE;
	}
}

int read_check_change(const struct request *r)
{
	const struct fs_op *op = &r->op;
	int error = 0;

	/* What an earlier daemon has proposed, it has also checked. */
	if (!may_destroy(r) ||
	    (op->kind != 0 &&
	     pending_outcome(r->pending.record, r->done_bytes) !=
		     KV_NOT_APPLIED)) {
		return 0;
	}
	if (r->dir == 0) {
		return old_reads_check(
			reads_of(r), reader_of(r), r->ino, (struct bytes){},
			destroys_content(r) ? HARM_OVERWRITE : HARM_NONE);
	}
	if (op->kind == FS_OP_RENAME) {
		error = old_reads_check(reads_of(r), reader_of(r), op->new_dir,
					op->new_name,
					(op->flags & FS_NOREPLACE) != 0
						? HARM_MAKE
						: HARM_REPLACE);
	}
	if (error == 0) {
		error = old_reads_check(reads_of(r), reader_of(r), r->dir,
					op->name, harm_to_name(r));
	}
	if (error == 0 &&
	    (op->kind == FS_OP_RENAME ||
	     (op->kind == FS_OP_CREATE && call_start_precedes_outage(r)))) {
		old_reads_set_draft(reads_of(r), reader_of(r),
				    op->kind == FS_OP_CREATE);
	}
	return error;
}
