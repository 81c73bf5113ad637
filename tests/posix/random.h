/* SPDX-License-Identifier: Apache-2.0 */
/* random.h - random system calls on two mounts of one tree, and their model.
 *
 * A step is valid whatever came before it; at worst it fails. So any steps can
 * be left out when a failing run is shrunk. */
#ifndef TESTS_POSIX_RANDOM_H
#define TESTS_POSIX_RANDOM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	MOUNTS = 2,
	SLOTS = 6, /* descriptors; a slot belongs to mount slot % MOUNTS */
	NAMES = 3, /* "a", "b" and "c", of files and of extended attributes */
	STEPS_MAX = 1000,
	SIZE_BYTES_MAX = 70000, /* of offsets and sizes: three blocks */
	VALUE_BYTES_MAX = 300,	/* of an extended attribute */
	LOCK_BYTES = 12,	/* the last one stands for all later ones */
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
	CALL_COUNT
};

enum lock_kind { KIND_POSIX, KIND_OFD, KIND_FLOCK, KIND_COUNT };
enum lock_type { TYPE_NONE, TYPE_SHARED, TYPE_EXCLUSIVE, TYPE_COUNT };

struct step {
	enum call call;
	int slot, to_slot; /* both of the mount that gets the call */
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
	uint64_t hash; /* of what was read */
};

/* random_step.c */
struct step step_generate(uint64_t *random);
void step_data(const struct step *s, uint8_t *data); /* s->size bytes */
void step_print(const struct step *s, const struct outcome *o);
const char *step_call_name(enum call call);

/* random_calls.c: the real calls, below the two open folders. */
struct outcome calls_apply(const int roots[MOUNTS], const struct step *s);
void calls_reset(void); /* closes all slots */

/* random_model.c: return the right outcome. If several are right and `seen` is
 * one of them, return that. */
struct outcome model_apply(const struct step *s, const struct outcome *seen);
void model_reset(void); /* to an empty tree */

#endif
