/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/database_state.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "fs/server/copy/files_in_use.h"

enum part { PART_DATABASE, PART_WAL, PART_JOURNAL, PARTS };

/* See "Database File Format" in SQLite's manual. The fourth byte of a WAL varies. */
static const struct {
	const char *suffix;
	const char *magic;
} parts[PARTS] = {
	[PART_DATABASE] = {"", "SQLite format 3"},
	[PART_WAL] = {"-wal", "\x37\x7f\x06"},
	[PART_JOURNAL] = {"-journal", "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7"},
};

struct survey {
	const struct database_scope *scope;
	unsigned state;
	bool has_magic;
	int rc; /* the first failure of the store */
};

/* Any other error means that the path names no file. */
static bool succeeds(struct survey *s, int rc)
{
	if (s->rc == 0 && (rc == -EIO || rc == -EUCLEAN)) {
		s->rc = rc;
	}
	return rc == 0;
}

/* Would SQLite use the file? An encrypted database has no magic, but its WAL has. */
static bool is_used(struct survey *s, enum part part, struct kv_reader *r,
		    const struct fs_attr *file)
{
	struct bytes magic = bytes_of_text(parts[part].magic);
	CLEANUP(buffer_deinit) struct buffer head = {};
	bool has_magic;

	if (!S_ISREG(file->mode)) {
		return false;
	}
	has_magic = succeeds(s, fs_read(r, file->ino, 0, magic.size, &head,
					nullptr)) &&
		    bytes_equal(buffer_bytes(&head), magic);
	s->has_magic |= has_magic;
	return has_magic || part == PART_DATABASE;
}

/* After an apply or a restore, another inode may have the same content. */
static bool is_unchanged(struct survey *s, const struct fs_attr *then,
			 const struct fs_attr *now)
{
	CLEANUP(buffer_deinit) struct buffer x = {}, y = {};

	if (then->ino == now->ino && then->version == now->version) {
		return true;
	}
	if (then->size != now->size || now->size > LIMIT_HISTORY_SMALL_BYTES) {
		return false;
	}
	return succeeds(s, fs_read(s->scope->old, then->ino, 0, then->size, &x,
				   nullptr)) &&
	       succeeds(s, fs_read(s->scope->present, now->ino, 0, now->size,
				   &y, nullptr)) &&
	       bytes_equal(buffer_bytes(&x), buffer_bytes(&y));
}

static bool is_within(const char *path, const char *top)
{
	size_t size = strlen(top);

	return strncmp(path, top, size) == 0 &&
	       (path[size] == '/' || path[size] == '\0');
}

static bool is_covered(const struct database_scope *scope, const char *path)
{
	const char *all = (const char *)scope->excepted.data;

	for (size_t pos = 0; pos < scope->excepted.size;
	     pos += strlen(all + pos) + 1) {
		if (is_within(path, all + pos)) {
			return false;
		}
	}
	return is_within(path, scope->path);
}

/* A name that has outlived its versions counts as absent then. That happens to the WAL
 * of a database that is opened often and seldom changed, which must stay restorable. */
static void examine(struct survey *s, enum part part, const char *path)
{
	const struct database_scope *scope = s->scope;
	struct fs_version then;
	struct fs_attr now;
	bool was_used, is_used_now, is_lost;

	if (!succeeds(s, scope->find_old(scope->context, path, &then))) {
		return;
	}
	is_lost = then.state == FS_VERSION_LOST && !then.may_be_absent;
	was_used = then.state == FS_VERSION_KEPT
			   ? is_used(s, part, scope->old, &then.attr)
			   : then.has_lost_only_inode;
	is_used_now = succeeds(s, fs_resolve(scope->present, path, &now)) &&
		      is_used(s, part, scope->present, &now);
	if (was_used != is_used_now ||
	    (was_used && (is_lost || !is_unchanged(s, &then.attr, &now)))) {
		s->state |= is_covered(scope, path) && !is_lost
				    ? DATABASE_STATE_RESTORED
				    : DATABASE_STATE_LEFT;
	}
}

/* Programs that have the database open would go on with its WAL and shared memory. */
static void examine_users(struct survey *s, const char *path, int size)
{
	CLEANUP(mem_release) char *memory = mem_printf("%.*s-shm", size, path);
	CLEANUP(mem_release) char *wal = mem_printf("%.*s-wal", size, path);
	struct kv_reader *r = s->scope->present;
	bool is_open = false;
	struct fs_attr now;

	if (!(is_covered(s->scope, memory) && is_covered(s->scope, wal)) &&
	    succeeds(s, fs_resolve(r, memory, &now)) &&
	    succeeds(s,
		     files_in_use_is_database_memory(r, now.ino, &is_open)) &&
	    is_open) {
		s->state |= DATABASE_STATE_LEFT;
	}
}

/* Examine the database of which the path is the part with this suffix, if it has that. */
static void examine_all(struct survey *s, const char *suffix, const char *path)
{
	int size = (int)strlen(path) - (int)strlen(suffix);

	if (size <= 0 || strcmp(path + size, suffix) != 0) {
		return;
	}
	for (enum part part = 0; part < PARTS; part++) {
		char *other =
			mem_printf("%.*s%s", size, path, parts[part].suffix);

		examine(s, part, other);
		mem_free(other);
	}
	if (s->state & DATABASE_STATE_RESTORED) {
		examine_users(s, path, size);
	}
}

/* A database may itself have a name such as "travel-journal", so each part is tried. */
int database_state_after(const struct database_scope *scope, const char *path,
			 unsigned *state)
{
	*state = 0;
	for (enum part part = PART_DATABASE; part <= PARTS; part++) {
		struct survey s = {.scope = scope};

		examine_all(&s, part < PARTS ? parts[part].suffix : "-shm",
			    path);
		if (s.rc != 0) {
			return s.rc;
		}
		*state |= s.has_magic ? s.state : 0;
	}
	return 0;
}
