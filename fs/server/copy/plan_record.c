/* SPDX-License-Identifier: Apache-2.0 */
/* plan_record.c - records the edits of a plan (plan.h), and adds up what they cost: in the
 * tree, in each quota and in the history. */
#include <errno.h>
#include <search.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "fs/server/copy/plan.h"
#include "fs/tree/records/quota.h"

struct plan_node *plan_node_at(const struct plan *p, size_t i)
{
	CHECK(i < plan_node_count(p));
	return (struct plan_node *)(void *)p->nodes.data + i;
}

size_t plan_node_count(const struct plan *p)
{
	return p->nodes.size / sizeof(struct plan_node);
}

struct plan_edit *plan_edit_at(const struct plan *p, size_t i)
{
	return (struct plan_edit *)(void *)p->edits.data + i;
}

size_t plan_edit_count(const struct plan *p)
{
	return p->edits.size / sizeof(struct plan_edit);
}

struct plan_quota *plan_quota_at(const struct plan *p, size_t i)
{
	return (struct plan_quota *)(void *)p->quotas.data + i;
}

size_t plan_quota_count(const struct plan *p)
{
	return p->quotas.size / sizeof(struct plan_quota);
}

struct plan_quota *plan_quota_of(struct plan *p, uint64_t number)
{
	struct plan_quota new = {.number = number};

	for (size_t i = plan_quota_count(p); i > 0; i--) {
		if (plan_quota_at(p, i - 1)->number == number) {
			return plan_quota_at(p, i - 1);
		}
	}
	buffer_append(&p->quotas, &new, sizeof new);
	return plan_quota_at(p, plan_quota_count(p) - 1);
}

/* Does one of the paths consist of the present one, and then begin with `next`? */
static bool continues(struct plan *p, struct bytes paths, char next)
{
	const char *all = (const char *)paths.data;

	for (size_t pos = 0; pos < paths.size; pos += strlen(all + pos) + 1) {
		if (bytes_starts_with(bytes_of_text(all + pos),
				      buffer_bytes(&p->path)) &&
		    all[pos + p->path.size] == next) {
			return true;
		}
	}
	return false;
}

bool plan_is_at(struct plan *p, struct bytes paths)
{
	return continues(p, paths, '\0');
}

bool plan_is_above(struct plan *p, struct bytes paths)
{
	return continues(p, paths, '/');
}

void plan_add_edit(struct plan *p, struct plan_edit edit, struct bytes text)
{
	edit.pos = p->texts.size;
	edit.size = (uint16_t)text.size;
	buffer_append_bytes(&p->texts, text);
	buffer_append(&p->edits, &edit, sizeof edit);
}

void plan_add_copy(struct plan *p, uint64_t quota, uint64_t bytes)
{
	struct usage_part *added = &plan_quota_of(p, quota)->added;

	added->bytes += bytes;
	added->inodes++;
	p->added.bytes += bytes;
	p->added.inodes++;
}

void plan_list(struct plan *p, struct path_list *list)
{
	path_list_add_shown(list, p->request.scope, plan_path(p),
			    PLAN_LIST_BYTES);
}

void plan_note(struct plan *p, enum copy_effect effect, uint32_t mode,
	       bool is_loss)
{
	p->counts[effect]++;
	if (is_loss && p->undo_room.is_on) {
		plan_list(p, &p->losses);
	}
	if (p->request.lists) {
		CLEANUP(buffer_deinit) struct buffer path = {};

		scope_show(p->request.scope, buffer_text(&p->path), &path);
		copy_line_encode(&(struct copy_line){effect, S_ISDIR(mode),
						     is_loss,
						     buffer_text(&path)},
				 &p->listing);
	}
}

/* --- Old content ---------------------------------------------------------- */

/* A directory on the way to the present name. */
struct level {
	uint64_t dir;
	uint64_t cookie; /* of the last name that was visited */
	size_t path_size;
};

struct descent {
	struct plan *p;
	struct buffer stack; /* struct level */
	size_t depth; /* of the first of them, below the top of the plan */
	int rc;
};

static struct level *deepest(const struct descent *d)
{
	return (struct level *)(void *)(d->stack.data + d->stack.size) - 1;
}

