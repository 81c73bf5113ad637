/* SPDX-License-Identifier: Apache-2.0 */
/* ledger.c - the record is one byte of version and then, for each account:
 *
 *    0  4  uid        12  8  the second number
 *    4  8  amount     20  8  horizon */
#include "fs/tree/records/ledger.h"

#include <string.h>

#include "base/mem.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/record.h"

enum { HEAD_BYTES = 1, ACCOUNT_BYTES = 28 };

void ledger_deinit(struct ledger *l)
{
	mem_free(l->at);
}

static int decode(struct bytes value, struct ledger *l)
{
	if ((value.size - HEAD_BYTES) % ACCOUNT_BYTES != 0) {
		return -EUCLEAN;
	}
	for (size_t pos = HEAD_BYTES; pos < value.size; pos += ACCOUNT_BYTES) {
		const uint8_t *at = value.data + pos;
		struct account *a = ledger_open(l, get_le32(at));

		a->amount = get_le64(at + 4);
		a->first_place = get_le64(at + 12);
		a->horizon = get_le64(at + 20);
	}
	return 0;
}

int ledger_get(struct kv_reader *r, enum ledger_kind kind, struct ledger *l)
{
	const uint8_t key[] = {KEY_LEDGER, (uint8_t)kind};
	CLEANUP(buffer_deinit) struct buffer value = {};
	int rc = record_get(r, bytes_of(key, sizeof key), HEAD_BYTES, &value,
			    -ENOENT);

	l->kind = kind;
	l->count = 0;
	if (rc == 0) {
		rc = decode(buffer_bytes(&value), l);
	}
	return rc == -ENOENT ? 0 : rc;
}

static bool is_used(const struct account *a)
{
	return a->amount != 0 || a->first_place != 0 || a->horizon != 0;
}

bool ledger_is_empty(const struct ledger *l)
{
	for (size_t i = 0; i < l->count; i++) {
		if (is_used(&l->at[i])) {
			return false;
		}
	}
	return true;
}

void ledger_put(struct kv_batch *b, const struct ledger *l)
{
	const uint8_t key[] = {KEY_LEDGER, (uint8_t)l->kind};
	uint8_t at[ACCOUNT_BYTES] = {RECORD_VERSION};
	CLEANUP(buffer_deinit) struct buffer value = {};

	buffer_append(&value, at, HEAD_BYTES);
	for (size_t i = 0; i < l->count; i++) {
		const struct account *a = &l->at[i];

		if (is_used(a)) {
			put_le32(at, a->uid);
			put_le64(at + 4, a->amount);
			put_le64(at + 12, a->first_place);
			put_le64(at + 20, a->horizon);
			buffer_append(&value, at, sizeof at);
		}
	}
	if (value.size == HEAD_BYTES) {
		kv_remove(b, bytes_of(key, sizeof key));
	} else {
		kv_put(b, bytes_of(key, sizeof key), buffer_bytes(&value));
	}
}

/* Find the index that the account has, or would have. */
static bool search(const struct ledger *l, uint32_t uid, size_t *index)
{
	size_t high = l->count;

	*index = 0;
	while (*index < high) {
		size_t middle = *index + (high - *index) / 2;

		if (l->at[middle].uid < uid) {
			*index = middle + 1;
		} else {
			high = middle;
		}
	}
	return *index < l->count && l->at[*index].uid == uid;
}

uint32_t ledger_admit(const struct ledger *l, uint32_t uid)
{
	size_t i;

	return uid == 0 || l->count < LIMIT_ACCOUNTS || search(l, uid, &i)
		       ? uid
		       : LEDGER_OTHERS;
}

struct account ledger_find(const struct ledger *l, uint32_t uid)
{
	size_t i;

	return search(l, uid, &i) ? l->at[i] : (struct account){.uid = uid};
}

struct account *ledger_open(struct ledger *l, uint32_t uid)
{
	size_t i;

	if (!search(l, uid, &i)) {
		l->at = mem_grow(l->at, &l->capacity, l->count + 1,
				 sizeof *l->at);
		memmove(l->at + i + 1, l->at + i,
			(l->count++ - i) * sizeof *l->at);
		l->at[i] = (struct account){.uid = uid};
	}
	return &l->at[i];
}

struct account ledger_top(const struct ledger *l)
{
	struct account top = {.uid = LEDGER_OTHERS};

	for (size_t i = 0; i < l->count; i++) {
		top = l->at[i].amount >= top.amount ? l->at[i] : top;
	}
	return top;
}

bool ledger_fits(const struct ledger_limit *limit, uint64_t count, uint32_t uid,
		 uint64_t own_count)
{
	if (count <= limit->max) {
		return true;
	}
	if (uid == 0) {
		return own_count <= limit->max &&
		       count <= limit->max + 2 * limit->reserve;
	}
	return own_count <= limit->few && count <= limit->max + limit->reserve;
}
