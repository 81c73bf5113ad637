/* SPDX-License-Identifier: Apache-2.0 */
/* revision_parse.h - versions and times as users write them
 * (raftfsctl-history(8)). Pure. */
#ifndef FS_CONTROL_REVISION_PARSE_H
#define FS_CONTROL_REVISION_PARSE_H

#include <stdint.h>

#define REVISION_EXPECTED                                                      \
	"expected PATH@VERSION or PATH@TIME, such as /f@17, /f@2h or "         \
	"/f@2026-03-01T14:05"

struct revision_date {
	int64_t time_s;
	int64_t unit_s; /* the smallest one that was written */
};

/* Read a date, a date with a time, or an age such as "2h". False: it is none
 * of these. */
bool revision_parse_time(const char *text, int64_t now_s,
			 struct revision_date *date);
/* Does the text have the form of a date, whether or not the calendar has it? */
bool revision_looks_like_date(const char *text);
bool revision_is_version(const char *text);
/* Does the path end with @ and a version or time? */
bool revision_ends_path(const char *path);

#endif
