/* SPDX-License-Identifier: Apache-2.0 */
/* plan.h - what an apply or a restore must change, and what that costs. Pure.
 *
 * The source is a sequence of steps (copy_step.h) that can be repeated. In the first pass,
 * plan_take() compares it with a frozen view. That gives the edits (fs/tree/ops/edits.h).
 * In the second, plan_route() picks the steps that make their items.
 *
 *   PL1  A file is kept if its type, content, mode, owner and attributes are those of the
 *        source. A directory is kept if the source has a directory there, and gets its
 *        rights by an edit. Anything else is copied. What is copied into a kept directory
 *        is an item, with all that is below it.
 *   PL2  A directory that lacks the limits of the source is copied, because only an empty
 *        directory can get its first limits.
 *   PL3  If the source is in the tree, names share an inode afterwards exactly if they share
 *        one there. Of the names that disagree with that, the first one is kept.
 *   PL4  If the edits exceed one list, the subdirectories that have most of them are
 *        rebuilt: each becomes one item, into which its kept files are linked.
 *   PL5  An SQLite database whose shared memory is locked is kept or copied with all its
 *        files. Otherwise old and new programs would write to one of them together.
 *   PL6  A directory above an excepted file keeps its rights if those of the source might
 *        admit more users. They were never meant for what that file holds now.
 *   PL7  In a scope, the plan reads and edits only what the caller could by system calls. A file
 *        that it may not read is never kept, and no directory is rebuilt or gets limits.
 *
 * Functions return 0 or a negative errno. After an error, plan_path() names its file, and
 * only plan_free() may follow. */
#ifndef FS_SERVER_COPY_PLAN_H
#define FS_SERVER_COPY_PLAN_H

#include "fs/control/copy_step.h"
#include "fs/server/copy/path_list.h"
#include "fs/tree/ops/edits.h"
#include "fs/tree/undo/undo_room.h"

/* All of it is lent as long as the plan. Paths are absolute, have no spare slashes and no
 * dots, and the root is "". */
struct plan_request {
	const char *path;
	struct bytes
		excepted; /* paths that stay as they are, each with a NUL */
	bool sets_top_rights;
	bool lists;	     /* fill plan.listing */
	struct scope *scope; /* may be nullptr */
};

/* A name of the source. They are numbered in the order of their steps. */
struct plan_node {
	uint64_t
		ino; /* that it keeps or is linked to, or its copy once that is made */
	uint64_t
		quota; /* of its directory; with PLAN_NEW_QUOTA, one that is yet to be made */
	uint32_t parent;
	uint32_t twin; /* the node to whose copy it is linked, or 0 */
	uint8_t name_size;
	bool is_dir : 1;
	bool is_copied : 1;
	bool is_linked : 1; /* it is copied by a link */
	bool is_pinned
		: 1; /* it cannot be rebuilt: limits or excepted files are below */
	bool is_rebuilt : 1; /* it is replaced as one item (PL4) */
	bool is_wanted : 1;  /* it is an item that has yet to be staged */
};
constexpr uint64_t PLAN_NEW_QUOTA = 1ULL << 63;

/* The edit of a name, or else of the rights of `dir`. */
struct plan_edit {
	uint64_t dir;
	uint64_t quota;	   /* of dir */
	uint32_t dir_node; /* unless the item is node 0 */
	uint32_t item;	   /* its node plus 1; 0: none */
	size_t pos; /* in plan.texts: the name, or the directory as in a list */
	uint16_t size;
	bool is_rights;
};

/* What the plan does within one quota, or within none. */
struct plan_quota {
	uint64_t number;
	uint64_t
		dir; /* one that has this number; 0: no edit needs a staging directory here */
	uint64_t staging; /* set by the caller */
	struct usage_part added, freed;
	bool is_exempt; /* old content comes back even if it was above its limits */
};

/* An inode on the way from the top to the present step. */
struct plan_level {
	uint32_t node;
	size_t path_size;
	uint64_t quota; /* of the names in it */
	uint32_t mode, uid, gid;
	struct usage_part limits;
	struct buffer xattrs;
	size_t xattr_name_bytes;
	uint64_t size, stored_bytes; /* so far */
	uint64_t source_ino;	     /* of a file in the tree; else 0 */
	bool is_shared;		     /* that has several names */
	bool is_in_tree;	     /* the source is */

	struct fs_attr old; /* what has the path now; all zeros: nothing */
	bool has_other_content, has_other_rights, has_other_limits;
	bool ignores_content; /* the steps of its content tell nothing new */
	struct buffer
		met; /* the names that the source has too, each with a NUL */
	uint64_t met_count;
	struct buffer databases; /* the names for PL5, each with a NUL */
};

struct plan {
	struct plan_request request;
	struct kv_reader *r;
	uint64_t file_bytes_max;
	struct fs_usage usage;
	struct fs_undo_room undo_room;
	struct buffer staying; /* the excepted paths that exist */

	bool top_exists;
	struct fs_attr parent; /* of the top, unless that is a kept directory */
	uint64_t anchor;     /* that or the top: all edits are at or below it */
	struct buffer nodes; /* struct plan_node */
	struct buffer edits; /* struct plan_edit */
	struct buffer texts;
	struct buffer quotas; /* struct plan_quota */
	struct buffer shared; /* struct plan_shared_name */
	void *pairs
		[2]; /* tsearch(3): the kept files with links, by either inode */
	struct buffer victims; /* the files that lose a name, as uint64_t */
	struct usage_part
		added; /* to the tree, until the old content is freed */
	bool has_twins;

