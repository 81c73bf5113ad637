/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/undo/inode_set.h"

#include <search.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/history/former_name.h"

static int by_number(const void *a, const void *b)
{
	return ((uintptr_t)a > (uintptr_t)b) - ((uintptr_t)a < (uintptr_t)b);
}

static void free_nothing(void *)
{
}

void inode_set_deinit(struct inode_set *f)
{
	tdestroy(f->seen, free_nothing);
	buffer_deinit(&f->entries);
}

void inode_set_add(struct inode_set *f, const struct dentry *entry)
{
	const void *number = (const void *)(uintptr_t)entry->ino;

	if (tfind(number, &f->seen, by_number) == nullptr) {
		const void *node = tsearch(number, &f->seen, by_number);

		CHECK(node != nullptr);
		buffer_append(&f->entries, entry, sizeof *entry);
	}
}

bool inode_set_get(const struct inode_set *f, size_t i, struct dentry *entry)
{
	if (f->rc != 0 || i >= f->entries.size / sizeof *entry) {
		return false;
	}
	memcpy(entry, f->entries.data + i * sizeof *entry, sizeof *entry);
	return true;
}

/* The record is that of a name or of its version. */
static bool on_name(void *context, struct bytes key, struct bytes value)
{
	struct inode_set *f = context;
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct version version;
	struct dentry entry;

	if (key.data[0] == KEY_HISTORY) {
		f->rc = history_record_decode(value, &version, sizeof version,
					      &body);
		value = buffer_bytes(&body);
	}
	if (f->rc == 0 && value.size > 0) {
		f->rc = dentry_of_name(value, &entry);
		if (f->rc == 0) {
			inode_set_add(f, &entry);
		}
	}
	return f->rc == 0;
}

static void scan(struct kv_reader *r, struct bytes prefix, struct inode_set *f)
{
	int rc = f->rc == 0 ? kv_scan(r, prefix, prefix, on_name, f) : 0;

	f->rc = rc != 0 ? record_error(rc) : f->rc;
}

/* Add what the versions of the names that begin with these bytes have led to. */
static void scan_versions(struct kv_reader *r, struct bytes names,
			  struct inode_set *f)
{
	struct history_key key;

	scan(r, history_key_objects(&key, HISTORY_VERSION, names), f);
	scan(r, history_key_objects(&key, HISTORY_MINOR_VERSION, names), f);
}

static void on_former_name(void *context, const struct dentry *entry)
{
	inode_set_add(context, entry);
}

/* An empty name stands for all. */
static void add_former(struct kv_reader *r, uint64_t dir, struct bytes name,
		       struct inode_set *f)
{
	if (f->rc == 0) {
		f->rc = former_name_each(r, dir, name, on_former_name, f);
	}
}

static void add_named(struct kv_reader *r, uint64_t dir, struct bytes name,
		      struct inode_set *f)
{
	struct history_key versions;
	struct dentry entry;
	struct key key;
	int rc = dentry_get(r, dir, name, &entry);

	if (rc == 0) {
		inode_set_add(f, &entry);
	}
	f->rc = rc == -ENOENT ? 0 : rc;
	history_key_version(&versions, HISTORY_VERSION,
			    key_entry(&key, dir, name), 0);
	scan_versions(r,
		      bytes_of(versions.data + HISTORY_TABLE_BYTES,
			       versions.size - HISTORY_TABLE_BYTES -
				       sizeof(uint64_t)),
		      f);
	add_former(r, dir, name, f);
}

void inode_set_add_children(struct kv_reader *r, uint64_t dir,
			    struct inode_set *f)
{
	struct key key;
	struct bytes names = key_number(&key, KEY_ENTRY, dir);

	scan(r, names, f);
	scan_versions(r, names, f);
	add_former(r, dir, bytes_of("", 0), f);
}

/* Replace the set by all that the name has referred to in its directories. */
static void descend(struct kv_reader *r, struct bytes name, struct inode_set *f)
{
	struct inode_set next = {};
	struct dentry dir;

	if (name_is_dots(name) || name.size > LIMIT_NAME_BYTES) {
		next.rc = name_is_dots(name) ? -EINVAL : -ENAMETOOLONG;
	}
	for (size_t i = 0; next.rc == 0 && inode_set_get(f, i, &dir); i++) {
		add_named(r, dir.ino, name, &next);
	}
	if (next.rc == 0 && next.entries.size == 0) {
		next.rc = -ENOENT;
	}
	inode_set_deinit(f);
	*f = next;
}

void inode_set_resolve(struct kv_reader *r, const char *path,
		       struct inode_set *f)
{
	const char *rest = path + strspn(path, "/");

	inode_set_add(f, &(struct dentry){.ino = FS_ROOT, .type = S_IFDIR});
	for (; f->rc == 0 && *rest != '\0'; rest += strspn(rest, "/")) {
		struct bytes name = bytes_of(rest, strcspn(rest, "/"));

		descend(r, name, f);
		rest += name.size;
	}
}
