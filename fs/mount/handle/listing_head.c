/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/handle/listing_head.h"

#include <string.h>

#include "base/mem.h"
#include "fs/status/local/holdings.h"

/* In listing_head.entries, the name follows. */
struct record {
	uint64_t ino;
	uint64_t cookie;
	uint32_t type;
	uint32_t name_size;
};

static bool add_entry(void *context, const struct fs_dirent *entry)
{
	struct listing_head *head = context;
	struct record record = {entry->ino, entry->cookie, entry->type,
				(uint32_t)entry->name.size};

	if (head->entries.size + sizeof record + entry->name.size >=
	    LISTING_HEAD_BYTES) {
		return false;
	}
	buffer_append(&head->entries, &record, sizeof record);
	buffer_append_bytes(&head->entries, entry->name);
	return true;
}

struct listing_head *listing_head_new(struct kv_reader *r, uint64_t dir,
				      uint64_t end, uint32_t uid)
{
	struct listing_head *head;
	struct fs_attr attr;

	if (!holding_take(HOLDING_LISTINGS, uid, 1)) {
		return nullptr;
	}
	head = mem_zalloc(sizeof *head);
	head->uid = uid;
	if (fs_getattr(r, dir, &attr) != 0 ||
	    fs_readdir(r, dir, 0, end, add_entry, head) != 0) {
		listing_head_free(head);
		return nullptr;
	}
	head->version = attr.version;
	return head;
}

void listing_head_free(struct listing_head *head)
{
	if (head != nullptr) {
		buffer_deinit(&head->entries);
		holding_release(HOLDING_LISTINGS, head->uid, 1);
		mem_free(head);
	}
}

bool listing_head_read(const struct listing_head *head, uint64_t after,
		       fs_visit visit, void *context)
{
	for (size_t pos = 0; pos < head->entries.size;) {
		const uint8_t *at = head->entries.data + pos;
		struct fs_dirent entry;
		struct record record;

		memcpy(&record, at, sizeof record);
		entry = (struct fs_dirent){
			.name = bytes_of(at + sizeof record, record.name_size),
			.ino = record.ino,
			.type = record.type,
			.cookie = record.cookie,
		};
		if (entry.cookie > after && !visit(context, &entry)) {
			return false;
		}
		pos += sizeof record + record.name_size;
	}
	return true;
}
