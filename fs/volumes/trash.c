/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/trash.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "fs/volumes/listing.h"
#include "fs/volumes/plugin.h"

struct trash {
	const struct layout_place *place;
	pthread_mutex_t lock;
	pthread_cond_t woken;
	bool is_due;
};

/* Another node may be deleting the same volume. */
static int unless_gone(int rc)
{
	return rc == -ENOENT || rc == -ESTALE ? 0 : rc;
}

/* -ENOTEMPTY: it is a directory with content. */
static int remove_name(int parent, const char *name)
{
	if (unlinkat(parent, name, 0) == 0 ||
	    (errno == EISDIR && unlinkat(parent, name, AT_REMOVEDIR) == 0)) {
		return 0;
	}
	return unless_gone(-errno);
}

static int lift(int parent, const char *name, int top)
{
	char new_name[24];
	struct stat st;

	if (fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
		return unless_gone(-errno);
	}
	snprintf(new_name, sizeof new_name, "%" PRIu64, (uint64_t)st.st_ino);
	return renameat(parent, name, top, new_name) == 0 ? 0
							  : unless_gone(-errno);
}

/* Empty a subdirectory of top. Its own subdirectories move up instead of being
 * entered, because a container decides how deep they are. */
static int flatten(const struct layout *l, int top, const char *name)
{
	int fd = layout_descend(l, top, name);
	struct listing content;
	int rc;

	if (fd < 0) {
		return unless_gone(fd);
	}
	rc = unless_gone(listing_read(&content, fd, LISTING_ALL));
	for (size_t i = 0; i < content.count && rc == 0; i++) {
		rc = remove_name(fd, content.names[i]);
		if (rc == -ENOTEMPTY) {
			rc = lift(fd, content.names[i], top);
		}
	}
	listing_deinit(&content);
	close(fd);
	return rc;
}

static int empty_directory(const struct layout *l, int top)
{
	size_t count;
	int rc;

	do {
		struct listing content;

		rc = unless_gone(listing_read(&content, top, LISTING_ALL));
		count = content.count;
		for (size_t i = 0; i < count && rc == 0; i++) {
			rc = remove_name(top, content.names[i]);
			if (rc == -ENOTEMPTY) {
				rc = flatten(l, top, content.names[i]);
			}
		}
		listing_deinit(&content);
	} while (rc == 0 && count > 0);
	return rc;
}

/* A name with a dot in front is never entered, because that directory may become a
 * volume while it is open (volume.h, VO1). */
static int sweep_name(const struct layout *l, const char *name)
{
	int rc = remove_name(l->trash, name);
	int fd;

	if (rc != -ENOTEMPTY || name[0] == '.') {
		return rc;
	}
	fd = layout_descend(l, l->trash, name);
	if (fd < 0) {
		return unless_gone(fd);
	}
	rc = empty_directory(l, fd);
	close(fd);
	return rc != 0 ? rc : remove_name(l->trash, name);
}

/* What cannot be deleted does not keep the rest. */
static int sweep(const struct layout_place *place)
{
	struct listing trash = {0};
	struct layout l;
	int rc = 0;

	if (layout_open(&l, place) == 0) {
		rc = listing_read(&trash, l.trash, LISTING_ALL);
	}
	for (size_t i = 0; i < trash.count; i++) {
		int failure = sweep_name(&l, trash.names[i]);

		rc = rc != 0 ? rc : failure;
	}
	listing_deinit(&trash);
	layout_close(&l);
	return rc;
}

static void *run(void *context)
{
	struct trash *t = context;
	int last_rc = 0;

	for (;;) {
		int rc;

		pthread_mutex_lock(&t->lock);
		while (!t->is_due) {
			pthread_cond_wait(&t->woken, &t->lock);
		}
		t->is_due = false;
		pthread_mutex_unlock(&t->lock);
		rc = sweep(t->place);
		if (rc != 0 && rc != last_rc) {
			log_warn("cannot empty %s/%s/.plugin/trash: %s; trying "
				 "again later",
				 t->place->mount, t->place->directory,
				 strerror(-rc));
		}
		last_rc = rc;
	}
	return NULL;
}

struct trash *trash_start(const struct layout_place *place)
{
	struct trash *t = mem_zalloc(sizeof *t);
	pthread_t thread;

	t->place = place;
	pthread_mutex_init(&t->lock, NULL);
	pthread_cond_init(&t->woken, NULL);
	thread_start(&thread, PLUGIN_NAME, run, t);
	return t;
}

void trash_wake(struct trash *t)
{
	pthread_mutex_lock(&t->lock);
	t->is_due = true;
	pthread_cond_signal(&t->woken);
	pthread_mutex_unlock(&t->lock);
}
