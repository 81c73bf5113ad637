/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/json_writer.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/text/escape.h"

enum { INDENT_STEP = 2 };

/* --- Structure ------------------------------------------------------------ */

static struct json_container *innermost(struct json_writer *w)
{
	CHECK(w->depth > 0);
	return &w->open[w->depth - 1];
}

void json_break_line(struct json_writer *w, unsigned indent)
{
	buffer_printf(w->out, "%s\n%*s", innermost(w)->has_value ? "," : "",
		      (int)indent, "");
	w->is_separated = true;
}

/* Write what precedes a value: the separator and the key. */
static void begin_value(struct json_writer *w, const char *key)
{
	struct json_container *c;

	if (w->depth == 0) {
		return;
	}
	c = innermost(w);
	CHECK((key != nullptr) == (c->closer == '}'));
	if (!w->is_separated && c->layout == JSON_INDENTED) {
		json_break_line(w, w->indent);
	} else if (!w->is_separated && c->has_value) {
		buffer_printf(w->out, ", ");
	}
	c->has_value = true;
	w->is_separated = false;
	if (key != nullptr) {
		buffer_printf(w->out, "\"%s\": ", key);
	}
}

static void begin_container(struct json_writer *w, const char *key,
			    enum json_layout layout, const char *brackets)
{
	CHECK(w->depth < JSON_WRITER_DEPTH_MAX);
	begin_value(w, key);
	buffer_append(w->out, brackets, 1);
	w->open[w->depth++] = (struct json_container){.layout = layout,
						      .closer = brackets[1]};
	if (layout == JSON_INDENTED) {
		w->indent += INDENT_STEP;
	}
}

void json_begin_object(struct json_writer *w, const char *key,
		       enum json_layout layout)
{
	begin_container(w, key, layout, "{}");
}

void json_begin_array(struct json_writer *w, const char *key,
		      enum json_layout layout)
{
	begin_container(w, key, layout, "[]");
}

void json_end(struct json_writer *w)
{
	const struct json_container *c = innermost(w);

	CHECK(!w->is_separated);
	if (c->layout == JSON_INDENTED) {
		w->indent -= INDENT_STEP;
		if (c->has_value) {
			buffer_printf(w->out, "\n%*s", (int)w->indent, "");
		}
	}
	w->depth--;
	buffer_printf(w->out, "%c%s", c->closer, w->depth == 0 ? "\n" : "");
}

/* --- Values --------------------------------------------------------------- */

static void put_encoded(struct json_writer *w, const char *key,
			const char *encoded)
{
	begin_value(w, key);
	buffer_append_bytes(w->out, bytes_of_text(encoded));
}

void json_put_null(struct json_writer *w, const char *key)
{
	put_encoded(w, key, "null");
}

void json_put_bool(struct json_writer *w, const char *key, bool value)
{
	put_encoded(w, key, value ? "true" : "false");
}

void json_put_uint(struct json_writer *w, const char *key, uint64_t value)
{
	begin_value(w, key);
	buffer_printf(w->out, "%" PRIu64, value);
}

void json_put_int(struct json_writer *w, const char *key, int64_t value)
{
	begin_value(w, key);
	buffer_printf(w->out, "%" PRId64, value);
}

/* Write the string and release it. nullptr becomes null. */
static void put_string(struct json_writer *w, const char *key, json_t *string)
{
	char *encoded = json_dumps(string != nullptr ? string : json_null(),
				   JSON_ENCODE_ANY | JSON_ENSURE_ASCII);

	CHECK(encoded != nullptr);
	put_encoded(w, key, encoded);
	free(encoded);
	json_decref(string);
}

void json_put_text(struct json_writer *w, const char *key, const char *text)
{
	put_string(w, key, json_string(text));
}

void json_put_name(struct json_writer *w, const char *key, struct bytes name,
		   unsigned escape_flags)
{
	json_t *string = json_stringn((const char *)name.data, name.size);
	CLEANUP(buffer_deinit) struct buffer escaped = {};

	if (string == nullptr && name.data != nullptr) {
		escape_append(&escaped, name, escape_flags | ESCAPE_NON_ASCII);
		string = json_string(buffer_text(&escaped));
	}
	put_string(w, key, string);
}

void json_put_name_hex(struct json_writer *w, const char *key,
		       struct bytes name)
{
	json_t *string = json_stringn((const char *)name.data, name.size);
	CLEANUP(buffer_deinit) struct buffer hex = {};

	if (string == nullptr) {
		buffer_append_hex(&hex, name.data, name.size);
	}
	json_put_text(w, key, hex.size > 0 ? buffer_text(&hex) : nullptr);
	json_decref(string);
}
