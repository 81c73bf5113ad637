/* SPDX-License-Identifier: Apache-2.0 */
/* registration.h - files that are removed with their registrant, from
 * FS_LEVEL_CONDITIONS on.
 *
 * A registration ties a new regular file to a session and to a registrant.
 * That is a number that the node chooses, and that is unique within the session.
 * Operations have it in the field `holder`.
 *
 *   FS_OP_REGISTER    Make the file `name` in dir, with the content `data`, for
 *                     `holder`. EBUSY: a registered file has the name; EEXIST:
 *                     something else has it; EALREADY: the registrant has a
 *                     registration; EDQUOT: there are too many (RG4); ENOENT: dir
 *                     is not in the tree; ENAMETOOLONG: RG5.
 *   FS_OP_UNREGISTER  End the registration of `holder`, if there is one, and
 *                     remove its file. The operation must name the inode and its
 *                     present name, because its cache keys follow from them
 *                     (cache_key.h). EAGAIN: it does not, as after a rename. So it
 *                     never removes another file that has taken the name.
 *
 *   RG1  A registered file has at most one name, because it cannot be linked. It
 *        can be written, renamed and removed like any file. Its registration
 *        outlasts its name, so those operations need not know of it.
 *   RG2  A registered file that has a name has exactly one registration. The entry
 *        that ends the session removes both, and nothing can refuse that.
 *   RG3  The inode and its entry are marked, and the history takes a marked entry
 *        for absent. Making and removing the file saves no version, not even of
 *        the directory.
 *   RG4  LEDGER_REGISTRATIONS counts the registrations. Their limit bounds the
 *        work of the entry that ends a session. It has the reserves of
 *        ledger_fits().
 *   RG5  A file is registered only under a path of at most LIMIT_PATH_BYTES and
 *        LIMIT_REGISTRATION_DEPTH names, because each name costs that entry a
 *        read. If the file was moved deeper, its event in that entry has no path.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_OPS_REGISTRATION_H
#define FS_TREE_OPS_REGISTRATION_H

#include "fs/tree/records/backlink.h"
#include "fs/tree/tree.h"

struct fs_registration {
	uint64_t registrant;
	uint64_t ino;
	struct fs_name name; /* of the file; its dir is 0: it has no name */
	bool is_in_place;    /* it still has the path that it was made with */
};

/* -ENOENT: the registrant has no registration. */
[[nodiscard]] int fs_registration_get(struct kv_reader *r, uint64_t session,
				      uint64_t registrant,
				      struct fs_registration *found);
/* Append the registrants of the session's registrations, as uint64_t. */
[[nodiscard]] int fs_registration_registrants(struct kv_reader *r,
					      uint64_t session,
					      struct buffer *registrants);
/* Return the operation that ends a registration. It points into that. For one that
 * was not found, only `registrant` is set. */
struct fs_op fs_registration_end(const struct fs_registration *registration);

struct change;

[[nodiscard]] int op_register(struct change *c);
[[nodiscard]] int op_unregister(struct change *c);
/* End the registrations of c->at->session. There is no c->op. */
[[nodiscard]] int registration_end_session(struct change *c);

/* What fs_check() needs of a record. */
struct registration_record {
	uint64_t ino;
	uint64_t place; /* a hash of the path that the file was made with */
	uint32_t account;
};
/* -EUCLEAN: the key or the value is damaged. */
[[nodiscard]] int registration_decode(struct bytes key, struct bytes value,
				      struct registration_record *record);

#endif
