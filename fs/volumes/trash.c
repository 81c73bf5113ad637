/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/trash.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/os/descriptors.h"
#include "base/thread.h"
#include "fs/volumes/listing.h"
#include "fs/volumes/plugin.h"
#include "fs/volumes/removed.h"

struct trash {
	const struct layout_place *place;
	struct ages ages;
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

/* The new name is random, because top may have any names that a container has chosen. */
static int lift(int parent, const char *name, int top)
{
	char new_name[24];

	snprintf(new_name, sizeof new_name, "%016" PRIx64, layout_random());
	return renameat(parent, name, top, new_name) == 0 ? 0
							  : unless_gone(-errno);
}

/* Empty a directory. Its subdirectories move to top instead of being entered, because a
 * container decides how deep they are. -EXDEV: it has limits, so nothing can leave it. */
static int flatten(int directory, int top)
{
	struct listing content;
	int rc = unless_gone(listing_read(&content, directory, LISTING_ALL));

	for (size_t i = 0; i < content.count && rc == 0; i++) {
		rc = remove_name(directory, content.names[i]);
		if (rc == -ENOTEMPTY) {
			rc = lift(directory, content.names[i], top);
		}
	}
	listing_deinit(&content);
	return rc;
}

/* Remove or empty a name in top. After -EXDEV, *limited is its descriptor. */
static int reduce(const struct layout *l, int top, const char *name,
		  int *limited)
{
	int rc = remove_name(top, name);
	int fd;

	if (rc != -ENOTEMPTY) {
		return rc;
	}
	fd = layout_descend(l, top, name);
	if (fd < 0) {
		return unless_gone(fd);
	}
	rc = flatten(fd, top);
	if (rc == -EXDEV) {
		*limited = fd;
	} else {
		close(fd);
	}
	return rc;
}

/* Empty top. -EXDEV: it has met a directory with limits, whose descriptor is *limited. */
static int empty_up_to_limits(const struct layout *l, int top, int *limited)
{
	size_t count;
	int rc;

	*limited = -1;
	do {
		struct listing content;

		rc = unless_gone(listing_read(&content, top, LISTING_ALL));
		count = content.count;
		for (size_t i = 0; i < count && rc == 0; i++) {
			rc = reduce(l, top, content.names[i], limited);
		}
		listing_deinit(&content);
	} while (rc == 0 && count > 0);
	return rc;
}

/* A directory with limits is emptied as a top of its own. Limits do not nest. */
static int empty_directory(const struct layout *l, int top)
{
	int limited;
	int rc = empty_up_to_limits(l, top, &limited);

	while (limited >= 0) {
		int nested;

		rc = empty_up_to_limits(l, limited, &nested);
		close(limited);
		descriptors_close_one(&nested);
		if (rc != 0) {
			return rc;
		}
		rc = empty_up_to_limits(l, top, &limited);
	}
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
static int empty_trash(const struct layout *l)
{
	struct listing trash;
	int rc = listing_read(&trash, l->trash, LISTING_ALL);

	for (size_t i = 0; i < trash.count; i++) {
		int failure = sweep_name(l, trash.names[i]);

		rc = rc != 0 ? rc : failure;
	}
	listing_deinit(&trash);
	return rc;
}

/* What is in the trash still counts, so a volume is evicted only when the trash is empty. It
 * is chosen before that, so two nodes that make room at once choose the same one. */
static int make_room(const struct layout *l, int removed)
{
	char oldest[NAME_MAX + 1];
	int rc = 1;

	while (rc > 0 && removed_needs_room(l) &&
	       removed_find_oldest(removed, oldest)) {
		rc = empty_trash(l);
		if (rc == 0 && removed_needs_room(l)) {
			rc = removed_evict(l, removed, oldest);
		}
	}
	return rc < 0 ? rc : 0;
}

static int sweep_all(const struct layout *l, struct ages *ages)
{
	int removed = layout_open_removed(l, false);
	int rc = removed == -ENOENT ? 0 : removed;
	int failure;

	if (removed >= 0) {
		rc = removed_expire(l, removed, ages);
		failure = make_room(l, removed);
		rc = rc != 0 ? rc : failure;
		close(removed);
	}
	failure = empty_trash(l);
	return rc != 0 ? rc : failure;
}

static int sweep(struct trash *t)
{
	struct layout l;
	int rc = layout_open(&l, t->place) == 0 ? sweep_all(&l, &t->ages) : 0;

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
		rc = sweep(t);
		if (rc != 0 && rc != last_rc) {
			log_warn("cannot delete removed volumes in "
				 "%s/%s/.plugin: %s; none "
				 "gives way to a full tree until trash/ there "
				 "is empty; trying again later",
				 t->place->mount, t->place->directory,
				 rc == LAYOUT_UNSAFE ? "others can change it"
						     : strerror(-rc));
		}
		last_rc = rc;
	}
	return nullptr;
}

struct trash *trash_start(const struct layout_place *place, int ages)
{
	struct trash *t = mem_zalloc(sizeof *t);
	pthread_t thread;

	t->place = place;
	t->ages = (struct ages){.directory = ages, .counted_ms = clock_ms()};
	pthread_mutex_init(&t->lock, nullptr);
	pthread_cond_init(&t->woken, nullptr);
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
