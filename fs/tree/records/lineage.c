/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/records/lineage.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

enum { TRIMS_POS = 17, TRIM_BYTES = 16, RUN_BYTES = 16 };
enum { WRITES_HEAD_BYTES = 16, WRITE_BYTES = 24 };
constexpr uint64_t HAS_WRITES = 1ULL << 63;

void lineage_rewrite(struct lineage *l, uint64_t index)
{
	l->write_count = 0;
	l->extended_after = index;
	l->trim_count = 0;
	l->run_count = 0;
}

void lineage_extend(struct lineage *l, uint64_t from, uint64_t to)
{
	if (l->run_count > 0 && l->runs[l->run_count - 1].to == from) {
		l->runs[l->run_count - 1].to = to;
		return;
	}
	if (l->run_count == LINEAGE_RUNS_MAX) {
		l->run_count--;
		memmove(l->runs, l->runs + 1, l->run_count * sizeof *l->runs);
	}
	l->runs[l->run_count++] = (struct lineage_run){from, to};
}

static void drop_write(struct lineage *l, size_t i)
{
	l->write_count--;
	memmove(l->writes + i, l->writes + i + 1,
		(l->write_count - i) * sizeof *l->writes);
}

void lineage_list_write(struct lineage *l, uint64_t version,
			struct lineage_write write, bool is_in_place)
{
	size_t count = l->write_count;

	if (is_in_place) {
		lineage_rewrite(l, write.index);
		l->write_count = count;
	}
	if (count == 0) {
		l->listed_after = version;
	}
	for (size_t i = l->write_count; i-- > 0;) {
		if (write.from <= l->writes[i].from &&
		    l->writes[i].to <= write.to) {
			drop_write(l, i);
		}
	}
	if (l->write_count == LINEAGE_WRITES_MAX) {
		l->listed_after = l->writes[0].index;
		drop_write(l, 0);
	}
	l->writes[l->write_count++] = write;
}

void lineage_list_resize(struct lineage *l, uint64_t version, uint64_t index,
			 uint64_t size)
{
	lineage_list_write(l, version,
			   (struct lineage_write){index, size, size}, true);
	for (size_t i = l->write_count - 1; i-- > 0;) {
		l->writes[i].to = MIN(l->writes[i].to, size);
		if (l->writes[i].from >= l->writes[i].to) {
			drop_write(l, i);
		}
	}
}

void lineage_keep_writes(struct lineage *l, uint64_t index, uint64_t version)
{
	size_t count = l->write_count;

	lineage_rewrite(l, index);
	lineage_punch(l, version);
	l->write_count = count;
	while (l->write_count > 0 && l->writes[0].index <= version) {
		drop_write(l, 0);
	}
}

static void drop_oldest_trim(struct lineage *l)
{
	l->trim_count--;
	memmove(l->trims, l->trims + 1, l->trim_count * sizeof *l->trims);
}

void lineage_punch(struct lineage *l, uint64_t version)
{
	l->gone_below = version + 1;
	while (l->trim_count > 0 && l->trims[0].index <= l->gone_below) {
		drop_oldest_trim(l);
	}
}

void lineage_trim(struct lineage *l, uint64_t index, uint64_t version,
		  uint64_t bytes)
{
	lineage_punch(l, version);
	l->run_count = 0;
	if (l->trim_count == LINEAGE_TRIMS_MAX) {
		l->extended_after = l->trims[0].index;
		drop_oldest_trim(l);
	}
	l->trims[l->trim_count++] = (struct lineage_trim){index, bytes};
}

/* Judge the extensions since the file had this size. If an append came before a
 * positional write, only some of the later bytes would have to move. */
static enum lineage_later find_later(const struct lineage *l, uint64_t size)
{
	for (size_t i = 0; i < l->run_count; i++) {
		if (size < l->runs[i].to) {
			return size >= l->runs[i].from ? LINEAGE_IN_PLACE
						       : LINEAGE_UNKNOWN;
		}
	}
	return LINEAGE_AT_START;
}

enum lineage_later lineage_find_left(const struct lineage *l, uint64_t version,
				     uint64_t size, uint64_t *left_bytes)
{
	*left_bytes = version < l->gone_below ? 0 : size;
	if (*left_bytes == 0) {
		return LINEAGE_IN_PLACE;
	}
	for (size_t i = 0; i < l->trim_count; i++) {
		if (l->trims[i].index > version) {
			*left_bytes -= MIN(*left_bytes, l->trims[i].bytes);
		}
	}
	if (version < l->extended_after) {
		return LINEAGE_UNKNOWN;
	}
	return *left_bytes > 0 ? find_later(l, *left_bytes) : LINEAGE_IN_PLACE;
}

static bool are_runs_sound(const struct lineage *l, uint64_t size)
{
	uint64_t end = 0;

	for (size_t i = 0; i < l->run_count; i++) {
		if (l->runs[i].from <= end ||
		    l->runs[i].to <= l->runs[i].from) {
			return false;
		}
		end = l->runs[i].to;
	}
	return end <= size;
}

