/* SPDX-License-Identifier: Apache-2.0 */
/* history_check.c - verifies history_record.h, HR1 to HR3. */
#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/history/history_record.h"

struct tally {
	struct check *whole;
	struct kv_reader *r;
	struct buffer body;
	uint64_t bytes;
	/* Each is the number of records less the number of references to
	 * them. */
	uint64_t versions, places, listed, shares;
};

static bool has_its_body(struct tally *k, struct bytes object,
			 uint64_t revision)
{
	struct bytes body = buffer_bytes(&k->body);
	struct history_key key;
	struct inode old = {};
	struct share share;

	if (object.data[0] == KEY_ENTRY) {
		k->listed--;
		return history_key_listing(&key, object, revision, body) == 0 &&
		       history_record_get(k->r, bytes_of(key.data, key.size),
					  nullptr, 0) == 0;
	}
	if (inode_of_head(body, &old) != 0) {
		return false;
	}
	if (history_share_get(k->r, old.chunk, &share) == 0 &&
	    share.last == revision) {
		k->shares--;
	}
	return true;
}

static bool is_sound_version(struct tally *k, struct bytes key,
			     struct bytes value)
{
	enum { AROUND_BYTES = HISTORY_TABLE_BYTES + 9, OBJECT_BYTES_MIN = 9 };
	struct history_key place;
	struct version version;
	struct bytes object;
	struct chain chain;
	uint64_t queued;

	if (key.size < AROUND_BYTES + OBJECT_BYTES_MIN ||
	    key.size > AROUND_BYTES + KEY_BYTES_MAX ||
	    history_record_decode(value, &version, sizeof version, &k->body) !=
		    0) {
		return false;
	}
	object = bytes_of(key.data + HISTORY_TABLE_BYTES,
			  key.size - AROUND_BYTES);
	k->bytes += history_version_cost(object, k->body.size);
	k->versions++;
	k->places--;
	return history_chain_get(k->r, object, &chain) == 0 &&
	       version.previous < version.revision &&
	       version.revision <= chain.newest &&
	       history_record_get(k->r,
				  history_key_number(&place, HISTORY_QUEUE,
						     version.place),
				  &queued, sizeof queued) == 0 &&
	       queued == version.revision &&
	       (k->body.size == 0 || has_its_body(k, object, version.revision));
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
		is_sound = history_record_decode(value, &chain, sizeof chain,
						 nullptr) == 0;
		k->versions -= chain.count;
		break;
	case HISTORY_REVISION:
		k->bytes += HISTORY_REVISION_COST;
		k->places--;
		break;
	case HISTORY_QUEUE:
		k->places++;
		break;
	case HISTORY_LISTING:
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
	if (k->versions != 0 || k->places != 0 || k->listed != 0) {
		return "HR1: versions, chains and queue disagree";
	}
	if (k->shares != 0) {
		return "HR2: a share belongs to no version";
	}
	return k->bytes != s->bytes ? "HR3: the history is miscounted"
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
