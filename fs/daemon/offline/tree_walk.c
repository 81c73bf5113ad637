/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/offline/tree_walk.h"

#include <errno.h>
#include <search.h>
#include <stdckdint.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "fs/tree/tags/tag.h"

/* A directory that has been entered and not left. */
struct level {
	struct fs_attr attr;
	uint64_t cookie; /* of the last entry that was visited */
	size_t path_size;
};

struct walk {
	struct kv_reader *r;
	const struct tree_walk_visitor *visitor;
	struct buffer *problem;
	struct buffer path;
	struct level *levels;
	size_t depth;
	size_t capacity;
	void *seen; /* tsearch(3): inode numbers */
	/* Set by take_entry(). */
	uint64_t ino; /* 0: the directory has no more entries */
	bool is_plain;
};

int tree_walk_explain(int error, const char *path, struct buffer *problem)
{
	if (error == -ENOENT || error == -ENOTDIR || error == -ELOOP ||
	    error == -ENAMETOOLONG) {
		buffer_printf(problem, "%s: %s (%s)", path, strerror(-error),
			      error == -ELOOP ? "symbolic links in the path "
						"are not followed"
					      : "in the backup");
		return STATUS_NOT_FOUND;
	}
	buffer_printf(problem, "the backup is damaged: %s cannot be read",
		      path);
	return STATUS_CORRUPT;
}

#define TAGS TREE_WALK_TAGS "/"

/* path begins with the name of a tag. */
static int resolve_in_tag(struct kv_reader *r, const char *path,
			  struct fs_attr *attr)
{
	size_t size = strcspn(path, "/");
	CLEANUP(mem_release) char *name = mem_printf("%.*s", (int)size, path);
	struct fs_tag tag;
	int rc = fs_tag_get(r, name, &tag);

	strcpy(tag.path, "/");
	rc = rc != 0 ? rc : fs_tag_resolve(r, &tag, path + size, attr);
	return rc == -EINVAL ? -ENOENT : rc;
}

int tree_walk_resolve(struct kv_reader *r, const char *path,
		      struct fs_attr *attr)
{
	const char *name = strncmp(path, TAGS, strlen(TAGS)) == 0
				   ? path + strlen(TAGS)
				   : nullptr;
	int rc = name != nullptr ? resolve_in_tag(r, name, attr)
				 : fs_resolve(r, path, attr);

	return rc == 0 && attr->is_registered ? -ENOENT : rc;
}

static int by_number(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a;
	uint64_t y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

/* Remember the inode, and return whether it was known. */
static bool was_seen(struct walk *w, uint64_t ino)
{
	if (tfind(&ino, &w->seen, by_number) != nullptr) {
		return true;
	}
	CHECK(tsearch(mem_copy(&ino, sizeof ino), &w->seen, by_number) !=
	      nullptr);
	return false;
}

/* The entry is the one at w->path, in the innermost directory. */
static struct tree_walk_entry entry_of(struct walk *w, struct fs_attr attr)
{
	const char *path = buffer_text(&w->path);

	return (struct tree_walk_entry){
		.path = path[0] != '\0' ? path : "/",
		.name = w->depth > 0
				? path + w->levels[w->depth - 1].path_size + 1
				: nullptr,
		.attr = attr,
	};
}

static int enter(struct walk *w, struct fs_attr attr)
{
	struct tree_walk_entry entry = entry_of(w, attr);
	bool is_directory = S_ISDIR(attr.mode);

	entry.is_repeated =
		(is_directory || attr.nlink > 1) && was_seen(w, attr.ino);
	if (is_directory && entry.is_repeated) {
		return tree_walk_explain(-EUCLEAN, entry.path, w->problem);
	}
	if (is_directory) {
		w->levels = mem_grow(w->levels, &w->capacity, w->depth + 1,
				     sizeof *w->levels);
		w->levels[w->depth++] = (struct level){attr, 0, w->path.size};
	}
	return w->visitor->enter(w->visitor->context, &entry);
}

static int leave(struct walk *w)
{
	struct fs_attr attr = w->levels[--w->depth].attr;
	struct tree_walk_entry entry = entry_of(w, attr);

	return w->visitor->leave != nullptr
		       ? w->visitor->leave(w->visitor->context, &entry)
		       : 0;
}

static bool is_plain(struct bytes name)
{
	return name.size > 0 && name.size <= LIMIT_NAME_BYTES &&
	       memchr(name.data, '/', name.size) == nullptr &&
	       memchr(name.data, '\0', name.size) == nullptr &&
	       !bytes_equal(name, bytes_of_text(".")) &&
	       !bytes_equal(name, bytes_of_text(".."));
}

static bool take_entry(void *context, const struct fs_dirent *entry)
{
	struct walk *w = context;

	if (entry->is_registered) {
		return true;
	}
	w->levels[w->depth - 1].cookie = entry->cookie;
	w->ino = entry->ino;
	w->is_plain = entry->ino != 0 && is_plain(entry->name);
	buffer_append(&w->path, "/", 1);
	buffer_append_bytes(&w->path, entry->name);
	return false;
}

/* Visit the next entry of the innermost directory, or leave that. */
static int step(struct walk *w)
{
	const struct level *level = &w->levels[w->depth - 1];
	struct fs_attr attr;
	int error;

	w->path.size = level->path_size;
	w->ino = 0;
	w->is_plain = true;
	error = fs_readdir(w->r, level->attr.ino, level->cookie, UINT64_MAX,
			   take_entry, w);
	if (error == 0 && w->is_plain && w->ino == 0) {
		return leave(w);
	}
	if (error != 0 || !w->is_plain ||
	    fs_getattr(w->r, w->ino, &attr) != 0) {
		return tree_walk_explain(
			-EUCLEAN, entry_of(w, level->attr).path, w->problem);
	}
	return enter(w, attr);
}

int tree_walk(struct kv_reader *r, const char *path,
	      const struct tree_walk_visitor *visitor, struct buffer *problem)
{
	struct walk w = {.r = r, .visitor = visitor, .problem = problem};
	struct fs_attr attr;
	size_t size = strlen(path);
	int rc = tree_walk_resolve(r, path, &attr);

	if (rc != 0) {
		return tree_walk_explain(rc, path, problem);
	}
	while (size > 0 && path[size - 1] == '/') {
		size--;
	}
	buffer_append(&w.path, path, size);
	rc = enter(&w, attr);
	while (rc == 0 && w.depth > 0) {
		rc = step(&w);
	}
	tdestroy(w.seen, mem_free);
	mem_free(w.levels);
	buffer_deinit(&w.path);
	return rc;
}

static int count(void *context, const struct tree_walk_entry *entry)
{
	struct tree_counts *counts = context;
	uint32_t mode = entry->attr.mode;

	if (entry->is_repeated) {
		return 0;
	}
	if (S_ISREG(mode)) {
		counts->files++;
		if (ckd_add(&counts->bytes, counts->bytes, entry->attr.size)) {
			counts->bytes = UINT64_MAX;
		}
	} else if (S_ISDIR(mode)) {
		counts->directories++;
	} else if (S_ISLNK(mode)) {
		counts->symlinks++;
	} else {
		counts->special_files++;
	}
	return 0;
}

int tree_walk_count(struct kv_reader *r, const char *path,
		    struct tree_counts *counts, struct buffer *problem)
{
	const struct tree_walk_visitor visitor = {count, nullptr, counts};

	return tree_walk(r, path, &visitor, problem);
}
