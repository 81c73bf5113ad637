/* SPDX-License-Identifier: Apache-2.0 */
/* config_edit.h - changes single lines in the text of a configuration file, and keeps
 * all others. Pure. A text that does not parse has no settings from its mistake on. */
#ifndef FS_CLI_SETUP_CONFIG_EDIT_H
#define FS_CLI_SETUP_CONFIG_EDIT_H

#include "base/check.h"
#include "fs/control/config_file.h"

/* Read the settings up to the first bad line. Call config_file_deinit(). */
void config_edit_parse(const struct buffer *text, struct config_file *file);
/* Append the setting, and remove other lines with that key, unless the key has this
 * value already. A value of nullptr only removes. False: a file cannot hold this key or
 * value, and the text must be discarded. */
bool config_edit_set(struct buffer *text, const char *key, const char *value);

/* A comment records the command that has set the node up, such as "init HOST:PORT".
 * Return that command, or nullptr; mem_free() it. */
char *config_edit_get_origin(const struct buffer *text);
void config_edit_set_origin(struct buffer *text, const char *origin);

/* Return the line of the first setting that no release has installed, or 0. */
int config_edit_first_edit(const struct config_file *file);

#define CONFIG_EDIT_MOUNTPOINT "/mnt/raftfs"

#endif
