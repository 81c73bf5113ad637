/* SPDX-License-Identifier: Apache-2.0 */
/* moment.h - versions and times as users write them (raftfsctl-history(8)). */
#ifndef FS_CONTROL_MOMENT_H
#define FS_CONTROL_MOMENT_H

#include "fs/tree/past.h"

enum { MOMENT_TEXT_BYTES = 32 };

#define MOMENT_EXPECTED                                                        \
	"expected PATH@VERSION or PATH@TIME, such as /f@17, /f@2h or "         \
	"/f@2026-03-01T14:05"

/* Write a time as "2026-03-01T14:05:00Z". */
void moment_format(int64_t time_s, char text[MOMENT_TEXT_BYTES]);
/* Read a date, a date with a time, or an age such as "2h". False: it is none
 * of these. */
bool moment_parse_time(const char *text, int64_t now_s, int64_t *time_s);
bool moment_is_version(const char *text);
/* Does the path end with @ and a version or time? */
bool moment_ends_path(const char *path);
/* Open the tree of a version or time in the view r. -EINVAL: the text is
 * neither; -ERANGE: the history does not have it. */
MUST_USE int moment_open(struct kv_reader *r, const char *text,
			 struct fs_past *past);
/* The same for PATH@VERSION-or-TIME, which is cut down to PATH. After -EINVAL
 * and -ERANGE, problem has one line for the user. After 0 it may have the
 * warning of past_gap.h. */
MUST_USE int moment_open_path(struct kv_reader *r, char *path,
			      struct fs_past *past, struct buffer *problem);

#endif
