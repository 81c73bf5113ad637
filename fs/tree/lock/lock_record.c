/* SPDX-License-Identifier: Apache-2.0 */
/* lock_record.c - the records of locks, little-endian:
 *
 *   a table                     a lock
 *   0  1  version                0  1  type            24  8  session
 *   1  3  zero                   1  1  flags           32  8  owner
 *   4  4  number of held locks   2  1  size of node    40  8  handle
 *   8  -  held, then waiting     3  1  size of process 48  8  ticket
 *                                4  4  pid             56  8  since
 *   the summary                  8  8  first byte      64  -  node, process
 *   0  1  version               16  8  last byte
 *   1  1  1: it has accounts    If flags has HAS_ACCOUNT, 4 bytes with the
 *   2  2  zero                  account follow the process. If it has
 *   4  4  number of all locks   HAS_CLOCK, 8 bytes with clock_ns come last.
 *   8  -  contended inodes, 8 bytes each */
#include "fs/tree/lock/lock_record.h"

#include <endian.h>
#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/record.h"

enum { HEAD_BYTES = 8, LOCK_BYTES = 64, INO_BYTES = 8 };
enum { HAS_ACCOUNT = 0x80, ACCOUNT_BYTES = 4 };
enum { HAS_CLOCK = 0x40, CLOCK_BYTES = 8 };
enum {
	LOCK_BYTES_MAX = LOCK_BYTES + LIMIT_NODE_NAME_BYTES +
			 FS_PROCESS_NAME_BYTES + ACCOUNT_BYTES + CLOCK_BYTES
};

static void append_head(struct buffer *out, uint64_t count)
{
	uint8_t head[HEAD_BYTES] = {RECORD_VERSION};

	put_le32(head + 4, (uint32_t)count);
	buffer_append(out, head, sizeof head);
}

/* --- One lock ------------------------------------------------------------- */

/* Each change decodes and encodes all locks of its file. Unlike get_le64() and put_le64(),
 * these two are inlined. */
static uint64_t load(const uint8_t *at)
{
	uint64_t value;

	memcpy(&value, at, sizeof value);
	return le64toh(value);
}

static void store(uint8_t *at, uint64_t value)
{
	value = htole64(value);
	memcpy(at, &value, sizeof value);
}

/* Return the size. Up to LOCK_BYTES_MAX are overwritten, because it is faster to copy
 * a whole name than a part. */
static size_t encode(const struct fs_lock *lock, uint8_t *at)
{
	size_t size = LOCK_BYTES;

	at[0] = (uint8_t)lock->type;
	at[1] = (uint8_t)lock->flags;
	at[1] |= lock->has_account ? HAS_ACCOUNT : 0;
	at[1] |= lock->clock_ns != 0 ? HAS_CLOCK : 0;
	at[2] = (uint8_t)strlen(lock->node);
	at[3] = (uint8_t)strlen(lock->process);
	put_le32(at + 4, lock->pid);
	store(at + 8, lock->first);
	store(at + 16, lock->last);
	store(at + 24, lock->session);
	store(at + 32, lock->owner);
	store(at + 40, lock->handle);
	store(at + 48, lock->ticket);
	store(at + 56, lock->since_ns);
	memcpy(at + size, lock->node, LIMIT_NODE_NAME_BYTES);
	size += at[2];
	memcpy(at + size, lock->process, FS_PROCESS_NAME_BYTES);
	size += at[3];
	if (lock->has_account) {
		put_le32(at + size, lock->uid);
		size += ACCOUNT_BYTES;
	}
	if (lock->clock_ns != 0) {
		store(at + size, lock->clock_ns);
		size += CLOCK_BYTES;
	}
	return size;
}

void fs_lock_encode(const struct fs_lock *lock, struct buffer *out)
{
	buffer_grow(out, encode(lock, buffer_reserve(out, LOCK_BYTES_MAX)));
}

