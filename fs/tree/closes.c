/* SPDX-License-Identifier: Apache-2.0 */
/* closes.c - the value of a mark is one byte, the version of its record. */
#include "fs/tree/closes.h"

#include <string.h>
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/journal.h"
#include "fs/tree/record.h"

static struct bytes mark_key(struct key *key, const struct change *c,
			     uint64_t ino)
{
	return key_pair(key, KEY_UNCLOSED, c->at->session, ino);
}

static void close_file(struct change *c, uint64_t ino)
{
	struct key key;

	kv_remove(c->b, mark_key(&key, c, ino));
	journal_close(c, ino);
	note_close(c, ino);
}

void closes_before(struct change *c)
{
	for (size_t i = 0; fs_op_closes(c->op) && i < c->op->ino_count; i++) {
		close_file(c, c->op->inos[i]);
	}
}

void closes_after(struct change *c)
{
	static const uint8_t mark[] = {RECORD_VERSION};
	struct key key;

	if ((c->op->flags & FS_UNCLOSED) &&
	    (c->op->kind != FS_OP_CREATE || c->result->created)) {
		kv_put(c->b, mark_key(&key, c, c->result->attr.ino),
		       bytes_of(mark, sizeof mark));
	}
}

int op_close(struct change *c)
{
	(void)c;
	return 0;
}

static bool on_mark(void *context, struct bytes key, struct bytes value)
{
	(void)value;
	if (key.size == 1 + 2 * sizeof(uint64_t)) {
		uint64_t ino = key_second(key);

		buffer_append(context, &ino, sizeof ino);
	}
	return true;
}

int fs_unclosed(struct kv_reader *r, uint64_t session, struct buffer *inos)
{
	struct key key;
	struct bytes prefix = key_number(&key, KEY_UNCLOSED, session);

	return record_error(kv_scan(r, prefix, prefix, on_mark, inos));
}

int closes_end_session(struct change *c)
{
	static const struct fs_op of_nobody = {.kind = FS_OP_CLOSE};
	struct buffer inos = {0};
	uint64_t ino;
	int rc = c->at->level >= FS_LEVEL_CONDITIONS
			 ? fs_unclosed(c->r, c->at->session, &inos)
			 : 0;

	c->op = &of_nobody;
	for (size_t pos = 0; rc == 0 && pos < inos.size; pos += sizeof ino) {
		memcpy(&ino, inos.data + pos, sizeof ino);
		close_file(c, ino);
		rc = c->failure;
	}
	c->op = NULL;
	buffer_deinit(&inos);
	return rc;
}
