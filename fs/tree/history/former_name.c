/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/history/former_name.h"

#include <string.h>
#include <sys/stat.h>

#include "fs/tree/history/history_minor.h"
#include "fs/tree/history/history_owner.h"
#include "fs/tree/history/revision_reader.h"
#include "fs/tree/lock/lock.h"
#include "fs/tree/ops/edits.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/backlink.h"

enum {
	NAME_POS = 9,	/* in the key of a name and of a former name */
	TAIL_BYTES = 9, /* the inode and its type */
	NAME_BYTES_MAX = KEY_BYTES_MAX - NAME_POS - 1 - TAIL_BYTES,
	TYPE_SHIFT = 12,
	/* FN1 covers this many new directories within each other. */
	NEW_DEPTH_MAX = 64,
};

/* A name in a directory, and what it leads to. */
struct link {
	struct fs_name name;
	struct dentry entry;
	bool is_minor; /* a minor version has the name (FN5) */
};

static bool is_in_force(const struct history *h)
{
	return h->c->at->level >= FS_LEVEL_CONDITIONS &&
	       history_summary_is_on(&h->summary) &&
	       h->summary.oldest <= h->summary.newest;
}

/* Was ino made since the last revision that can show the link? */
static bool is_new(const struct history *h, const struct link *link,
		   uint64_t ino)
{
	return ino >= (link->is_minor ? h->summary.first_ino
				      : h->summary.minute_first_ino);
}

/* Write the key up to the inode or, if the name is empty, up to that. Return its
 * size. */
static size_t put_prefix(uint8_t *key, uint64_t dir, struct bytes name)
{
	size_t size = name.size < NAME_BYTES_MAX ? name.size : NAME_BYTES_MAX;

	key[0] = FORMER_NAME_PREFIX;
	put_be64(key + 1, dir);
	if (size == 0) {
		return NAME_POS;
	}
	memcpy(key + NAME_POS, name.data, size);
	key[NAME_POS + size] = 0;
	return NAME_POS + size + 1;
}

/* --- Saving --------------------------------------------------------------- */

static struct link link_of(const struct history *h, struct bytes name_key,
			   const struct dentry *entry)
{
	struct link link = {.entry = *entry,
			    .is_minor =
				    entry->ino >= h->summary.minute_first_ino};

	fs_name_take(&link.name, key_first(name_key), key_name(name_key));
	return link;
}

/* Get what the name leads to now. -ENOENT. */
static int get_link(struct history *h, struct bytes name_key, struct link *link)
{
	struct dentry entry = {};
	int rc = dentry_get(h->c->r, key_first(name_key), key_name(name_key),
			    &entry);

	*link = link_of(h, name_key, &entry);
	return rc;
}

static int save(struct history *h, const struct link *link, uint32_t owner)
{
	struct key key;
	size_t size =
		put_prefix(key.data, link->name.dir, fs_name_text(&link->name));

	put_be64(key.data + size, link->entry.ino);
	key.data[size + 8] = (uint8_t)(link->entry.type >> TYPE_SHIFT);
	size += TAIL_BYTES;
	return link->is_minor
		       ? history_minor_keep_bare(h, bytes_of(key.data, size),
						 h->summary.newest)
		       : history_keep_bare(h, bytes_of(key.data, size), owner);
}

/* Save the link, and the names of the new directories above it. */
static int save_with_parents(struct history *h, struct link link,
			     uint32_t owner)
{
	int rc = save(h, &link, owner);

	for (int i = 0;
	     rc == 0 && i < NEW_DEPTH_MAX && is_new(h, &link, link.name.dir);
	     i++) {
		link.entry =
			(struct dentry){.ino = link.name.dir, .type = S_IFDIR};
		rc = fs_names(h->c->r, link.entry.ino, fs_name_take,
			      &link.name);
		if (rc == 0) {
			rc = save(h, &link, owner);
		}
	}
	return rc == -ENOENT || rc == -EAGAIN ? 0 : rc;
}

/* Save the link for the present owner of its inode. */
static int save_for_inode(struct history *h, struct link link)
{
	struct fs_attr attr = {};
	int rc = fs_getattr(h->c->r, link.entry.ino, &attr);
	uint32_t owner = rc == 0 ? history_owner_of(&attr) : HISTORY_NO_OWNER;

	return rc == 0 || rc == -ESTALE ? save_with_parents(h, link, owner)
					: rc;
}

