/* SPDX-License-Identifier: Apache-2.0 */
/* The command secret makes the secret for raftfs --secret. A file that it writes
 * gets mode 0600, also if it is stdout. */
#include "fs/cli/commands/cmd_secret.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "fs/cli/commands/table.h"
#include "fs/cli/error.h"

/* Return 0 or an errno. */
static int write_secret(int fd)
{
	CLEANUP(buffer_deinit) struct buffer text = {};
	uint8_t secret[32];
	struct stat st;
	int error = 0;

	if (getentropy(secret, sizeof secret) != 0 || fstat(fd, &st) != 0 ||
	    (S_ISREG(st.st_mode) && fchmod(fd, 0600) != 0)) {
		return errno;
	}
	buffer_append_hex(&text, secret, sizeof secret);
	if (dprintf(fd, "%s\n", buffer_text(&text)) < 0 ||
	    (S_ISREG(st.st_mode) && fsync(fd) != 0)) {
		error = errno;
	}
	return error;
}

int cmd_secret_make_file(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	int error;

	if (fd < 0) {
		return errno;
	}
	error = write_secret(fd);
	close(fd);
	if (error != 0) {
		(void)unlink(path);
	}
	return error;
}

static int run_secret(const struct arguments *a)
{
	const char *path = a->args[0];
	int error;

	if (path != nullptr && strcmp(path, "-") == 0) {
		return error_usage(
			"secret writes to stdout if no FILE is given");
	}
	error = path != nullptr ? cmd_secret_make_file(path)
				: write_secret(STDOUT_FILENO);
	if (error != 0) {
		error_print("secret: writing %s: %s",
			    path != nullptr ? path : "stdout", strerror(error));
		return EXIT_FAILURE;
	}
	return EXIT_SUCCESS;
}

const struct cli_command cli_secret = {
	.name = "secret",
	.group = CLI_OFFLINE,
	.usage = "[FILE]",
	.help = "make a secret for the initial members of a cluster",
	.terms = {{"FILE", "create this file instead of writing to stdout"}},
	.examples = {"secret ./secret"},
	.args_max = 1,
	.run = run_secret,
};
