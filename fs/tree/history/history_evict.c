/* SPDX-License-Identifier: Apache-2.0 */
/* history_evict.c - takes a version from the owner who has most in a full history
 * (history_owner.h). */
#include "fs/tree/history/history_owner.h"
#include "fs/tree/history/history_piece.h"

/* The oldest version of an owner. */
struct victim {
	uint32_t owner;
	uint64_t place;
	uint64_t revision;
	struct buffer object;
	struct buffer body;
};

/* Get the account that has most. -ENOENT: whole revisions are to expire. */
static int choose(struct history *h, struct account *top)
{
	const struct history_summary *s = &h->summary;
	uint64_t owned = 0;
	struct fs_attr root;
	int rc = history_owner_load(h);

	if (rc != 0) {
		return rc;
	}
	for (size_t i = 0; i < h->owners.count; i++) {
		owned += h->owners.at[i].amount;
	}
	*top = ledger_top(&h->owners);
	if (top->amount <= s->bytes - s->large_bytes - s->minor_bytes - owned) {
		return -ENOENT;
	}
	if (top->amount < owned) {
		return 0;
	}
	rc = fs_getattr(h->c->r, FS_ROOT, &root);
	return rc == 0 && (top->uid == 0 || top->uid == root.uid) ? -ENOENT
								  : rc;
}

static int find(struct history *h, const struct account *top, struct victim *v)
{
	struct history_key key;
	struct version version;
	size_t prefix_size =
		history_key_owned(&key, top->uid, top->first_place).size -
		sizeof v->place;
	int rc = history_record_seek(h->c->r, &key, prefix_size, nullptr, 0,
				     nullptr);

	v->owner = top->uid;
	v->place = get_be64(key.data + prefix_size);
	if (rc == 0) {
		history_key_number(&key, HISTORY_QUEUE, v->place);
		rc = history_record_seek(h->c->r, &key, key.size, &v->revision,
					 sizeof v->revision, &v->object);
	}
	if (rc == -ENOENT || (rc == 0 && (v->object.size <= sizeof(uint64_t) ||
					  v->object.size > KEY_BYTES_MAX))) {
		return -EUCLEAN;
	}
	return rc != 0 ? rc
		       : history_version_at(h->c->r, buffer_bytes(&v->object),
					    v->revision, &version, &v->body);
}

/* --- history_owner.h, OW2 ------------------------------------------------- */

/* These functions return -EBUSY if the victim cannot be dropped. */

static int require_owned(const struct victim *v, uint64_t ino,
			 struct bytes record)
{
	struct inode inode = {.attr.ino = ino};
	int rc = inode_of_head(record, &inode);

	if (rc != 0 || inode.attr.nlink == 0) {
		return rc;
	}
	return history_owner_of(&inode.attr) == v->owner ? 0 : -EBUSY;
}

/* The inode as it is now must be the victim's owner's, or deleted. */
static int require_owned_now(struct history *h, const struct victim *v,
			     uint64_t ino)
{
	CLEANUP(buffer_deinit) struct buffer record = {};
	struct key key;
	int rc = record_get(h->c->r, key_number(&key, KEY_INODE, ino), 1,
			    &record, -ENOENT);

	if (rc == 0) {
		rc = require_owned(v, ino, buffer_bytes(&record));
	}
	return rc == -ENOENT ? 0 : rc;
}

/* The inode must be hidden or lost in all revisions up to the victim's. That is
 * easy to tell if it has one state in all of them. */
static int require_hidden(struct history *h, const struct victim *v,
			  uint64_t ino)
{
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct version oldest;
	struct key key;
	int rc = history_version_get(h->c->r, HISTORY_VERSION,
				     key_number(&key, KEY_INODE, ino), 0,
				     &oldest, &body);

	if (rc == -ENOENT) {
		rc = require_owned_now(h, v, ino);
	} else if (rc == 0 && oldest.revision < v->revision) {
		rc = -EBUSY;
	} else if (rc == 0 && body.size > 0) {
		rc = require_owned(v, ino, buffer_bytes(&body));
	}
	return rc;
}

static int require_hidden_name(struct history *h, const struct victim *v,
			       struct bytes record)
{
	struct dentry entry;
	int rc = record.size > 0 ? dentry_of_name(record, &entry) : -ENOENT;

	if (rc == 0) {
		rc = require_hidden(h, v, entry.ino);
	}
	return rc == -ENOENT ? 0 : rc;
}

/* Without its last version, an object looks in old revisions as it is now. */
static int require_hidden_now(struct history *h, const struct victim *v)
{
	struct bytes object = buffer_bytes(&v->object);
	CLEANUP(buffer_deinit) struct buffer record = {};
	int rc;

	if (object.data[0] != KEY_ENTRY) {
		return object.data[0] == KEY_INODE
			       ? require_owned_now(h, v, key_first(object))
			       : 0;
	}
	rc = record_get(h->c->r, object, 1, &record, -ENOENT);
	if (rc == 0) {
		rc = require_hidden_name(h, v, buffer_bytes(&record));
	}
	return rc == -ENOENT ? 0 : rc;
}

