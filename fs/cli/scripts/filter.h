/* SPDX-License-Identifier: Apache-2.0 */
/* filter.h - runs the filter of `raftfsctl update` once.
 *
 * Its standard input is a file in memory, so it may read all, a part or nothing.
 * It stays in the caller's process group, and is killed if the caller dies. */
#ifndef FS_CLI_SCRIPTS_FILTER_H
#define FS_CLI_SCRIPTS_FILTER_H

#include <signal.h>

#include "base/bytes.h"
#include "base/check.h"

struct filter {
	const char *path;	 /* of the file, for messages */
	const char *const *argv; /* a nullptr follows the last */
	bool has_ignored_input; /* its last run had some, and has read nothing */
};

/* Get the signals by which a user ends a program, without those that are ignored. */
void filter_ending_signals(sigset_t *set);

/* Replace `output` by what the filter writes, and return 0. Otherwise return the
 * exit code that a shell would give, or EXIT_FAILURE; a line is printed unless the
 * filter has chosen the code. At most LIMIT_WRITE_BYTES are accepted.
 *
 * An ending signal is passed on to the filter and its descendants, and then ends this
 * process. The standard descriptors must be open. */
[[nodiscard]] int filter_run(struct filter *f, struct bytes input,
			     struct buffer *output);

#endif
