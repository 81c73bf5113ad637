/* SPDX-License-Identifier: Apache-2.0 */
/* history_thin.c - limits the number of major versions of one object.
 *
 * The newest summary.versions_max are always kept. From FS_LEVEL_UNDO on, an older one
 * stays if it shows the object at a full hour, and later if it does so at midnight of UTC.
 * Each of these two tiers has a third of that number. All objects keep the same revisions,
 * so a directory stays whole at those times, however often one of its files changes.
 *
 *     oldest |-- days --|-- hours --|------ recent ------| newest */
#include <sys/param.h>

#include "fs/tree/history/former_name.h"
#include "fs/tree/history/history_owner.h"
#include "fs/tree/history/history_piece.h"
#include "fs/tree/history/revision_time.h"

/* A limit that was lowered is approached in bounded steps. */
enum { DROPS_MAX = 4, TIER_DIVISOR = 3 };

/* --- Dropping ------------------------------------------------------------- */

/* Is the only version of the file from the minute of this revision? -ENOENT: no. */
static int find_only_version(struct history *h, struct bytes object,
			     uint64_t revision, struct buffer *body)
{
	struct history_minute minute = {.first = revision};
	uint64_t end = revision + 1;
	struct version version;
	struct chain chain;
	int rc = history_chain_get(h->c->r, object, &chain);

	if (rc == 0 && chain.count == 1 && history_is_at_level_undo(h) &&
	    revision >= h->summary.oldest) {
		rc = history_minute_get(h->c->r, &h->summary, revision, &minute,
					&end);
	}
	if (rc != 0 || chain.count != 1 || chain.newest < minute.first ||
	    chain.newest >= end) {
		return rc != 0 ? rc : -ENOENT;
	}
	return history_version_at(h->c->r, object, chain.newest, &version,
				  body);
}

/* A version of a name is gone. If its file was deleted with that name and never
 * had another, nothing leads to it any more. */
static int drop_replaced(struct history *h, uint64_t revision, uint64_t ino)
{
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct inode old = {};
	struct fs_attr now;
	struct key key;
	int rc = fs_getattr(h->c->r, ino, &now);

	if (rc == 0 ? now.nlink > 0 : rc != -ESTALE) {
		return rc;
	}
	rc = find_only_version(h, key_number(&key, KEY_INODE, ino), revision,
			       &body);
	if (rc == 0 && body.size > 0) {
		rc = inode_of_head(buffer_bytes(&body), &old);
	}
	if (rc == 0 && old.attr.nlink <= 1) {
		rc = history_forget_deleted(h, ino);
	}
	return rc == -ENOENT ? 0 : rc;
}

static int drop(struct history *h, struct bytes object, uint64_t from)
{
	CLEANUP(buffer_deinit) struct buffer body = {};
	struct version version = {};
	struct dentry entry;
	uint32_t owner = HISTORY_NO_OWNER;
	int rc = history_expiry_take(h, object, from, &version, &body, &owner);

	if (rc == 0 && object.data[0] == KEY_ENTRY && body.size > 0) {
		rc = dentry_of_name(buffer_bytes(&body), &entry);
		if (rc == 0) {
			rc = drop_replaced(h, version.revision, entry.ino);
		}
		if (rc == 0) {
			rc = former_name_after_trim(h, object, &entry, owner);
		}
	}
	return rc;
}

/* --- Tiers ---------------------------------------------------------------- */

/* The oldest version of a tier that has too many. */
struct excess {
	enum history_grain
		grain; /* of the tier; HISTORY_GRAINS: that of days */
	struct version version;
};

/* -ENOENT: no tier has too many. */
static int find_excess(struct history *h, struct bytes object,
		       const struct chain *chain, struct excess *e)
{
	uint64_t count_max = h->summary.versions_max;
	uint64_t from = 0;
	int rc;

	if (chain->days.count > count_max / TIER_DIVISOR) {
		e->grain = HISTORY_GRAINS;
	} else if (chain->hours.count > count_max / TIER_DIVISOR) {
		e->grain = HISTORY_HOURS;
		from = chain->days.end;
	} else if (chain->count - chain->days.count - chain->hours.count >
		   count_max) {
		e->grain = HISTORY_MINUTES;
		from = chain->hours.end;
	} else {
		return -ENOENT;
	}
	rc = history_version_get(h->c->r, HISTORY_VERSION, object, from,
				 &e->version, nullptr);
	return rc == -ENOENT ? -EUCLEAN : rc;
}

/* Does the version belong into the next tier? A piece does as long as a version of its
 * file needs it. -ENOENT: no. */
static int find_reason_to_stay(struct history *h, struct bytes object,
			       const struct excess *e)
{
	const struct version *v = &e->version;
	struct history_minute minute;
	uint64_t end, round;
	int rc;

	if (object.data[0] == HISTORY_PIECE_PREFIX) {
		return history_piece_find_user(h->c->r, object, v);
	}
	if (e->grain == HISTORY_GRAINS || v->revision < h->summary.oldest) {
		return -ENOENT;
	}
	rc = history_minute_get(h->c->r, &h->summary, v->revision, &minute,
				&end);
	round = e->grain == HISTORY_MINUTES ? minute.hour_first
					    : minute.day_first;
	return rc == 0 && round <= v->previous ? -ENOENT : rc;
}

/* Move the end of the next tier past the version. */
static void demote(struct history *h, struct bytes object, struct chain *chain,
		   const struct excess *e)
{
	struct chain_tier *next =
		e->grain == HISTORY_MINUTES ? &chain->hours : &chain->days;

	chain->hours.count -= e->grain == HISTORY_HOURS;
	next->count++;
	next->end = e->version.revision + 1;
	history_chain_put(h->b, object, chain);
}

/* -ENOENT: nothing is left to do. */
static int thin_one(struct history *h, struct bytes object, struct chain *chain)
{
	uint64_t *thinned = h->summary.thinned;
	struct excess e;
	int rc = find_excess(h, object, chain, &e);

	if (rc != 0) {
		return rc;
	}
	rc = find_reason_to_stay(h, object, &e);
	if (record_failed(rc) || (rc == 0 && e.grain == HISTORY_GRAINS)) {
		return rc != 0 ? rc : -ENOENT;
	}
	/* Also before a drop, so that the next search begins behind the removed key. */
	if (e.grain != HISTORY_GRAINS) {
		demote(h, object, chain, &e);
	}
	if (rc == 0) {
		return 0;
	}
	if (e.grain != HISTORY_GRAINS &&
	    object.data[0] != HISTORY_PIECE_PREFIX) {
		thinned[e.grain] = MAX(thinned[e.grain], e.version.revision);
	}
	rc = drop(h, object, e.version.revision);
	return rc != 0 ? rc : history_chain_get(h->c->r, object, chain);
}

int history_thin(struct history *h, struct bytes object,
		 const struct chain *chain)
{
	struct chain left = *chain;
	int rc = 0;

	if (!history_is_at_level_undo(h)) {
		for (uint64_t i = 0;
		     i < DROPS_MAX &&
		     chain->count - i > h->summary.versions_max && rc == 0;
		     i++) {
			rc = drop(h, object, 0);
		}
		return rc;
	}
	while (rc == 0 && chain->count - left.count < DROPS_MAX) {
		rc = thin_one(h, object, &left);
	}
	return rc == -ENOENT ? 0 : rc;
}
