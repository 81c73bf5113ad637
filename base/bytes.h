/* SPDX-License-Identifier: Apache-2.0 */
/* bytes.h - a borrowed slice, and a buffer that grows.
 *
 * A `struct bytes` never owns what it points to. A `struct buffer` owns its
 * memory. It begins as all zeros and ends with buffer_deinit(). Callers may
 * read its fields but must not write them. Not thread-safe. */
#ifndef BASE_BYTES_H
#define BASE_BYTES_H

#include <stddef.h>
#include <stdint.h>

struct bytes {
	const uint8_t *data;
	size_t size;
};

struct bytes bytes_of(const void *data, size_t size);
struct bytes bytes_of_text(const char *text); /* without the NUL */
bool bytes_equal(struct bytes a, struct bytes b);
/* Below, equal to or above 0, as memcmp(). A prefix sorts first. */
int bytes_compare(struct bytes a, struct bytes b);
bool bytes_starts_with(struct bytes whole, struct bytes head);
/* Does part point into the memory of whole? The content is not compared. */
bool bytes_within(struct bytes part, struct bytes whole);

/* Fixed-width integers in memory. Keys are big-endian, so that they sort like
 * the numbers. Frames and records are little-endian. */
void put_be64(uint8_t *at, uint64_t value);
uint64_t get_be64(const uint8_t *at);
void put_le16(uint8_t *at, uint16_t value);
void put_le32(uint8_t *at, uint32_t value);
void put_le64(uint8_t *at, uint64_t value);
uint16_t get_le16(const uint8_t *at);
uint32_t get_le32(const uint8_t *at);
uint64_t get_le64(const uint8_t *at);

struct buffer {
	uint8_t *data;
	size_t size; /* bytes in use */
	size_t capacity;
};

void buffer_deinit(struct buffer *b); /* free the memory; b may be used again */
void buffer_reset(struct buffer *b);  /* empty b but keep the memory */
/* Reserve `more` bytes after those in use and return a pointer to them. The
 * pointer is lent until the next call on b. The bytes count as in use only
 * after buffer_grow(). */
uint8_t *buffer_reserve(struct buffer *b, size_t more);
void buffer_grow(struct buffer *b, size_t more);
void buffer_append(struct buffer *b, const void *data, size_t size);
void buffer_append_bytes(struct buffer *b, struct bytes bytes);
/* Append two lower-case hex digits for each byte. */
void buffer_append_hex(struct buffer *b, const uint8_t *data, size_t size);
[[gnu::format(printf, 2, 3)]]
void buffer_printf(struct buffer *b, const char *format, ...);
/* The bytes in use; lent until the next call on b. */
struct bytes buffer_bytes(const struct buffer *b);
/* The same as a NUL-terminated text. */
const char *buffer_text(struct buffer *b);

#endif