/* A restore cannot bring back what lies too deep. A registered file is not meant to last.
 * The bytes of a file are freed only with its last name. */
static void take_inode(struct descent *d, const struct fs_attr *attr,
		       uint64_t bytes, enum copy_effect effect)
{
	struct plan *p = d->p;
	struct usage_part *freed =
		&plan_quota_of(p, fs_quota_charged(attr))->freed;
	struct level below = {.dir = attr->ino, .path_size = p->path.size};
	size_t depth = d->depth + d->stack.size / sizeof below;
	bool is_held =
		attr->is_registered ||
		(p->undo_room.is_on && depth <= LIMIT_REPLACE_DEPTH &&
		 fs_undo_room_take(&p->undo_room, attr,
				   strlen(strrchr(plan_path(p), '/') + 1)));

	freed->inodes++;
	if (S_ISDIR(attr->mode) || attr->nlink == 1) {
		freed->bytes += bytes;
	}
	plan_note(p, effect, attr->mode,
		  !is_held && (p->undo_room.is_on || !S_ISDIR(attr->mode)));
	if (S_ISDIR(attr->mode)) {
		buffer_append(&d->stack, &below, sizeof below);
	} else {
		buffer_append(&p->victims, &attr->ino, sizeof attr->ino);
	}
}

static int take(struct descent *d, uint64_t ino, enum copy_effect effect)
{
	struct fs_attr attr;
	uint64_t bytes;
	int rc = fs_quota_charge(d->p->r, ino, &attr, &bytes);

	if (rc == 0 && d->stack.size > 0) {
		rc = plan_may_take(d->p, deepest(d)->dir, &attr);
	}
	if (rc == 0) {
		take_inode(d, &attr, bytes, effect);
	}
	return rc;
}

static bool on_entry(void *context, const struct fs_dirent *entry)
{
	struct descent *d = context;
	struct buffer *path = &d->p->path;

	deepest(d)->cookie = entry->cookie;
	path->size = deepest(d)->path_size;
	buffer_append(path, "/", 1);
	buffer_append_bytes(path, entry->name);
	d->rc = take(d, entry->ino, COPY_REMOVES);
	return d->rc == 0 && !S_ISDIR(entry->type);
}

static size_t depth_of(struct plan *p)
{
	size_t depth = 0;

	for (size_t i = strlen(p->request.path); i < p->path.size; i++) {
		depth += p->path.data[i] == '/';
	}
	return depth;
}

int plan_take_away(struct plan *p, uint64_t ino, enum copy_effect effect)
{
	struct descent d = {.p = p, .depth = depth_of(p)};
	size_t path_size = p->path.size;
	int rc = take(&d, ino, effect);

	while (rc == 0 && d.stack.size > 0) {
		size_t size = d.stack.size;

		rc = fs_readdir(p->r, deepest(&d)->dir, deepest(&d)->cookie,
				UINT64_MAX, on_entry, &d);
		rc = rc != 0 ? rc : d.rc;
		if (d.stack.size == size) {
			d.stack.size -= sizeof(struct level);
		}
	}
	p->path.size = path_size;
	buffer_deinit(&d.stack);
	return rc;
}

/* --- Hard links ----------------------------------------------------------- */

struct pair {
	uint64_t ino;
	uint64_t partner;
};

static int by_ino(const void *a, const void *b)
{
	const struct pair *x = a, *y = b;

	return (x->ino > y->ino) - (x->ino < y->ino);
}

bool plan_pair(struct plan *p, uint64_t source_ino, uint64_t ino)
{
	const struct pair pairs[] = {{source_ino, ino}, {ino, source_ino}};

	for (size_t i = 0; i < COUNT_OF(pairs); i++) {
		struct pair **found = tfind(&pairs[i], &p->pairs[i], by_ino);

		if (found != nullptr) {
			return (*found)->partner == pairs[i].partner;
		}
	}
	for (size_t i = 0; i < COUNT_OF(pairs); i++) {
		const void *node = tsearch(mem_copy(&pairs[i], sizeof pairs[i]),
					   &p->pairs[i], by_ino);

		CHECK(node != nullptr);
	}
	return true;
}

void plan_drop_pairs(struct plan *p)
{
	tdestroy(p->pairs[0], mem_free);
	tdestroy(p->pairs[1], mem_free);
}
