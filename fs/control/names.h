/* SPDX-License-Identifier: Apache-2.0 */
/* names.h - prints names, for terminals and for programs. Pure. */
#ifndef FS_CONTROL_NAMES_H
#define FS_CONTROL_NAMES_H

#include "base/bytes.h"

/* Append the text with the escapes of `ls -b` (base/text/escape.h). */
void names_escape(const char *text, struct buffer *out);

enum names_style {
	NAMES_LINES,	/* as they are, each with a newline */
	NAMES_TERMINAL, /* the same, but with names_escape() */
	NAMES_NUL,	/* as they are, each with a NUL */
};

/* Append the names, sorted by their bytes. In `names` each one ends with a NUL;
 * they may be in any order. */
void names_print(struct bytes names, enum names_style style,
		 struct buffer *out);

#endif
