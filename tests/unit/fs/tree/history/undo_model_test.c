/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: whatever happens to the tree and its history, each revision and each second
 * shows what the tree had then, or says what it has lost. SEEDS=first-last runs others. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include <xxhash.h>

#include "base/mem.h"
#include "fs/tree/capacity.h"
#include "fs/tree/history/history_piece.h"
#include "fs/tree/undo/versioned_files.h"
#include "fs/tree/undo/whole_search.h"
#include "tests/lib/models/treegen.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_gc.h"

constexpr uint64_t SECOND_NS = 1000000000;
enum { KIB = 1 << 10, MIB = 1 << 20, BLOCK = LIMIT_BLOCK_BYTES };
enum { STEPS = 400, CHECKS = 3 };

/* The tree after a step: a line for each path. */
struct moment {
	uint64_t revision;
	int64_t time_s; /* of the step */
	struct buffer lines;
};

struct run {
	struct tree_fixture k;
	struct treegen dice;
	uint64_t seed;
	uint64_t time_ns;
	uint32_t user_count;
	bool is_roomy;	   /* nothing is evicted, thinned out or forgotten */
	uint64_t last_ino; /* it may be written after its deletion */
	struct moment moments[STEPS];
	size_t count;
	struct buffer story;
};

static uint64_t checked_count, whole_count;

static uint64_t roll(struct run *u, uint64_t below)
{
	return treegen_random(&u->dice, below);
}

