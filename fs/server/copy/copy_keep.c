/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/copy_keep.h"

#include <sys/stat.h>

#include "fs/server/copy/file_compare.h"

struct link {
	uint64_t file, twin;
};

void copy_keep_begin(struct copy_keep *k, struct kv_reader *r, uint64_t target,
		     uint64_t staging)
{
	CHECK(k->unanswered_count == 0);
	buffer_reset(&k->links);
	k->phase = KEEP_SEARCHING;
	locked_walk_begin(&k->walk, r, (struct fs_dir_pair){target, staging});
}

void copy_keep_deinit(struct copy_keep *k)
{
	locked_walk_deinit(&k->walk);
	buffer_deinit(&k->claims);
	buffer_deinit(&k->links);
}

static bool has_extra_link(struct copy_keep *k)
{
	struct fs_attr attr;

	return k->links_dir != 0 &&
	       fs_lookup(k->walk.r, k->links_dir,
			 fs_keep_name(k->link_name, k->walk.twin), &attr) == 0;
}

/* A database with shared memory has further files that are not locked, such as
 * SQLite's NAME-wal. If only a part of it were kept, the programs with the old
 * files and those with the new ones would write to that part together. */
static bool is_part_of_database(const struct locked_walk *w)
{
	struct buffer memory = {};
	struct fs_attr attr;
	bool has_memory;

	buffer_append_bytes(&memory, w->name);
	buffer_printf(&memory, "-shm");
	has_memory = fs_lookup(w->r, w->dir, buffer_bytes(&memory), &attr) == 0;
	buffer_deinit(&memory);
	return has_memory || w->is_shared_memory;
}

/* A restore may have linked the file into the copy already (revision_walk.h). */
static void consider(struct copy_keep *k)
{
	const struct locked_walk *w = &k->walk;
	struct fs_attr file, copy;

	if (w->twin != 0 && w->twin != w->file && !has_extra_link(k) &&
	    !is_part_of_database(w) && fs_getattr(w->r, w->file, &file) == 0 &&
	    S_ISREG(file.mode) && fs_getattr(w->r, w->twin, &copy) == 0 &&
	    file_compare_attrs(w->r, &file, w->r, &copy)) {
		k->phase = file.size > 0 ? KEEP_COMPARING : KEEP_LINKING;
		k->size = file.size;
		k->offset = 0;
	}
}

static void compare(struct copy_keep *k)
{
	const struct locked_walk *w = &k->walk;

	if (!file_compare_piece(w->r, w->file, w->twin, k->size, &k->offset)) {
		k->phase = KEEP_SEARCHING;
	} else if (k->offset == k->size) {
		k->phase = KEEP_LINKING;
	}
}

static enum copy_keep_progress describe_link(struct copy_keep *k,
					     struct fs_op *op, uint64_t *number)
{
	struct link link = {k->walk.file, k->walk.twin};
	bool has_quota = k->limited_target != 0;
	struct usage_part allowance =
		has_quota ? FS_ALLOWANCE_ANY : (struct usage_part){};

	if (k->links_dir == 0) {
		*op = (struct fs_op){.kind = FS_OP_STAGE,
				     .flags = has_quota ? FS_QUOTA : 0,
				     .dir = k->limited_target,
				     .mode = S_IRWXU,
				     .allowance = allowance};
		return COPY_KEEP_STAGES;
	}
	*op = (struct fs_op){.kind = FS_OP_LINK,
			     .ino = link.file,
			     .dir = k->links_dir,
			     .name = fs_keep_name(k->link_name, link.twin),
			     .allowance = allowance};
	*number = k->links.size / sizeof link;
	buffer_append(&k->links, &link, sizeof link);
	k->unanswered_count++;
	k->phase = KEEP_SEARCHING;
	return COPY_KEEP_LINKS;
}

enum copy_keep_progress copy_keep_next(struct copy_keep *k, struct fs_op *op,
				       uint64_t *number)
{
	size_t count = k->claims.size / FS_CLAIM_BYTES + k->unanswered_count;

	for (int i = 0; i < LOCKED_WALK_STEPS && k->phase == KEEP_SEARCHING;
	     i++) {
		if (locked_walk_has_ended(&k->walk) || count == FS_CLAIMS_MAX) {
			return COPY_KEEP_ENDS;
		}
		if (locked_walk_step(&k->walk)) {
			consider(k);
		}
	}
	if (k->phase == KEEP_COMPARING) {
		compare(k);
	}
	return k->phase == KEEP_LINKING ? describe_link(k, op, number)
					: COPY_KEEP_PAUSES;
}

void copy_keep_staged(struct copy_keep *k, const struct fs_result *result)
{
	if (result->error == 0) {
		k->links_dir = result->attr.ino;
	} else {
		k->phase = KEEP_SEARCHING;
	}
}

/* The claim describes the file as it was compared, not as it is when linked. */
void copy_keep_linked(struct copy_keep *k, uint64_t number,
		      const struct fs_result *result)
{
	const struct link *link =
		(const struct link *)(void *)k->links.data + number;

	k->unanswered_count--;
	if (result->error == 0) {
		k->walk.has_gaps |= fs_keep_claim(k->walk.r, link->file,
						  link->twin, &k->claims) != 0;
	}
}

void copy_keep_claim(const struct copy_keep *k, struct fs_op *op)
{
	if (k->claims.size > 0) {
		op->links_dir = k->links_dir;
		op->claims = buffer_bytes(&k->claims);
	}
}
