/* SPDX-License-Identifier: Apache-2.0 */
/* tag_record.h - the records of tags (tag.h), for their operations and for fs_check().
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_TAGS_TAG_RECORD_H
#define FS_TREE_TAGS_TAG_RECORD_H

#include "fs/tree/tags/tag.h"

/* `ancestors` are encoded as in the record. */
void tag_record_put(struct kv_batch *b, const struct fs_tag *tag,
		    struct bytes ancestors);
/* index is that of the entry. */
void tag_record_remove(struct kv_batch *b, const struct fs_tag *tag,
		       uint64_t index);

void tag_record_put_origin(struct kv_batch *b, uint64_t ino,
			   struct fs_tag_origin origin);
void tag_record_remove_origin(struct kv_batch *b, uint64_t ino);
/* Decode a record that a scan of KEY_ORIGIN found. -EUCLEAN. */
[[nodiscard]] int tag_record_decode_origin(struct bytes key, struct bytes value,
					   struct fs_tag_origin *origin);

/* The data of a MARK_COPIES is a series of marks. */
enum { TAG_MARK_BYTES = 48, TAG_MARKS_MAX = 256 };
struct tag_mark {
	uint64_t copy;
	uint64_t source;
	int64_t atime_ns, mtime_ns, ctime_ns, birth_ns;
};
void tag_mark_encode(const struct tag_mark *mark, struct buffer *out);
struct tag_mark tag_mark_decode(const uint8_t data[static TAG_MARK_BYTES]);

#endif
