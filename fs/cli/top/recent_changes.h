/* SPDX-License-Identifier: Apache-2.0 */
/* recent_changes.h - the last changes of files, from the daemon's journal.
 *
 * It uses the requests of `raftfsctl watch`, because that of `raftfsctl log` waits for a
 * leader. Nothing is kept between calls, so what the journal forgets is no longer shown. */
#ifndef FS_CLI_TOP_RECENT_CHANGES_H
#define FS_CLI_TOP_RECENT_CHANGES_H

#include <jansson.h>

/* Return a new array of events as from `watch --json`, oldest first. It is empty if the
 * daemon has no journal or does not answer. `cluster` is the id in its status. */
json_t *recent_changes_fetch(const char *socket, unsigned timeout_s,
			     const char *cluster);

#endif
