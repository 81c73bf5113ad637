/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/paths/link_target.h"

#include <string.h>
#include <sys/stat.h>

enum { LINKS_MAX = 40 /* as in Linux */, LOOKUPS_MAX = 4096 };

struct walk {
	struct kv_reader *state;
	unsigned link_count, lookup_count;
};

static bool follow(struct walk *w, uint64_t dir, struct fs_attr *attr);

static bool resolve(struct walk *w, uint64_t dir, const char *path,
		    struct fs_attr *attr)
{
	while (path[0] != '\0') {
		struct bytes name = bytes_of(path, strcspn(path, "/"));

		if (++w->lookup_count > LOOKUPS_MAX ||
		    (dir == FS_ROOT &&
		     bytes_equal(name, bytes_of_text(".."))) ||
		    fs_lookup(w->state, dir, name, attr) != 0 ||
		    !follow(w, dir, attr)) {
			return false;
		}
		dir = attr->ino;
		path += name.size + strspn(path + name.size, "/");
	}
	return true;
}

static bool resolve_above(struct walk *w, uint64_t dir, const char *path,
			  struct fs_attr *attr)
{
	while (!resolve(w, dir, path, attr)) {
		if (dir == FS_ROOT || w->lookup_count > LOOKUPS_MAX ||
		    fs_parent(w->state, dir, &dir) != 0) {
			return false;
		}
	}
	return true;
}

/* A relative target may also leave the tree and come back. */
static bool resolve_target(struct walk *w, uint64_t dir, const char *target,
			   struct fs_attr *attr)
{
	if (target[0] != '/' && resolve(w, dir, target, attr)) {
		return true;
	}
	if (target[0] != '/' && strncmp(target, "../", 3) != 0) {
		return false;
	}
	while ((target = strchr(target, '/')) != nullptr) {
		target += strspn(target, "/");
		if (target[0] != '\0' && resolve_above(w, dir, target, attr)) {
			return true;
		}
	}
	return false;
}

static bool follow(struct walk *w, uint64_t dir, struct fs_attr *attr)
{
	CLEANUP(buffer_deinit) struct buffer target = {};

	return !S_ISLNK(attr->mode) ||
	       (++w->link_count <= LINKS_MAX &&
		fs_readlink(w->state, attr->ino, &target) == 0 &&
		resolve_target(w, dir, buffer_text(&target), attr));
}

struct fs_attr link_target(struct kv_reader *state, uint64_t dir,
			   const struct fs_attr *entry)
{
	struct fs_attr attr = *entry;

	return follow(&(struct walk){.state = state}, dir, &attr)
		       ? attr
		       : (struct fs_attr){};
}
