/* SPDX-License-Identifier: Apache-2.0 */
/* other_daemons.h - tells users of raftfsctl how to reach a daemon that does not
 * use the default data directory, or that another user runs. */
#ifndef FS_CLI_OTHER_DAEMONS_H
#define FS_CLI_OTHER_DAEMONS_H

#include "fs/cli/arguments.h"

#define OTHER_DAEMONS_AS_OWNER                                                 \
	"run this with sudo, or as the user who runs raftfs"

/* The socket could not be opened; error is a negative errno. If the user named
 * no place and there is no socket at the default one, append what to type
 * instead. The advice names the mount point if exactly one raftfs is mounted
 * here and answers. If the user lacks permission, append who has it, and the file
 * in .raftfs that shows the same. Otherwise nothing is appended. Return true if
 * this machine has no node at all, so that the advice is the whole message. */
bool other_daemons_advise(const struct arguments *a, int error,
			  struct buffer *out);
/* Does that error prove nothing, because an ordinary user has named no place, and a node
 * of somebody else may run? */
bool other_daemons_may_be_meant(const struct arguments *a, int error);

#endif
