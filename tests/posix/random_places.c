/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/posix/random_places.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

static struct inode *root;
static struct inode *working_directories[MOUNTS];
static struct inode *binds[SLOTS];
static struct place covers[SLOTS]; /* no directory: none, or it may be gone */
static bool is_exchanged[SLOTS];   /* the cover falls under rule 4 */

/* The places where a kernel may still have a directory. A step adds at most
 * seven. */
static struct stale {
	int mount;
	const struct inode
		*directory; /* nullptr: it has been looked up since */
	struct place place;
} stales[7 * STEPS_MAX];
static size_t stale_count;

void places_reset(struct inode *new_root)
{
	root = new_root;
	for (int i = 0; i < MOUNTS; i++) {
		working_directories[i] = root;
	}
	memset(binds, 0, sizeof binds);
	memset(covers, 0, sizeof covers);
	stale_count = 0;
}

/* --- Changes -------------------------------------------------------------- */

static bool is_same(struct place a, struct place b)
{
	return a.directory == b.directory && a.name == b.name;
}

static bool is_at_or_below(struct place p, struct place top)
{
	while (p.directory != nullptr && !is_same(p, top)) {
		p = p.directory->place;
	}
	return p.directory != nullptr;
}

/* Return the directory that is at this place, or nullptr. */
static struct inode *directory_at(struct place p)
{
	struct inode *inode = p.directory->children[p.name];

	return inode != nullptr && S_ISDIR(inode->mode) ? inode : nullptr;
}

/* A step on this mount takes something away, which the other one may miss. */
static void leave(int mount, struct place p)
{
	int other = (mount + 1) % MOUNTS;
	const struct inode *cwd = working_directories[other];

	if (cwd->was_covered[other] && is_at_or_below(cwd->place, p)) {
		stales[stale_count++] = (struct stale){other, cwd, cwd->place};
	}
	if (directory_at(p) != nullptr) {
		stales[stale_count++] =
			(struct stale){other, directory_at(p), p};
	}
	for (int slot = other; slot < SLOTS; slot += MOUNTS) {
		if (is_at_or_below(covers[slot], p)) {
			covers[slot].directory = nullptr;
		}
	}
}

void places_remove(int mount, struct place p)
{
	leave(mount, p);
	for (int slot = mount; slot < SLOTS; slot += MOUNTS) {
		if (is_same(covers[slot], p)) {
			covers[slot].directory = nullptr;
		}
	}
	if (directory_at(p) != nullptr) {
		directory_at(p)->is_removed = true;
	}
}

/* Rule 4. The directories in question move from p to `to`. */
static void expose(int mount, struct place p, struct place to)
{
	const struct inode *cwd = working_directories[mount];

	if (directory_at(p) != nullptr) {
		stales[stale_count++] =
			(struct stale){mount, directory_at(p), to};
	}
	if (cwd != directory_at(p) && cwd->was_covered[mount] &&
	    is_at_or_below(cwd->place, p)) {
		stales[stale_count++] = (struct stale){mount, cwd, cwd->place};
	}
	for (int slot = mount; slot < SLOTS; slot += MOUNTS) {
		is_exchanged[slot] |= is_at_or_below(covers[slot], p);
	}
}

void places_exchange(int mount, struct place a, struct place b)
{
	if (b.directory->children[b.name] != nullptr) {
		expose(mount, a, b);
		expose(mount, b, a);
	}
	leave(mount, a);
	leave(mount, b);
	for (int slot = mount; slot < SLOTS; slot += MOUNTS) {
		if (is_same(covers[slot], a) || is_same(covers[slot], b)) {
			covers[slot] = is_same(covers[slot], a) ? b : a;
		}
	}
	if (directory_at(a) != nullptr) {
		directory_at(a)->place = b;
	}
	if (directory_at(b) != nullptr) {
		directory_at(b)->place = a;
	}
}

static bool is_about(const struct stale *s, int mount,
		     const struct inode *directory)
{
	return s->mount == mount && s->directory == directory;
}

void places_look_up(int mount, const struct inode *inode)
{
	for (; inode != nullptr; inode = inode->place.directory) {
		for (size_t i = 0; i < stale_count; i++) {
			if (is_about(&stales[i], mount, inode)) {
				stales[i].directory = nullptr;
			}
		}
	}
}

long places_hold(const struct step *s, struct inode *inode)
{
	if (s->call == CALL_CHDIR) {
		working_directories[s->slot % MOUNTS] = inode;
	} else {
		binds[s->slot] = inode;
	}
	return 0;
}

void places_cover(int slot, struct place p)
{
	covers[slot] = p;
	is_exchanged[slot] = false;
	p.directory->children[p.name]->was_covered[slot % MOUNTS] = true;
}

/* --- Questions ------------------------------------------------------------ */

struct inode *places_origin(const struct step *s)
{
	if (s->origin == ORIGIN_ROOT) {
		return root;
	}
	return s->origin == ORIGIN_CWD ? working_directories[s->slot % MOUNTS]
				       : binds[s->slot];
}

const struct inode *places_parent(int mount, const struct inode *directory,
				  const struct outcome *seen)
{
	for (size_t i = 0; i < stale_count; i++) {
		if (is_about(&stales[i], mount, directory) &&
		    stales[i].place.directory->number == seen->inode) {
			return stales[i].place.directory;
		}
	}
	return directory->place.directory;
}

/* Like the container, this cuts off a path that is too long. */
static long report_path(struct place p, struct outcome *o)
{
	o->path[0] = '/';
	for (size_t size = 0; p.directory != nullptr; p = p.directory->place) {
		size = size + 2 < PATH_BYTES ? size : PATH_BYTES - 3;
		memmove(o->path + 2, o->path, size);
		o->path[0] = '/';
		o->path[1] = (char)('a' + p.name);
		size += 2;
	}
	return 0;
}

static bool may_have_path(int mount, const struct inode *directory,
			  const char *path, size_t size);

static bool place_may_have_path(int mount, struct place p, const char *path,
				size_t size)
{
	return size >= 2 && path[size - 2] == '/' &&
	       path[size - 1] == 'a' + p.name &&
	       may_have_path(mount, p.directory, path, size - 2);
}

static bool may_have_path(int mount, const struct inode *directory,
			  const char *path, size_t size)
{
	if (directory == root) {
		return size == 0;
	}
	for (size_t i = 0; i < stale_count; i++) {
		if (is_about(&stales[i], mount, directory) &&
		    place_may_have_path(mount, stales[i].place, path, size)) {
			return true;
		}
	}
	return place_may_have_path(mount, directory->place, path, size);
}

static bool may_be_stale(int mount, const struct inode *directory)
{
	for (size_t i = 0; i < stale_count; i++) {
		if (is_about(&stales[i], mount, directory)) {
			return true;
		}
	}
	return false;
}

long places_getcwd(int mount, const struct outcome *seen, struct outcome *o)
{
	const struct inode *directory = working_directories[mount];

	if (may_be_stale(mount, directory) ? seen->result == -ENOENT
					   : directory->is_removed) {
		return -ENOENT;
	}
	if (seen->result == 0 &&
	    may_have_path(mount, directory, seen->path, strlen(seen->path))) {
		*o = *seen;
		return 0;
	}
	return directory->is_removed ? -ENOENT
				     : report_path(directory->place, o);
}

long places_find_cover(int slot, const struct outcome *seen, struct outcome *o)
{
	if (covers[slot].directory == nullptr ||
	    (is_exchanged[slot] && seen->result == -ENOENT)) {
		*o = *seen;
		return seen->result;
	}
	return report_path(covers[slot], o);
}
