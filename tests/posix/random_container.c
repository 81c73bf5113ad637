/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/posix/random_container.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

/* --- Inside --------------------------------------------------------------- */

static int own_proc; /* /proc/self, which the new root does not have */

/* For what prepares a step, or clears up after an earlier one. */
static void must(long rc, const char *what)
{
	if (rc != 0) {
		err(2, "container: %s", what);
	}
}

static int bind_mount(const char *source, const char *target)
{
	return mount(source, target, nullptr, MS_BIND, nullptr);
}

static int make(const char *path, bool is_directory)
{
	return is_directory ? mkdir(path, 0755)
			    : mknod(path, S_IFREG | 0644, 0);
}

/* The old root is detached, so that the namespace keeps no mount of another
 * test alive. */
static void enter_namespace(const char *tree)
{
	char source[PATH_BYTES];
	int fd;

	must(unshare(CLONE_NEWNS), "unshare");
	must(mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr),
	     "make / private");
	fd = open(tree, O_PATH);
	own_proc = open("/proc/self", O_PATH);
	must(fd < 0 || own_proc < 0, "open");
	snprintf(source, sizeof source, "/proc/self/fd/%d", fd);
	must(mount("none", "/tmp", "tmpfs", 0, nullptr) || chdir("/tmp"),
	     "tmpfs");
	must(make("tree", true) || make("directory", true) ||
		     make("file", false),
	     "fill the root");
	must(bind_mount(source, "tree") || close(fd), "bind the tree");
	must(syscall(SYS_pivot_root, ".", "."), "pivot_root");
	must(umount2(".", MNT_DETACH) || chdir("/tree"), "leave the old root");
}

static void replace_mount_point(const char *path, bool is_directory)
{
	if (umount2(path, MNT_DETACH) == 0) {
		must(remove(path), path);
	}
	must(make(path, is_directory), path);
}

static int bind_elsewhere(const char *path, int slot)
{
	char target[PATH_BYTES];
	struct stat st;

	if (stat(path, &st) != 0) {
		return -1;
	}
	snprintf(target, sizeof target, "/bind-%d", slot);
	replace_mount_point(target, S_ISDIR(st.st_mode));
	return bind_mount(path, target);
}

static int cover(const char *path, const struct step *s)
{
	char view[sizeof "/view-0"], target[PATH_BYTES];
	struct stat st;

	if (stat(path, &st) != 0) {
		return -1;
	}
	snprintf(view, sizeof view, "/view-%c", '0' + s->slot);
	snprintf(target, sizeof target, "%s/%s", view, s->path);
	replace_mount_point(view, true);
	must(bind_mount("/tree", view), view);
	return bind_mount(S_ISDIR(st.st_mode) ? "/directory" : "/file", target);
}

/* Report a path without its first name, which stands for the run's root. */
static int report_path(const char *path, struct outcome *o)
{
	const char *rest = strchr(path + 1, '/');

	snprintf(o->path, sizeof o->path, "%s", rest != nullptr ? rest : "/");
	return 0;
}

/* Return the mount point that begins with this text, or nullptr. */
static char *find_mount_point(const char *start, char line[PATH_MAX])
{
	FILE *table = fdopen(openat(own_proc, "mountinfo", O_RDONLY), "r");
	char *found = nullptr;

	must(table == nullptr, "mountinfo");
	while (found == nullptr && fgets(line, PATH_MAX, table) != nullptr) {
		found = strstr(line, start);
	}
	fclose(table);
	return found != nullptr ? strsep(&found, " ") : nullptr;
}

/* ENOENT: the cover is detached. EXDEV: its path leads into the tree. */
static int find_cover(int slot, struct outcome *o)
{
	char start[PATH_BYTES], line[PATH_MAX];
	struct stat own, st;
	const char *path;

	snprintf(start, sizeof start, "/view-%d/", slot);
	path = find_mount_point(start, line);
	if (path == nullptr) {
		errno = ENOENT;
		return -1;
	}
	if (lstat("/", &own) != 0 || lstat(path, &st) != 0) {
		return -1;
	}
	errno = EXDEV;
	return st.st_dev == own.st_dev ? report_path(path, o) : -1;
}

static int call(const struct step *s, struct outcome *o)
{
	char path[PATH_MAX];

	snprintf(path, sizeof path, "/tree/%s", s->path);
	switch (s->call) {
	case CALL_CHDIR:
		return chdir(path);
	case CALL_GETCWD:
		return getcwd(path, sizeof path) ? report_path(path, o) : -1;
	case CALL_BIND:
		return bind_elsewhere(path, s->slot);
	case CALL_COVER:
		return cover(path, s);
	default:
		return find_cover(s->slot, o);
	}
}

/* The first answer says that the container is ready. */
static void serve(int socket, const char *tree)
{
	struct outcome o = {};
	struct step s;

	must(dup2(socket, STDIN_FILENO) < 0 || close_range(3, ~0U, 0), "close");
	enter_namespace(tree);
	while (write(STDIN_FILENO, &o, sizeof o) > 0 &&
	       read(STDIN_FILENO, &s, sizeof s) > 0) {
		o = (struct outcome){};
		o.result = call(&s, &o) != 0 ? -errno : 0;
	}
	_exit(0);
}

/* --- Outside -------------------------------------------------------------- */

static long receive(const struct container *c, struct outcome *o)
{
	long size = read(c->socket, o, sizeof *o);

	if (size >= 0) {
		errno = size == 0 ? EPIPE : (int)-o->result;
	}
	return errno == 0 ? 0 : -1;
}

void container_start(struct container *c, const char *tree)
{
	struct outcome ready;
	int ends[2];

	must(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), "socketpair");
	*c = (struct container){fork(), ends[0]};
	if (c->pid == 0) {
		serve(ends[1], tree);
	}
	close(ends[1]);
	must(c->pid < 0 || receive(c, &ready) != 0, "start");
}

void container_stop(struct container *c)
{
	kill(c->pid, SIGKILL);
	waitpid(c->pid, nullptr, 0);
	close(c->socket);
}

long container_call(const struct container *c, const struct step *s,
		    struct outcome *o)
{
	return send(c->socket, s, sizeof *s, MSG_NOSIGNAL) < 0 ? -1
							       : receive(c, o);
}

void container_path(const struct container *c, const struct step *s,
		    char path[PATH_MAX])
{
	const char *slash = s->path[0] != 0 ? "/" : "";

	if (s->origin == ORIGIN_CWD) {
		snprintf(path, PATH_MAX, "/proc/%d/cwd/.%s%s", c->pid, slash,
			 s->path);
	} else {
		snprintf(path, PATH_MAX, "/proc/%d/root/bind-%d%s%s", c->pid,
			 s->slot, slash, s->path);
	}
}
