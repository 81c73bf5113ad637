/* SPDX-License-Identifier: Apache-2.0 */
/* random.h - random system calls on two mounts of one tree, and their model.
 *
 * A step is valid whatever came before it; at worst it fails. So any steps can
 * be left out when a failing run is shrunk.
 *
 * Each mount also has a container (random_container.h), which uses parts of the
 * tree as its working directory, in bind mounts and as mount points. */
#ifndef TESTS_POSIX_RANDOM_H
#define TESTS_POSIX_RANDOM_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

enum {
	MOUNTS = 2,
	SLOTS = 6, /* descriptors; a slot belongs to mount slot % MOUNTS */
	NAMES = 3, /* "a", "b" and "c", of files and of extended attributes */
	STEPS_MAX = 1500,
	SIZE_BYTES_MAX = 70000, /* of offsets and sizes: three blocks */
	VALUE_BYTES_MAX = 300,	/* of an extended attribute */
	LOCK_BYTES = 12,	/* the last one stands for all later ones */
	PATH_BYTES = 64,	/* of a path that a call reports */
};

/* What can be left out of the runs. A set has one bit for each. */
enum feature {
	FEATURE_POSIX_LOCKS = 1,
	FEATURE_MAPS = 2,
	FEATURE_WATCHES = 4,
	FEATURE_CWD = 8,
	FEATURE_BINDS = 16,
	FEATURE_COVERS = 32,
	FEATURE_PAUSE = 64,
};

enum call {
	/* These take paths. */
	CALL_OPEN,
	CALL_MKDIR,
	CALL_SYMLINK,
	CALL_LINK,
	CALL_UNLINK,
	CALL_RMDIR,
	CALL_RENAME,
	CALL_LSTAT,
	CALL_LIST,
	CALL_PARENT, /* lstat of "path/.." */
	/* The container makes these. */
	CALL_CHDIR,
	CALL_GETCWD,
	CALL_BIND,	 /* the path elsewhere; a slot has one such mount */
	CALL_COVER,	 /* mount something on the path; one for a slot, too */
	CALL_FIND_COVER, /* the path that leads to this mount now */
	/* These take descriptors. */
	CALL_CLOSE,
	CALL_FSTAT,
	CALL_CHMOD,
	CALL_READ,
	CALL_WRITE,
	CALL_APPEND,
	CALL_TRUNCATE,
	CALL_FALLOCATE,
	CALL_COPY,
	CALL_SETXATTR,
	CALL_GETXATTR,
	CALL_LISTXATTR,
	CALL_REMOVEXATTR,
	CALL_LOCK,
	CALL_GETLK,
	/* These use a shared map of the slot's file (random_maps.h). */
	CALL_STORE,
	CALL_LOAD,
	CALL_LOCKED_WRITE,
	CALL_MSYNC,
	CALL_MUNMAP,
	CALL_UNLOCK_MAP,
	/* Wait until the deleted inodes that nobody uses have been freed. */
	CALL_PAUSE,
	CALL_COUNT
};

/* Where a path begins. Unless that is the root, it has one name or none. */
enum origin { ORIGIN_ROOT, ORIGIN_CWD, ORIGIN_BIND, ORIGIN_COUNT };

enum lock_kind { KIND_POSIX, KIND_OFD, KIND_FLOCK, KIND_COUNT };
enum lock_type { TYPE_NONE, TYPE_SHARED, TYPE_EXCLUSIVE, TYPE_COUNT };

struct step {
	enum call call;
	int slot, to_slot; /* both of the mount that gets the call */
	enum origin origin;
	char path[sizeof "a/b/c"], to_path[sizeof "a/b/c"];
	long offset, to_offset, size;
	int flags; /* or the mode */
	int name;  /* of an extended attribute */
	enum lock_kind kind;
	enum lock_type type;
	uint64_t data_seed;
};

/* What a call has given. All that does not apply is 0. */
struct outcome {
	long result; /* a negative errno; for lists, a bit for each name */
	long mode;   /* of a file, or the type of a lock */
	long links, offset, size;
	uint64_t hash;	/* of what was read */
	uint64_t inode; /* the number of a directory */
	char path[PATH_BYTES];
};

/* random_plan.c: fill in the STEPS_MAX steps of a seed. */
void plan_generate(uint64_t seed, unsigned features, struct step *steps);

/* random_step.c */
int step_below(uint64_t *random, int limit);
enum call step_choose_call(uint64_t *random);
struct step step_generate(uint64_t *random, enum call call);
unsigned step_features(const struct step *s);	     /* those that it needs */
void step_data(const struct step *s, uint8_t *data); /* s->size bytes */
void step_print(const struct step *s, const struct outcome *o);
const char *step_call_name(enum call call);

/* random_calls.c: the real calls. The paths name one empty directory on both
 * mounts. calls_start() returns its inode number. */
uint64_t calls_start(char paths[MOUNTS][PATH_MAX], unsigned features);
struct outcome calls_apply(const struct step *s);
void calls_stop(void);

/* random_model.c: return the right outcome. If several are right and `seen` is
 * one of them, return that. */
struct outcome model_apply(const struct step *s, const struct outcome *seen);
void model_reset(uint64_t root_inode); /* to an empty tree */

#endif
