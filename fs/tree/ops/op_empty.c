/* SPDX-License-Identifier: Apache-2.0 */
/* op_empty.c - FS_OP_EMPTY, the truncation of an open with O_TRUNC that is applied
 * some time after that open has returned.
 *
 * Whatever was written meanwhile came after the truncation, and must stay. So the
 * result is the file as it would be had the truncation been applied at the open
 * (records/lineage.h). Where that is not known, nothing changes. */
#include "fs/tree/ops/op_empty.h"

#include "fs/tree/content/block.h"
#include "fs/tree/content/chunk.h"
#include "fs/tree/content/hole.h"
#include "fs/tree/lock/turn.h"
#include "fs/tree/ops/program_marks.h"

static bool is_changed_in_place(struct kv_reader *r, uint64_t ino)
{
	CLEANUP(inode_deinit) struct inode file = {};

	return inode_get_file(r, ino, &file) == 0 &&
	       file.lineage.write_count > 0;
}

bool fs_empty_is_contended(struct kv_reader *r, uint64_t ino, uint64_t session)
{
	struct fs_turn queue;

	return (fs_turn_get(r, ino, session, &queue) == 0 &&
		queue.count > (queue.has_session ? 1 : 0)) ||
	       (is_changed_in_place(r, ino) &&
		fs_program_require_closed(r, ino, session) == -ETXTBSY);
}

static int empty(struct change *c, struct inode *file)
{
	int rc = content_cut(c, file, 0);

	return rc != 0 ? rc : op_write_finish(c, file);
}

/* Remove the first bytes, and move the appended ones to the start. An append leaves
 * no hole, so they are charged already and no limit refuses this. */
static int trim(struct change *c, struct inode *file, uint64_t bytes)
{
	struct lineage lineage = file->lineage;
	CLEANUP(buffer_deinit) struct buffer appended = {};
	int rc;

	if (bytes > file->attr.size ||
	    file->attr.size - bytes > LIMIT_WRITE_BYTES) {
		return -ECANCELED;
	}
	rc = content_read(c->r, file, bytes, file->attr.size - bytes,
			  &appended);
	if (rc == 0) {
		rc = content_write(c, file, true, 0, buffer_bytes(&appended));
	}
	lineage_trim(&lineage, c->at->index, c->op->version, bytes);
	return rc != 0 ? rc : op_write_finish_with(c, file, &lineage);
}

/* Zero the first bytes. The later ones stay charged, because a trim may move them. */
static int punch(struct change *c, struct inode *file, uint64_t bytes)
{
	struct lineage lineage = file->lineage;
	int rc = hole_punch_start(c, file, bytes);

	lineage_punch(&lineage, c->op->version);
	return rc != 0 ? rc : op_write_finish_with(c, file, &lineage);
}

/* Return the listed write that begins first, of those that end after `pos`; or nullptr. */
static const struct lineage_write *next_write(const struct lineage *l,
					      uint64_t pos)
{
	const struct lineage_write *next = nullptr;

	for (size_t i = 0; i < l->write_count; i++) {
		if (l->writes[i].to > pos &&
		    (next == nullptr || l->writes[i].from < next->from)) {
			next = &l->writes[i];
		}
	}
	return next;
}

/* Zero what lies before and between the later writes, and cut off what follows them. */
static int keep_writes(struct change *c, struct inode *file)
{
	struct lineage lineage = file->lineage;
	const struct lineage_write *write;
	uint64_t pos = 0;
	int rc = 0;

	if (lineage.write_count == 0 || c->op->version < lineage.listed_after) {
		return -ECANCELED;
	}
	lineage_keep_writes(&lineage, c->at->index, c->op->version);
	if (lineage.write_count == 0) {
		return empty(c, file);
	}
	while (rc == 0 && (write = next_write(&lineage, pos)) != nullptr) {
		rc = pos < write->from ? hole_punch(c, file, pos, write->from)
				       : 0;
		pos = write->to;
	}
	if (rc == 0) {
		rc = content_cut(c, file, pos);
	}
	return rc != 0 ? rc : op_write_finish_with(c, file, &lineage);
}

static int remove_seen(struct change *c, struct inode *file)
{
	const struct fs_op *op = c->op;
	enum lineage_later later;
	uint64_t left_bytes;

	if (op->version == 0 || op->version > file->attr.version) {
		return -EINVAL;
	}
	if (op->version == file->attr.version) {
		return empty(c, file);
	}
	if (file->attr.size == 0) {
		return 0;
	}
	later = lineage_find_left(&file->lineage, op->version, op->size,
				  &left_bytes);
	if (later == LINEAGE_UNKNOWN) {
		return keep_writes(c, file);
	}
	if (left_bytes == file->attr.size) {
		return empty(c, file);
	}
	if (left_bytes == 0) {
		return 0;
	}
	return later == LINEAGE_IN_PLACE ? punch(c, file, left_bytes)
					 : trim(c, file, left_bytes);
}

int op_empty(struct change *c)
{
	CLEANUP(inode_deinit) struct inode file = {};
	int rc = program_marks_get_writable(c, c->op->ino, &file);

	if (rc == 0) {
		rc = remove_seen(c, &file);
	}
	if (rc == 0) {
		change_result(c, &file);
	}
	return rc;
}
