/* SPDX-License-Identifier: Apache-2.0 */
/* usage_check.c - verifies what counts against the limits besides the sums of
 * T12: overhead.h, OV3; orphan_count.h, OC1 and OC2; history_owner.h, OW1. */
#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/history/history_piece.h"
#include "fs/tree/records/orphan_count.h"
#include "fs/tree/records/overhead.h"

/* What is found is subtracted from a ledger, which must then be even. */
struct tally {
	struct check *k;
	struct ledger ledger;
	struct usage_part sum;
	/* Each is the number of records less the number of references. */
	uint64_t owned, ownerships;
	struct buffer body;
};

static bool is_same(struct usage_part a, struct usage_part b)
{
	return a.bytes == b.bytes && a.inodes == b.inodes;
}

static void open_ledger(struct tally *t, enum ledger_kind kind)
{
	if (ledger_get(t->k->r, kind, &t->ledger) != 0) {
		check_fail(t->k, 0, "a bad ledger");
	}
}

static bool subtract(struct tally *t, uint32_t uid, uint64_t amount)
{
	if (amount > ledger_find(&t->ledger, uid).amount) {
		return false;
	}
	if (amount > 0) {
		ledger_open(&t->ledger, uid)->amount -= amount;
	}
	return true;
}

static bool on_ledger(void *context, struct bytes key, struct bytes value)
{
	return (key.size == 2 &&
		(key.data[1] == LEDGER_LOCKS || key.data[1] == LEDGER_ORPHANS ||
		 key.data[1] == LEDGER_HISTORY ||
		 key.data[1] == LEDGER_REGISTRATIONS)) ||
	       check_fail_record(context, key, value, "T12: an unknown key");
}

/* --- The overhead --------------------------------------------------------- */

bool usage_check_inode(struct check *k, struct bytes key, struct bytes value)
{
	uint64_t keys = 0;

	return key_first(key) >= k->counters.counted_below ||
	       overhead_measure(k->r, key, value, &k->overhead, &keys) == 0 ||
	       check_fail_record(k, key, value, "OV3: a bad record of a chunk");
}

/* --- Orphans -------------------------------------------------------------- */

static bool is_count_of(struct kv_reader *r, uint64_t ino,
			const struct orphan_count *count)
{
	CLEANUP(inode_deinit) struct inode inode = {};

	return inode_get(r, ino, &inode) == 0 && inode.attr.nlink == 0 &&
	       count->bytes == inode.stored + inode.xattr_bytes &&
	       count->uncharged_bytes == count->bytes - inode.charged &&
	       count->quota == fs_quota_charged(&inode.attr);
}

static bool on_counted(void *context, struct bytes key, struct bytes value)
{
	struct tally *t = context;
	struct orphan_count count;

	if (orphan_count_decode(key, value, &count) != 0 ||
	    !is_count_of(t->k->r, key_first(key), &count) ||
	    ledger_find(&t->ledger, count.account).inode_count == 0 ||
	    !subtract(t, count.account, count.bytes)) {
		return check_fail_record(t->k, key, value,
					 "OC1: an orphan is miscounted");
	}
	ledger_open(&t->ledger, count.account)->inode_count--;
	t->sum.bytes += orphan_count_in_tree(&count).bytes;
	t->sum.inodes += orphan_count_in_tree(&count).inodes;
	quota_check_add(t->k, count.quota,
			(struct usage_part){count.uncharged_bytes, 1});
	return true;
}

static void check_orphans(struct check *k)
{
	struct tally t = {.k = k};

	open_ledger(&t, LEDGER_ORPHANS);
	check_table(k, KEY_COUNTED, on_counted, &t);
	if (!is_same(t.sum, k->counters.orphans) ||
	    !ledger_is_empty(&t.ledger)) {
		check_fail(k, 0, "OC2: the orphans in use are miscounted");
	}
	ledger_deinit(&t.ledger);
}

/* --- The owners of the history -------------------------------------------- */

/* history_check() has found the version sound. */
static uint64_t cost_of(struct tally *t, struct bytes key,
			const struct version *version)
{
	enum { AROUND_BYTES = HISTORY_TABLE_BYTES + 9 };
	struct bytes object = bytes_of(key.data + HISTORY_TABLE_BYTES,
				       key.size - AROUND_BYTES);
	uint64_t cost =
		history_version_cost(object, t->body.size) +
		history_piece_inherited_bytes(object, buffer_bytes(&t->body));
	struct inode old = {};
	struct share share;

	if (object.data[0] == KEY_INODE && t->body.size > 0 &&
	    inode_of_head(buffer_bytes(&t->body), &old) == 0 &&
	    old.chunk != 0 &&
	    history_share_get(t->k->r, old.chunk, &share) == 0 &&
	    share.last == version->revision) {
		cost += share.bytes;
	}
	return cost;
}

static bool has_sound_owner(struct tally *t, struct bytes key,
			    const struct version *version)
{
	struct kv_reader *r = t->k->r;
	struct history_key memory;
	struct ownership o;
	uint32_t uid;
	int rc = history_record_get(
		r,
		history_key_number(&memory, HISTORY_OWNERSHIP, version->place),
		&o, sizeof o);

	if (rc != 0) {
		return rc == -ENOENT;
	}
	uid = (uint32_t)o.uid;
	t->owned--;
	t->ownerships--;
	return o.bytes == cost_of(t, key, version) &&
	       version->place >= ledger_find(&t->ledger, uid).first_place &&
	       subtract(t, uid, o.bytes) &&
	       history_record_get(
		       r, history_key_owned(&memory, uid, version->place),
		       nullptr, 0) == 0;
}

static bool is_gap_of_versions(struct tally *t, struct bytes key)
{
	struct chain chain;
	struct key dir;

	return key.size == HISTORY_TABLE_BYTES + sizeof(uint64_t) &&
	       history_chain_get(
		       t->k->r,
		       key_number(&dir, KEY_INODE,
				  get_be64(key.data + HISTORY_TABLE_BYTES)),
		       &chain) == 0 &&
	       chain.count > 0;
}

static bool on_history(void *context, struct bytes key, struct bytes value)
{
	struct tally *t = context;
	struct version version;
	bool is_sound = true;

	if (key.data[1] == HISTORY_VERSION) {
		is_sound =
			history_record_decode(value, &version, sizeof version,
					      &t->body) == 0 &&
			has_sound_owner(t, key, &version);
	} else if (key.data[1] == HISTORY_GAP) {
		is_sound = is_gap_of_versions(t, key);
	}
	t->owned += key.data[1] == HISTORY_OWNED;
	t->ownerships += key.data[1] == HISTORY_OWNERSHIP;
	return is_sound || check_fail_record(t->k, key, value,
					     "OW1: a bad record of an owner");
}

static void check_owners(struct check *k)
{
	struct tally t = {.k = k};

	open_ledger(&t, LEDGER_HISTORY);
	check_table(k, KEY_HISTORY, on_history, &t);
	if (t.owned != 0 || t.ownerships != 0 ||
	    ledger_top(&t.ledger).amount != 0) {
		check_fail(k, 0, "OW1: the owners of versions are miscounted");
	}
	ledger_deinit(&t.ledger);
	buffer_deinit(&t.body);
}

void usage_check(struct check *k)
{
	if (!is_same(k->overhead, k->counters.overhead)) {
		check_fail(k, 0, "OV3: links or small chunks are miscounted");
	}
	check_table(k, KEY_LEDGER, on_ledger, k);
	check_orphans(k);
	check_owners(k);
}
