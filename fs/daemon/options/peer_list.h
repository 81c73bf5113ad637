/* SPDX-License-Identifier: Apache-2.0 */
/* peer_list.h - values and lists as people type and paste them.
 *
 * A list of peers that is misread founds another cluster. So only extra
 * characters that cannot change the meaning are tolerated: blanks and line ends
 * around an item, quotes that a configuration file did not remove, a comma at
 * the end. Everything else is refused. */
#ifndef FS_DAEMON_OPTIONS_PEER_LIST_H
#define FS_DAEMON_OPTIONS_PEER_LIST_H

#include "fs/daemon/options/options.h"

/* Remove blanks and line ends around the text, and one pair of quotes around
 * the rest. Changes text and returns a part of it. */
char *peer_list_trim(char *text);

/* Does the text have the form ID=HOST:PORT? */
bool peer_list_is_peer(const char *text);
/* Add one ID=HOST:PORT. STATUS_INVALID: problem names the bad item. */
[[nodiscard]] int peer_list_add(struct options *o, const char *item,
				struct buffer *problem);
/* Add every item of a list. Commas, blanks or line ends separate the items. */
[[nodiscard]] int peer_list_add_all(struct options *o, const char *list,
				    struct buffer *problem);

/* Return the peer with this name, lent by o. If no name matches exactly, case
 * is ignored, provided that only one peer matches then. nullptr: none. */
const struct kv_peer *peer_list_find(const struct options *o, const char *name);

#endif