static bool are_writes_sound(const struct lineage *l, uint64_t version,
			     uint64_t size)
{
	uint64_t last = l->listed_after;

	for (size_t i = 0; i < l->write_count; i++) {
		const struct lineage_write *w = &l->writes[i];

		if (w->index <= last || w->index > version || w->from > w->to ||
		    w->to > size) {
			return false;
		}
		last = w->index;
	}
	return true;
}

bool lineage_is_sound(const struct lineage *l, uint64_t version, uint64_t size)
{
	uint64_t last = MAX(l->gone_below, l->extended_after);

	for (size_t i = 0; i < l->trim_count; i++) {
		if (l->trims[i].index <= last) {
			return false;
		}
		last = l->trims[i].index;
	}
	return last <= version && are_runs_sound(l, size) &&
	       are_writes_sound(l, version, size);
}

static size_t runs_pos(const struct lineage *l)
{
	return TRIMS_POS + l->trim_count * TRIM_BYTES;
}

static size_t writes_pos(const struct lineage *l)
{
	return runs_pos(l) + l->run_count * RUN_BYTES;
}

size_t lineage_encoded_size(const struct lineage *l)
{
	return writes_pos(l) +
	       (l->write_count > 0
			? WRITES_HEAD_BYTES + l->write_count * WRITE_BYTES
			: 0);
}

static void encode_writes(const struct lineage *l, uint8_t *out)
{
	put_le64(out, l->listed_after);
	put_le64(out + 8, l->write_count);
	for (size_t i = 0; i < l->write_count; i++) {
		uint8_t *write = out + WRITES_HEAD_BYTES + i * WRITE_BYTES;

		put_le64(write, l->writes[i].index);
		put_le64(write + 8, l->writes[i].from);
		put_le64(write + 16, l->writes[i].to);
	}
}

static int decode_writes(const uint8_t *in, size_t size, struct lineage *l)
{
	uint64_t count = size >= WRITES_HEAD_BYTES ? get_le64(in + 8) : 0;

	if (count == 0 || count > LINEAGE_WRITES_MAX ||
	    size < WRITES_HEAD_BYTES + count * WRITE_BYTES) {
		return -EUCLEAN;
	}
	l->listed_after = get_le64(in);
	l->write_count = count;
	for (size_t i = 0; i < count; i++) {
		const uint8_t *write = in + WRITES_HEAD_BYTES + i * WRITE_BYTES;

		l->writes[i] = (struct lineage_write){get_le64(write),
						      get_le64(write + 8),
						      get_le64(write + 16)};
	}
	return 0;
}

void lineage_encode(const struct lineage *l, uint8_t *out)
{
	out[0] = (uint8_t)(l->run_count << 4 | l->trim_count);
	put_le64(out + 1,
		 l->gone_below | (l->write_count > 0 ? HAS_WRITES : 0));
	put_le64(out + 9, l->extended_after);
	for (size_t i = 0; i < l->trim_count; i++) {
		uint8_t *trim = out + TRIMS_POS + i * TRIM_BYTES;

		put_le64(trim, l->trims[i].index);
		put_le64(trim + 8, l->trims[i].bytes);
	}
	for (size_t i = 0; i < l->run_count; i++) {
		uint8_t *run = out + runs_pos(l) + i * RUN_BYTES;

		put_le64(run, l->runs[i].from);
		put_le64(run + 8, l->runs[i].to);
	}
	if (l->write_count > 0) {
		encode_writes(l, out + writes_pos(l));
	}
}

int lineage_decode(struct bytes encoded, struct lineage *l)
{
	if (encoded.size < TRIMS_POS ||
	    (encoded.data[0] & 0xf) > LINEAGE_TRIMS_MAX ||
	    encoded.data[0] >> 4 > LINEAGE_RUNS_MAX) {
		return -EUCLEAN;
	}
	l->trim_count = encoded.data[0] & 0xf;
	l->run_count = encoded.data[0] >> 4;
	if (encoded.size < writes_pos(l)) {
		return -EUCLEAN;
	}
	l->gone_below = get_le64(encoded.data + 1) & ~HAS_WRITES;
	l->extended_after = get_le64(encoded.data + 9);
	for (size_t i = 0; i < l->trim_count; i++) {
		const uint8_t *trim = encoded.data + TRIMS_POS + i * TRIM_BYTES;

		l->trims[i].index = get_le64(trim);
		l->trims[i].bytes = get_le64(trim + 8);
	}
	for (size_t i = 0; i < l->run_count; i++) {
		const uint8_t *run = encoded.data + runs_pos(l) + i * RUN_BYTES;

		l->runs[i].from = get_le64(run);
		l->runs[i].to = get_le64(run + 8);
	}
	return get_le64(encoded.data + 1) & HAS_WRITES
		       ? decode_writes(encoded.data + writes_pos(l),
				       encoded.size - writes_pos(l), l)
		       : 0;
}
