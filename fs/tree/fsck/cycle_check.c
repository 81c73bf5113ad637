/* SPDX-License-Identifier: Apache-2.0 */
/* cycle_check.c - the part of fs_check() that finds cycles of directories (T8).
 *
 * Each directory is known to have one name, in its parent. So a walk down from
 * the root and from the staging directories cannot enter a cycle, and misses
 * exactly the directories in or below one. Walking up from each directory
 * instead would take quadratic time, or memory for marks.
 *
 * The walk remembers its place in the nearest PLACES_MAX ancestors. In any
 * other it searches for the child from which it returns. That happens once for
 * each child with so many levels below it. */
#include <sys/stat.h>

#include "base/mem.h"
#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/dentry.h"

enum { PLACES_MAX = 32768 };

struct place {
	uint64_t dir;
	uint64_t cookie; /* of the last entry that is done */
};

struct walk {
	struct check *k;
	uint64_t left_count; /* directories that are not reached yet */
	struct place at;
	uint64_t depth;
	struct place *places; /* a ring, by depth */
	size_t capacity;
	uint64_t forgotten_count; /* of the ancestors, from the top */
	/* For find_child(). */
	uint64_t wanted;
	uint64_t found;
};

static bool on_cookie(void *context, struct bytes key, struct bytes value)
{
	struct walk *w = context;
	struct dentry entry;
	struct bytes name;

	if (dentry_of_cookie(key, value, &entry, &name) != 0 ||
	    entry.cookie <= w->at.cookie || !S_ISDIR(entry.type) ||
	    (w->wanted != 0 && entry.ino != w->wanted)) {
		return true;
	}
	w->at.cookie = entry.cookie;
	w->found = entry.ino;
	return false;
}

/* Move on to the subdirectory `wanted` or, if that is 0, to the next one.
 * Return its number, or 0. */
static uint64_t find_child(struct walk *w, uint64_t wanted)
{
	struct key from, prefix;

	w->wanted = wanted;
	w->found = 0;
	(void)!kv_scan(w->k->r,
		       key_pair(&from, KEY_COOKIE, w->at.dir, w->at.cookie),
		       key_number(&prefix, KEY_COOKIE, w->at.dir), on_cookie,
		       w);
	return w->found;
}

static void reach(struct walk *w, uint64_t dir)
{
	w->at = (struct place){.dir = dir};
	w->left_count--;
	balance_add(&w->k->reached, dir, 0, -1);
}

static void descend(struct walk *w, uint64_t child)
{
	size_t i = w->depth++ % PLACES_MAX;

	w->places = mem_grow(w->places, &w->capacity, i + 1, sizeof w->at);
	w->places[i] = w->at;
	if (w->depth - w->forgotten_count > PLACES_MAX) {
		w->forgotten_count++;
	}
	reach(w, child);
}

static bool ascend(struct walk *w)
{
	uint64_t child = w->at.dir;

	if (--w->depth >= w->forgotten_count) {
		w->at = w->places[w->depth % PLACES_MAX];
		return true;
	}
	w->forgotten_count--;
	w->at.cookie = 0;
	return fs_parent(w->k->r, child, &w->at.dir) == 0 &&
	       find_child(w, child) != 0;
}

/* left_count ends the walk whatever the state contains. */
static bool walk_from(struct walk *w, uint64_t top)
{
	bool goes_on = true;

	w->depth = w->forgotten_count = 0;
	reach(w, top);
	while (goes_on && w->left_count > 0) {
		uint64_t child = find_child(w, 0);

		if (child != 0) {
			descend(w, child);
		} else {
			goes_on = w->depth > 0 && ascend(w);
		}
	}
	return w->left_count > 0;
}

/* staging_check() reports a record that belongs to no such directory. */
static bool on_staging(void *context, const struct staging *record)
{
	struct walk *w = context;
	uint64_t parent;

	return fs_parent(w->k->r, record->ino, &parent) != 0 || parent != 0 ||
	       walk_from(w, record->ino);
}

void cycle_check(struct check *k)
{
	struct walk w = {.k = k, .left_count = k->directory_count};
	struct fs_attr root;

	if (fs_getattr(k->r, FS_ROOT, &root) != 0 || !S_ISDIR(root.mode) ||
	    root.nlink == 0) {
		check_fail(k, 0, "T8: the root is not a directory");
	}
	if (!check_has_failed(k) && walk_from(&w, FS_ROOT) &&
	    staging_each(k->r, on_staging, &w) != 0) {
		check_fail(k, 0, "SD1: a bad record of a staging directory");
	}
	mem_free(w.places);
	check_balance(k, &k->reached, SUBJECT_INODE,
		      "T8: no way leads from a directory to the root");
}
