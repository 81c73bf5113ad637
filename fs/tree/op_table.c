/* SPDX-License-Identifier: Apache-2.0 */
/* op_table.c - the table of operations, and the checks that follow from it.
 *
 * fs_op_decode() checks the limits of everything that comes from outside, so
 * the operations need not check them again. */
#include "fs/tree/op_table.h"

#include <string.h>
#include <sys/param.h>

#include "fs/tree/history/erasure.h"
#include "fs/tree/history/history.h"
#include "fs/tree/journal/reloads.h"
#include "fs/tree/lock/op_run.h"
#include "fs/tree/lock/turn.h"
#include "fs/tree/ops/patch.h"
#include "fs/tree/ops/program_marks.h"
#include "fs/tree/ops/registration.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/orphan_count.h"
#include "fs/tree/records/overhead.h"
#include "fs/tree/tags/op_tag.h"

/* Files are closed before any operation is applied (closes.h, CL1). */
static int op_close(struct change *c)
{
	return c->op->flags & FS_UNCLOSED
		       ? fs_getattr(c->r, c->op->ino, &c->result->attr)
		       : 0;
}

/* --- Extra bytes ---------------------------------------------------------- */

static size_t blocks_at_both_ends(const struct fs_op *)
{
	return 2 * (size_t)LIMIT_BLOCK_BYTES;
}

static size_t reserved_part(const struct fs_op *op)
{
	return op->flags & FS_RESERVE
		       ? MIN(op->length + blocks_at_both_ends(op),
			     LIMIT_WRITE_BYTES)
		       : 0;
}

static size_t zeroed_part(const struct fs_op *op)
{
	return MAX(reserved_part(op), blocks_at_both_ends(op));
}

/* This is an estimate for a directory with many names. */
static size_t moved_names(const struct fs_op *)
{
	return LIMIT_WRITE_BYTES;
}

/* An edit writes far more than it takes in the list. */
static size_t edited_names(const struct fs_op *op)
{
	return LIMIT_WRITE_BYTES - op->data.size;
}

static size_t moved_appends(const struct fs_op *op)
{
	return op->size > 0 ? LIMIT_WRITE_BYTES : 0;
}

static size_t rest_of_patched_range(const struct fs_op *op)
{
	return op->length <= FS_PATCH_BYTES_MAX
		       ? op->length - MIN(op->length, op->data.size)
		       : 0;
}

/* --- The table ------------------------------------------------------------ */

enum { KILL_FLAGS = FS_KILLPRIV | FS_KILL_SETGID | FS_CHECK_GROUP };
enum { END_FLAGS = FS_AT_SIZE | FS_UNFINISHED | FS_YIELDS };

