/* SPDX-License-Identifier: Apache-2.0 */
/* watch_file.h - reads the settings of raftfs-watch@NAME.service from NAME.watch
 * (raftfsctl-watch(8)).
 *
 * Quotes and backslashes mean what they do in an EnvironmentFile of systemd. The parser of
 * raftfs.conf does not fit, because a command may contain " ;". */
#ifndef FS_CLI_WATCH_WATCH_FILE_H
#define FS_CLI_WATCH_WATCH_FILE_H

#include "base/bytes.h"
#include "base/check.h"

enum watch_setting {
	WATCH_FILE_PATH,
	WATCH_FILE_COMMAND,
	WATCH_FILE_CONFIG,
	WATCH_FILE_TURNS,
	WATCH_FILE_SETTINGS
};

/* It begins as all zeros. */
struct watch_file {
	char *values[WATCH_FILE_SETTINGS]; /* owned; nullptr: it is not set */
};

/* Take the settings from the environment, and then from the file if that exists. Return 0, or
 * STATUS_INVALID with "FILE:LINE: cause" in problem. Call watch_file_deinit() in either case. */
[[nodiscard]] int watch_file_read(struct watch_file *f, const char *path,
				  struct buffer *problem);
/* The second of those steps, for the text of the file. */
[[nodiscard]] int watch_file_parse(struct watch_file *f, const char *path,
				   struct bytes text, struct buffer *problem);
void watch_file_deinit(struct watch_file *f);

#endif