/* The victim must be the oldest version of its object. */
static int require_droppable(struct history *h, const struct victim *v,
			     const struct chain *chain)
{
	struct bytes object = buffer_bytes(&v->object);
	int rc = chain->count == 1 ? require_hidden_now(h, v) : 0;

	if (rc != 0 || v->body.size == 0) {
		return rc;
	}
	return object.data[0] == KEY_ENTRY
		       ? require_hidden_name(h, v, buffer_bytes(&v->body))
		       : require_owned(v, key_first(object),
				       buffer_bytes(&v->body));
}

/* --- Evicting ------------------------------------------------------------- */

/* OW3. A change of a name is also one of its directory. So a directory without
 * versions has lost them to its owner's horizon. */
static int mark_gap(struct history *h, const struct victim *v)
{
	uint64_t dir = key_first(buffer_bytes(&v->object));
	struct history_key memory;
	struct bytes gap = history_key_number(&memory, HISTORY_GAP, dir);
	uint64_t revision = 0;
	struct chain chain;
	struct key key;
	int rc = history_chain_get(h->c->r, key_number(&key, KEY_INODE, dir),
				   &chain);

	if (rc != 0 || chain.count == 0) {
		return rc;
	}
	rc = history_record_get(h->c->r, gap, &revision, sizeof revision);
	if (!record_failed(rc) && revision < v->revision) {
		history_record_put(h->b, gap, &v->revision, sizeof v->revision,
				   bytes_of(nullptr, 0));
	}
	return rc == -ENOENT ? 0 : rc;
}

static int drop(struct history *h, const struct victim *v)
{
	int rc = v->object.data[0] == KEY_ENTRY && v->body.size > 0
			 ? mark_gap(h, v)
			 : 0;

	return rc != 0 ? rc
		       : history_expiry_drop(h, buffer_bytes(&v->object), 0);
}

static int disown(struct history *h, const struct victim *v)
{
	struct inode old = {};
	int rc;

	h->disowned_count++;
	if (v->object.data[0] != KEY_INODE || v->body.size == 0) {
		return history_owner_remove(h, v->place, nullptr);
	}
	rc = inode_of_head(buffer_bytes(&v->body), &old);
	if (rc != 0 || inode_is_dir(&old)) {
		return rc != 0 ? rc
			       : history_owner_remove(h, v->place, nullptr);
	}
	return history_expiry_blank(h, buffer_bytes(&v->object), v->revision,
				    &(uint64_t){});
}

/* Drop the oldest version of the victim's object (history_record.h, HR1). That
 * may be an earlier one without an owner, and the victim is then found again. */
static int drop_oldest(struct history *h, const struct victim *v)
{
	struct bytes object = buffer_bytes(&v->object);
	struct victim oldest = {.owner = v->owner, .object = v->object};
	struct version version;
	struct chain chain;
	int rc = history_chain_get(h->c->r, object, &chain);

	if (rc == 0) {
		rc = history_version_get(h->c->r, HISTORY_VERSION, object,
					 chain.count == 1 ? v->revision : 0,
					 &version, &oldest.body);
	}
	if (rc == 0) {
		oldest.revision = version.revision;
		rc = require_droppable(h, &oldest, &chain);
	}
	if (rc == 0) {
		rc = drop(h, &oldest);
	}
	buffer_deinit(&oldest.body);
	return rc == -ENOENT ? -EUCLEAN : rc;
}

static int evict(struct history *h, const struct victim *v)
{
	struct account *a = ledger_open(&h->owners, v->owner);
	uint64_t amount = a->amount;
	int rc;

	a->first_place = v->place;
	if (v->object.data[0] == HISTORY_PIECE_PREFIX) {
		/* Its file records the loss, so it needs no horizon. */
		return history_expiry_drop(h, buffer_bytes(&v->object), 0);
	}
	a->horizon = v->revision + 1;
	rc = drop_oldest(h, v);
	if (rc != -EBUSY) {
		return rc;
	}
	rc = disown(h, v);
	/* Only in a wrong state does the victim stay in its queue. */
	return rc == 0 && ledger_find(&h->owners, v->owner).amount == amount
		       ? -EUCLEAN
		       : rc;
}

int history_owner_evict(struct history *h)
{
	struct victim v = {};
	struct account top;
	int rc = h->c->at->level >= FS_LEVEL_CONDITIONS ? choose(h, &top)
							: -ENOENT;

	if (rc == 0) {
		rc = find(h, &top, &v);
	}
	if (rc == 0) {
		rc = evict(h, &v);
	}
	buffer_deinit(&v.object);
	buffer_deinit(&v.body);
	return rc;
}