/* Did the link exist at the start of this minute, or interval? -ENOENT: no, or no version
 * says so. */
static int find_in_version(struct history *h, struct bytes name_key,
			   const struct link *link)
{
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct dentry entry = {};
	struct version version;
	struct chain chain;
	int rc = -ENOENT;

	if (link->is_minor) {
		rc = history_minor_at(h->c->r, name_key, h->summary.newest,
				      &version, &body);
	} else if (!is_new(h, link, key_first(name_key))) {
		rc = history_chain_get(h->c->r, name_key, &chain);
		rc = rc != 0 ? rc
			     : history_version_at(h->c->r, name_key,
						  chain.newest, &version,
						  &body);
	}
	if (rc == 0 && body.size > 0) {
		rc = dentry_of_name(buffer_bytes(&body), &entry);
	}
	return rc == 0 && entry.ino != link->entry.ino ? -ENOENT : rc;
}

static int on_losing(struct history *h, struct bytes name_key)
{
	struct link link;
	int rc = get_link(h, name_key, &link);

	if (rc != 0 || is_new(h, &link, link.entry.ino) ||
	    link.entry.is_registered) {
		return rc == -ENOENT ? 0 : rc;
	}
	if (link.is_minor && link.entry.ino == h->skipped_ino &&
	    !S_ISDIR(link.entry.type)) {
		rc = history_minor_find(h->c->r, link.entry.ino, 0);
		if (rc != 0) {
			return rc == -ENOENT ? 0 : rc;
		}
	}
	rc = find_in_version(h, name_key, &link);
	return rc == -ENOENT ? save_for_inode(h, link) : rc;
}

static bool is_discarding(const struct history *h)
{
	return (h->c->op->flags & FS_DISCARDED) != 0;
}

/* FN3. A name that the staging directory has got in this minute needs nothing,
 * because the version of the target's name is as new. */
static int on_discarding(struct history *h, struct bytes name_key)
{
	struct staging staging;
	struct bytes name;
	struct link link;
	uint64_t dir;
	int rc = staging_get(h->c->r, key_first(name_key), &staging);

	if (rc != 0 || staging.target == 0) {
		return rc == -ECANCELED ? 0 : rc;
	}
	rc = get_link(h, name_key, &link);
	if (rc == 0) {
		rc = find_in_version(h, name_key, &link);
	}
	link.name.dir = staging.target;
	if (staging.is_edited &&
	    fs_edits_origin(key_name(name_key), &dir, &name)) {
		fs_name_take(&link.name, dir, name);
	}
	return rc == 0 ? save_for_inode(h, link) : rc == -ENOENT ? 0 : rc;
}

/* A REPLACE or an EDIT begins an interval, so versions show all names that it changes. Of
 * the other operations, only a rename gives an existing name a new record. */
int former_name_before_change(struct history *h, struct bytes name_key,
			      struct bytes record)
{
	enum fs_op_kind kind = h->c->op->kind;
	struct dentry entry = {};
	struct link link;
	int rc;

	if (!is_in_force(h) || kind == FS_OP_REPLACE || kind == FS_OP_EDIT) {
		return 0;
	}
	if (is_discarding(h)) {
		return on_discarding(h, name_key);
	}
	if (record.size == 0) {
		return on_losing(h, name_key);
	}
	rc = dentry_of_name(record, &entry);
	link = link_of(h, name_key, &entry);
	if (rc == 0 && !is_new(h, &link, entry.ino) &&
	    is_new(h, &link, link.name.dir)) {
		rc = save_for_inode(h, link);
	}
	return rc == 0 && kind == FS_OP_RENAME ? on_losing(h, name_key) : rc;
}

int former_name_after_trim(struct history *h, struct bytes name_key,
			   const struct dentry *entry, uint32_t owner)
{
	struct chain chain;
	struct key key;
	int rc;

	if (!is_in_force(h)) {
		return 0;
	}
	rc = history_chain_get(h->c->r, key_number(&key, KEY_INODE, entry->ino),
			       &chain);
	return rc == 0 && (chain.count > 0 || S_ISDIR(entry->type))
		       ? save_with_parents(h, link_of(h, name_key, entry),
					   owner)
		       : rc;
}