static const struct op_row rows[] = {
	[FS_OP_INIT_ROOT] = {op_init_root, .changes = OP_CHANGES_ROOT},
	[FS_OP_CREATE] = {op_create, .fields = OP_HAS_NAME,
			  .flags = FS_EXCL | FS_TRUNCATE | FS_UNCLOSED,
			  .changes = OP_CHANGES_NAME | OP_CHANGES_TRUNCATED,
			  .event = FS_EVENT_WRITE, .adds = OP_ADDS_ALWAYS},
	[FS_OP_MKDIR] = {op_mkdir, .fields = OP_HAS_NAME, .flags = FS_IN_TAG,
			 .changes = OP_CHANGES_NAME, .event = FS_EVENT_CREATE,
			 .adds = OP_ADDS_ALWAYS},
	[FS_OP_SYMLINK] = {op_symlink, .fields = OP_HAS_NAME | OP_HAS_DATA,
			   .flags = FS_IN_TAG, .changes = OP_CHANGES_NAME,
			   .event = FS_EVENT_CREATE, .adds = OP_ADDS_ALWAYS},
	[FS_OP_MKNOD] = {op_mknod, .fields = OP_HAS_NAME, .flags = FS_IN_TAG,
			 .changes = OP_CHANGES_NAME, .event = FS_EVENT_CREATE,
			 .adds = OP_ADDS_ALWAYS},
	[FS_OP_LINK] = {op_link, .fields = OP_HAS_NAME, .flags = FS_IN_TAG,
			.changes = OP_CHANGES_NAME | OP_CHANGES_LINKS,
			.event = FS_EVENT_CREATE, .adds = OP_ADDS_ALWAYS},
	[FS_OP_UNLINK] = {op_unlink, .fields = OP_HAS_NAME,
			  .flags = FS_DISCARDED | FS_IF_VERSION | FS_IN_TAG,
			  .changes = OP_CHANGES_NAME | OP_CHANGES_NAMED,
			  .event = FS_EVENT_DELETE},
	[FS_OP_RMDIR] = {op_rmdir, .fields = OP_HAS_NAME,
			 .flags = FS_DISCARDED | FS_IN_TAG,
			 .changes = OP_CHANGES_NAME | OP_CHANGES_NAMED,
			 .event = FS_EVENT_DELETE},
	[FS_OP_RENAME] = {op_rename, .fields = OP_HAS_NAME | OP_HAS_NEW_NAME,
			  .flags = FS_NOREPLACE | FS_EXCHANGE | FS_DISCARDED |
				   FS_IN_TAG,
			  .changes = OP_CHANGES_NAME | OP_CHANGES_NEW_NAME |
				     OP_CHANGES_NAMED},
	[FS_OP_WRITE] = {op_write, .fields = OP_HAS_DATA,
			 .flags = FS_APPEND | FS_TRUNCATE | KILL_FLAGS |
				  FS_UNCLOSED | FS_IF_VERSION | FS_IN_TAG |
				  END_FLAGS,
			 .changes = OP_CHANGES_CONTENT, .event = FS_EVENT_WRITE,
			 .adds = OP_ADDS_ITS_DATA},
	[FS_OP_SET] = {op_set, .fields = OP_HAS_NAME | OP_HAS_DATA,
		       .flags = FS_EXCL | FS_IF_VERSION | FS_IN_TAG |
				FS_TRUNCATE | KILL_FLAGS,
		       .changes = OP_CHANGES_NAME | OP_CHANGES_NAMED,
		       .event = FS_EVENT_WRITE, .adds = OP_ADDS_ALWAYS},
	[FS_OP_SETATTR] = {op_setattr,
			   .flags = KILL_FLAGS | FS_UNCLOSED | FS_IN_TAG |
				    FS_AT_SIZE | FS_IF_OWNER,
			   .changes = OP_CHANGES_ATTR,
			   .event = FS_EVENT_ATTRIB},
	[FS_OP_PURGE] = {op_purge, .fields = OP_HAS_INOS},
	[FS_OP_LOCK] = {op_lock, .level = FS_LEVEL_POSIX, .fields = OP_HAS_DATA,
			.flags = FS_WAIT},
	[FS_OP_WITHDRAW] = {op_lock, .level = FS_LEVEL_POSIX,
			    .fields = OP_HAS_DATA},
	[FS_OP_RELEASE] = {op_lock, .level = FS_LEVEL_POSIX,
			   .fields = OP_HAS_DATA},
	[FS_OP_GRANT] = {op_lock, .level = FS_LEVEL_POSIX},
	[FS_OP_ALLOCATE] = {op_range, .level = FS_LEVEL_POSIX,
			    .flags = FS_KEEP_SIZE | KILL_FLAGS | FS_UNCLOSED |
				     FS_RESERVE,
			    .changes = OP_CHANGES_CONTENT,
			    .event = FS_EVENT_WRITE, .adds = OP_ADDS_ALWAYS,
			    .extra_bytes = reserved_part},
	[FS_OP_PUNCH] = {op_range, .level = FS_LEVEL_POSIX,
			 .flags = KILL_FLAGS | FS_UNCLOSED,
			 .changes = OP_CHANGES_CONTENT, .event = FS_EVENT_WRITE,
			 .extra_bytes = blocks_at_both_ends},
	[FS_OP_ZERO] = {op_range, .level = FS_LEVEL_POSIX,
			.flags = FS_KEEP_SIZE | KILL_FLAGS | FS_UNCLOSED |
				 FS_RESERVE,
			.changes = OP_CHANGES_CONTENT, .event = FS_EVENT_WRITE,
			.adds = OP_ADDS_ALWAYS, .extra_bytes = zeroed_part},
	[FS_OP_COPY] = {op_copy, .level = FS_LEVEL_POSIX,
			.flags = FS_TRUNCATE | KILL_FLAGS | FS_UNCLOSED,
			.changes = OP_CHANGES_CONTENT, .event = FS_EVENT_WRITE,
			.adds = OP_ADDS_ALWAYS,
			.extra_bytes = op_copy_bytes_max},
	[FS_OP_SETXATTR] = {op_xattr, .level = FS_LEVEL_POSIX,
			    .fields = OP_HAS_XATTR_NAME | OP_HAS_DATA,
			    .flags = FS_EXCL | FS_MUST_EXIST | FS_KILLPRIV |
				     FS_IN_TAG | FS_IF_OWNER,
			    .changes = OP_CHANGES_XATTR,
			    .event = FS_EVENT_ATTRIB, .adds = OP_ADDS_ALWAYS},
	[FS_OP_REMOVEXATTR] = {op_xattr, .level = FS_LEVEL_POSIX,
			       .fields = OP_HAS_XATTR_NAME,
			       .flags = FS_IF_OWNER,
			       .changes = OP_CHANGES_XATTR,
			       .event = FS_EVENT_ATTRIB},
	[FS_OP_LIMITS] = {op_limits, .level = FS_LEVEL_POSIX,
			  .fields = OP_HAS_DATA},
	[FS_OP_BACKFILL] = {backlink_backfill, .level = FS_LEVEL_HISTORY,
			    .adds = OP_ADDS_ALWAYS},
	[FS_OP_STAGE] = {op_stage, .level = FS_LEVEL_HISTORY,
			 .flags = FS_QUOTA | FS_IN_TAG, .adds = OP_ADDS_ALWAYS},
	[FS_OP_REPLACE] = {op_replace, .level = FS_LEVEL_HISTORY,
			   .fields = OP_HAS_CLAIMS,
			   .flags = FS_MERGE | FS_RIGHTS | FS_QUOTA,
			   .changes = OP_CHANGES_ALL_NAMES | OP_CHANGES_NAMED,
			   .extra_bytes = moved_names},
	[FS_OP_DISCARD] = {op_discard, .level = FS_LEVEL_HISTORY,
			   .flags = FS_IN_TAG},
	[FS_OP_EXPIRE] = {op_expire, .level = FS_LEVEL_HISTORY},
	[FS_OP_FORGET] = {op_forget, .level = FS_LEVEL_HISTORY,
			  .fields = OP_HAS_INOS},
	[FS_OP_PATCH] = {op_patch, .level = FS_LEVEL_CONDITIONS,
			 .fields = OP_HAS_DATA, .flags = FS_UNCLOSED,
			 .changes = OP_CHANGES_CONTENT, .event = FS_EVENT_WRITE,
			 .adds = OP_ADDS_ALWAYS,
			 .extra_bytes = rest_of_patched_range},
	[FS_OP_CLOSE] = {op_close, .level = FS_LEVEL_CONDITIONS,
			 .flags = FS_UNCLOSED},
	[FS_OP_ERASE] = {op_erase, .level = FS_LEVEL_CONDITIONS},
	[FS_OP_COUNT] = {op_count, .level = FS_LEVEL_CONDITIONS},
	[FS_OP_COUNT_ORPHANS] = {op_count_orphans, .level = FS_LEVEL_CONDITIONS,
				 .fields = OP_HAS_INOS, .flags = FS_UNUSED},
	[FS_OP_RUN_CHECK] = {op_run, .level = FS_LEVEL_CONDITIONS,
			     .flags = FS_OR_GRANT | FS_BY_READER},
	[FS_OP_RUN_BEGIN] = {op_run, .level = FS_LEVEL_CONDITIONS,
			     .fields = OP_HAS_DATA, .flags = FS_BY_READER},
	[FS_OP_RUN_END] = {op_run, .level = FS_LEVEL_CONDITIONS},
	[FS_OP_RUN_EXPIRE] = {op_run, .level = FS_LEVEL_CONDITIONS},
	[FS_OP_REGISTER] = {op_register, .level = FS_LEVEL_CONDITIONS,
			    .fields = OP_HAS_NAME | OP_HAS_DATA,
			    .changes = OP_CHANGES_NAME,
			    .event = FS_EVENT_CREATE, .adds = OP_ADDS_ALWAYS},
	[FS_OP_UNREGISTER] = {op_unregister, .level = FS_LEVEL_CONDITIONS,
			      .fields = OP_HAS_NAME,
			      .changes = OP_CHANGES_NAME | OP_CHANGES_NAMED,
			      .event = FS_EVENT_DELETE},
	[FS_OP_RECLAIM] = {op_reclaim, .level = FS_LEVEL_HARD_MOUNTS,
			   .fields = OP_HAS_DATA},
	[FS_OP_QUOTA] = {op_quota, .level = FS_LEVEL_QUOTAS,
			 .flags = FS_EXCL | FS_IN_TAG,
			 .changes = OP_CHANGES_ATTR, .event = FS_EVENT_ATTRIB},
	[FS_OP_EMPTY] = {op_empty, .level = FS_LEVEL_EMPTYING,
			 .flags = FS_KILLPRIV | FS_UNCLOSED,
			 .changes = OP_CHANGES_CONTENT, .event = FS_EVENT_WRITE,
			 .extra_bytes = moved_appends},
	[FS_OP_EDIT] = {op_edit, .level = FS_LEVEL_UNDO, .fields = OP_HAS_DATA,
			.changes = OP_CHANGES_ANYTHING,
			.extra_bytes = edited_names},
	[FS_OP_MARK_COPIES] = {op_mark_copies, .level = FS_LEVEL_UNDO,
			       .fields = OP_HAS_DATA, .flags = FS_IN_TAG,
			       .adds = OP_ADDS_ALWAYS},
	[FS_OP_TAG] = {op_tag, .level = FS_LEVEL_UNDO,
		       .fields = OP_HAS_NAME | OP_HAS_DATA,
		       .flags = FS_QUOTA | FS_IF_OWNER},
	[FS_OP_UNTAG] = {op_untag, .level = FS_LEVEL_UNDO,
			 .fields = OP_HAS_NAME},
	[FS_OP_DEFEAT] = {op_lock, .level = FS_LEVEL_UNDO,
			  .fields = OP_HAS_DATA},
	[FS_OP_ASK_TURN] = {op_turn, .level = FS_LEVEL_UNDO},
	[FS_OP_PASS_TURN] = {op_turn, .level = FS_LEVEL_UNDO},
	[FS_OP_EXECUTE] = {op_execute, .level = FS_LEVEL_UNDO,
			   .flags = FS_UNUSED},
	[FS_OP_RELOAD] = {op_reload, .level = FS_LEVEL_UNDO,
			  .fields = OP_HAS_NAME | OP_HAS_NEW_NAME | OP_HAS_DATA,
			  .flags = FS_EXCL},
};

