/* SPDX-License-Identifier: Apache-2.0 */
/* warnings.h - finds what is valid in a configuration file, but probably not meant.
 *
 * Each warning is appended to o->warnings as "FILE:LINE: text" and a NUL. None
 * quotes a comment, which could hold an invitation. */
#ifndef FS_DAEMON_OPTIONS_WARNINGS_H
#define FS_DAEMON_OPTIONS_WARNINGS_H

#include "fs/control/config_file.h"
#include "fs/daemon/options/options.h"

/* The comment of s holds a peer, a mount option or a setting that o or f lacks. */
void warnings_check_comment(struct options *o, const struct config_file *f,
			    const struct config_setting *s);
/* f has an invitation, and other users may read it. This examines the file. */
void warnings_check_mode(struct options *o, const struct config_file *f);

#endif
