/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/records/lineage.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

enum { TRIMS_POS = 17, TRIM_BYTES = 16 };

void lineage_rewrite(struct lineage *l, uint64_t index)
{
	l->appended_after = index;
	l->trim_count = 0;
}

static void drop_oldest_trim(struct lineage *l)
{
	l->trim_count--;
	memmove(l->trims, l->trims + 1, l->trim_count * sizeof *l->trims);
}

void lineage_trim(struct lineage *l, uint64_t index, uint64_t version,
		  uint64_t bytes)
{
	l->gone_below = version + 1;
	while (l->trim_count > 0 && l->trims[0].index <= l->gone_below) {
		drop_oldest_trim(l);
	}
	if (l->trim_count == LINEAGE_TRIMS_MAX) {
		l->appended_after = l->trims[0].index;
		drop_oldest_trim(l);
	}
	l->trims[l->trim_count++] = (struct lineage_trim){index, bytes};
}

bool lineage_find_left(const struct lineage *l, uint64_t version, uint64_t size,
		       uint64_t *left_bytes)
{
	*left_bytes = version < l->gone_below ? 0 : size;
	if (*left_bytes == 0) {
		return true;
	}
	for (size_t i = 0; i < l->trim_count; i++) {
		if (l->trims[i].index > version) {
			*left_bytes -= MIN(*left_bytes, l->trims[i].bytes);
		}
	}
	return version >= l->appended_after;
}

bool lineage_is_sound(const struct lineage *l, uint64_t version)
{
	uint64_t last = MAX(l->gone_below, l->appended_after);

	for (size_t i = 0; i < l->trim_count; i++) {
		if (l->trims[i].index <= last) {
			return false;
		}
		last = l->trims[i].index;
	}
	return last <= version;
}

size_t lineage_encoded_size(const struct lineage *l)
{
	return TRIMS_POS + l->trim_count * TRIM_BYTES;
}

void lineage_encode(const struct lineage *l, uint8_t *out)
{
	out[0] = (uint8_t)l->trim_count;
	put_le64(out + 1, l->gone_below);
	put_le64(out + 9, l->appended_after);
	for (size_t i = 0; i < l->trim_count; i++) {
		uint8_t *trim = out + TRIMS_POS + i * TRIM_BYTES;

		put_le64(trim, l->trims[i].index);
		put_le64(trim + 8, l->trims[i].bytes);
	}
}

int lineage_decode(struct bytes encoded, struct lineage *l)
{
	if (encoded.size < TRIMS_POS || encoded.data[0] > LINEAGE_TRIMS_MAX) {
		return -EUCLEAN;
	}
	l->trim_count = encoded.data[0];
	if (encoded.size < lineage_encoded_size(l)) {
		return -EUCLEAN;
	}
	l->gone_below = get_le64(encoded.data + 1);
	l->appended_after = get_le64(encoded.data + 9);
	for (size_t i = 0; i < l->trim_count; i++) {
		const uint8_t *trim = encoded.data + TRIMS_POS + i * TRIM_BYTES;

		l->trims[i].index = get_le64(trim);
		l->trims[i].bytes = get_le64(trim + 8);
	}
	return 0;
}
