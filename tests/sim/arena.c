/* SPDX-License-Identifier: Apache-2.0 */
/* arena.c - groups memory by owner, so that a node can die at any point without
 * a leak.
 *
 * This allocator replaces that of the C library for all code that is linked
 * here. A block belongs to the running node or to the world. Each owner has an
 * address range, and a free list for each size class. To free all memory of an
 * owner, the allocator forgets its lists.
 *
 * Under a sanitizer the blocks come from the C library, so that the sanitizer
 * sees each one. Each owner then has a list of its blocks. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/queue.h>

#define XXH_STATIC_LINKING_ONLY
#include <xxhash.h>

#include "tests/sim/machine_image.h"
#include "tests/sim/sim_internal.h"

void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *block, size_t size);
void __real_free(void *block);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *block, size_t size);
void __wrap_free(void *block);
[[gnu::format(printf, 2, 0)]]
int __wrap_vasprintf(char **text, const char *format, va_list args);
XXH3_state_t *__wrap_XXH3_createState(void);
XXH_errorcode __wrap_XXH3_freeState(XXH3_state_t *state);

enum { OWNERS = 2 * SIM_NODES_MAX + 1, CLASSES = 160 };

static size_t place_of(int owner)
{
	return (size_t)(owner - SIM_WORLD);
}

#ifdef __SANITIZE_ADDRESS__

struct header {
	LIST_ENTRY(header) link;
	size_t size;
	uint64_t mark;
};
constexpr uint64_t HEADER_MARK = 0x73696d6172656e61;
static LIST_HEAD(, header) blocks[OWNERS];

void *arena_alloc(int owner, size_t size)
{
	struct header *h = __real_malloc(sizeof *h + size);

	CHECK(h != nullptr);
	h->size = size;
	h->mark = HEADER_MARK;
	LIST_INSERT_HEAD(&blocks[place_of(owner)], h, link);
	return h + 1;
}

/* If a library allocated the block, this reads out of bounds. Those bytes are
 * readable, and they do not hold HEADER_MARK. */
[[gnu::no_sanitize_address]]
static struct header *header_of(void *block)
{
	struct header *h = (struct header *)block - 1;

	return h->mark == HEADER_MARK ? h : nullptr;
}

void arena_free(void *block)
{
	struct header *h = header_of(block);

	if (h == nullptr) {
		__real_free(block);
		return;
	}
	LIST_REMOVE(h, link);
	h->mark = 0;
	__real_free(h);
}

static size_t size_of(void *block)
{
	struct header *h = header_of(block);

	return h != nullptr ? h->size : SIZE_MAX;
}

void arena_reset(int owner)
{
	size_t place = place_of(owner);

	while (!LIST_EMPTY(&blocks[place])) {
		arena_free(LIST_FIRST(&blocks[place]) + 1);
	}
}

uint64_t arena_used(int)
{
	return 0;
}

void arena_save(int, struct machine_image *)
{
	CHECK(MACHINE_IMAGES_WORK);
}

#else

constexpr uint64_t RANGE_BYTES = 2ULL << 30;

struct header {
	uint32_t class;
	uint32_t owner; /* the result of place_of() */
	uint64_t size;
};
static_assert(sizeof(struct header) == 16, "blocks stay aligned");

struct arena {
	size_t used;
	void *free[CLASSES];
};

static uint8_t *ranges;
static struct arena arenas[OWNERS];

/* Size classes are 16 bytes apart up to 1 KiB. Above that, there are four for
 * each power of two. */
static uint32_t class_of(size_t size)
{
	uint32_t power;

	if (size <= 1024) {
		return (uint32_t)((size + 15) / 16);
	}
	power = 63 - (uint32_t)__builtin_clzll(size - 1);
	return 65 + (power - 10) * 4 +
	       (uint32_t)((size - 1) >> (power - 2) & 3);
}

static size_t class_bytes(uint32_t class)
{
	uint32_t power;

	if (class <= 64) {
		return (class > 0 ? class : 1) * (size_t)16;
	}
	power = 10 + (class - 65) / 4;
	return ((size_t)5 + (class - 65) % 4) << (power - 2);
}