#define EXPECT(u, condition, ...)                                              \
	do {                                                                   \
		if (!(condition)) {                                            \
			(void)fputs(buffer_text(&(u)->story), stderr);         \
			(void)fprintf(stderr, __VA_ARGS__);                    \
			fail_msg("seed %" PRIu64 ": %s", (u)->seed,            \
				 #condition);                                  \
		}                                                              \
	} while (0)

/* --- Pictures ------------------------------------------------------------- */

/* The hash does not depend on which zeros are holes. */
static uint64_t hash_content(struct kv_reader *r, const struct fs_attr *a)
{
	static const uint8_t zeros[BLOCK];
	struct buffer data = {};
	uint64_t hash = 0;

	for (uint64_t pos = 0; fs_seek(r, a->ino, FS_SEEK_DATA, &pos) != -ENXIO;
	     pos += BLOCK) {
		buffer_reset(&data);
		assert_int_equal(fs_read(r, a->ino, pos, BLOCK, &data, nullptr),
				 0);
		if (memcmp(data.data, zeros, data.size) != 0) {
			hash += XXH3_64bits_withSeed(data.data, data.size, pos);
		}
	}
	buffer_deinit(&data);
	return hash;
}

static void describe(struct kv_reader *r, const char *path, uint64_t ino,
		     struct buffer *line)
{
	struct buffer data = {};
	struct fs_attr a;
	int rc = fs_getxattr(r, ino, bytes_of_text("user.a"), &data);

	assert_true(rc == 0 || rc == -ENODATA);
	assert_int_equal(fs_getattr(r, ino, &a), 0);
	if (S_ISLNK(a.mode)) {
		assert_int_equal(fs_readlink(r, ino, &data), 0);
	}
	buffer_printf(line,
		      "\n%s %" PRIu64 " %o %u %u %" PRIu64 " %" PRId64
		      " %" PRIx64 " %" PRIx64 "\n",
		      path, ino, a.mode, a.uid, a.nlink, a.size, a.ctime_ns,
		      XXH3_64bits(data.data, data.size),
		      S_ISREG(a.mode) ? hash_content(r, &a) : 0);
	buffer_deinit(&data);
}

struct picture {
	struct kv_reader *r;
	const char *dir;
	struct buffer *lines;
};

static bool add_entry(void *context, const struct fs_dirent *entry)
{
	const struct picture *p = context;
	char *path =
		mem_printf("%s/%.*s", strcmp(p->dir, "/") == 0 ? "" : p->dir,
			   (int)entry->name.size,
			   (const char *)entry->name.data);
	uint64_t end;

	describe(p->r, path, entry->ino, p->lines);
	if (S_ISDIR(entry->type)) {
		assert_int_equal(fs_dir_end(p->r, entry->ino, &end), 0);
		assert_int_equal(
			fs_readdir(p->r, entry->ino, 0, end, add_entry,
				   &(struct picture){p->r, path, p->lines}),
			0);
	}
	mem_free(path);
	return true;
}

static void picture(struct kv_reader *r, struct buffer *lines)
{
	add_entry(&(struct picture){r, "", lines},
		  &(struct fs_dirent){.name = bytes_of("", 0),
				      .ino = FS_ROOT,
				      .type = S_IFDIR});
}

struct line {
	struct bytes text;
	char path[256];
	uint64_t ino;
	uint64_t mode;
};

static bool next_line(const struct buffer *lines, size_t *pos, struct line *l)
{
	const char *start = (const char *)lines->data + *pos;
	size_t size;
	char *rest;

	if (*pos == lines->size) {
		return false;
	}
	l->text =
		bytes_of(start, (size_t)(strchr(start + 1, '\n') + 1 - start));
	size = strcspn(start + 1, " ");
	(void)snprintf(l->path, sizeof l->path, "%.*s", (int)size, start + 1);
	l->ino = strtoull(start + 1 + size, &rest, 10);
	l->mode = strtoull(rest, nullptr, 8);
	*pos += l->text.size;
	return true;
}

static bool has(const struct buffer *lines, struct bytes text)
{
	return memmem(lines->data, lines->size, text.data, text.size) !=
	       nullptr;
}

/* --- Checking ------------------------------------------------------------- */

static struct fs_version version_in(const struct fs_revision_reader *old,
				    const char *path)
{
	struct fs_version v;

	assert_int_equal(fs_version_in(old, path, &v), 0);
	return v;
}

/* Does the nearest directory above the path that can be listed say that it lacks names? */
static bool is_missed(struct fs_revision_reader *old, struct line l)
{
	bool is_incomplete = false;
	struct fs_attr dir;

	do {
		*strrchr(l.path, '/') = '\0';
	} while (fs_resolve(&old->reader, l.path[0] != '\0' ? l.path : "/",
			    &dir) != 0);
	assert_int_equal(
		fs_revision_is_incomplete(old, dir.ino, &is_incomplete), 0);
	return is_incomplete;
}

static bool is_whole(const struct fs_revision_reader *old)
{
	struct fs_whole_search s = {.path = "/"};
	int rc;

	fs_whole_search_begin(&s, old, FS_SEARCH_BACK, old->revision);
	while ((rc = fs_whole_search_step(&s)) == -EAGAIN) {
	}
	fs_whole_search_deinit(&s);
	assert_true(rc == 0 || rc == -ENODATA);
	return rc == 0;
}

/* Return whether the revision is whole. */
static bool check_tree(struct run *u, struct fs_revision_reader *old,
		       const struct moment *then)
{
	struct fs_revision_reader fresh = *old;
	bool is_complete = true;
	struct buffer now = {};
	struct line l;

	picture(&old->reader, &now);
	for (size_t pos = 0; next_line(&now, &pos, &l);) {
		bool is_lost =
			version_in(&fresh, l.path).state == FS_VERSION_LOST;

		EXPECT(u, is_lost || has(&then->lines, l.text),
		       "revision %" PRIu64 " has%.*sand not%s", old->revision,
		       (int)l.text.size, l.text.data, then->lines.data);
	}
	for (size_t pos = 0; next_line(&then->lines, &pos, &l);) {
		struct fs_version v = version_in(&fresh, l.path);
		struct fs_attr shown;

		if (!has(&now, l.text)) {
			is_complete = false;
			EXPECT(u,
			       v.state == FS_VERSION_LOST &&
				       (fs_resolve(&old->reader, l.path,
						   &shown) == 0 ||
					is_missed(old, l)),
			       "revision %" PRIu64 " silently lacks %s\n",
			       old->revision, l.path);
		}
	}
	EXPECT(u, is_complete || !is_whole(&fresh),
	       "revision %" PRIu64 " counts as whole\n", old->revision);
	buffer_deinit(&now);
	return is_whole(&fresh);
}

/* A path must not change before `until`, as far as the history can tell. */
static void check_until(struct run *u, const struct fs_revision_reader *old,
			size_t i, const char *path)
{
	struct fs_version v = version_in(old, path);

	for (size_t j = i; v.state != FS_VERSION_LOST && j < u->count &&
			   u->moments[j].revision <= v.until;
	     j++) {
		struct fs_version later;

		assert_int_equal(fs_version_at(old->present, path,
					       u->moments[j].revision, &later),
				 0);
		EXPECT(u,
		       later.state == FS_VERSION_LOST ||
			       (later.attr.ino == v.attr.ino &&
				later.attr.ctime_ns == v.attr.ctime_ns),
		       "%s of revision %" PRIu64 " does not last until %" PRIu64
		       "\n",
		       path, old->revision, u->moments[j].revision);
	}
}

static const char *any_path(struct run *u, char path[16])
{
	static const char *const dirs[] = {"",	 "",   "",    "/x",
					   "/x", "/y", "/x/y"};
	static const char *const names[] = {"a", "a", "a", "b",
					    "b", "c", "x", "y"};

	(void)snprintf(path, 16, "%s/%s", dirs[roll(u, COUNT_OF(dirs))],
		       names[roll(u, COUNT_OF(names))]);
	return path;
}

/* The second after moment i must select it. */
static void check_date(struct run *u, size_t i)
{
	struct kv_reader *r = fixture_reader(&u->k);
	struct fs_dated_revision found;
	struct fs_revision_reader old;
	int rc = fs_revision_at(r, u->moments[i].time_s + 1, INT32_MAX, &found);

	if (rc == -ERANGE) {
		return;
	}
	assert_int_equal(rc, 0);
	if (found.revision == u->moments[i].revision && !found.is_overtaken &&
	    u->moments[i + 1].revision > found.revision) {
		return; /* it is checked by its number */
	}
	assert_int_equal(
		found.is_overtaken
			? fs_revision_reader_init_early(&old, r,
							found.revision + 1)
			: fs_revision_reader_init(&old, r, found.revision),
		0);
	(void)check_tree(u, &old, &u->moments[i]);
}

static void check_history(struct run *u)
{
	char path[16];

	assert_sound(&u->k);
	for (size_t i = 0; i + 1 < u->count; i++) {
		const struct moment *m = &u->moments[i];
		struct fs_revision_reader old;

		if (m[1].time_s > m->time_s) {
			check_date(u, i);
		}
		if (m[1].revision > m->revision &&
		    fs_revision_reader_init(&old, fixture_reader(&u->k),
					    m->revision) != -ERANGE) {
			bool is_kept;

			check_until(u, &old, i, any_path(u, path));
			is_kept = check_tree(u, &old, m);
			checked_count += u->is_roomy;
			whole_count += u->is_roomy && is_kept;
		}
	}
}

/* --- Changing ------------------------------------------------------------- */

static void apply(struct run *u, const struct fs_op *op)
{
	int error;

	u->k.time_ns = u->time_ns;
	u->k.clock_ns =
		AGE_CLOCK_START_NS + u->time_ns % (1000000000 * SECOND_NS);
	error = fixture_apply(&u->k, op);
	if (error == 0 && op->kind != FS_OP_LIMITS) {
		struct fs_revisions revisions;

		assert_int_equal(
			fs_revisions(fixture_reader(&u->k), &revisions), 0);
		buffer_printf(
			&u->story,
			"%" PRIu64 " at %" PRIu64 ": kind %d flags %x %" PRIu64
			"/%.*s to %" PRIu64 "/%.*s, ino %" PRIu64 " at %" PRIu64
			" data %zu size %" PRIu64 "\n",
			revisions.present - 1, u->time_ns / SECOND_NS % 86400,
			op->kind, op->flags, op->dir, (int)op->name.size,
			op->name.data, op->new_dir, (int)op->new_name.size,
			op->new_name.data, u->k.result.attr.ino, op->offset,
			op->data.size, op->size);
	}
}

/* Return a position near one at which the way to store a file changes. */
static uint64_t any_position(struct run *u)
{
	static const uint64_t marks[] = {0,	0,	    4ULL * KIB,
					 BLOCK, BLOCK,	    3ULL * BLOCK,
					 MIB,	8ULL * MIB, 16ULL * MIB};
	uint64_t mark = marks[roll(u, COUNT_OF(marks))];

	return mark - MIN(mark, roll(u, 3) * 3000) + roll(u, 3) * 2000;
}

static struct bytes any_data(struct run *u)
{
	static const size_t sizes[] = {1,    10,   100,	  3000,
				       5000, 5000, 40000, 70000};
	static uint8_t data[70000];
	size_t size = sizes[roll(u, COUNT_OF(sizes))];

	memset(data, (int)(1 + roll(u, 255)), size);
	return bytes_of(data, size);
}

/* Fill in the directory and the name of a path, and return its inode or 0. */
static uint64_t place(struct run *u, char path[16], uint64_t *dir,
		      struct bytes *name)
{
	struct fs_attr attr = {}, parent = {.ino = FS_ROOT};
	char *slash = strrchr(any_path(u, path), '/');

	(void)!fs_resolve(fixture_reader(&u->k), path, &attr);
	*slash = '\0';
	if (slash > path &&
	    fs_resolve(fixture_reader(&u->k), path, &parent) != 0) {
		parent.ino = FS_ROOT;
	}
	*dir = parent.ino;
	*name = bytes_of_text(slash + 1);
	return attr.ino;
}

static struct fs_op any_change_of_content(struct run *u, uint64_t ino)
{
	struct fs_op op = {.kind = FS_OP_WRITE,
			   .ino = ino,
			   .flags = roll(u, 2) == 0 ? FS_UNCLOSED : 0};
	uint64_t kind = roll(u, 12);

	if (kind < 8) {
		op.flags |= kind < 2 ? FS_APPEND : kind < 4 ? FS_TRUNCATE : 0;
		op.offset = kind < 3 ? 0 : any_position(u);
		op.data = any_data(u);
	} else if (kind < 10) {
		op.kind = FS_OP_SETATTR;
		op.valid = FS_SET_SIZE;
		op.size = any_position(u);
	} else {
		op.kind = kind == 10 ? FS_OP_PUNCH : FS_OP_ZERO;
		op.offset = any_position(u);
		op.length = 1 + any_position(u);
	}
	return op;
}

static void change_something(struct run *u)
{
	static const enum fs_op_kind kinds[] = {
		FS_OP_SET,    FS_OP_SET,    FS_OP_SET,	   FS_OP_CREATE,
		FS_OP_MKDIR,  FS_OP_MKDIR,  FS_OP_SYMLINK, FS_OP_LINK,
		FS_OP_UNLINK, FS_OP_UNLINK, FS_OP_RMDIR,   FS_OP_RENAME,
		FS_OP_RENAME, FS_OP_RENAME, FS_OP_SETATTR, FS_OP_SETXATTR};
	struct fs_op op = {.kind = kinds[roll(u, COUNT_OF(kinds))],
			   .mode = (uint32_t)roll(u, 01000),
			   .uid = (uint32_t)roll(u, u->user_count)};
	char path[16], new_path[16];
	uint64_t ino = place(u, path, &op.dir, &op.name);

	if (roll(u, 5) < 2) {
		u->last_ino = ino != 0 && roll(u, 2) == 0 ? ino : u->last_ino;
		op = any_change_of_content(u, u->last_ino);
	} else if (op.kind == FS_OP_MKDIR) {
		op.name = bytes_of_text(roll(u, 2) == 0 ? "x" : "y");
	} else if (op.kind == FS_OP_SET || op.kind == FS_OP_SYMLINK) {
		op.data = any_data(u);
	} else if (op.kind == FS_OP_RENAME) {
		(void)place(u, new_path, &op.new_dir, &op.new_name);
		op.flags = roll(u, 5) == 0 ? FS_EXCHANGE : 0;
	} else if (op.kind == FS_OP_LINK) {
		op.ino = u->last_ino;
	} else if (op.kind == FS_OP_SETATTR) {
		op = (struct fs_op){.kind = op.kind,
				    .ino = ino,
				    .valid = FS_SET_MODE | FS_SET_UID,
				    .mode = op.mode,
				    .uid = op.uid};
	} else if (op.kind == FS_OP_SETXATTR) {
		op = (struct fs_op){.kind = op.kind,
				    .ino = ino,
				    .name = bytes_of_text("user.a"),
				    .data = bytes_of(&u->time_ns,
						     sizeof u->time_ns)};
	}
	apply(u, &op);
}

static bool lacks_body(void *context, struct bytes key, struct bytes value)
{
	struct run *u = context;

	EXPECT(u,
	       key.data[2] == KEY_INODE &&
		       value.size == 8 + sizeof(struct version),
	       "%" PRIu64 " is not forgotten\n", get_be64(key.data + 3));
	return true;
}

static void assert_forgotten(struct run *u, uint64_t ino)
{
	for (int i = 0; i < 4; i++) {
		uint8_t prefix[11] = {KEY_HISTORY,
				      i % 2 ? HISTORY_VERSION
					    : HISTORY_MINOR_VERSION,
				      i / 2 ? KEY_INODE : HISTORY_PIECE_PREFIX};
		struct bytes all = bytes_of(prefix, sizeof prefix);

		put_be64(prefix + 3, ino);
		assert_int_equal(kv_scan(fixture_reader(&u->k), all, all,
					 lacks_body, u),
				 0);
	}
}

/* Each file that had the path in a revision must be found. */
static void forget_something(struct run *u)
{
	struct buffer inos = {};
	char path[16];
	struct line l;
	int rc = fs_versioned_files(fixture_reader(&u->k), any_path(u, path),
				    &inos, &(bool){});

	assert_true(rc == 0 || rc == -ENOENT);
	assert_int_equal(
		fs_pathless_versioned_files(fixture_reader(&u->k), &inos), 0);
	buffer_printf(&u->story, "forget %s\n", path);
	for (size_t pos = 0; pos < inos.size;
	     pos += 8 * u->k.result.done_count) {
		struct fs_op op = {.kind = FS_OP_FORGET, .ino_count = 1};

		memcpy(op.inos, inos.data + pos, 8);
		apply(u, &op);
	}
	for (size_t i = 0; i + 1 < u->count; i++) {
		const struct moment *m = &u->moments[i];
		struct fs_revision_reader old;

		if (m[1].revision == m->revision ||
		    fs_revision_reader_init(&old, fixture_reader(&u->k),
					    m->revision) != 0 ||
		    old.floor < old.revision) {
			continue;
		}
		for (size_t pos = 0; next_line(&m->lines, &pos, &l);) {
			if (strcmp(l.path, path) == 0 && !S_ISDIR(l.mode) &&
			    !old.has_gaps) {
				assert_forgotten(u, l.ino);
			}
		}
	}
	buffer_deinit(&inos);
}

static void set_limits(struct run *u)
{
	static const uint64_t bytes[] = {1 << 30, 1 << 30, 3ULL * MIB,
					 600ULL * KIB};
	static const uint64_t versions[] = {100, 100, 6, 3, 1};
	struct fs_capacity wanted = {};
	struct buffer data = {};

	wanted.history[FS_HISTORY_BYTES] =
		bytes[u->is_roomy ? 0 : roll(u, COUNT_OF(bytes))];
	wanted.history[FS_HISTORY_VERSIONS] =
		versions[u->is_roomy ? 0 : roll(u, COUNT_OF(versions))];
	wanted.history[FS_HISTORY_DAYS] = roll(u, 4) == 0 ? 1 : 3650;
	wanted.sets_history[FS_HISTORY_BYTES] =
		wanted.sets_history[FS_HISTORY_VERSIONS] =
			wanted.sets_history[FS_HISTORY_DAYS] = true;
	fs_capacity_encode(&wanted, &data);
	apply(u, &(struct fs_op){.kind = FS_OP_LIMITS,
				 .data = buffer_bytes(&data)});
	buffer_deinit(&data);
}

/* Some runs stay within a few minutes, and others cover days. */
static void pass_time(struct run *u)
{
	static const uint64_t longest_ms[] = {
		300, 300, 1500, 1500, 1500, 20000, 90000, 7200000, 40000000};

	u->time_ns +=
		1 + roll(u, 1000000 * longest_ms[roll(u, 4 + u->seed % 6)]);
}

static void take_step(struct run *u)
{
	struct moment *m = &u->moments[u->count];
	struct fs_revisions revisions;
	uint64_t event = roll(u, 200);

	pass_time(u);
	if (event < 16) {
		u->k.time_ns = u->time_ns;
		tree_gc_run(&u->k,
			    &(struct tree_gc){
				    .now_ns = u->k.clock_ns + 60 * SECOND_NS,
				    .held_ino = roll(u, 2) * u->last_ino});
		buffer_printf(&u->story, "gc\n");
	} else if (event == 16 && !u->is_roomy) {
		forget_something(u);
	} else if (event == 17) {
		fixture_restart(&u->k);
	} else {
		change_something(u);
	}
	assert_int_equal(fs_revisions(fixture_reader(&u->k), &revisions), 0);
	*m = (struct moment){
		revisions.present, (int64_t)(u->time_ns / SECOND_NS), {}};
	picture(fixture_reader(&u->k), &m->lines);
	(void)buffer_text(&m->lines);
	u->count++;
}

static void run_seed(uint64_t seed)
{
	struct run *u = mem_zalloc(sizeof *u);
	uint64_t upgrade_step;

	u->seed = seed;
	u->time_ns = 20000ULL * 86400 * SECOND_NS;
	treegen_init(&u->dice, XXH3_64bits(&seed, sizeof seed), 0);
	fixture_open(&u->k);
	u->k.trial_work_max = seed == 1 ? u->k.trial_work_max : 0;
	u->k.level = FS_LEVEL_EMPTYING;
	u->user_count = roll(u, 3) == 0 ? 3 : 1;
	u->is_roomy = seed % 5 == 0;
	upgrade_step = !u->is_roomy && roll(u, 3) == 0 ? STEPS / 3 : 0;
	set_limits(u);
	for (uint64_t i = 0; i < STEPS; i++) {
		u->k.level =
			i < upgrade_step ? FS_LEVEL_EMPTYING : FS_LEVEL_UNDO;
		take_step(u);
		if ((i + 1) % (STEPS / CHECKS) == 0) {
			check_history(u);
		}
	}
	for (size_t i = 0; i < u->count; i++) {
		buffer_deinit(&u->moments[i].lines);
	}
	fixture_close(&u->k);
	treegen_deinit(&u->dice);
	buffer_deinit(&u->story);
	mem_free(u);
}

TEST(each_revision_is_right_or_says_what_it_has_lost)
{
	const char *range =
		getenv("SEEDS") != nullptr ? getenv("SEEDS") : "1-30";
	char *dash;
	uint64_t first = strtoull(range, &dash, 10);
	uint64_t last = *dash == '-' ? strtoull(dash + 1, nullptr, 10) : first;

	for (uint64_t seed = first; seed <= last; seed++) {
		run_seed(seed);
	}
	print_message("%" PRIu64 " of %" PRIu64
		      " revisions of roomy histories are whole\n",
		      whole_count, checked_count);
	assert_true(first == last || whole_count > checked_count / 10 * 8);
}
