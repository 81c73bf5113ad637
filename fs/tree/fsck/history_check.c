/* SPDX-License-Identifier: Apache-2.0 */
/* history_check.c - verifies history_record.h, HR1 to HR3, history_minor.h, MI5,
 * and history_piece.h, PC1. */
#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/history/history_minor.h"
#include "fs/tree/history/history_piece.h"

struct tally {
	struct check *whole;
	struct kv_reader *r;
	struct buffer body;
	uint64_t bytes, large_bytes, minor_bytes, minor_count;
	/* Each is the number of records less the number of references to
	 * them. */
	uint64_t versions, places, listed, shares, large_places, minors, tiered;
};

static bool has_key(const struct tally *k, const struct history_key *key)
{
	return history_record_get(k->r, bytes_of(key->data, key->size), nullptr,
				  0) == 0;
}

static bool is_listed(struct tally *k, enum history_table table,
		      struct bytes object, uint64_t revision)
{
	struct history_key key;

	k->listed--;
	return history_key_listing(&key, table, object, revision,
				   buffer_bytes(&k->body)) == 0 &&
	       has_key(k, &key);
}

/* An inherited chunk is checked as if it were all of a file. */
static bool is_sound_piece(struct tally *k, struct bytes object,
			   struct piece *piece)
{
	struct inode file = {
		.attr = {.ino = key_first(object), .size = INT64_MAX}};

	return history_piece_decode(object, buffer_bytes(&k->body), piece) ==
		       0 &&
	       (piece->chunk.id == 0 ||
		chunk_check_owned(k->whole, &file, 0, &piece->chunk));
}

static bool is_sound_major_piece(struct tally *k, struct bytes object,
				 const struct version *version)
{
	struct history_key place;
	struct piece piece;
	struct chain file;
	struct key key;

	if (!is_sound_piece(k, object, &piece) ||
	    history_chain_get(k->r,
			      key_number(&key, KEY_INODE, key_first(object)),
			      &file) != 0) {
		return false;
	}
	k->bytes += piece.chunk.stored;
	if (piece.is_large) {
		k->large_bytes += history_version_cost(object, k->body.size) +
				  piece.chunk.stored;
		k->large_places--;
	}
	history_key_number(&place, HISTORY_LARGE_QUEUE, version->place);
	return file.pieces_from != 0 && (!piece.is_large || has_key(k, &place));
}

static bool has_its_body(struct tally *k, struct bytes object,
			 const struct version *version)
{
	struct inode old = {};
	struct share share;

	if (object.data[0] == KEY_ENTRY) {
		return is_listed(k, HISTORY_LISTING, object, version->revision);
	}
	if (object.data[0] == HISTORY_PIECE_PREFIX) {
		return is_sound_major_piece(k, object, version);
	}
	if (inode_of_head(buffer_bytes(&k->body), &old) != 0) {
		return false;
	}
	if (history_share_get(k->r, old.chunk, &share) == 0 &&
	    share.last == version->revision) {
		k->shares--;
	}
	return true;
}

/* Leave the body in k->body. */
static bool decode(struct tally *k, struct bytes key, struct bytes value,
		   struct bytes *object, struct version *version)
{
	uint64_t revision;

	return history_key_split(key, object, &revision) == 0 &&
	       history_record_decode(value, version, sizeof *version,
				     &k->body) == 0 &&
	       version->previous < version->revision &&
	       version->revision == revision;
}

static bool is_sound_version(struct tally *k, struct bytes key,
			     struct bytes value)
{
	struct history_key place;
	struct version version;
	struct bytes object;
	struct chain chain;
	uint64_t queued;

	if (!decode(k, key, value, &object, &version) ||
	    history_chain_get(k->r, object, &chain) != 0) {
		return false;
	}
	k->bytes += history_version_cost(object, k->body.size);
	k->versions++;
	k->places--;
	k->tiered += version.revision < chain.hours.end;
	return version.revision <= chain.newest &&
	       history_record_get(k->r,
				  history_key_number(&place, HISTORY_QUEUE,
						     version.place),
				  &queued, sizeof queued) == 0 &&
	       queued == version.revision &&
	       (k->body.size == 0 || has_its_body(k, object, &version));
}

static bool is_sound_minor(struct tally *k, struct bytes key,
			   struct bytes value)
{
	struct history_key queued;
	struct version version;
	struct bytes object;
	struct piece piece;