bool lock_decode(struct bytes *rest, struct fs_lock *lock)
{
	const uint8_t *at = rest->data;
	bool has_account;
	uint8_t flags;
	size_t clock_pos;
	size_t size;

	if (rest->size < LOCK_BYTES) {
		return false;
	}
	has_account = (at[1] & HAS_ACCOUNT) != 0;
	flags = at[1] & (uint8_t)~(HAS_ACCOUNT | HAS_CLOCK);
	clock_pos = (size_t)LOCK_BYTES + at[2] + at[3] +
		    (has_account ? ACCOUNT_BYTES : 0);
	size = clock_pos + (at[1] & HAS_CLOCK ? CLOCK_BYTES : 0);
	if (rest->size < size || at[0] > FS_EXCLUSIVE ||
	    flags >= FS_LOCK_LOCAL_RANGE << 1 ||
	    at[2] > LIMIT_NODE_NAME_BYTES || at[3] > FS_PROCESS_NAME_BYTES) {
		return false;
	}
	lock->type = (enum fs_lock_type)at[0];
	lock->flags = flags;
	lock->pid = get_le32(at + 4);
	lock->first = load(at + 8);
	lock->last = load(at + 16);
	lock->session = load(at + 24);
	lock->owner = load(at + 32);
	lock->handle = load(at + 40);
	lock->ticket = load(at + 48);
	lock->since_ns = load(at + 56);
	lock->clock_ns = size > clock_pos ? load(at + clock_pos) : 0;
	lock->uid = has_account ? get_le32(at + clock_pos - ACCOUNT_BYTES) : 0;
	lock->has_account = has_account;
	memset(lock->node, 0, sizeof lock->node);
	memset(lock->process, 0, sizeof lock->process);
	memcpy(lock->node, at + LOCK_BYTES, at[2]);
	memcpy(lock->process, at + LOCK_BYTES + at[2], at[3]);
	*rest = bytes_of(at + size, rest->size - size);
	return lock->first <= lock->last && lock->last <= FS_LOCK_END &&
	       (size == clock_pos || age_is_cluster_time(lock->clock_ns));
}

/* --- Lists ---------------------------------------------------------------- */

/* Make room for more locks, and return the place of the first. */
static struct fs_lock *reserve(struct lock_list *list, size_t more)
{
	list->at = mem_grow(list->at, &list->capacity, list->count + more,
			    sizeof *list->at);
	return &list->at[list->count];
}

void lock_list_add(struct lock_list *list, struct fs_lock lock)
{
	*reserve(list, 1) = lock;
	list->count++;
}

void lock_list_compact(struct lock_list *list)
{
	size_t kept = 0;

	while (kept < list->count && list->at[kept].type != FS_UNLOCKED) {
		kept++;
	}
	for (size_t i = kept; i < list->count; i++) {
		if (list->at[i].type != FS_UNLOCKED) {
			list->at[kept++] = list->at[i];
		}
	}
	list->count = kept;
}

int lock_lists_decode(struct bytes value, struct lock_list *first,
		      struct lock_list *second)
{
	struct bytes rest;
	uint32_t first_count;

	if (record_check(value, HEAD_BYTES) != 0) {
		return -EUCLEAN;
	}
	rest = bytes_of(value.data + HEAD_BYTES, value.size - HEAD_BYTES);
	first_count = get_le32(value.data + 4);
	/* The spare place is for the lock that the caller may add. */
	reserve(first, MIN(first_count, rest.size / LOCK_BYTES) + 1);
	while (rest.size > 0) {
		struct lock_list *list =
			first->count < first_count ? first : second;
		struct fs_lock *lock = reserve(list, 1);

		if (!lock_decode(&rest, lock) || lock->type == FS_UNLOCKED) {
			return -EUCLEAN;
		}
		list->count++;
	}
	return first->count == first_count ? 0 : -EUCLEAN;
}

void lock_lists_put(struct kv_batch *b, struct bytes key,
		    const struct lock_list *first,
		    const struct lock_list *second)
{
	CLEANUP(buffer_deinit) struct buffer value = {};

	if (first->count + second->count == 0) {
		kv_remove(b, key);
		return;
	}
	append_head(&value, first->count);
	(void)buffer_reserve(&value, first->count * LOCK_BYTES_MAX);
	for (size_t i = 0; i < first->count; i++) {
		fs_lock_encode(&first->at[i], &value);
	}
	for (size_t i = 0; i < second->count; i++) {
		fs_lock_encode(&second->at[i], &value);
	}
	kv_put(b, key, buffer_bytes(&value));
}

/* --- The summary ---------------------------------------------------------- */

void lock_summary_deinit(struct lock_summary *s)
{
	mem_free(s->contended);
	ledger_deinit(&s->accounts);
}

int lock_summary_get(struct kv_reader *r, struct lock_summary *s)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_all(&key, KEY_LOCK_SUMMARY), HEAD_BYTES,
			    &value, -ENOENT);

	if (rc == 0) {
		s->count = get_le32(value.data + 4);
		s->contended_count = (value.size - HEAD_BYTES) / INO_BYTES;
		s->contended =
			mem_grow(s->contended, &s->contended_capacity,
				 s->contended_count, sizeof *s->contended);
		for (size_t i = 0; i < s->contended_count; i++) {
			s->contended[i] = get_le64(value.data + HEAD_BYTES +
						   i * INO_BYTES);
		}
	}
	s->accounts.kind = LEDGER_LOCKS;
	if (rc == 0 && value.data[1] != 0) {
		rc = ledger_get(r, LEDGER_LOCKS, &s->accounts);
	}
	return rc == -ENOENT ? 0 : rc;
}

