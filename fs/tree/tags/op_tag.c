/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/tags/op_tag.h"

#include <string.h>

#include "fs/tree/history/history.h"
#include "fs/tree/op_table.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/tags/tag_record.h"

/* -ECANCELED: ino is not the top of a tag in this state. */
static int get_top(struct change *c, uint64_t ino, enum staging_state state,
		   struct staging *top)
{
	int rc = staging_get(c->r, ino, top);

	return rc == 0 && (!top->is_tag || top->state != state) ? -ECANCELED
								: rc;
}

/* Find the top above an inode of any type. -ECANCELED: there is none in this state. */
static int find_top(struct change *c, uint64_t ino, enum staging_state state,
		    struct staging *top)
{
	struct fs_name name = {.dir = ino};
	int rc = fs_names(c->r, ino, fs_name_take, &name);

	if (!record_failed(rc)) {
		rc = staging_find_top(c->r, name.dir, &ino);
	}
	if (rc != 0) {
		return record_failed(rc) ? rc : -ECANCELED;
	}
	return get_top(c, ino, state, top);
}

/* TG3, for each inode that the operation changes. */
static int require_inside(struct change *c)
{
	const struct fs_op *op = c->op;
	enum op_changes changes = op_table_row(op)->changes;
	enum staging_state state =
		op->flags & FS_DISCARDED ? STAGING_DISCARDED : STAGING_FILLING;
	const uint64_t inos[] = {
		changes & OP_CHANGES_NAME ? op->dir : op->ino,
		changes & OP_CHANGES_NEW_NAME ? op->new_dir : 0,
		changes & OP_CHANGES_LINKS ? op->ino : 0,
	};
	struct staging first, other;
	int rc;

	if (op->kind == FS_OP_STAGE) {
		return 0;
	}
	if (op->kind == FS_OP_DISCARD || op->kind == FS_OP_MARK_COPIES) {
		rc = staging_get(c->r, op->staging_dir, &first);
		return rc == 0 && !first.is_tag ? -ECANCELED : rc;
	}
	rc = find_top(c, inos[0], state, &first);
	for (size_t i = 1; rc == 0 && i < COUNT_OF(inos); i++) {
		if (inos[i] != 0) {
			rc = find_top(c, inos[i], state, &other);
			rc = rc == 0 && other.ino != first.ino ? -EXDEV : rc;
		}
	}
	return rc;
}

int op_tag_apply_inside(struct change *c, int (*operation)(struct change *c))
{
	const struct fs_attr *attr = &c->result->attr;
	int rc = require_inside(c);

	if (rc == 0) {
		rc = operation(c);
	}
	if (rc == 0 && attr->ino != 0 && attr->nlink == 0) {
		tag_record_remove_origin(c->b, attr->ino);
	}
	return rc;
}

/* --- Marks ---------------------------------------------------------------- */

static int check_marks(struct change *c)
{
	struct bytes data = c->op->data;
	struct staging top;
	int rc = 0;

	if (data.size % TAG_MARK_BYTES != 0 ||
	    data.size / TAG_MARK_BYTES > TAG_MARKS_MAX) {
		return -EINVAL;
	}
	for (size_t pos = 0; rc == 0 && pos < data.size;
	     pos += TAG_MARK_BYTES) {
		rc = find_top(c, tag_mark_decode(data.data + pos).copy,
			      STAGING_FILLING, &top);
		rc = rc == 0 && top.ino != c->op->staging_dir ? -EXDEV : rc;
	}
	return rc;
}

static int put_mark(struct change *c, struct tag_mark mark)
{
	CLEANUP(inode_deinit) struct inode copy = {};
	int rc = inode_get(c->r, mark.copy, &copy);

	if (rc == 0) {
		copy.attr.atime_ns = mark.atime_ns;
		copy.attr.mtime_ns = mark.mtime_ns;
		copy.attr.ctime_ns = mark.ctime_ns;
		copy.attr.birth_ns = mark.birth_ns;
		inode_put(c->b, &copy);
		tag_record_put_origin(c->b, mark.copy,
				      (struct fs_tag_origin){c->op->staging_dir,
							     mark.source});
	}
	return rc == -ESTALE ? -EUCLEAN : rc;
}

