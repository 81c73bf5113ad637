/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/history/history_minor.h"

#include <string.h>
#include <sys/param.h>

#include "fs/tree/history/history_piece.h"

enum {
	VERSION_COST = 96,
	/* Busy objects get minor versions at this rate. It bounds what they add to the
	 * wear of the disk, and how soon they push out the minor versions of others. */
	BUDGET_BYTES_PER_S = 8 << 10,
	BUDGET_BYTES = 1 << 20,
	/* One eviction drops at most so much. A search for each record would pass all that
	 * was removed before it. */
	EVICTED_COUNT = 32,
	EVICTED_BYTES = 8 << 10,
	QUEUE_OBJECT_POS = HISTORY_TABLE_BYTES + 8,
};

static const struct bytes nothing;

/* --- The budget ----------------------------------------------------------- */

bool history_minor_is_busy(const struct history_summary *s,
			   const struct chain *chain)
{
	return chain->newest >= s->minute.first &&
	       chain->minor_count >= HISTORY_MINOR_FEW;
}

bool history_minor_is_over_budget(const struct history_summary *s)
{
	return s->spent_minor_bytes >= BUDGET_BYTES;
}

void history_minor_refill(struct history_summary *s, uint64_t passed_s)
{
	s->spent_minor_bytes -=
		MIN(s->spent_minor_bytes,
		    MIN(passed_s, UINT32_MAX) * BUDGET_BYTES_PER_S);
}

/* --- Reading -------------------------------------------------------------- */

int history_minor_at(struct kv_reader *r, struct bytes object,
		     uint64_t revision, struct version *version,
		     struct buffer *body)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct history_key key;
	int rc = record_get(r,
			    history_key_version(&key, HISTORY_MINOR_VERSION,
						object, revision),
			    1, &value, -ENOENT);

	return rc != 0 ? rc
		       : history_record_decode(buffer_bytes(&value), version,
					       sizeof *version, body);
}

int history_minor_find(struct kv_reader *r, uint64_t ino, uint64_t revision)
{
	struct version version;
	struct key key;

	return history_version_get(r, HISTORY_MINOR_VERSION,
				   key_number(&key, KEY_INODE, ino), revision,
				   &version, nullptr);
}

uint64_t history_minor_cost(struct bytes object, struct bytes body)
{
	return VERSION_COST + 3 * object.size + body.size +
	       history_piece_inherited_bytes(object, body);
}

/* --- Saving --------------------------------------------------------------- */

static void charge(struct history_summary *s, int sign, uint64_t cost)
{
	s->minor_count += (uint64_t)sign;
	s->minor_bytes += (uint64_t)sign * cost;
	s->bytes += (uint64_t)sign * cost;
}

void history_minor_add_revision(struct history *h)
{
	struct history_summary *s = &h->summary;
	struct history_key key;

	history_record_put(h->b,
			   history_key_minor_queue(&key, s->newest, nothing),
			   &s->since_s, sizeof s->since_s, nothing);
	charge(s, 1, HISTORY_REVISION_COST);
}

static bool is_listed(struct bytes object, struct bytes body)
{
	return object.data[0] == KEY_ENTRY && body.size > 0;
}

int history_minor_add(struct history *h, struct bytes object,
		      const struct version *version, struct bytes body)
{
	struct history_summary *s = &h->summary;
	uint64_t cost = history_minor_cost(object, body);
	struct history_key key;
	int rc = 0;

	history_version_put(h->b, HISTORY_MINOR_VERSION, object, version, body);
	history_record_put(
		h->b, history_key_minor_queue(&key, version->revision, object),
		nullptr, 0, nothing);
	charge(s, 1, cost);
	/* One large file must not spend the budget for long. */
	s->spent_minor_bytes = MIN(s->spent_minor_bytes + cost,
				   BUDGET_BYTES + 2 * BUDGET_BYTES_PER_S);
	if (is_listed(object, body)) {
		rc = history_key_listing(&key, HISTORY_MINOR_LISTING, object,
					 version->revision, body);
	}
	if (is_listed(object, body) && rc == 0) {
		history_record_put(h->b, bytes_of(key.data, key.size), nullptr,
				   0, key_name(object));
	}
	return rc;
}

