/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/handle_store.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/descriptors.h"

/* The name of a stored socket is this and the random end of the file's name. */
#define PREFIX "use"

static char **inherited_names;
static int inherited_count;

static bool is_use(const char *name)
{
	return strncmp(name, PREFIX "@", strlen(PREFIX "@")) == 0;
}

int handle_store_inherit(void)
{
	int listener = -1;

	inherited_count = sd_listen_fds_with_names(1, &inherited_names);
	for (int i = 0; i < inherited_count; i++) {
		if (!is_use(inherited_names[i]) && listener < 0) {
			listener = SD_LISTEN_FDS_START + i;
		} else {
			close(SD_LISTEN_FDS_START + i);
		}
	}
	return listener;
}

void handle_store_drop_inherited(void)
{
	while (inherited_count > 0) {
		const char *name = inherited_names[--inherited_count];

		if (is_use(name)) {
			handle_store_remove(name);
		}
	}
}

/* Return a socket that holds the handle, or a negative errno. */
static int wrap(int handle)
{
	struct descriptors content = {.count = 1, .at = {handle}};
	int pair[2];
	int rc;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
		return -errno;
	}
	rc = descriptors_send(pair[0], bytes_of_text(PREFIX), &content)
		     ? pair[1]
		     : -errno;
	close(pair[0]);
	if (rc < 0) {
		close(pair[1]);
	}
	return rc;
}

/* If systemd polled the socket, it would drop it, because the other end is closed. */
static int store(const char *file, int wrapper)
{
	CLEANUP(mem_release) char *message = mem_printf(
		"FDSTORE=1\nFDPOLL=0\nFDNAME=" PREFIX "%s", strrchr(file, '@'));
	int rc = sd_pid_notify_with_fds(0, 0, message, &wrapper, 1);

	close(wrapper);
	return rc;
}

void handle_store_put(const char *file, int handle)
{
	int rc;

	if (getenv("NOTIFY_SOCKET") == nullptr) {
		return;
	}
	rc = wrap(handle);
	if (rc >= 0) {
		rc = store(file, rc);
	}
	if (rc < 0) {
		log_warn("cannot give the use %s to systemd: %s; it will lapse "
			 "while this plugin restarts",
			 file, strerror(-rc));
	}
}

void handle_store_remove(const char *file)
{
	(void)sd_notifyf(0, "FDSTOREREMOVE=1\nFDNAME=" PREFIX "%s",
			 strrchr(file, '@'));
}
