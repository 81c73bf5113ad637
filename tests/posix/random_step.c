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
	LOCK = 32,
	ORIGIN = 64,
	FEW_BYTES = 128,
};

static const struct {
	const char *name;
	int weight;
	int arguments;
	int flags[FLAG_CHOICES];
	enum feature feature;
} calls[CALL_COUNT] = {
	[CALL_OPEN] = {"open", 16, PATH | ORIGIN,
		       .flags = {O_CREAT, O_CREAT, O_CREAT | O_EXCL,
				 O_CREAT | O_TRUNC}},
	[CALL_MKDIR] = {"mkdir", 3, PATH, .flags = {}},
	[CALL_SYMLINK] = {"symlink", 1, PATH, .flags = {}},
	[CALL_LINK] = {"link", 5, PATH | TO_PATH, .flags = {}},
	[CALL_UNLINK] = {"unlink", 3, PATH, .flags = {}},
	[CALL_RMDIR] = {"rmdir", 4, PATH, .flags = {}},
	[CALL_RENAME] = {"rename", 6, PATH | TO_PATH,
			 .flags = {RENAME_NOREPLACE, RENAME_EXCHANGE}},
	[CALL_LSTAT] = {"lstat", 6, PATH | ORIGIN, .flags = {}},
	[CALL_LIST] = {"list", 5, PATH | ORIGIN, .flags = {}},
	[CALL_PARENT] = {"lstat .. of", 3, PATH | ORIGIN, {}, FEATURE_CWD},
	[CALL_CHDIR] = {"chdir", 2, PATH, {}, FEATURE_CWD},
	[CALL_GETCWD] = {"getcwd", 3, 0, {}, FEATURE_CWD},
	[CALL_BIND] = {"bind-mount", 2, PATH, {}, FEATURE_BINDS},
	[CALL_COVER] = {"mount on", 2, PATH, {}, FEATURE_COVERS},
	[CALL_FIND_COVER] = {"find the mount point", 5, 0, {}, FEATURE_COVERS},
	[CALL_CLOSE] = {"close", 1, 0, .flags = {}},
	[CALL_FSTAT] = {"fstat", 3, 0, .flags = {}},
	[CALL_CHMOD] = {"fchmod", 1, 0,
			.flags = {0600, 0640, 0666, 0700, 0755}},
	[CALL_READ] = {"pread", 10, RANGE, .flags = {}},
	[CALL_WRITE] = {"pwrite", 6, RANGE, .flags = {}},
	[CALL_APPEND] = {"append", 2, RANGE, .flags = {}},
	[CALL_TRUNCATE] = {"ftruncate", 2, RANGE, .flags = {}},
	[CALL_FALLOCATE] = {"fallocate", 4, RANGE,
			    .flags = {FALLOC_FL_KEEP_SIZE,
				      FALLOC_FL_KEEP_SIZE |
					      FALLOC_FL_PUNCH_HOLE,
				      FALLOC_FL_KEEP_SIZE |
					      FALLOC_FL_ZERO_RANGE,
				      FALLOC_FL_ZERO_RANGE}},
	[CALL_COPY] = {"copy_file_range", 4, RANGE | TO_RANGE, .flags = {}},
	[CALL_SETXATTR] = {"fsetxattr", 4, NAME | RANGE,
			   .flags = {XATTR_CREATE, XATTR_REPLACE}},
	[CALL_GETXATTR] = {"fgetxattr", 3, NAME, .flags = {}},
	[CALL_LISTXATTR] = {"flistxattr", 2, 0, .flags = {}},
	[CALL_REMOVEXATTR] = {"fremovexattr", 2, NAME, .flags = {}},
	[CALL_LOCK] = {"lock", 20, LOCK | RANGE, .flags = {}},
	[CALL_GETLK] = {"getlk", 10, LOCK | RANGE, .flags = {}},
	[CALL_STORE] =
		{"lock and store", 8, RANGE | FEW_BYTES, {}, FEATURE_MAPS},
	[CALL_LOAD] = {"lock and load", 6, RANGE | FEW_BYTES, {}, FEATURE_MAPS},
	[CALL_LOCKED_WRITE] =
		{"lock and pwrite", 4, RANGE | FEW_BYTES, {}, FEATURE_MAPS},
	[CALL_MSYNC] = {"msync", 1, 0, {}, FEATURE_MAPS},
	[CALL_MUNMAP] = {"munmap", 1, 0, {}, FEATURE_MAPS},
	[CALL_UNLOCK_MAP] = {"unlock the map", 1, 0, {}, FEATURE_MAPS},
	[CALL_PAUSE] = {"pause", 0, 0, {}, FEATURE_PAUSE},
};

/* Knuth's linear congruential generator, of which the high bits are used. */
int step_below(uint64_t *random, int limit)
{
	*random = *random * 6364136223846793005U + 1442695040888963407U;
	return (int)(*random >> 33) % limit;
}

static void generate_path(uint64_t *random, char *path)
{
	*path++ = (char)('a' + step_below(random, NAMES));
	for (int depth = 1; depth < 3 && step_below(random, 3) == 0; depth++) {
		*path++ = '/';
		*path++ = (char)('a' + step_below(random, NAMES));
	}
}

