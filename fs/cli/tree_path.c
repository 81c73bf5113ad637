/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/tree_path.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/mount_table.h"
#include "base/os/path_walk.h"
#include "fs/cli/find_socket.h"
#include "fs/control/revision_parse.h"
#include "fs/control/tag_name.h"

static bool has_dot_dot(const char *path, size_t size)
{
	return memmem(path, size, "/../", 4) != nullptr ||
	       (size >= 3 && memcmp(path + size - 3, "/..", 3) == 0);
}

size_t tree_path_append(const char *path, struct buffer *plain)
{
	size_t dotted_size = 0;

	for (const char *at = path + strspn(path, "/"); *at != '\0';) {
		size_t size = strcspn(at, "/");

		if (size > 2 || strncmp(at, "..", size) != 0) {
			buffer_printf(plain, "/%.*s", (int)size, at);
		} else {
			dotted_size = (size_t)(at - path) + size;
			while (size == 2 && plain->size > 0 &&
			       plain->data[--plain->size] != '/') {
			}
		}
		at += size + strspn(at + size, "/");
	}
	return dotted_size;
}

/* Run the command on the first name of the mount point, and return the errno of
 * its first response. */
static int probe(const struct run *run, const char *command,
		 const char *mountpoint)
{
	struct message_request request = {};
	struct message_response response = {};
	int rc;

	snprintf(request.command, sizeof request.command, "%s", command);
	memcpy(request.path, mountpoint, 1 + strcspn(mountpoint + 1, "/"));
	rc = client_ask(run->socket, run->timeout_s, &request, &response,
			nullptr);
	return rc == 0 ? response.error : EIO;
}

/* If the daemon cannot tell, the path stays as it is, and the command itself
 * reports the problem. */