static void map_ranges(void)
{
	ranges = mmap(nullptr, OWNERS * RANGE_BYTES, PROT_READ | PROT_WRITE,
		      MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	CHECK(ranges != MAP_FAILED);
}

void *arena_alloc(int owner, size_t size)
{
	size_t place = place_of(owner);
	struct arena *a = &arenas[place];
	uint32_t class = class_of(size);
	size_t bytes = class_bytes(class) + sizeof(struct header);
	struct header *h;

	CHECK(class < CLASSES);
	if (a->free[class] != nullptr) {
		void *block = a->free[class];

		memcpy(&a->free[class], block, sizeof(void *));
		h = (struct header *)block - 1;
		h->size = size;
		return block;
	}
	if (ranges == nullptr) {
		map_ranges();
	}
	CHECK(bytes <= RANGE_BYTES - a->used); /* enough for any run */
	h = (struct header *)(void *)(ranges + place * RANGE_BYTES + a->used);
	a->used += bytes;
	*h = (struct header){class, (uint32_t)place, size};
	return h + 1;
}

static struct header *header_of(void *block)
{
	uint8_t *at = block;

	if (ranges == nullptr || at < ranges ||
	    at >= ranges + OWNERS * RANGE_BYTES) {
		return nullptr; /* a library allocated it */
	}
	return (struct header *)block - 1;
}

void arena_free(void *block)
{
	struct header *h = header_of(block);
	struct arena *a;

	if (h == nullptr) {
		__real_free(block);
		return;
	}
	a = &arenas[h->owner];
	memcpy(block, &a->free[h->class], sizeof(void *));
	a->free[h->class] = block;
}

static size_t size_of(void *block)
{
	struct header *h = header_of(block);

	return h != nullptr ? h->size : SIZE_MAX;
}

void arena_reset(int owner)
{
	arenas[place_of(owner)] = (struct arena){};
}

uint64_t arena_used(int owner)
{
	return arenas[place_of(owner)].used;
}

void arena_save(int owner, struct machine_image *image)
{
	size_t place = place_of(owner);

	machine_image_add(image, &arenas[place], sizeof arenas[place]);
	machine_image_add(image, ranges + place * RANGE_BYTES,
			  arenas[place].used);
}

#endif

/* --- Replacements for the C library --------------------------------------- */

static int devices_in_use = SIM_WORLD;

void arena_use_devices(int node)
{
	devices_in_use = node;
}

static int current_owner(void)
{
	int node = sim.who == SIM_DEVICE && task_current() != nullptr
			   ? task_current()->node
			   : devices_in_use;

	if (sim.who >= 0) {
		return sim.who;
	}
	return sim_has_feature(FEATURE_ROLLBACKS) && node != SIM_WORLD
		       ? ARENA_DEVICES(node)
		       : SIM_WORLD;
}

void *__wrap_malloc(size_t size)
{
	return arena_alloc(current_owner(), size);
}

void *__wrap_calloc(size_t count, size_t size)
{
	void *block = arena_alloc(current_owner(), count * size);

	memset(block, 0, count * size);
	return block;
}

void *__wrap_realloc(void *block, size_t size)
{
	size_t old = block != nullptr ? size_of(block) : 0;
	void *fresh;

	if (old == SIZE_MAX) {
		return __real_realloc(block, size);
	}
	fresh = arena_alloc(current_owner(), size);
	if (block != nullptr) {
		memcpy(fresh, block, old < size ? old : size);
		arena_free(block);
	}
	return fresh;
}

void __wrap_free(void *block)
{
	if (block != nullptr) {
		life_on_free(block);
		arena_free(block);
	}
}

int __wrap_vasprintf(char **text, const char *format, va_list args)
{
	va_list again;
	int size;

	va_copy(again, args);
	size = vsnprintf(nullptr, 0, format, again);
	va_end(again);
	if (size >= 0) {
		*text = arena_alloc(current_owner(), (size_t)size + 1);
		size = vsnprintf(*text, (size_t)size + 1, format, args);
	}
	return size;
}

/* --- Replacements for libxxhash ------------------------------------------- */

/* The library would take these from the C library, and a node that dies during a
 * snapshot would leak them. The address of the block precedes the state. */
XXH3_state_t *__wrap_XXH3_createState(void)
{
	const size_t alignment = alignof(XXH3_state_t);
	uint8_t *block = __wrap_calloc(1, alignment + sizeof(XXH3_state_t));
	void *state = block + alignment - (uintptr_t)block % alignment;

	memcpy((uint8_t *)state - sizeof block, &block, sizeof block);
	return state;
}

XXH_errorcode __wrap_XXH3_freeState(XXH3_state_t *state)
{
	void *block;

	memcpy(&block, (uint8_t *)state - sizeof block, sizeof block);
	arena_free(block);
	return XXH_OK;
}

int __wrap_malloc_trim(size_t pad);

/* A node's memory is in its arena, so the heap has nothing of it to return. */
int __wrap_malloc_trim(size_t)
{
	return 0;
}
