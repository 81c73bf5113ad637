/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/inotify/mount_search.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>
#include <xxhash.h>

#include "base/clock.h"
#include "base/os/mount_table.h"
#include "base/os/proc.h"

enum {
	/* A complete search serves for this many times as long as it took. */
	CACHE_FACTOR = 20,
	CACHE_MS_MAX = 1000,
	CALLERS_MAX = 256, /* different tables */
};

struct known_table {
	uint64_t key;	 /* table_key() */
	pid_t pid;	 /* of a process that has it */
	bool is_suspect; /* it has a mount inside the tree, or may get one */
};

struct search {
	const char *device;
	const char *name;
	struct buffer *tables; /* struct known_table: those that were read */
};

struct mount_row {
	int id, parent;
	bool is_tree, is_at_root;
	bool root_has_name, place_has_name;
};

static bool has_name(const char *path, const char *name)
{
	size_t size = strlen(name);

	for (; (path = strchr(path, '/')) != nullptr; path++) {
		if (strncmp(path + 1, name, size) == 0 &&
		    (path[1 + size] == '/' || path[1 + size] == '\0')) {
			return true;
		}
	}
	return false;
}

static const struct mount_row *parent_of(const struct mount_row *rows,
					 size_t count,
					 const struct mount_row *row)
{
	for (size_t i = 0; i < count; i++) {
		if (rows[i].id == row->parent) {
			return &rows[i];
		}
	}
	return nullptr;
}

/* A process in a chroot does not see the mount that has its root. */
static bool search_rows(const struct mount_row *rows, size_t count,
			bool *is_suspect)
{
	for (const struct mount_row *row = rows; row < rows + count; row++) {
		const struct mount_row *parent = parent_of(rows, count, row);

		if (parent != nullptr ? parent->is_tree : !row->is_at_root) {
			*is_suspect = true;
			if (row->place_has_name ||
			    (parent != nullptr && parent->root_has_name)) {
				return true;
			}
		}
	}
	return false;
}

static bool search_table(const struct search *s, struct mount_table *table,
			 bool *is_suspect)
{
	CLEANUP(buffer_deinit) struct buffer rows = {};
	struct mount_table_line line;

	while (mount_table_next(table, &line)) {
		struct mount_row row = {line.mount.id,
					line.parent,
					strcmp(line.mount.device, s->device) ==
						0,
					strcmp(line.place, "/") == 0,
					has_name(line.root, s->name),
					has_name(line.place, s->name)};

		buffer_append(&rows, &row, sizeof row);
	}
	return rows.size > 0 &&
	       search_rows((const void *)rows.data,
			   rows.size / sizeof(struct mount_row), is_suspect);
}

/* Processes with the same namespace and the same root have the same table.
 * Reading these links sends no request to any filesystem. 0: the links cannot
 * be read. */
static uint64_t table_key(pid_t pid)
{
	static const char *const links[] = {"ns/mnt", "root"};
	uint64_t key = 0;

	for (size_t i = 0; i < COUNT_OF(links); i++) {
		char target[PATH_MAX];

		if (!proc_read_link(pid, links[i], target, sizeof target)) {
			return 0;
		}
		key = XXH3_64bits_withSeed(target, strlen(target), key);
	}
	return key;
}

static struct known_table *table_at(const struct buffer *tables, size_t i)
{
	return i < tables->size / sizeof(struct known_table)
		       ? (struct known_table *)(void *)tables->data + i
		       : nullptr;
}

static struct known_table *find_table(const struct buffer *tables, uint64_t key)
{
	struct known_table *t;

	for (size_t i = 0; key != 0 && (t = table_at(tables, i)) != nullptr;
	     i++) {
		if (t->key == key) {
			return t;
		}
	}
	return nullptr;
}

/* Return 0 or an errno. */
static int read_table(const struct search *s, struct known_table *t,
		      bool *found)
{
	struct mount_table table;
	int error = mount_table_open(&table, t->pid);

	if (error == 0) {
		*found = search_table(s, &table, &t->is_suspect);
		mount_table_close(&table);
	}
	return error;
}

