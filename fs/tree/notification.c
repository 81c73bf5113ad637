/* SPDX-License-Identifier: Apache-2.0 */
/* notification.c - encodes notifications for watchers: kind (1 byte), inode
 * (8), directory (8), size of the node's name (1), that name, name.
 *
 * There is one notification for each inode whose content or attributes changed,
 * and one for each name. A notification about a name implies that its directory
 * has changed. */
#include <string.h>

#include "fs/tree/change.h"

enum { HEAD_BYTES = 18 };

static void add(struct change *c, enum fs_notification_kind kind, uint64_t ino,
		uint64_t dir, struct bytes name)
{
	uint8_t text[HEAD_BYTES + LIMIT_NODE_NAME_BYTES + LIMIT_NAME_BYTES];
	size_t size = HEAD_BYTES;

	CHECK(name.size <= LIMIT_NAME_BYTES);
	text[0] = (uint8_t)kind;
	put_le64(text + 1, ino);
	put_le64(text + 9, dir);
	if (c->op != nullptr && c->op->origin.is_mount) {
		struct bytes node = bytes_of_text(c->op->origin.node);

		memcpy(text + size, node.data, node.size);
		size += node.size;
	}
	text[17] = (uint8_t)(size - HEAD_BYTES);
	if (name.size > 0) {
		memcpy(text + size, name.data, name.size);
	}
	c->has_changed = c->has_changed || kind != FS_NOTIFICATION_CLOSE;
	kv_notify(c->b, bytes_of(text, size + name.size));
}

void notification_add_content(struct change *c, uint64_t ino)
{
	add(c, FS_NOTIFICATION_CONTENT, ino, 0, bytes_of(nullptr, 0));
}

void notification_add_attr(struct change *c, uint64_t ino)
{
	add(c, FS_NOTIFICATION_ATTR, ino, 0, bytes_of(nullptr, 0));
}

void notification_add_close(struct change *c, uint64_t ino)
{
	add(c, FS_NOTIFICATION_CLOSE, ino, 0, bytes_of(nullptr, 0));
}

void notification_add_locks(struct change *c, uint64_t ino)
{
	add(c, FS_NOTIFICATION_LOCKS, ino, 0, bytes_of(nullptr, 0));
}

void notification_add_turn(struct change *c, uint64_t ino)
{
	add(c, FS_NOTIFICATION_TURN, ino, 0, bytes_of(nullptr, 0));
}

void notification_add_reload(struct change *c)
{
	add(c, FS_NOTIFICATION_RELOAD, 0, 0, bytes_of(nullptr, 0));
}

void notification_add_store(struct change *c, uint64_t ino)
{
	add(c, FS_NOTIFICATION_STORE, ino, 0, bytes_of(nullptr, 0));
}

void notification_add_registration(struct change *c)
{
	add(c, FS_NOTIFICATION_REGISTRATION, c->op->holder, c->at->session,
	    bytes_of(nullptr, 0));
}

void notification_add_entry(struct change *c, uint64_t dir, struct bytes name,
			    uint64_t ino)
{
	add(c, FS_NOTIFICATION_ENTRY, ino, dir, name);
}

void notification_add_owners(struct change *c)
{
	struct bytes node = bytes_of_text(c->op->origin.node);
	uint8_t head[HEAD_BYTES] = {FS_NOTIFICATION_OWNERS,
				    [17] = (uint8_t)node.size};
	CLEANUP(buffer_deinit) struct buffer text = {};

	put_le64(head + 9, c->op->mode);
	buffer_append(&text, head, sizeof head);
	buffer_append_bytes(&text, node);
	buffer_append_bytes(&text, c->op->owners);
	kv_notify(c->b, buffer_bytes(&text));
}

int fs_notification_decode(struct bytes encoded,
			   struct fs_notification *decoded)
{
	size_t name_pos;

	if (encoded.size < HEAD_BYTES) {
		return STATUS_MALFORMED;
	}
	name_pos = HEAD_BYTES + (size_t)encoded.data[17];
	if (encoded.size < name_pos) {
		return STATUS_MALFORMED;
	}
	*decoded = (struct fs_notification){
		.kind = (enum fs_notification_kind)encoded.data[0],
		.ino = get_le64(encoded.data + 1),
		.dir = get_le64(encoded.data + 9),
		.mount = bytes_of(encoded.data + HEAD_BYTES, encoded.data[17]),
		.name = bytes_of(encoded.data + name_pos,
				 encoded.size - name_pos),
	};
	if (decoded->kind == FS_NOTIFICATION_OWNERS) {
		return 0;
	}
	if (decoded->name.size > LIMIT_NAME_BYTES ||
	    decoded->kind < FS_NOTIFICATION_CONTENT ||
	    decoded->kind > FS_NOTIFICATION_REGISTRATION ||
	    (decoded->name.size > 0) !=
		    (decoded->kind == FS_NOTIFICATION_ENTRY)) {
		return STATUS_MALFORMED;
	}
	return 0;
}
