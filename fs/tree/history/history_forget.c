/* SPDX-License-Identifier: Apache-2.0 */
/* history_forget.c - drops all versions of a file, in small steps.
 *
 * After each step, every revision shows the file as it was or as lost. So the newest major
 * and the newest minor version stay, without their bodies. Otherwise old revisions would
 * show the file as it is now. The pieces go last, when no version can be read any more. */
#include "fs/tree/history/erasure.h"
#include "fs/tree/history/history_minor.h"
#include "fs/tree/history/history_piece.h"

static const struct bytes nothing;

/* Each of these takes one step, or returns -ENOENT. *count grows by the versions that had
 * a body. */

static int forget_major(struct history *h, struct bytes object, uint64_t *count)
{
	struct buffer body = {};
	struct version version;
	struct chain chain;
	int rc = history_chain_get(h->c->r, object, &chain);

	if (rc == 0 && chain.count > 1) {
		rc = history_expiry_take(h, object, 0, &version, &body,
					 nullptr);
		*count += body.size > 0;
		buffer_deinit(&body);
		return rc;
	}
	if (rc == 0 && chain.count == 1) {
		rc = history_expiry_blank(h, object, chain.newest, count);
	}
	if (rc == 0 && chain.pieces_from != 0 &&
	    chain.lost_through < history_chain_changed(&chain)) {
		chain.lost_through = history_chain_changed(&chain);
		history_chain_put(h->b, object, &chain);
	}
	return rc != 0 ? rc : -ENOENT;
}

static int forget_minor(struct history *h, struct bytes object, uint64_t *count)
{
	CLEANUP(buffer_deinit) struct buffer body = {}, next_body = {};
	struct version first, next;
	int rc = history_version_get(h->c->r, HISTORY_MINOR_VERSION, object, 0,
				     &first, &body);

	if (rc != 0) {
		return rc;
	}
	rc = history_version_get(h->c->r, HISTORY_MINOR_VERSION, object,
				 first.revision + 1, &next, &next_body);
	*count += body.size > 0;
	if (rc == 0) {
		next.previous = next.previous > first.revision ? next.previous
							       : first.revision;
		history_version_put(h->b, HISTORY_MINOR_VERSION, object, &next,
				    buffer_bytes(&next_body));
		rc = history_minor_drop(h, object, first.revision);
	} else if (rc == -ENOENT && body.size > 0) {
		first.xattr_bytes = 0;
		rc = history_minor_drop(h, object, first.revision);
		rc = rc != 0 ? rc
			     : history_minor_add(h, object, &first, nothing);
	}
	return rc;
}

static int forget_one(struct history *h, uint64_t ino, uint64_t *count)
{
	struct key key;
	struct bytes object = key_number(&key, KEY_INODE, ino);
	int rc = forget_major(h, object, count);

	if (!history_is_at_level_undo(h)) {
		return rc;
	}
	if (rc == -ENOENT) {
		rc = forget_minor(h, object, count);
	}
	if (rc == -ENOENT) {
		rc = history_piece_drop_first(h, HISTORY_MINOR_VERSION, ino);
	}
	return rc == -ENOENT ? history_piece_drop_first(h, HISTORY_VERSION, ino)
			     : rc;
}

/* What has expired goes first, because the names that led to it may be gone already. */
int op_forget(struct change *c)
{
	struct history *h = c->history;
	uint64_t removed_max = h->b->removed + HISTORY_KEYS_AN_ENTRY;
	uint64_t *done = &c->result->done_count;
	int rc = history_load(h);

	while (rc == 0 && history_is_at_level_undo(h) &&
	       h->b->removed < removed_max) {
		rc = history_expiry_drop_expired(h);
	}
	rc = rc == -ENOENT ? 0 : rc;
	while (rc == 0 && *done < c->op->ino_count &&
	       h->b->removed < removed_max) {
		rc = forget_one(h, c->op->inos[*done],
				&c->result->forgotten_count);
		if (rc == -ENOENT) {
			rc = erasure_mark(c, c->op->inos[(*done)++]);
		}
	}
	return rc == 0 ? erasure_request(c) : rc;
}

/* Drop the two versions without a body. The file is lost without them, because it has no
 * name. */
static int drop_blanks(struct history *h, struct bytes object)
{
	struct version minor;
	struct chain chain;
	int rc = history_chain_get(h->c->r, object, &chain);

	for (uint64_t i = 0; rc == 0 && i < chain.count; i++) {
		rc = history_expiry_drop(h, object, 0);
	}
	if (rc == 0 && history_is_at_level_undo(h)) {
		rc = history_version_get(h->c->r, HISTORY_MINOR_VERSION, object,
					 0, &minor, nullptr);
		rc = rc != 0 ? rc
			     : history_minor_drop(h, object, minor.revision);
	}
	return rc == -ENOENT ? 0 : rc;
}

int history_forget_deleted(struct history *h, uint64_t ino)
{
	uint64_t removed_max = h->b->removed + HISTORY_KEYS_AN_ENTRY;
	struct key key;
	int rc = history_is_at_level_undo(h) ? 0 : -ENOENT;

	while (rc == 0 && h->b->removed < removed_max) {
		rc = forget_one(h, ino, &(uint64_t){});
	}
	return rc == -ENOENT ? drop_blanks(h, key_number(&key, KEY_INODE, ino))
			     : rc;
}