const struct op_row *op_table_row(const struct fs_op *op)
{
	CHECK(op->kind < COUNT_OF(rows));
	return &rows[op->kind];
}

/* --- Checks --------------------------------------------------------------- */

static bool may_have(const struct fs_op *op, unsigned fields)
{
	return (op_table_row(op)->fields & fields) != 0;
}

bool fs_op_closes(const struct fs_op *op)
{
	return op->closed_count > 0 && !may_have(op, OP_HAS_INOS);
}

bool op_table_has_claims(const struct fs_op *op)
{
	return op->claims.size > 0 && may_have(op, OP_HAS_CLAIMS);
}

bool fs_op_is_near_largest_offset(const struct fs_op *op)
{
	return op->offset > (uint64_t)INT64_MAX - LIMIT_WRITE_BYTES;
}

/* Some fields and flags are newer than the operations that have them. */
uint32_t fs_op_level(const struct fs_op *op)
{
	if ((op->flags &
	     (FS_IN_TAG | END_FLAGS | FS_CHECK_GROUP | FS_IF_OWNER)) ||
	    op->wait.since != 0 ||
	    (op->kind == FS_OP_COPY && op->version != 0) ||
	    (op->kind == FS_OP_SET &&
	     (op->flags & (FS_TRUNCATE | KILL_FLAGS))) ||
	    (op->kind == FS_OP_CLOSE && op->flags != 0)) {
		return FS_LEVEL_UNDO;
	}
	if (fs_op_is_near_largest_offset(op)) {
		return FS_LEVEL_LARGEST_OFFSET;
	}
	if (op_table_row(op)->level > FS_LEVEL_CONDITIONS) {
		return op_table_row(op)->level;
	}
	if (op->flags & FS_RESERVE) {
		return FS_LEVEL_RESERVING;
	}
	if (op->flags & FS_KILL_SETGID) {
		return FS_LEVEL_KILL_SETGID;
	}
	if (op->flags & FS_BY_READER) {
		return FS_LEVEL_HARD_MOUNTS;
	}
	if ((op->flags & FS_QUOTA) || op->allowance.bytes != 0 ||
	    op->allowance.inodes != 0) {
		return FS_LEVEL_QUOTAS;
	}
	if (op->version != 0 || op->caller_fence.count > 0 ||
	    fs_op_closes(op) || (op->flags & FS_UNCLOSED) ||
	    op_table_has_claims(op)) {
		return FS_LEVEL_CONDITIONS;
	}
	if ((op->flags & FS_IF_VERSION) ||
	    (op->kind == FS_OP_SET && op->flags != 0)) {
		return FS_LEVEL_CONDITIONS;
	}
	if (op->kind == FS_OP_SETATTR && op->flags != 0) {
		return FS_LEVEL_POSIX;
	}
	if (op->flags & FS_DISCARDED) {
		return op->kind == FS_OP_RENAME ? FS_LEVEL_CONDITIONS
						: FS_LEVEL_HISTORY;
	}
	return op_table_row(op)->level;
}