/* A process that has exited has no table. */
static bool search_process(const struct search *s, pid_t pid)
{
	struct known_table t = {table_key(pid), pid, false};
	bool found = false;
	int error;

	if (find_table(s->tables, t.key) != nullptr) {
		return false;
	}
	error = read_table(s, &t, &found);
	if (error != 0) {
		return error != ENOENT && error != ESRCH && error != EINVAL;
	}
	buffer_append(s->tables, &t, sizeof t);
	return found;
}

static bool search_all(const struct search *s)
{
	struct proc_list processes;
	bool found = !proc_list_processes(&processes);

	buffer_reset(s->tables);
	while (!found && proc_list_next(&processes)) {
		found = search_process(s, processes.number);
	}
	proc_list_close(&processes);
	return found;
}

bool mount_search_name(const char *device, const char *name)
{
	CLEANUP(buffer_deinit) struct buffer tables = {};

	return search_all(&(struct search){device, name, &tables});
}

/* --- The cache ------------------------------------------------------------ */

void mount_search_cache_init(struct mount_search_cache *c)
{
	*c = (struct mount_search_cache){};
	pthread_mutex_init(&c->lock, nullptr);
}

void mount_search_cache_deinit(struct mount_search_cache *c)
{
	buffer_deinit(&c->tables);
	buffer_deinit(&c->callers);
	pthread_mutex_destroy(&c->lock);
}

/* The key is read now, because mount(8) may have exited before the next search. */
void mount_search_on_lookup(struct mount_search_cache *c, pid_t caller)
{
	struct known_table t = {.pid = caller};

	if (clock_ms() >= c->until_ms) {
		return;
	}
	t.key = table_key(caller);
	pthread_mutex_lock(&c->lock);
	if (c->callers.size >= CALLERS_MAX * sizeof t) {
		c->until_ms = 0;
	} else if (find_table(&c->callers, t.key) == nullptr) {
		buffer_append(&c->callers, &t, sizeof t);
	}
	pthread_mutex_unlock(&c->lock);
}

/* Return whether the cache is valid, and knows the tables of all callers. */
static bool suspect_callers(struct mount_search_cache *c)
{
	const struct known_table *caller;
	bool is_valid;

	pthread_mutex_lock(&c->lock);
	is_valid = clock_ms() < c->until_ms;
	for (size_t i = 0;
	     is_valid && (caller = table_at(&c->callers, i)) != nullptr; i++) {
		struct known_table *t = find_table(&c->tables, caller->key);

		is_valid = t != nullptr;
		if (is_valid) {
			t->is_suspect = true;
		}
	}
	pthread_mutex_unlock(&c->lock);
	return is_valid;
}

/* Return false if a table can no longer be read through its process. */
static bool search_suspects(const struct search *s, bool *found)
{
	struct known_table *t;

	for (size_t i = 0; !*found && (t = table_at(s->tables, i)) != nullptr;
	     i++) {
		if (t->is_suspect && (read_table(s, t, found) != 0 ||
				      table_key(t->pid) != t->key)) {
			return false;
		}
	}
	return true;
}

/* A search that finds a mount has not seen all tables, so it is not cached. */
static bool refill(struct mount_search_cache *c, const struct search *s)
{
	uint64_t began_ms = clock_ms(), ended_ms;
	bool found;

	pthread_mutex_lock(&c->lock);
	buffer_reset(&c->callers);
	c->until_ms = UINT64_MAX;
	pthread_mutex_unlock(&c->lock);
	found = search_all(s);
	ended_ms = clock_ms();
	pthread_mutex_lock(&c->lock);
	c->until_ms =
		found || c->until_ms == 0
			? 0
			: ended_ms + MIN((ended_ms - began_ms) * CACHE_FACTOR,
					 CACHE_MS_MAX);
	pthread_mutex_unlock(&c->lock);
	return found;
}

bool mount_search_cached(struct mount_search_cache *c, const char *device,
			 const char *name)
{
	struct search s = {device, name, &c->tables};
	bool found = false;

	return suspect_callers(c) && search_suspects(&s, &found)
		       ? found
		       : refill(c, &s);
}
