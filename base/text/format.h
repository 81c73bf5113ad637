/* SPDX-License-Identifier: Apache-2.0 */
/* format.h - times and sizes, as both programs print them. Pure. */
#ifndef BASE_TEXT_FORMAT_H
#define BASE_TEXT_FORMAT_H

#include "base/bytes.h"

enum { FORMAT_TIME_BYTES = 32 };

/* Write a time since the epoch as "2026-03-01T14:05:00Z", and return `text`. */
const char *format_time(char text[FORMAT_TIME_BYTES], int64_t time_s);
/* The same with milliseconds, rounded down: "2026-03-01T14:05:00.123Z". */
const char *format_time_ns(char text[FORMAT_TIME_BYTES], uint64_t time_ns);
/* Append "5 s ago", "5 min ago" or "5 h ago". */
void format_age(struct buffer *out, uint64_t age_s);

enum format_size_style {
	/* Up to four digits: "100 B", "1.001 KiB", "20 GiB". */
	FORMAT_SIZE_SHORT,
	/* Always one decimal, for a display that is redrawn: "0.1 KiB",
	 * "20.0 GiB". */
	FORMAT_SIZE_FIXED,
};

/* Append a rounded size with a binary unit. */
void format_size(struct buffer *out, uint64_t bytes,
		 enum format_size_style style);

#endif
