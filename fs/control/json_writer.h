/* SPDX-License-Identifier: Apache-2.0 */
/* json_writer.h - writes all JSON that the two programs print. Pure.
 *
 * jansson encodes the strings. The structure is written here, in the order of
 * the calls, because jansson cannot send a long list in chunks, has no integers
 * from 2^63 on, and has only one layout for a whole document. The output is
 * ASCII, so no name in it can steer a terminal.
 *
 * A writer begins as {.out = &buffer}. Between two calls the caller may empty
 * the buffer or set another one. A newline follows the end of the outermost
 * object or array. `key` is the name of the value in an object, and needs no
 * escapes. It is nullptr in an array and for the outermost value. */
#ifndef FS_CONTROL_JSON_WRITER_H
#define FS_CONTROL_JSON_WRITER_H

#include "base/bytes.h"

enum { JSON_WRITER_DEPTH_MAX = 8 };

enum json_layout {
	JSON_ONE_LINE, /* {"a": 1, "b": 2} */
	JSON_INDENTED, /* a line for each value, indented by two more spaces */
};

struct json_writer {
	struct buffer *out;
	/* The other fields are private. */
	unsigned depth;
	unsigned indent;   /* of the innermost JSON_INDENTED container */
	bool is_separated; /* json_break_line() has preceded the next value */
	struct json_container {
		enum json_layout layout;
		char closer;
		bool has_value;
	} open[JSON_WRITER_DEPTH_MAX];
};

void json_begin_object(struct json_writer *w, const char *key,
		       enum json_layout layout);
void json_begin_array(struct json_writer *w, const char *key,
		      enum json_layout layout);
/* End the innermost object or array. */
void json_end(struct json_writer *w);
/* Put the next value on a new line, after `indent` spaces. A value must follow.
 */
void json_break_line(struct json_writer *w, unsigned indent);

void json_put_null(struct json_writer *w, const char *key);
void json_put_bool(struct json_writer *w, const char *key, bool value);
void json_put_uint(struct json_writer *w, const char *key, uint64_t value);
void json_put_int(struct json_writer *w, const char *key, int64_t value);
/* Write a string, or null if the text is nullptr or not valid UTF-8. */
void json_put_text(struct json_writer *w, const char *key, const char *text);

/* Write a name that may contain any bytes, or null if its data is nullptr. JSON has
 * only UTF-8, so any other name is escaped with `escape_flags` and
 * ESCAPE_NON_ASCII (base/text/escape.h). */
void json_put_name(struct json_writer *w, const char *key, struct bytes name,
		   unsigned escape_flags);
/* Write the bytes of the name in hex if json_put_name() escapes it, and
 * otherwise null. This tells it from a name that spells those escapes. */
void json_put_name_hex(struct json_writer *w, const char *key,
		       struct bytes name);

#endif
