/* SPDX-License-Identifier: Apache-2.0 */
/* event_filter.h - selects the events of the journal for a watch or a log, and shows them as
 * far as the caller's scope allows (scope.h).
 *
 * The selected paths are that of the request, and the links on the way to it. For a path in the
 * tree, the links are followed here. Through a tunnel, raftfsctl has followed them.
 *
 *   EV1  An event is shown if the caller may list its directory, or has selected that very name.
 *   EV2  The rights of a directory that has gone or moved since are not known. Its events are
 *        shown if they are the caller's own, or if that may read everything.
 *   EV3  Such events are never shown from before the top has got its path.
 *   EV4  A rename of which only one name is shown becomes a `create` or a `delete`. A move of
 *        the top becomes a `replace` of the selected path.
 *   EV5  The user and the program are shown under the conditions of EV2.
 *
 * Functions return 0 or a negative errno. */
#ifndef FS_SERVER_SCOPE_EVENT_FILTER_H
#define FS_SERVER_SCOPE_EVENT_FILTER_H

#include "fs/server/scope/scope.h"
#include "fs/tree/journal/journal.h"

/* It begins as all zeros. */
struct event_filter {
	struct scope *scope;
	struct kv_reader *r;
	struct buffer
		named; /* the paths of the request, from the top on, each with a NUL */
	struct buffer
		paths; /* those in the tree; the last one is where the links lead */
	const char *target;  /* that one */
	struct buffer above; /* the deepest path that is at or above them all */
	/* EV3: no event from this one on has moved the top, but the one before it may have. */
	uint64_t settled_from;
	bool is_settled_exact;
};

/* `path` is in the tree. `links` are further ones from the top on, each with a NUL. */
[[nodiscard]] int event_filter_init(struct event_filter *f, struct scope *scope,
				    const char *path, struct bytes links);
void event_filter_deinit(struct event_filter *f);
/* Find the paths in this view, which is lent until the next call. mountpoint may be nullptr.
 * -EXDEV, -ELOOP: the links do not lead to a path in the tree, so only they are selected. */
[[nodiscard]] int event_filter_aim(struct event_filter *f, struct kv_reader *r,
				   const char *mountpoint);
/* Append the line of an event, if it is selected. Errors as for fs_journal_get(). */
[[nodiscard]] int event_filter_print(struct event_filter *f, uint64_t number,
				     bool is_json, struct buffer *out);

#endif
