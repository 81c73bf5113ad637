/* SPDX-License-Identifier: Apache-2.0 */
/* dentry.h - a name in a directory.
 *
 * Each name has two records with the same content: one is found by name, the
 * other in listing order, by cookie.
 *
 * A name keeps its cookie as long as it exists, even when a rename makes it
 * refer to another inode. So a listing neither skips nor repeats a name that
 * exists during the whole listing, whatever else changes in the directory.
 * Cookies of a directory begin at 3, rise, and are never reused. */
#ifndef FS_TREE_RECORDS_DENTRY_H
#define FS_TREE_RECORDS_DENTRY_H

#include "fs/tree/tree.h"

struct dentry {
	uint64_t ino;
	uint32_t type; /* S_IFMT bits */
	uint64_t cookie;
	bool is_registered; /* as its inode is (registration.h, RG3) */
};

enum { DENTRY_COOKIE_NONE = 2 }; /* "." and ".." come first in a listing */

/* -ENOENT. */
[[nodiscard]] int dentry_get(struct kv_reader *r, uint64_t dir,
			     struct bytes name, struct dentry *entry);
void dentry_put(struct kv_batch *b, uint64_t dir, struct bytes name,
		const struct dentry *entry);
void dentry_remove(struct kv_batch *b, uint64_t dir, struct bytes name,
		   const struct dentry *entry);

enum { DENTRY_COOKIE_BYTES_MAX = 16 + LIMIT_NAME_BYTES };
/* Encode the record that is found by cookie. The result points into value. */
struct bytes dentry_cookie_record(uint8_t value[DENTRY_COOKIE_BYTES_MAX],
				  struct bytes name,
				  const struct dentry *entry);

/* Decode a record of either kind that a scan found. -EUCLEAN: damaged. */
[[nodiscard]] int dentry_of_name(struct bytes value, struct dentry *entry);
[[nodiscard]] int dentry_of_cookie(struct bytes key, struct bytes value,
				   struct dentry *entry, struct bytes *name);

#endif