/* Has the file that the operation has removed never had a path? Then it was made
 * in a staging directory that has replaced nothing, or it is the copy of a file
 * that was kept (staging_keep.h). -ENOENT: no. */
static int find_unused_copy(const struct change *c, uint64_t ino)
{
	char name[FS_KEEP_NAME_BYTES];
	struct staging staging;
	uint64_t top;
	int rc = staging_find_top(c->r, c->op->dir, &top);

	if (rc == 0) {
		rc = staging_get(c->r, top, &staging);
	}
	if (rc == -ELOOP || rc == -ECANCELED) {
		return -ENOENT;
	}
	if (rc != 0 || staging.target != 0) {
		return rc != 0 ? rc : -ENOENT;
	}
	return ino > top || bytes_equal(c->op->name, fs_keep_name(name, ino))
		       ? 0
		       : -ENOENT;
}

int former_name_after_operation(struct history *h)
{
	const struct fs_attr *attr = &h->c->result->attr;
	int rc;

	if (!is_discarding(h) || h->c->op->kind != FS_OP_UNLINK ||
	    !is_in_force(h) || attr->nlink > 0) {
		return 0;
	}
	rc = find_unused_copy(h->c, attr->ino);
	if (rc == 0) {
		rc = history_forget_deleted(h, attr->ino);
	}
	return rc == -ENOENT ? 0 : rc;
}

struct bytes former_name_revision_body(const struct history *h)
{
	return bytes_of("\1", h->c->at->level >= FS_LEVEL_CONDITIONS ? 1 : 0);
}

/* --- Reading -------------------------------------------------------------- */

/* Are former names recorded from this revision on? See FN4. */
static int is_marked(struct kv_reader *r, uint64_t revision, bool *is)
{
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct history_key key;
	int64_t since_s;
	int rc;

	history_key_number(&key, HISTORY_REVISION, revision);
	rc = history_record_seek(r, &key, key.size, &since_s, sizeof since_s,
				 &body);
	*is = rc == 0 && body.size > 0;
	return rc == -ENOENT ? 0 : rc;
}

int former_name_is_complete(struct kv_reader *r, bool *is_complete)
{
	struct fs_revision_reader oldest;
	struct history_summary s;
	int rc = history_summary_get(r, &s);

	*is_complete = rc == 0 && s.bytes == 0;
	if (rc != 0 || s.bytes == 0) {
		return rc;
	}
	rc = fs_revision_reader_init(&oldest, r, s.oldest);
	return rc != 0 || oldest.has_gaps ? rc
					  : is_marked(r, s.oldest, is_complete);
}

struct visitor {
	void (*visit)(void *context, const struct dentry *entry);
	void *context;
	int rc;
};

/* The key is that of a chain, or of a minor version. */
static bool on_key(void *context, struct bytes key, struct bytes)
{
	struct visitor *v = context;
	struct bytes object = bytes_of(key.data + HISTORY_TABLE_BYTES,
				       key.size - HISTORY_TABLE_BYTES);
	const uint8_t *tail;

	if (key.data[1] == HISTORY_MINOR_VERSION) {
		v->rc = history_key_split(key, &object, &(uint64_t){});
	}
	if (v->rc != 0 || object.size < NAME_POS + TAIL_BYTES) {
		v->rc = -EUCLEAN;
		return false;
	}
	tail = object.data + object.size - TAIL_BYTES;
	v->visit(v->context,
		 &(struct dentry){.ino = get_be64(tail),
				  .type = (uint32_t)tail[8] << TYPE_SHIFT});
	return true;
}

int former_name_each(struct kv_reader *r, uint64_t dir, struct bytes name,
		     void (*visit)(void *context, const struct dentry *entry),
		     void *context)
{
	struct visitor v = {visit, context, 0};
	struct history_key memory;
	struct key key;
	struct bytes names =
		bytes_of(key.data, put_prefix(key.data, dir, name));
	struct bytes prefix = history_key_chain(&memory, names);
	int rc = kv_scan(r, prefix, prefix, on_key, &v);

	if (rc == 0 && v.rc == 0) {
		prefix = history_key_objects(&memory, HISTORY_MINOR_VERSION,
					     names);
		rc = kv_scan(r, prefix, prefix, on_key, &v);
	}
	return rc != 0 ? record_error(rc) : v.rc;
}