void lock_summary_put(struct kv_batch *b, const struct lock_summary *s)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;

	if (s->accounts.count > 0) {
		ledger_put(b, &s->accounts);
	}
	if (s->count == 0) {
		kv_remove(b, key_all(&key, KEY_LOCK_SUMMARY));
		return;
	}
	append_head(&value, s->count);
	value.data[1] = !ledger_is_empty(&s->accounts);
	for (size_t i = 0; i < s->contended_count; i++) {
		put_le64(buffer_reserve(&value, INO_BYTES), s->contended[i]);
		buffer_grow(&value, INO_BYTES);
	}
	kv_put(b, key_all(&key, KEY_LOCK_SUMMARY), buffer_bytes(&value));
}

/* Return contended_count if ino is not listed. */
static size_t find_contended(const struct lock_summary *s, uint64_t ino)
{
	size_t i = 0;

	while (i < s->contended_count && s->contended[i] != ino) {
		i++;
	}
	return i;
}

bool lock_summary_lists(const struct lock_summary *s, uint64_t ino)
{
	return find_contended(s, ino) < s->contended_count;
}

static void add_to_accounts(struct ledger *l, const struct lock_table *t)
{
	struct account *a = nullptr;

	for (size_t i = 0; i < lock_table_count(t); i++) {
		bool is_waiting = i >= t->held.count;
		const struct fs_lock *lock =
			is_waiting ? &t->waiting.at[i - t->held.count]
				   : &t->held.at[i];

		if (lock->has_account) {
			if (a == nullptr || a->uid != lock->uid) {
				a = ledger_open(l, lock->uid);
			}
			a->amount++;
			a->waiting_count += is_waiting;
		}
	}
}

void lock_summary_subtract(struct lock_summary *s, const struct lock_table *t)
{
	for (size_t i = 0; i < t->stored_accounts.count; i++) {
		const struct account *part = &t->stored_accounts.at[i];
		struct account *a = ledger_open(&s->accounts, part->uid);

		a->amount -= part->amount;
		a->waiting_count -= part->waiting_count;
	}
}

static void account(struct lock_summary *s, const struct lock_table *t)
{
	size_t i = find_contended(s, t->ino);

	lock_summary_subtract(s, t);
	add_to_accounts(&s->accounts, t);
	s->count = s->count - t->stored_count + lock_table_count(t);
	if (t->waiting.count > 0 && i == s->contended_count) {
		s->contended = mem_grow(s->contended, &s->contended_capacity,
					i + 1, sizeof t->ino);
		s->contended[s->contended_count++] = t->ino;
	} else if (t->waiting.count == 0 && i < s->contended_count) {
		s->contended[i] = s->contended[--s->contended_count];
	}
}

/* --- Tables --------------------------------------------------------------- */

size_t lock_table_count(const struct lock_table *t)
{
	return t->held.count + t->waiting.count;
}

void lock_table_deinit(struct lock_table *t)
{
	mem_free(t->held.at);
	mem_free(t->waiting.at);
	mem_free(t->granted.at);
	ledger_deinit(&t->stored_accounts);
}

static int decode_table(struct bytes value, struct lock_table *t)
{
	int rc = lock_lists_decode(value, &t->held, &t->waiting);

	t->stored_count = lock_table_count(t);
	add_to_accounts(&t->stored_accounts, t);
	return rc;
}

int lock_table_get(struct kv_reader *r, uint64_t ino, struct lock_table *t)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_number(&key, KEY_LOCKS, ino), HEAD_BYTES,
			    &value, -ENOENT);

	t->ino = ino;
	if (rc == 0) {
		rc = decode_table(buffer_bytes(&value), t);
	}
	return rc == -ENOENT ? 0 : rc;
}

void lock_table_put(struct kv_batch *b, const struct lock_table *t,
		    struct lock_summary *s)
{
	struct key key;

	account(s, t);
	lock_lists_put(b, key_number(&key, KEY_LOCKS, t->ino), &t->held,
		       &t->waiting);
}

struct walk {
	void (*visit)(void *context, struct lock_table *t);
	void *context;
	int rc;
};

static bool on_table(void *context, struct bytes key, struct bytes value)
{
	struct walk *w = context;
	CLEANUP(lock_table_deinit) struct lock_table t = {};

	t.ino = key_first(key);
	w->rc = key.size == 1 + INO_BYTES ? decode_table(value, &t) : -EUCLEAN;
	if (w->rc == 0) {
		w->visit(w->context, &t);
	}
	return w->rc == 0;
}

int lock_table_each(struct kv_reader *r,
		    void (*visit)(void *context, struct lock_table *t),
		    void *context)
{
	struct walk w = {.visit = visit, .context = context};
	struct key key;
	struct bytes all = key_all(&key, KEY_LOCKS);
	int rc = kv_scan(r, all, all, on_table, &w);

	return rc != 0 ? record_error(rc) : w.rc;
}
