/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/watcher.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/os/proc.h"
#include "base/thread.h"
#include "fs/volumes/handle_store.h"
#include "fs/volumes/known_names.h"
#include "fs/volumes/trash.h"
#include "fs/volumes/uses.h"

enum {
	LOOK_MS = 15000, /* without an event */
	RETRY_MS = 500,
	/* Between two looks, so that a burst of events costs few listings. */
	PAUSE_MS = 50,
	/* ATTRIB stands for what the daemon cannot raise (raftfs-inotify(7)). */
	LOSSES = IN_DELETE | IN_MOVED_FROM | IN_MOVE_SELF | IN_ATTRIB,
	CHANGES = LOSSES | IN_CREATE | IN_MOVED_TO,
};

struct watcher {
	const struct plugin *plugin;
	int inotify; /* this and the next two are -1 if they cannot be had */
	int mounts;
	int wakes;
	int volumes_watch;
	int uses_watch;
	int last_rc;
	bool has_warned; /* that the mount is not kept */
	uint64_t next_sweep_ms;
};

/* The directory may be another one than last time. */
static void watch(const struct watcher *w, int directory, uint32_t events,
		  int *current)
{
	int next = inotify_add_watch(
		w->inotify, proc_fd_path(PROC_SELF, directory).text, events);

	if (*current >= 0 && *current != next) {
		(void)inotify_rm_watch(w->inotify, *current);
	}
	*current = next;
}

static int learn_names(const struct plugin *p, const struct layout *l)
{
	struct listing volumes;
	int rc = listing_read(&volumes, l->volumes, LISTING_DIRECTORIES);

	if (rc == 0) {
		known_names_replace(p->known_names, &volumes);
	}
	listing_deinit(&volumes);
	return rc;
}

static int look(struct watcher *w)
{
	struct layout l;
	int rc = layout_open(&l, &w->plugin->place);

	if (rc == 0) {
		int names_rc;

		watch(w, l.volumes, CHANGES, &w->volumes_watch);
		watch(w, l.uses, LOSSES, &w->uses_watch);
		rc = uses_restore(w->plugin->uses, &l);
		if (rc == 0) {
			handle_store_drop_inherited();
		}
		names_rc = learn_names(w->plugin, &l);
		rc = rc != 0 ? rc : names_rc;
	}
	layout_close(&l);
	return rc;
}

static void report(struct watcher *w, int rc)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};

	if (rc != 0 && rc != w->last_rc) {
		layout_explain(&w->plugin->place, rc, &problem);
		log_warn("volumes cannot be created, removed or protected from "
			 "removal: %s",
			 buffer_text(&problem));
	} else if (rc == 0 && w->last_rc != 0) {
		log_info("volumes are available again");
	}
	w->last_rc = rc;
}

static void check_keep_mount(struct watcher *w)
{
	if (!w->has_warned && layout_lacks_keep_mount(&w->plugin->place)) {
		log_warn("the node does not keep its mount, so running "
			 "containers "
			 "lose their volumes when it stops; set 'keep-mount = "
			 "yes' and reload the node");
		w->has_warned = true;
	}
}

static void wait_for_change(const struct watcher *w, int timeout_ms)
{
	struct pollfd fds[] = {{.fd = w->inotify, .events = POLLIN},
			       {.fd = w->mounts, .events = POLLPRI},
			       {.fd = w->wakes, .events = POLLIN}};
	char events[4096];
	eventfd_t count;

	(void)poll(nullptr, 0, PAUSE_MS);
	(void)poll(fds, 3, timeout_ms);
	(void)eventfd_read(w->wakes, &count);
	while (read(w->inotify, events, sizeof events) > 0) {
	}
}

static void *run(void *context)
{
	struct watcher *w = context;

	for (;;) {
		int rc = look(w);

		report(w, rc);
		if (rc == 0 && clock_ms() >= w->next_sweep_ms) {
			check_keep_mount(w);
			trash_wake(w->plugin->trash);
			w->next_sweep_ms = clock_ms() + LOOK_MS;
		}
		wait_for_change(w, rc == 0 ? LOOK_MS : RETRY_MS);
	}
	return nullptr;
}

struct watcher *watcher_start(const struct plugin *plugin)
{
	struct watcher *w = mem_alloc(sizeof *w);
	pthread_t thread;

	*w = (struct watcher){
		.plugin = plugin, .volumes_watch = -1, .uses_watch = -1};
	w->mounts = proc_open(PROC_SELF, "mountinfo");
	w->wakes = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	w->inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (w->inotify < 0) {
		log_warn("cannot use inotify: %s; changes are noticed within "
			 "%d s",
			 strerror(errno), LOOK_MS / 1000);
	}
	thread_start(&thread, PLUGIN_NAME, run, w);
	return w;
}

void watcher_wake(const struct watcher *w)
{
	(void)eventfd_write(w->wakes, 1);
}