	/* For the user. */
	size_t counts[COPY_EFFECTS];
	struct buffer listing;	 /* copy_step.h */
	struct path_list losses; /* what the history cannot hold */
	struct path_list closed; /* directories that keep their rights (PL6) */
	struct path_list
		renewed; /* directories that get new inodes (PL2, PL4) */
	struct path_list relimited; /* directories that get other limits */

	/* Both passes. */
	struct buffer path; /* in the second, it begins below the top */
	bool ignores_content; /* the caller may leave out the rest of the present file's */
	uint32_t depth; /* levels in use */
	struct plan_level levels[LIMIT_REPLACE_DEPTH + 1];
	/* The second pass. */
	uint32_t routed_count; /* of nodes */
	bool is_in_item;
	uint32_t item_depth;
	struct fs_staged_name item_name;
};

/* A node whose inode has several names in the source. */
struct plan_shared_name {
	uint64_t source_ino;
	uint64_t bytes;
	uint32_t node;
};

/* Lists of paths for the user have about this size. */
enum { PLAN_LIST_BYTES = 120 };

/* --- plan.c: the first pass ----------------------------------------------- */

/* r must not change, and is lent until plan_finish() has returned. */
struct plan *plan_new(struct kv_reader *r, const struct plan_request *request);
void plan_free(struct plan *p); /* p may be nullptr */
/* Take the steps from BEGIN to COMMIT. -EINVAL: the step is malformed or out of order;
 * -ENOENT: the directory above the top is missing; -EISDIR, -ENOTDIR: the top has the other
 * type; -EPERM: a name is reserved; -EFBIG, -ENOSPC: the copy is beyond a limit; -EXDEV:
 * limits would nest; -ENOTEMPTY: a directory above an excepted file would be removed. */
[[nodiscard]] int plan_take(struct plan *p, const struct copy_step *step);
const char *plan_path(struct plan *p);

/* --- plan_record.c: what the first pass has found ------------------------- */

struct plan_node *plan_node_at(const struct plan *p, size_t i);
size_t plan_node_count(const struct plan *p);
struct plan_edit *plan_edit_at(const struct plan *p, size_t i);
size_t plan_edit_count(const struct plan *p);
struct plan_quota *plan_quota_at(const struct plan *p, size_t i);
size_t plan_quota_count(const struct plan *p);
/* Find or add a quota. It is lent until the next call. */
struct plan_quota *plan_quota_of(struct plan *p, uint64_t number);
/* Is the present path one of these, or is one of them below it? */
bool plan_is_at(struct plan *p, struct bytes paths);
bool plan_is_above(struct plan *p, struct bytes paths);

/* PL3. The present inode is to be kept for that of the source. False: one of the two has
 * another partner already. */
bool plan_pair(struct plan *p, uint64_t source_ino, uint64_t ino);
void plan_drop_pairs(struct plan *p);
void plan_add_edit(struct plan *p, struct plan_edit edit, struct bytes text);
/* A copy of this size is made in a directory of this quota. */
void plan_add_copy(struct plan *p, uint64_t quota, uint64_t bytes);
/* Add the present path to a list for the user. */
void plan_list(struct plan *p, struct path_list *list);
/* Count and list the present path. */
void plan_note(struct plan *p, enum copy_effect effect, uint32_t mode,
	       bool is_loss);
/* The inode loses the present path, and so does all that is below it. */
[[nodiscard]] int plan_take_away(struct plan *p, uint64_t ino,
				 enum copy_effect effect);

/* --- plan_rights.c: PL7. -EACCES: the caller may not do it ----------------- */

/* top is all zeros if it does not exist. Also the errors of scope_check() and
 * scope_require_uncovered(). */
[[nodiscard]] int plan_may_begin(struct plan *p, const struct fs_attr *top);
/* Add a name to a kept directory, or remove `old` there unless that is 0. */
[[nodiscard]] int plan_may_edit(struct plan *p, const struct fs_attr *dir,
				uint64_t old);
/* Remove a file or directory that is inside a removed one. */
[[nodiscard]] int plan_may_take(struct plan *p, uint64_t dir,
				const struct fs_attr *attr);
/* Give the rights of the source to a copy, or to the kept directory l->old. */
[[nodiscard]] int
plan_may_give_rights(struct plan *p, const struct plan_level *l, bool is_copy);
[[nodiscard]] int plan_may_set_xattr(struct plan *p, struct bytes name);

/* --- plan_finish.c -------------------------------------------------------- */

/* Call this after the COMMIT. -E2BIG: the edits exceed one list despite PL4. */
[[nodiscard]] int plan_finish(struct plan *p);
/* Append the list for FS_OP_EDIT. Each quota with a `dir` has its staging directory. */
void plan_encode(const struct plan *p, struct buffer *list);

/* --- plan_room.c; r must not change --------------------------------------- */

/* -ENOSPC: the items do not fit beside the old content. */
[[nodiscard]] int plan_check_tree_room(const struct plan *p,
				       struct kv_reader *r);
/* -ENOSPC: the directory *top would exceed its limits once the old content is freed. One
 * that is above them already may get as much as it loses. is_staged: r has the items. */
[[nodiscard]] int plan_check_quotas(const struct plan *p, struct kv_reader *r,
				    bool is_staged, uint64_t *top);

/* --- plan_route.c: the second pass ---------------------------------------- */

/* Mark the items that have yet to be staged, and return whether there are any. `staged`
 * describes the items that an earlier plan of the same source has staged, and begins empty.
 * *is_stale: one of them is of no use. The caller then discards them all. Afterwards
 * `staged` describes the items of this plan. */
bool plan_want_items(struct plan *p, struct buffer *staged, bool *is_stale);
/* Take the same steps as the first pass, except for COMMIT. True: *step now belongs into a
 * step_queue, and points into the plan. */
bool plan_route(struct plan *p, struct copy_step *step);

#endif
