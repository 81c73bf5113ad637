/* SPDX-License-Identifier: Apache-2.0 */
/* orphan_count.c - the record of a counted orphan:
 *
 *    0  1  version          8  8  log index
 *    1  1  excess          16  8  bytes
 *    2  2  zero            24  8  uncharged bytes
 *    4  4  account         32  8  quota, unless that is 0 */
#include "fs/tree/records/orphan_count.h"

#include "fs/tree/records/key.h"
#include "fs/tree/records/ledger.h"
#include "fs/tree/records/orphan.h"

enum { COUNT_BYTES = 32, WITH_QUOTA_BYTES = 40, NUMBER_KEY_BYTES = 9 };
enum { EXCESS_BYTES = 1, EXCESS_INODE = 2 };

int orphan_count_decode(struct bytes key, struct bytes value,
			struct orphan_count *count)
{
	if (key.size != NUMBER_KEY_BYTES ||
	    record_check(value, COUNT_BYTES) != 0) {
		return -EUCLEAN;
	}
	*count = (struct orphan_count){
		.excess = value.data[1],
		.account = get_le32(value.data + 4),
		.index = get_le64(value.data + 8),
		.bytes = get_le64(value.data + 16),
		.uncharged_bytes = get_le64(value.data + 24),
		.quota = value.size >= WITH_QUOTA_BYTES
				 ? get_le64(value.data + 32)
				 : 0,
	};
	return 0;
}

/* -ENOENT: ino is not counted. */
static int get(struct kv_reader *r, uint64_t ino, struct orphan_count *count)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key memory;
	struct bytes key = key_number(&memory, KEY_COUNTED, ino);
	int rc = record_get(r, key, COUNT_BYTES, &value, -ENOENT);

	return rc != 0 ? rc
		       : orphan_count_decode(key, buffer_bytes(&value), count);
}

/* --- Counting ------------------------------------------------------------- */

struct usage_part orphan_count_in_tree(const struct orphan_count *count)
{
	return (struct usage_part){
		.bytes = count->excess & EXCESS_BYTES ? 0
						      : count->uncharged_bytes,
		.inodes = count->excess & EXCESS_INODE ? 0 : 1,
	};
}

/* What does not fit into its quota is excess, and takes no room from the rest of the tree (OC3). */
static uint8_t excess_of(struct change *c, const struct inode *inode)
{
	struct usage_part content = {
		.bytes = inode->stored + inode->xattr_bytes - inode->charged};
	struct usage_part itself = {.inodes = 1};

	if (c->at->level < FS_LEVEL_EXCESS) {
		return 0;
	}
	return (quota_require_room(c, inode, content) != 0 ? EXCESS_BYTES : 0) |
	       (quota_require_room(c, inode, itself) != 0 ? EXCESS_INODE : 0);
}

/* Add an orphan to the sums of OC2, or subtract it if sign is -1. */
static void add(struct change *c, struct ledger *l,
		const struct orphan_count *count, int sign)
{
	struct account *a = ledger_open(l, count->account);
	struct usage_part in_tree = orphan_count_in_tree(count);

	a->amount += (uint64_t)sign * count->bytes;
	a->inode_count += (uint64_t)sign;
	c->counters.orphans.bytes += (uint64_t)sign * in_tree.bytes;
	c->counters.orphans.inodes += (uint64_t)sign * in_tree.inodes;
	c->counters_changed = true;
	quota_add_to(c, count->quota, sign * (int64_t)count->uncharged_bytes,
		     sign);
}

static void put(struct change *c, struct ledger *l, const struct inode *inode,
		struct orphan_count count)
{
	uint8_t value[WITH_QUOTA_BYTES] = {RECORD_VERSION, count.excess};
	struct key key;

	count.bytes = inode->stored + inode->xattr_bytes;
	count.uncharged_bytes = count.bytes - inode->charged;
	count.quota = fs_quota_charged(&inode->attr);
	add(c, l, &count, 1);
	put_le32(value + 4, count.account);
	put_le64(value + 8, count.index);
	put_le64(value + 16, count.bytes);
	put_le64(value + 24, count.uncharged_bytes);
	put_le64(value + 32, count.quota);
	kv_put(c->b, key_number(&key, KEY_COUNTED, inode->attr.ino),
	       bytes_of(value,
			count.quota != 0 ? WITH_QUOTA_BYTES : COUNT_BYTES));
}

