/* SPDX-License-Identifier: Apache-2.0 */
/* copy_step.c - the encodings, little-endian:
 *
 *   a step                                        a line
 *    0  1  kind      11  4  gid                    0  1  effect
 *    1  2  depth     15  8  offset                 1  1  is a directory
 *    3  4  mode      23  4  size of the data       2  1  is a loss
 *    7  4  uid       27  -  name, NUL, data        3  -  path, NUL */
#include "fs/control/copy_step.h"

#include <string.h>

#include "base/status.h"

enum { STEP_HEAD_BYTES = 27, LINE_HEAD_BYTES = 3 };

static_assert(STEP_HEAD_BYTES + LIMIT_PATH_BYTES + COPY_DATA_BYTES <=
		      COPY_BATCH_BYTES,
	      "any step fits into an empty batch");

/* Return the size of a head and the text after it, with its NUL. 0: that is missing. */
static size_t measure(struct bytes encoded, size_t head_bytes)
{
	const uint8_t *end = encoded.size > head_bytes
				     ? memchr(encoded.data + head_bytes, 0,
					      encoded.size - head_bytes)
				     : nullptr;

	return end != nullptr ? (size_t)(end + 1 - encoded.data) : 0;
}

bool copy_step_encode(const struct copy_step *step, struct buffer *batch)
{
	const char *name = step->name != nullptr ? step->name : "";
	uint8_t head[STEP_HEAD_BYTES] = {(uint8_t)step->kind};

	if (batch->size + sizeof head + strlen(name) + 1 + step->data.size >
	    COPY_BATCH_BYTES) {
		return false;
	}
	put_le16(head + 1, (uint16_t)step->depth);
	put_le32(head + 3, step->mode);
	put_le32(head + 7, step->uid);
	put_le32(head + 11, step->gid);
	put_le64(head + 15, step->offset);
	put_le32(head + 23, (uint32_t)step->data.size);
	buffer_append(batch, head, sizeof head);
	buffer_append(batch, name, strlen(name) + 1);
	buffer_append_bytes(batch, step->data);
	return true;
}

int copy_step_decode(struct bytes *batch, struct copy_step *step)
{
	size_t size = measure(*batch, STEP_HEAD_BYTES);
	const uint8_t *head = batch->data;

	if (size == 0 || size > STEP_HEAD_BYTES + LIMIT_PATH_BYTES ||
	    get_le32(head + 23) > batch->size - size || head[0] < COPY_BEGIN ||
	    head[0] > COPY_COMMIT) {
		return STATUS_MALFORMED;
	}
	*step = (struct copy_step){
		.kind = (enum copy_kind)head[0],
		.depth = get_le16(head + 1),
		.mode = get_le32(head + 3),
		.uid = get_le32(head + 7),
		.gid = get_le32(head + 11),
		.offset = get_le64(head + 15),
		.name = (const char *)head + STEP_HEAD_BYTES,
		.data = bytes_of(head + size, get_le32(head + 23)),
	};
	size += step->data.size;
	*batch = bytes_of(head + size, batch->size - size);
	return step->depth <= LIMIT_REPLACE_DEPTH && step->mode <= UINT16_MAX &&
			       step->offset <= INT64_MAX
		       ? 0
		       : STATUS_MALFORMED;
}

void copy_line_encode(const struct copy_line *line, struct buffer *out)
{
	const uint8_t head[LINE_HEAD_BYTES] = {(uint8_t)line->effect,
					       line->is_dir, line->is_loss};

	buffer_append(out, head, sizeof head);
	buffer_append(out, line->path, strlen(line->path) + 1);
}

bool copy_line_decode(struct bytes *lines, struct copy_line *line)
{
	size_t size = measure(*lines, LINE_HEAD_BYTES);
	const uint8_t *head = lines->data;

	if (size == 0 || head[0] >= COPY_EFFECTS) {
		return false;
	}
	*line = (struct copy_line){(enum copy_effect)head[0], head[1] != 0,
				   head[2] != 0,
				   (const char *)head + LINE_HEAD_BYTES};
	*lines = bytes_of(head + size, lines->size - size);
	return true;
}
