/* SPDX-License-Identifier: Apache-2.0 */
/* frame.h - puts size, version and checksum before a message. Pure.
 *
 * A frame has this form (offset, size in bytes, meaning). Numbers are
 * little-endian.
 *
 *   0  4  size of the body, from 1 to LIMIT_FRAME_BYTES
 *   4  1  protocol version (FRAME_VERSION)
 *   5  1  kind of message, as the sender defines it
 *   6  2  zero
 *   8  8  XXH3-64 of bytes 0 to 7 and of the body. The seed is the number of
 *         the frame on its connection, from 0, so that a repeated, lost or
 *         reordered frame has a wrong checksum.
 *  16  -  body */
#ifndef BASE_FRAME_H
#define BASE_FRAME_H

#include <stdint.h>

#include "base/bytes.h"
#include "base/check.h"

enum { FRAME_VERSION = 1, FRAME_HEADER_BYTES = 16 };

struct frame {
	uint8_t kind;
	struct bytes body; /* points into what was parsed */
};

/* Begin a frame at the end of out, and reserve its header. Return the offset
 * of the frame in out. The caller then appends the body to out and passes the
 * offset to frame_seal(), which fills in the header. */
size_t frame_begin(struct buffer *out);
void frame_seal(struct buffer *out, size_t start, uint8_t kind,
		uint64_t number);

/* Read the frame at the start of `in`. It has the number `number` on its
 * connection. Return 0 and set *frame and *used, the size of the whole frame.
 * Errors:
 *   STATUS_SHORT      The frame is not complete. *used is the size that is
 *                     needed: of the whole frame if the header is complete,
 *                     else of the header.
 *   STATUS_MALFORMED  The size is out of bounds or a reserved byte is not zero.
 *                     This is known from the header alone, so no caller waits
 *                     for more than LIMIT_FRAME_BYTES.
 *   STATUS_VERSION    The frame has another protocol version.
 *   STATUS_CORRUPT    The checksum is wrong. */
[[nodiscard]] int frame_parse(struct bytes in, uint64_t number,
			      struct frame *frame, size_t *used);

/* After STATUS_VERSION: is `in` exactly one frame of a later version? Later
 * releases keep the form of the header and the checksum, so damage is not
 * mistaken for a later version. */
bool frame_is_later(struct bytes in, uint64_t number);

/* Read the content of a file that is exactly one frame, with the number 0.
 * Errors:
 *   STATUS_VERSION  The file is intact, and a later release wrote it.
 *   STATUS_CORRUPT  Anything else, also bytes that are missing or left over. */
[[nodiscard]] int frame_parse_file(struct bytes file, struct frame *frame);

#endif
