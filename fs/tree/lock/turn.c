/* SPDX-License-Identifier: Apache-2.0 */
/* turn.c - the queues of turn.h. An empty queue has no record.
 *
 *   M ino
 *    0  1  version
 *    1  -  sessions, 8 bytes each */
#include "fs/tree/lock/turn.h"

#include <string.h>

#include "fs/tree/change.h"
#include "fs/tree/records/key.h"

enum { SESSIONS_POS = 1, SESSION_BYTES = 8 };

static int read_queue(struct kv_reader *r, uint64_t ino, struct buffer *queue)
{
	struct key key;
	int rc = record_get(r, key_number(&key, KEY_TURN, ino),
			    SESSIONS_POS + SESSION_BYTES, queue, -ENOENT);

	if (rc != 0) {
		buffer_reset(queue);
		buffer_append(queue, &(uint8_t){RECORD_VERSION}, 1);
	}
	return rc == -ENOENT ? 0 : rc;
}

/* Return the position of the session, or 0. */
static size_t find(const struct buffer *queue, uint64_t session)
{
	for (size_t pos = SESSIONS_POS; pos + SESSION_BYTES <= queue->size;
	     pos += SESSION_BYTES) {
		if (get_le64(queue->data + pos) == session) {
			return pos;
		}
	}
	return 0;
}

int fs_turn_get(struct kv_reader *r, uint64_t ino, uint64_t session,
		struct fs_turn *turn)
{
	CLEANUP(buffer_deinit) struct buffer queue = {};
	int rc = read_queue(r, ino, &queue);

	turn->count = (queue.size - SESSIONS_POS) / SESSION_BYTES;
	turn->holder =
		turn->count > 0 ? get_le64(queue.data + SESSIONS_POS) : 0;
	turn->has_session = find(&queue, session) != 0;
	return rc;
}

static bool on_queue(void *context, struct bytes key, struct bytes)
{
	buffer_append(context, &(uint64_t){key_first(key)}, sizeof(uint64_t));
	return true;
}

int fs_turn_files(struct kv_reader *r, struct buffer *inos)
{
	struct key key;
	struct bytes prefix = key_all(&key, KEY_TURN);

	return record_error(kv_scan(r, prefix, prefix, on_queue, inos));
}

static int change_queue(struct change *c, uint64_t ino, bool joins)
{
	CLEANUP(buffer_deinit) struct buffer queue = {};
	int rc = read_queue(c->r, ino, &queue);
	size_t pos = find(&queue, c->at->session);
	struct key key;

	if (rc != 0 || joins == (pos != 0)) {
		return rc;
	}
	if (joins) {
		put_le64(buffer_reserve(&queue, SESSION_BYTES), c->at->session);
		buffer_grow(&queue, SESSION_BYTES);
	} else {
		queue.size -= SESSION_BYTES;
		memmove(queue.data + pos, queue.data + pos + SESSION_BYTES,
			queue.size - pos);
	}
	if (queue.size > SESSIONS_POS) {
		kv_put(c->b, key_number(&key, KEY_TURN, ino),
		       buffer_bytes(&queue));
	} else {
		kv_remove(c->b, key_number(&key, KEY_TURN, ino));
	}
	notification_add_turn(c, ino);
	return 0;
}

int op_turn(struct change *c)
{
	return change_queue(c, c->op->ino, c->op->kind == FS_OP_ASK_TURN);
}

int turn_end_session(struct change *c)
{
	CLEANUP(buffer_deinit) struct buffer inos = {};
	int rc = fs_turn_files(c->r, &inos);
	uint64_t ino;

	for (size_t pos = 0; rc == 0 && pos < inos.size; pos += sizeof ino) {
		memcpy(&ino, inos.data + pos, sizeof ino);
		rc = change_queue(c, ino, false);
	}
	return rc;
}
