/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/ops/program_marks.h"

#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/journal/closes.h"
#include "fs/tree/records/key.h"

enum { NUMBER_BYTES = 8, HEAD_BYTES = 8 };

/* Replace `others` by the record of ino without the mark of the session. -ENOENT: it had none. */
static int get_others(struct kv_reader *r, uint64_t ino, uint64_t session,
		      struct buffer *others)
{
	static const uint8_t head[HEAD_BYTES] = {RECORD_VERSION};
	struct key key;
	int rc = record_get(r, key_number(&key, KEY_PROGRAM, ino), HEAD_BYTES,
			    others, -ENOENT);

	if (rc != 0) {
		buffer_reset(others);
		buffer_append(others, head, sizeof head);
		return rc;
	}
	for (size_t pos = HEAD_BYTES; pos + NUMBER_BYTES <= others->size;
	     pos += NUMBER_BYTES) {
		if (get_le64(others->data + pos) == session) {
			others->size -= NUMBER_BYTES;
			put_le64(others->data + pos,
				 get_le64(others->data + others->size));
			return 0;
		}
	}
	return -ENOENT;
}

int fs_program_find_mark(struct kv_reader *r, uint64_t ino, uint64_t session)
{
	CLEANUP(buffer_deinit) struct buffer others = {};

	return get_others(r, ino, session, &others);
}

int fs_program_require_unmarked(struct kv_reader *r, uint64_t ino,
				uint64_t session)
{
	CLEANUP(buffer_deinit) struct buffer others = {};
	int rc = get_others(r, ino, session, &others);

	if (!record_failed(rc)) {
		rc = others.size > HEAD_BYTES ? -ETXTBSY : 0;
	}
	return rc;
}

/* The session 0 stands for all. */
static int count_unclosed(struct kv_reader *r, uint64_t ino, uint64_t session,
			  size_t *count)
{
	CLEANUP(buffer_deinit) struct buffer inos = {};
	int rc = fs_unclosed(r, session, &inos);
	const uint64_t *all = (void *)inos.data;

	for (size_t i = 0; i < inos.size / sizeof *all; i++) {
		*count += all[i] == ino;
	}
	return rc;
}

int fs_program_require_closed(struct kv_reader *r, uint64_t ino,
			      uint64_t session)
{
	size_t count = 0, own_count = 0;
	int rc = count_unclosed(r, ino, 0, &count);

	if (rc == 0 && count > 0) {
		rc = count_unclosed(r, ino, session, &own_count);
	}
	return rc == 0 && count > own_count ? -ETXTBSY : rc;
}

struct listing {
	struct buffer *inos;
	int rc;
};

static bool on_record(void *context, struct bytes key, struct bytes value)
{
	struct listing *l = context;
	uint64_t ino = key_first(key);

	l->rc = key.size == 1 + NUMBER_BYTES && value.size % NUMBER_BYTES == 0
			? record_check(value, HEAD_BYTES + NUMBER_BYTES)
			: -EUCLEAN;
	if (l->inos != nullptr) {
		buffer_append(l->inos, &ino, sizeof ino);
	}
	return l->rc == 0;
}

int fs_program_list(struct kv_reader *r, struct buffer *inos)
{
	struct listing l = {inos, 0};
	struct key key;
	struct bytes all = key_all(&key, KEY_PROGRAM);
	int rc = kv_scan(r, all, all, on_record, &l);

	return rc != 0 ? record_error(rc) : l.rc;
}

int program_marks_check(struct kv_reader *r, struct buffer *)
{
	return fs_program_list(r, nullptr);
}

/* --- Changes -------------------------------------------------------------- */

/* A program was executable when it started, and its content has not changed since. So the usual
 * write needs no look at the marks. */
static bool may_run(const struct inode *file)
{
	return (file->attr.mode & (S_IXUSR | S_IXGRP | S_IXOTH)) != 0 ||
	       file->change_index > file->attr.version;
}

int program_marks_get_writable(struct change *c, uint64_t ino,
			       struct inode *file)
{
	int rc = inode_get_file(c->r, ino, file);

	if (rc != 0 || c->at->level < FS_LEVEL_UNDO || !may_run(file)) {
		return rc;
	}
	return fs_program_require_unmarked(
		c->r, ino, c->op->kind == FS_OP_SET ? 0 : c->at->session);
}

static int set_mark(struct change *c, uint64_t ino, bool is_marked)
{
	CLEANUP(buffer_deinit) struct buffer record = {};
	struct key key;
	int rc = get_others(c->r, ino, c->at->session, &record);

	if (is_marked) {
		put_le64(buffer_reserve(&record, NUMBER_BYTES), c->at->session);
		buffer_grow(&record, NUMBER_BYTES);
	}
	if (rc == 0 && record.size == HEAD_BYTES) {
		kv_remove(c->b, key_number(&key, KEY_PROGRAM, ino));
	} else if (rc == (is_marked ? -ENOENT : 0)) {
		kv_put(c->b, key_number(&key, KEY_PROGRAM, ino),
		       buffer_bytes(&record));
	}
	return rc == -ENOENT ? 0 : rc;
}

int op_execute(struct change *c)
{
	bool marks = (c->op->flags & FS_UNUSED) == 0;
	int rc = marks ? fs_program_require_closed(c->r, c->op->ino,
						   c->at->session)
		       : 0;

	return rc != 0 ? rc : set_mark(c, c->op->ino, marks);
}

int program_marks_end_session(struct change *c)
{
	CLEANUP(buffer_deinit) struct buffer inos = {};
	int rc = c->at->level >= FS_LEVEL_UNDO ? fs_program_list(c->r, &inos)
					       : 0;
	const uint64_t *all = (void *)inos.data;

	for (size_t i = 0; rc == 0 && i < inos.size / sizeof *all; i++) {
		rc = set_mark(c, all[i], false);
	}
	return rc;
}
