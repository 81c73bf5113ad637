/* SPDX-License-Identifier: Apache-2.0 */
/* table.h - the settings of raftfs, one row each. The command line, -o, the
 * configuration file and --help all use this table. */
#ifndef FS_DAEMON_OPTIONS_TABLE_H
#define FS_DAEMON_OPTIONS_TABLE_H

#include "fs/daemon/options/options.h"

enum { SETTINGS_MAX = 63 }; /* each needs a bit of options.given */

enum setting_flag {
	SETTING_PATH = 1 << 0,	  /* blanks in the value are significant */
	SETTING_LIST = 1 << 1,	  /* the shell may have split the value */
	SETTING_IN_FILE = 1 << 2, /* the long name is a key of raftfs.conf */
	SETTING_CLUSTER = 1 << 3, /* these replace each other */
};

struct assignment;

struct setting {
	char letter;		/* the short option; 0: none */
	const char *name;	/* the long option; nullptr: none */
	const char *mount_name; /* the key for -o; nullptr: none */
	const char *value;	/* its name in --help; nullptr: it takes none */
	unsigned flags;
	int (*set)(const struct assignment *a);
	size_t operand;	  /* for set(): a FIELD(), or the value to store */
	const char *help; /* nullptr: not in --help */
	/* The default, as a user would write it. nullptr: it depends on the machine or
	 * on other settings (validate.c), or there is none. */
	const char *preset;
};

/* The last row has no set(). */
extern const struct setting options_table[];

/* Return the setting with this long name, or nullptr. */
const struct setting *options_table_find(const char *name);
/* value: "" if it takes none. STATUS_INVALID: problem has one line. */
[[nodiscard]] int options_table_set(struct options *o, const struct setting *s,
				    const char *value, struct buffer *problem);
/* Set the defaults, which do not count as given. */
void options_table_preset(struct options *o, struct buffer *problem);
/* Return the bit of options.given that options_table_set() sets for s. */
uint64_t options_table_bit(const struct setting *s);

#endif
