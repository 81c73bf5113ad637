/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/locked_walk.h"

#include <errno.h>
#include <string.h>

#include "fs/tree/records/backlink.h"

static void add_file(void *context, uint64_t ino, const struct fs_lock *lock,
		     bool)
{
	struct locked_walk *w = context;

	if (ino != w->file) {
		w->file = ino;
		buffer_append(&w->inos, &ino, sizeof ino);
		buffer_append(&w->shared_flags, "", 1);
	}
	if (lock->flags & FS_LOCK_ONE_NODE) {
		w->shared_flags.data[w->shared_flags.size - 1] = true;
	}
}

void locked_walk_begin(struct locked_walk *w, struct kv_reader *r,
		       struct fs_dir_pair pair)
{
	locked_walk_deinit(w);
	*w = (struct locked_walk){.r = r, .pair = pair};
	w->has_gaps = fs_locks(r, add_file, w) != 0;
}

void locked_walk_deinit(struct locked_walk *w)
{
	buffer_deinit(&w->path);
	buffer_deinit(&w->inos);
	buffer_deinit(&w->shared_flags);
	buffer_deinit(&w->names);
}

bool locked_walk_has_ended(const struct locked_walk *w)
{
	return w->next * sizeof w->file == w->inos.size &&
	       w->pos == w->names.size;
}

static bool add_name(void *context, uint64_t dir, struct bytes name)
{
	struct locked_walk *w = context;

	buffer_append(&w->names, &dir, sizeof dir);
	buffer_append_bytes(&w->names, name);
	buffer_append(&w->names, "", 1);
	w->name_count++;
	return true;
}

static void take_file(struct locked_walk *w)
{
	struct fs_attr attr = {};
	int rc;

	w->is_shared_memory = w->shared_flags.data[w->next] != 0;
	memcpy(&w->file, w->inos.data + w->next++ * sizeof w->file,
	       sizeof w->file);
	buffer_reset(&w->names);
	w->pos = w->name_count = 0;
	rc = fs_getattr(w->r, w->file, &attr);
	if (rc == 0 && attr.nlink > 0) {
		rc = fs_names(w->r, w->file, add_name, w);
	}
	w->has_gaps |= (rc != 0 && rc != -ESTALE) || w->name_count < attr.nlink;
}

bool locked_walk_step(struct locked_walk *w)
{
	int rc;

	if (w->pos == w->names.size) {
		take_file(w);
	}
	if (w->names.size == 0) {
		return false;
	}
	memcpy(&w->dir, w->names.data + w->pos, sizeof w->dir);
	w->name = bytes_of_text((const char *)w->names.data + w->pos +
				sizeof w->dir);
	w->pos += sizeof w->dir + w->name.size + 1;
	buffer_reset(&w->path);
	rc = fs_find_twin(w->r, w->pair, w->dir, w->name, &w->path, &w->twin);
	w->has_gaps |= rc != 0 && rc != -EXDEV;
	return rc == 0;
}