int op_mark_copies(struct change *c)
{
	struct bytes data = c->op->data;
	int rc = c->op->flags & FS_IN_TAG ? check_marks(c) : -EINVAL;

	for (size_t pos = 0; rc == 0 && pos < data.size;
	     pos += TAG_MARK_BYTES) {
		rc = put_mark(c, tag_mark_decode(data.data + pos));
	}
	return rc;
}

/* --- Names ---------------------------------------------------------------- */

/* False: it is empty, too long or has a NUL. */
static bool take_text(struct bytes text, char *to, size_t size)
{
	if (text.size == 0 || text.size >= size ||
	    memchr(text.data, 0, text.size) != nullptr) {
		return false;
	}
	memcpy(to, text.data, text.size);
	to[text.size] = '\0';
	return true;
}

/* A source that was removed during the copy has no ancestors. A path has no more names
 * than half its bytes. */
static int list_ancestors(struct change *c, uint64_t top, struct buffer *out)
{
	struct fs_tag_origin origin;
	uint8_t encoded[sizeof origin.source];
	int rc = fs_tag_origin(c->r, top, &origin);

	for (size_t i = 0; rc == 0 && i < LIMIT_PATH_BYTES / 2; i++) {
		rc = fs_parent(c->r, origin.source, &origin.source);
		if (rc != 0 || origin.source == FS_ROOT) {
			break;
		}
		put_le64(encoded, origin.source);
		buffer_append(out, encoded, sizeof encoded);
	}
	return record_failed(rc) ? rc : 0;
}

int op_tag(struct change *c)
{
	CLEANUP(buffer_deinit) struct buffer ancestors = {};
	const struct fs_op *op = c->op;
	struct fs_tag tag = {
		.top = op->staging_dir,
		.time_ns = op->mtime_ns,
		.size = {op->size, op->inode_count},
		.is_limited = (op->flags & FS_QUOTA) != 0,
		.limits = op->limits,
		.has_owner = (op->flags & FS_IF_OWNER) != 0,
		.owner = op->uid,
	};
	struct staging top;
	int rc;

	if (!take_text(op->name, tag.name, sizeof tag.name) ||
	    !take_text(op->data, tag.path, sizeof tag.path) ||
	    tag.path[0] != '/') {
		return -EINVAL;
	}
	rc = get_top(c, tag.top, STAGING_FILLING, &top);
	if (rc == 0) {
		rc = fs_tag_require_free(c->r, op->name);
	}
	if (rc == 0) {
		rc = list_ancestors(c, tag.top, &ancestors);
	}
	if (rc == 0) { /* the last versions tell who owns a deleted source */
		rc = history_cut_after(c);
	}
	if (rc == 0) {
		top.state = STAGING_TAGGED;
		staging_put(c->b, &top);
		tag_record_put(c->b, &tag, buffer_bytes(&ancestors));
	}
	return rc;
}

int op_untag(struct change *c)
{
	char name[LIMIT_NAME_BYTES + 1];
	struct staging top;
	struct fs_tag tag;
	int rc = take_text(c->op->name, name, sizeof name)
			 ? fs_tag_get(c->r, name, &tag)
			 : -ENOENT;

	if (rc == 0) {
		rc = get_top(c, tag.top, STAGING_TAGGED, &top);
	}
	if (rc == 0) {
		top.state = STAGING_DISCARDED;
		staging_put(c->b, &top);
		tag_record_remove(c->b, &tag, c->at->index);
		rc = fs_getattr(c->r, tag.top, &c->result->attr);
	}
	return rc == -ECANCELED || rc == -ESTALE ? -EUCLEAN : rc;
}
