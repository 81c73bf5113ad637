/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/other_daemons.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/mount_table.h"
#include "base/text/shell_quote.h"
#include "fs/cli/find_socket.h"
#include "fs/control/default_data.h"

/* These commands print what a file in .raftfs shows to every user. */
static void name_status_file(const struct arguments *a, const char *mountpoint,
			     struct buffer *out)
{
	static const char *const commands[] = {"health", "status", "metrics"};

	for (size_t i = 0; i < COUNT_OF(commands); i++) {
		if (strcmp(a->command->name, commands[i]) == 0) {
			shell_quote_into(out, "; other users: cat {}",
					 mountpoint);
			buffer_printf(out, "/.raftfs/%s", commands[i]);
		}
	}
}

bool other_daemons_may_be_meant(const struct arguments *a, int error)
{
	struct buffer place = {0};
	struct buffer ignored = {0};
	bool may =
		error == -ENOENT && !arguments_have_place(a) && geteuid() != 0;

	if (may && mount_table_find_only(&place)) {
		may = find_socket_ask_holder(buffer_text(&place), &ignored) ==
		      0;
	}
	may = may && place.size > 0;
	buffer_deinit(&place);
	buffer_deinit(&ignored);
	return may;
}

/* A node that is merely started founds a cluster of its own, unless it was set up. */
static void advise_start(struct buffer *out)
{
	char *data = default_data_directory();

	if (data != NULL && access(data, F_OK) == 0) {
		buffer_printf(
			out,
			"start raftfs (the service: systemctl start raftfs)");
	} else {
		buffer_printf(out,
			      "create a cluster with raftfsctl init, enter one "
			      "with raftfsctl join, or start raftfs if it is "
			      "configured");
	}
	mem_free(data);
}

/* only: the only mount of raftfs; NULL: there is none, or there are several. */
static void advise_on_absence(const struct arguments *a, const char *only,
			      struct buffer *out)
{
	const char *name = a->command->name;
	const char *sudo = geteuid() != 0 ? "sudo " : "";
	int held = only != NULL ? find_socket_ask_holder(only, out) : 0;

	if (held != 0) {
		buffer_printf(out, ": %s", find_socket_holder_remedy(held));
		return;
	}
	/* A daemon that was killed leaves its mount behind. */
	if (only != NULL && find_socket_is_served(only)) {
		buffer_printf(out,
			      "raftfs runs with another data directory: "
			      "%sraftfsctl ",
			      sudo);
		shell_quote(only, out);
		buffer_printf(out, " %s", name);
	} else {
		only = NULL;
		advise_start(out);
		buffer_printf(out,
			      "; if it runs, name it: %sraftfsctl MOUNTPOINT "
			      "%s, or %sraftfsctl --data DIR %s",
			      sudo, name, sudo, name);
	}
	if (geteuid() != 0) {
		name_status_file(a, only != NULL ? only : "MOUNTPOINT", out);
	}
}

void other_daemons_advise(const struct arguments *a, int error,
			  struct buffer *out)
{
	struct buffer place = {0};
	const char *only =
		mount_table_find_only(&place) ? buffer_text(&place) : NULL;

	if (error == -EACCES || error == -EPERM) {
		buffer_printf(out, OTHER_DAEMONS_AS_OWNER);
		name_status_file(
			a, a->mountpoint != NULL ? a->mountpoint : "MOUNTPOINT",
			out);
	} else if (error == -ENOENT && !arguments_have_place(a)) {
		advise_on_absence(a, only, out);
	}
	buffer_deinit(&place);
}