/* Most sizes lie near the limits of inline content and of blocks. */
static long generate_size(uint64_t *random)
{
	static const int edges[] = {2, 2, 100, 4096, 32768, 65536};
	int edge = edges[step_below(random, sizeof edges / sizeof *edges)];

	return step_below(random, 4) == 0 ? step_below(random, SIZE_BYTES_MAX)
					  : edge - 2 + step_below(random, 4);
}

static void generate_lock(uint64_t *random, struct step *s)
{
	int is_test = s->call == CALL_GETLK; /* neither flock nor TYPE_NONE */

	s->kind = (enum lock_kind)step_below(random, KIND_COUNT - is_test);
	s->type = (enum lock_type)(is_test +
				   step_below(random, TYPE_COUNT - is_test));
	if (s->kind != KIND_FLOCK) {
		s->offset = step_below(random, LOCK_BYTES);
		s->size = step_below(random, LOCK_BYTES - (int)s->offset);
	}
}

/* Nodes must meet in one page, so the ranges lie around a few page limits. */
static void generate_few_bytes(uint64_t *random, struct step *s)
{
	static const int starts[] = {0, 0, 4096 - 8, 32768 - 8};

	s->offset = starts[step_below(random, sizeof starts / sizeof *starts)];
	s->offset += step_below(random, 16);
	s->size = 1 + step_below(random, s->call == CALL_LOAD ? 16 : 3);
}

static void generate_origin(uint64_t *random, struct step *s)
{
	s->origin = step_below(random, 2) == 0 ? ORIGIN_CWD : ORIGIN_BIND;
	s->path[step_below(random, 2)] = 0;
	if (s->call == CALL_PARENT) {
		s->origin = ORIGIN_CWD; /* ".." would leave a bind mount */
		s->path[0] = 0;
	}
	if (s->path[0] == 0) {
		s->flags = 0; /* nothing to create */
	}
}

enum call step_choose_call(uint64_t *random)
{
	enum call call;

	do {
		call = (enum call)step_below(random, CALL_COUNT);
	} while (step_below(random, WEIGHT_MAX) >= calls[call].weight);
	return call;
}

struct step step_generate(uint64_t *random, enum call call)
{
	struct step s = {.call = call, .data_seed = *random};

	s.slot = step_below(random, SLOTS);
	s.to_slot = (s.slot + MOUNTS * step_below(random, SLOTS)) % SLOTS;
	s.flags = calls[s.call].flags[step_below(random, FLAG_CHOICES)];
	generate_path(random, s.path);
	generate_path(random, s.to_path);
	if ((calls[s.call].arguments & ORIGIN) && step_below(random, 3) == 0) {
		generate_origin(random, &s);
	} else if (calls[s.call].arguments & FEW_BYTES) {
		generate_few_bytes(random, &s);
	} else if (calls[s.call].arguments & LOCK) {
		generate_lock(random, &s);
	} else if (calls[s.call].arguments & NAME) {
		s.name = step_below(random, NAMES);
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

unsigned step_features(const struct step *s)
{
	static const unsigned of_origin[ORIGIN_COUNT] = {
		[ORIGIN_CWD] = FEATURE_CWD, [ORIGIN_BIND] = FEATURE_BINDS};

	if ((calls[s->call].arguments & LOCK) && s->kind == KIND_POSIX) {
		return FEATURE_POSIX_LOCKS;
	}
	return calls[s->call].feature | of_origin[s->origin];
}

/* The steps of maps use few values, so that a store often brings back a value
 * that the byte had before. */
void step_data(const struct step *s, uint8_t *data)
{
	int values = calls[s->call].arguments & FEW_BYTES ? 4 : 256;
	uint64_t random = s->data_seed;

	for (long i = 0; i < s->size; i++) {
		data[i] = (uint8_t)step_below(&random, values);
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
	} else if (o->path[0] != 0) {
		printf(" = %s\n", o->path);
	} else if (o->inode != 0) {
		printf(" = directory %llu, mode %lo, links %ld\n",
		       (unsigned long long)o->inode, o->mode, o->links);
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

static void print_data(const struct step *s)
{
	static uint8_t data[SIZE_BYTES_MAX];

	step_data(s, data);
	printf(":");
	for (long i = 0; i < s->size; i++) {
		printf(" %d", data[i]);
	}
}

void step_print(const struct step *s, const struct outcome *o)
{
	static const char *const kinds[] = {"posix", "ofd", "flock"};
	static const char *const types[] = {"unlock", "shared", "exclusive"};
	static const char *const origins[] = {"", "<cwd>/", "<bind mount>/"};
	int arguments = calls[s->call].arguments;

	printf("  mount %d, slot %d: %s", s->slot % MOUNTS, s->slot,
	       calls[s->call].name);
	if (arguments & PATH) {
		printf(" %s%s", origins[s->origin], s->path);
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
	if (s->call == CALL_STORE || s->call == CALL_LOCKED_WRITE) {
		print_data(s);
	}
	if (arguments & TO_RANGE) {
		printf(" to slot %d at %ld", s->to_slot, s->to_offset);
	}
	if (s->flags != 0) {
		printf(" with %#o", s->flags);
	}
	print_outcome(o);
}