/* Replace the count `old` by that of inode. One of the two may be nullptr. */
static int recount(struct change *c, const struct orphan_count *old,
		   const struct inode *inode)
{
	struct orphan_count count = {.index = c->at->index};
	CLEANUP(ledger_deinit) struct ledger l = {};
	int rc = change_counters(c);

	if (rc == 0) {
		rc = ledger_get(c->r, LEDGER_ORPHANS, &l);
	}
	if (rc == 0 && old != nullptr) {
		count = *old;
		add(c, &l, old, -1);
	} else if (rc == 0) {
		count.account = ledger_admit(&l, inode->attr.uid);
		count.excess = excess_of(c, inode);
	}
	if (rc == 0 && inode != nullptr) {
		put(c, &l, inode, count);
	}
	if (rc == 0) {
		ledger_put(c->b, &l);
	}
	return rc;
}

static int count_inode(struct change *c, const struct orphan_count *old,
		       uint64_t ino)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = inode_get(c->r, ino, &inode);

	if (rc == 0 && inode.attr.nlink == 0) {
		rc = recount(c, old, &inode);
	}
	return rc == -ESTALE ? 0 : rc;
}

int orphan_count_update(struct change *c, uint64_t ino)
{
	struct orphan_count old;
	int rc = c->at->level >= FS_LEVEL_CONDITIONS ? get(c->r, ino, &old)
						     : -ENOENT;

	if (rc == 0) {
		rc = count_inode(c, &old, ino);
	}
	return rc == -ENOENT ? 0 : rc;
}

int orphan_count_remove(struct change *c, uint64_t ino)
{
	struct orphan_count old;
	struct key key;
	int rc = c->at->level >= FS_LEVEL_CONDITIONS ? get(c->r, ino, &old)
						     : -ENOENT;

	if (rc == 0) {
		kv_remove(c->b, key_number(&key, KEY_COUNTED, ino));
		rc = recount(c, &old, nullptr);
	}
	return rc == -ENOENT ? 0 : rc;
}

static int count_unless_counted(struct change *c, uint64_t ino)
{
	struct orphan_count old;
	int rc = get(c->r, ino, &old);

	return rc == -ENOENT ? count_inode(c, nullptr, ino) : rc;
}

int op_count_orphans(struct change *c)
{
	int rc = 0;

	for (size_t i = 0; i < c->op->ino_count && rc == 0; i++) {
		rc = c->op->flags & FS_UNUSED
			     ? orphan_count_remove(c, c->op->inos[i])
			     : count_unless_counted(c, c->op->inos[i]);
	}
	return rc;
}

/* --- Proposing ------------------------------------------------------------ */

struct search {
	const struct kv_gc *t;
	unsigned found_count;
	struct fs_op op;
};

static void propose(struct search *s)
{
	CLEANUP(buffer_deinit) struct buffer operation = {};

	if (s->op.ino_count > 0) {
		fs_op_encode(&s->op, &operation);
		s->t->propose(s->t, buffer_bytes(&operation));
		s->op.ino_count = 0;
	}
}

static bool found(struct search *s, uint64_t ino)
{
	s->op.inos[s->op.ino_count++] = ino;
	if (s->op.ino_count == FS_PURGE_MAX) {
		propose(s);
	}
	return ++s->found_count < ORPHANS_PER_GC;
}

/* A busy node may report a file that its kernel has only cached. A small quota would
 * then refuse writes for a moment, just after a removal has made room for them. */
static bool may_be_only_cached(const struct kv_gc *t, uint64_t ino)
{
	struct fs_attr attr;

	return fs_getattr(t->reader, ino, &attr) == 0 && attr.quota != 0 &&
	       orphan_is_younger(t, ino, LIMIT_QUOTA_ORPHAN_MS);
}

static bool on_orphan(void *context, uint64_t ino, uint64_t index)
{
	struct search *s = context;
	struct orphan_count count;

	return index > s->t->applied_everywhere || !s->t->held(s->t, ino) ||
	       get(s->t->reader, ino, &count) != -ENOENT ||
	       may_be_only_cached(s->t, ino) || found(s, ino);
}

static bool on_counted(void *context, struct bytes key, struct bytes value)
{
	struct search *s = context;
	struct orphan_count count;

	return orphan_count_decode(key, value, &count) != 0 ||
	       count.index > s->t->applied_everywhere ||
	       s->t->held(s->t, key_first(key)) || found(s, key_first(key));
}

/* Errors are ignored, as in orphan_gc(). */
void orphan_count_gc(const struct kv_gc *t)
{
	struct search used = {.t = t, .op.kind = FS_OP_COUNT_ORPHANS};
	struct search unused = used;
	struct key key;
	struct bytes all = key_all(&key, KEY_COUNTED);

	unused.op.flags = FS_UNUSED;
	if (kv_scan(t->reader, all, all, on_counted, &unused) == 0) {
		propose(&unused);
	}
	if (orphan_each(t->reader, on_orphan, &used)) {
		propose(&used);
	}
}
