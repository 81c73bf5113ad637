/* SPDX-License-Identifier: Apache-2.0 */
/* config_copy.h - the configuration in force, in a file in memory that the guard
 * or systemd passes to the daemon that follows a crash.
 *
 * The takeover state has that text, too. But with --keep-mount only the holder
 * has the takeover state, and it takes the configuration to find the holder.
 *
 * The content is an interface between releases: the text, with its size before
 * it as a uint32_t. */
#ifndef FS_DAEMON_GUARD_CONFIG_COPY_H
#define FS_DAEMON_GUARD_CONFIG_COPY_H

#include "base/bytes.h"

/* Return the descriptor of an empty copy, or -1. The other functions accept
 * that. */
int config_copy_create(void);
/* After a failure or a crash in between, the copy is empty. */
void config_copy_write(int fd, struct bytes text);
/* Append the text. False: the copy is empty. */
bool config_copy_read(int fd, struct buffer *text);

#endif
