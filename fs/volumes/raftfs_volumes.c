/* SPDX-License-Identifier: Apache-2.0 */
/* raftfs_volumes.c - the program raftfs-volumes(8), a volume plugin for Docker.
 *
 * It uses only the mount and raftfs-ioctl(2), so it can run in a container. It serves
 * whether or not the node runs: see known_names.h. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "base/log.h"
#include "fs/volumes/arguments.h"
#include "fs/volumes/handle_store.h"
#include "fs/volumes/http.h"
#include "fs/volumes/listener.h"
#include "fs/volumes/trash.h"
#include "fs/volumes/uses.h"
#include "fs/volumes/watcher.h"

/* Return -1 with errno set after a failure. */
static int open_directory(int parent, const char *name)
{
	if (mkdirat(parent, name, 0700) != 0 && errno != EEXIST) {
		return -1;
	}
	return openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static void open_state(struct plugin *p, const char *path)
{
	int state = open_directory(AT_FDCWD, path);
	int uses;

	if (state < 0) {
		err(EXIT_FAILURE, "%s", path);
	}
	if (flock(state, LOCK_EX | LOCK_NB) != 0) {
		errx(EXIT_FAILURE,
		     "%s: another raftfs-volumes uses this directory; give "
		     "another --state",
		     path);
	}
	if ((p->known_names = open_directory(state, "names")) < 0 ||
	    (p->ages = open_directory(state, "ages")) < 0 ||
	    (uses = open_directory(state, "uses")) < 0 ||
	    (p->uses = uses_open(uses)) == nullptr) {
		err(EXIT_FAILURE, "%s", path);
	}
}

/* Each use and each connection takes a descriptor. */
static void raise_file_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
		limit.rlim_cur = limit.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &limit);
	}
}

static void serve_until_signal(struct plugin *p, int listener)
{
	struct MHD_Daemon *server;
	sigset_t endings;
	int number;

	sigemptyset(&endings);
	sigaddset(&endings, SIGTERM);
	sigaddset(&endings, SIGINT);
	pthread_sigmask(SIG_BLOCK, &endings, nullptr);
	signal(SIGPIPE, SIG_IGN);
	log_start();
	p->trash = trash_start(&p->place, p->ages);
	p->watcher = watcher_start(p);
	server = http_start(p, listener);
	if (server == nullptr) {
		log_fatal("cannot start the HTTP server");
	}
	log_info("serving volumes directory=%s/%s", p->place.mount,
		 p->place.directory);
	(void)sd_notify(0, "READY=1");
	sigwait(&endings, &number);
	http_drain(server);
}

int main(int argc, char **argv)
{
	static struct plugin plugin;
	int listener = handle_store_inherit();
	bool is_activated = listener >= 0;
	struct arguments a;

	(void)prctl(PR_SET_NAME, PLUGIN_NAME);
	arguments_parse(&a, argc, argv);
	log_setup(PLUGIN_NAME, LOG_LEVEL_INFO);
	umask(022);
	raise_file_limit();
	plugin.place = a.place;
	plugin.wait_ms = a.wait_ms;
	open_state(&plugin, a.state);
	listener = is_activated ? listener : listener_open(a.socket);
	if (listener < 0) {
		errx(EXIT_FAILURE, "cannot listen at %s: %s", a.socket,
		     strerror(-listener));
	}
	serve_until_signal(&plugin, listener);
	/* Docker would wait for a socket on which nobody listens. */
	if (!is_activated) {
		(void)unlink(a.socket);
	}
	/* Other threads still run, so the libraries must not clean up. */
	log_flush();
	_exit(EXIT_SUCCESS);
}
