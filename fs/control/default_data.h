/* SPDX-License-Identifier: Apache-2.0 */
/* default_data.h - the data directory that raftfs and raftfsctl use if the user
 * names none. */
#ifndef FS_CONTROL_DEFAULT_DATA_H
#define FS_CONTROL_DEFAULT_DATA_H

#define DEFAULT_DATA_OF_ROOT "/var/lib/raftfs"
#define DEFAULT_DATA_IN_HOME ".local/state/raftfs"

/* Return the absolute path for this user; mem_free() it. For users other than
 * root it is below $XDG_STATE_HOME, or else below $HOME. nullptr: neither is an
 * absolute path. */
char *default_data_directory(void);

#endif