int history_minor_keep_bare(struct history *h, struct bytes object,
			    uint64_t revision)
{
	struct version version = {.revision = revision};
	int rc = revision < h->summary.minor_first
			 ? 0
			 : history_minor_at(h->c->r, object, revision, &version,
					    nullptr);

	return rc == -ENOENT ? history_minor_add(h, object, &version, nothing)
			     : rc;
}

static int save_name(struct history *h, struct bytes object,
		     const struct chain *chain, const struct version *version)
{
	struct dentry entry = {.ino = UINT64_MAX};
	CLEANUP(buffer_deinit) struct buffer body = {};
	int rc = history_get_name(h, object, &body);

	if (rc == 0) {
		rc = dentry_of_name(buffer_bytes(&body), &entry);
	}
	rc = rc == -ENOENT ? 0 : rc;
	/* A name in a directory of this minute needs no version (MI4). */
	if (rc == 0 && (chain->count > 0 || entry.ino < h->summary.first_ino)) {
		rc = history_minor_add(h, object, version, buffer_bytes(&body));
	}
	return rc;
}

/* MI2 for a file without a chain. -ENOENT: it is not busy. */
static int find_busy(struct history *h, struct bytes object)
{
	struct version version = {};
	int rc = history_minor_is_over_budget(&h->summary) ? 0 : -ENOENT;

	for (int i = 0; rc == 0 && i < HISTORY_MINOR_FEW; i++) {
		rc = history_version_get(h->c->r, HISTORY_MINOR_VERSION, object,
					 version.revision + 1, &version,
					 nullptr);
	}
	return rc;
}

static int save_inode(struct history *h, struct bytes object,
		      struct chain *chain, struct version *version, bool skips)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = history_get_inode(h, key_first(object), &inode);
	bool is_bare = false;

	/* A file of this minute that loses its name is skipped (MI3). */
	if (chain->count == 0) {
		skips = inode.attr.ino == h->skipped_ino &&
			inode.attr.nlink == 1;
	}
	if (rc == 0 && chain->count == 0 && !skips && !inode_is_dir(&inode)) {
		rc = find_busy(h, object);
		is_bare = rc == 0;
		rc = rc == -ENOENT ? 0 : rc;
	}
	if (rc == 0 && (skips || is_bare) && !inode_is_dir(&inode)) {
		h->summary.thinned[HISTORY_SECONDS] = h->summary.newest;
		rc = is_bare ? history_minor_add(h, object, version, nothing)
			     : 0;
	} else if (rc == 0) {
		version->xattr_bytes = inode.xattrs.size;
		version->id_end = h->summary.first_ino;
		chain->minor_id_end =
			inode.in_blocks ? version->id_end : chain->minor_id_end;
		rc = history_minor_add(h, object, version,
				       buffer_bytes(&inode.record));
	}
	return rc;
}

int history_minor_keep(struct history *h, struct bytes object,
		       struct chain *chain)
{
	struct history_summary *s = &h->summary;
	struct version version = {.revision = s->newest,
				  .previous = history_chain_changed(chain)};
	bool skips = history_minor_is_busy(s, chain) &&
		     history_minor_is_over_budget(
			     s); /* the chain records the loss (MI2) */
	int rc = -ENOENT;

	if (s->newest < s->minor_first) {
		return 0;
	}
	if (chain->count == 0) {
		rc = history_minor_at(h->c->r, object, s->newest, &version,
				      nullptr);
	}
	if (rc != -ENOENT) {
		return rc;
	}
	if (object.data[0] == KEY_INODE) {
		rc = save_inode(h, object, chain, &version, skips);
	} else if (skips) {
		s->thinned[HISTORY_SECONDS] = s->newest;
		rc = 0;
	} else {
		rc = save_name(h, object, chain, &version);
	}
	if (rc == 0 && chain->count > 0) {
		chain->minor_count++;
		chain->minor_newest = s->newest;
		history_chain_put(h->b, object, chain);
	}
	return rc == -ENOENT ? 0 : rc;
}

/* --- Dropping ------------------------------------------------------------- */

