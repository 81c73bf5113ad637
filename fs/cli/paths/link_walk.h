/* SPDX-License-Identifier: Apache-2.0 */
/* link_walk.h - follows the symbolic links of a path of this machine, also those whose target is
 * missing. It blocks while a filesystem does not answer. */
#ifndef FS_CLI_PATHS_LINK_WALK_H
#define FS_CLI_PATHS_LINK_WALK_H

#include <limits.h>

#include "base/bytes.h"

/* The caller sets the first two fields, and zeroes the others. */
struct link_walk {
	bool follows_last;
	struct buffer *
		links; /* gets the path and the target of each, with NULs; or nullptr */

	char done
		[PATH_MAX]; /* it is "/" or ".", or begins so, and passes no link */
	bool needs_directory; /* the last name was ".", ".." or empty */
	bool skips_missing;   /* a ".." follows a missing directory */

	char rest[PATH_MAX]; /* what is left to follow */
	unsigned link_count;
};

/* Return 0 or a positive errno. The file and some of its directories may be missing. */
[[nodiscard]] int link_walk(struct link_walk *w, const char *typed);
/* Remove the last name of such a path. False: it is "/" or ".". */
bool link_walk_cut_name(char *path);

#endif
