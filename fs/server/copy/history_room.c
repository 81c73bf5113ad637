/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/history_room.h"

#include <errno.h>
#include <string.h>

#include "fs/tree/history/revision_reader.h"

void history_room_begin(struct history_room *h, struct kv_reader *r,
			uint64_t own)
{
	h->r = r;
	h->own = own;
	if (fs_revision_room(r, &h->bytes) != 0 ||
	    fs_revision_pending(r, &h->retired) != 0) {
		h->bytes = 0;
	}
}

/* -ENOENT: nothing is left. */
static int visit_next(struct history_room *h)
{
	int rc = old_content_next(&h->walk);
	uint64_t dir;

	while (rc == -ENOENT && h->retired.size > 0) {
		h->retired.size -= sizeof dir;
		memcpy(&dir, h->retired.data + h->retired.size, sizeof dir);
		if (dir != h->own) {
			rc = old_content_begin(&h->walk, h->r, dir, h->bytes);
		}
	}
	return rc;
}

bool history_room_measure(struct history_room *h)
{
	for (int i = 0; i < OLD_CONTENT_STEPS && h->bytes > 0; i++) {
		int rc = visit_next(h);

		if (rc == -ENOENT) {
			return true;
		}
		h->bytes = rc == 0 ? h->walk.room_bytes : 0;
	}
	return h->bytes == 0;
}

void history_room_deinit(struct history_room *h)
{
	buffer_deinit(&h->retired);
	old_content_deinit(&h->walk);
}
