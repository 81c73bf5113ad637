/* SPDX-License-Identifier: Apache-2.0 */
/* random_places.h - the model of working directories, bind mounts and covers,
 * and of what each kernel may believe about the places of directories.
 *
 * A kernel learns that the other mount has moved or removed a name only when
 * something looks that name up (raftfs-calls(7)). So these rules hold:
 *
 *   1. Until a step looks up its new path, a moved directory may be at any place
 *      that it has had since the last look-up. That shows in getcwd and in "..".
 *      getcwd may also fail with ENOENT, because a look-up of the old name makes
 *      the kernel drop the directory, and the mount points below it.
 *   2. A cover stays attached and follows the renames on its own mount. It may
 *      go once its name is removed, or the other mount has renamed a part of its
 *      path.
 *   3. A working directory or a bind mount keeps its inode for ever.
 *   4. An exchange can race with a call that raises an event on the same mount
 *      (fs/mount/inotify/inotify.h, MI3). The kernel then drops the two names, so
 *      a cover on or below them may go, and getcwd may fail as in rule 1. Neither
 *      may show a wrong path. */
#ifndef TESTS_POSIX_RANDOM_PLACES_H
#define TESTS_POSIX_RANDOM_PLACES_H

#include "tests/posix/random_file.h"

struct place {
	struct inode *directory;
	int name;
};

struct inode {
	long mode;
	struct file file;
	bool was_covered[MOUNTS];
	/* The rest is for directories only. */
	struct inode *children[NAMES];
	uint64_t number;
	struct place
		place; /* the last one, if it is removed; the root has none */
	bool is_removed;
};

void places_reset(struct inode *root);

/* The model calls these before a step on the mount changes the names. A rename
 * is an exchange whose target is empty. */
void places_remove(int mount, struct place p);
void places_exchange(int mount, struct place a, struct place b);
/* A step on the mount has looked up the inode's whole path. */
void places_look_up(int mount, const struct inode *inode);

/* The step has made the inode a working directory or a bind mount. Returns 0. */
long places_hold(const struct step *s, struct inode *inode);
void places_cover(int slot, struct place p);

/* nullptr: the slot has no bind mount. */
struct inode *places_origin(const struct step *s);
/* Where several outcomes are right, these prefer `seen`. */
const struct inode *places_parent(int mount, const struct inode *directory,
				  const struct outcome *seen);
long places_getcwd(int mount, const struct outcome *seen, struct outcome *o);
long places_find_cover(int slot, const struct outcome *seen, struct outcome *o);

#endif
