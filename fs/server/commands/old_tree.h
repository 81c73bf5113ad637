/* SPDX-License-Identifier: Apache-2.0 */
/* old_tree.h - the tree that PATH@VERSION or PATH@TIME names, for the commands
 * show and restore. */
#ifndef FS_SERVER_COMMANDS_OLD_TREE_H
#define FS_SERVER_COMMANDS_OLD_TREE_H

#include "fs/server/command_call.h"
#include "fs/tree/history/revision_reader.h"

/* It begins as all zeros. The caller deinits `warning`. */
struct old_tree {
	struct fs_revision_reader revision;
	struct buffer warning; /* for the user; may be empty */
};

/* Open the call's view and the revision in it, and cut the path of the request
 * down to PATH. False: the refusal is filled in. */
bool old_tree_open(struct command_call *call, struct old_tree *old);
/* Answer that the revision lacks the path. `reason` is given unless a better one
 * is known. */
enum call_progress old_tree_refuse_absent(struct command_call *call,
					  struct old_tree *old,
					  const char *reason);
/* Add the warning, if there is one, to the response that follows. */
void old_tree_warn(struct command_call *call, struct old_tree *old);

/* Answer with rc, the negative errno of a search for the path in call->view. */
enum call_progress old_tree_refuse_path(struct command_call *call, int rc);

#endif
