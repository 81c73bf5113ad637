/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/uses.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uthash.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/descriptors.h"
#include "base/os/proc.h"
#include "fs/volumes/listing.h"

enum { BOOT_ID_BYTES = 36, RECORD_BYTES = 96 };

struct use {
	char key[NAME_MAX + 1]; /* NAME@ID */
	unsigned long count;
	struct volume_use registered;
	UT_hash_handle hh;
};

struct uses {
	int directory;
	char boot_id[BOOT_ID_BYTES + 1];
	pthread_mutex_t lock; /* of the table and the records */
	struct use *table;
};

static struct use *find(const struct uses *u, const char *key)
{
	struct use *use;

	HASH_FIND_STR(u->table, key, use);
	return use;
}

static struct use *add(struct uses *u, const char *key)
{
	struct use *use = mem_zalloc(sizeof *use);

	snprintf(use->key, sizeof use->key, "%s", key);
	use->registered.handle = -1;
	HASH_ADD_STR(u->table, key, use);
	return use;
}

static void key_of(const struct volume_request *request, char key[NAME_MAX + 1])
{
	snprintf(key, NAME_MAX + 1, "%s@%s", request->name, request->id);
}

/* False: the key does not begin with a valid name. */
static bool name_of(const char *key, char name[NAME_MAX + 1])
{
	snprintf(name, NAME_MAX + 1, "%.*s", (int)strcspn(key, "@"), key);
	return volume_name_is_valid(name);
}

/* --- Records -------------------------------------------------------------- */

static int read_text(int directory, const char *name, char *text, size_t size)
{
	int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
	ssize_t got = fd < 0 ? -1 : read(fd, text, size - 1);
	int rc = got < 0 ? -errno : 0;

	descriptors_close_one(&fd);
	text[got < 0 ? 0 : got] = '\0';
	return rc;
}

static int load(struct uses *u, const char *key)
{
	char name[NAME_MAX + 1];
	char text[RECORD_BYTES];
	int rc = read_text(u->directory, key, text, sizeof text);
	unsigned long count = 0;
	char *rest = text;

	if (rc == 0 && name_of(key, name) &&
	    strncmp(text, u->boot_id, BOOT_ID_BYTES) == 0) {
		count = strtoul(text + BOOT_ID_BYTES, &rest, 10);
	}
	if (count > 0) {
		struct use *use = add(u, key);

		use->count = count;
		use->registered.inode = strtoull(rest, nullptr, 10);
	} else if (rc == 0) {
		(void)unlinkat(u->directory, key, 0);
	}
	return rc;
}

/* All records have one size, so a single write replaces one. */
static int save(const struct uses *u, const char *key, unsigned long count,
		uintmax_t inode)
{
	int fd;
	int rc;

	if (count == 0) {
		return unlinkat(u->directory, key, 0) == 0 ? 0 : -errno;
	}
	fd = openat(u->directory, key, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0) {
		return -errno;
	}
	rc = dprintf(fd, "%s %20lu %20ju\n", u->boot_id, count, inode) < 0
		     ? -errno
		     : 0;
	close(fd);
	return rc;
}

struct uses *uses_open(int directory)
{
	struct uses *u = mem_zalloc(sizeof *u);
	CLEANUP(listing_deinit) struct listing records = {};
	int rc = proc_sysctl("kernel/random/boot_id", u->boot_id,
			     sizeof u->boot_id)
			 ? 0
			 : -errno;

	u->directory = directory;
	pthread_mutex_init(&u->lock, nullptr);
	if (rc == 0) {
		rc = listing_read(&records, directory, LISTING_ALL);
	}
	for (size_t i = 0; i < records.count && rc == 0; i++) {
		rc = load(u, records.names[i]);
	}
	errno = -rc;
	return rc == 0 ? u : nullptr;
}

/* --- Mount and Unmount ---------------------------------------------------- */

static void swap(struct volume_use *a, struct volume_use *b)
{
	struct volume_use kept = *a;

	*a = *b;
	*b = kept;
}

static bool is_of_volume(const struct use *use, ino_t inode)
{
	return use->registered.inode == 0 || use->registered.inode == inode;
}

/* Podman has one ID for all uses, so the key may be left from an earlier volume. */
int uses_begin(struct uses *u, const struct volume_request *request,
	       struct volume_use *registered)
{
	char key[NAME_MAX + 1];
	unsigned long count = 1;
	struct use *use;
	int rc;

	key_of(request, key);
	pthread_mutex_lock(&u->lock);
	use = find(u, key);
	if (use != nullptr && is_of_volume(use, registered->inode)) {
		count += use->count;
	}
	rc = save(u, key, count, registered->inode);
	if (rc == 0) {
		use = use == nullptr ? add(u, key) : use;
		use->count = count;
		if (registered->handle >= 0 || use->count == 1) {
			swap(&use->registered, registered);
		}
	}
	pthread_mutex_unlock(&u->lock);
	volume_end_use(registered);
	return rc;
}

/* The lock is held. After the last Mount, the caller gets the registered file. */
static void count_down(struct uses *u, struct use *use, unsigned long mounts,
		       struct volume_use *ended)
{
	int rc;

