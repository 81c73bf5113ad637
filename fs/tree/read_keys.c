/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/read_keys.h"

#include <errno.h>
#include <sys/stat.h>

#include "fs/tree/records/backlink.h"

static void add_name(struct kv_cache_keys *keys, uint64_t dir,
		     struct bytes name)
{
	keys->at[keys->count++] = fs_cache_key_of_name(dir, name);
	keys->at[keys->count++] = fs_cache_key_of_names(dir);
}

static void add_inode(struct kv_cache_keys *keys, struct kv_reader *r,
		      const struct fs_attr *attr)
{
	struct fs_name name;

	keys->at[keys->count++] = attr->ino;
	if (attr->ino == FS_ROOT) {
		return;
	}
	if ((S_ISDIR(attr->mode) || attr->nlink == 1) &&
	    fs_names(r, attr->ino, fs_name_take, &name) == 0) {
		add_name(keys, name.dir, fs_name_text(&name));
	} else {
		keys->at[keys->count++] = FS_CACHE_KEY_ANY_NAMED;
	}
}

bool fs_read_keys(struct kv_reader *r, uint64_t ino, struct bytes name,
		  struct kv_cache_keys *keys)
{
	struct fs_attr attr;
	int rc = name.size > 0 ? fs_lookup(r, ino, name, &attr)
			       : fs_getattr(r, ino, &attr);

	*keys = (struct kv_cache_keys){};
	if (name.size > 0) {
		add_name(keys, ino, name);
	}
	if (rc == 0) {
		add_inode(keys, r, &attr);
	}
	return rc == 0 || (rc == -ENOENT && name.size > 0);
}
