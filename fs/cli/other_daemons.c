/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/other_daemons.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/os/mount_table.h"
#include "fs/cli/find_socket.h"

/* These commands print what a file in .raftfs shows to every user. */
static void name_status_file(const struct arguments *a, const char *mountpoint,
			     struct buffer *out)
{
	static const char *const commands[] = {"health", "status", "metrics"};

	for (size_t i = 0; i < COUNT_OF(commands); i++) {
		if (strcmp(a->command->name, commands[i]) == 0) {
			buffer_printf(out, "; other users: cat %s/.raftfs/%s",
				      mountpoint, commands[i]);
		}
	}
}

/* only: the only mount of raftfs; NULL: there is none, or there are several. */
static void advise_on_absence(const struct arguments *a, const char *only,
			      struct buffer *out)
{
	const char *name = a->command->name;
	int held = only != NULL ? find_socket_ask_holder(only, out) : 0;

	if (held != 0) {
		buffer_printf(out, ": %s", find_socket_holder_remedy(held));
		return;
	}
	/* A daemon that was killed leaves its mount behind. */
	if (only != NULL && find_socket_is_served(only)) {
		buffer_printf(
			out,
			"raftfs runs with another data directory: raftfsctl "
			"%s %s",
			only, name);
	} else {
		only = NULL;
		buffer_printf(out,
			      "start raftfs, or name the one that runs: "
			      "raftfsctl MOUNTPOINT %s, or raftfsctl --data "
			      "DIR %s",
			      name, name);
	}
	if (geteuid() != 0) {
		buffer_printf(out, ", as root or as the user who runs raftfs");
		name_status_file(a, only != NULL ? only : "MOUNTPOINT", out);
	}
}

void other_daemons_advise(const struct arguments *a, int error,
			  struct buffer *out)
{
	struct buffer place = {0};
	const char *only =
		mount_table_find_only(&place) ? buffer_text(&place) : NULL;
	bool has_place =
		a->data != NULL || a->socket != NULL || a->mountpoint != NULL;

	if (error == -EACCES || error == -EPERM) {
		buffer_printf(out, OTHER_DAEMONS_AS_OWNER);
		name_status_file(
			a, a->mountpoint != NULL ? a->mountpoint : "MOUNTPOINT",
			out);
	} else if (error == -ENOENT && !has_place) {
		advise_on_absence(a, only, out);
	}
	buffer_deinit(&place);
}