/* False: only a newer build knows the operation. */
static bool is_known(const struct fs_op *op)
{
	return op->kind < COUNT_OF(rows) &&
	       (op->flags & ~rows[op->kind].flags) == 0 &&
	       op->valid < FS_SET_MTIME_NOW << 1;
}

static bool name_fits(struct bytes name, bool wanted, bool allows_slash)
{
	if (!wanted) {
		return name.size == 0;
	}
	return name.size > 0 && name.size <= LIMIT_NAME_BYTES &&
	       (allows_slash || memchr(name.data, '/', name.size) == nullptr) &&
	       memchr(name.data, 0, name.size) == nullptr;
}

static bool fits(const struct fs_op *op)
{
	return op->kind >= FS_OP_INIT_ROOT &&
	       (~op->flags & (FS_NOREPLACE | FS_EXCHANGE)) != 0 &&
	       name_fits(op->name,
			 may_have(op, OP_HAS_NAME | OP_HAS_XATTR_NAME),
			 may_have(op, OP_HAS_XATTR_NAME)) &&
	       name_fits(op->new_name, may_have(op, OP_HAS_NEW_NAME), false) &&
	       (op->data.size == 0 ||
		may_have(op, OP_HAS_DATA | OP_HAS_CLAIMS)) &&
	       op->data.size <= LIMIT_WRITE_BYTES &&
	       op->offset <= (uint64_t)INT64_MAX &&
	       (!fs_op_is_near_largest_offset(op) ||
		(op_table_row(op)->changes & OP_CHANGES_CONTENT) != 0) &&
	       op->size <= (uint64_t)INT64_MAX;
}

int fs_op_decode(struct bytes encoded, struct fs_op *op)
{
	int rc = op_decode_unchecked(encoded, op);

	if (rc != 0) {
		return rc;
	}
	if (!is_known(op)) {
		return STATUS_VERSION;
	}
	return fits(op) ? 0 : STATUS_MALFORMED;
}
