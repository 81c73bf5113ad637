/* SPDX-License-Identifier: Apache-2.0 */
/* config_file.h - splits a configuration file into keys and values
 * (raftfs.conf(5)). file.h gives them their meaning; raftfsctl only
 * looks for the data directory. Any thread.
 *
 * Functions that return int return 0, or STATUS_INVALID with "FILE:LINE: cause"
 * or "FILE: cause" in problem. Call config_file_deinit() in either case. */
#ifndef FS_CONTROL_CONFIG_FILE_H
#define FS_CONTROL_CONFIG_FILE_H

#include "base/bytes.h"
#include "base/check.h"

#define CONFIG_FILE_DIRECTORY "/etc/raftfs/"
#define CONFIG_FILE_DEFAULT CONFIG_FILE_DIRECTORY "raftfs.conf"

/* For a node with `never-found` and without data. It takes the directory and the name. */
#define CONFIG_FILE_DATA_IS_LOST                                               \
	"but its data is not in %s; is the disk mounted? If the data is "      \
	"lost, run on another member: raftfsctl member replace %s; without "   \
	"one, restore a backup"

enum { CONFIG_FILE_BYTES = 1 << 20, CONFIG_FILE_SETTINGS = 64 };

struct config_setting {
	char *key;     /* in lower case, with '-' for '_' */
	char *value;   /* not empty; without quotes and comment */
	char *comment; /* after the value, from its '#' or ';' on; or "" */
	int line;
};

struct config_file {
	const char *path; /* lent until config_file_deinit() */
	struct config_setting settings[CONFIG_FILE_SETTINGS];
	size_t count;
};

[[nodiscard]] int config_file_read(struct config_file *f, const char *path,
				   struct buffer *problem);
/* The same in two steps. */
[[nodiscard]] int config_file_load(const char *path, struct buffer *text,
				   struct buffer *problem);
[[nodiscard]] int config_file_parse(struct config_file *f, const char *path,
				    struct bytes text, struct buffer *problem);
void config_file_deinit(struct config_file *f);

/* The arguments are borrowed. If the line is malformed, problem has its message, and
 * s has only the line and, as the key, the first word. Otherwise problem is nullptr. */
typedef void (*config_file_visitor)(void *context,
				    const struct config_setting *s,
				    const char *problem);
/* Parse each line by itself, so that a mistake does not hide the other lines. */
void config_file_visit(const char *path, struct bytes text,
		       config_file_visitor visit, void *context);

/* Move the next line of the text to `line`, without its indentation and its end. Concatenated
 * files may have a byte order mark in any line. A non-breaking blank, which pasted text may
 * contain, becomes an ordinary one. */
void config_file_take_line(struct bytes *text, struct buffer *line);
/* Return the key that this spelling stands for; mem_free() it. */
char *config_file_key(const char *name);
/* Return the first setting with this key, or nullptr. */
const struct config_setting *config_file_find(const struct config_file *f,
					      const char *key);
/* Return its value, which is lent, or else `absent`. */
const char *config_file_value(const struct config_file *f, const char *key,
			      const char *absent);
/* Return 1 for a word that means yes, 0 for one that means no, and -1 for others. */
int config_file_switch(const char *value);
/* Return the data directory that the file names or implies; mem_free() it.
 * nullptr: the usual default. /etc/raftfs/NAME.conf implies /var/lib/raftfs-NAME,
 * so that several services do not meet in one directory. */
char *config_file_data(const struct config_file *f);

#endif