static bool may_remove(const struct run *run, const char *mountpoint,
		       unsigned use)
{
	if ((use & TREE_PATH_CHANGED) != 0 &&
	    strchr(mountpoint + 1, '/') == nullptr) {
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
	struct buffer mountpoint = {};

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
	if (path == nullptr && a->mountpoint != nullptr &&
	    !find_socket_is_directory(a->mountpoint)) {
		return error_usage(
			"a path must follow its command: raftfsctl %s %s",
			a->command->name, a->mountpoint);
	}
	if (path == nullptr) {
		return error_usage("no path given to %s", a->command->name);
	}
	if ((use & TREE_PATH_VERSIONED) != 0 && !revision_ends_path(path) &&
	    !tag_name_ends_path(path)) {
		const char *at = strrchr(path, '@');

		if (at != nullptr && revision_looks_like_date(at + 1)) {
			return error_usage("there is no such date or time: %s",
					   at + 1);
		}
		return error_usage(REVISION_EXPECTED ", not %s", path);
	}
	return EXIT_SUCCESS;
}

/* Translate a path of this machine that has no dots and no links. Only a mount of the whole
 * tree has .raftfs, so that one is appended for a bind mount, too, if there is one. */
static void locate(struct buffer *path, struct buffer *in_tree,
		   struct buffer *mountpoint)
{
	struct mount_table_mount mount;
	struct buffer place = {};
	struct mount_table table;
	struct mount_table_line line;
	bool is_own = mount_table_above(buffer_bytes(path), &place) &&
		      mount_table_at(buffer_text(&place), &mount);

	(void)mount_table_open(&table, PROC_SELF);
	while (is_own && mount_table_next(&table, &line)) {
		if (line.mount.id == mount.id) {
			tree_path_append(line.root, in_tree);
			tree_path_append(buffer_text(path) + place.size,
					 in_tree);
		}
		if (strcmp(line.mount.device, mount.device) == 0 &&
		    strcmp(line.root, "/") == 0 && mountpoint->size == 0) {
			buffer_printf(mountpoint, "%s", line.place);
		}
	}
	mount_table_close(&table);
	buffer_deinit(&place);
}

/* Find the socket, and check that its daemon has the directory `start` at `in_tree`. Another
 * node may just have moved that directory, or a ".." may follow a link. */
static int check_start(struct run *run, const char *start,
		       const char *mountpoint, struct bytes in_tree)
{
	const struct arguments *given = run->a;
	struct arguments meant = *given;
	char *path = mem_printf("%s%.*s", mountpoint, (int)in_tree.size,
				in_tree.data);
	struct client *client;
	struct stat x, y;
	int exit_code;

	meant.mountpoint =
		arguments_have_place(given) ? given->mountpoint : mountpoint;
	run->a = &meant;
	exit_code = run_connect(run, &client);
	run->a = given;
	if (exit_code == EXIT_SUCCESS) {
		client_close(client);
		if (!find_socket_is_served_by(mountpoint, run->socket)) {
			exit_code = run_fail(run, EXDEV,
					     "the daemon that is asked does "
					     "not serve this mount");
		} else if (stat(start, &x) != 0 || lstat(path, &y) != 0) {
			exit_code = run_fail(run, errno, "");
		} else if (x.st_dev != y.st_dev || x.st_ino != y.st_ino) {
			exit_code = run_fail(
				run, ESTALE,
				"the directory has moved, or the path follows "
				"a link; give an absolute path");
		}
	}
	mem_free(path);
	return exit_code;
}

/* The path starts at its last "." or "..", or else at the working directory. The names
 * after that need not exist. A slash at its end counts as "/.". */
static int take_relative(struct run *run, const char *typed, unsigned use)
{
	const char *end =
		strrchr(typed, (use & TREE_PATH_VERSIONED) != 0 ? '@' : '\0');
	char *start = mem_printf("./%.*s%s", (int)(end - typed), typed,
				 end > typed && end[-1] == '/' ? "." : "");
	struct buffer path = {}, rest = {}, in_tree = {}, mountpoint = {};
	char cwd[PATH_MAX];
	size_t size;
	int exit_code;

	tree_path_append(getcwd(cwd, sizeof cwd) != nullptr ? cwd : "", &path);
	size = tree_path_append(start, &path);
	tree_path_append(start + size, &rest);
	start[size] = '\0';
	locate(&path, &in_tree, &mountpoint);
	size = in_tree.size;
	if (size == 0) {
		buffer_printf(&in_tree, "/%s",
			      buffer_text(&rest) + (rest.size > 0));
	}
	buffer_printf(&in_tree, "%s", end);
	if (mountpoint.size == 0 || size < rest.size || typed[0] == '\0') {
		exit_code = error_usage(
			"a path must begin with /: %s; give it from the root "
			"of the tree, as in %s",
			typed, buffer_text(&in_tree));
	} else if ((use & (TREE_PATH_CHANGED | TREE_PATH_LITERAL)) != 0) {
		exit_code = error_usage("a path must begin with /: %s; use "
					"raftfsctl %s %s with the path %s",
					typed, buffer_text(&mountpoint),
					run->a->command->name,
					buffer_text(&in_tree));
	} else if ((exit_code = run_set_path(run, buffer_text(&in_tree))) ==
		   EXIT_SUCCESS) {
		run->path = typed;
		exit_code =
			check_start(run, start, buffer_text(&mountpoint),
				    bytes_of(in_tree.data, size - rest.size));
	}
	mem_free(start);
	buffer_deinit(&path);
	buffer_deinit(&rest);
	buffer_deinit(&in_tree);
	buffer_deinit(&mountpoint);
	return exit_code;
}

int tree_path_take(struct run *run, const char *path, unsigned use)
{
	int exit_code = check(run->a, path, use);

	run->is_tree_path = true;
	if (exit_code == EXIT_SUCCESS && path[0] != '/') {
		return take_relative(run, path, use);
	}
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_find_socket(run);
	}
	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_set_path(run, path);
	}
	if (exit_code == EXIT_SUCCESS) {
		remove_mountpoint(run, use);
	}
	return exit_code;
}

/* The daemon follows no links, so ".." is the preceding name's parent if that exists. */
void tree_path_remove_dots(struct run *run)
{
	struct message_request dotted = {.command = "ls"};
	struct message_response response = {};
	char *path = run->request.path;
	struct buffer plain = {};

	memcpy(dotted.path, path, tree_path_append(path, &plain));
	if (dotted.path[0] != '\0' &&
	    client_ask(run->socket, run->timeout_s, &dotted, &response,
		       nullptr) == 0 &&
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

	return run->path[0] != '/' ||
	       !path_walk_enters(path, MOUNT_TABLE_OWN_TYPE) ||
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
