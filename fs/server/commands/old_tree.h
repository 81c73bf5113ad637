/* SPDX-License-Identifier: Apache-2.0 */
/* old_tree.h - the tree that PATH@VERSION or PATH@TIME names, for the commands
 * show and restore. */
#ifndef FS_SERVER_COMMANDS_OLD_TREE_H
#define FS_SERVER_COMMANDS_OLD_TREE_H

#include "fs/server/command_call.h"
#include "fs/server/scope/old_scope.h"
#include "fs/tree/undo/whole_search.h"

#define OLD_TREE_ONLY_OWNER "only root and its owner can read an old version"

/* It begins as all zeros. */
struct old_tree {
	/* Set by the caller: absolute paths, each with a NUL, at and below which versions
	 * may be lost. */
	struct buffer excepted;

	/* These are valid after OLD_TREE_FOUND. */
	struct kv_reader *reader; /* of the old content, in the call's view */
	struct old_scope scope;	  /* which may read `top` */
	struct fs_attr top;	  /* what PATH named there */
	struct buffer title;	  /* such as "version 17 of TIME" */
	struct buffer warning;	  /* for the user; may be empty */

	struct fs_revision_reader revision;
	struct fs_tag_reader tag; /* for PATH@TAG, which has no revision */

	struct fs_whole_search search;
	/* If what was asked for is not whole, the nearest versions are looked for. */
	enum { OLD_TREE_ASKED, OLD_TREE_EARLIER, OLD_TREE_LATER } phase;
	struct buffer refusal;
	unsigned nearest_count;
};

void old_tree_deinit(struct old_tree *old);
/* Open the call's view, and cut the path of the request down to PATH. False: the refusal
 * is filled in. */
bool old_tree_open(struct command_call *call, struct old_tree *old);

enum old_tree_progress {
	OLD_TREE_GOES_ON, /* yield, and call again */
	OLD_TREE_FOUND, /* nothing at or below PATH is lost, unless it is excepted */
	OLD_TREE_REFUSED, /* the refusal is filled in */
};
/* Do a bounded part of the search for the old content. */
enum old_tree_progress old_tree_search(struct command_call *call,
				       struct old_tree *old);

/* After OLD_TREE_FOUND, find what another absolute path named there. Errors as for
 * fs_version_in(). */
[[nodiscard]] int old_tree_find(struct old_tree *old, const char *path,
				struct fs_version *then);

/* Add the warning, if there is one, to the response that follows. */
void old_tree_warn(struct command_call *call, struct old_tree *old);

/* Answer with rc, the negative errno of a search for the path in call->view. */
enum call_progress old_tree_refuse_path(struct command_call *call, int rc);

#endif
