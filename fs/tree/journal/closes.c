/* SPDX-License-Identifier: Apache-2.0 */
/* closes.c - the marks of files that are not closed yet.
 *
 *   w session                        w session ino
 *    0  1  version                    0  1  version
 *    1  1  1: there are further ones
 *    8  -  inodes, 8 bytes each
 *
 * Most marks last for a few entries. They share one small record, which the
 * store writes once a batch. Only those that do not fit in get a key of their
 * own. */
#include "fs/tree/journal/closes.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/records/record.h"

enum { FURTHER_POS = 1, INODES_POS = 8, LIST_BYTES = INODES_POS + 56 * 8 };

static struct bytes list_key(struct key *key, const struct change *c)
{
	return key_number(key, KEY_UNCLOSED, c->at->session);
}

static struct bytes mark_key(struct key *key, const struct change *c,
			     uint64_t ino)
{
	return key_pair(key, KEY_UNCLOSED, c->at->session, ino);
}

/* Return the position of ino in the list, or 0. */
static size_t read_list(struct change *c, uint64_t ino, struct buffer *list)
{
	static const uint8_t empty[INODES_POS] = {RECORD_VERSION};
	struct key key;
	int rc = record_get(c->r, list_key(&key, c), INODES_POS, list, -ENOENT);

	if (rc != 0) {
		change_keep_failure(c, rc);
		buffer_reset(list);
		buffer_append(list, empty, sizeof empty);
	}
	for (size_t pos = INODES_POS; pos + 8 <= list->size; pos += 8) {
		if (get_le64(list->data + pos) == ino) {
			return pos;
		}
	}
	return 0;
}

static void mark(struct change *c, uint64_t ino)
{
	static const uint8_t version[] = {RECORD_VERSION};
	CLEANUP(buffer_deinit) struct buffer list = {};
	uint8_t number[8];
	struct key key;

	if (read_list(c, ino, &list) == 0) {
		if (list.size < LIST_BYTES) {
			if (list.data[FURTHER_POS]) {
				kv_remove(c->b, mark_key(&key, c, ino));
			}
			put_le64(number, ino);
			buffer_append(&list, number, sizeof number);
		} else {
			list.data[FURTHER_POS] = 1;
			kv_put(c->b, mark_key(&key, c, ino),
			       bytes_of(version, sizeof version));
		}
		kv_put(c->b, list_key(&key, c), buffer_bytes(&list));
	}
}

static void unmark(struct change *c, uint64_t ino)
{
	CLEANUP(buffer_deinit) struct buffer list = {};
	size_t pos = read_list(c, ino, &list);
	struct key key;

	if (list.data[FURTHER_POS]) {
		kv_remove(c->b, mark_key(&key, c, ino));
	}
	if (pos != 0) {
		list.size -= 8;
		memmove(list.data + pos, list.data + pos + 8, list.size - pos);
		kv_put(c->b, list_key(&key, c), buffer_bytes(&list));
	}
}

static void close_file(struct change *c, uint64_t ino)
{
	unmark(c, ino);
	journal_close(c, ino);
	notification_add_close(c, ino);
}

void closes_before(struct change *c)
{
	for (size_t i = 0; fs_op_closes(c->op) && i < c->op->closed_count;
	     i++) {
		close_file(c, c->op->closed[i]);
	}
}

void closes_after(struct change *c)
{
	if ((c->op->flags & FS_UNCLOSED) &&
	    (c->op->kind != FS_OP_CREATE || c->result->created)) {
		mark(c, c->result->attr.ino);
	}
}

static bool on_mark(void *context, struct bytes key, struct bytes value)
{
	uint64_t ino;

	if (key.size == 1 + 2 * sizeof ino) {
		ino = key_second(key);
		buffer_append(context, &ino, sizeof ino);
	}
	for (size_t pos = INODES_POS; pos + 8 <= value.size; pos += 8) {
		ino = get_le64(value.data + pos);
		buffer_append(context, &ino, sizeof ino);
	}
	return true;
}

int fs_unclosed(struct kv_reader *r, uint64_t session, struct buffer *inos)
{
	struct key key;
	struct bytes prefix = session != 0
				      ? key_number(&key, KEY_UNCLOSED, session)
				      : key_all(&key, KEY_UNCLOSED);

	return record_error(kv_scan(r, prefix, prefix, on_mark, inos));
}

int closes_end_session(struct change *c)
{
	static const struct fs_op without_origin = {.kind = FS_OP_CLOSE};
	CLEANUP(buffer_deinit) struct buffer inos = {};
	struct key key;
	uint64_t ino;
	int rc = c->at->level >= FS_LEVEL_CONDITIONS
			 ? fs_unclosed(c->r, c->at->session, &inos)
			 : 0;

	c->op = &without_origin;
	for (size_t pos = 0; rc == 0 && pos < inos.size; pos += sizeof ino) {
		memcpy(&ino, inos.data + pos, sizeof ino);
		close_file(c, ino);
		rc = c->failure;
	}
	if (rc == 0 && c->at->level >= FS_LEVEL_CONDITIONS) {
		kv_remove(c->b, list_key(&key, c));
	}
	c->op = nullptr;
	return rc;
}