	if (!decode(k, key, value, &object, &version)) {
		return false;
	}
	k->minor_bytes += history_minor_cost(object, buffer_bytes(&k->body));
	k->minors++;
	history_key_minor_queue(&queued, version.revision, object);
	if (!has_key(k, &queued)) {
		return false;
	}
	if (object.data[0] == HISTORY_PIECE_PREFIX) {
		return is_sound_piece(k, object, &piece) &&
		       history_minor_find(k->r, key_first(object), 0) == 0;
	}
	if (k->body.size == 0) {
		return true;
	}
	return object.data[0] == KEY_ENTRY
		       ? is_listed(k, HISTORY_MINOR_LISTING, object,
				   version.revision)
		       : inode_of_head(buffer_bytes(&k->body),
				       &(struct inode){}) == 0;
}

static void count_minor_queue(struct tally *k, struct bytes key)
{
	bool is_revision = key.size == HISTORY_TABLE_BYTES + sizeof(uint64_t);

	k->minor_count++;
	k->minors -= !is_revision;
	k->minor_bytes += is_revision ? HISTORY_REVISION_COST : 0;
}

static bool is_sound_share(struct tally *k, struct bytes key,
			   struct bytes value)
{
	struct share share;
	uint64_t id;

	if (key.size != HISTORY_TABLE_BYTES + sizeof(uint64_t) ||
	    history_record_decode(value, &share, sizeof share, nullptr) != 0) {
		return false;
	}
	id = get_be64(key.data + HISTORY_TABLE_BYTES);
	k->bytes += share.bytes;
	k->shares++;
	return share.is_live ||
	       chunk_check_id(k->whole, id, subject_make(SUBJECT_CHUNK, id));
}

static bool on_record(void *context, struct bytes key, struct bytes value)
{
	struct tally *k = context;
	struct chain chain = {};
	bool is_sound = true;

	switch (key.size >= HISTORY_TABLE_BYTES ? key.data[1] : 0) {
	case HISTORY_VERSION:
		is_sound = is_sound_version(k, key, value);
		break;
	case HISTORY_SHARE:
		is_sound = is_sound_share(k, key, value);
		break;
	case HISTORY_CHAIN:
		is_sound = history_chain_decode(value, &chain) == 0;
		k->versions -= chain.count;
		k->tiered -= chain.hours.count + chain.days.count;
		break;
	case HISTORY_MINOR_VERSION:
		is_sound = is_sound_minor(k, key, value);
		break;
	case HISTORY_MINOR_QUEUE:
		count_minor_queue(k, key);
		break;
	case HISTORY_LARGE_QUEUE:
		k->large_places++;
		break;
	case HISTORY_REVISION:
		k->bytes += HISTORY_REVISION_COST;
		k->places--;
		break;
	case HISTORY_QUEUE:
		k->places++;
		break;
	case HISTORY_LISTING:
	case HISTORY_MINOR_LISTING:
		k->listed++;
		break;
	case HISTORY_SUMMARY:
	case HISTORY_OWNED: /* usage_check() examines these three */
	case HISTORY_OWNERSHIP:
	case HISTORY_GAP:
		break;
	default:
		is_sound = false;
	}
	return is_sound ||
	       check_fail_record(k->whole, key, value,
				 "HR1: a bad record of the history");
}

static const char *first_violation(const struct tally *k,
				   const struct history_summary *s)
{
	if (k->versions != 0 || k->places != 0 || k->listed != 0 ||
	    k->large_places != 0 || k->tiered != 0) {
		return "HR1: versions, chains and queue disagree";
	}
	if (k->shares != 0) {
		return "HR2: a share belongs to no version";
	}
	if (k->minors != 0 || k->minor_count != s->minor_count ||
	    k->minor_bytes != s->minor_bytes) {
		return "MI5: the minor versions are miscounted";
	}
	return k->bytes + k->minor_bytes != s->bytes ||
			       k->large_bytes != s->large_bytes
		       ? "HR3: the history is miscounted"
		       : nullptr;
}

void history_check(struct check *whole)
{
	struct tally k = {.whole = whole, .r = whole->r};
	struct history_summary s;

	if (history_summary_get(k.r, &s) != 0) {
		check_fail(whole, 0, "HR3: a bad summary of the history");
	}
	check_table(whole, KEY_HISTORY, on_record, &k);
	buffer_deinit(&k.body);
	if (first_violation(&k, &s) != nullptr) {
		check_fail(whole, 0, "%s", first_violation(&k, &s));
	}
}