int history_minor_drop(struct history *h, struct bytes object,
		       uint64_t revision)
{
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct history_key key;
	struct version version;
	int rc = history_minor_at(h->c->r, object, revision, &version, &memory);
	struct bytes body = buffer_bytes(&memory);

	if (rc == 0) {
		kv_remove(h->b, history_key_version(&key, HISTORY_MINOR_VERSION,
						    object, revision));
		kv_remove(h->b,
			  history_key_minor_queue(&key, revision, object));
		charge(&h->summary, -1, history_minor_cost(object, body));
		h->b->freed_bytes += body.size;
		history_piece_free(h, object, body);
	}
	if (rc == 0 && is_listed(object, body)) {
		rc = history_key_listing(&key, HISTORY_MINOR_LISTING, object,
					 revision, body);
		if (rc == 0) {
			kv_remove(h->b, bytes_of(key.data, key.size));
		}
	}
	return rc == -ENOENT ? -EUCLEAN : rc;
}

/* The first keys of the queue. */
struct head {
	struct history_key keys[EVICTED_COUNT];
	size_t count;
	size_t count_max;
};

static bool add_key(void *context, struct bytes key, struct bytes)
{
	struct head *head = context;
	struct history_key *copy = &head->keys[head->count];

	if (key.size < QUEUE_OBJECT_POS ||
	    key.size > QUEUE_OBJECT_POS + KEY_BYTES_MAX) {
		return false;
	}
	memcpy(copy->data, key.data, key.size);
	copy->size = key.size;
	return ++head->count < head->count_max;
}

static int read_head(struct kv_reader *r, const struct history_summary *s,
		     struct head *head, size_t count_max)
{
	struct history_key from;
	int rc;

	head->count = 0;
	head->count_max = count_max;
	history_key_minor_queue(&from, s->minor_first - (s->minor_first > 0),
				nothing);
	rc = kv_scan(r, bytes_of(from.data, from.size),
		     bytes_of(from.data, HISTORY_TABLE_BYTES), add_key, head);
	return rc == 0 && head->count == 0 ? -EUCLEAN : record_error(rc);
}

static uint64_t revision_of(const struct history_key *key)
{
	return get_be64(key->data + HISTORY_TABLE_BYTES);
}

static bool has_expired(const struct history_summary *s,
			const struct history_key *key)
{
	return revision_of(key) < MAX(s->minor_first, s->oldest);
}

int history_minor_find_due(struct kv_reader *r, const struct history_summary *s)
{
	struct head head;
	int rc;

	if (s->minor_count == 0 || s->minor_count > LIMIT_HISTORY_MINORS) {
		return s->minor_count == 0 ? -ENOENT : 0;
	}
	rc = read_head(r, s, &head, 1);
	return rc == 0 && !has_expired(s, &head.keys[0]) ? -ENOENT : rc;
}

/* -EAGAIN: a piece was dropped in its place (history_piece.h, PC1). */
static int evict(struct history *h, const struct history_key *key)
{
	struct bytes object = bytes_of(key->data + QUEUE_OBJECT_POS,
				       key->size - QUEUE_OBJECT_POS);
	struct history_summary *s = &h->summary;
	uint64_t revision = revision_of(key);
	int rc;

	s->minor_first = revision + 1;
	if (object.size == 0) {
		kv_remove(h->b, bytes_of(key->data, key->size));
		charge(s, -1, HISTORY_REVISION_COST);
		return 0;
	}
	rc = object.data[0] == KEY_INODE
		     ? history_minor_find(h->c->r, key_first(object),
					  revision + 1)
		     : 0;
	if (rc == -ENOENT) {
		rc = history_piece_drop_first(h, HISTORY_MINOR_VERSION,
					      key_first(object));
		if (rc != -ENOENT) {
			return rc != 0 ? rc : -EAGAIN;
		}
	}
	return record_failed(rc) ? rc : history_minor_drop(h, object, revision);
}

int history_minor_evict(struct history *h)
{
	const struct history_summary *s = &h->summary;
	uint64_t bytes = s->minor_bytes;
	struct head head;
	int rc = read_head(h->c->r, s, &head, EVICTED_COUNT);
	bool has_begun_expired = rc == 0 && has_expired(s, &head.keys[0]) &&
				 s->minor_count <= LIMIT_HISTORY_MINORS;

	for (size_t i = 0; rc == 0 && i < head.count; i++) {
		if (!has_expired(s, &head.keys[i]) &&
		    (has_begun_expired ||
		     bytes - s->minor_bytes >=
			     MIN(EVICTED_BYTES, bytes / 8 + 1))) {
			break;
		}
		rc = evict(h, &head.keys[i]);
	}
	return rc == -EAGAIN ? 0 : rc;
}