	use->count -= mounts;
	rc = save(u, use->key, use->count, use->registered.inode);
	if (rc != 0) {
		log_error("cannot record the end of the use %s: %s", use->key,
			  strerror(-rc));
	}
	if (use->count == 0) {
		*ended = use->registered;
		HASH_DEL(u->table, use);
		mem_free(use);
	}
}

void uses_end(struct uses *u, const struct volume_request *request)
{
	struct volume_use ended = {.handle = -1};
	char key[NAME_MAX + 1];
	struct use *use;

	key_of(request, key);
	pthread_mutex_lock(&u->lock);
	use = find(u, key);
	if (use != nullptr) {
		count_down(u, use, 1, &ended);
	}
	pthread_mutex_unlock(&u->lock);
	volume_end_use(&ended);
}

bool uses_include(struct uses *u, const char *name)
{
	size_t size = strlen(name);
	const struct use *use;

	pthread_mutex_lock(&u->lock);
	for (use = u->table; use != nullptr; use = use->hh.next) {
		if (strncmp(use->key, name, size) == 0 &&
		    use->key[size] == '@') {
			break;
		}
	}
	pthread_mutex_unlock(&u->lock);
	return use != nullptr;
}

/* --- Lost files and lost volumes ------------------------------------------ */

static struct use *copy_table(struct uses *u, size_t *count)
{
	struct use *copies = nullptr;
	size_t capacity = 0;

	*count = 0;
	pthread_mutex_lock(&u->lock);
	for (const struct use *use = u->table; use != nullptr;
	     use = use->hh.next) {
		copies =
			mem_grow(copies, &capacity, *count + 1, sizeof *copies);
		copies[(*count)++] = *use;
	}
	pthread_mutex_unlock(&u->lock);
	return copies;
}

/* A Mount or an Unmount since the copy was made has the last word. */
static struct use *find_unchanged(const struct uses *u, const struct use *copy)
{
	struct use *use = find(u, copy->key);

	return use != nullptr &&
			       use->registered.inode ==
				       copy->registered.inode &&
			       strcmp(use->registered.file,
				      copy->registered.file) == 0
		       ? use
		       : nullptr;
}

static void replace(struct uses *u, const struct use *copy,
		    struct volume_use *registered)
{
	struct use *use;

	pthread_mutex_lock(&u->lock);
	use = find_unchanged(u, copy);
	if (use != nullptr) {
		swap(&use->registered, registered);
	}
	pthread_mutex_unlock(&u->lock);
}

static void end_without_volume(struct uses *u, const struct use *copy,
			       const char *name, const char *fate)
{
	struct volume_use ended = {.handle = -1};
	struct use *use;

	pthread_mutex_lock(&u->lock);
	use = find_unchanged(u, copy);
	if (use != nullptr) {
		count_down(u, use, use->count, &ended);
		log_error(
			"the volume %s %s, but a container on this machine "
			"may still have the old one; stop that container, and "
			"see Removal in raftfs-volumes(8)",
			name, fate);
	}
	pthread_mutex_unlock(&u->lock);
	volume_drop_use(&ended);
}

/* Look first: a registration for a missing volume would be removed at once, and that
 * event would cause the next attempt. */
static int restore(struct uses *u, const struct layout *l,
		   const struct use *copy, bool has_file)
{
	struct volume_use registered = {.handle = -1};
	char name[NAME_MAX + 1];
	struct stat st = {};
	int rc;

	CHECK(name_of(copy->key, name));
	rc = volume_find(l, name, &st);
	if (rc == 0 && !has_file && is_of_volume(copy, st.st_ino)) {
		rc = volume_use(l, name, &registered);
		st.st_ino = registered.inode;
	}
	if (rc == -ENOENT || rc == -ENOTDIR) {
		end_without_volume(u, copy, name, "is gone");
	} else if (rc == 0 && !is_of_volume(copy, st.st_ino)) {
		end_without_volume(u, copy, name, "was removed and made anew");
	} else if (rc == 0 && !has_file) {
		replace(u, copy, &registered);
	}
	volume_end_use(&registered);
	return rc == -ENOENT || rc == -ENOTDIR || rc == -EXDEV ? 0 : rc;
}

/* The table is copied before the listing is read, so a file that the listing lacks is
 * not just too new. An Unmount changes the table before it removes the file. */
int uses_restore(struct uses *u, const struct layout *l)
{
	CLEANUP(listing_deinit) struct listing files = {};
	size_t count;
	struct use *copies = copy_table(u, &count);
	int rc = count == 0 ? 0 : listing_read(&files, l->uses, LISTING_ALL);

	for (size_t i = 0; i < count && rc == 0; i++) {
		bool has_file = listing_has(&files, copies[i].registered.file);

		pthread_mutex_lock(&u->lock);
		has_file = has_file || find_unchanged(u, &copies[i]) == nullptr;
		pthread_mutex_unlock(&u->lock);
		rc = restore(u, l, &copies[i], has_file);
	}
	mem_free(copies);
	return rc;
}
