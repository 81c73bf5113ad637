/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/mountpoint/user_options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/status.h"

/* Does the file contain user_allow_other? As for fusermount3, it must be alone
 * on its line, except for blanks. */
static bool allows_others(const char *path)
{
	FILE *f = fopen(path, "re");
	char *line = nullptr;
	size_t size = 0;
	bool allows = false;

	if (f == nullptr) {
		return false;
	}
	while (!allows && getline(&line, &size, f) > 0) {
		char *option = line + strspn(line, " \t");

		option[strcspn(option, "#\n")] = '\0';
		while (*option != '\0' &&
		       strchr(" \t\r", option[strlen(option) - 1]) != nullptr) {
			option[strlen(option) - 1] = '\0';
		}
		allows = strcmp(option, "user_allow_other") == 0;
	}
	free(line); /* getline() allocated it */
	fclose(f);
	return allows;
}

static int check_option(const struct mount_user *user, const char *option,
			struct buffer *problem)
{
	if (!user->has_selinux && strstr(option, "context=") != nullptr) {
		return status_invalid(
			problem,
			"mount option '%s' needs SELinux, which this "
			"machine does not run",
			option);
	}
	if (user->is_root) {
		return 0;
	}
	if ((strcmp(option, "allow_other") == 0 ||
	     strcmp(option, "allow_root") == 0) &&
	    !allows_others(user->fuse_conf)) {
		buffer_printf(
			problem,
			"mount option '%s' needs root, unless a line "
			"'user_allow_other' in %s allows it for all users",
			option, user->fuse_conf);
		return STATUS_DENIED;
	}
	if (strcmp(option, "dev") == 0 || strcmp(option, "suid") == 0 ||
	    strstr(option, "context=") != nullptr) {
		buffer_printf(problem, "mount option '%s' needs root", option);
		return STATUS_DENIED;
	}
	return 0;
}

int user_options_check(const struct mount_user *user, const char *options,
		       struct buffer *problem)
{
	CLEANUP(mem_release) char *copy =
		mem_strdup(options != nullptr ? options : "");
	char *rest = copy;
	char *option;
	int rc = 0;

	while (rc == 0 && (option = strsep(&rest, ",")) != nullptr) {
		rc = check_option(user, option, problem);
	}
	return rc;
}
