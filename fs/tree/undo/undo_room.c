/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/undo/undo_room.h"

#include "fs/tree/history/history_record.h"

enum { SECTOR_BYTES = 512, RECORDS_BYTES = 1024 };

/* The rule is that of has_space() in history.c. */
int fs_undo_room(struct kv_reader *r, struct fs_undo_room *room)
{
	struct history_summary s;
	struct fs_usage usage;
	int rc = history_summary_get(r, &s);

	*room = (struct fs_undo_room){};
	if (rc == 0) {
		rc = fs_usage(r, &usage);
	}
	if (rc == 0 && history_summary_is_on(&s)) {
		struct history_rooms rooms =
			history_summary_rooms(&s, usage.bytes_max);

		*room = (struct fs_undo_room){
			true, rooms.ordinary_bytes / 4 * 3, rooms.large_bytes};
	}
	return rc;
}

static bool take(uint64_t *room_bytes, uint64_t bytes)
{
	if (bytes > *room_bytes) {
		return false;
	}
	*room_bytes -= bytes;
	return true;
}

bool fs_undo_room_take(struct fs_undo_room *room, const struct fs_attr *attr,
		       size_t name_size)
{
	bool is_large = attr->size > LIMIT_HISTORY_SMALL_BYTES;

	return take(&room->bytes, RECORDS_BYTES + 4 * name_size) &&
	       take(is_large ? &room->large_bytes : &room->bytes,
		    attr->blocks * SECTOR_BYTES);
}
