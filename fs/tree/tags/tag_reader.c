/* SPDX-License-Identifier: Apache-2.0 */
/* tag_reader.c - the reader of tag.h, through which `restore` sees the limits of a tagged
 * directory. */
#include "base/mem.h"
#include "fs/tree/records/inode.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/record.h"
#include "fs/tree/tags/tag.h"

static struct fs_tag_reader *tag_reader_of(struct kv_reader *r)
{
	return CONTAINER_OF(r, struct fs_tag_reader, reader);
}

static int get_limited_top(struct fs_tag_reader *t, struct buffer *value)
{
	CLEANUP(inode_deinit) struct inode top = {};
	int rc = inode_get(t->present, t->tag.top, &top);

	if (rc == 0) {
		inode_set_quota(&top, top.attr.quota, true);
		top.quota_max = t->tag.limits;
		buffer_reset(value);
		buffer_append_bytes(value, inode_encode(&top));
	}
	return rc == 0 ? 0 : record_status(rc == -ESTALE ? -EUCLEAN : rc);
}

static int on_get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	struct fs_tag_reader *t = tag_reader_of(r);

	return t->tag.is_limited && key.data[0] == KEY_INODE &&
			       key_first(key) == t->tag.top
		       ? get_limited_top(t, value)
		       : kv_get(t->present, key, value);
}

static int on_scan(struct kv_reader *r, struct bytes from, struct bytes prefix,
		   kv_visit visit, void *context)
{
	return kv_scan(tag_reader_of(r)->present, from, prefix, visit, context);
}

int fs_tag_reader_init(struct fs_tag_reader *t, struct kv_reader *r,
		       const char *name)
{
	static const struct kv_reader_ops ops = {on_get, on_scan};

	t->reader = (struct kv_reader){&ops};
	t->present = r;
	return fs_tag_get(r, name, &t->tag);
}
