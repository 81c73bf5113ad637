/* SPDX-License-Identifier: Apache-2.0 */
/* random_step.c - makes up steps and prints them. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>

#include "tests/posix/random.h"

enum { WEIGHT_MAX = 20, FLAG_CHOICES = 5 };
enum arguments {
	PATH = 1,
	TO_PATH = 2,
	RANGE = 4,
	TO_RANGE = 8,
	NAME = 16,
	LOCK = 32
};

static const struct {
	const char *name;
	int weight;
	int arguments;
	int flags[FLAG_CHOICES];
} calls[CALL_COUNT] = {
	[CALL_OPEN] = {"open",
		       16,
		       PATH,
		       {O_CREAT, O_CREAT, O_CREAT | O_EXCL, O_CREAT | O_TRUNC}},
	[CALL_MKDIR] = {"mkdir", 3, PATH, {0}},
	[CALL_SYMLINK] = {"symlink", 1, PATH, {0}},
	[CALL_LINK] = {"link", 5, PATH | TO_PATH, {0}},
	[CALL_UNLINK] = {"unlink", 3, PATH, {0}},
	[CALL_RMDIR] = {"rmdir", 4, PATH, {0}},
	[CALL_RENAME] = {"rename",
			 6,
			 PATH | TO_PATH,
			 {RENAME_NOREPLACE, RENAME_EXCHANGE}},
	[CALL_LSTAT] = {"lstat", 4, PATH, {0}},
	[CALL_LIST] = {"list", 4, PATH, {0}},
	[CALL_CLOSE] = {"close", 1, 0, {0}},
	[CALL_FSTAT] = {"fstat", 3, 0, {0}},
	[CALL_CHMOD] = {"fchmod", 1, 0, {0600, 0640, 0666, 0700, 0755}},
	[CALL_READ] = {"pread", 10, RANGE, {0}},
	[CALL_WRITE] = {"pwrite", 6, RANGE, {0}},
	[CALL_APPEND] = {"append", 2, RANGE, {0}},
	[CALL_TRUNCATE] = {"ftruncate", 2, RANGE, {0}},
	[CALL_FALLOCATE] = {"fallocate",
			    4,
			    RANGE,
			    {FALLOC_FL_KEEP_SIZE,
			     FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE,
			     FALLOC_FL_KEEP_SIZE | FALLOC_FL_ZERO_RANGE,
			     FALLOC_FL_ZERO_RANGE}},
	[CALL_COPY] = {"copy_file_range", 4, RANGE | TO_RANGE, {0}},
	[CALL_SETXATTR] = {"fsetxattr",
			   4,
			   NAME | RANGE,
			   {XATTR_CREATE, XATTR_REPLACE}},
	[CALL_GETXATTR] = {"fgetxattr", 3, NAME, {0}},
	[CALL_LISTXATTR] = {"flistxattr", 2, 0, {0}},
	[CALL_REMOVEXATTR] = {"fremovexattr", 2, NAME, {0}},
	[CALL_LOCK] = {"lock", 20, LOCK | RANGE, {0}},
	[CALL_GETLK] = {"getlk", 10, LOCK | RANGE, {0}},
};

/* Knuth's linear congruential generator, of which the high bits are used. */
static int below(uint64_t *random, int limit)
{
	*random = *random * 6364136223846793005U + 1442695040888963407U;
	return (int)(*random >> 33) % limit;
}

static void generate_path(uint64_t *random, char *path)
{
	*path++ = (char)('a' + below(random, NAMES));
	for (int depth = 1; depth < 3 && below(random, 3) == 0; depth++) {
		*path++ = '/';
		*path++ = (char)('a' + below(random, NAMES));
	}
}

/* Most sizes lie near the limits of inline content and of blocks. */
static long generate_size(uint64_t *random)
{
	static const int edges[] = {2, 2, 100, 4096, 32768, 65536};
	int edge = edges[below(random, sizeof edges / sizeof *edges)];

	return below(random, 4) == 0 ? below(random, SIZE_BYTES_MAX)
				     : edge - 2 + below(random, 4);
}

static void generate_lock(uint64_t *random, struct step *s)
{
	int is_test = s->call == CALL_GETLK; /* neither flock nor TYPE_NONE */

	s->kind = (enum lock_kind)below(random, KIND_COUNT - is_test);
	s->type =
		(enum lock_type)(is_test + below(random, TYPE_COUNT - is_test));
	if (s->kind != KIND_FLOCK) {
		s->offset = below(random, LOCK_BYTES);
		s->size = below(random, LOCK_BYTES - (int)s->offset);
	}
}

struct step step_generate(uint64_t *random)
{
	struct step s = {.data_seed = *random};

	do {
		s.call = (enum call)below(random, CALL_COUNT);
	} while (below(random, WEIGHT_MAX) >= calls[s.call].weight);
	s.slot = below(random, SLOTS);
	s.to_slot = (s.slot + MOUNTS * below(random, SLOTS)) % SLOTS;
	s.flags = calls[s.call].flags[below(random, FLAG_CHOICES)];
	generate_path(random, s.path);
	generate_path(random, s.to_path);
	if (calls[s.call].arguments & LOCK) {
		generate_lock(random, &s);
	} else if (calls[s.call].arguments & NAME) {
		s.name = below(random, NAMES);
		s.size = generate_size(random) % VALUE_BYTES_MAX;
	} else if (s.call == CALL_TRUNCATE) {
		s.size = generate_size(random);
	} else {
		s.offset = generate_size(random);
		s.to_offset = generate_size(random);
		s.size = 1 + generate_size(random);
	}
	return s;
}

void step_data(const struct step *s, uint8_t *data)
{
	uint64_t random = s->data_seed;

	for (long i = 0; i < s->size; i++) {
		data[i] = (uint8_t)below(&random, 256);
	}
}

const char *step_call_name(enum call call)
{
	return calls[call].name;
}

static void print_outcome(const struct outcome *o)
{
	if (o->result < 0) {
		printf(" = %s\n", strerrorname_np((int)-o->result));
	} else if (o->mode != 0) {
		printf(" = mode %lo, links %ld, offset %ld, size %ld\n",
		       o->mode, o->links, o->offset, o->size);
	} else if (o->hash != 0) {
		printf(" = %ld, hash %llx\n", o->result,
		       (unsigned long long)o->hash);
	} else {
		printf(" = %ld\n", o->result);
	}
}

void step_print(const struct step *s, const struct outcome *o)
{
	static const char *const kinds[] = {"posix", "ofd", "flock"};
	static const char *const types[] = {"unlock", "shared", "exclusive"};
	int arguments = calls[s->call].arguments;

	printf("  mount %d, slot %d: %s", s->slot % MOUNTS, s->slot,
	       calls[s->call].name);
	if (arguments & PATH) {
		printf(" %s", s->path);
	}
	if (arguments & TO_PATH) {
		printf(" to %s", s->to_path);
	}
	if (arguments & NAME) {
		printf(" user.%c", 'a' + s->name);
	}
	if (arguments & LOCK) {
		printf(" %s %s", kinds[s->kind], types[s->type]);
	}
	if (arguments & RANGE) {
		printf(" %ld bytes at %ld", s->size, s->offset);
	}
	if (arguments & TO_RANGE) {
		printf(" to slot %d at %ld", s->to_slot, s->to_offset);
	}
	if (s->flags != 0) {
		printf(" with %#o", s->flags);
	}
	print_outcome(o);
}
