/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/tree_path.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/os/mount_table.h"
#include "base/os/path_walk.h"
#include "fs/cli/find_socket.h"
#include "fs/control/revision_parse.h"

static bool has_dot_dot(const char *path, size_t size)
{
	return memmem(path, size, "/../", 4) != NULL ||
	       (size >= 3 && memcmp(path + size - 3, "/..", 3) == 0);
}

/* Run the command on the first name of the mount point, and return the errno of
 * its first response. Unlike a new request, this works with older daemons. */
static int probe(const struct run *run, const char *command,
		 const char *mountpoint)
{
	struct message_request request = {0};
	struct message_response response = {0};
	int rc;

	snprintf(request.command, sizeof request.command, "%s", command);
	memcpy(request.path, mountpoint, 1 + strcspn(mountpoint + 1, "/"));
	rc = client_ask(run->socket, run->timeout_s, &request, &response, NULL);
	return rc == 0 ? response.error : EIO;
}

/* If the daemon cannot tell, the path stays as it is, and the command itself
 * reports the problem. */
static bool may_remove(const struct run *run, const char *mountpoint,
		       unsigned use)
{
	if ((use & TREE_PATH_CHANGED) != 0 &&
	    strchr(mountpoint + 1, '/') == NULL) {
		return false;
	}
	return find_socket_is_served_by(mountpoint, run->socket) &&
	       probe(run, use == TREE_PATH_PRESENT ? "ls" : "history",
		     mountpoint) == ENOENT;
}

static void remove_mountpoint(struct run *run, unsigned use)
{
	const char *path = run->path;
	size_t size = (use & TREE_PATH_VERSIONED) != 0
			      ? (size_t)(strrchr(path, '@') - path)
			      : strlen(path);
	struct buffer mountpoint = {0};

	if (use != TREE_PATH_LITERAL && !has_dot_dot(path, size) &&
	    mount_table_above(bytes_of(path, size), &mountpoint) &&
	    may_remove(run, buffer_text(&mountpoint), use)) {
		const char *rest = path + mountpoint.size;

		snprintf(run->request.path, sizeof run->request.path, "%s%s",
			 rest[0] == '/' ? "" : "/", rest);
	}
	buffer_deinit(&mountpoint);
}

static int check(const struct arguments *a, const char *path, unsigned use)
{
	if (path == NULL && a->mountpoint != NULL &&
	    !find_socket_is_directory(a->mountpoint)) {
		return error_usage(
			"a path must follow its command: raftfsctl %s %s",
			a->command->name, a->mountpoint);
	}
	if (path == NULL) {
		return error_usage("no path given to %s", a->command->name);
	}
	if (path[0] != '/') {
		return error_usage("a path must begin with /: %s", path);
	}
	if ((use & TREE_PATH_VERSIONED) != 0 && !revision_ends_path(path)) {
		const char *at = strrchr(path, '@');

		if (at != NULL && revision_looks_like_date(at + 1)) {
			return error_usage("there is no such date or time: %s",
					   at + 1);
		}
		return error_usage(REVISION_EXPECTED ", not %s", path);
	}
	return EXIT_SUCCESS;
}

int tree_path_take(struct run *run, const char *path, unsigned use)
{
	int exit_code = check(run->a, path, use);

	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_find_socket(run);
	}
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_set_path(run, path);
	}
	if (exit_code == EXIT_SUCCESS) {
		run->is_tree_path = true;
		remove_mountpoint(run, use);
	}
	return exit_code;
}

/* The daemon follows no links, so ".." is the preceding name's parent if that exists. */
void tree_path_remove_dots(struct run *run)
{
	struct message_request dotted = {.command = "ls"};
	struct message_response response = {0};
	char *path = run->request.path;
	struct buffer plain = {0};

	for (const char *at = path + strspn(path, "/"); *at != '\0';) {
		size_t size = strcspn(at, "/");

		if (size > 2 || strncmp(at, "..", size) != 0) {
			buffer_printf(&plain, "/%.*s", (int)size, at);
		} else {
			memcpy(dotted.path, path, (size_t)(at - path) + size);
			while (size == 2 && plain.size > 0 &&
			       plain.data[--plain.size] != '/') {
			}
		}
		at += size + strspn(at + size, "/");
	}
	if (dotted.path[0] != '\0' &&
	    client_ask(run->socket, run->timeout_s, &dotted, &response, NULL) ==
		    0 &&
	    response.error == 0) {
		strcpy(path, plain.size > 0 ? buffer_text(&plain) : "/");
	}
	buffer_deinit(&plain);
}

bool tree_path_may_mean_mount(const struct run *run)
{
	const char *path = run->request.path;

	while (path[1] == '/') {
		path++;
	}
	return path_walk_enters(path, MOUNT_TABLE_OWN_TYPE) &&
	       probe(run, "ls", path) != 0;
}

bool tree_path_is_surely_absent(const struct run *run)
{
	const char *path = run->request.path;
	struct stat st;

	return !path_walk_enters(path, MOUNT_TABLE_OWN_TYPE) ||
	       (!tree_path_may_mean_mount(run) && stat(path, &st) != 0 &&
		(errno == ENOENT || errno == ENOTDIR));
}

int tree_path_run(const struct arguments *a, unsigned use)
{
	struct run run;
	int exit_code;

	run_init(&run, a);
	exit_code = tree_path_take(&run, a->args[0], use);
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}
