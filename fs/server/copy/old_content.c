/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/old_content.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/stat.h>

/* An estimate for the versions of an inode and of its name. */
enum { RECORDS_BYTES = 768 };

static int enter(struct old_content *w)
{
	struct old_content_level *l = &w->levels[w->depth++];

	*l = (struct old_content_level){.dir = w->attr.ino,
					.path_size = w->path.size};
	return fs_dir_end(w->r, l->dir, &l->end);
}

static int examine(struct old_content *w, uint64_t ino)
{
	int rc = fs_getattr(w->r, ino, &w->attr);
	bool has_names = S_ISDIR(w->attr.mode) && w->attr.size > 0;
	uint64_t bytes = RECORDS_BYTES;

	if (rc != 0) {
		return rc;
	}
	w->is_unkept = has_names ? w->depth == LIMIT_REPLACE_DEPTH
				 : w->attr.size > LIMIT_HISTORY_SMALL_BYTES;
	bytes += w->is_unkept ? 0 : w->attr.blocks * S_BLKSIZE;
	w->overflows |= bytes > w->room_bytes;
	w->room_bytes -= MIN(bytes, w->room_bytes);
	return has_names && !w->is_unkept ? enter(w) : 0;
}

int old_content_begin(struct old_content *w, struct kv_reader *r, uint64_t top,
		      uint64_t room_bytes)
{
	w->r = r;
	w->room_bytes = room_bytes;
	return examine(w, top);
}

static bool take_name(void *context, const struct fs_dirent *entry)
{
	struct old_content *w = context;

	w->levels[w->depth - 1].cookie = entry->cookie;
	w->attr.ino = entry->ino;
	buffer_append(&w->path, "/", 1);
	buffer_append_bytes(&w->path, entry->name);
	return false;
}

int old_content_next(struct old_content *w)
{
	for (; w->depth > 0; w->depth--) {
		const struct old_content_level *l = &w->levels[w->depth - 1];
		int rc;

		w->path.size = l->path_size;
		rc = fs_readdir(w->r, l->dir, l->cookie, l->end, take_name, w);
		if (rc != 0 || w->path.size > l->path_size) {
			return rc != 0 ? rc : examine(w, w->attr.ino);
		}
	}
	return -ENOENT;
}

void old_content_deinit(struct old_content *w)
{
	buffer_deinit(&w->path);
}
