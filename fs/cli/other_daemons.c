/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/other_daemons.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/mount_table.h"
#include "base/text/shell_quote.h"
#include "fs/cli/find_socket.h"
#include "fs/cli/setup/config_edit.h"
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
	CLEANUP(buffer_deinit) struct buffer place = {};
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	bool may =
		error == -ENOENT && !arguments_have_place(a) && geteuid() != 0;

	if (may && mount_table_find_only(&place)) {
		may = find_socket_ask_holder(buffer_text(&place), &ignored) ==
		      0;
	}
	return may && place.size > 0;
}

/* A node that is merely started creates a cluster of its own, unless it was set up. */
static bool is_set_up(void)
{
	char *data = default_data_directory();
	CLEANUP(buffer_deinit) struct buffer ignored = {};
	struct config_file file;
	bool is = config_file_read(&file, CONFIG_FILE_DEFAULT, &ignored) == 0
			  ? config_edit_first_edit(&file) != 0
			  : access(CONFIG_FILE_DEFAULT, F_OK) == 0;

	is = is || (data != nullptr && access(data, F_OK) == 0);
	config_file_deinit(&file);
	mem_free(data);
	return is;
}

/* only: the only mount of raftfs; nullptr: there is none, or there are several. */
static void advise_on_absence(const struct arguments *a, const char *only,
			      struct buffer *out)
{
	const char *name = a->command->name;
	const char *sudo = geteuid() != 0 ? "sudo " : "";
	int held = only != nullptr ? find_socket_ask_holder(only, out) : 0;

	if (held != 0) {
		buffer_printf(out, ": %s", find_socket_holder_remedy(held));
		return;
	}
	/* A daemon that was killed leaves its mount behind. */
	if (only != nullptr && find_socket_is_served(only)) {
		buffer_printf(out,
			      "raftfs runs with another data directory: "
			      "%sraftfsctl ",
			      sudo);
		shell_quote(only, out);
		buffer_printf(out, " %s", name);
	} else {
		only = nullptr;
		buffer_printf(out,
			      "%s; if raftfs runs with another data directory, "
			      "use %sraftfsctl MOUNTPOINT %s or %sraftfsctl "
			      "--data DIR %s",
			      is_set_up()
				      ? "start raftfs, for example with "
					"systemctl start raftfs"
				      : "create a cluster with raftfsctl init, "
					"or join one with raftfsctl join",
			      sudo, name, sudo, name);
	}
	if (geteuid() != 0) {
		name_status_file(a, only != nullptr ? only : "MOUNTPOINT", out);
	}
}

bool other_daemons_advise(const struct arguments *a, int error,
			  struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer place = {};
	const char *only =
		mount_table_find_only(&place) ? buffer_text(&place) : nullptr;
	bool is_absent = error == -ENOENT && !arguments_have_place(a);
	bool has_no_node = is_absent && place.size == 0 && !is_set_up();

	if (has_no_node) {
		buffer_printf(
			out,
			"raftfs is not running here. To create a cluster, run "
			"raftfsctl init. To join one, run raftfsctl join.");
	} else if (error == -EACCES || error == -EPERM) {
		buffer_printf(out, OTHER_DAEMONS_AS_OWNER);
		name_status_file(a,
				 a->mountpoint != nullptr ? a->mountpoint
							  : "MOUNTPOINT",
				 out);
	} else if (is_absent) {
		advise_on_absence(a, only, out);
	}
	return has_no_node;
}
