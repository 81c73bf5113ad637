/* SPDX-License-Identifier: Apache-2.0 */
/* random_file.h - the model of one file: its content, extended attributes and
 * locks. All are flat arrays, deliberately unlike fs/tree. */
#ifndef TESTS_POSIX_RANDOM_FILE_H
#define TESTS_POSIX_RANDOM_FILE_H

#include "tests/posix/random.h"

struct file {
	uint8_t *data; /* from malloc() */
	long size;
	long size_max; /* the largest size that it has had */
	struct attribute {
		bool exists;
		long size;
		uint64_t hash;
	} attributes[NAMES];
	/* The owner of a POSIX lock is the mount, because the one process counts
	 * as another on each node. The owner of other locks is the slot. */
	enum lock_type locks[KIND_COUNT][SLOTS][LOCK_BYTES];
};

void file_resize(struct file *f, long size);
void file_close(struct file *f, int slot);
/* These return the result of the call (struct outcome). */
long file_copy(const struct file *from, struct file *to, const struct step *s,
	       const struct outcome *seen);
long file_apply(struct file *f, const struct step *s,
		const struct outcome *seen, struct outcome *o);

#endif
