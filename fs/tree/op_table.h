/* SPDX-License-Identifier: Apache-2.0 */
/* op_table.h - one row for each kind of operation, with all that the tree knows
 * about that kind.
 *
 * A new operation needs a number in enum fs_op_kind, a function that applies
 * it, and a row with a new level. A released row must not change what is
 * accepted or stored, because all nodes of a cluster must get the same
 * result. */
#ifndef FS_TREE_OP_TABLE_H
#define FS_TREE_OP_TABLE_H

#include "fs/tree/change.h"
#include "fs/tree/journal/journal.h"

/* The fields of variable size that an operation may have. */
enum op_fields : unsigned {
	OP_HAS_NAME = 1 << 0,
	OP_HAS_XATTR_NAME = 1 << 1, /* `name`, which may contain slashes */
	OP_HAS_NEW_NAME = 1 << 2,
	OP_HAS_DATA = 1 << 3,
	OP_HAS_CLAIMS = 1 << 4,
	OP_HAS_INOS = 1 << 5, /* any other operation may have `closed` */
};

/* What an operation may change. cache_key.c turns this into cache keys. */
enum op_changes : unsigned {
	OP_CHANGES_ROOT = 1 << 0,
	OP_CHANGES_NAME = 1 << 1,      /* name in dir */
	OP_CHANGES_NEW_NAME = 1 << 2,  /* new_name in new_dir */
	OP_CHANGES_ALL_NAMES = 1 << 3, /* in dir */
	OP_CHANGES_NAMED = 1 << 4, /* the inodes that these names refer to */
	OP_CHANGES_TRUNCATED = 1 << 5, /* the same, but only with FS_TRUNCATE */
	/* These four are parts of the inode `ino`. */
	OP_CHANGES_CONTENT = 1 << 6,
	OP_CHANGES_ATTR = 1 << 7,  /* the attributes that `valid` names */
	OP_CHANGES_XATTR = 1 << 8, /* the extended attribute `name` */
	OP_CHANGES_LINKS = 1 << 9,
	OP_CHANGES_ANYTHING = 1 << 10,
};

/* An operation that adds data is refused while the disks are full. Everything
 * else still works then: what frees space, what only changes existing names or
 * attributes (rm, truncate, mv, chmod), and locks, which are small and limited
 * in number. A PATCH that fills no hole is an overwrite (kv/space.h). */
enum op_adds { OP_ADDS_NOTHING, OP_ADDS_ALWAYS, OP_ADDS_ITS_DATA };

struct op_row {
	int (*apply)(struct change *c);
	uint32_t level; /* from which it exists; 0: from the first */
	enum op_fields fields;
	uint32_t flags; /* those of enum fs_op_flags that it may have */
	enum op_changes changes;
	/* For journal_operation(). 0: it has no event, or records its own. */
	enum fs_event_kind event;
	enum op_adds adds;
	/* Return how many bytes it may write that it does not contain. nullptr:
	 * none. */
	size_t (*extra_bytes)(const struct fs_op *op);
};

/* The kind of op must be one that this build knows. */
const struct op_row *op_table_row(const struct fs_op *op);
/* Is op a REPLACE with claims (staging_keep.h)? */
bool op_table_has_claims(const struct fs_op *op);

/* Decode the fields of an operation without checking their values (op.c).
 * STATUS_MALFORMED: the bytes are no valid message. */
[[nodiscard]] int op_decode_unchecked(struct bytes encoded, struct fs_op *op);

#endif
