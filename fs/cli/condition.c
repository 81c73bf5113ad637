/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/condition.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static const char *version_text(const struct run *run)
{
	return arguments_option(run->a, "--if-version");
}

static bool parse_version(const char *text, uint64_t *version)
{
	errno = 0;
	*version = strtoull(text, nullptr, 10);
	return errno == 0 && text[0] != '\0' &&
	       text[strspn(text, "0123456789")] == '\0';
}

int condition_take(struct run *run)
{
	struct message_request *request = &run->request;
	const char *text = version_text(run);

	request->if_absent = arguments_option(run->a, "--if-absent") != nullptr;
	if (text == nullptr && !request->if_absent) {
		return EXIT_SUCCESS;
	}
	if (text != nullptr && request->if_absent) {
		return error_usage("--if-version and --if-absent exclude each "
				   "other");
	}
	if (text != nullptr && !parse_version(text, &request->if_version)) {
		return error_usage(
			"--if-version takes the version number that stat "
			"prints, not '%s'",
			text);
	}
	snprintf(request->command, sizeof request->command, "%s-if",
		 run->a->command->name);
	return EXIT_SUCCESS;
}

/* A file whose directory is missing has no version either. */
static bool has_failed(const struct run *run)
{
	if (version_text(run) == nullptr) {
		return run->request.if_absent && run->error == EEXIST;
	}
	return run->error == ECANCELED || run->error == ENOENT;
}

int condition_send(struct run *run)
{
	int exit_code = run_send(run);

	return has_failed(run) ? EXIT_CONDITION_FAILED : exit_code;
}
