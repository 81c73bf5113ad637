/* SPDX-License-Identifier: Apache-2.0 */
/* watch_protocol.h - the messages of the commands watch and log. Pure.
 *
 * raftfsctl makes a new connection for each batch of events. So the daemon keeps
 * nothing for a watcher that is slow, and a watcher outlives the upgrade of
 * its daemon. The arguments of a request of watch are those of enum watch_arg.
 *
 * The answer begins with the line "POSITION CLUSTER IS_BEHIND ASKED", where IS_BEHIND is 0
 * or 1. The events follow. ERANGE: some are lost. Through a tunnel, the data of a request has the
 * links on the way to its path, each with a NUL.
 *
 * A request of log has one argument, the number of events. */
#ifndef FS_CONTROL_WATCH_PROTOCOL_H
#define FS_CONTROL_WATCH_PROTOCOL_H

#include "fs/tree/journal/journal.h"

/* Warnings of watch and log. */
#define WATCH_NO_SUCH_PATH "the tree has no such path now"
#define WATCH_BAD_LINK                                                         \
	"a symbolic link in the path leads out of the tree, or in a circle"

enum watch_arg {
	WATCH_ARG_POSITION, /* or "now" */
	WATCH_ARG_CLUSTER,  /* of the last answer; "-" in the first request */
	WATCH_ARG_MODE,	    /* "wait" if there is no event; or "look" */
	/* How long to wait at most, in ms, or "forever". */
	WATCH_ARG_WAIT,
	WATCH_ARG_NAME,	 /* or "" */
	WATCH_ARG_ASKED, /* of the last answer; another one ends the wait */
	WATCH_ARG_COUNT,
};

[[nodiscard]] bool watch_count_parse(const char *text, uint64_t *count);
[[nodiscard]] bool watch_position_parse(const char *text,
					struct fs_position *position);
void watch_position_print(struct fs_position position, struct buffer *out);

#endif
