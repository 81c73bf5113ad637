/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/paths/tree_path.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/os/mount_table.h"
#include "base/os/path_walk.h"
#include "base/text/path_text.h"
#include "fs/cli/find_socket.h"
#include "fs/control/revision_parse.h"
#include "fs/control/tag_name.h"
#include "fs/tree/tree.h"

static int check(const struct arguments *a, const char *path, enum path_use use)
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
	if ((use & PATH_VERSIONED) != 0 && !revision_ends_path(path) &&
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

/* --- Asking the socket ---------------------------------------------------- */

/* The answer of fs/server/commands/cmd_locate.c. */
struct location {
	ino_t ino;
	bool has_first_name;
	char device[MOUNT_TABLE_DEVICE_BYTES];
};

/* False: the socket is out of reach. */
static bool locate(const struct arguments *a, const char *path,
		   struct location *at)
{
	CLEANUP(buffer_deinit) struct buffer socket = {};
	CLEANUP(buffer_deinit) struct buffer text = {};
	struct message_request request = {.command = "locate"};
	struct message_response response = {};
	char *rest;

	(void)snprintf(request.path, sizeof request.path, "%s",
		       path[0] == '/' ? path : "/");
	if (find_socket(a, &socket, &text) != 0 ||
	    client_ask(buffer_text(&socket), a->command->timeout_s, &request,
		       &response, &text) != 0 ||
	    response.error != 0) {
		return false;
	}
	at->ino = strtoull(buffer_text(&text), &rest, 10);
	at->has_first_name = strtol(rest, &rest, 10) != 0;
	(void)snprintf(at->device, sizeof at->device, "%s",
		       rest + (*rest == ' '));
	return true;
}

bool tree_path_is_probably_local(const struct run *run)
{
	const char *path = run->request.path, *name = path + strspn(path, "/");
	char first[LIMIT_PATH_BYTES] = "";
	struct location at;
	struct stat st;

	memcpy(first, path, (size_t)(name - path) + strcspn(name, "/"));
	return run->ordinary.typed == nullptr && name[0] != '\0' &&
	       lstat(first, &st) == 0 && locate(run->a, path, &at) &&
	       !at.has_first_name;
}

/* --- Which kind of path --------------------------------------------------- */

static bool begins_with_mount_point(const char *path)
{
	CLEANUP(buffer_deinit) struct buffer place = {};
	struct statx st;

	return mount_table_above(bytes_of_text(path), &place) &&
	       statx(AT_FDCWD, buffer_text(&place), AT_STATX_DONT_SYNC,
		     STATX_INO, &st) == 0 &&
	       st.stx_ino == FS_ROOT;
}

/* A link outside the tree is not followed in order to remove its target. */
static bool enters_mount(char *path, enum path_use use)
{
	char *slash = strrchr(path, '/');
	struct stat st;
	bool has_parent_inside;

	if (!path_walk_enters(path, MOUNT_TABLE_OWN_TYPE)) {
		return false;
	}
	*slash = '\0';
	has_parent_inside = path_walk_enters(path, MOUNT_TABLE_OWN_TYPE);
	*slash = '/';
	return (use & PATH_REMOVES) == 0 || has_parent_inside ||
	       lstat(path, &st) != 0 || !S_ISLNK(st.st_mode);
}

static int take_in_tree(struct run *run)
{
	int exit_code = run_set_path(run, run->path);

	run->ordinary.typed = nullptr;
	return exit_code == EXIT_SUCCESS ? run_find_socket(run) : exit_code;
}

/* `bare` is the path without its version. If it cannot be resolved, the command will say why. */
static int take_ordinary(struct run *run, const char *bare)
{
	bool is_absolute = bare[0] == '/',
	     is_named = arguments_have_place(run->a) || run->a->has_config;
	bool is_plain = !is_absolute || begins_with_mount_point(bare);
	char device[MOUNT_TABLE_DEVICE_BYTES];
	struct location at;
	dev_t number;
	ino_t ino;

	if ((is_plain && !is_named) || !locate(run->a, bare, &at) ||
	    ordinary_path_identify(&run->ordinary, &number, &ino) != 0) {
		return EXIT_SUCCESS;
	}
	(void)snprintf(device, sizeof device, "%u:%u", major(number),
		       minor(number));
	if (is_named && strcmp(device, at.device) != 0) {
		return is_absolute && at.has_first_name
			       ? take_in_tree(run)
			       : run_fail(run, EXDEV,
					  "the daemon that is asked does not "
					  "serve this mount");
	}
	if (!is_plain && at.ino != 0 &&
	    (at.ino != ino || strcmp(device, at.device) != 0)) {
		return run_fail(
			run, ENOTUNIQ,
			"it leads into a mount, but the tree has another file "
			"with that path; begin it with the mount point");
	}
	return EXIT_SUCCESS;
}

int tree_path_take(struct run *run, const char *path, enum path_use use)
{
	char bare[LIMIT_PATH_BYTES] = "";
	int exit_code = check(run->a, path, use);

	if (exit_code == EXIT_SUCCESS) {
		exit_code = run_set_path(run, path);
	}
	if (exit_code != EXIT_SUCCESS) {
		return exit_code;
	}
	run->is_tree_path = true;
	run->ordinary.typed = path;
	run->ordinary.use = use;
	memcpy(bare, path, ordinary_path_size(&run->ordinary));
	if (bare[0] == '\0') {
		return error_usage("a path must begin with /: '%s'", path);
	}
	return bare[0] != '/' || enters_mount(bare, use)
		       ? take_ordinary(run, bare)
		       : take_in_tree(run);
}

/* --- Commands without a path ---------------------------------------------- */

/* A daemon that hangs or has stopped is still the one that is meant. */
static bool lacks_socket(struct run *run)
{
	CLEANUP(buffer_deinit) struct buffer socket = {};
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int rc = find_socket(run->a, &socket, &problem);

	if (rc != 0) {
		return rc == -EXDEV || rc == -EINVAL;
	}
	(void)snprintf(run->socket, sizeof run->socket, "%s",
		       buffer_text(&socket));
	return eaccess(run->socket, W_OK) != 0;
}

static bool find_mount(const struct arguments *a, struct buffer *place)
{
	char cwd[PATH_MAX];

	if (a->mountpoint != nullptr) {
		buffer_printf(place, "%s", a->mountpoint);
		return true;
	}
	if (getcwd(cwd, sizeof cwd) != nullptr &&
	    mount_table_above(bytes_of_text(cwd), place)) {
		return true;
	}
	buffer_reset(place);
	return mount_table_find_only(place);
}

int tree_path_take_all(struct run *run, enum path_use use, struct buffer *place)
{
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	const struct arguments *a = run->a;

	if (a->data != nullptr || a->socket != nullptr || a->has_config ||
	    !lacks_socket(run) || !find_mount(a, place) ||
	    find_socket_ask_holder(buffer_text(place), &ignored) != 0) {
		strcpy(run->request.path, "/");
		return run_find_socket(run);
	}
	run->path = run->ordinary.typed = buffer_text(place);
	run->ordinary.use = use | PATH_FOLLOWS;
	return EXIT_SUCCESS;
}

/* --- Helpers of commands -------------------------------------------------- */

/* The daemon follows no links, so ".." is the preceding name's parent if that exists. */
void tree_path_remove_dots(struct run *run)
{
	struct message_request dotted = {.command = "ls"};
	struct message_response response = {};
	char *path = run->request.path;
	CLEANUP(buffer_deinit) struct buffer plain = {};

	memcpy(dotted.path, path, path_text_append(path, &plain));
	if (run->ordinary.typed == nullptr && dotted.path[0] != '\0' &&
	    client_ask(run->socket, run->timeout_s, &dotted, &response,
		       nullptr) == 0 &&
	    response.error == 0) {
		strcpy(path, plain.size > 0 ? buffer_text(&plain) : "/");
	}
}

int tree_path_run(const struct arguments *a, enum path_use use)
{
	struct run run;
	int exit_code;

	run_init(&run, a);
	exit_code = tree_path_take(&run, a->args[0], use);
	return exit_code == EXIT_SUCCESS ? run_send(&run) : exit_code;
}
