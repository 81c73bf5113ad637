/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mem.h"

#include <stdarg.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"

static void (*large_observer)(size_t size);

void mem_observe_large(void (*observer)(size_t size))
{
	large_observer = observer;
}

static void announce(size_t size)
{
	if (size >= MEM_LARGE_BYTES && large_observer != nullptr) {
		large_observer(size);
	}
}

static void *or_abort(void *block)
{
	if (block == nullptr) {
		fprintf(stderr, "raftfs: out of memory\n");
		abort();
	}
	return block;
}

void *mem_alloc(size_t size)
{
	announce(size);
	return or_abort(malloc(size > 0 ? size : 1));
}

void *mem_zalloc(size_t size)
{
	announce(size);
	return or_abort(calloc(1, size > 0 ? size : 1));
}

void *mem_realloc(void *block, size_t size)
{
	announce(size);
	return or_abort(realloc(block, size > 0 ? size : 1));
}

void *mem_grow(void *array, size_t *capacity, size_t count, size_t item_bytes)
{
	size_t size;

	if (count <= *capacity) {
		return array;
	}
	*capacity = count > 2 * *capacity ? count : 2 * *capacity;
	CHECK(!ckd_mul(&size, *capacity, item_bytes));
	return mem_realloc(array, size);
}

void *mem_copy(const void *from, size_t size)
{
	void *copy = mem_alloc(size);

	if (size > 0) {
		memcpy(copy, from, size);
	}
	return copy;
}

char *mem_strdup(const char *text)
{
	return mem_copy(text, strlen(text) + 1);
}

char *mem_vprintf(const char *format, va_list args)
{
	char *text = nullptr;

	if (vasprintf(&text, format, args) < 0) {
		text = nullptr;
	}
	return or_abort(text);
}

char *mem_printf(const char *format, ...)
{
	va_list args;
	char *text;

	va_start(args, format);
	text = mem_vprintf(format, args);
	va_end(args);
	return text;
}

void mem_free(void *block)
{
	free(block);
}

void mem_release(void *pointer)
{
	mem_free(*(void **)pointer);
}
