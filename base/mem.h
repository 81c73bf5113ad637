/* SPDX-License-Identifier: Apache-2.0 */
/* mem.h - heap memory that never fails: the process aborts if there is none.
 *
 * No function returns nullptr. Callers must check a size that comes from outside
 * against its limit first. Any thread. */
#ifndef BASE_MEM_H
#define BASE_MEM_H

#include <stdarg.h>
#include <stddef.h>

#include "base/check.h"

void *mem_alloc(size_t size);  /* contents undefined */
void *mem_zalloc(size_t size); /* all zero */
void *mem_realloc(void *block, size_t size);
/* Return the array, moved if necessary, with space for at least `count` items.
 * The capacity at least doubles when it grows, so that appending takes constant
 * time on average. An empty array is nullptr and has the capacity 0. */
void *mem_grow(void *array, size_t *capacity, size_t count, size_t item_bytes);
void *mem_copy(const void *from, size_t size);
char *mem_strdup(const char *text);
[[gnu::format(printf, 1, 2)]]
char *mem_printf(const char *format, ...);
[[gnu::format(printf, 1, 0)]]
char *mem_vprintf(const char *format, va_list args);
void mem_free(void *block); /* block may be nullptr */
/* For CLEANUP(): free the block that a pointer at this address has. */
void mem_release(void *pointer);

enum { MEM_LARGE_BYTES = 64 << 10 };

/* Have each thread call `observer` before it allocates a block of MEM_LARGE_BYTES or
 * more, or resizes one to that. Call this before the first thread is started. */
void mem_observe_large(void (*observer)(size_t size));

#endif
