/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/previous_daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/mount_table.h"
#include "base/os/proc.h"
#include "base/status.h"
#include "base/text/shell_quote.h"
#include "fs/control/config_file.h"
#include "fs/daemon/guard/reexec.h"
#include "fs/daemon/print.h"
#include "kv/kv.h"

enum {
	SERVING_MS = 3000,
	SHUTDOWN_MS = 30000,
	MESSAGE_MS = 1000, /* after that, a message says what it waits for */
	POLL_MS = 20,
};

struct previous_daemon {
	char *lock;
	char *control; /* its socket, which exists while it serves */
};

static bool holds_lock(const struct previous_daemon *p)
{
	int fd = open(p->lock, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	bool is;

	if (fd < 0) {
		return false; /* a new directory, or one that is refused later */
	}
	/* The lock is shared, so that two processes that check at the same time
	 * do not take each other for the previous daemon. */
	is = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
	close(fd);
	return is;
}

static bool is_serving(const struct previous_daemon *p)
{
	return access(p->control, F_OK) == 0;
}

/* Return its process id, or 0 if that is unknown. */
static int pid_of(const struct previous_daemon *p)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct ucred who = {};
	socklen_t size = sizeof who;
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0) {
		return 0;
	}
	if (strlen(p->control) < sizeof address.sun_path) {
		strcpy(address.sun_path, p->control);
		if (connect(fd, (struct sockaddr *)&address, sizeof address) !=
			    0 ||
		    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &size) != 0) {
			who.pid = 0;
		}
	}
	close(fd);
	return who.pid;
}

/* systemd would start a killed daemon again. Units with other names are left out: the
 * daemon may just have been started from a shell in one. */
static bool advise_systemctl(int pid, struct buffer *advice)
{
	CLEANUP(buffer_deinit) struct buffer groups = {};
	const char *unit;
	int size = 0;

	proc_read_all(pid, "cgroup", &groups);
	unit = strrchr(buffer_text(&groups), '/');
	if (unit != nullptr &&
	    fnmatch("/raftfs?(@*).service\n", unit, FNM_EXTMATCH) == 0) {
		size = (int)(strlen(unit) - strlen("/.service\n"));
		buffer_printf(advice, "stop it first: systemctl %sstop %.*s",
			      strstr(buffer_text(&groups), "/user@") != nullptr
				      ? "--user "
				      : "",
			      size, unit + 1);
	}
	return size > 0;
}

static bool configures_mountpoint(const char *path, const char *place)
{
	const struct config_setting *s = nullptr;
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	struct config_file file;
	bool does;

	if (config_file_read(&file, path, &ignored) == 0) {
		s = config_file_find(&file, "mountpoint");
	}
	does = s != nullptr && strcmp(s->value, place) == 0;
	config_file_deinit(&file);
	return does;
}

/* The mount is not asked, because its daemon may be frozen. */
static bool names_mountpoint(struct buffer *command_line, const char *place)
{
	const char *text = buffer_text(command_line);
	const char *before = "";

	for (const char *arg = text; arg < text + command_line->size;
	     arg += strlen(arg) + 1) {
		if (strcmp(arg, place) == 0 ||
		    (strcmp(before, "--config") == 0 &&
		     configures_mountpoint(arg, place))) {
			return true;
		}
		before = arg;
	}
	return false;
}

static bool advise_umount(int pid, struct buffer *advice)
{
	CLEANUP(buffer_deinit) struct buffer command_line = {};
	struct mount_table_line line;
	struct mount_table table;
	bool is_found = false;

	proc_read_all(pid, "cmdline", &command_line);
	(void)mount_table_open(&table, PROC_SELF);
	while (!is_found && mount_table_next(&table, &line)) {
		is_found = line.mount.is_own &&
			   names_mountpoint(&command_line, line.place);
	}
	if (is_found) {
		shell_quote_into(advice, "stop it first: umount {}",
				 line.place);
	}
	mount_table_close(&table);
	return is_found;
}

static void advise_stop(int pid, struct buffer *advice)
{
	if (!advise_systemctl(pid, advice) && !advise_umount(pid, advice)) {
		buffer_printf(
			advice,
			"stop it first with its service or with umount; if it "
			"has neither, or a container or "
			"a program still uses its unmounted tree: kill %d",
			pid);
	}
}

static int refuse(const struct previous_daemon *p, const char *data,
		  struct buffer *problem)
{
	int pid = pid_of(p);

	buffer_printf(problem, "%s is in use by a running node", data);
	if (pid > 0) {
		buffer_printf(problem, " (pid %d); ", pid);
		advise_stop(pid, problem);
	} else if (!is_serving(p)) {
		buffer_printf(problem, " that has been shutting down for %d s",
			      SHUTDOWN_MS / 1000);
	}
	return STATUS_BUSY;
}

static int wait_for(const struct previous_daemon *p, const char *data,
		    struct buffer *problem)
{
	uint64_t began = clock_ms();
	bool has_printed = false;

	while (holds_lock(p)) {
		uint64_t waited = clock_ms() - began;

		if (waited >= (is_serving(p) ? SERVING_MS : SHUTDOWN_MS)) {
			return refuse(p, data, problem);
		}
		if (waited >= MESSAGE_MS && !has_printed && !is_serving(p)) {
			print_line(
				stderr,
				"raftfs: waiting for the previous daemon of %s "
				"to exit",
				data);
			has_printed = true;
		}
		(void)poll(nullptr, 0, POLL_MS);
	}
	return 0;
}

int previous_daemon_wait(const char *data, struct buffer *problem)
{
	struct previous_daemon p = {
		.lock = mem_printf("%s/lock", data),
		.control = mem_printf("%s/control", data),
	};
	int rc = wait_for(&p, data, problem);

	mem_free(p.lock);
	mem_free(p.control);
	return rc;
}

bool previous_daemon_is_restarted(const char *data)
{
	struct previous_daemon p = {.control = mem_printf("%s/control", data)};
	CLEANUP(buffer_deinit) struct buffer own = {}, theirs = {},
					     environment = {};
	int pid = pid_of(&p);
	bool is;

	proc_read_all(getpid(), "cmdline", &own);
	proc_read_all(pid, "cmdline", &theirs);
	proc_read_all(pid, "environ", &environment);
	is = reexec_is_restart(buffer_text(&environment)) &&
	     bytes_equal(buffer_bytes(&own), buffer_bytes(&theirs));
	mem_free(p.control);
	return is;
}
